/**
 * Describes every route of a secondary for `GET /openapi.json` and `GET /docs`. A test compares
 * this table with the router, and the answers of the other tests with it.
 */
import { z } from 'zod';
import { COMMON_OPERATIONS } from '#http/openapi/common-operations';
import { answersJson, type Operations } from '#http/openapi/operation';
import { LOG_FORMAT, SHORTAGE, WHOLE } from '#http/openapi/schemas';
import { PROBLEM_KINDS } from '#http/problem-kinds';
import { READING_OPERATIONS } from '#http/reading/operations';
import { APPEND_OPERATION } from '#node/append/operation';
import { BACKUP_OPERATIONS } from '#node/backup/operations';
import { PEER_OPERATIONS } from '#node/peers/operations';
import { STATE_OPERATIONS } from '#node/state/operations';
import { type FaultSettings, faultChangeSchema } from '../faults/settings';
import { REDIRECTED_OPERATIONS } from './master-routes';
import type { SecondaryHealth } from './ports';

const HEALTH = z
  .strictObject({
    node: z.string(),
    role: z.literal('secondary'),
    version: z.string().describe('The release of this program.'),
    status: z.enum([
      'ok',
      'degraded',
      'full',
      'catching-up',
      'joining',
      'disconnected',
      'passive',
      'removed',
      'foreign',
      'differs',
    ]),
    log: z.string().nullable().describe("The log's id; null: none yet."),
    format: LOG_FORMAT,
    foreign: z
      .strictObject({ master: z.string(), log: z.string().nullable() })
      .exactOptional()
      .describe('The current master, if it holds a different log.'),
    lagging: z
      .literal(true)
      .exactOptional()
      .describe('It fails `/readyz`, because it lacks committed entries and is not gaining.'),
    differsAt: WHOLE.exactOptional().describe('Seq of its first divergent entry; 0: not located yet.'),
    epoch: WHOLE,
    first: WHOLE.describe('The first entry that is kept.'),
    applied: WHOLE.describe('Highest seq in its log.'),
    head: WHOLE.describe("The master's head, as last announced; at least `applied`."),
    lag: WHOLE.nullable().describe('Replication lag, in entries; null: no master was heard lately.'),
    buffered: WHOLE.describe('Out-of-order records in the reorder buffer.'),
    storage: SHORTAGE.exactOptional(),
    broker: z.strictObject({
      connected: z.boolean(),
      blocked: z.boolean(),
      consuming: z.boolean(),
      trouble: z.string().exactOptional().describe('Why the broker is not connected.'),
    }),
    counters: z
      .strictObject({
        duplicates: WHOLE,
        gaps: WHOLE,
        fetches: WHOLE,
        staleEpoch: WHOLE,
        redelivered: WHOLE,
        dropped: WHOLE,
        malformed: WHOLE,
      })
      .describe('Counted since the process started.'),
    catchUp: z
      .strictObject({ remaining: WHOLE, perSecond: WHOLE.nullable(), secondsLeft: WHOLE.nullable() })
      .exactOptional()
      .describe('Progress while it catches up.'),
    losses: z.array(z.string()).exactOptional().describe('What corruption has taken from this node.'),
    scrubbedAt: z.string().exactOptional().describe('When the last complete scrub of the store ended, in ISO 8601.'),
    scrubSource: z.enum(['disk', 'page-cache']).exactOptional().describe('`page-cache`: it could not read past that.'),
    warning: z.string().exactOptional(),
  })
  .meta({ id: 'Health' }) satisfies z.ZodType<SecondaryHealth>;

const RATE = z.number().min(0).max(1);

const FAULTS = z
  .strictObject({
    delayMs: WHOLE.describe('Delay before each batch is appended.'),
    failRate: RATE.describe('Probability of an internal error after the append.'),
    dropRate: RATE.describe('Probability that a batch is dropped.'),
    duplicateRate: RATE.describe('Probability that a batch is duplicated.'),
    reorderRate: RATE.describe('Probability that a batch is reordered.'),
    paused: z.boolean().describe('Stops consuming, but still sends heartbeats.'),
  })
  .meta({ id: 'Faults' }) satisfies z.ZodType<FaultSettings>;

export const SECONDARY_OPERATIONS: Operations = {
  ...COMMON_OPERATIONS,
  ...READING_OPERATIONS,
  ...BACKUP_OPERATIONS,
  ...STATE_OPERATIONS,
  ...PEER_OPERATIONS,
  ...REDIRECTED_OPERATIONS,
  'POST /messages': {
    ...APPEND_OPERATION,
    description: `Redirects to the master, which gives the other responses. ${APPEND_OPERATION.description}`,
    problems: [PROBLEM_KINDS.notMaster, PROBLEM_KINDS.noMaster, ...APPEND_OPERATION.problems],
  },
  'GET /health': {
    summary: 'The state of this node',
    answers: { 200: answersJson('Returned in every state.', HEALTH) },
  },
  'GET /faults': {
    summary: 'The injected faults',
    answers: { 200: answersJson('All settings.', FAULTS) },
  },
  'PUT /faults': {
    summary: 'Inject faults',
    description: 'Updates only the fields in the body.',
    body: { 'application/json': faultChangeSchema },
    answers: { 200: answersJson('All settings.', FAULTS) },
    problems: [PROBLEM_KINDS.tooLarge, PROBLEM_KINDS.unsupportedMediaType, PROBLEM_KINDS.requestTimeout],
  },
};
