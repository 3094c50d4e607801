/**
 * Classifies the error that a transport has thrown, above all by whether the request can have reached the
 * node.
 *
 * `fetch` wraps the system's error in a chain of causes, while node:http does not. Either error may come from
 * another realm, where `instanceof` fails. So the whole chain is examined, by its properties.
 */

export interface NetworkFailure {
  /** The error code, or else the message. */
  readonly reason: string;
  /**
   * It is certain that no byte of the request was sent. Browsers do not reveal this, so there it is false.
   */
  readonly isUnsent: boolean;
  /** This process could not even try to reach the host, so the failure says nothing about the node. */
  readonly isLocal: boolean;
  /**
   * The end of the sentence "the certificate of URL …", or null if the failure is not about a certificate.
   */
  readonly certificateFault: string | null;
}

interface Cause {
  readonly code?: unknown;
  readonly message?: string;
  readonly syscall?: string;
  /** The errors of an `AggregateError`, one for each IP address of the host. */
  readonly errors?: readonly unknown[];
  readonly cause?: unknown;
}

/** The most causes that are examined, because a chain can be circular. */
const CAUSES_MAX = 16;

/**
 * The failures that occur before a connection exists. `bad port` is how `fetch` refuses the ports of other
 * protocols.
 */
const UNSENT = ['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN', 'UND_ERR_CONNECT_TIMEOUT', 'bad port'];

/** The process lacks descriptors, ports or memory, cannot resolve the name, or is refused by Node itself. */
const LOCAL = /^(E[MN]FILE|ENOBUFS|ENOMEM|EADDR\w+|ENOTFOUND|EAI_\w+|ERR_INVALID_\w+|ERR_ACCESS_DENIED)$/;

/**
 * The error for an https:// URL whose port speaks plain HTTP. node:https reports it as EPROTO, with this
 * text.
 */
const NOT_TLS = /wrong.version.number|packet.length.too.long/i;

/**
 * Each row has a pattern of error codes, the fault, and advice. All these failures count as unsent, because a
 * certificate is verified before the request is sent.
 */
const CERTIFICATE_FAULTS: readonly (readonly [RegExp, string, string])[] = [
  [
    /SELF_SIGNED_CERT|^UNABLE_TO_(VERIFY_LEAF_SIGNATURE|GET_ISSUER_CERT)/,
    'is not trusted',
    'name the file with its authority in NODE_EXTRA_CA_CERTS',
  ],
  [/^(ERR_TLS_CERT_ALTNAME_INVALID|HOSTNAME_MISMATCH)$/, 'is for another host name', 'use a name that it lists'],
  [/^CERT_HAS_EXPIRED$/, 'has expired', "renew it, or check this machine's clock"],
  [/^CERT_NOT_YET_VALID$/, 'is not valid yet', "check this machine's clock"],
  [/^(CERT_|ERROR_IN_CERT_|INVALID_(CA|PURPOSE)$|PATH_LENGTH_EXCEEDED$)/, 'is invalid', 'replace it'],
];

export function networkFailureOf(error: unknown): NetworkFailure {
  const causes = causesOf(error);
  const codes = causes.flatMap(({ code }) => (typeof code === 'string' ? [code] : []));
  for (const [pattern, fault, advice] of CERTIFICATE_FAULTS) {
    const reason = codes.find((code) => pattern.test(code));
    if (reason !== undefined)
      return { reason, isUnsent: true, isLocal: false, certificateFault: `${fault} (${reason}): ${advice}` };
  }
  if (causes.some(({ code, message }) => NOT_TLS.test(`${code} ${message}`)))
    return { reason: 'the port does not use TLS; try http://', isUnsent: true, isLocal: false, certificateFault: null };
  const reason = codes[0] ?? causes[0]?.message ?? String(error);
  // The same error code can come from a failed connect or from an open connection. So the system call
  // decides, if the error names it.
  const call = causes.find(({ syscall }) => syscall !== undefined)?.syscall;
  const isUnsent =
    call === undefined
      ? [reason, ...codes].some((code) => UNSENT.includes(code))
      : ['connect', 'getaddrinfo'].includes(call);
  return { reason, isUnsent, isLocal: call === 'getaddrinfo' || LOCAL.test(reason), certificateFault: null };
}

/** Returns the error and its chain of causes, with the innermost cause first. */
function causesOf(error: unknown): readonly Cause[] {
  const causes: Cause[] = [];
  for (let next = error; typeof next === 'object' && next !== null && causes.length < CAUSES_MAX;) {
    const cause: Cause = next;
    causes.unshift(cause);
    next = cause.cause ?? cause.errors?.[0];
  }
  return causes;
}
