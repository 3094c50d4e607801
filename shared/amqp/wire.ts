/**
 * Converts between wire messages and AMQP messages: sets the properties of outgoing messages, and parses
 * incoming messages.
 *
 * An incoming message is untrusted, and no content makes this code throw. A message that does not parse is
 * described by its type and size, without its body. The caller counts, reports and drops it.
 */
import type { Message, Options } from 'amqplib/callback_api';
import { decodeWire, encodeWire, WireError } from '#protocol/wire/codec';
import type { WireMessage } from '#protocol/wire/messages';

/** A message that could not be parsed. */
export interface Malformed {
  /** The AMQP `type` property, shortened, or null if the message had none. */
  readonly type: string | null;
  readonly bytes: number;
  /** The queue that it was delivered from. */
  readonly queue: string;
  readonly what: string;
}

/** The properties of an outgoing message that its content does not determine. */
export interface Envelope {
  /** The sender's node id. */
  readonly node: string;
  /** The queue for answers. */
  readonly replyTo: string;
  readonly persistent: boolean;
  /** The time for which the message may wait in a queue, in whole milliseconds, or null for no limit. */
  readonly expiresMs: number | null;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** Encodes a wire message as the body of an AMQP message. */
export function bodyOf(message: WireMessage): Buffer {
  const bytes = encodeWire(message);
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Returns the AMQP properties for a wire message. The timestamp is the current time in seconds. */
export function propertiesOf(message: WireMessage, envelope: Envelope): Options.Publish {
  return {
    type: message.type,
    appId: envelope.node,
    timestamp: Math.floor(Date.now() / 1000),
    contentType: 'application/json',
    replyTo: envelope.replyTo,
    persistent: envelope.persistent,
    ...(envelope.expiresMs === null ? {} : { expiration: envelope.expiresMs }),
    ...(envelope.headers === undefined ? {} : { headers: envelope.headers }),
  };
}

/** Parses the wire message in an AMQP message, or says what is wrong with it. Never throws. */
export function readWire(
  queue: string,
  { properties, content }: Pick<Message, 'properties' | 'content'>,
): { readonly message: WireMessage } | { readonly malformed: Malformed } {
  const type: unknown = properties.type;
  try {
    return { message: decodeWire(type, content) };
  } catch (error) {
    const what = error instanceof WireError ? error.message : `could not be read: ${String(error)}`;
    const kind = typeof type === 'string' ? type.slice(0, 80) : null;
    return { malformed: { type: kind, bytes: content.length, queue, what: what.slice(0, 500) } };
  }
}

/**
 * Returns the time of sending by the sender's clock, in milliseconds, or null if the message has no
 * timestamp.
 */
export function sentAtOf({ properties }: Pick<Message, 'properties'>): number | null {
  const timestamp: unknown = properties.timestamp;
  return typeof timestamp === 'number' ? timestamp * 1000 : null;
}

/** Returns the queue in which the sender wants answers, or null if it named none. */
export function replyToOf({ properties }: Pick<Message, 'properties'>): string | null {
  const replyTo: unknown = properties.replyTo;
  return typeof replyTo === 'string' && replyTo !== '' ? replyTo : null;
}
