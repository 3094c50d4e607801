/**
 * Appends to, reads and truncates the segment files as one log. It knows files and bytes, but no hard state,
 * queues or ids.
 *
 * One writer calls `appendGroup`, `truncateAfter` and `split`, never two at once. Reads may come at any
 * moment (reading/segment-reader.ts, reading/scattered-reader.ts).
 *
 * A segment is made for the first group that needs it, and only after the last group of the segment before
 * was synced; so only the last segment can have a torn tail. While groups are small the last file is extended
 * ahead with zeros, because a sync that has no new file size to make durable takes a fraction of the time.
 * The zeros are truncated before the next segment is made, at `close`, and by the next open.
 *
 * A truncation works in this order, so that a crash at any moment leaves the old end, the new end
 * or a prefix in between that ends with a whole segment: the synced marker is lowered durably;
 * segments are removed from the last one down, each removal synced before the next; the remaining
 * one is truncated and synced. A segment that begins at the new end stays, empty: the segments
 * before it may be on their way out.
 */
import { join } from 'node:path';
import { Distribution, DURATIONS_S } from '#process/distribution';
import { slicesOf } from '#protocol/log/slices';
import { partitionPoint } from '#protocol/partition-point';
import type { LogRecord } from '#protocol/record';
import { type DropPoint, type EntryBytes, type FrameBytes, type ReadLimits, TrimmedError } from '#storage/log-store';
import { fatalFault, fullFault, isOutOfResources, storageFault, unlessDamaged } from '#storage/storage-fault';
import type { LogPoint } from '../format/base';
import type { EncodedGroup } from '../format/frame';
import type { ScanPosition } from '../format/frame-scan';
import { spacingFor } from '../format/read-points';
import { Segment } from '../format/segment';
import type { SyncMarker } from '../format/sync-marker';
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
import { type Piece, splitSegment } from './split';
import { type Between, type Pace, type SegmentFiles, type VerifiedLog, verifyFrames } from './verifier';

/**
 * A group is small when it is at most this fraction of what the file is extended by: the zeros are
 * written in addition, so they must serve several groups.
 */
const SMALL_SHARE = 8;

interface SegmentedLogOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly storeId: string;
  /** A segment of this size or more takes no further group. */
  readonly segmentBytes: number;
  /** By how much the file of the last segment is extended ahead of small groups; 0 for never. */
  readonly aheadBytes: number;
  readonly marker: SyncMarker;
  readonly gatherer: Gatherer;
  /** Closed by `close`. */
  readonly openSegments: OpenSegments;
  /** Where the first segment begins. */
  readonly base: LogPoint;
}

/** The durable log of a store. Positions are indexes; `running` is a CRC-32. */
export class SegmentedLog {
  /** The last segment's file, open for writing; null until it is needed. */
  private active: OpenFile | null = null;
  /** Size of that file, at least. */
  private activeBytes = 0;
  private readonly files: OpenSegments;
  private readonly reader: SegmentReader;
  private readonly scattered: ScatteredReader;
  /** The truncation or rewrite under way, or the last one. */
  private truncating: Promise<void> = Promise.resolve();
  private readonly verified: Omit<VerifiedLog, 'withSegment'>;
  /** Where the log begins: every segment is after it. */
  base: LogPoint;
  /** Durations of the syncs of groups, in seconds. */
  readonly syncs = new Distribution(DURATIONS_S);

  /** @param segments as recovered, ascending; taken over */
  constructor(
    private readonly options: SegmentedLogOptions,
    private readonly segments: Segment[],
  ) {
    const { base, gatherer, openSegments: files } = options;
    this.base = base;
    this.spacePoints();
    this.verified = {
      has: (segment) => segments.includes(segment),
      pathOf: (segment) => files.pathOf(segment),
      truncationEnds: () => this.truncating.catch(() => undefined),
    };
    const reader = new SegmentReader(files);
    this.files = files;
    this.reader = reader;
    this.scattered = new ScatteredReader({ files, reader, gatherer, segmentOf: (index) => this.segmentOf(index) });
  }

  /** Ascending; a copy. */
  get all(): readonly Segment[] {
    return [...this.segments];
  }

  /** Bytes that a checkpoint covers, and that were not verified since the open. */
  get unreadBytes(): number {
    return this.segments.reduce((sum, { unread }) => sum + (unread?.offset ?? 0), 0);
  }

  /** Last durable record; 0 for none. */
  get lastIndex(): number {
    return this.segments.at(-1)?.lastIndex ?? this.base.index;
  }

  /** Running CRC-32 of the records up to `lastIndex`. */
  get running(): number {
    return this.segments.at(-1)?.running ?? this.base.running;
  }

  /** Bytes of all segments, without the zeros ahead of the last one. */
  get bytes(): number {
    return this.segments.reduce((sum, { end }) => sum + end, 0);
  }

  /**
   * Resolves when the group is durable. Rejects with a `StorageError`; after `full` the log is
   * unchanged.
   */
  async appendGroup(group: EncodedGroup): Promise<void> {
    const { segment, file } = await this.writable();
    const { count, sliceBytes } = slicesOf(group.bytes.length);
    for (let at = 0; at < count * sliceBytes; at += sliceBytes) {
      try {
        await this.write(file, segment.end + at, count === 1 ? group.bytes : group.bytes.subarray(at, at + sliceBytes));
      } catch (cause) {
        throw await this.undoWrite(file, segment, cause);
      }
      const syncedFrom = performance.now();
      await this.fatalIfFails('the log could not be synced', () => file.sync());
      this.syncs.observe((performance.now() - syncedFrom) / 1000);
    }
    segment.take(group);
    this.advanceMarker();
  }

  /**
   * Removes every record after `index` durably. Rejects with a `StorageError`: `full` when no
   * descriptor is free, and the log is unchanged; otherwise a fatal one.
   */
  async truncateAfter(index: number): Promise<void> {
    if (index >= this.lastIndex) return;
    if (index < this.base.index) throw new TrimmedError(index, this.base.index);
    const what = `the log could not be truncated after record ${index}`;
    const kept = this.segments.filter(({ firstIndex }) => firstIndex <= index + 1).at(-1) as Segment;
    const position =
      index < kept.firstIndex ? kept.positionBefore(index) : await this.reader.positionBehind(kept, index);
    await withFile(openDirectory(this.options.fileSystem, this.options.directory, what), async (folder) => {
      const file = await this.openOrFault(kept, what);
      this.truncating = this.fatalIfFails(what, () => this.truncateTo(index, { kept, position, file, folder }));
      await this.truncating;
    });
  }

  private async truncateTo(
    index: number,
    to: {
      readonly kept: Segment;
      readonly position: ScanPosition;
      readonly file: OpenFile;
      readonly folder: OpenDirectory;
    },
  ): Promise<void> {
    const { kept, position, file, folder } = to;
    await this.options.marker.lower({
      index,
      segment: kept.firstIndex,
      offset: position.offset,
      running: position.running,
    });
    await this.closeActive();
    await this.removeAfter(kept, folder).finally(() => (this.active = file));
    await this.truncateSegment(kept, position);
  }

  /**
   * Records from index `from` on, which must be durable. Stops at the end of a segment, of a chunk,
   * or at the limits. Rejects with a `StorageError` `damaged`.
   */
  async read(from: number, limits: ReadLimits): Promise<readonly LogRecord[]> {
    const segment = this.segmentOf(from);
    return this.reader.read(segment, rangeOf(segment, from, limits));
  }

  /** As `ScatteredReader.read`. */
  readScattered(indexes: readonly number[], within: Within, sink: RecordSink, onRecord: OnRecord): Promise<void> {
    return this.scattered.read(indexes, within, sink, onRecord);
  }

  /** Like `read`, but only the bytes of the entries, with `separator` behind each. */
  async readEntries(from: number, limits: ReadLimits, separator: number): Promise<EntryBytes> {
    const segment = this.segmentOf(from);
    return this.reader.readEntries(segment, rangeOf(segment, from, limits), separator);
  }

  /** Like `read`, but the frames as they are in the file. */
  async readFrames(from: number, limits: ReadLimits): Promise<FrameBytes> {
    const segment = this.segmentOf(from);
    return this.reader.copyFrames(segment, rangeOf(segment, from, limits));
  }

  /** The record must be durable. Rejects with a `StorageError` `damaged`, or a `TrimmedError`. */
  async positionBehind(index: number): Promise<ScanPosition> {
    return this.reader.positionBehind(this.segmentOf(index), index);
  }

  /** The log as it is durable now, for a checkpoint; null while it has no record. */
  get covered(): CoveredLog | null {
    return this.segments.length === 0 ? null : coveredLogOf(this.segments);
  }

  /** The ends of all segments but the last one. */
  get dropPoints(): readonly DropPoint[] {
    let bytesAfter = this.bytes;
    return this.segments.slice(0, -1).map(({ lastIndex: index, end }) => {
      bytesAfter -= end;
      return { index, bytesAfter };
    });
  }

  /** The last record after which the log has at least `bytes`, to within a read point. */
  indexKeeping(bytes: number): number {
    let wanted = bytes;
    for (const segment of this.segments.toReversed()) {
      if (segment.end >= wanted) return this.indexKeepingIn(segment, wanted);
      wanted -= segment.end;
    }
    return this.base.index;
  }

  /** Where read points are missing, it looks for one for the next call. */
  private indexKeepingIn(segment: Segment, bytes: number): number {
    const position = segment.positionKeeping(bytes);
    if (segment.isFar(position.index + 1)) this.reader.approachOffset(segment, position, bytes).catch(() => undefined);
    return position.index;
  }

  /** The last point up to `index` from which the log could begin, which is where a segment does. */
  baseUpTo(index: number): LogPoint {
    const before = this.segments.slice(0, -1).findLast(({ lastIndex }) => lastIndex <= index);
    return before === undefined ? this.base : { index: before.lastIndex, running: before.running };
  }

  /** Whether the segment was dropped or truncated away, once no truncation or rewrite is under way. */
  async isGone(segment: Segment): Promise<boolean> {
    await this.verified.truncationEnds();
    return !this.segments.includes(segment);
  }

  /** As `verifyFrames`. */
  verify(segment: Segment, between: Between, pace: Pace, files: SegmentFiles): Promise<boolean> {
    return verifyFrames({ ...this.verified, withSegment: files.withSegment.bind(files) }, segment, between, pace);
  }

  /** The file that this process writes or reads, which may have lost its name. Only the writer may keep it across a turn. */
  withOwnFile<T>(segment: Segment, use: (file: OpenFile) => Promise<T>): Promise<T> {
    return this.active !== null && segment === this.segments.at(-1)
      ? use(this.active)
      : this.files.withSegment(segment, use);
  }

  /** As `rewriteFile`, from the file that this process has open. Only the writer may call it. */
  async rewrite(segment: Segment, how: Pick<Rewrite, 'temporary' | 'keepIn'>): Promise<void> {
    const rewrite = { ...how, name: segment.name, size: segment.end, header: segment.headerFor(this.options.storeId) };
    // Reads share this descriptor while the name is missing.
    const lease = this.files.lease(segment);
    this.truncating = this.withOwnFile(segment, (own) => rewriteFile(this.options, own, rewrite))
      .then(() => this.files.reopen(segment))
      .finally(() => this.files.release(lease));
    await this.truncating;
    if (segment === this.segments.at(-1)) await this.closeActive();
  }

  private async closeActive(): Promise<void> {
    const { active } = this;
    this.active = null;
    await active?.close();
  }

  /**
   * As `splitSegment`.
   * @param onMoved called when records have changed their file, so that reads under way start again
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

  /** Begins a new segment, if the last one ends with this record. Rejects like `split`. */
  async rollAfter(index: number): Promise<void> {
    if (index === this.lastIndex && this.segments.at(-1)?.isEmpty === false) await this.addSegment();
  }

  /**
   * Forgets the segments up to `base`, which is durable, at once, and then removes their files. A
   * read under way may fail with ENOENT. Rejects with a `StorageError`.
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
   * Writes a small group at the end of the file with zeros after it, unless the disk has no space for them.
   */
  private async write(file: OpenFile, start: number, bytes: Buffer): Promise<void> {
    const end = start + bytes.length;
    const ahead = Math.min(this.options.aheadBytes, this.options.segmentBytes - end);
    if (end > this.activeBytes && bytes.length * SMALL_SHARE <= ahead) {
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

  private spacePoints(): void {
    const spacing = spacingFor(this.bytes);
    for (const segment of this.segments) segment.space(spacing);
  }

  /** Makes the file. When the disk is full it is removed again. */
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

  /** Takes back a write that may be partly in the file; resolves with the fault to report. */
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

  advanceMarker(): void {
    const segment = this.segments.at(-1);
    if (segment === undefined) return;
    const { lastIndex: index, firstIndex, end: offset, running } = segment;
    this.options.marker.advance({ index, segment: firstIndex, offset, running });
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
      // After a failure too, so that the scrub does not take the shorter file for damage.
      this.activeBytes = position.offset;
      kept.endAt(position);
    }
  }

  /** Throws a `TrimmedError` for a record that was dropped. */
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

  /** For writing. Rejects with a `StorageError`, `full` when no descriptor is free. */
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

function rangeOf({ lastIndex }: Segment, from: number, { to, maxBytes, maxRecords, allocate }: ReadLimits) {
  return { from, last: Math.min(to, lastIndex, from + maxRecords - 1), maxBytes, allocate };
}
