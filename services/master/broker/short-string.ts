/**
 * Checks that a text fits into an AMQP short string, the type of ids, queue names and other text properties.
 */

const BYTES_MAX = 255;

/**
 * Returns true if the value can be published as a short string. Even a received short string may be too long,
 * because amqplib decodes each invalid UTF-8 byte as U+FFFD, which takes three bytes.
 */
export function isShortString(value: unknown): value is string {
  return typeof value === 'string' && Buffer.byteLength(value) <= BYTES_MAX;
}
