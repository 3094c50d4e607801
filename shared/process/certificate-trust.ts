/**
 * Predicts whether TLS would accept a certificate, so that settings can be checked without a
 * connection. It checks signatures and extended key usage, but neither dates nor host names.
 */
import type { X509Certificate } from 'node:crypto';

/** The OIDs of RFC 5280, section 4.2.1.12. */
const PURPOSES = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;

/** @param chain a certificate, followed by its intermediates */
export function mayBeAccepted(
  chain: readonly X509Certificate[],
  { authorities, purpose }: { authorities: readonly X509Certificate[]; purpose: keyof typeof PURPOSES },
): boolean {
  // Self-signed nodes may list only each other, so a list with a host's certificate proves nothing.
  const listsHosts = authorities.some(({ subjectAltName }) => subjectAltName !== undefined);
  const leadsToRoot = (certificate: X509Certificate, issuers: readonly X509Certificate[]): boolean => {
    // Despite its name this is the extended key usage, and undefined for an unrestricted certificate.
    const usages = certificate.keyUsage as readonly string[] | undefined;
    if (usages?.includes(PURPOSES[purpose]) === false) return false;
    if (certificate.verify(certificate.publicKey))
      return (listsHosts && certificate === chain[0]) || authorities.some(({ raw }) => raw.equals(certificate.raw));
    const others = issuers.filter((each) => each !== certificate);
    return others.some((issuer) => certificate.verify(issuer.publicKey) && leadsToRoot(issuer, others));
  };
  return chain[0] !== undefined && leadsToRoot(chain[0], [...chain, ...authorities]);
}
