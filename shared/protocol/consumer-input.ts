/** Tells which entries are a consumer's input, by the message of its position entries. */
import { isBookkeeping } from './bookkeeping';
import { parseBoundedJson } from './bounded-json';
import type { EntryContent } from './entry';
import { hasPrefixIn } from './stream';

/** An entry must match all members. Without members, the input is the whole log. */
export interface ConsumerInput {
  readonly stream?: string | undefined;
  /** With `prefixes`, the first of them. Releases up to 0.7.0 know only this one, and so see a narrower input. */
  readonly prefix?: string | undefined;
  /** An entry must match one of them. Left out unless there are several. */
  readonly prefixes?: readonly string[] | undefined;
  readonly types?: readonly string[] | undefined;
}

/** The client library writes its options as JSON, such as `{"stream":"orders"}`. Other consumers may write any text. */
export function consumerInputIn(message: string): ConsumerInput {
  // An exception costs ten times as much as a parse.
  if (!message.includes('{')) return {};
  try {
    const { stream, prefix, prefixes, types } = parseBoundedJson(message) as Readonly<Record<string, unknown>>;
    const all = prefixes ?? [prefix].flat();
    return {
      ...(isString(stream) && { stream }),
      ...(isList(all) && { prefix: all[0], ...(all.length > 1 && { prefixes: all }) }),
      ...(isList(types) && { types }),
    };
  } catch {
    return {};
  }
}

/** Empty if it has none. */
export function prefixesOf({ prefix, prefixes }: ConsumerInput): readonly string[] {
  return prefixes ?? (prefix === undefined ? [] : [prefix]);
}

export function isInputOf(input: ConsumerInput, entry: Omit<EntryContent, 'message'>): boolean {
  const { stream, prefix, types } = input;
  if (isBookkeeping(entry) || (stream !== undefined && entry.stream !== stream)) return false;
  if (prefix !== undefined && !hasPrefixIn(prefixesOf(input), entry.stream)) return false;
  return types === undefined || (entry.type !== undefined && types.includes(entry.type));
}

function isList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.length > 0 && value.every(isString);
}

function isString(value: unknown): value is string {
  return typeof value === 'string';
}
