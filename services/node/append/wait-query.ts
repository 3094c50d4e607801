/**
 * `w` and `timeoutMs` where they stand in the query: an append, and the wait for an entry's
 * replication.
 */
import { z } from 'zod';
import type { RequestFault } from '#http/problem';
import { once, parseQuery, type Query, wholeNumber } from '#http/query';
import { HOLDS_QUERY } from '#http/reading/query';
import { WAIT_MS_MAX } from '#http/wait-signal';
import { parseWriteConcern, type WriteConcern } from '#protocol/write-concern';

export const W_RULE = 'must be a whole number of 1 or more, "majority" or "all"';
export const EXPECTED_SEQ_RULE = 'must be the seq of an entry, or 0 for an empty log';
export const TIMEOUT_RULE = 'must be a whole number of milliseconds, 0 or more';

const writeConcern = once
  .transform((text, context): WriteConcern => {
    const value = parseWriteConcern(text);
    if (value !== null) return value;
    context.addIssue({ code: 'custom', message: W_RULE });
    return z.NEVER;
  })
  .meta({
    type: ['integer', 'string'],
    anyOf: [
      { type: 'integer', minimum: 1 },
      { type: 'string', enum: ['majority', 'all'] },
    ],
  });

/** The parameters that say how long to wait, and for what. */
const waitSchema = z.strictObject({
  w: writeConcern
    .optional()
    .describe('Write concern: the number of nodes that must store the entry before the response.'),
  timeoutMs: wholeNumber(0, TIMEOUT_RULE).optional().describe('Timeout for the write concern, in milliseconds.'),
});

/** The parameters that an append has beside those of its wait. */
export const appendSchema = waitSchema.extend({
  expectedSeq: wholeNumber(0, EXPECTED_SEQ_RULE)
    .optional()
    .describe('Append only if the last entry has this seq; 0: only to an empty log.'),
});

/** The query of a bulk append. */
export interface BulkQuery {
  /** Null: not given. */
  readonly writeConcern: WriteConcern | null;
  readonly timeoutMs: number | null;
  readonly expectedSeq: number | null;
  /** False: each line is an append of its own. */
  readonly atomic: boolean;
  /** `atomic=lines`: such an append may have several entries. */
  readonly takesUnits: boolean;
  /** `w` and `timeoutMs` as they were given. */
  readonly query: Query;
}

/** The query of a bulk append. */
export const BULK_QUERY = appendSchema.extend({
  atomic: z
    .enum(['true', 'false', 'lines'], { error: 'must be true, false or lines' })
    .default('true')
    .describe(
      'For an NDJSON body: append all lines or none. With false, each line is a separate append. With lines, a line may also be a bulk append.',
    ),
});

const FOR_ONE_APPEND = 'is for one append: with atomic=false give it to the lines that need it';

/** Reads the query of a bulk append. */
export function parseBulkQuery(query: Query): BulkQuery | { readonly faults: readonly RequestFault[] } {
  const read = parseQuery(BULK_QUERY, { ...query, atomic: lowerCase(query.atomic) });
  if ('faults' in read) return read;
  const { w, timeoutMs } = query;
  const { expectedSeq = null } = read.data;
  const atomic = read.data.atomic === 'true';
  if (!atomic && expectedSeq !== null) return { faults: [{ path: 'expectedSeq', message: FOR_ONE_APPEND }] };
  return {
    ...waitOf(read.data),
    expectedSeq,
    atomic,
    takesUnits: read.data.atomic === 'lines',
    query: { w, timeoutMs },
  };
}

/** As for every boolean, `True` and `False` count too. */
function lowerCase(value: unknown): unknown {
  return typeof value === 'string' ? value.toLowerCase() : value;
}

/** The query of `GET /messages/:seq/replication`. */
export const REPLICATION_QUERY = waitSchema.extend(HOLDS_QUERY.shape);

function waitOf({ w, timeoutMs }: z.output<typeof waitSchema>) {
  return { writeConcern: w ?? null, timeoutMs: timeoutMs === undefined ? null : Math.min(timeoutMs, WAIT_MS_MAX) };
}
