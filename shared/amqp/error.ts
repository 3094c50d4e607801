/**
 * Defines `AmqpError`, the one error type between a node and its broker. It has a code from a closed set, a
 * *blast radius* that says how far the damage reaches, and the original cause.
 *
 * amqplib passes on whatever it received: a socket error, a reply code of the broker, or just a sentence.
 * `amqpErrorOf` classifies these, and refusal.ts recognizes particular texts of RabbitMQ. The reply codes are
 * listed under "constants" in the AMQP 0-9-1 specification.
 */

import { remedyOf, sizeLimitIn } from './refusal';

/**
 * - `unreachable`: No connection could be opened.
 * - `denied`: The broker refused this user's login, vhost or permission.
 * - `connection-lost`, `channel-lost`: The connection or channel was open, and has ended.
 * - `timeout`: The broker did not answer in time. Usually the connection is dropped.
 * - `missing`: The queue or exchange does not exist.
 * - `locked`: The queue is exclusive to another connection.
 * - `mismatch`: The queue or exchange exists with other settings.
 * - `nacked`: The broker did not accept a published message.
 * - `returned`: The message reached no queue.
 * - `too-large`: The message was not sent because of its size, or its size made the broker close the channel.
 * - `overloaded`: The message was not sent, because too many bytes are unconfirmed.
 * - `not-up`: There is currently no session.
 * - `closed`: This side closed on purpose.
 */
type AmqpErrorCode =
  | 'unreachable'
  | 'denied'
  | 'connection-lost'
  | 'channel-lost'
  | 'timeout'
  | 'missing'
  | 'locked'
  | 'mismatch'
  | 'nacked'
  | 'returned'
  | 'too-large'
  | 'overloaded'
  | 'not-up'
  | 'closed';

/**
 * The scope that ends with the error: one delivery, the channel, or the connection with its
 * channels.
 */
type BlastRadius = 'delivery' | 'channel' | 'connection';

/** An error of the AMQP adapter; `cause` is amqplib's error, if there was one. */
export class AmqpError extends Error {
  readonly code: AmqpErrorCode;
  readonly blastRadius: BlastRadius;

  constructor(message: string, options: ErrorOptions & { code: AmqpErrorCode; blastRadius: BlastRadius }) {
    super(message, { cause: options.cause });
    this.name = 'AmqpError';
    this.code = options.code;
    this.blastRadius = options.blastRadius;
  }
}

/**
 * The place where an error occurred: while `connecting` (until open-ok), on a connection, or on a channel.
 */
export type MetOn = 'connecting' | 'connection' | 'channel';

const CODE_OF_REPLY: Readonly<Record<number, AmqpErrorCode>> = {
  403: 'denied',
  404: 'missing',
  405: 'locked',
  530: 'denied',
};

/**
 * Converts any value that amqplib rejects with or emits to an `AmqpError`, without credentials in
 * its message; `what` names the operation, for the message. An `AmqpError` is returned as it is.
 */
export function amqpErrorOf(cause: unknown, { what, on }: { what: string; on: MetOn }): AmqpError {
  if (cause instanceof AmqpError) return cause;
  const text = cause instanceof Error ? cause.message : String(cause);
  // If the broker refuses a connection, amqplib quotes its reason after the names of the frames.
  const said = (on === 'connecting' ? / with message "(.*)"$/s.exec(text)?.[1] : undefined) ?? text;
  const mismatch = mismatchOf(said);
  const code = mismatch === null ? codeOf(cause, text, on) : 'mismatch';
  const blastRadius = on === 'channel' ? 'channel' : 'connection';
  const message = mismatch ?? `${what}: ${withoutCredentials(said)}${remedyOf(said)}`;
  return new AmqpError(message, { code, blastRadius, cause });
}

/**
 * Explains a 406 (precondition-failed) about a declaration, in a sentence that names the object, the setting
 * and the remedy. Returns null for any other text. Another 406, such as an unknown delivery tag or a consumer
 * timeout, counts as an ordinary end of the channel.
 */
export function mismatchOf(said: string): string | null {
  const match = /inequivalent arg '([^']*)' for (queue|exchange) '([^']*)' in vhost '([^']*)'(?:: ?([^"]*))?/.exec(
    said,
  );
  if (match === null) return null;
  const [, setting, kind, name, vhost, difference] = match;
  const ctl = kind === 'queue' ? ` or with: rabbitmqctl delete_queue --vhost ${vhost} ${name}` : '';
  const detail = difference === undefined || difference === '' ? '' : ` (${difference.trim()})`;
  return `${kind} ${name} exists with other settings: ${setting}${detail}. Delete it in the management UI${ctl}; it is then redeclared and no entry is lost`;
}

/** Returns the setting in which the existing object of a `mismatch` differs, or null for any other error. */
export function mismatchedSettingOf({ cause }: AmqpError): string | null {
  return /inequivalent arg '([^']*)'/.exec(String(cause))?.[1] ?? null;
}

/** Returns true if the broker's host name did not resolve, so that no connection was attempted. */
export function isUnresolved({ cause }: AmqpError): boolean {
  return (cause as NodeJS.ErrnoException | undefined)?.syscall === 'getaddrinfo';
}

/** Returns a broker's URL without its credentials, for logs: `amqps://host:port/vhost`. */
export function describeUrl(url: string): string {
  if (!URL.canParse(url)) return '(not an address)';
  const { protocol, host, pathname } = new URL(url);
  return `${protocol}//${host}${pathname === '/' ? '' : pathname}`;
}

function codeOf(cause: unknown, said: string, on: MetOn): AmqpErrorCode {
  const reply = typeof cause === 'object' && cause !== null && 'code' in cause ? cause.code : undefined;
  if (sizeLimitIn(said) !== null) return 'too-large';
  if (typeof reply === 'number' && reply in CODE_OF_REPLY) return CODE_OF_REPLY[reply] ?? 'channel-lost';
  if (on === 'channel') return 'channel-lost';
  if (on === 'connection') return 'connection-lost';
  return /Handshake terminated by server: (403|530)|SASL mechanism|ACCESS[-_]REFUSED/.test(said)
    ? 'denied'
    : 'unreachable';
}

function withoutCredentials(said: string): string {
  return said.replaceAll(/\/\/[^/\s]*@/g, '//');
}
