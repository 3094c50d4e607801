/** Tells which entries are a consumer's input, by the message of its position entries. */
import { isBookkeeping } from './bookkeeping';
import { parseBoundedJson } from './bounded-json';
import type { EntryContent } from './entry';

/** An entry must match all members. Without members, the input is the whole log. */
export interface ConsumerInput {
  readonly stream?: string | undefined;
  readonly prefix?: string | undefined;
  readonly types?: readonly string[] | undefined;
}

/** The client library writes its options as JSON, such as `{"stream":"orders"}`. Other consumers may write any text. */
export function consumerInputIn(message: string): ConsumerInput {
  // An exception costs ten times as much as a parse.
  if (!message.includes('{')) return {};
  try {
    const { stream, prefix, types } = parseBoundedJson(message) as Readonly<Record<string, unknown>>;
    const hasTypes = Array.isArray(types) && types.length > 0 && types.every(isString);
    return { ...(isString(stream) && { stream }), ...(isString(prefix) && { prefix }), ...(hasTypes && { types }) };
  } catch {
    return {};
  }
}

export function isInputOf({ stream, prefix, types }: ConsumerInput, entry: Omit<EntryContent, 'message'>): boolean {
  if (isBookkeeping(entry) || (stream !== undefined && entry.stream !== stream)) return false;
  if (prefix !== undefined && entry.stream?.startsWith(prefix) !== true) return false;
  return types === undefined || (entry.type !== undefined && types.includes(entry.type));
}

function isString(value: unknown): value is string {
  return typeof value === 'string';
}
