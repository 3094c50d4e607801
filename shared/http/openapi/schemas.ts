/**
 * Defines the schemas that the responses of several routes share. They serve the OpenAPI document and the
 * TypeScript types of responses. The node does not validate its responses against them.
 */
import { z } from 'zod';
import type { Entry, EveryField } from '#protocol/entry';

/** The type of the response that a schema describes, read-only at every depth. */
export type Described<Schema extends z.ZodType> = DeepReadonly<z.output<Schema>>;
type DeepReadonly<Value> = { readonly [Key in keyof Value]: DeepReadonly<Value[Key]> };

/** A whole number of 0 or more, such as a count or a seq. A seq of 0 means that there is no entry yet. */
export const WHOLE = z.int().min(0);
const SEQ = z.int().min(1);

export const ENTRY = z
  .strictObject({
    seq: SEQ.describe('Its number in the log: 1, 2, 3 … without gaps.'),
    epoch: WHOLE.describe('The epoch of the master that accepted it.'),
    id: z.string().describe("The client's id, or one that the master generated."),
    ts: z.string().meta({
      format: 'date-time',
      description: "When the master accepted it, or the previous entry's `ts` if that is up to an hour later.",
    }),
    part: z.array(SEQ).length(2).optional().describe('Its number in an atomic append, and the size of that append.'),
    stream: z.string().optional(),
    version: SEQ.optional().describe('Its number in its stream: 1, 2, 3 … without gaps.'),
    type: z.string().optional(),
    headers: z.record(z.string(), z.string()).optional(),
    position: WHOLE.optional().describe('The last seq that the consumer named by `stream` has processed.'),
    message: z.string(),
  } satisfies EveryField<Entry>)
  .meta({ id: 'Entry', description: 'An entry of the log.' });

/** The path parameters of the routes for one entry. */
export const SEQ_PATH = z.strictObject({ seq: SEQ.describe('The number of the entry.') });

export const ACKS = z.array(z.string()).describe('Names of the nodes that are known to hold it.');

/** A member whose absence may be the reason why the master refuses appends. */
export const MISSING_NODE = z.strictObject({
  id: z.string(),
  status: z.enum(['Unknown', 'Healthy', 'Suspected', 'Unhealthy']),
  lastSeenMs: WHOLE.nullable().describe('Milliseconds since its last message; null: it was never seen.'),
  left: z.literal(true).exactOptional().describe('It shut down gracefully.'),
});

export const SHORTAGE = z
  .strictObject({ freeBytes: WHOLE, freeBytesMin: WHOLE.describe('DISK_FREE_MIN.') })
  .describe('Free disk space is below DISK_FREE_MIN: writes are refused.');

/** The response headers in which a read describes the node's log, with their descriptions. */
export const READ_HEADERS = {
  'Rlog-Log': "The log's identity.",
  'Rlog-First': 'The lowest seq that is kept: those before it were trimmed.',
  'Rlog-Head': 'The highest seq at this node.',
  'Rlog-Commit': 'The seq up to which the log is known to be committed.',
  'Rlog-Epoch': 'The epoch of the log.',
};

export const LOG_FORMAT = z
  .literal([2, 3])
  .nullable()
  .describe(
    "Format of this node's log. A master moves a log of format 2 to 3 before it accepts appends. Null: no log yet.",
  );
