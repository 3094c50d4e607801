/**
 * Decides which ids can be published as `message_id` or `correlation_id`.
 *
 * Since 3.13, RabbitMQ converts a message for a stream to AMQP 1.0. It parses any 36 bytes after `urn:uuid:`
 * as a UUID, and closes the publisher's connection if that fails (`mc_util:urn_string_to_uuid`). AMQP does
 * not show whether a client's queue is a stream, so the rule applies to every queue.
 *
 * A valid UUID is published, but RabbitMQ 4 delivers it from a stream in lower case.
 */
import { isShortString } from './short-string';

const URN_PREFIX = 'urn:uuid:';
const URN_BYTES = URN_PREFIX.length + 36;
const UUID_URN = /^urn:uuid:[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;

export function isIdProperty(id: unknown): id is string {
  return isShortString(id) && !isFalseUuid(id);
}

/** Returns true if the broker would try to parse the id as a UUID, and fail. */
export function isFalseUuid(id: unknown): id is string {
  if (typeof id !== 'string' || !id.startsWith(URN_PREFIX)) return false;
  return Buffer.byteLength(id) === URN_BYTES && !UUID_URN.test(id);
}
