/**
 * Defines the filters of `GET /messages`, by which each entry is tested. Each filter is a row of the
 * table `ROWS`. A row declares its parameter together with its test, so the query cannot accept a filter that
 * is not applied.
 */
import { z } from 'zod';
import { booleanParameter } from '#http/query';
import { isBookkeeping } from '#protocol/bookkeeping';
import { idFault } from '#protocol/entry';
import { scanHeader } from '#protocol/line/scanner';
import { entryOf } from '#protocol/record';
import { HEADER_NAME, HEADERS_MAX, hasPrefixIn, streamNameFault } from '#protocol/stream';
import type { SliceEntry } from './slices';

/**
 * Returns whether an entry passes a filter. The entry's JSON lies in `bytes`, from `line.start` to
 * `line.end`.
 */
export type EntryTest = (line: SliceEntry, bytes: Uint8Array) => boolean;

export interface FilterRow<Value> {
  /** Parses the parameter. Its description is shown by `GET /docs`. */
  readonly field: z.ZodType<Value>;
  /** Returns the test for a value of the parameter, or null if the value selects every entry. */
  readonly testOf: (value: Value) => EntryTest | null;
}

/**
 * The maximum number of values of `prefix` or `type`. It bounds the work, because each value is compared with
 * each entry.
 */
const VALUES_MAX = 32;
export const REPEATABLE = `Repeatable, up to ${VALUES_MAX} times.`;

const repeatable = z.union([z.string(), z.array(z.string())]);

/** Returns the schema of a repeatable parameter whose values are alternatives. */
function anyOf(faultOf: (text: string) => string | null) {
  return repeatable.transform((given, context): readonly string[] => {
    const values = [given].flat();
    const message =
      values.length > VALUES_MAX
        ? `must be given at most ${VALUES_MAX} times`
        : values.map(faultOf).find((fault) => fault !== null);
    if (message === undefined) return values;
    context.addIssue({ code: 'custom', message });
    return z.NEVER;
  });
}

export const prefixesField = anyOf((text) => {
  const fault = streamNameFault(text);
  return fault && `${fault}, as a stream's name does`;
});

/** The condition that the header `name` has one of the `values`. */
export interface WantedHeader {
  readonly name: string;
  readonly values: readonly string[];
}

const HEADER_RULE = `must be NAME:VALUE, at most ${HEADERS_MAX} times; a name has 1 to 64 characters from a-z 0-9 . _ - and begins with a letter`;

const headersField = repeatable.transform((given, context): readonly WantedHeader[] => {
  const pairs = [given].flat();
  const names = pairs.map((pair) => pair.slice(0, Math.max(0, pair.indexOf(':'))));
  if (pairs.length > HEADERS_MAX || !names.every((name) => HEADER_NAME.test(name))) {
    context.addIssue({ code: 'custom', message: HEADER_RULE });
    return z.NEVER;
  }
  return [...new Set(names)].map((name) => ({
    name,
    values: pairs.filter((_, at) => names[at] === name).map((pair) => pair.slice(name.length + 1)),
  }));
});

/**
 * Returns the value of an entry's header. The whole entry is parsed only if the fast scanner cannot read the
 * line.
 */
function headerOf({ start, end }: SliceEntry, bytes: Uint8Array, name: string): string | undefined {
  const value = scanHeader(bytes, start, name);
  return value === null ? entryOf(bytes.subarray(start, end)).headers?.[name] : value;
}

function row<Value>(field: FilterRow<Value>['field'], testOf: FilterRow<Value>['testOf']): FilterRow<Value> {
  return { field, testOf };
}

const ROWS = {
  prefix: row(
    prefixesField.default([]).describe(`Only the entries of streams whose name begins with this. ${REPEATABLE}`),
    (prefixes) => (prefixes.length === 0 ? null : ({ fields }) => hasPrefixIn(prefixes, fields.stream)),
  ),
  type: row(anyOf(idFault).default([]).describe(`Only the entries of this type. ${REPEATABLE}`), (types) =>
    types.length === 0 ? null : ({ fields: { type } }) => type !== undefined && types.includes(type),
  ),
  header: row(
    headersField
      .default([])
      .describe(
        `\`NAME:VALUE\`: only the entries with this header. Repeatable, up to ${HEADERS_MAX} times: every name must have one of its values.`,
      ),
    (headers) =>
      headers.length === 0
        ? null
        : (line, bytes) => headers.every(({ name, values }) => values.includes(headerOf(line, bytes, name) as string)),
  ),
  positions: row(
    booleanParameter.default(true).describe('`false`: omit the positions and fences of consumers.'),
    (isShown) => (isShown ? null : ({ fields }) => !isBookkeeping(fields)),
  ),
};

export type FilterName = keyof typeof ROWS;

/** The filters of a parsed query. */
export type FilterValues = { readonly [Name in FilterName]: z.output<(typeof ROWS)[Name]['field']> };

export const FILTERS: { readonly [Name in FilterName]: FilterRow<FilterValues[Name]> } = ROWS;

export const FILTER_NAMES = Object.keys(FILTERS) as readonly FilterName[];

/** The filters' part of the query's schema. */
export const FILTER_FIELDS = Object.fromEntries(FILTER_NAMES.map((name) => [name, FILTERS[name].field])) as {
  readonly [Name in FilterName]: FilterRow<FilterValues[Name]>['field'];
};
