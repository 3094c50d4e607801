/**
 * Defines the bodies of `GET /health` and `GET /members` at a master. Positions are seqs, and 0 means that
 * there is no entry yet.
 */
import { z } from 'zod';
import { type Described, LOG_FORMAT, MISSING_NODE, SHORTAGE, WHOLE } from '#http/openapi/schemas';
import { ERASURE_PROGRESS, GRANTS_HEALTH, MASTER_STATUS, STORE_HEALTH, WIRE_COUNTERS } from '#node/health-fields';
import type { Counters } from '../core/counters';
import type { Exposure } from '../core/members/exposure';
import type { RetentionBounds } from '../retention/retention';

const SECONDARY = z.strictObject({
  ...MISSING_NODE.shape,
  acked: WHOLE.nullable().describe('The seq up to which it holds the log; null: this master has not heard it.'),
  lag: WHOLE.nullable().describe('Replication lag, in entries; null: as `acked`.'),
  httpUrl: z.string().nullable().describe('The address of its HTTP API; null: not reported yet.'),
  queue: z
    .strictObject({ messages: WHOLE, bytes: WHOLE, overflowed: z.boolean() })
    .exactOptional()
    .describe('Its queue at the broker, if MANAGEMENT_URL is set and the management API reports it.'),
  differsAt: WHOLE.exactOptional().describe(
    'Seq of its first divergent entry; 0: not located yet; omitted: the logs agree.',
  ),
  full: z.literal(true).exactOptional().describe('Its disk takes no further entries.'),
});

export const MEMBER = SECONDARY.extend({
  voter: z.boolean().describe('It is a voter of the committed configuration, with its current store.'),
}).meta({ id: 'Member', description: 'A secondary, as the master sees it.' });

const EXPOSURE = z
  .strictObject({
    masterOnly: WHOLE.describe('No other node is known to hold them.'),
    belowMajority: WHOLE.describe('They are not committed.'),
    oldestMs: WHOLE.describe('The age of the oldest one that is not committed; 0: there is none.'),
  })
  .describe('Numbers of entries that are at risk if disks are lost now.') satisfies z.ZodType<Exposure>;

const RETENTION = z
  .strictObject({
    entries: WHOLE.nullable(),
    bytes: WHOLE.nullable(),
    ageMs: WHOLE.nullable(),
    ids: WHOLE.nullable().describe('The deduplication window, in entries.'),
  })
  .describe(
    'The retention settings; null: no limit. Omitted: only a trim removes entries.',
  ) satisfies z.ZodType<RetentionBounds>;

const CORE_COUNTERS = {
  resends: WHOLE.describe('Batches that the broker refused.'),
  electionsStarted: WHOLE,
  electionsWon: WHOLE,
} satisfies Record<keyof Counters, z.ZodType>;

export const MASTER_HEALTH = z
  .strictObject({
    node: z.string(),
    role: z.literal('master'),
    version: z.string().describe('The release of this program.'),
    status: MASTER_STATUS,
    log: z.string().nullable().describe("The log's id; null: this node holds no log, and has followed none."),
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
      trouble: z
        .string()
        .exactOptional()
        .describe('Why the broker is not connected, in its own words, and the remedy.'),
      policies: z.string().exactOptional().describe("Why it is not known whether policies limit the log's queues."),
    }),
    voters: z.strictObject({
      names: z.array(z.string()).describe('Of the committed configuration.'),
      up: WHOLE.nullable().describe('How many are up with the store that has the vote; null: this node does not lead.'),
    }),
    counters: z
      .strictObject({
        ...CORE_COUNTERS,
        fetches: WHOLE.describe('Fetches of records that this node lacked as a candidate.'),
        ...WIRE_COUNTERS,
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
      .describe('Members that have not confirmed the last purge to this master.'),
    unerased: z
      .array(z.strictObject({ node: z.string(), isReachable: z.boolean(), ...ERASURE_PROGRESS }))
      .readonly()
      .exactOptional()
      .describe('The nodes, this one included, that are not known to have finished every erasure.'),
    full: z
      .array(z.string())
      .readonly()
      .exactOptional()
      .describe('The nodes whose disks take no further entries, this one included.'),
    young: z
      .array(z.string())
      .describe('Members that were never a voter, and nodes that only SECONDARIES or only the log names.'),
    unsurvivable: z
      .strictObject({
        disks: WHOLE.describe('The number of lost disks.'),
        of: z.array(z.string()).describe('The nodes that these disks belong to.'),
        detail: z.string().describe('The reason, and the remedy.'),
      })
      .exactOptional()
      .describe('A minority of disks whose loss the log would not survive.'),
    foreign: z
      .array(z.strictObject({ id: z.string(), log: z.string().nullable(), lastSeq: WHOLE }))
      .describe('Nodes that hold another log, members or not.'),
    unlisted: z
      .array(z.string())
      .readonly()
      .exactOptional()
      .describe('Running secondaries that are no members and were not removed. They get no entries.'),
    reason: z.string().exactOptional().describe('While read-only: why, and what would end it.'),
    waitingFor: z.string().exactOptional().describe('While recovering: the condition that the master waits for.'),
    holder: z.string().nullable().exactOptional().describe('While standby: the current master; null: none was heard.'),
    holderUrl: z.string().nullable().exactOptional().describe('The address of `holder`.'),
    forcedEpoch: WHOLE.exactOptional().describe('The epoch in which an operator last forced the log.'),
    ...STORE_HEALTH,
    ...GRANTS_HEALTH,
    warning: z.string().exactOptional().describe('Conditions that weaken the guarantees of the log.'),
  })
  .meta({ id: 'Health' });

/** The body of `GET /health`. `masterHealth` leaves out `exposure`, which the route adds. */
export type MasterHealth = Described<typeof MASTER_HEALTH>;
export type MemberHealth = Described<typeof MEMBER>;
export type Unsurvivable = NonNullable<MasterHealth['unsurvivable']>;
