/** Describes `GET /state` for `GET /openapi.json`. The reports are explained in report.ts. */
import { z } from 'zod';
import { answersJson, type Operations } from '#http/openapi/operation';
import { ACKS, WHOLE } from '#http/openapi/schemas';
import { PROBLEM_KINDS } from '#http/problem-kinds';
import type { MasterReport, SecondaryReport, StateEvent } from './report';
import { STATE_QUERY } from './route';

const RUN = z.strictObject({ from: WHOLE, to: WHOLE });
const LIMIT = WHOLE.nullable();
const NAMES = z.array(z.string());
const TIME = WHOLE.describe('Milliseconds since 1970 by the clock of the node.');

const COMMON = {
  atMs: TIME,
  httpUrl: z.string(),
  log: z.string().nullable(),
  epoch: WHOLE,
  first: WHOLE.describe('The first entry that is kept.'),
  applied: WHOLE.describe('The last seq that is durable on this node.'),
  commit: WHOLE.describe('The last seq that this node knows to be committed.'),
  leader: z.strictObject({ node: z.string(), httpUrl: z.string() }).nullable(),
  nodes: NAMES.describe('The nodes of the log.'),
  cut: RUN.nullable().describe('The entries that were last truncated.'),
  trouble: z.string().nullable(),
  setup: z
    .strictObject({
      version: z.string(),
      format: WHOLE.nullable(),
      logName: z.string(),
      promotable: z.boolean(),
      management: z.strictObject({ url: z.string(), vhost: z.string() }).nullable(),
    })
    .exactOptional(),
  storage: z
    .strictObject({
      logBytes: WHOLE,
      disk: z
        .strictObject({
          freeBytes: WHOLE.nullable().describe('Null without a recent measurement; a request starts one.'),
          freeBytesMin: WHOLE,
        })
        .nullable(),
    })
    .exactOptional(),
};

const RATE = z.number().min(0).max(1);

const SECONDARY = z
  .strictObject({
    ...COMMON,
    role: z.literal('secondary'),
    status: z.enum(['ok', 'catching-up', 'joining', 'disconnected', 'passive', 'removed', 'foreign', 'differs']),
    buffered: z.array(RUN).describe('Out-of-order entries in the reorder buffer.'),
    isCatchingUp: z.boolean(),
    duplicates: WHOLE.describe('Entries discarded as duplicates since the start.').exactOptional(),
    differsAt: WHOLE.nullable(),
    faults: z
      .strictObject({
        delayMs: WHOLE,
        failRate: RATE,
        dropRate: RATE,
        duplicateRate: RATE,
        reorderRate: RATE,
        paused: z.boolean(),
      })
      .nullable(),
  })
  .meta({ id: 'SecondaryReport' }) satisfies z.ZodType<SecondaryReport>;

const MEMBER = z.strictObject({
  id: z.string(),
  status: z.enum(['Unknown', 'Healthy', 'Suspected', 'Unhealthy']),
  acked: WHOLE.nullable(),
  heardMs: TIME.nullable(),
  httpUrl: z.string().nullable(),
  isVoter: z.boolean(),
  queue: z.strictObject({ messages: WHOLE.describe('Batches, not entries.'), bytes: WHOLE }).nullable(),
  differsAt: WHOLE.nullable(),
});

const MASTER = z
  .strictObject({
    ...COMMON,
    role: z.literal('master'),
    status: z.enum(['ok', 'degraded', 'read-only', 'recovering', 'standby']),
    holdsLock: z.boolean(),
    voters: NAMES,
    quorum: z.strictObject({ required: WHOLE, alive: WHOLE, ok: z.boolean() }),
    closed: z
      .strictObject({ reason: z.string(), detail: z.string(), missing: NAMES })
      .nullable()
      .describe('Why appends are refused.'),
    exposure: z.strictObject({ masterOnly: WHOLE, belowMajority: WHOLE, oldestMs: TIME.nullable() }),
    members: z.array(MEMBER),
    foreign: z.array(z.strictObject({ id: z.string(), log: z.string().nullable() })),
    waiting: z
      .array(z.strictObject({ seq: WHOLE, id: z.string(), w: WHOLE, acks: ACKS, sinceMs: TIME }))
      .describe('The appends that have waited longest for their write concern.'),
    waitingCount: WHOLE,
    defaultW: z
      .union([WHOLE, z.enum(['majority', 'all'])])
      .describe('The write concern of an append without `w`.')
      .exactOptional(),
    retention: z.strictObject({ entries: LIMIT, bytes: LIMIT, ageMs: LIMIT, ids: LIMIT }).nullable().exactOptional(),
    answered: z
      .array(z.strictObject({ w: z.string(), within: z.array(WHOLE) }))
      .describe('Answered appends by write concern: cumulative latency buckets, then the total.'),
  })
  .meta({ id: 'MasterReport' }) satisfies z.ZodType<MasterReport>;

const STATE = z
  .strictObject({
    from: z.string().describe('The node that answers.'),
    nodes: z.record(z.string(), z.union([MASTER, SECONDARY])),
  })
  .meta({ id: 'State' }) satisfies z.ZodType<StateEvent>;

export const STATE_OPERATIONS: Operations = {
  'GET /state': {
    summary: 'The state of this node, or an event stream of cluster changes',
    description:
      'The first event has the whole state, and each later one what has changed since, ten times a second at most. In an event a node that cannot be read is null, and a report with `role` replaces what was known of its node. `launched` are the nodes that the launcher can stop and start.',
    query: STATE_QUERY,
    answers: {
      200: {
        ...answersJson('This node.', STATE),
        content: { 'application/json': STATE, 'text/event-stream': z.string() },
      },
    },
    problems: [PROBLEM_KINDS.overloaded],
  },
};
