/**
 * Defines the query parameters of the requests that wait for a write concern: appends, and
 * `GET /messages/:seq/replication`. All of them take `w` and `timeoutMs`.
 */
import { z } from 'zod';
import { parseQuery, type Query, singleParameter, wholeNumber } from '#http/query';
import { HOLDS_QUERY } from '#http/reading/query';
import { parseWriteConcern, type WriteConcern } from '#protocol/write-concern';

export const W_RULE = 'must be a whole number of 1 or more, "majority" or "all"';
export const EXPECTED_SEQ_RULE = 'must be the seq of an entry, or 0 for an empty log';
export const TIMEOUT_RULE = 'must be a whole number of milliseconds, 0 or more';

const writeConcern = singleParameter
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

/** The parameters that single and bulk appends share. */
export const appendSchema = waitSchema.extend({
  expectedSeq: wholeNumber(0, EXPECTED_SEQ_RULE)
    .optional()
    .describe('Append only if the last entry has this seq; 0: only to an empty log.'),
});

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
export function parseBulkQuery(query: Query): ReturnType<typeof parseQuery<typeof BULK_QUERY>> {
  const read = parseQuery(BULK_QUERY, { ...query, atomic: lowerCase(query.atomic) });
  if ('faults' in read || read.data.atomic === 'true' || read.data.expectedSeq === undefined) return read;
  return { faults: [{ path: 'expectedSeq', message: FOR_ONE_APPEND }] };
}

/** Lets `atomic` accept `True` and `False`, as every boolean parameter does. */
function lowerCase(value: unknown): unknown {
  return typeof value === 'string' ? value.toLowerCase() : value;
}

/** The query of `GET /messages/:seq/replication`. */
export const REPLICATION_QUERY = waitSchema.extend(HOLDS_QUERY.shape);
