/**
 * Describes `POST /messages` for the OpenAPI document of both roles, because a client that follows redirects
 * can append at any node.
 */
import { z } from 'zod';
import { jsonResponse, type Operation } from '#http/openapi/operation';
import { ACKS, ENTRY, WHOLE } from '#http/openapi/schemas';
import { PROBLEM_KINDS } from '#http/problem-kinds';
import { APPEND_BODY, APPEND_QUERY, CHECK_LINE, UNIT_LINE } from './request-schemas';
import { BULK_QUERY } from './wait-query';

const W = WHOLE.describe('The number of nodes that the write concern resolved to.');

const RECEIPT = z
  .strictObject({ ...ENTRY.shape, w: W, acks: ACKS })
  .meta({ id: 'Receipt', description: 'An entry whose write concern is met.' });

const TRIMMED_RECEIPT = z
  .strictObject({
    seq: WHOLE.exactOptional(),
    id: z.string().exactOptional(),
    first: WHOLE.exactOptional(),
    last: WHOLE.exactOptional(),
    count: WHOLE.exactOptional(),
    trimmed: z.literal(true),
    compared: z.boolean().describe('The message is the same; false: nothing was kept to compare it with.'),
  })
  .meta({ id: 'TrimmedReceipt', description: 'A repeated append of which every entry was trimmed.' });

const VERSIONS = z
  .record(z.string(), WHOLE)
  .describe('The last version that the append gave each stream that it wrote.');

const BULK_RECEIPT = z
  .strictObject({
    first: WHOLE,
    last: WHOLE,
    count: WHOLE,
    versions: VERSIONS.exactOptional(),
    w: W,
    acks: ACKS,
    ts: z.string().describe('With `Rlog-Holds`: the `ts` of the entries.').exactOptional(),
    token: z.string().describe('With `Rlog-Holds`: the resume token of the last entry.').exactOptional(),
    writer: z
      .string()
      .nullable()
      .describe('With `Rlog-Holds` and a grant: the `rlog-writer` of new entries.')
      .exactOptional(),
  })
  .meta({ id: 'BulkReceipt', description: 'Consecutive entries whose write concern is met.' });

/** The answer to a line with `atomic=false`, unless it is a problem. */
const LINE_RECEIPT = z
  .union([
    z.strictObject({ ...RECEIPT.shape, status: z.literal([200, 201]) }),
    z.strictObject({ ...BULK_RECEIPT.shape, epoch: WHOLE.exactOptional(), status: z.literal([200, 201]) }),
    z.strictObject({ ...TRIMMED_RECEIPT.shape, status: z.literal(200) }),
  ])
  .meta({ id: 'LineReceipt', description: 'The result of one line, with the status that it would get alone.' });

const RECEIPT_MEMBERS = z
  .strictObject({ ...TRIMMED_RECEIPT.shape, ...BULK_RECEIPT.shape, ...RECEIPT.shape, status: WHOLE })
  .partial()
  .meta({ id: 'ReceiptMembers', description: 'The members of all kinds of receipt.' });

/**
 * Adds the fields of all receipts to each of `kinds`, as optional fields. OpenAPI cannot tie a response to
 * the request's media type, so generated clients get a union of all receipts. With every field declared on
 * each of them, `receipt.seq` compiles without narrowing.
 */
function receipt(kinds: z.ZodType): z.ZodType {
  return z.intersection(RECEIPT_MEMBERS, kinds);
}

/** The problems with which a master refuses any write, such as an append or a change of its members. */
export const REFUSALS = [
  PROBLEM_KINDS.noQuorum,
  PROBLEM_KINDS.recovering,
  PROBLEM_KINDS.anotherLog,
  PROBLEM_KINDS.standby,
  PROBLEM_KINDS.overloaded,
  PROBLEM_KINDS.storage,
  PROBLEM_KINDS.shuttingDown,
  PROBLEM_KINDS.deposed,
];
export const BAD_BODY = [PROBLEM_KINDS.tooLarge, PROBLEM_KINDS.unsupportedMediaType, PROBLEM_KINDS.requestTimeout];

/** The parameter `atomic` without its default, because tools would send the default with a JSON body too. */
const ATOMIC = BULK_QUERY.shape.atomic
  .unwrap()
  .optional()
  .describe(`${BULK_QUERY.shape.atomic.description} Defaults to true.`);

export const APPEND_OPERATION = {
  summary: 'Append an entry, or many',
  description:
    'Answered once `w` nodes hold the entry. A JSON body is one append. The lines of an NDJSON body are appended all or none; with `atomic=false` each is a separate append with its own response line, and with `atomic=lines` that append may have several `entries`. A header that looks like a condition but is none, such as `If-Match` or `Expected-Version`, gets 400.',
  query: z.strictObject({ ...APPEND_QUERY.shape, ...BULK_QUERY.shape, atomic: ATOMIC }),
  headers: {
    'Idempotency-Key': 'Another way to give the `id`.',
    'Rlog-Holds':
      'Comma-separated resume tokens that the log must hold, or nothing is appended. Browsers may send it as `Last-Event-ID`.',
    'Rlog-Import':
      '`true`: the NDJSON lines come from an export, whose additions do not count against the body limit, and whose lone surrogates are stored.',
    'Rlog-Order': 'Keeps the overlapping requests of a producer in order: `producer=NAME, request=7, after=6`.',
  },
  body: {
    'application/json': APPEND_BODY,
    'application/x-ndjson': z.union([APPEND_BODY, z.string(), UNIT_LINE, CHECK_LINE]),
  },
  responses: {
    201: {
      ...jsonResponse('`w` nodes hold it.', receipt(z.union([RECEIPT, BULK_RECEIPT]))),
      headers: {
        Location: 'The path of the entry.',
        'Rlog-Position': 'Of a bulk append: its last entry, for `holds`.',
        'Rlog-Token': 'Of an NDJSON request with `failStop=true`: the resume token of the head.',
      },
    },
    200: {
      description: 'A duplicate of an earlier append, now held by `w` nodes; or one result per line.',
      content: {
        'application/json': receipt(z.union([RECEIPT, BULK_RECEIPT, TRIMMED_RECEIPT])),
        'application/x-ndjson': receipt(LINE_RECEIPT),
      },
    },
  },
  problems: [
    PROBLEM_KINDS.unsatisfiable,
    PROBLEM_KINDS.idConflict,
    PROBLEM_KINDS.idsKnown,
    PROBLEM_KINDS.idsExpired,
    PROBLEM_KINDS.idsPending,
    PROBLEM_KINDS.outOfOrder,
    PROBLEM_KINDS.predecessorLost,
    PROBLEM_KINDS.otherHistory,
    PROBLEM_KINDS.wrongExpectedSeq,
    PROBLEM_KINDS.wrongExpectedVersion,
    PROBLEM_KINDS.positionAhead,
    PROBLEM_KINDS.writeConcernTimeout,
    PROBLEM_KINDS.lost,
    PROBLEM_KINDS.trimmed,
    ...BAD_BODY,
    ...REFUSALS,
  ],
} satisfies Operation;
