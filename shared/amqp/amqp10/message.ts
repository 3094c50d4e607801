/**
 * Reads an AMQP 1.0 message (part 3.2 of that specification) into the shape of an AMQP 0-9-1 message, and
 * finds a value that RabbitMQ cannot convert. The properties correspond as they do in RabbitMQ's conversion.
 *
 * A message is untrusted, and no content makes this code throw. A part that cannot be read stays in the body,
 * in its encoded form.
 */
import { unescape as percentDecoded } from 'node:querystring';
import type { Message } from 'amqplib/callback_api';
import type { Typed } from 'rhea';
import type { Reader } from 'rhea/typings/types';
import { loadRhea } from './rhea';

export interface Amqp10Message extends Pick<Message, 'properties' | 'content'> {
  /** True if the queue has delivered the message before. */
  readonly isRedelivered: boolean;
  /**
   * The name of a property or annotation that RabbitMQ is known not to convert, and what it holds. Null does
   * not prove that the message can be converted.
   */
  readonly obstacle: { readonly name: string; readonly holds: string } | null;
}

/** The sections before the body, by the codes and the symbols that can describe them. */
const SECTIONS = {
  header: [0x70, 'amqp:header:list'],
  deliveryAnnotations: [0x71, 'amqp:delivery-annotations:map'],
  annotations: [0x72, 'amqp:message-annotations:map'],
  properties: [0x73, 'amqp:properties:list'],
  application: [0x74, 'amqp:application-properties:map'],
} as const;

/** The items of each section. In a map, names and values alternate. */
type Sections = Partial<Record<keyof typeof SECTIONS, readonly Typed[]>>;

/** The position of `first-acquirer` in the header. */
const FIRST_ACQUIRER = 3;
/** The positions of the fields in the section `properties`. */
const PROPERTIES = { messageId: 0, userId: 1, replyTo: 4, correlationId: 5, contentType: 6 };
/** The start of a section `data` or `amqp-value` with bytes or a string, in hexadecimal. */
const PLAIN_BODY = /^00537[57][ab][01]$/;
/** The descriptor of a body's section takes this many bytes. */
const DESCRIPTOR_BYTES = 3;

export function readAmqp10(bytes: Buffer): Amqp10Message {
  try {
    const reader = new (loadRhea().types as unknown as { readonly Reader: typeof Reader }).Reader(bytes);
    const { header = [], annotations = [], properties = [], application = [] } = sectionsOf(reader);
    const named = [...pairsOf(application), ...pairsOf(annotations).filter(([name]) => name.startsWith('x-'))];
    const [obstacle = null] = named.flatMap(([name, value]) => obstaclesIn(value).map((holds) => ({ name, holds })));
    const headers = Object.fromEntries(named.map(([name, value]) => [name, textOf(value) ?? null]));
    const fields = Object.entries(PROPERTIES).map(([name, at]) => [name, textOf(properties[at])]);
    const given = Object.fromEntries(fields) as Message['properties'];
    return {
      properties: { ...given, replyTo: queueOf(given.replyTo), type: headers['x-basic-type'] ?? undefined, headers },
      content: bodyOf(reader),
      isRedelivered: !header[FIRST_ACQUIRER]?.value,
      obstacle,
    };
  } catch {
    const obstacle = { name: '', holds: 'a section that cannot be decoded' };
    return { properties: {} as Message['properties'], content: bytes, isRedelivered: true, obstacle };
  }
}

/** Reads the sections before the body, and leaves the reader at the body. */
function sectionsOf(reader: Reader): Sections {
  const sections: Sections = {};
  while (reader.remaining() > 0) {
    const start = reader.position;
    const descriptor: unknown = reader.read_constructor().descriptor?.value;
    reader.position = start;
    const [name] = Object.entries(SECTIONS).find(([, names]) => names.some((each) => each === descriptor)) ?? [];
    if (name === undefined) break;
    sections[name as keyof Sections] = (reader.read().value ?? []) as readonly Typed[];
  }
  return sections;
}

/** Returns the bytes or the text of the body. A body of another kind stays encoded, with what follows it. */
function bodyOf(reader: Reader): Buffer {
  const encoded = reader.buffer.subarray(reader.position);
  const parts: Buffer[] = [];
  for (let rest = encoded; rest.length > 0;) {
    const start = rest.toString('hex', 0, DESCRIPTOR_BYTES + 1);
    // The type codes a0 and a1 are followed by a length of one byte, and b0 and b1 by one of four.
    const lengthBytes = start.at(-2) === 'a' ? 1 : 4;
    const from = DESCRIPTOR_BYTES + 1 + lengthBytes;
    if (!PLAIN_BODY.test(start) || from > rest.length) return encoded;
    const to = from + rest.readUIntBE(DESCRIPTOR_BYTES + 1, lengthBytes);
    parts.push(rest.subarray(from, to));
    rest = rest.subarray(to);
  }
  return Buffer.concat(parts);
}

function pairsOf(items: readonly Typed[]): (readonly [name: string, value: Typed])[] {
  return items.flatMap((name, at) => (at % 2 === 0 ? [[String(name.value), items[at + 1] as Typed] as const] : []));
}

/**
 * Describes the parts of a value at which the conversion of RabbitMQ 4.2 crashes. A message that was
 * published over AMQP 0-9-1 has none of them.
 */
function obstaclesIn({ type, value, descriptor }: Typed): readonly string[] {
  if (descriptor !== undefined) return ['a described type'];
  if (type.name === 'Uuid') return ['a UUID'];
  if (type.name === 'CharUTF32') return ['a char'];
  return Array.isArray(value) ? (value as readonly Typed[]).flatMap(obstaclesIn) : [];
}

/** Converts a value to text, as the master does with every header. Returns undefined for an absent value. */
function textOf(typed: Typed | undefined): string | undefined {
  if (typed === undefined || typed.value === null) return undefined;
  const { type, value } = typed;
  if (type.name === 'Uuid') return `urn:uuid:${loadRhea().uuid_to_string(value as Buffer)}`;
  // rhea gives the bytes of an integer that is too large for a number.
  if (type.name === 'Ulong' && Buffer.isBuffer(value)) return String(value.readBigUInt64BE());
  return Array.isArray(value) ? JSON.stringify(loadRhea().types.unwrap(typed)) : String(value);
}

/** Returns the name of the queue at an address of AMQP 1.0. */
function queueOf(address: string | undefined): string | undefined {
  return address?.startsWith('/queues/') ? percentDecoded(address.slice('/queues/'.length)) : address;
}
