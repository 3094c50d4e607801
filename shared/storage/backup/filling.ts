/** Writes the records of backups into the store of a restore, as a new log or unchanged (restore.ts). */
import { lastInputIn } from '#protocol/bookkeeping';
import type { HardState } from '#protocol/hard-state';
import type { Identity } from '#protocol/identity';
import {
  type Control,
  controlRecord,
  decodeRecord,
  type LogRecord,
  type MembersControl,
  type TrimControl,
  trimControl,
  type Voter,
} from '#protocol/record';
import type { Frame } from '../disk/format/frame';
import type { LogStore } from '../log-store';
import type { BackupPosition } from './format';
import { movedEntry } from './moved-entry';
import { bootstrapRecordOf, type Origin } from './new-log';
import type { RecordSink } from './restore-point';

/** The folder is not empty, or the backups do not make a log. Nothing was changed. */
export class RestoreRefused extends Error {}

export interface FillingOptions {
  readonly node: string;
  readonly sameLog: boolean;
  readonly erasure?: { apply(record: LogRecord): LogRecord } | undefined;
  readonly origin: Origin;
  /** RETENTION_AGE counts from the former log's last restore, and not from this one. */
  readonly keepsAges: boolean;
}

/** Appends the records of backups to a store, whose outline it keeps. */
export class Filling implements RecordSink {
  private readonly self: Voter;
  private records: LogRecord[] = [];
  /** The vote of the last epoch: that of its master for itself. */
  private votedFor: string | null = null;
  /** The newest trim that was taken, or is in the snapshot; null: none. */
  trim: TrimControl | null = null;
  /** A new log has yet to get `trim`. */
  private isTrimDue = false;
  private lastRecord: LogRecord | undefined;
  private writing: Promise<void> = Promise.resolve();
  /** The log in the backups has reached format 3. */
  private isUpgraded: boolean;

  constructor(
    private readonly store: LogStore,
    private readonly options: FillingOptions,
    /** The newest one of the log in the backups. */
    private configuration: MembersControl | null,
  ) {
    const { opened } = store;
    this.isUpgraded = opened.formatIndex !== null;
    this.self = { node: options.node, store: store.storeId };
    for (const { control } of opened.factsUpTo(opened.lastIndex).controls) {
      if (control.control !== undefined) this.noteVote(control);
      if (control.control === 'trim') this.trim = control;
    }
  }

  get formerMembers(): readonly string[] {
    const configuration = this.options.sameLog ? this.store.opened.newestConfiguration().members : this.configuration;
    return (configuration?.nodes ?? configuration?.members ?? []).filter((node) => node !== this.self.node);
  }

  /**
   * Bootstraps a new log, as a master does. A trimmed log already starts with its snapshot, which lacks the
   * last epoch if that epoch had no entry yet.
   * @param after the position in the former log after which the backup's records begin
   */
  async bootstrap({ epoch, reign }: BackupPosition): Promise<void> {
    if (this.options.sameLog) return;
    const { self } = this;
    const { lastIndex, lastEpoch, lastSeq: seq } = this.store.opened;
    if (lastIndex === 0)
      await this.appendControls([
        bootstrapRecordOf(self, this.options.origin),
        { control: 'members', voters: [self], members: [] },
      ]);
    else if (lastEpoch <= epoch)
      await this.append([
        controlRecord({ index: lastIndex + 1, epoch: epoch + 1, seq }, { control: 'epoch', reign, ...self }),
      ]);
    // Entries from before an upgrade get a header too.
    if (this.options.erasure !== undefined && !this.isUpgraded)
      await this.appendControls([{ control: 'format', format: 3 }]);
  }

  /** Resolves with the number of entries that it removed from the end of the log. */
  async truncateIncompleteUnit(): Promise<number> {
    const { store } = this;
    const { lastIndex, lastSeq } = store.opened;
    const [number, count] = this.lastRecord?.part ?? [0, 0];
    if (number === count) return 0;
    const kept = lastIndex - number;
    if (store.baseIndex > 0 && kept < store.baseIndex) {
      const unit = `the atomic append of entries ${lastSeq - number + 1} to ${lastSeq - number + count}`;
      throw new RestoreRefused(`the restore would end inside ${unit}, and all earlier entries were trimmed`);
    }
    await store.truncateAfter(kept);
    store.opened.truncateAfter(kept);
    return number;
  }

  /**
   * Ends a new log. Where any node may lead, the configuration names all nodes, so that whichever
   * leads first replicates to this one.
   * @param idsFrom the snapshot lacks the ids below this seq, though `trim` does not say so
   */
  async end(idsFrom: number | undefined): Promise<void> {
    if (this.options.sameLog) return;
    if (this.options.erasure !== undefined && !this.isUpgraded)
      throw new RestoreRefused('a log of format 2 cannot mark erased entries: restore a state from after rlog upgrade');
    const { self } = this;
    if (this.configuration?.nodes !== undefined)
      await this.appendControls([{ control: 'members', voters: [self], members: [], nodes: [self.node] }]);
    const { store, trim } = this;
    if (idsFrom !== undefined) {
      const first = Math.max(trim?.first ?? 1, store.opened.seqAt(store.baseIndex) + 1);
      const lastInput = lastInputIn(trim ?? undefined, first);
      await this.appendControls([trimControl({ first, idsFrom, purge: trim?.purge ?? 1, lastInput })]);
    } else if (trim !== null && this.isTrimDue) await this.appendControls([trim]);
  }

  /**
   * Returns the hard state of a node with these records. No epoch of the node's own log is above the epoch in
   * it.
   */
  hardState(identity: Identity): HardState {
    const { lastEpoch: epoch, lastReign: reign, lastIndex: commit } = this.store.opened;
    return { epoch, reign, votedFor: this.votedFor, log: identity, identity, commit };
  }

  takeEntry(frame: Frame): void {
    const { sameLog, erasure } = this.options;
    const record = sameLog
      ? decodeRecord(frame.index, Buffer.from(frame.bytes))
      : movedEntry(frame.bytes, frame, this.nextPosition(frame.epoch));
    this.records.push(erasure?.apply(record) ?? record);
  }

  takeControl(record: LogRecord): void {
    const { control, epoch, seq } = record;
    const position = { ...this.nextPosition(epoch), seq };
    if (control?.control === 'trim') this.trim = control;
    if (this.options.sameLog) this.records.push(record);
    else if (control?.control === 'epoch') {
      const { reign, restoredAt } = control;
      const kept = this.options.keepsAges && restoredAt !== undefined && { restoredAt };
      this.records.push(controlRecord(position, { control: 'epoch', reign, ...this.self, ...kept }));
    } else if (control?.control === 'members') this.configuration = control;
    else if (control?.control === 'trim') this.isTrimDue = true;
    else if (control?.control === 'format' && this.options.erasure !== undefined) this.isUpgraded = true;
    else if (control !== null) this.records.push(controlRecord(position, control));
  }

  /** Returns the position of the next record in a new log. `epoch` is its epoch in the former log. */
  private nextPosition(epoch: number): { readonly index: number; readonly epoch: number } {
    return { index: this.store.opened.lastIndex + this.records.length + 1, epoch: epoch + 1 };
  }

  /** Begins to write what was taken, once the previous write is durable. The next chunk is decoded meanwhile. */
  async flush(): Promise<void> {
    const { records } = this;
    this.records = [];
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
