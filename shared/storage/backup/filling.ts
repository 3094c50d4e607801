/**
 * Writes the records of backups into the store of a restore (restore.ts). With `sameLog` the records stay
 * unchanged. Otherwise they become a *new log*, in which this node is the only voter, so the former
 * configurations are left out. The new log begins with an epoch 1 of its own, whose reign is the new log id.
 * Each record of the former log therefore moves one epoch later.
 *
 * The entries that an erase record selects are blank in its backup. A new log leaves that record out, because
 * it would blank the masks that this restore writes. The same log keeps it, and its node applies it again.
 */
import { lastInputIn } from '#protocol/bookkeeping';
import type { HardState } from '#protocol/hard-state';
import type { Identity } from '#protocol/identity';
import { pendingMembersOf } from '#protocol/nodes';
import {
  type Control,
  controlRecord,
  type LogRecord,
  type MembersControl,
  type TrimControl,
  trimControl,
  type Voter,
} from '#protocol/record';
import type { LogStore } from '../log-store';
import type { BackupPosition } from './format';
import { movedEntry } from './moved-entry';
import { bootstrapRecordOf, type Origin } from './new-log';
import type { RecordSink } from './restore-point';

/**
 * The restore was refused, for example because the folder is not empty or the backups do not form a log. A
 * refused restore leaves no partial store behind.
 */
export class RestoreRefused extends Error {}

export interface FillingOptions {
  readonly node: string;
  readonly sameLog: boolean;
  /** Replaces the entries that the operator wants erased (erasure.ts). */
  readonly erasure?: { apply(record: LogRecord): LogRecord } | undefined;
  /** Whether the restored log may have erased entries, of this restore or of an earlier erasure. */
  readonly hasErased: boolean;
  readonly origin: Origin;
  /**
   * A restore normally resets the ages of the entries: for RETENTION_AGE, no entry counts as older than the
   * log's last restore. If true, the entries keep their ages, so the `restoredAt` times of earlier restores
   * are copied.
   */
  readonly keepsAges: boolean;
  /**
   * The members of a new log whose master has no SECONDARIES: those of the former log, or none by the
   * operator's wish. With 'unstated' the log has none either, but the launcher starts its usual nodes.
   */
  readonly members: 'former' | 'none' | 'unstated';
}

/** Appends the records of backups to a store, and keeps the outline `store.opened` up to date. */
export class Filling implements RecordSink {
  private readonly self: Voter;
  /** The records that were taken since the last `flush`. */
  private records: LogRecord[] = [];
  /** The size of the entries among `records`. */
  pendingBytes = 0;
  /** The vote for the hard state. It names the master of the last epoch, which voted for itself. */
  private votedFor: string | null = null;
  /** The newest trim among the taken records or in the snapshot, or null if there is none. */
  trim: TrimControl | null = null;
  /**
   * A new log gets only the newest of the taken trim records, which supersedes the others. This flag says
   * that a trim record was taken, so `end` has to append `trim` at the end of the log.
   */
  private isTrimDue = false;
  private lastRecord: LogRecord | undefined;
  private writing: Promise<void> = Promise.resolve();

  constructor(
    private readonly store: LogStore,
    private readonly options: FillingOptions,
    /** The newest configuration of the former log, as far as its records have been taken. */
    private configuration: MembersControl | null,
  ) {
    const { opened } = store;
    this.self = { node: options.node, store: store.storeId };
    for (const { control } of opened.factsUpTo(opened.lastIndex).controls) {
      if (control.control !== undefined) this.noteVote(control);
      if (control.control === 'trim') this.trim = control;
    }
  }

  get formerMembers(): readonly string[] {
    const configuration = this.options.sameLog ? this.store.opened.newestConfiguration().members : this.configuration;
    if (configuration === null) return [];
    const nodes = new Set([...(configuration.nodes ?? configuration.members), ...pendingMembersOf(configuration)]);
    return [...nodes].filter((node) => node !== this.self.node);
  }

  /**
   * Writes the first records of a new log, as a master does when it bootstraps. A trimmed log already has
   * those records in its snapshot (new-log.ts). The parameter is the position in the former log after which
   * the backup's records begin.
   */
  async bootstrap(start: BackupPosition): Promise<void> {
    if (this.options.sameLog) return;
    const { self } = this;
    if (this.store.opened.lastIndex === 0)
      await this.appendControls([
        bootstrapRecordOf(self, this.options.origin),
        { control: 'members', voters: [self], members: [] },
      ]);
    // The converted snapshot has only the epochs with entries, and the backup may begin in an epoch that had
    // no entry yet.
    else await this.reachEpochOf(start);
    // An erased entry is marked with a header, which needs format 3. The new log gets the format record at
    // its start, because entries from before the former log's format record may be erased too.
    if (this.options.hasErased && this.store.opened.formatIndex === null)
      await this.appendControls([{ control: 'format', format: 3 }]);
  }

  /** Starts the new log's epoch for this position of the former log, unless that epoch has begun already. */
  private async reachEpochOf({ epoch, reign }: BackupPosition): Promise<void> {
    const { lastIndex, lastEpoch, lastSeq: seq } = this.store.opened;
    if (lastEpoch > epoch) return;
    const position = { index: lastIndex + 1, epoch: epoch + 1, seq };
    await this.append([controlRecord(position, { control: 'epoch', reign, ...this.self })]);
  }

  /**
   * Truncates an incomplete atomic append from the end of the log, and resolves with the number of removed
   * entries.
   */
  async truncateIncompleteUnit(): Promise<number> {
    const { store } = this;
    const { lastIndex, lastSeq } = store.opened;
    // An entry's `part` is its place in an atomic append: the second of three entries has `[2, 3]`. Other
    // records have no `part`.
    const [writtenCount, unitSize] = this.lastRecord?.part ?? [0, 0];
    if (writtenCount === unitSize) return 0;
    const kept = lastIndex - writtenCount;
    // The atomic append began in the snapshot, which cannot be truncated.
    if (store.baseIndex > 0 && kept < store.baseIndex) {
      const unit = `the atomic append of entries ${lastSeq - writtenCount + 1} to ${lastSeq - writtenCount + unitSize}`;
      throw new RestoreRefused(`the restore would end inside ${unit}, and all earlier entries were trimmed`);
    }
    await store.truncateAfter(kept);
    store.opened.truncateAfter(kept);
    return writtenCount;
  }

  /**
   * Appends the last control records of a new log: its final configuration, if it needs one, and its trim.
   *
   * @param backupEnd the end of the last backup. The new log reaches that epoch even if the restore has
   * stopped earlier, so that its own entries lie beyond `formerEpochs` and are not taken for copies.
   * @param idsFrom the seq below which the backup's snapshot has no ids, because a trim after the restore
   * point let them expire. The new trim record then declares these ids expired too. Undefined means that no
   * ids are missing.
   */
  async end(backupEnd: BackupPosition, idsFrom: number | undefined): Promise<void> {
    if (this.options.sameLog) return;
    await this.reachEpochOf(backupEnd);
    const { self, formerMembers } = this;
    const { members } = this.options;
    const additions = {
      // A configuration has `nodes` if the nodes are promotable. The list must name this node, so that
      // whichever node leads first replicates to it.
      ...(this.configuration?.nodes !== undefined && { nodes: [self.node] }),
      // The former members are not put into `members`, because SECONDARIES could not take them out again.
      ...(members === 'former' && formerMembers.length > 0 && { formerMembers }),
      ...(members === 'none' && { formerMembers: [] }),
    };
    if (Object.keys(additions).length > 0)
      await this.appendControls([{ control: 'members', voters: [self], members: [], ...additions }]);
    const { store, trim } = this;
    if (idsFrom !== undefined) {
      // The new trim record also covers the entries that the snapshot replaces. It keeps the former trim's
      // `purge`, and also its `lastInput` unless the snapshot reaches beyond that trim.
      const first = Math.max(trim?.first ?? 1, store.opened.seqAt(store.baseIndex) + 1);
      const lastInput = lastInputIn(trim ?? undefined, first);
      await this.appendControls([trimControl({ first, idsFrom, purge: trim?.purge ?? 1, lastInput })]);
    } else if (trim !== null && this.isTrimDue) await this.appendControls([trim]);
  }

  /**
   * Returns the hard state for the restored records. Its epoch is that of the last record, and all records
   * count as committed.
   */
  hardState(identity: Identity): HardState {
    const { lastEpoch: epoch, lastReign: reign, lastIndex: commit } = this.store.opened;
    return { epoch, reign, votedFor: this.votedFor, log: identity, identity, commit };
  }

  takeEntry(entry: LogRecord): void {
    const { sameLog, erasure } = this.options;
    const record = sameLog
      ? { ...entry, bytes: Buffer.from(entry.bytes) }
      : movedEntry(entry.bytes, entry, this.nextPosition(entry.epoch));
    this.records.push(erasure?.apply(record) ?? record);
    this.pendingBytes += record.bytes.length;
  }

  takeControl(record: LogRecord): void {
    const { control, epoch, seq } = record;
    const position = { ...this.nextPosition(epoch), seq };
    if (control?.control === 'trim') this.trim = control;
    if (this.options.sameLog) this.records.push(record);
    else if (control?.control === 'epoch') {
      const { reign, restoredAt } = control;
      const earlierRestore = this.options.keepsAges && restoredAt !== undefined ? { restoredAt } : {};
      this.records.push(controlRecord(position, { control: 'epoch', reign, ...this.self, ...earlierRestore }));
    } else if (control?.control === 'members') this.configuration = control;
    else if (control?.control === 'trim') this.isTrimDue = true;
    // For a log with erased entries, `bootstrap` has already written the format record.
    else if (control?.control === 'format' && !this.options.hasErased)
      this.records.push(controlRecord(position, control));
  }

  /** Returns the position of the next record in a new log. `epoch` is its epoch in the former log. */
  private nextPosition(epoch: number): { readonly index: number; readonly epoch: number } {
    return { index: this.store.opened.lastIndex + this.records.length + 1, epoch: epoch + 1 };
  }

  /**
   * Waits until the previous write is durable, and then starts to write the taken records. It does not wait
   * for that write, so the next chunk is decoded meanwhile.
   */
  async flush(): Promise<void> {
    const { records } = this;
    this.records = [];
    this.pendingBytes = 0;
    await this.writing;
    await this.store.settled();
    if (records.length > 0) this.writing = this.append(records);
    // The next flush reports a failure.
    this.writing.catch(() => undefined);
  }

  private async append(records: readonly LogRecord[]): Promise<void> {
    this.lastRecord = records.at(-1);
    for (const record of records) {
      this.store.opened.append(record);
      if (record.control !== null) this.noteVote(record.control);
    }
    await this.store.append(records);
  }

  private appendControls(controls: readonly Control[]): Promise<void> {
    const { lastIndex, lastSeq: seq, lastEpoch } = this.store.opened;
    const epoch = Math.max(lastEpoch, 1);
    return this.append(
      controls.map((control, at) => controlRecord({ index: lastIndex + 1 + at, epoch, seq }, control)),
    );
  }

  private noteVote(control: Control): void {
    if (control.control === 'epoch') this.votedFor = `${control.node}/${control.store}`;
  }
}
