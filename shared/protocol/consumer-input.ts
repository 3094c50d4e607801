/**
 * Determines which entries are a consumer's input. A consumer states its filter in the message of its
 * position entries, so a node can count the consumer's lag.
 */
import { isBookkeeping } from './bookkeeping';
import { parseBoundedJson } from './bounded-json';
import type { EntryContent } from './entry';
import { hasPrefixIn } from './stream';

/**
 * A consumer's filter. An entry must match every field that is present, so an empty filter selects the whole
 * log.
 */
export interface ConsumerInput {
  readonly stream?: string | undefined;
  /** The only prefix, or the first of `prefixes`. Stored positions have this form. */
  readonly prefix?: string | undefined;
  /**
   * The prefixes, of which an entry's stream must match one. The field is absent unless there are several.
   */
  readonly prefixes?: readonly string[] | undefined;
  readonly types?: readonly string[] | undefined;
}

/** A filter that a consumer has left for a narrower one, and the position that it had reached. */
export interface FormerInput extends ConsumerInput {
  readonly position: number;
}

/**
 * A consumer's filter, with its former ones if there are any. A node only keeps those, so that the consumer
 * still finds them after its position entries are trimmed.
 */
export interface DeclaredInput extends ConsumerInput {
  readonly former?: readonly FormerInput[];
}

/**
 * Parses the filter in the message of a position entry. The client library writes its options there as JSON,
 * such as `{"stream":"orders"}`. Other consumers may write any text, which gives the empty filter.
 */
export function consumerInputIn(message: string): DeclaredInput {
  // Plain text is ruled out first, because an exception costs ten times as much as a parse.
  if (!message.includes('{')) return {};
  try {
    const declared = parseBoundedJson(message) as Members;
    const former = (Array.isArray(declared.former) ? (declared.former as readonly (Members | null)[]) : []).filter(
      hasPosition,
    );
    return {
      ...filterIn(declared),
      ...(former.length > 0 && { former: former.map((each) => ({ ...filterIn(each), position: each.position })) }),
    };
  } catch {
    return {};
  }
}

type Members = Readonly<Record<string, unknown>>;

function filterIn({ stream, prefix, prefixes, types }: Members): ConsumerInput {
  // `prefix` may hold one prefix or a list of them.
  const all = prefixes ?? [prefix].flat();
  return {
    ...(isString(stream) && { stream }),
    ...(isList(all) && { prefix: all[0], ...(all.length > 1 && { prefixes: all }) }),
    ...(isList(types) && { types }),
  };
}

function hasPosition(former: Members | null): former is Members & { readonly position: number } {
  return Number.isSafeInteger(former?.position) && Number(former?.position) >= 0;
}

/** Returns all prefixes of the filter, or an empty list if it has none. */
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
