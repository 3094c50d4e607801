/**
 * Defines the body and the query of `POST /messages`. Only a master serves the route, but both roles describe
 * it.
 */
import { z } from 'zod';
import { WHOLE } from '#http/openapi/schemas';
import type { RequestFault } from '#http/problem';
import { idField } from '#http/query';
import { type EveryField, ID_LENGTH_MAX, type NewEntry } from '#protocol/entry';
import { HEADER_NAME, HEADERS_BYTES_MAX, HEADERS_MAX, STREAM_NAME } from '#protocol/stream';
import type { WriteConcern } from '#protocol/write-concern';
import { appendSchema, EXPECTED_SEQ_RULE, TIMEOUT_RULE, W_RULE } from './wait-query';

/** The members of a body that are not part of the entry. */
export interface BodyParams {
  readonly w?: WriteConcern | undefined;
  readonly timeoutMs?: number | undefined;
  readonly expectedSeq?: number | undefined;
}

const PARAM_FIELDS = {
  w: z.union([z.int().min(1), z.literal(['majority', 'all'])]).optional(),
  timeoutMs: z.int().min(0).optional(),
  expectedSeq: z.int().min(0).optional(),
} satisfies EveryField<BodyParams>;

/**
 * Finds the invalid parameters in a client's object. The fields of the entry are checked by `fieldFaults`
 * (shared/protocol/entry.ts).
 */
export function paramFaults(value: object): RequestFault[] {
  const { w = 1, timeoutMs = 0, expectedSeq = 0 } = value as EveryField<BodyParams>;
  const faults: RequestFault[] = [];
  if (w !== 'majority' && w !== 'all' && !isWhole(w, 1)) faults.push({ path: 'w', message: W_RULE });
  if (!isWhole(timeoutMs, 0)) faults.push({ path: 'timeoutMs', message: TIMEOUT_RULE });
  if (!isWhole(expectedSeq, 0)) faults.push({ path: 'expectedSeq', message: EXPECTED_SEQ_RULE });
  return faults;
}

function isWhole(value: unknown, min: number): boolean {
  return Number.isSafeInteger(value) && (value as number) >= min;
}

const PRINTABLE = z.string().min(1).max(ID_LENGTH_MAX);

/** Describes the body of a single append, and a line of a bulk append with `atomic=false`. */
export const APPEND_BODY = z
  .strictObject({
    message: z.string().describe('Any Unicode text. A lone surrogate is refused, here and in `headers`.'),
    ...PARAM_FIELDS,
    id: PRINTABLE.optional(),
    stream: z.string().regex(STREAM_NAME).optional().describe('The stream to append to. Its first entry creates it.'),
    type: PRINTABLE.optional().describe('The kind of event, in printable characters.'),
    headers: z
      .record(z.string().regex(HEADER_NAME), z.string())
      .optional()
      .meta({
        maxProperties: HEADERS_MAX,
        description: `At most ${HEADERS_BYTES_MAX} bytes as JSON. A retry may have other headers; the first stay.`,
      }),
    expectedVersion: WHOLE.optional().describe('Append only if `stream` has this version; 0: never written.'),
    position: WHOLE.optional().describe('The last seq that the consumer named by `stream` has processed.'),
  } satisfies EveryField<NewEntry> & z.ZodRawShape)
  .meta({
    id: 'Append',
    description:
      '`w`, `timeoutMs`, `expectedSeq` and `id` mean the same as the query parameters. `expectedVersion` needs `stream`, and `position` needs `expectedVersion`.',
  });

/** Describes a line of an atomic bulk append that writes nothing. */
export const CHECK_LINE = z
  .strictObject({ stream: z.string().regex(STREAM_NAME), expectedVersion: WHOLE, check: z.literal(true) })
  .meta({ id: 'CheckLine', description: 'The other lines are appended only if `stream` has this version.' });

/**
 * With `atomic=lines`, one line of the body can hold a whole atomic bulk append (`UNIT_LINE`). This is the
 * largest number of entries in such a line. One entry with a `position` does not count, because a consumer
 * adds that entry to output that may already be at the limit.
 */
export const UNIT_LINE_ENTRIES_MAX = 1_000;

/** Describes a line that is a bulk append, with `atomic=lines`. */
export const UNIT_LINE = z
  .strictObject({
    entries: z
      .array(z.union([APPEND_BODY, z.string(), CHECK_LINE]))
      .min(1)
      .max(UNIT_LINE_ENTRIES_MAX + 1),
    ...PARAM_FIELDS,
  })
  .meta({ id: 'BulkLine', description: 'With `atomic=lines`: a bulk append in one line. `entries` are its lines.' });

/** The query of a single append. */
export const APPEND_QUERY = appendSchema.extend({
  id: idField.optional().describe('Idempotency key: a retry with the same id is not appended again.'),
  atomic: z.undefined({ error: 'is for a body of application/x-ndjson: a JSON body is one append' }).optional(),
});
