/** Checks when the certificates of nodes and brokers expire, including those of their issuers. */
import { once } from 'node:events';
import { isIP } from 'node:net';
import { connect, type DetailedPeerCertificate, type TLSSocket } from 'node:tls';
import type { Finding } from './finding';

const DAY_MS = 86_400_000;
/**
 * A certificate that expires within this time gets a warning. ACME clients renew 30 days before the expiry,
 * so a warning means that their renewal has been failing for a while.
 */
const WARN_MS = 14 * DAY_MS;
const HANDSHAKE_MS_MAX = 3_000;
const TLS_PORTS: Readonly<Record<string, number>> = { 'https:': 443, 'amqps:': 5671 };

/**
 * Returns one finding for each TLS endpoint that completes a handshake. Other checks report unreachable
 * endpoints.
 */
export async function examineCertificates(urls: readonly string[], now = Date.now()): Promise<readonly Finding[]> {
  const secure = urls
    .filter((url) => URL.canParse(url))
    .map((url) => new URL(url))
    .filter(({ protocol }) => protocol in TLS_PORTS);
  return (await Promise.all(secure.map((url) => examine(url, now)))).flat();
}

async function examine(url: URL, now: number): Promise<readonly Finding[]> {
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const port = Number(url.port || TLS_PORTS[url.protocol]);
  // Verification is off so that an expired certificate can be read and reported. No data is sent on this
  // connection.
  const socket = connect({ host, port, rejectUnauthorized: false, ...(isIP(host) === 0 && { servername: host }) });
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(HANDSHAKE_MS_MAX) });
    // A server may send an expired certificate that verification does not need, such as an old
    // cross-signature. So expired certificates are ignored if the chain verifies.
    const expiries = expiriesOf(socket).filter((at) => at > now || !socket.authorized);
    return [findingOf(url.host, Math.min(...expiries), now)];
  } catch {
    return [];
  } finally {
    socket.destroy();
  }
}

function expiriesOf(socket: TLSSocket): readonly number[] {
  const chain = new Set<DetailedPeerCertificate>();
  // A root certificate is its own issuer, so the loop also ends at a certificate that it has seen.
  for (let link = socket.getPeerCertificate(true); link && !chain.has(link); link = link.issuerCertificate)
    chain.add(link);
  return [...chain].map((link) => Date.parse(link.valid_to));
}

function findingOf(host: string, expiresAt: number, now: number): Finding {
  const check = 'certificate';
  const subject = `The certificate chain of ${host}`;
  const time = new Date(expiresAt).toISOString().replace('.000', '');
  if (expiresAt <= now) return { check, result: 'fault', says: `${subject} expired at ${time}: renew it.` };
  if (expiresAt - now < WARN_MS) return { check, result: 'warning', says: `${subject} expires at ${time}: renew it.` };
  return { check, result: 'ok', says: `${subject} is valid until ${time}.` };
}
