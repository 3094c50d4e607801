/**
 * Removes one rule of the protocol from the production state machines (the *cores*), so that a scene can show
 * the harm. As with the simulation's planted bugs, a core is wrapped, or a method is replaced from outside. A
 * real node never runs this code: only the lab's worker does.
 */
import { Leadership } from '#master/core/leadership/leadership';
import { AckTracker } from '#master/core/members/ack-tracker';
import type { OutlineView } from '#protocol/log/outline';
import { ReplicaLog } from '#protocol/log/replica-log';
import type { EntriesMessage } from '#protocol/wire/messages';
import { GapRepair } from '#secondary/core/entries/gap-repair';
import { Replication } from '#secondary/core/replication';
import type { Cores } from '#simulator/model/world';
import { replace, secondariesThat } from '#simulator/planting';
import { NODES_MAX } from './sizes';

/** Each id is also the anchor of the rule's section in the code tour. */
export const RULE_IDS = ['write-concern', 'deduplication', 'order', 'quorum', 'commit'] as const;
export type RuleId = (typeof RULE_IDS)[number];

interface Rule {
  readonly name: string;
  /** The rule itself, in one sentence. */
  readonly statement: string;
  /**
   * The text that tells the student what is removed. It also names any other safeguard that is removed with
   * the rule.
   */
  readonly removal: string;
  /**
   * Given the factories of the real cores, returns a replacement for the master's factory, the secondary's,
   * or both.
   */
  readonly cores?: (real: Cores) => Partial<Cores>;
  /** Replaces methods in all cores. Returns the functions that restore them. */
  readonly plant?: () => readonly (() => void)[];
}

export const RULES: Readonly<Record<RuleId, Rule>> = {
  'write-concern': {
    name: 'write concern',
    statement: 'The master answers a client only when w nodes have its entry on their disks.',
    removal: 'The master waits for no ack. A second guard is removed too: the wait for the commit.',
    plant: () => [
      replace(AckTracker.prototype, 'descendingIndexes', { value: () => Array(NODES_MAX).fill(Infinity) }),
      replace(Leadership.prototype, 'needsCommit', { value: () => false }),
    ],
  },
  deduplication: {
    name: 'deduplication',
    statement: 'A node stores an entry once, however often the broker or the client sends it.',
    removal: 'Known records and ids count as new. Two more guards are removed: log matching and the checksum.',
    cores: (real) => ({
      master: (settings, start) => real.master(settings, { ...start, seqOfId: () => null }),
      secondary: appendingAtEnd((batch, { lastIndex }) => batch.prevIndex < lastIndex),
    }),
    plant: () => [withoutChecksum()],
  },
  order: {
    name: 'total order',
    statement: 'A secondary appends an entry only after all entries before it.',
    removal:
      'Early batches are not buffered, nor gaps repaired. Two more guards are removed: log matching and the checksum.',
    cores: () => ({ secondary: appendingAtEnd((batch, { lastIndex }) => batch.prevIndex > lastIndex) }),
    plant: () => [withoutChecksum(), withoutGapRepair()],
  },
  quorum: {
    name: 'quorum',
    statement: 'The master refuses appends once it notices that no majority of the nodes is alive.',
    removal:
      'As with QUORUM_APPEND=false, no majority is needed. Two more guards go with it: the count of live voters, and voting.',
    cores: (real) => ({ master: (settings, start) => real.master({ ...settings, quorumAppend: false }, start) }),
  },
  commit: {
    name: 'commit rule',
    statement: 'A master commits an older entry only when a majority also has a record of the master’s own epoch.',
    removal: 'A majority commits records of any epoch. A second guard is removed too: committed ones can be truncated.',
    plant: () => [replace(Leadership.prototype, 'mayCount', { value: () => true }), withoutTruncationGuard()],
  },
};

/**
 * Returns a factory of secondaries that append a misplaced batch to the end of their log, like a plain list.
 */
function appendingAtEnd(isMisplaced: (batch: EntriesMessage, log: OutlineView) => boolean): Cores['secondary'] {
  return secondariesThat((step, { log: { outline } }) => (now, event) => {
    if (event.type !== 'delivery' || event.message.type !== 'entries') return step(now, event);
    const batch = event.message;
    const hasOnlyEntries = batch.records.every(({ control }) => control === null);
    const shouldMove = hasOnlyEntries && isMisplaced(batch, outline);
    return step(now, shouldMove ? { ...event, message: movedToEnd(batch, outline) } : event);
  }).secondary;
}

/** Renumbers the batch, so that it also passes log matching. */
function movedToEnd(batch: EntriesMessage, { lastIndex, lastSeq, lastEpoch, lastReign }: OutlineView): EntriesMessage {
  const records = batch.records.map((record, at) => ({ ...record, index: lastIndex + 1 + at, seq: lastSeq + 1 + at }));
  return { ...batch, prevIndex: lastIndex, prevEpoch: lastEpoch, prevReign: lastReign, records };
}

/**
 * Disables the checksum comparison. Normally a secondary stops replicating if its checksum differs from the
 * master's.
 */
function withoutChecksum(): () => void {
  return replace(Replication.prototype, 'compare', { value: () => undefined });
}

/** Disables gap repair, except for the urgent fetch with which a secondary joins an epoch. */
function withoutGapRepair(): () => void {
  const { observe } = GapRepair.prototype;
  return replace(GapRepair.prototype, 'observe', {
    value(now: number, { hasGap, urgent }: Parameters<GapRepair['observe']>[1]) {
      return observe.call(this, now, { hasGap: hasGap && urgent, urgent });
    },
  });
}

/** Lets a node truncate committed records. Normally it would refuse, and stop replicating. */
function withoutTruncationGuard(): () => void {
  const { truncateFor } = ReplicaLog.prototype;
  return replace(ReplicaLog.prototype, 'truncateFor', {
    value(...args: Parameters<ReplicaLog['truncateFor']>) {
      // `truncateFor` refuses to truncate below the log's field `committed`, so that field is reset first,
      // with its saved value.
      return truncateFor.apply(Object.assign(this, { committed: 0, savedCommit: 0 }), args);
    },
  });
}
