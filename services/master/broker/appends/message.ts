/**
 * Reads an append from a message of the queue of appends: the body is the client's text, the
 * message id is the entry's id, and the headers are what the query of `POST /messages` is. So one
 * schema says what an append may ask for, whichever way it comes. The entry's other fields come
 * from headers too (entry-headers.ts).
 *
 * The id must be given. With it a message that the broker hands out again is the same append.
 *
 * Other headers belong to the client's library, to a tracer or to a shovel, and are no part of the
 * append. One that is nearly ours is refused: it was meant, and would be ignored.
 */
import { isUtf8 } from 'node:buffer';
import type { Message } from 'amqplib/callback_api';
import { replyToOf } from '#amqp/wire';
import { invalidRequest, type Problem, type RequestFault } from '#http/problem';
import { parseQuery, type Query } from '#http/query';
import { messageTooLarge } from '#master/appends/answer';
import { readSingle } from '#master/appends/request';
import type { AppendRequest } from '#master/core/append';
import { APPEND_QUERY } from '#node/append/request-schemas';
import { nearestName } from '#process/nearest';
import { type EveryField, fieldFaults, type NewEntry } from '#protocol/entry';
import { ENTRY_HEADERS, fieldsIn, hasPrefix, headerFaults } from './entry-headers';

/** Headers that are part of an append. */
const NAMES = ['w', 'timeoutMs', 'expectedSeq'];

interface AppendLimits {
  /** Largest message, in UTF-8 bytes. */
  readonly messageBytesMax: number;
  /** LOG_NAME. */
  readonly logName: string;
}

/** The part of a delivery that is read. */
export type AppendMessage = Pick<Message, 'properties' | 'content'> & Partial<Pick<Message, 'fields'>>;

/**
 * Reads one message. Without a `w` the append is answered once it is committed: an absent node must
 * not hold up the queue unless the client asks for that.
 */
export function readAppend(
  { properties, content }: AppendMessage,
  { messageBytesMax, logName }: AppendLimits,
): { readonly request: AppendRequest } | { readonly problem: Problem } {
  if (content.length > messageBytesMax) return { problem: messageTooLarge(content.length, messageBytesMax) };
  const id: unknown = properties.messageId;
  const faults: RequestFault[] = [];
  if (id === undefined) faults.push({ path: 'message_id', message: 'must be given: it is the id of the entry' });
  // amqplib has replaced the invalid bytes, so different ids would be taken for repeats of one.
  if (typeof id === 'string' && id.includes('\ufffd'))
    faults.push({ path: 'message_id', message: 'must be UTF-8, without U+FFFD' });
  if (!isUtf8(content)) faults.push({ path: '', message: 'the body is not UTF-8' });
  if (isQueueOf(logName, replyToOf({ properties }) ?? ''))
    faults.push({ path: 'reply_to', message: `must not begin with ${logName}., as the queues of the log do` });
  faults.push(...headerFaults(properties.headers ?? {}));
  const query = textsOf(properties.headers, (name) => !hasPrefix(name) && isMeant(name));
  const asked = parseQuery(APPEND_QUERY, query);
  const outside = 'faults' in asked ? { query: null, faults: asked.faults } : { query: asked.data, faults: [] };
  const read = readSingle(fieldsOf({ properties, content }), { ...outside, defaultWriteConcern: 'majority' });
  if ('faults' in read) faults.push(...read.faults.map(inAmqpWords));
  if (faults.length > 0 || 'faults' in read) return { problem: invalidRequest(faults) };
  return { request: Object.assign(read.entry, read.params) };
}

/** The entry of a message, whatever its size and write concern; null: no master would accept it. */
export function entryIn(message: AppendMessage): NewEntry | null {
  const fields = fieldsOf(message);
  const isValid = fields.id !== undefined && isUtf8(message.content) && fieldFaults(fields).length === 0;
  return isValid ? (fields as NewEntry) : null;
}

function fieldsOf({ properties, content }: AppendMessage): EveryField<NewEntry> {
  return { message: content.toString('utf8'), id: properties.messageId, ...fieldsIn(properties.headers ?? {}) };
}

/** Nodes take what is in the queues of the log for messages of other nodes. */
export function isQueueOf(logName: string, queue: string): boolean {
  return queue.startsWith(`${logName}.`);
}

/**
 * The headers that are part of an append, or were meant to be, as text. AMQP has a dozen types of
 * number, and some clients send text.
 */
export function askedOf(headers: unknown): Query {
  return textsOf(headers, (name) => hasPrefix(name) || isMeant(name));
}

function textsOf(headers: unknown, isWanted: (name: string) => boolean): Query {
  const all = typeof headers === 'object' && headers !== null ? Object.entries(headers) : [];
  const given = all.filter(([name, value]) => value !== null && isWanted(name));
  return Object.fromEntries(given.map(([name, value]) => [name, textOf(value)]));
}

/** `String` throws for a table with a field named `toString`. */
function textOf(value: unknown): string {
  return typeof value === 'object' && !Buffer.isBuffer(value) ? JSON.stringify(value) : String(value);
}

function isMeant(name: string): boolean {
  // A name of one letter is near to every other one.
  return name.toLowerCase() === 'w' || (name.length > 3 && nearestName(name, NAMES) !== null);
}

const AMQP_NAMES: Readonly<Record<string, string>> = { id: 'message_id', ...ENTRY_HEADERS };

function inAmqpWords({ path, message }: RequestFault): RequestFault {
  const renamed = (field: string): string => AMQP_NAMES[field] ?? field;
  return { path: renamed(path), message: message.replace(/(?<=^needs )\w+$/, renamed) };
}
