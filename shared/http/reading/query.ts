/**
 * Defines and parses the queries of the routes that read the log. A query is parsed as a whole, so that the
 * faults of all its parameters are reported at once.
 *
 * To add a filter to `GET /messages`, add a row to filters/table.ts. Any other parameter needs a field in
 * `READING_QUERY` and a row in `REFUSED_BY_TAILS`.
 */
import { z } from 'zod';
import { isoTimeOf, TIME_EXAMPLE } from '#process/iso-time';
import { IDENTITY_LENGTH_MAX } from '#protocol/identity';
import { type Position, parsePosition } from '#protocol/position';
import { STREAM_NAME, streamNameFault } from '#protocol/stream';
import type { RequestFault } from '../problem';
import { booleanParameter, idField, parseQuery, singleParameter, wholeNumber } from '../query';
import { FILTER_FIELDS, type FilterName, prefixesField, REPEATABLE } from './filters/table';

const logField = singleParameter.refine((text) => text !== '' && text.length <= IDENTITY_LENGTH_MAX, {
  error: 'must be the id or the identity of a log',
});

const streamField = singleParameter
  .superRefine((text, context) => {
    const message = streamNameFault(text);
    if (message !== null) context.addIssue({ code: 'custom', message });
  })
  .meta({ pattern: STREAM_NAME.source });

/** The maximum number of `holds` in a query. Checking each position can cost a read of the store. */
const POSITIONS_MAX = 32;
const POSITION_RULE = `must be SEQ:EPOCH:ID of an entry, a resume token or a seq, at most ${POSITIONS_MAX} times`;

const positionsField = z.union([z.string(), z.array(z.string())]).transform((given, context): readonly Position[] => {
  const positions = [given].flat().map(parsePosition);
  if (positions.length <= POSITIONS_MAX && positions.every((position) => position !== null)) return positions;
  context.addIssue({ code: 'custom', message: POSITION_RULE });
  return z.NEVER;
});

const timeField = singleParameter
  .transform((text, context): number => {
    const time = isoTimeOf(text) ?? { fault: `must be a time in ISO 8601 with a zone, such as ${TIME_EXAMPLE}` };
    if ('ms' in time) return time.ms;
    context.addIssue({ code: 'custom', message: time.fault });
    return z.NEVER;
  })
  .meta({ format: 'date-time' });

/** The query of `GET /messages`. The descriptions are shown by `GET /docs`. */
export const READING_QUERY = z.strictObject({
  from: wholeNumber(1)
    .nullable()
    .default(null)
    .describe(
      'First seq. Defaults to the first retained entry; with `stream` to 1; with `order=desc` to the last entry.',
    ),
  fromVersion: wholeNumber(1)
    .nullable()
    .default(null)
    .describe('With `stream`, in place of `from`: the first version.'),
  /** The parsed value is in milliseconds since 1970. */
  fromTime: timeField
    .nullable()
    .default(null)
    .describe('In place of `from`: begin with the first entry whose `ts` is not earlier. ISO 8601 with a zone.'),
  /** Null means no limit. */
  limit: wholeNumber(1).nullable().default(null).describe('Maximum number of entries.'),
  id: idField.nullable().default(null).describe('Only the entry with this id, or none.'),
  /** Null means the whole log. */
  stream: streamField.nullable().default(null).describe('Only the entries of this stream.'),
  ...FILTER_FIELDS,
  partial: booleanParameter
    .default(false)
    .describe('With a filter: answer after a bounded scan, even below `limit`. `Link` continues it.'),
  order: z.enum(['asc', 'desc'], { error: 'must be asc or desc' }).default('asc').describe('`desc`: newest first.'),
  committed: booleanParameter.default(false).describe('Only entries that are known to be committed.'),
  /** 0 means that the read does not wait. */
  minSeq: wholeNumber(0).default(0).describe('Wait until this seq is visible: read your own writes at any node.'),
  holds: positionsField
    .default([])
    .describe('Answer only from a log that holds this entry: `SEQ:EPOCH:ID` of a receipt, or a resume token.'),
  /** Null means the node's `MAX_WAIT_MS`, which also caps any other value. */
  timeoutMs: wholeNumber(0).nullable().default(null).describe('Timeout of that wait in milliseconds.'),
  linearizable: booleanParameter
    .default(false)
    .describe(
      'Once a majority confirms the master: only committed entries, and all that were acknowledged before the request unless a failover has discarded them. A read by `stream`, `id` or a filter, and a read of streams, is linearizable unless it names this parameter, `committed`, `minSeq`, `holds` or `log`.',
    ),
  /** Null means the log of this node's master, so a foreign node refuses the read. */
  log: logField.nullable().default(null).describe('The log to read, by its id or its whole identity.'),
});

/** The query of `GET /messages/:seq`. */
export const LOG_QUERY = READING_QUERY.pick({ log: true });

/** The query of `GET /streams/:name`. */
export const STREAM_QUERY = READING_QUERY.pick({
  committed: true,
  minSeq: true,
  holds: true,
  timeoutMs: true,
  linearizable: true,
  log: true,
});

const LIST_QUERY = STREAM_QUERY.extend({
  committed: booleanParameter
    .refine((value) => value, 'must be true: a list describes a commit')
    .default(true)
    .describe('Always true: a list describes a commit.'),
});

/** The query of `GET /consumers`. */
export const CONSUMERS_QUERY = LIST_QUERY.extend({
  name: streamField
    .nullable()
    .default(null)
    .describe('Only this consumer. A grant must read the stream of this name, and the input.'),
});

/** The maximum number of streams in a page of `GET /streams`. A full page is about 1 MB. */
export const STREAMS_LIMIT_MAX = 10_000;

/** The query of `GET /streams`. */
export const STREAMS_QUERY = LIST_QUERY.extend({
  prefix: prefixesField.default([]).describe(`Only the streams whose name begins with this. ${REPEATABLE}`),
  limit: wholeNumber(1)
    .default(100)
    .describe(`Maximum number of streams in a page. No page has more than ${STREAMS_LIMIT_MAX}.`),
  at: wholeNumber(0).nullable().default(null).describe('From `Link`: the commit that the listing describes.'),
  from: wholeNumber(1)
    .nullable()
    .default(null)
    .describe('From `Link`: the seq from which the log is scanned backwards.'),
});

/**
 * The maximum number of streams in `GET /stream-pages`. They are read concurrently, each into its own buffer.
 */
const STARTS_MAX = 32;
const STARTS_RULE = `must be given 1 to ${STARTS_MAX} times`;

export interface StreamStart {
  readonly stream: string;
  readonly fromVersion: number;
}

const startsField = z
  .union([z.string(), z.array(z.string())], { error: STARTS_RULE })
  .transform((given, context): readonly StreamStart[] => {
    const texts = [given].flat();
    const starts: StreamStart[] = [];
    for (const text of texts) {
      const [stream = '', version = '1', extraPart] = text.split(',');
      const isValidVersion = extraPart === undefined && /^[1-9][0-9]{0,15}$/.test(version);
      const versionRule = `"${stream}," must be followed by a version of 1 or more; repeat stream= for another stream`;
      const fault = streamNameFault(stream) ?? (isValidVersion ? null : versionRule);
      const message = texts.length > STARTS_MAX ? STARTS_RULE : fault;
      if (message !== null) {
        context.addIssue({ code: 'custom', message });
        return z.NEVER;
      }
      starts.push({ stream, fromVersion: Number(version) });
    }
    return starts;
  });

/** The query of `GET /stream-pages`. */
export const STREAM_PAGES_QUERY = STREAM_QUERY.extend({
  stream: startsField.describe(
    `\`NAME\`, or \`NAME,VERSION\` to begin at that version. Repeatable, up to ${STARTS_MAX} times.`,
  ),
  committed: booleanParameter
    .refine((value) => value, 'must be true: the streams are read at one commit')
    .default(true)
    .describe('Always true: the streams are read at one commit.'),
  at: wholeNumber(0).nullable().default(null).describe('Read at this commit: the `Rlog-Commit` of an earlier answer.'),
});

/** The path of `GET /streams/:name`. */
export const STREAM_PATH = z.strictObject({ name: streamField.describe('The name of the stream.') });

/** The query of `GET /messages/:seq/history`. The query of `GET /messages/:seq/replication` includes it. */
export const HOLDS_QUERY = READING_QUERY.pick({ holds: true });

export type ReadingQuery = Readonly<z.output<typeof READING_QUERY>>;

/** The parsed form of an empty query, in which every parameter has its default. */
export const EVERYTHING: ReadingQuery = Object.freeze(READING_QUERY.parse({}));

/** For each parameter, the reason why a tail refuses it, or null if a tail accepts it. */
const REFUSED_BY_TAILS = {
  from: null,
  fromVersion: null,
  fromTime: null,
  limit: null,
  id: 'names one entry; text/event-stream follows the log',
  stream: null,
  partial: 'is for a finite read; text/event-stream follows the log',
  order: 'must be asc: text/event-stream follows the log',
  committed: null,
  minSeq: null,
  holds: null,
  timeoutMs: null,
  linearizable: 'is for a finite read; text/event-stream follows the log',
  log: null,
} satisfies Readonly<Record<Exclude<keyof ReadingQuery, FilterName>, string | null>>;

/**
 * Parses the query of `GET /messages` as Koa has split it. Each value is a string, or a list if the parameter
 * was repeated.
 */
export function parseReadingQuery(
  query: Readonly<Record<string, unknown>>,
): { readonly query: ReadingQuery } | { readonly faults: readonly RequestFault[] } {
  const read = parseQuery(READING_QUERY, query);
  if ('faults' in read) return read;
  const faults = combinationFaults(read.data);
  return faults.length === 0 ? { query: read.data } : { faults };
}

/** Returns the parameter of the query that rules out `fromTime`, or null if there is none. */
function rivalOfFromTime({ from, fromVersion, order }: ReadingQuery): string | null {
  if (from !== null) return 'from';
  if (fromVersion !== null) return 'fromVersion';
  return order === 'desc' ? 'order=desc' : null;
}

function combinationFaults(query: ReadingQuery): readonly RequestFault[] {
  const { id, stream, from, fromVersion, fromTime } = query;
  const faults = [];
  if (id !== null && stream !== null) faults.push({ path: 'id', message: 'cannot be combined with stream' });
  if (fromVersion !== null && stream === null) faults.push({ path: 'fromVersion', message: 'needs stream' });
  if (fromVersion !== null && from !== null)
    faults.push({ path: 'fromVersion', message: 'cannot be combined with from' });
  const rival = rivalOfFromTime(query);
  if (fromTime !== null && rival !== null)
    faults.push({ path: 'fromTime', message: `cannot be combined with ${rival}` });
  return faults;
}

/** Returns a fault for each parameter that a tail refuses, unless the parameter has its default value. */
export function refusedByTails(query: ReadingQuery): readonly RequestFault[] {
  const names = Object.keys(REFUSED_BY_TAILS) as (keyof typeof REFUSED_BY_TAILS)[];
  return names.flatMap((path) => {
    const message = REFUSED_BY_TAILS[path];
    return message === null || query[path] === EVERYTHING[path] ? [] : [{ path, message }];
  });
}

/** Parses the query of `GET /messages/:seq`: which log to read. */
export function parseLogQuery(
  query: Readonly<Record<string, unknown>>,
): { readonly log: string | null } | { readonly faults: readonly RequestFault[] } {
  const read = parseQuery(LOG_QUERY, query);
  return 'faults' in read ? read : read.data;
}
