/**
 * Decides which records of a backup precede the *point* of a point-in-time restore, which is a seq or a time.
 *
 * A seq stands for the moment at which its entry was appended, so the control records after that entry are
 * later.
 *
 * Control records have no timestamp. If the point is a time, a control record is known to precede it in two
 * cases: an entry after the record precedes the point, or the record's backup was made by then. Otherwise the
 * record is *undated*, and the restore leaves it out. That is the safe choice, because a trim can be repeated
 * but not undone.
 */
import { entryOf, type LogRecord } from '#protocol/record';
import { DropCount } from './dropped';
import type { BackupFile } from './file';

/**
 * The point of a restore. The restore ends with the entry `seq`, or before the first entry that is later than
 * `time`. An atomic append that continues past the point is left out.
 */
export type Until = { readonly seq: number } | { readonly time: Date };

/** Takes the records that precede the point. The bytes of an entry are reused after the call. */
export interface RecordSink {
  takeEntry(record: LogRecord): void;
  takeControl(record: LogRecord): void;
}

/**
 * Divides the records of a chain of backups into those before and after the point. It must see all records,
 * in order.
 */
export class RestorePoint {
  /** The control records that are held back, because no record so far shows that they precede the point. */
  private readonly held: LogRecord[] = [];
  private hasPassedPoint = false;
  private hasTakenEntry = false;
  /** The time of the first entry after the point, or null while there is none. */
  private firstLaterTime: string | null = null;
  /**
   * The snapshot may lack the ids of the entries below this seq, because a trim in the first backup has
   * expired them. That trim may lie after the point.
   */
  snapshotIdsFrom = 1;
  /**
   * The seq below which the newest trim in the backups purges the entries. That trim may lie after the point.
   */
  newestPurge = 1;
  /** The first seq that the newest trim in the backups keeps. */
  newestFirst = 1;
  readonly dropped = new DropCount();

  constructor(
    /** The point, or null to restore all records. */
    private readonly until: Until | null,
    private readonly backups: readonly BackupFile[],
  ) {}

  /**
   * Whether the point is known to lie after the records that the snapshot replaces. The first backup of a
   * trimmed log begins with a snapshot, in place of the records up to `header.after`.
   */
  get followsSnapshot(): boolean {
    const { until } = this;
    const [first] = this.backups;
    if (until === null || first === undefined || first.header.after.seq === 0) return true;
    return 'seq' in until ? until.seq > first.header.after.seq : this.hasTakenEntry || this.wasMadeByPoint(first);
  }

  /**
   * Whether the point is later than the first backup. Entries that this backup lacks were then already
   * trimmed at the point.
   */
  get followsFirstBackup(): boolean {
    const { until } = this;
    const [first] = this.backups;
    if (until === null || first === undefined) return true;
    return 'seq' in until ? until.seq > first.end.seq : this.wasMadeByPoint(first);
  }

  /** Whether the backups end before the point, so that the log may have had more records there. */
  get isBeyondBackups(): boolean {
    const { until } = this;
    const last = this.backups.at(-1);
    if (until === null || last === undefined || this.hasPassedPoint) return false;
    return 'seq' in until ? until.seq > last.end.seq : Date.parse(last.header.madeAt) < until.time.getTime();
  }

  /**
   * The seq of the first entry that retention had not expired by the point, as far as the backups tell. A
   * header has it only if no trim record covers the expired entries.
   */
  get firstUnexpired(): number {
    const { until } = this;
    const precedesPoint = (backup: BackupFile): boolean =>
      until === null || ('seq' in until ? backup.end.seq < until.seq : this.wasMadeByPoint(backup));
    return this.backups.findLast(precedesPoint)?.header.first ?? 1;
  }

  /**
   * The time of a restore that made the backups' log after the point, and that may have dropped entries which
   * the former log had at the point. It is null if there is no such restore, or it has kept a later entry.
   */
  get laterRestore(): string | null {
    const { until, firstLaterTime } = this;
    const restoredAt = this.backups.at(-1)?.header.restoredAt;
    if (until === null || 'seq' in until || restoredAt === undefined) return null;
    const keptLaterEntry = firstLaterTime !== null && firstLaterTime < restoredAt;
    return until.time.getTime() < Date.parse(restoredAt) && !keptLaterEntry ? restoredAt : null;
  }

  /**
   * The kinds of the undated control records, for the operator's warning. An epoch record changes no state,
   * and the first master repeats a format record, so these do not count.
   */
  get undated(): readonly ('trim' | 'members')[] {
    const kinds = this.held.flatMap(({ control }) => control?.control ?? []);
    return [...new Set(kinds)].filter((kind) => kind === 'trim' || kind === 'members');
  }

  /** Passes the record to `sink` if it precedes the point, after any control records that were held back. */
  route(record: LogRecord, backup: BackupFile, sink: RecordSink): void {
    if (record.control !== null)
      return this.routeControl({ ...record, bytes: Buffer.from(record.bytes) }, backup, sink);
    this.hasPassedPoint ||= this.isLater(record);
    if (this.hasPassedPoint) {
      this.firstLaterTime ??= entryOf(record.bytes).ts;
      return this.dropped.drop(record);
    }
    this.release(sink);
    this.hasTakenEntry = true;
    if (this.until !== null) this.dropped.keep(record);
    sink.takeEntry(record);
  }

  /**
   * Takes note of a record that another chain has after the end of the backups. Returns false if the record
   * precedes the point, which means that the backups end too early.
   */
  routeLater(record: LogRecord): boolean {
    const { control } = record;
    if (control?.control === 'trim') this.newestPurge = Math.max(this.newestPurge, control.purge ?? 1);
    if (control !== null) return true;
    this.dropped.drop(record);
    if (this.hasPassedPoint) return true;
    const isLater = this.isLater(record);
    // After a gap, an entry does not show that the backups reach the point.
    this.hasPassedPoint = isLater && record.seq === (this.backups.at(-1)?.end.seq ?? 0) + 1;
    return isLater;
  }

  private routeControl(record: LogRecord, backup: BackupFile, sink: RecordSink): void {
    const { until } = this;
    const { control, seq } = record;
    if (control?.control === 'trim') {
      this.newestFirst = control.first;
      this.newestPurge = control.purge ?? 1;
      if (backup === this.backups[0])
        this.snapshotIdsFrom = Math.min(control.idsFrom ?? 1, backup.header.after.seq + 1);
    }
    // A control record has the seq of the last entry before it, so an equal seq is already past the point.
    this.hasPassedPoint ||= until !== null && 'seq' in until && seq >= until.seq;
    if (this.hasPassedPoint) return;
    this.held.push(record);
    const isPointATime = until !== null && !('seq' in until);
    // The records before the first entry bootstrap the log, so every restore needs them.
    const isBootstrap = seq === 0;
    if (!isPointATime || isBootstrap || this.wasMadeByPoint(backup)) this.release(sink);
  }

  private release(sink: RecordSink): void {
    if (this.held.length > 0) for (const record of this.held.splice(0)) sink.takeControl(record);
  }

  private isLater({ seq, bytes }: LogRecord): boolean {
    const { until } = this;
    if (until === null) return false;
    return 'seq' in until ? seq > until.seq : Date.parse(entryOf(bytes).ts) > until.time.getTime();
  }

  private wasMadeByPoint({ header }: BackupFile): boolean {
    const { until } = this;
    return until !== null && 'time' in until && Date.parse(header.madeAt) <= until.time.getTime();
  }
}
