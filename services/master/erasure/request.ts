/**
 * Validates the body of `POST /log/erase`.
 *
 * `stream` and `prefix` together name streams, and `headers` narrows those streams, or the whole log if none
 * is named. A `list` names single entries, and stands alone. `before` and `upTo` bound any selection.
 */
import { z } from 'zod';
import { invalidRequest, ProblemError, type RequestFault } from '#http/problem';
import { parseBody, requestFaults } from '#http/request-faults';
import { isoTimeOf, TIME_EXAMPLE } from '#process/iso-time';
import { idFault } from '#protocol/entry';
import { ERASE_LIST_MAX, ERASE_PREFIXES_MAX, ERASE_STREAMS_MAX } from '#protocol/limits';
import { headersFault, streamNameFault } from '#protocol/stream';

/** A response names at most this many faults, although every line of a list can have one. */
const FAULTS_SHOWN_MAX = 16;
const BEFORE_RULE = `must be a seq of 1 or more, or a time with its zone, such as ${TIME_EXAMPLE}`;
const NOTICE_RULE = 'must be the type of the event that each erased stream gets, or false for none';

function ruledBy<Value>(faultOf: (value: Value) => string | null) {
  return (value: Value, context: z.RefinementCtx): void => {
    const message = faultOf(value);
    if (message !== null) context.addIssue({ code: 'custom', message });
  };
}

function names(max: number) {
  const faultOf = (given: string | string[]): string | null => {
    const list = [given].flat();
    if (list.length === 0 || list.length > max) return `must have 1 to ${max} values`;
    if (list.includes('')) return 'must not be empty';
    return list.map(streamNameFault).find((fault) => fault !== null) ?? null;
  };
  return z
    .union([z.string(), z.array(z.string())], { error: 'must be a string or a list of strings' })
    .superRefine(ruledBy(faultOf));
}

function whole(min: number) {
  const rule = `must be a whole number of ${min} or more`;
  return z.int({ error: rule }).min(min, rule);
}

function beforeFault(before: number | string): string | null {
  if (typeof before === 'number') return before >= 1 ? null : BEFORE_RULE;
  const time = isoTimeOf(before);
  if (time === null) return BEFORE_RULE;
  return 'fault' in time ? time.fault : null;
}

const LISTED = z.strictObject(
  { seq: whole(1), id: z.string({ error: "must be the entry's id" }) },
  { error: 'must be an object with seq and id' },
);

export const ERASE = z.strictObject(
  {
    stream: names(ERASE_STREAMS_MAX).optional().describe(`Up to ${ERASE_STREAMS_MAX} streams.`),
    prefix: names(ERASE_PREFIXES_MAX)
      .optional()
      .describe(`Also the streams with one of up to ${ERASE_PREFIXES_MAX} prefixes. "a-7" matches "a-70" too.`),
    headers: z
      .record(z.string(), z.string({ error: 'must be a string' }), { error: 'must be an object of strings' })
      .superRefine(
        ruledBy((headers) => (Object.keys(headers).length > 0 ? headersFault(headers) : 'must not be empty')),
      )
      .optional()
      .describe('Only the entries that have all these headers.'),
    list: z
      .array(LISTED, { error: 'must be a list of objects with seq and id' })
      .min(1, 'must not be empty')
      .max(ERASE_LIST_MAX, `must have at most ${ERASE_LIST_MAX} entries`)
      .optional()
      .describe(`Up to ${ERASE_LIST_MAX} entries, instead of streams, prefixes and headers.`),
    before: z
      .union([z.int({ error: BEFORE_RULE }), z.string()], { error: BEFORE_RULE })
      .superRefine(ruledBy(beforeFault))
      .optional()
      .describe('Only the entries below this seq, or older than this time.'),
    upTo: whole(0).optional().describe('The `upTo` of a dry run. Later entries are kept, and counted in `later`.'),
    notice: z
      .union([z.string(), z.literal(false)], { error: NOTICE_RULE })
      .superRefine(ruledBy((type) => (type === false ? null : idFault(type))))
      .optional()
      .describe('The type of the event that each erased stream gets, or false. Only a dry run may omit it.'),
    dryRun: z.boolean({ error: 'must be true or false' }).optional().describe('Only count.'),
    by: z
      .string({ error: 'must be a string' })
      .superRefine(ruledBy(idFault))
      .optional()
      .describe("The caller's name, which every node logs with the caller's address."),
    timeoutMs: whole(0).optional().describe('How long to wait for the members once the erasure is committed.'),
  },
  { error: 'must be a JSON object with stream, prefix, headers or list' },
);

export type Listed = z.output<typeof LISTED>;

export interface EraseRequest {
  readonly streams: readonly string[];
  readonly prefixes: readonly string[];
  /** Null if the request names no header. */
  readonly headers: Readonly<Record<string, string>> | null;
  /** The listed entries by ascending seq, or null if the request has no list. */
  readonly list: readonly Listed[] | null;
  /** Only entries below this seq are selected. It is infinite if `before` is not a seq. */
  readonly beforeSeq: number;
  /**
   * Only entries older than this, in milliseconds since 1970, are selected. It is infinite without a time.
   */
  readonly beforeMs: number;
  readonly hasBefore: boolean;
  /** The last seq that an earlier count has seen, or null to erase up to the present head. */
  readonly upTo: number | null;
  /** The type of the notices, or null for none. */
  readonly notice: string | null;
  readonly isDryRun: boolean;
  readonly by: string | undefined;
  readonly timeoutMs: number | undefined;
}

/** Throws a `ProblemError` (400) if the body is invalid. */
export function eraseRequestOf(body: unknown): EraseRequest {
  const parsed = parseBody(ERASE, body);
  const faults = parsed.success ? relationFaults(parsed.data, body as object) : requestFaults(parsed.error, ERASE);
  if (!parsed.success || faults.length > 0) throw new ProblemError(invalidRequest(faults.slice(0, FAULTS_SHOWN_MAX)));
  const { stream = [], prefix = [], headers, list, before, upTo, notice, dryRun, by, timeoutMs } = parsed.data;
  return {
    streams: [...new Set([stream].flat())],
    prefixes: [...new Set([prefix].flat())],
    headers: headers ?? null,
    list: list?.sort((a, b) => a.seq - b.seq) ?? null,
    beforeSeq: typeof before === 'number' ? before : Number.POSITIVE_INFINITY,
    beforeMs: typeof before === 'string' ? (isoTimeOf(before) as { ms: number }).ms : Number.POSITIVE_INFINITY,
    hasBefore: before !== undefined,
    upTo: upTo ?? null,
    notice: typeof notice === 'string' ? notice : null,
    isDryRun: dryRun === true,
    by,
    timeoutMs,
  };
}

/** Without one of these fields a request erases more, so a null, which may be a caller's bug, is refused. */
const NARROWING_FIELDS = ['stream', 'prefix', 'headers', 'before', 'upTo', 'dryRun'];

function relationFaults(request: z.output<typeof ERASE>, body: object): RequestFault[] {
  const { stream, prefix, headers, list, before, notice, dryRun } = request;
  const hasFilter = (stream ?? prefix ?? headers) !== undefined;
  const nulls = NARROWING_FIELDS.filter((name) => Reflect.get(body, name) === null);
  const faults = nulls.map((path) => ({ path, message: 'must not be null: give it a value, or leave it out' }));
  if (!hasFilter && list === undefined)
    faults.push({ path: '', message: 'nothing is selected: give stream, prefix, headers or list' });
  if (hasFilter && list !== undefined)
    faults.push({ path: 'list', message: 'cannot be combined with stream, prefix or headers' });
  if (notice === undefined && dryRun !== true) faults.push({ path: 'notice', message: NOTICE_RULE });
  if (typeof notice === 'string' && before !== undefined)
    faults.push({ path: 'notice', message: 'must be false with before, because the streams keep their later entries' });
  return faults;
}
