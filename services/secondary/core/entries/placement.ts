/**
 * Decides where a batch of records belongs in a secondary's log. The broker may duplicate, reorder or lose
 * batches, and this file keeps the log in order all the same. Each batch names the index of the record before
 * it (`prevIndex`), which is compared with the end of the log:
 *
 * - If the batch continues or overlaps the end, the records that the log already has are dropped and the rest
 *   is appended.
 * - If the batch would leave a gap, it waits in the reorder buffer. So does every batch until the log has
 *   been compared with the master's (`matchesMaster`).
 * - If the batch contradicts the log, nothing is appended (Raft's log matching, §5.3).
 */
import { InvariantError } from '#protocol/invariant';
import type { OutlineView } from '#protocol/log/outline';
import type { ReplicaLog } from '#protocol/log/replica-log';
import type { LogRecord } from '#protocol/record';
import { trace } from '#protocol/trace';
import type { MessageOf } from '#protocol/wire/messages';
import type { Counters } from '../counters';
import type { SecondaryEffect } from '../events';
import type { ReorderBuffer } from './reorder-buffer';

type Batch = MessageOf<'entries'>;

interface PlacementParts {
  readonly log: ReplicaLog;
  readonly counters: Pick<Counters, 'duplicates'>;
  readonly buffer: ReorderBuffer;
  /** Whether the log is known from the start to be a prefix of the master's (see parts.ts). */
  readonly matchesMaster: boolean;
}

/**
 * Appends batches to the log that it is given. Other code reads the fields, but only the methods change them.
 */
export class Placement {
  /**
   * Whether the log is known to be a prefix of the current master's. It is false from the start of a new
   * epoch until the logs have been compared, and says nothing about fsync or about lag.
   */
  matchesMaster: boolean;
  /** The batches of the current epoch that cannot be appended yet. */
  readonly buffer: ReorderBuffer;
  /** The number of entries discarded as duplicates. `counters.duplicates` counts control records too. */
  duplicateEntries = 0;
  /** The highest commit index that a batch of the current epoch has carried. It may lie beyond this log. */
  heardCommit = 0;
  /** Like `heardCommit`, but only of batches that ended below their commit index, as during a catch-up. */
  catchUpCommit = 0;
  /** The highest index that was acked since the log became synced. */
  private acked = 0;
  private readonly log: ReplicaLog;
  private readonly counters: Pick<Counters, 'duplicates'>;

  constructor({ log, counters, buffer, matchesMaster }: PlacementParts) {
    this.log = log;
    this.counters = counters;
    this.buffer = buffer;
    this.matchesMaster = matchesMaster;
  }

  /** Records that the log matches the master's, so that batches are appended from now on. */
  becomeSynced(): void {
    this.matchesMaster = true;
  }

  /** Records that a new epoch has begun, and drops the buffered batches of the former epoch. */
  becomeUnchecked(): void {
    this.matchesMaster = false;
    this.buffer.clear();
    this.acked = 0;
    this.heardCommit = 0;
    this.catchUpCommit = 0;
  }

  /**
   * Records an ack of the records up to `index`, on which the master may commit. Throws an `InvariantError`
   * unless those records are durable, and include all that were acked in this epoch.
   */
  recordAck(index: number): void {
    const { acked } = this;
    const { durableIndex: durable } = this.log;
    if (index < acked || index > durable)
      throw new InvariantError('acked records are durable, and stay for the epoch', { index, acked, durable });
    this.acked = index;
  }

  /**
   * Buffers the batch, or appends it and any buffered batches that then fit. Returns true if the log grew.
   */
  place(batch: Batch, out: SecondaryEffect[]): boolean {
    const { outline } = this.log;
    this.heardCommit = Math.max(this.heardCommit, batch.commit);
    if (batch.commit > batch.prevIndex + batch.records.length)
      this.catchUpCommit = Math.max(this.catchUpCommit, batch.commit);
    if (!this.matchesMaster || batch.prevIndex > outline.lastIndex) {
      this.buffer.put(batch);
      return false;
    }
    let appended = this.append(batch, out);
    for (let next = this.buffer.take(outline.lastIndex); next !== null; next = this.buffer.take(outline.lastIndex)) {
      appended = this.append(next, out) || appended;
    }
    return appended;
  }

  /** Appends the new records of a batch that leaves no gap. Returns true if the log grew. */
  private append({ prevIndex, prevEpoch, prevReign, records, commit }: Batch, out: SecondaryEffect[]): boolean {
    const { log, counters } = this;
    const { outline } = log;
    const known = Math.min(outline.lastIndex - prevIndex, records.length);
    const fresh = records.slice(known);
    counters.duplicates += known;
    if (known > 0) this.duplicateEntries += outline.seqAt(prevIndex + known) - outline.seqAt(prevIndex);
    const [first] = fresh;
    const agrees =
      outline.has({ index: prevIndex, epoch: prevEpoch, reign: prevReign }) &&
      records.slice(0, known).every((record) => hasRecord(outline, record));
    const follows = first === undefined || outline.isFollowedBy(first);
    if (!agrees || !follows) {
      out.push(trace('warn', 'entries.contradiction', { prevIndex, log: `${outline}` }));
      return false;
    }
    for (const record of fresh) log.append(record);
    log.recordCommit(commit);
    return fresh.length > 0;
  }
}

/**
 * Returns whether the log has this record, judged by its epoch. For an `epoch` record, the reign must match
 * too.
 */
function hasRecord(outline: OutlineView, { index, epoch, control }: LogRecord): boolean {
  if (outline.epochAt(index) !== epoch) return false;
  return control?.control !== 'epoch' || outline.reignAt(index) === control.reign;
}
