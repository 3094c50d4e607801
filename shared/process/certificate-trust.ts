/**
 * Predicts whether TLS would accept a certificate, so that settings can be checked without a
 * connection. It checks signatures and extended key usage, but neither dates nor host names.
 */
import type { X509Certificate } from 'node:crypto';

/** The OIDs of the extended key usages, from RFC 5280, section 4.2.1.12. */
const PURPOSES = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;

/**
 * Returns whether a peer that trusts `authorities` might accept the certificate for `purpose`.
 *
 * @param chain a certificate, followed by its intermediates
 */
export function mayBeAccepted(
  chain: readonly X509Certificate[],
  { authorities, purpose }: { authorities: readonly X509Certificate[]; purpose: keyof typeof PURPOSES },
): boolean {
  // With self-signed certificates, each node may list the other nodes as authorities, but not itself. Its
  // peers then trust its certificate, although its own list lacks it. So if the list names hosts rather than
  // only CAs, a self-signed `chain[0]` is assumed to be trusted. A host's certificate is recognised by its
  // subject alternative name.
  const listsHosts = authorities.some(({ subjectAltName }) => subjectAltName !== undefined);
  const leadsToRoot = (certificate: X509Certificate, issuers: readonly X509Certificate[]): boolean => {
    // Despite its name, `keyUsage` is the extended key usage. It is undefined for an unrestricted
    // certificate.
    const usages = certificate.keyUsage as readonly string[] | undefined;
    if (usages?.includes(PURPOSES[purpose]) === false) return false;
    // A self-signed certificate is the end of the chain.
    if (certificate.verify(certificate.publicKey))
      return (listsHosts && certificate === chain[0]) || authorities.some(({ raw }) => raw.equals(certificate.raw));
    const others = issuers.filter((each) => each !== certificate);
    return others.some((issuer) => certificate.verify(issuer.publicKey) && leadsToRoot(issuer, others));
  };
  return chain[0] !== undefined && leadsToRoot(chain[0], [...chain, ...authorities]);
}
