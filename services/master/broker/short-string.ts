/** AMQP's short strings: ids, queue names and the other text properties of a message. */

const BYTES_MAX = 255;

/**
 * Whether the value can be published as a short string. A received one may not fit, because amqplib
 * decodes each byte that is not UTF-8 as U+FFFD, which takes three bytes.
 */
export function isShortString(value: unknown): value is string {
  return typeof value === 'string' && Buffer.byteLength(value) <= BYTES_MAX;
}
