/**
 * Defines a node's *report*, which is its own state as `GET /state` shows it, and the events that carry
 * reports. The console in a browser imports only the types.
 *
 * Positions are seqs, and 0 means that there is no entry yet. Times are milliseconds of the node's own clock,
 * whose present value is `atMs`. A reader computes an age as the difference to `atMs`, so the clocks of
 * different nodes are never compared. Reports hold times instead of ages, because a time is sent once,
 * whereas an age would change in every report.
 */
import { z } from 'zod';
import { ACKS, type Described, MISSING_NODE, WHOLE } from '#http/openapi/schemas';
import { MASTER_STATUS, SECONDARY_STATUS } from '#node/health-fields';

/** A master's report lists at most this many waiting requests. */
export const WAITS_REPORTED_MAX = 50;

const SEQ_RANGE = z.strictObject({ from: WHOLE, to: WHOLE });
const LIMIT = WHOLE.nullable();
const NAMES = z.array(z.string());
const RATE = z.number().min(0).max(1);
const DIFFERS_AT = WHOLE.nullable().describe('Seq of its first divergent entry; 0: not located yet; null: none.');
const time = (what: string): string => `${what} Milliseconds since 1970 by the clock of the node.`;

const SETUP = z.strictObject({
  version: z.string(),
  format: WHOLE.nullable(),
  logName: z.string(),
  promotable: z.boolean(),
  management: z
    .strictObject({ url: z.string(), vhost: z.string() })
    .nullable()
    .describe("RabbitMQ's management UI, without credentials; null: not configured."),
});

const STORAGE = z.strictObject({
  logBytes: WHOLE,
  rewrites: WHOLE.exactOptional().describe('It changes whenever an erasure replaces entries; omitted: 0.'),
  disk: z
    .strictObject({
      freeBytes: WHOLE.nullable().describe('Null without a recent measurement; a request starts one.'),
      freeBytesMin: WHOLE,
    })
    .nullable()
    .describe('Null: the log is in memory.'),
});

const COMMON = {
  atMs: WHOLE.describe(time('When the report was made; an age is the difference to it.')),
  httpUrl: z.string().describe('The address that this node tells others.'),
  log: z.string().nullable().describe("The log's id; null: this node holds no log, and has followed none."),
  epoch: WHOLE,
  first: WHOLE.describe('The first entry that is kept.'),
  applied: WHOLE.describe('The last seq that is durable on this node.'),
  commit: WHOLE.describe('The last seq that this node knows to be committed.'),
  leader: z
    .strictObject({ node: z.string(), httpUrl: z.string() })
    .nullable()
    .describe('The master, which may be this node; null: none was heard lately.'),
  nodes: NAMES.describe('The nodes of the newest configuration, in no order.'),
  cut: SEQ_RANGE.nullable().describe(
    'The entries that were last truncated, both ends included; null: none since the start.',
  ),
  trouble: z.string().nullable().describe('What is wrong with this node, as a sentence; null: nothing.'),
  setup: SETUP.describe('Its release and settings.'),
  storage: STORAGE,
};

const SECONDARY = z
  .strictObject({
    ...COMMON,
    role: z.literal('secondary'),
    status: SECONDARY_STATUS.exclude(['degraded', 'full']).describe(
      'As in `/health`, with `ok` for `degraded` and `full`.',
    ),
    buffered: z
      .array(SEQ_RANGE)
      .describe('Out-of-order entries in the reorder buffer, as ranges with both ends included.'),
    fixedMasters: NAMES.exactOptional().describe('The voters that are no secondaries; absent: any node may lead.'),
    isCatchingUp: z.boolean().describe('It is far behind, and fetches.'),
    duplicates: WHOLE.describe('Entries discarded as duplicates since the start.'),
    differsAt: DIFFERS_AT,
    faults: z
      .strictObject({
        delayMs: WHOLE,
        failRate: RATE,
        dropRate: RATE,
        duplicateRate: RATE,
        reorderRate: RATE,
        paused: z.boolean(),
      })
      .nullable()
      .describe('As in `/faults`; null without FAULT_INJECTION=true.'),
  })
  .meta({ id: 'SecondaryReport' });

const MEMBER = z.strictObject({
  id: z.string(),
  status: MISSING_NODE.shape.status,
  acked: WHOLE.nullable().describe('The seq up to which it holds the log; null: this master has not heard it.'),
  heardMs: WHOLE.nullable().describe(time('When it was last heard; null: never.')),
  httpUrl: z.string().nullable(),
  isVoter: z.boolean().describe('As `voter` in `/members`.'),
  queue: z
    .strictObject({ messages: WHOLE.describe('Batches, not entries.'), bytes: WHOLE })
    .nullable()
    .describe('Its queue at the broker; null: not known.'),
  differsAt: DIFFERS_AT,
});

const WAIT = z.strictObject({
  seq: WHOLE,
  id: z.string(),
  w: WHOLE.describe('The number of nodes that have to hold it.'),
  acks: ACKS,
  sinceMs: WHOLE.describe(time('When its request arrived.')),
});

const MASTER = z
  .strictObject({
    ...COMMON,
    role: z.literal('master'),
    status: MASTER_STATUS.describe('As in `/health`.'),
    holdsLock: z.boolean().describe("It holds the log's lock at the broker."),
    voters: NAMES.describe('Of the newest configuration.'),
    quorum: z.strictObject({ required: WHOLE, alive: WHOLE, ok: z.boolean() }),
    closed: z
      .strictObject({
        reason: z.string().describe('The name of the problem that an append gets.'),
        detail: z.string(),
        missing: NAMES.describe('Members that are not heard.'),
      })
      .nullable()
      .describe('Why appends are refused; null: they are accepted.'),
    exposure: z
      .strictObject({
        masterOnly: WHOLE,
        belowMajority: WHOLE,
        oldestMs: WHOLE.nullable().describe(time('When the oldest was appended; null: there is none.')),
      })
      .describe('Numbers of entries that are at risk if disks are lost now.'),
    members: z.array(MEMBER).describe('The secondaries, as the master sees them.'),
    foreign: z
      .array(z.strictObject({ id: z.string(), log: z.string().nullable() }))
      .describe('Nodes that hold another log.'),
    waiting: z
      .array(WAIT)
      .describe(
        `The requests that have waited longest for their write concern; at most ${WAITS_REPORTED_MAX}. The copy of a request repeats its seq.`,
      ),
    waitingCount: WHOLE.describe("The number of all requests that wait, a client's copies included."),
    waitingEntries: WHOLE.describe('The number of entries that they wait for.'),
    defaultW: z
      .union([WHOLE, z.enum(['majority', 'all'])])
      .describe('DEFAULT_W: the write concern of an append without `w`.'),
    retention: z
      .strictObject({ entries: LIMIT, bytes: LIMIT, ageMs: LIMIT, ids: LIMIT })
      .nullable()
      .describe('As in `/health`; null: everything is kept.'),
    answered: z
      .array(z.strictObject({ w: z.string(), within: z.array(WHOLE) }))
      .describe(
        'Answered appends since the start, by write concern as requested: the cumulative buckets of `rlog_append_duration_seconds`, then the total.',
      ),
  })
  .meta({ id: 'MasterReport' });

export const STATE = z
  .strictObject({
    from: z.string().describe('The node that answers.'),
    nodes: z.record(z.string(), z.union([MASTER, SECONDARY])),
  })
  .meta({ id: 'State' }) satisfies z.ZodType<StateEvent>;

export type ReportedSetup = Described<typeof SETUP>;
export type ReportedStorage = Described<typeof STORAGE>;
export type ReportedMember = Described<typeof MEMBER>;
export type ReportedWait = Described<typeof WAIT>;
export type MasterReport = Described<typeof MASTER>;
export type SecondaryReport = Described<typeof SECONDARY>;
export type NodeReport = MasterReport | SecondaryReport;

/** A node as its *launcher* sees it. The launcher is the process that runs the nodes of a local cluster. */
export interface LaunchedNode {
  readonly id: string;
  readonly state: 'running' | 'paused' | 'stopped';
}

/**
 * The fields that have changed in a node's report. A change that includes `role` is a whole report, and
 * replaces all that was known of the node.
 */
export type ReportChange = Partial<MasterReport> | Partial<SecondaryReport>;

/** The data of one event of `GET /state`: the nodes that have changed. */
export interface StateEvent {
  /** The node that sends the events. */
  readonly from: string;
  /**
   * Marks an event that has the whole state, and replaces all earlier events. A stream begins with such an
   * event, and gets another when a node has left the log, or after the client has missed an event.
   */
  readonly whole?: true;
  /**
   * The changes by node id. Null means that the node cannot be read, so its earlier report is out of date.
   */
  readonly nodes: Readonly<Record<string, ReportChange | null>>;
  /**
   * The nodes that the sender's launcher runs and can stop. If the field is absent, the list is unchanged. It
   * starts out empty.
   */
  readonly launched?: readonly LaunchedNode[];
}
