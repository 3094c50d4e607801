/**
 * Builds the schema of each kind of problem for the OpenAPI document. Every schema has the standard fields of
 * RFC 9457, and the optional fields `stored` and `appended`. `EXTRA_FIELDS` lists the further fields of those
 * kinds that have any.
 */
import { z } from 'zod';
import { PROBLEM_KINDS, PROBLEM_ROWS } from '../problem-kinds';
import { ERASURE_COUNT_FIELDS, ERASURE_STATE_FIELDS } from './erasure-fields';
import { ACKS, MISSING_NODE, WHOLE } from './schemas';

const LINES = z.array(z.int().min(1)).optional().describe('The affected line numbers, from 1.');
const FAULT = z.strictObject({ path: z.string(), message: z.string(), line: z.int().min(1).optional() });

/** The fields of a problem with which the master refuses a request because of its current state. */
const REFUSED = {
  quorum: z.strictObject({ required: WHOLE, alive: WHOLE }).optional(),
  missing: z.array(MISSING_NODE).optional(),
};

/**
 * The fields of a single or bulk append that is in the master's log, but whose wait has ended without a
 * receipt.
 */
const UNRESOLVED = {
  seq: WHOLE.optional(),
  id: z.string().optional(),
  first: WHOLE.optional(),
  last: WHOLE.optional(),
  count: WHOLE.optional(),
  w: WHOLE.optional(),
  acks: ACKS.optional(),
  committed: z.boolean().optional(),
};

const POSITION = { minSeq: WHOLE.optional(), head: WHOLE.optional() };

/** The fields that a problem has in addition to the common fields, by its key in `PROBLEM_KINDS`. */
const EXTRA_FIELDS: { readonly [Key in keyof typeof PROBLEM_KINDS]?: z.ZodRawShape } = {
  invalidRequest: { errors: z.array(FAULT).describe('Every validation error, with its location.'), lines: LINES },
  unsatisfiable: { w: WHOLE, nodes: WHOLE },
  notFound: { log: z.string().nullable().optional() },
  historyGone: { seq: WHOLE },
  trimmed: {
    ...UNRESOLVED,
    first: WHOLE.optional().describe('The first seq that is kept.'),
    lastInput: WHOLE.optional().describe('Only positions and fences were trimmed above this seq. Absent: `first` - 1.'),
    firstVersion: WHOLE.optional().describe('Of a stream read: the first retained version.'),
  },
  notPurged: { first: WHOLE, nodes: z.array(z.string()) },
  notTrimmable: { commit: WHOLE.optional(), nodes: z.array(z.string()).optional() },
  notErasable: { nodes: z.array(z.string()).optional() },
  erasureUnfinished: { ...z.object(ERASURE_COUNT_FIELDS).partial().shape, ...ERASURE_STATE_FIELDS },
  idConflict: {
    seq: WHOLE.optional(),
    lines: LINES,
    removed: z.literal(true).optional().describe('A conflicting entry was erased or trimmed. Drop a retry.'),
    erased: z.literal(true).optional().describe('The request repeats committed entries, but for what was erased.'),
    first: WHOLE.optional().describe('Of a bulk append with `erased`: the lowest seq of those entries.'),
    last: WHOLE.optional().describe('Their highest seq.'),
  },
  idsKnown: { lines: LINES },
  idsExpired: { lines: LINES, idsFrom: WHOLE.describe('The first entry whose client-supplied id is retained.') },
  wrongExpectedSeq: { head: WHOLE },
  wrongExpectedVersion: {
    stream: z.string(),
    version: WHOLE.describe('The version of the stream, counting earlier lines of an atomic append.'),
    seq: WHOLE.describe("Seq of the stream's last entry, for `minSeq`; 0: none."),
    line: z.int().min(1).optional().describe('Of an atomic bulk append: the first line that failed.'),
  },
  positionAhead: { commit: WHOLE },
  notYet: { state: z.enum(['listening', 'fetching']), from: z.string().nullable() },
  tooLarge: {
    bytes: WHOLE.optional(),
    bytesMax: WHOLE.optional(),
    brokerBytesMax: WHOLE.optional(),
    linesMax: WHOLE.optional(),
    streamsMax: WHOLE.optional(),
    lines: LINES,
  },
  idsPending: REFUSED,
  outOfOrder: REFUSED,
  predecessorLost: REFUSED,
  noQuorum: REFUSED,
  recovering: REFUSED,
  anotherLog: REFUSED,
  standby: REFUSED,
  overloaded: REFUSED,
  storage: REFUSED,
  lost: REFUSED,
  deposed: { ...REFUSED, ...UNRESOLVED },
  shuttingDown: { ...REFUSED, ...UNRESOLVED, ...POSITION },
  writeConcernTimeout: UNRESOLVED,
  foreignLog: { log: z.string(), lastSeq: WHOLE },
  wrongLog: { log: z.string().nullable(), expectedLog: z.string() },
  otherHistory: { seq: WHOLE.optional().describe('Seq of the position that the log does not hold.') },
  staleNode: { stale: z.string().describe('The reason, as in Rlog-Stale.') },
  notYetVisible: { ...POSITION, stale: z.string().optional().describe('As in Rlog-Stale, if the node is stale.') },
  notMaster: { master: z.string().describe('URL of the master.') },
};

const STORED = z
  .union([z.boolean(), z.enum(['unknown'])])
  .optional()
  .describe('Of an append: whether the entry is in the log of the master.');

const APPENDED = z
  .literal(false)
  .optional()
  .describe('This request appended nothing: `stored` is unknown only because of earlier attempts.');

/** Returns the name under which the document lists the schema of the problem `name`. */
export function problemSchemaId(name: string): string {
  return `problem.${name}`;
}

/** Returns the schema of every kind of problem, by the problem's name. */
export function problemSchemas(): ReadonlyMap<string, z.ZodType> {
  const keys = Object.keys(PROBLEM_KINDS) as (keyof typeof PROBLEM_KINDS)[];
  return new Map(
    PROBLEM_ROWS.map(({ name, status, title, meaning }, at) => {
      // `PROBLEM_ROWS` holds the values of `PROBLEM_KINDS`, so both lists have the same order.
      const key = keys[at];
      const schema = z.strictObject({
        type: z.literal(`/problems/${name}`),
        title: z.string().meta({ examples: [title] }),
        status: z.literal(status),
        detail: z.string(),
        ...(key === undefined ? {} : EXTRA_FIELDS[key]),
        stored: STORED,
        appended: APPENDED,
      });
      return [name, schema.describe(meaning)];
    }),
  );
}
