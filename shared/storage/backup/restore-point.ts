/**
 * Decides which records of a backup precede the point of a point-in-time restore.
 *
 * A seq names the moment in which its entry was appended, so the control records behind that entry are
 * later. Control records have no time. They precede a time if a later entry does, or if their backup was
 * made by then. Otherwise they are *undated*, and left out: a trim can be repeated, but not undone.
 */
import { type Control, decodeRecord, entryOf, type LogRecord } from '#protocol/record';
import { type Frame, FrameKind } from '../disk/format/frame';
import type { BackupFile } from './file';

/**
 * The last entry that is wanted: by its seq, or the last one before the first that is later. A unit
 * that continues after it is left out.
 */
export type Until = { readonly seq: number } | { readonly time: Date };

/** Takes the records that precede the point. The bytes of an entry's frame are reused. */
export interface RecordSink {
  takeEntry(frame: Frame): void;
  takeControl(record: LogRecord): void;
}

/** Sorts the records of a chain of backups, which it must be shown in order. */
export class RestorePoint {
  /** The control records after the last record that is known to precede the point. */
  private readonly held: LogRecord[] = [];
  /** A record after the point was seen. */
  private isOver = false;
  private hasTakenEntry = false;
  /** The ids of entries below this seq may be missing from the snapshot, because of any trim in its backup. */
  snapshotIdsFrom = 1;
  /** The seq below which the newest trim in the backups purges the entries, whether it precedes the point or not. */
  newestPurge = 1;
  /** The first seq that this trim keeps. */
  newestFirst = 1;

  constructor(
    /** Null: the end of the backups. */
    private readonly until: Until | null,
    private readonly backups: readonly BackupFile[],
  ) {}

  /** Whether the point is known not to lie among the records that the snapshot replaces. */
  get followsSnapshot(): boolean {
    const { until } = this;
    const [first] = this.backups;
    if (until === null || first === undefined || first.header.after.seq === 0) return true;
    return 'seq' in until ? until.seq > first.header.after.seq : this.hasTakenEntry || this.wasMadeBefore(first);
  }

  /** Whether the point is later than the first backup, which then lacks nothing that the log had there. */
  get followsFirstBackup(): boolean {
    const { until } = this;
    const [first] = this.backups;
    if (until === null || first === undefined) return true;
    return 'seq' in until ? until.seq > first.end.seq : this.wasMadeBefore(first);
  }

  /** Whether the backups end before the point, so that the log may have had more records there. */
  get isBeyondBackups(): boolean {
    const { until } = this;
    const last = this.backups.at(-1);
    if (until === null || last === undefined || this.isOver) return false;
    return 'seq' in until ? until.seq > last.end.seq : Date.parse(last.header.madeAt) < until.time.getTime();
  }

  /** The kinds of undated control records that change the state of the log. */
  get undated(): readonly Control['control'][] {
    const kinds = this.held.flatMap(({ control }) => control?.control ?? []);
    return [...new Set(kinds)].filter((kind) => kind !== 'epoch');
  }

  /** Passes the record on if it precedes the point, after the undated ones before it. */
  sort(frame: Frame, backup: BackupFile, sink: RecordSink): void {
    if (frame.kind === FrameKind.control) return this.sortControl(frame, backup, sink);
    this.isOver ||= this.isLater(frame);
    if (this.isOver) return;
    this.release(sink);
    this.hasTakenEntry = true;
    sink.takeEntry(frame);
  }

  private sortControl({ index, bytes }: Frame, backup: BackupFile, sink: RecordSink): void {
    const { until } = this;
    const record = decodeRecord(index, Buffer.from(bytes));
    const { control, seq } = record;
    if (control?.control === 'trim') [this.newestFirst, this.newestPurge] = [control.first, control.purge ?? 1];
    if (control?.control === 'trim' && backup === this.backups[0])
      this.snapshotIdsFrom = Math.min(control.idsFrom ?? 1, backup.header.after.seq + 1);
    this.isOver ||= until !== null && 'seq' in until && seq >= until.seq;
    if (this.isOver) return;
    this.held.push(record);
    // The records before the first entry bootstrap the log, so every restore needs them.
    if (until === null || 'seq' in until || seq === 0 || this.wasMadeBefore(backup)) this.release(sink);
  }

  private release(sink: RecordSink): void {
    if (this.held.length > 0) for (const record of this.held.splice(0)) sink.takeControl(record);
  }

  private isLater({ seq, bytes }: Frame): boolean {
    const { until } = this;
    if (until === null) return false;
    return 'seq' in until ? seq > until.seq : Date.parse(entryOf(bytes).ts) > until.time.getTime();
  }

  private wasMadeBefore({ header }: BackupFile): boolean {
    const { until } = this;
    return until !== null && 'time' in until && Date.parse(header.madeAt) <= until.time.getTime();
  }
}
