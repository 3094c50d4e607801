/**
 * Converts a message of the append queue into an append request. The body is the client's text, and
 * `message_id` is the entry's id. The id is required, so that a redelivery is recognized as the same append.
 *
 * The headers `w`, `timeoutMs` and `expectedSeq` correspond to the query of `POST /messages`, and the same
 * schema validates both. The entry's other fields come from `rlog-` headers (entry-headers.ts), or else
 * from the properties `type` and `content_type` (entry-properties.ts).
 *
 * Any other header is ignored, because it belongs to the client's library, a tracer or a shovel. The
 * exception is a name that looks like a misspelling of a known header, or like a condition
 * (unread-headers.ts). That message is rejected, so that the client's intent is not silently ignored.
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
import { ENTRY_HEADERS, fieldsIn, hasPrefix, headerFaults, NOT_UTF8 } from './entry-headers';
import { withProperties } from './entry-properties';
import { meantIn, unreadHeaderFaults } from './unread-headers';

/** The headers that correspond to query parameters. */
const PARAMETER_NAMES = ['w', 'timeoutMs', 'expectedSeq'];

interface AppendLimits {
  /** The size limit of a message, in UTF-8 bytes. */
  readonly messageBytesMax: number;
  /** The value of LOG_NAME. */
  readonly logName: string;
}

/** The fields of a delivery that the append queue uses. */
export type AppendMessage = Pick<Message, 'properties' | 'content'> & Partial<Pick<Message, 'fields'>>;

/**
 * Returns the message's append request, or the problem that makes it invalid. `w` defaults to a majority, so
 * that an absent node holds up the queue only if the client asks for that.
 */
export function readAppend(
  { properties, content }: AppendMessage,
  { messageBytesMax, logName }: AppendLimits,
): { readonly request: AppendRequest } | { readonly problem: Problem } {
  if (content.length > messageBytesMax) return { problem: messageTooLarge(content.length, messageBytesMax) };
  const id: unknown = properties.messageId;
  const faults: RequestFault[] = [];
  if (id === undefined) faults.push({ path: 'message_id', message: 'must be given: it is the id of the entry' });
  // amqplib replaces invalid bytes with U+FFFD, so two different ids could be taken for the same id.
  if (typeof id === 'string' && id.includes('\ufffd')) faults.push({ path: 'message_id', message: NOT_UTF8 });
  if (!isUtf8(content)) faults.push({ path: '', message: 'the body is not UTF-8' });
  if (isQueueOf(logName, replyToOf({ properties }) ?? ''))
    faults.push({ path: 'reply_to', message: `must not begin with ${logName}., as the queues of the log do` });
  faults.push(...headerFaults(properties.headers ?? {}));
  const given = appendHeadersOf(properties.headers);
  const unread = Object.keys(given).filter((name) => !hasPrefix(name) && !resemblesParameter(name));
  faults.push(...unreadHeaderFaults(unread, { ...given, message_id: id }));
  const query = textsOf(properties.headers, (name) => !hasPrefix(name) && resemblesParameter(name));
  const parsedQuery = parseQuery(APPEND_QUERY, query);
  const params =
    'faults' in parsedQuery ? { query: null, faults: parsedQuery.faults } : { query: parsedQuery.data, faults: [] };
  const single = readSingle(fieldsOf({ properties, content }), { ...params, defaultWriteConcern: 'majority' });
  if ('faults' in single) return { problem: invalidRequest([...faults, ...single.faults.map(inAmqpWords)]) };
  const described = withProperties(single.entry, properties);
  faults.push(...described.faults);
  if (faults.length > 0) return { problem: invalidRequest(faults) };
  return { request: Object.assign(described.entry, single.params) };
}

/**
 * Returns the message's entry, without checking its size or write concern, and without its invalid
 * properties. Returns null if the entry is malformed, in which case no master can have appended it.
 */
export function entryIn(message: AppendMessage): NewEntry | null {
  const fields = fieldsOf(message);
  const isValid = fields.id !== undefined && isUtf8(message.content) && fieldFaults(fields).length === 0;
  return isValid ? withProperties(fields as NewEntry, message.properties).entry : null;
}

/** Returns true if the type of the message's entry can only come from the property `type`. */
export function lacksTypeHeader({ properties }: AppendMessage): boolean {
  return fieldsIn(properties.headers ?? {}).type === undefined;
}

function fieldsOf({ properties, content }: AppendMessage): EveryField<NewEntry> {
  return { message: content.toString('utf8'), id: properties.messageId, ...fieldsIn(properties.headers ?? {}) };
}

/**
 * Returns true if the name belongs to one of the log's own queues. A reply must not go there, because a node
 * would take it for a message from another node.
 */
export function isQueueOf(logName: string, queue: string): boolean {
  return queue.startsWith(`${logName}.`);
}

/**
 * Returns the headers that belong to the append, including misspelled ones. All values are converted to text,
 * because AMQP has a dozen number types and some clients send numbers as text.
 */
export function appendHeadersOf(headers: unknown): Query {
  return textsOf(
    headers,
    (name) => hasPrefix(name) || resemblesParameter(name) || meantIn(headers as Query, name) !== null,
  );
}

function textsOf(headers: unknown, isWanted: (name: string) => boolean): Query {
  const all = typeof headers === 'object' && headers !== null ? Object.entries(headers) : [];
  const given = all.filter(([name, value]) => value !== null && isWanted(name));
  return Object.fromEntries(given.map(([name, value]) => [name, textOf(value)]));
}

/**
 * Converts a header's value to text. A table becomes JSON, because `String` throws if it has a field
 * `toString`.
 */
function textOf(value: unknown): string {
  return typeof value === 'object' && !Buffer.isBuffer(value) ? JSON.stringify(value) : String(value);
}

/** Returns true if the name is one of `PARAMETER_NAMES`, or looks like a misspelling of one of them. */
function resemblesParameter(name: string): boolean {
  // Short names are not compared by edit distance, because any single letter would count as a misspelled `w`.
  return name.toLowerCase() === 'w' || (name.length > 3 && nearestName(name, PARAMETER_NAMES) !== null);
}

const AMQP_NAMES: Readonly<Record<string, string>> = { id: 'message_id', ...ENTRY_HEADERS };

/** Replaces the HTTP names of fields in a fault with the names of the AMQP properties and headers. */
function inAmqpWords({ path, message }: RequestFault): RequestFault {
  const renamed = (field: string): string => AMQP_NAMES[field] ?? field;
  // A fault's text can name a field too, as in "needs stream".
  return { path: renamed(path), message: message.replace(/(?<=^needs )\w+$/, renamed) };
}
