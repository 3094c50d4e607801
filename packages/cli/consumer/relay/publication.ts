/**
 * Converts an entry into the AMQP message that a relay publishes. A property that AMQP or RabbitMQ would
 * reject is left out, so that it cannot stop the relay. An entry can still exceed the broker's size limits
 * (see faults.ts).
 */
import type { Options } from 'amqplib';
import type { Entry } from '#client/answers';
import { isIdProperty } from '#master/broker/id-properties';
import { isShortString } from '#master/broker/short-string';

/** The placeholder for a missing category or type in a routing key. No stream's name begins with it. */
const ABSENT = '_';
/** With this `type`, RabbitMQ decodes the body as AMQP 1.0, and closes the connection if that fails. */
const ENCODED_BODY = 'amqp-1.0';
const KEY_BYTES_MAX = 255;
/** Matches the header names that belong to the relay or to the broker. */
const RESERVED = /^(?:rlog-|x-|b?cc$)/i;

export interface Publication {
  readonly seq: number;
  readonly routingKey: string;
  readonly body: Buffer;
  readonly properties: Options.Publish;
}

/**
 * Builds the message for an entry. Its routing key is `CATEGORY.TYPE`, where the category is the stream's
 * name up to the first `separator`.
 */
export function publicationOf(entry: Entry, separator = '-'): Publication {
  const { seq, id, type, ts, message, headers = {} } = entry;
  const contentType = headers['content-type'];
  const properties = {
    persistent: true,
    mandatory: true,
    timestamp: Math.floor(Date.parse(ts) / 1_000),
    ...(isIdProperty(id) && { messageId: id }),
    ...(isShortString(type) && type !== ENCODED_BODY && { type }),
    ...(isShortString(contentType) && { contentType }),
    headers: headersOf(entry),
  };
  return { seq, routingKey: routingKeyOf(entry, separator), body: Buffer.from(message), properties };
}

/** Returns the routing key. A key that is too long for AMQP is truncated at a character boundary. */
function routingKeyOf({ stream = ABSENT, type = ABSENT }: Entry, separator: string): string {
  const key = `${stream.split(separator, 1)[0]}.${type}`;
  return key.slice(0, new TextEncoder().encodeInto(key, new Uint8Array(KEY_BYTES_MAX)).read);
}

/**
 * Returns the entry's fields as `rlog-*` headers. The entry's own headers are repeated at the top level
 * unless their names are reserved, because tracers look for `traceparent` there.
 */
function headersOf({ id, seq, stream, version, type, headers }: Entry): Record<string, unknown> {
  const own = Object.entries(headers ?? {}).filter(([name]) => !RESERVED.test(name));
  const fields = Object.entries({ id, seq, stream, version, type, headers }).filter(([, value]) => value !== undefined);
  return Object.fromEntries([...own, ...fields.map(([name, value]) => [`rlog-${name}`, value] as const)]);
}
