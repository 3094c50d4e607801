/**
 * Marks a number in a header as a 64-bit integer. amqplib otherwise picks the smallest type that fits,
 * so a header would change its type as it grows, and py-amqp reads the 16-bit one as a string.
 */
export function long(value: number): { readonly '!': 'long'; readonly value: number } {
  return { '!': 'long', value };
}
