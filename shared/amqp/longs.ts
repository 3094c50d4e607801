/**
 * Gives every whole number in a message's headers the type `long`. amqplib otherwise picks the smallest
 * type that fits, so a header would change its type as it grows, and py-amqp reads the 16-bit one as a
 * string.
 */
import type { Options } from 'amqplib/callback_api';

export function withLongs(options: Options.Publish): Options.Publish {
  if (options.headers === undefined) return options;
  const headers = Object.entries(options.headers as object).map(([name, value]): [string, unknown] => [
    name,
    Number.isSafeInteger(value) ? { '!': 'long', value } : value,
  ]);
  return { ...options, headers: Object.fromEntries(headers) };
}
