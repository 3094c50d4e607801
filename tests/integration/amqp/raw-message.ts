/**
 * Encodes and publishes AMQP 0-9-1 messages byte by byte, as clients other than amqplib can: with
 * any field type, text that is not UTF-8, and headers that fill a frame.
 */
import { connect } from 'amqplib';

type Bytes = string | Buffer;
/** A field's name, and its value with the type tag. */
export type Field = readonly [name: Bytes, value: Buffer];

/** In the order of their flags. Text properties are short strings; the others come encoded. */
const PROPERTIES = [
  'contentType',
  'contentEncoding',
  'headers',
  'deliveryMode',
  'priority',
  'correlationId',
  'replyTo',
  'expiration',
  'messageId',
  'timestamp',
  'type',
  'userId',
  'appId',
  'clusterId',
] as const;
const ENCODED: readonly string[] = ['headers', 'deliveryMode', 'priority', 'timestamp'];

export type RawProperties = Partial<Record<(typeof PROPERTIES)[number], Bytes>>;

export const joined = (...parts: readonly Bytes[]): Buffer => Buffer.concat(parts.map((part) => Buffer.from(part)));
export const hex = (digits: string): Buffer => Buffer.from(digits, 'hex');
export const uint32 = (value: number): Buffer => hex(value.toString(16).padStart(8, '0'));
export const shortString = (text: Bytes): Buffer => joined(Buffer.of(Buffer.byteLength(text)), text);
export const longString = (text: Bytes): Buffer => joined(uint32(Buffer.byteLength(text)), text);
export const text = (value: Bytes): Buffer => joined('S', longString(value));

export function table(fields: readonly Field[]): Buffer {
  return longString(Buffer.concat(fields.map(([name, value]) => joined(shortString(name), value))));
}

export function nestedArrays(depth: number): Buffer {
  return Buffer.concat(Array.from({ length: depth }, (_, level) => joined('A', uint32(5 * (depth - 1 - level)))));
}

/** Resolves when the broker has routed the message, and rejects if it closes the connection instead. */
export async function publishRaw(
  { url, queue }: { readonly url: string; readonly queue: string },
  properties: RawProperties,
  body: string,
): Promise<void> {
  const connection = await connect(url, { timeout: 10_000, noDelay: true });
  connection.on('error', () => undefined);
  const channel = await connection.createChannel();
  channel.on('error', () => undefined);
  const frame = (type: string, payload: Buffer) => joined(hex(`${type}0001`), longString(payload), hex('ce'));
  const publish = joined(hex('003c00280000'), shortString(''), shortString(queue), hex('00'));
  const header = joined(hex('003c000000000000'), uint32(Buffer.byteLength(body)), encoded(properties));
  const { stream } = connection.connection as unknown as { readonly stream: NodeJS.WritableStream };
  stream.write(joined(frame('01', publish), frame('02', header), frame('03', joined(body))));
  try {
    await channel.checkQueue(queue);
  } finally {
    // The broker may have closed it already.
    await connection.close().catch(() => undefined);
  }
}

function encoded(properties: RawProperties): Buffer {
  let flags = 0;
  const values = PROPERTIES.flatMap((name, at) => {
    const value = properties[name];
    if (value === undefined) return [];
    flags |= 0x8000 >> at;
    return [ENCODED.includes(name) ? value : shortString(value)];
  });
  return joined(uint32(flags).subarray(2), ...values);
}
