/** The schemas of what a master answers. They describe; nothing is parsed by them. */
import { z } from 'zod';
import { ACKS, LOG_FORMAT, MISSING_NODE, SHORTAGE, WHOLE } from '#http/openapi/schemas';
import type { Exposure } from '#master/core/members/exposure';
import type { WhatIf } from '#master/core/members/what-if';
import type { MasterHealth, MemberHealth } from '#master/ports';
import type { RetentionBounds } from '#master/retention/retention';

export const REPLICATION = z.strictObject({
  seq: WHOLE,
  acks: ACKS,
  committed: z.boolean().describe('A majority of the voters holds it.'),
  w: WHOLE,
});

const SINCE_RECEIVED = WHOLE.nullable();

export const HISTORY = z
  .strictObject({
    seq: WHOLE,
    receivedAt: z.iso.datetime(),
    requestId: z.string().nullable().describe('X-Request-Id of the request that appended it.'),
    storedMs: SINCE_RECEIVED.describe('The master had it on its disk.'),
    publishedMs: SINCE_RECEIVED.describe('It was published to the broker.'),
    confirmedMs: SINCE_RECEIVED.describe('The broker confirmed it.'),
    acks: z.array(z.strictObject({ node: z.string(), ms: WHOLE })).describe('When each secondary held it.'),
    committedMs: SINCE_RECEIVED.describe('A majority of the voters held it.'),
  })
  .describe('Durations are milliseconds since the entry was received; null: not yet.');

const SECONDARY = z.strictObject({
  ...MISSING_NODE.shape,
  acked: WHOLE.nullable().describe('The seq up to which it holds the log; null: this master has not heard it.'),
  lag: WHOLE.nullable().describe('Replication lag, in entries; null: unknown.'),
  httpUrl: z.string().nullable(),
  queue: z
    .strictObject({ messages: WHOLE, bytes: WHOLE, overflowed: z.boolean() })
    .exactOptional()
    .describe('Its queue at the broker, if MANAGEMENT_URL is set.'),
  differsAt: WHOLE.exactOptional().describe('Seq of its first divergent entry; 0: not located yet.'),
  full: z.literal(true).exactOptional().describe('Its disk takes no further entries.'),
});

export const MEMBER = SECONDARY.extend({
  voter: z.boolean().describe('It is a voter of the committed configuration, with its current store.'),
}).meta({ id: 'Member', description: 'A secondary, as the master sees it.' }) satisfies z.ZodType<MemberHealth>;

const EXPOSURE = z
  .strictObject({
    masterOnly: WHOLE.describe('No other node is known to hold them.'),
    belowMajority: WHOLE.describe('They are not committed.'),
    oldestMs: WHOLE.describe('The age of the oldest one that is not committed.'),
  })
  .describe('Numbers of entries that are at risk if disks are lost now.') satisfies z.ZodType<Exposure>;

const RETENTION = z
  .strictObject({
    entries: WHOLE.nullable(),
    bytes: WHOLE.nullable(),
    ageMs: WHOLE.nullable(),
    ids: WHOLE.nullable().describe('The deduplication window, in entries.'),
  })
  .describe('The retention settings; null: no limit.') satisfies z.ZodType<RetentionBounds>;

export const MASTER_HEALTH = z
  .strictObject({
    node: z.string(),
    role: z.literal('master'),
    version: z.string().describe('The release of this program.'),
    status: z.enum(['ok', 'degraded', 'read-only', 'recovering', 'standby']),
    log: z.string().nullable().describe("The log's id; null: none yet."),
    branch: z.string().exactOptional().describe('The identity of a log that an operator has forced.'),
    epoch: WHOLE,
    first: WHOLE.describe('The first entry that is kept.'),
    idsFrom: WHOLE.exactOptional().describe('The first entry whose client-supplied id is retained; omitted: all are.'),
    head: WHOLE,
    commit: WHOLE,
    quorum: z.strictObject({ required: WHOLE, alive: WHOLE, ok: z.boolean() }),
    format: LOG_FORMAT,
    readOnly: z.boolean(),
    broker: z.strictObject({
      connected: z.boolean(),
      blocked: z.boolean().describe('The broker blocks publishers.'),
      trouble: z.string().exactOptional().describe('Why the broker is not connected.'),
      policies: z.string().exactOptional().describe("Why it is not known whether policies limit the log's queues."),
    }),
    voters: z.strictObject({ names: z.array(z.string()), up: WHOLE.nullable() }),
    counters: z
      .strictObject({
        resends: WHOLE,
        electionsStarted: WHOLE,
        electionsWon: WHOLE,
        fetches: WHOLE,
        dropped: WHOLE,
        malformed: WHOLE,
      })
      .describe('Counted since the process started.'),
    secondaries: z.array(SECONDARY),
    exposure: EXPOSURE.exactOptional(),
    retention: RETENTION.exactOptional(),
    storage: SHORTAGE.exactOptional(),
    unpurged: z
      .array(z.string())
      .readonly()
      .exactOptional()
      .describe('Members that have not confirmed the last purge.'),
    full: z.array(z.string()).readonly().exactOptional().describe('The nodes whose disks take no further entries.'),
    young: z.array(z.string()).describe('Members that were never a voter.'),
    unsurvivable: z
      .strictObject({ disks: WHOLE, of: z.array(z.string()), detail: z.string() })
      .exactOptional()
      .describe('A minority of disks whose loss the log would not survive.'),
    foreign: z
      .array(z.strictObject({ id: z.string(), log: z.string().nullable(), lastSeq: WHOLE }))
      .describe('Nodes that hold another log.'),
    outdated: z.array(z.string()).exactOptional().describe('Nodes whose release is too old to follow this log.'),
    reason: z.string().exactOptional().describe('While read-only: why, and what would end it.'),
    waitingFor: z.string().exactOptional().describe('While recovering: the condition that the master waits for.'),
    holder: z.string().nullable().exactOptional().describe('While standby: the current master.'),
    holderUrl: z.string().nullable().exactOptional(),
    forcedEpoch: WHOLE.exactOptional().describe('The epoch in which an operator last forced the log.'),
    losses: z.array(z.string()).exactOptional().describe('What corruption has taken from this node.'),
    scrubbedAt: z.string().exactOptional().describe('When the last complete scrub of the store ended, in ISO 8601.'),
    scrubSource: z.enum(['disk', 'page-cache']).exactOptional().describe('`page-cache`: it could not read past that.'),
    warning: z.string().exactOptional().describe('Conditions that weaken the guarantees of the log.'),
  })
  .meta({ id: 'Health' }) satisfies z.ZodType<MasterHealth>;

export const WHAT_IF = z.strictObject({
  canElect: z.boolean().describe('Enough voters are left, up or not, to elect a master, and a node that may lead.'),
  canCommit: z.boolean().describe('Enough of them are up to commit an entry, and so is that node.'),
  writable: z.boolean().describe('Appends would be accepted.'),
  atRisk: z
    .strictObject({ from: WHOLE, to: WHOLE, count: WHOLE })
    .nullable()
    .describe('The entries that may be lost, by seq; null: none.'),
  why: z.string(),
}) satisfies z.ZodType<WhatIf>;

const PLAN = z.strictObject({
  state: z.enum(['refused', 'listening', 'fetching', 'ready']),
  detail: z.string(),
  problem: z.string().optional(),
  plan: z.string().optional().describe('Opaque id of this plan, for `POST /members/force`.'),
  from: z.string().nullable().optional().describe('The node whose log would be used.'),
  lastSeq: WHOLE.optional().describe('The last entry of that log.'),
});

export const FORCE_PLANS = PLAN.extend({
  log: z.string(),
  new: PLAN.describe('The effect of bootstrapping a new log.'),
});

export const FORCED = z.strictObject({
  forced: z.literal(true),
  log: z.string(),
  from: z.string(),
  lastSeq: WHOLE,
  detail: z.string(),
});
