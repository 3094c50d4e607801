/**
 * Defines the TLS settings, and reads and validates the certificate and key files that they name.
 *
 * The functions that read a file throw an `Error` that names the file and says what is wrong with it. Without
 * these checks, Node would treat a file without a certificate as an empty list of certificate authorities
 * (CAs), and a wrong key would be noticed only when the first client connects.
 */

import { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { CredentialFile } from './credential-file';
import { readNamedFile } from './file-error';
import { pathField } from './setting-fields';
import type { SettingFields, SettingRelation, SettingValues } from './settings';

/** The paths of the files that a TLS server needs. */
export interface ServerCertificateFiles {
  readonly cert: string;
  readonly key: string;
  /**
   * The CAs that a client's certificate must lead to (mutual TLS), or null if clients need no certificate.
   */
  readonly clientCa: string | null;
  /**
   * The credentials for this node's calls to other nodes: its client certificate and key, and the CAs that it
   * trusts for their server certificates. The field is absent without mutual TLS.
   */
  readonly peer?: CredentialFile<ServerCertificate>;
}

/** The contents of the certificate files, in the form that `node:tls` accepts. */
export interface ServerCertificate {
  readonly cert: Buffer;
  readonly key: Buffer;
  readonly ca?: Buffer;
}

const CERTIFICATE = /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----[^-]+-----END [A-Z0-9 ]+-----/g;

/** Reads a PEM file, which must hold at least one certificate. */
export function readCertificates(file: string): Buffer {
  const pem = readPem(file);
  if (checked(file, () => certificatesIn(pem)).length === 0) throw new Error(`${file} has no certificate in PEM form`);
  return pem;
}

function certificatesIn(pem: Buffer | undefined): readonly X509Certificate[] {
  return (pem?.toString('latin1').match(CERTIFICATE) ?? []).map((text) => new X509Certificate(text));
}

/** Reads a certificate, its key and the CAs, if any. Throws if the key does not match the certificate. */
export function readServerCertificate({ cert, key, clientCa }: ServerCertificateFiles): ServerCertificate {
  const pair = { cert: readCertificates(cert), key: readPem(key) };
  checked(`${key}, the key for ${cert},`, () => createSecureContext(pair));
  return clientCa === null ? pair : { ...pair, ca: readCertificates(clientCa) };
}

function readPem(file: string): Buffer {
  const pem = readNamedFile(file);
  if (pem.includes(0)) throw new Error(`${file} has a NUL, so it is not in PEM form, which is text in ASCII or UTF-8`);
  return pem;
}

/** Returns the result of `check`. If `check` throws, this throws an `Error` that names `what` as unusable. */
function checked<Result>(what: string, check: () => Result): Result {
  try {
    return check();
  } catch (cause) {
    throw new Error(`${what} cannot be used: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
  }
}

export function certificateFields() {
  return {
    HTTP_TLS_CERT_FILE: pathField(),
    HTTP_TLS_KEY_FILE: pathField(),
    HTTP_TLS_CLIENT_CA_FILE: pathField(),
    HTTP_TLS_PEER_CERT_FILE: pathField(),
    HTTP_TLS_PEER_KEY_FILE: pathField(),
    HTTP_TLS_PEER_CA_FILE: pathField(),
    AMQP_CA_FILE: pathField(),
  } satisfies SettingFields;
}

type Values = SettingValues<ReturnType<typeof certificateFields>>;

/** The TLS variables of the HTTP server and of its calls to other nodes. */
export const HTTP_TLS_VARIABLES = (Object.keys(certificateFields()) as (keyof Values)[]).filter((name) =>
  name.startsWith('HTTP_'),
);

/**
 * The rules that related files are set together, and that each file holds a usable certificate or key. Each
 * message is worded to follow the name of the rule's `variable`.
 */
export const CERTIFICATE_RELATIONS: readonly SettingRelation<ReturnType<typeof certificateFields>>[] = [
  {
    variable: 'HTTP_TLS_CERT_FILE',
    needs: ['HTTP_TLS_KEY_FILE', 'HTTP_TLS_CLIENT_CA_FILE'],
    fault: (values) => {
      const { HTTP_TLS_CERT_FILE: cert, HTTP_TLS_KEY_FILE: key, HTTP_TLS_CLIENT_CA_FILE: clientCa } = values;
      if (cert === null && key === null && clientCa === null) return null;
      if (cert === null || key === null) return 'must be set together with HTTP_TLS_KEY_FILE';
      return faultOf(() => readServerCertificate({ cert, key, clientCa }));
    },
  },
  {
    variable: 'HTTP_TLS_PEER_CERT_FILE',
    needs: HTTP_TLS_VARIABLES,
    fault: (values) => {
      const { HTTP_TLS_PEER_CERT_FILE: cert, HTTP_TLS_PEER_KEY_FILE: key, HTTP_TLS_PEER_CA_FILE: ca } = values;
      if (cert === null && key === null && ca === null) return null;
      if (values.HTTP_TLS_CLIENT_CA_FILE === null) return 'and HTTP_TLS_PEER_CA_FILE need HTTP_TLS_CLIENT_CA_FILE';
      if ((cert === null) !== (key === null)) return 'must be set together with HTTP_TLS_PEER_KEY_FILE';
      return faultOf(() => serverCertificateFiles(values));
    },
  },
  {
    variable: 'AMQP_CA_FILE',
    needs: [],
    fault: ({ AMQP_CA_FILE: file }) => (file === null ? null : faultOf(() => readCertificates(file))),
  },
];

/**
 * Returns the TLS files of the HTTP server, or null if it speaks plain HTTP. With mutual TLS this also reads
 * the peer files, and throws if they are unusable.
 */
export function serverCertificateFiles(values: Values): ServerCertificateFiles | null {
  const { HTTP_TLS_CERT_FILE: cert, HTTP_TLS_KEY_FILE: key, HTTP_TLS_CLIENT_CA_FILE: clientCa } = values;
  if (cert === null || key === null) return null;
  if (clientCa === null) return Object.freeze({ cert, key, clientCa });
  // Each peer file defaults to the server's own. `readServerCertificate` takes the trusted CAs in the field
  // `clientCa`, although these CAs verify the other nodes' servers.
  const files = {
    cert: values.HTTP_TLS_PEER_CERT_FILE ?? cert,
    key: values.HTTP_TLS_PEER_KEY_FILE ?? key,
    clientCa: values.HTTP_TLS_PEER_CA_FILE ?? clientCa,
  };
  // During a renewal, the certificate and the key briefly do not match. `CredentialFile` then keeps the last
  // valid pair.
  const peer = new CredentialFile(files.cert, () => readServerCertificate(files));
  return Object.freeze({ cert, key, clientCa, peer });
}

/**
 * Returns the reason why mutual TLS would fail between this node and another node with the same settings.
 * Returns null if no failure is expected, or if the TLS settings break `CERTIFICATE_RELATIONS`, which reports
 * that itself.
 */
export function peerFault(values: Values): string | null {
  if (CERTIFICATE_RELATIONS.some(({ fault }) => fault(values) !== null)) return null;
  const files = serverCertificateFiles(values);
  if (files?.peer === undefined) return null;
  const server = readServerCertificate(files);
  const client = files.peer.current();
  if (!mayBeAccepted(certificatesIn(client.cert), { authorities: certificatesIn(server.ca), purpose: 'clientAuth' }))
    return `needs a client certificate, but ${files.peer.file} does not allow clientAuth or has no chain to a root CA in ${files.clientCa}: set HTTP_TLS_PEER_CERT_FILE and HTTP_TLS_PEER_KEY_FILE to one that the master accepts`;
  if (!mayBeAccepted(certificatesIn(server.cert), { authorities: certificatesIn(client.ca), purpose: 'serverAuth' }))
    return `needs to trust the other nodes, but ${files.cert} does not allow serverAuth or has no chain to a trusted root CA: set HTTP_TLS_PEER_CA_FILE to the CAs of the nodes`;
  return null;
}

function faultOf(read: () => unknown): string | null {
  try {
    read();
    return null;
  } catch (error) {
    return `names a file that cannot be used: ${error instanceof Error ? error.message : String(error)}`;
  }
}

/** The OIDs of the extended key usages, from RFC 5280, section 4.2.1.12. */
const PURPOSES = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;

/**
 * Returns whether a peer that trusts `authorities` might accept the certificate for `purpose`, so that
 * settings can be checked without a connection. It checks signatures and extended key usage, but neither
 * dates nor host names.
 *
 * @param chain a certificate, followed by its intermediates
 */
function mayBeAccepted(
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
