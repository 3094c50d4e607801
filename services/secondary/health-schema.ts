/**
 * Defines the body of a secondary's `GET /health`. Positions are seqs, and 0 means that there is no entry
 * yet.
 */
import { z } from 'zod';
import { type Described, LOG_FORMAT, SHORTAGE, WHOLE } from '#http/openapi/schemas';
import { GRANTS_HEALTH, SECONDARY_STATUS, STORE_HEALTH, WIRE_COUNTERS } from '#node/health-fields';
import type { CatchUp } from './catch-up-meter';
import type { Counters } from './core/counters';

const CORE_COUNTERS = {
  duplicates: WHOLE.describe('Records that were delivered again.'),
  gaps: WHOLE,
  fetches: WHOLE.describe('Fetches of missing records.'),
  staleEpoch: WHOLE.describe('Batches and announcements of an epoch that it no longer follows.'),
} satisfies Record<keyof Counters, z.ZodType>;

export const SECONDARY_HEALTH = z
  .strictObject({
    node: z.string(),
    role: z.literal('secondary'),
    version: z.string().describe('The release of this program.'),
    status: SECONDARY_STATUS.describe(
      '`full`: as `ok`, but the disk takes no entries. `degraded`: as `ok`, but with `losses`, or a `warning` about its disk or a credential file.',
    ),
    log: z.string().nullable().describe("The log's id; null: this node holds no log, and has followed none."),
    format: LOG_FORMAT,
    foreign: z
      .strictObject({ master: z.string(), log: z.string().nullable() })
      .exactOptional()
      .describe('While foreign: the master that it met, and the log of that master.'),
    master: z
      .strictObject({ node: z.string(), httpUrl: z.string() })
      .exactOptional()
      .describe('The master that it follows; absent: none was heard lately.'),
    lastMaster: z.string().exactOptional().describe('While `master` is absent: the last master that it has heard.'),
    lagging: z
      .literal(true)
      .exactOptional()
      .describe('It fails `/readyz`, because it lacks committed entries and is not gaining.'),
    differsAt: WHOLE.exactOptional().describe(
      'While it differs: the seq of its first divergent entry; 0: not located yet.',
    ),
    epoch: WHOLE.describe('The epoch that it follows; 0: none yet.'),
    first: WHOLE.describe('The first entry that is kept.'),
    applied: WHOLE.describe('Highest seq in its log.'),
    head: WHOLE.describe("The master's head, as last announced; at least `applied`."),
    lag: WHOLE.nullable().describe('Replication lag, in entries; null: no master was heard lately.'),
    buffered: WHOLE.describe('Out-of-order records in the reorder buffer.'),
    storage: SHORTAGE.exactOptional().describe(
      'Free disk space is below DISK_FREE_MIN: entries wait in its queue, and are not acked.',
    ),
    broker: z.strictObject({
      connected: z.boolean().describe('The control queue is bound and consumed.'),
      blocked: z.boolean().describe('The broker blocks publishers.'),
      consuming: z.boolean().describe('The entries queue is consumed.'),
      trouble: z
        .string()
        .exactOptional()
        .describe('Why the broker is not connected, in its own words, and the remedy.'),
    }),
    counters: z
      .strictObject({
        ...CORE_COUNTERS,
        redelivered: WHOLE.describe('Deliveries that the broker marked as delivered before.'),
        ...WIRE_COUNTERS,
      })
      .describe('Counted since the process started.'),
    catchUp: z
      .strictObject({ remaining: WHOLE, perSecond: WHOLE.nullable(), secondsLeft: WHOLE.nullable() } satisfies Record<
        keyof CatchUp,
        z.ZodType
      >)
      .exactOptional()
      .describe('Progress while it catches up, in entries; null: the pace is not known yet.'),
    ...STORE_HEALTH,
    ...GRANTS_HEALTH,
    warning: z.string().exactOptional().describe('What a setting keeps from working, and the remedy.'),
  })
  .meta({ id: 'Health' });

export type SecondaryHealth = Described<typeof SECONDARY_HEALTH>;
