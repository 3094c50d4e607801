/**
 * Presents the segment files as one log that can be appended to, read and truncated. It deals in files and
 * bytes, and knows nothing of the hard state, the write queue or ids. A *drop* deletes whole segments from
 * the start of the log.
 *
 * A single writer (writer.ts) calls `appendGroup`, `truncateAfter`, `split`, `rollAfter`, `rewrite` and
 * `replace`, one at a time. Reads may come at any moment (reading/).
 *
 * A new segment is created only after the previous one is synced, so only the last segment can have a torn
 * tail. While groups are small, the last file is preallocated with zeros (the *zeros ahead*), because a sync
 * is much faster if the file size is unchanged. The zeros are truncated before the next segment is created,
 * at `close`, and by the next open.
 *
 * A truncation takes three steps. A crash at any moment leaves the old end, the new end, or the end of a
 * segment between the two.
 *
 * 1. The synced marker (format/sync-marker.ts) is lowered durably. Otherwise the next open would take the
 *    shorter log for damage.
 * 2. The later segments are removed, last one first. Each removal is synced, so that a crash leaves no gap.
 * 3. The last remaining segment is truncated and synced. Its file stays even if it then has no record,
 *    because a concurrent drop may be removing all earlier segments.
 */
import { join } from 'node:path';
import { Distribution, DURATIONS_S } from '#process/distribution';
import { slicesOf } from '#protocol/log/slices';
import { partitionPoint } from '#protocol/partition-point';
import type { LogRecord } from '#protocol/record';
import { type DropPoint, type EntryBytes, type FrameBytes, type ReadLimits, TrimmedError } from '#storage/log-store';
import {
  changeFault,
  fatalFault,
  fullFault,
  isOutOfResources,
  storageFault,
  throwChangeFault,
  unlessDamaged,
} from '#storage/storage-fault';
import type { LogPoint } from '../format/base';
import type { EncodedGroup } from '../format/frame';
import type { ScanPosition } from '../format/frame-scan';
import { spacingFor } from '../format/read-points';
import { Segment } from '../format/segment';
import type { SyncedUpTo, SyncMarker } from '../format/sync-marker';
import { Unreadable } from '../io/bad-sectors';
import { type FileSystem, type OpenDirectory, type OpenFile, withFile } from '../io/file-system';
import type { Gatherer } from '../io/gathering/gatherer';
import { openDirectory } from '../io/small-file';
import { type CoveredLog, coveredLogOf } from './covered-log';
import type { OpenSegments } from './reading/open-segments';
import type { RecordSink } from './reading/record-sinks';
import { type OnRecord, ScatteredReader, type Within } from './reading/scattered-reader';
import { SegmentReader } from './reading/segment-reader';
import { type Rewrite, rewriteFile } from './rewrite';
import { type Piece, splitSegment, TEMPORARY_SEGMENT } from './split';
import { type Between, type Pace, type SegmentFiles, type VerifiedLog, verifyFrames } from './verifier';

/**
 * Zeros are written ahead only if they have space for at least this many groups of the current size. Writing
 * the zeros is extra work, which pays off only if they serve several groups.
 */
const GROUPS_AHEAD_MIN = 8;

interface SegmentedLogOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly storeId: string;
  /** A segment of this size or more takes no further group. */
  readonly segmentBytes: number;
  /** The number of zero bytes by which the last file is extended ahead of small groups. 0 turns that off. */
  readonly aheadBytes: number;
  readonly marker: SyncMarker;
  readonly gatherer: Gatherer;
  /** The segment files that are open for reading. `close` closes them. */
  readonly openSegments: OpenSegments;
  /** The point after which the first segment begins. */
  readonly base: LogPoint;
}

export class SegmentedLog {
  /** The last segment's file, open for writing, or null until a write needs it. */
  private active: OpenFile | null = null;
  /** A lower bound for the size of the active file, including the zeros ahead. */
  private activeBytes = 0;
  private readonly files: OpenSegments;
  private readonly reader: SegmentReader;
  private readonly scattered: ScatteredReader;
  /** The truncation or rewrite that is under way, or else the last one. */
  private changing: Promise<void> = Promise.resolve();
  /** The view of this log that `verifyFrames` needs. */
  private readonly verifierView: Omit<VerifiedLog, 'withSegment'>;
  /** The last record before the first segment. Its index is 0 if nothing was dropped. */
  base: LogPoint;
  /**
   * The rename of a `replace` that is under way, or null. A read that ends meanwhile may have used positions
   * of the old file in the new one. The promise never rejects.
   */
  replacing: Promise<void> | null = null;
  /** The durations of the syncs in `appendGroup`, in seconds. */
  readonly syncs = new Distribution(DURATIONS_S);

  /** @param segments the recovered segments in ascending order. The log keeps and changes this array. */
  constructor(
    private readonly options: SegmentedLogOptions,
    private readonly segments: Segment[],
  ) {
    const { base, gatherer, openSegments: files } = options;
    this.base = base;
    this.spacePoints();
    this.verifierView = {
      has: (segment) => segments.includes(segment),
      pathOf: (segment) => files.pathOf(segment),
      waitForChangeToEnd: () => this.changing.catch(() => undefined),
    };
    const reader = new SegmentReader(files);
    this.files = files;
    this.reader = reader;
    this.scattered = new ScatteredReader({ files, reader, gatherer, segmentOf: (index) => this.segmentOf(index) });
  }

  /** A copy of the list of segments, in ascending order. */
  get all(): readonly Segment[] {
    return [...this.segments];
  }

  /**
   * The number of bytes that are still unverified, because a checkpoint let the open skip them or damage was
   * found.
   */
  get unreadBytes(): number {
    return this.segments.reduce((sum, { unread }) => sum + (unread?.offset ?? 0), 0);
  }

  /** The index of the last durable record, or of the base if no record follows it. */
  get lastIndex(): number {
    return this.segments.at(-1)?.lastIndex ?? this.base.index;
  }

  /** The running CRC-32 of the records up to `lastIndex`. */
  get running(): number {
    return this.segments.at(-1)?.running ?? this.base.running;
  }

  /** The total size of the segments, without the zeros ahead in the last one. */
  get bytes(): number {
    return this.segments.reduce((sum, { end }) => sum + end, 0);
  }

  /**
   * Resolves when the group is durable. Rejects with a `StorageError`; after `full` the log is
   * unchanged.
   * @param onWritten as in `LogStore.append`
   */
  async appendGroup(group: EncodedGroup, onWritten: () => void): Promise<void> {
    const { segment, file } = await this.writable();
    // A large group is written and synced in slices, so that a slow disk shows progress.
    const { count, sliceBytes } = slicesOf(group.bytes.length);
    for (let at = 0; at < count * sliceBytes; at += sliceBytes) {
      try {
        await this.write(file, segment.end + at, count === 1 ? group.bytes : group.bytes.subarray(at, at + sliceBytes));
      } catch (cause) {
        throw await this.undoWrite(file, segment, cause);
      }
      const syncedFrom = performance.now();
      const synced = this.fatalIfFails('the log could not be synced', () => file.sync());
      // The sync has begun, so the disk works while the caller does.
      if (count === 1) onWritten();
      await synced;
      this.syncs.observe((performance.now() - syncedFrom) / 1000);
    }
    segment.take(group);
    this.advanceMarker();
  }

  /**
   * Removes every record after `index` durably. Rejects with a `TrimmedError` if `index` is before the base,
   * and otherwise with a `StorageError`. That error is fatal, except for `full`: no space or descriptor was
   * free, and the log is unchanged.
   */
  async truncateAfter(index: number): Promise<void> {
    if (index >= this.lastIndex) return;
    if (index < this.base.index) throw new TrimmedError(index, this.base.index);
    const what = `the log could not be truncated after record ${index}`;
    // `kept` becomes the last segment. If a segment begins right after `index`, that segment is kept and
    // emptied (step 3 above). `positionBefore` then returns its start.
    const kept = this.segments.filter(({ firstIndex }) => firstIndex <= index + 1).at(-1) as Segment;
    const position =
      index < kept.firstIndex ? kept.positionBefore(index) : await this.reader.positionAfter(kept, index);
    // The folder and the file are opened before any change, so that a lack of descriptors cannot stop the
    // truncation halfway.
    await withFile(openDirectory(this.options.fileSystem, this.options.directory, what), async (folder) => {
      const file = await this.openOrFault(kept, what);
      this.changing = this.truncateTo(index, { what, kept, position, file, folder });
      await this.changing;
    });
  }

  private async truncateTo(
    index: number,
    to: {
      readonly what: string;
      readonly kept: Segment;
      readonly position: ScanPosition;
      readonly file: OpenFile;
      readonly folder: OpenDirectory;
    },
  ): Promise<void> {
    const { what, kept, position, file, folder } = to;
    const { offset, running } = position;
    try {
      await this.options.marker.lower({ index, segment: kept.firstIndex, offset, running });
    } catch (cause) {
      // A copy-on-write file system needs space to overwrite the marker. The marker may lag, so a refused
      // write leaves nothing to undo.
      await file.close();
      throw changeFault(what, cause);
    }
    await this.fatalIfFails(what, async () => {
      await this.closeActive();
      await this.removeAfter(kept, folder).finally(() => (this.active = file));
      await this.truncateSegment(kept, position);
    });
  }

  /**
   * Reads records from the index `from` on, which must be durable. Stops at the end of a segment or chunk, or
   * at the limits. Rejects with a `StorageError`, which is `damaged` for a bad frame.
   */
  async read(from: number, limits: ReadLimits): Promise<readonly LogRecord[]> {
    const segment = this.segmentOf(from);
    return this.reader.read(segment, rangeOf(segment, from, limits));
  }

  /** Reads the next few of the records at `indexes` into the sink (see `ScatteredReader.read`). */
  readScattered(indexes: readonly number[], within: Within, sink: RecordSink, onRecord: OnRecord): Promise<void> {
    return this.scattered.read(indexes, within, sink, onRecord);
  }

  /** Like `read`, but returns only the bytes of the entries, each followed by the byte `separator`. */
  async readEntries(from: number, limits: ReadLimits, separator: number): Promise<EntryBytes> {
    const segment = this.segmentOf(from);
    return this.reader.readEntries(segment, rangeOf(segment, from, limits), separator);
  }

  /** Reads a part of a durable record, without verifying it. */
  async readSlice(index: number, offset: number, length: number): Promise<Buffer> {
    return this.reader.readSlice(this.segmentOf(index), index, offset, length);
  }

  /** Like `read`, but returns the frames as they are in the file. */
  async readFrames(from: number, limits: ReadLimits): Promise<FrameBytes> {
    const segment = this.segmentOf(from);
    return this.reader.copyFrames(segment, rangeOf(segment, from, limits));
  }

  /** Returns the position after a durable record. Rejects with a `StorageError` or a `TrimmedError`. */
  async positionAfter(index: number): Promise<ScanPosition> {
    return this.reader.positionAfter(this.segmentOf(index), index);
  }

  /** A description of the durable log for a checkpoint, or null while there is no segment. */
  get covered(): CoveredLog | null {
    return this.segments.length === 0 ? null : coveredLogOf(this.segments);
  }

  /** The points up to which whole segments can be dropped: the ends of all segments but the last. */
  get dropPoints(): readonly DropPoint[] {
    let bytesAfter = this.bytes;
    return this.segments.slice(0, -1).map(({ lastIndex: index, end }) => {
      bytesAfter -= end;
      return { index, bytesAfter };
    });
  }

  /**
   * Returns the highest index after which the log still has at least `bytes`, or the base if the log is
   * smaller. The result is rounded down to a *read point*, a frame whose position is known
   * (format/read-points.ts).
   */
  indexKeeping(bytes: number): number {
    let wanted = bytes;
    for (const segment of this.segments.toReversed()) {
      if (segment.end >= wanted) return this.indexKeepingIn(segment, wanted);
      wanted -= segment.end;
    }
    return this.base.index;
  }

  private indexKeepingIn(segment: Segment, bytes: number): number {
    const position = segment.positionKeeping(bytes);
    // If the read points are too sparse here, a background search adds a point for the next call to use.
    if (segment.isFar(position.index + 1)) this.reader.approachOffset(segment, position, bytes).catch(() => undefined);
    return position.index;
  }

  /** Returns the last segment boundary at or before `index`, which a drop can make the new base. */
  baseUpTo(index: number): LogPoint {
    const before = this.segments.slice(0, -1).findLast(({ lastIndex }) => lastIndex <= index);
    return before === undefined ? this.base : { index: before.lastIndex, running: before.running };
  }

  /** The minimum distance between the read points of a segment, in bytes. */
  get pointSpacing(): number {
    return spacingFor(this.bytes);
  }

  /** Waits for any truncation or rewrite, and then returns whether the segment has left the log. */
  async isGone(segment: Segment): Promise<boolean> {
    await this.verifierView.waitForChangeToEnd();
    return !this.segments.includes(segment);
  }

  /** Verifies a part of a segment, which it reads through `files` (see `verifyFrames`). */
  verify(segment: Segment, between: Between, pace: Pace, files: SegmentFiles): Promise<boolean> {
    return verifyFrames({ ...this.verifierView, withSegment: files.withSegment.bind(files) }, segment, between, pace);
  }

  /**
   * Calls `use` with the file that this process has open for the segment, even if that file has been deleted
   * or replaced on the disk. The writer may close the file at any time, so `use` may keep it across an
   * `await` only if it runs as a task of the writer.
   */
  withOwnFile<T>(segment: Segment, use: (file: OpenFile) => Promise<T>): Promise<T> {
    return this.active !== null && segment === this.segments.at(-1)
      ? use(this.active)
      : this.files.withSegment(segment, use);
  }

  /**
   * Replaces the segment's file by a copy of the file that this process has open. That restores a file that
   * was deleted or damaged on the disk, or lets the log continue on a copy of a file with an unreadable
   * sector (rewrite.ts). Only the writer may call this.
   */
  async rewrite(segment: Segment, how: Pick<Rewrite, 'temporary' | 'keepIn'>): Promise<void> {
    const rewrite = { ...how, name: segment.name, size: segment.end, header: segment.headerFor(this.options.storeId) };
    // The lease keeps a descriptor open, so that reads can use it while no file has the segment's name.
    const lease = this.files.lease(segment);
    this.changing = this.withOwnFile(segment, (own) => rewriteFile(this.options, own, rewrite))
      .then(() => this.files.evictFileOf(segment))
      .finally(() => this.files.release(lease));
    await this.changing;
    if (segment === this.segments.at(-1)) await this.closeActive();
  }

  /**
   * Replaces a segment by `copy`, which has the same records apart from their content, and lies synced in the
   * file `TEMPORARY_SEGMENT`. The next segment must have a detached header. Rejects with a `StorageError`;
   * after `full` the log is unchanged.
   * @param onReplaced called when reads begin to use the copy
   */
  async replace(segment: Segment, copy: Segment, onReplaced: () => void): Promise<void> {
    const { fileSystem, directory } = this.options;
    const what = `${segment.name} could not be replaced`;
    await withFile(openDirectory(fileSystem, directory, what), async (folder) => {
      // Windows cannot replace an open file. Elsewhere, closing it later would free it on the event loop.
      await this.files.forget(segment);
      this.changing = fileSystem.rename(join(directory, TEMPORARY_SEGMENT), this.files.pathOf(segment)).then(() => {
        const at = this.segments.indexOf(segment);
        this.segments[at] = copy;
        this.segments[at + 1]?.follow(copy.running);
        onReplaced();
      }, throwChangeFault(what));
      this.replacing = this.changing.catch(() => undefined).finally(() => (this.replacing = null));
      await this.changing;
      await this.fatalIfFails(what, () => folder.sync());
    });
  }

  private async closeActive(): Promise<void> {
    const { active } = this;
    this.active = null;
    await active?.close();
  }

  /**
   * Moves the *piece*, the records of `piece.segment` after the position `piece.at`, into a new segment. A
   * drop can then end at that position, although it deletes only whole files (see `splitSegment`). Rejects
   * with a `StorageError`; after `full` the log is unchanged.
   *
   * @param onMoved called when the records have moved to the new file, so that reads under way can start
   * again
   */
  async split(piece: Piece, onMoved: () => void): Promise<void> {
    const { segment, at } = piece;
    const isLast = segment === this.segments.at(-1);
    if (at.index === segment.lastIndex) return this.rollAfter(at.index);
    await splitSegment(this.options, piece, async (next) => {
      this.segments.splice(this.segments.indexOf(segment) + 1, 0, next);
      segment.endAt(at);
      onMoved();
      if (!isLast) return;
      this.advanceMarker();
      await this.closeActive();
    });
  }

  /** Begins a new segment if the last one ends with this record. Rejects with a `StorageError`. */
  async rollAfter(index: number): Promise<void> {
    if (index === this.lastIndex && this.segments.at(-1)?.isEmpty === false) await this.addSegment();
  }

  /**
   * Drops the segments up to `base`, which must already be saved durably. They leave the log at once, and
   * their files are removed afterwards, so a read under way may fail with ENOENT. After a crash, the next
   * open removes the remaining files. Rejects with a `StorageError`.
   */
  async beginAfter(base: LogPoint): Promise<void> {
    this.base = base;
    const count = this.segments.filter(({ firstIndex }) => firstIndex <= base.index).length;
    const dropped = this.segments.splice(0, count);
    await this.fatalIfFails(`the log up to record ${base.index} could not be removed`, async () => {
      for (const segment of dropped) await this.remove(segment);
    });
  }

  async close(): Promise<void> {
    await this.files.close();
    await unlessDamaged(this.truncateAhead());
    await this.active?.close();
    await this.options.marker.close();
  }

  /**
   * Returns the segment and the open file for the next group. Adds a segment if there is none or the last is
   * full.
   */
  private async writable(): Promise<{ segment: Segment; file: OpenFile }> {
    const last = this.segments.at(-1);
    if (last === undefined || (last.end >= this.options.segmentBytes && !last.isEmpty)) return this.addSegment();
    if (this.active === null) {
      this.active = await this.openOrFault(last, 'the log could not be opened for writing');
      this.activeBytes = last.end;
    }
    return { segment: last, file: this.active };
  }

  /**
   * Writes the bytes at `start`. If a small group extends the file, zeros are written after it in the same
   * call, unless the disk has no space for them.
   */
  private async write(file: OpenFile, start: number, bytes: Buffer): Promise<void> {
    const end = start + bytes.length;
    const ahead = Math.min(this.options.aheadBytes, this.options.segmentBytes - end);
    if (end > this.activeBytes && bytes.length * GROUPS_AHEAD_MIN <= ahead) {
      try {
        const extended = Buffer.alloc(bytes.length + ahead);
        extended.set(bytes);
        await file.write(extended, start);
        this.activeBytes = end + ahead;
        return;
      } catch (cause) {
        if (!isOutOfResources(cause)) throw cause;
        await file.truncate(start);
        this.activeBytes = start;
      }
    }
    await file.write(bytes, start);
    this.activeBytes = Math.max(this.activeBytes, end);
  }

  /** Truncates the last segment's file to the end of its frames. */
  private async truncateAhead(): Promise<void> {
    const last = this.segments.at(-1);
    if (this.active === null || last === undefined || this.activeBytes <= last.end) return;
    await this.active.truncate(last.end);
    this.activeBytes = last.end;
  }

  private async addSegment(): Promise<{ segment: Segment; file: OpenFile }> {
    const { fileSystem, directory } = this.options;
    return withFile(openDirectory(fileSystem, directory, 'the log was not extended'), (folder) =>
      this.addSegmentIn(folder),
    );
  }

  private async addSegmentIn(folder: OpenDirectory): Promise<{ segment: Segment; file: OpenFile }> {
    const { storeId } = this.options;
    // The old segment must end durably with its last frame first. The next open accepts trailing zeros only
    // in the last segment, and would take them for damage in any other.
    await this.fatalIfFails('a full segment could not be truncated to its last record', async () => {
      await this.truncateAhead();
      await this.active?.sync();
    });
    const segment = new Segment({ firstIndex: this.lastIndex + 1, running: this.running });
    const file = await this.createSegment(segment, segment.headerFor(storeId), folder);
    await this.fatalIfFails('a new segment could not be made durable', async () => {
      await file.sync();
      await folder.sync();
      await this.closeActive();
    });
    this.active = file;
    this.activeBytes = segment.end;
    this.segments.push(segment);
    this.spacePoints();
    return { segment, file };
  }

  /** Adjusts the distance between read points to the size of the log, which limits their memory. */
  private spacePoints(): void {
    const spacing = this.pointSpacing;
    for (const segment of this.segments) segment.setSpacing(spacing);
  }

  /** Creates the segment's file and writes its header. If the disk is full, it removes the file again. */
  private async createSegment(segment: Segment, header: Buffer, folder: OpenDirectory): Promise<OpenFile> {
    const { fileSystem, directory } = this.options;
    let file: OpenFile | null = null;
    try {
      file = await fileSystem.open(this.files.pathOf(segment), 'create');
      await file.write(header, 0);
      return file;
    } catch (cause) {
      if (!isOutOfResources(cause)) throw fatalFault('a new segment could not be created', cause);
      const created = file;
      await this.fatalIfFails('a new segment could not be removed after the disk filled up', async () => {
        if (created === null) return;
        await created.close();
        await fileSystem.remove(join(directory, segment.name));
        await folder.sync();
      });
      throw fullFault('the log was not extended', cause);
    }
  }

  /**
   * Handles a failed write, and resolves with the error to throw. After a full disk or an unreadable sector,
   * it truncates whatever part of the group has reached the file. Any other failure is fatal.
   *
   * `Unreadable` means that the write was refused, because it would have destroyed bytes that may become
   * readable again. That error is passed on unchanged, so that the store can continue on a copy of the file
   * (io/bad-sectors.ts).
   */
  private async undoWrite(file: OpenFile, segment: Segment, cause: unknown): Promise<Error> {
    if (!isOutOfResources(cause) && !(cause instanceof Unreadable))
      return fatalFault('the log could not be written', cause);
    try {
      await file.truncate(segment.end);
      await file.sync();
      this.activeBytes = segment.end;
    } catch (undoCause) {
      return fatalFault('a partial write could not be rolled back after the disk filled up', undoCause);
    }
    return cause instanceof Unreadable ? cause : fullFault('the log was not extended', cause);
  }

  /**
   * Moves the synced marker, which tells the next open how far the log was synced, to the end of the log. It
   * does not wait for that write.
   */
  advanceMarker(): void {
    const segment = this.segments.at(-1);
    if (segment !== undefined) this.options.marker.advance(syncedEndOf(segment));
  }

  /** Moves the marker to the end of the log durably, so that the file keeps no earlier position or CRC. */
  async syncMarker(): Promise<void> {
    const segment = this.segments.at(-1);
    if (segment !== undefined) await this.options.marker.lower(syncedEndOf(segment));
  }

  private async removeAfter(kept: Segment, folder: OpenDirectory): Promise<void> {
    for (let last = this.segments.at(-1); last !== undefined && last !== kept; last = this.segments.at(-1)) {
      await this.remove(last);
      await folder.sync();
      this.segments.pop();
    }
  }

  private async remove(segment: Segment): Promise<void> {
    await this.files.forget(segment);
    await this.options.fileSystem.remove(this.files.pathOf(segment));
  }

  private async truncateSegment(kept: Segment, position: ScanPosition): Promise<void> {
    try {
      await this.active?.truncate(position.offset);
      await this.active?.sync();
    } finally {
      // This runs after a failure too, so that the scrub does not take the shorter file for damage.
      this.activeBytes = position.offset;
      kept.endAt(position);
    }
  }

  /** Returns the segment that holds a durable record. Throws a `TrimmedError` if the record was dropped. */
  segmentOf(index: number): Segment {
    if (index <= this.base.index) throw new TrimmedError(index, this.base.index);
    const { segments } = this;
    const segment =
      segments[partitionPoint(0, segments.length, (at) => (segments[at] as Segment).firstIndex <= index) - 1];
    if (segment === undefined || index > segment.lastIndex) {
      throw new Error(`record ${index} is not in the log, which ends at ${this.lastIndex}`);
    }
    return segment;
  }

  /** Opens a segment for writing. Rejects with a `StorageError`, which is `full` if no descriptor is free. */
  private async openOrFault(segment: Segment, what: string): Promise<OpenFile> {
    try {
      return await this.options.fileSystem.open(this.files.pathOf(segment), 'write');
    } catch (cause) {
      throw storageFault(what, cause);
    }
  }

  private async fatalIfFails<T>(what: string, operation: () => Promise<T>): Promise<T> {
    try {
      return await operation();
    } catch (cause) {
      throw fatalFault(what, cause);
    }
  }
}

function syncedEndOf({ lastIndex: index, firstIndex: segment, end: offset, running }: Segment): SyncedUpTo {
  return { index, segment, offset, running };
}

function rangeOf({ lastIndex }: Segment, from: number, { to, maxBytes, maxRecords, allocate }: ReadLimits) {
  return { from, last: Math.min(to, lastIndex, from + maxRecords - 1), maxBytes, allocate };
}
