/**
 * Scans the segments of a closed store, and classifies their bytes as records, holes (damage-policy.ts), a
 * torn write or a fault. The scan changes no file.
 *
 * The open, the survey before a repair and `rlog inspect` all use this scan, so that they agree. It builds
 * the log's outline as it goes. Only control records are parsed for that, because an entry's frame header has
 * all that the outline needs.
 *
 * A *frame* is a record with its header. A field named `running` is the CRC-32 of all records up to that
 * point.
 */
import { join } from 'node:path';
import type { LogOutline } from '#protocol/log/outline';
import { decodeRecord, UnknownControlError } from '#protocol/record';
import { laterVersionFault, unlessDamaged } from '#storage/storage-fault';
import type { LogPoint } from '../format/base';
import type { StoreLocation } from '../format/files';
import { FRAME_HEADER_BYTES, Frame, FrameKind, readFrameHeader } from '../format/frame';
import { headerFault, type ScanEnd, type ScanPosition, scanBuffer, scanFile } from '../format/frame-scan';
import type { FoundFrame } from '../format/frame-search';
import { spacingFor } from '../format/read-points';
import { decodeSegmentHeader, firstIndexOf, SEGMENT_HEADER_BYTES, Segment, startFault } from '../format/segment';
import type { SyncedUpTo } from '../format/sync-marker';
import { hasUnwrittenSector, judgeTail } from '../format/tail-verdict';
import { type OpenFile, readRange, withFile } from '../io/file-system';
import { bridgeHole, type KnownControls } from './controls';
import { isHole } from './damage-policy';
import { type DamagedRange, type FramesEnd, findDamagedRanges, seqBefore } from './damaged-ranges';

/**
 * The progress of a scan. `records` is the last index that it has reached, and `bytes` is its position within
 * the total size of the segment files.
 */
export interface ScanProgress {
  readonly records: number;
  readonly bytes: number;
  readonly bytesTotal: number;
}

export interface LogFault {
  /**
   * A fault of the kind `records` always ends the scan. `onFault` may let the scan continue after the others:
   *
   * - `damaged-header`: a segment's header cannot be decoded.
   * - `wrong-header`: a segment's header is intact, but names another store or does not follow the previous
   *   record.
   * - `marker`: a record's checksum contradicts the synced marker.
   */
  readonly kind: 'records' | 'damaged-header' | 'wrong-header' | 'marker';
  readonly file: string;
  /** The offset of the first bad byte, or null if the fault concerns the whole file. */
  readonly offset: number | null;
  /** The index of the record that should be there. */
  readonly record: number;
  readonly what: string;
}

export interface ScanParams extends StoreLocation {
  /** The size of each segment file by its name, in ascending order, as `segmentSizes` returns it. */
  readonly sizes: ReadonlyMap<string, number>;
  /** The point after which the log begins. The records up to it were dropped. */
  readonly base: LogPoint;
  /** The outline up to the base, or up to the end of `covered`. The scan extends it. */
  readonly outline: LogOutline;
  /** The segments that a checkpoint covers. The scan resumes at the covered end of the last one. */
  readonly covered?: readonly Segment[];
  /** The store id that the segment headers must have. If it is null, the first intact header decides. */
  readonly storeId: string | null;
  /** The *synced marker*, which says how far the log is known to be durable (format/sync-marker.ts). */
  readonly synced: SyncedUpTo;
  /**
   * The saved commit index. A bad frame up to this index is never taken for a torn write, even if the synced
   * marker has not reached that frame.
   */
  readonly commit: number;
  /** The saved control records. Without them, the scan treats no damage as a hole. */
  readonly controls?: KnownControls;
  /**
   * Receives each record after it was added to the outline. If the callback throws, that record is a fault.
   */
  readonly onFrame: (frame: Frame, segment: Segment) => void;
  readonly onHole?: (hole: DamagedRange, segment: Segment) => void;
  /** Receives each fault, and returns whether the scan should continue (see `LogFault.kind`). */
  readonly onFault: (fault: LogFault) => boolean;
  /** A callback that the scan awaits after each chunk of up to a few MiB. */
  readonly onChunk: (progress: ScanProgress) => Promise<void>;
}

/**
 * The expected end of a segment. `seq` is the seq of the last entry up to there, if a frame header reveals
 * it.
 */
type SegmentEnd = FramesEnd & { readonly seq?: number | undefined };

/** The chunk size after a hole. It is small, because the scan starts a new read after each hole. */
const RESUMED_CHUNK_BYTES = 64 * 1024;

/** Returns the size of each segment file after the base, by name and in ascending order. */
export async function segmentSizes(location: StoreLocation, baseIndex: number): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  for (const name of (await location.fileSystem.list(location.directory)).toSorted())
    if ((firstIndexOf(name) ?? 0) > baseIndex)
      sizes.set(name, await withFileNamed(location, name, (file) => file.size()));
  return sizes;
}

export class LogScan {
  /** The segments found so far. Each ends with its last intact record or hole. */
  readonly segments: Segment[];
  /** The holes, in ascending order. */
  readonly holes: DamagedRange[] = [];
  /** The store ids in the intact segment headers. */
  readonly storeIds = new Set<string>();
  readonly bytesTotal: number;
  /** The size of the torn write at the end of the log, or 0 if there is none. */
  tornBytes = 0;
  /** The total size of the files before the one that is being scanned. */
  private bytesBefore = 0;
  /**
   * The result of the last search for damaged ranges, kept so that one search serves all holes of a segment.
   */
  private ranges: readonly DamagedRange[] = [];

  constructor(private readonly params: ScanParams) {
    this.segments = [...(params.covered ?? [])];
    this.bytesTotal = [...params.sizes.values()].reduce((sum, size) => sum + size, 0);
  }

  /** Runs the scan. Rejects with a system error, or with a `StorageError` `unknown-format`. */
  async run(): Promise<this> {
    const files = [...this.params.sizes];
    for (const [at, [name, size]] of files.entries()) {
      const nextName = files[at + 1]?.[0];
      const scan = async (file: OpenFile): Promise<boolean> => {
        const segment = this.segments[at] ?? (await this.addSegment(file, name, size, nextName));
        return segment !== null && this.scanFrames(file, segment, Math.max(size, segment.end), nextName);
      };
      const isCovered = at < this.segments.length - 1;
      if (!isCovered && !(await withFileNamed(this.params, name, scan))) break;
      this.bytesBefore += size;
    }
    return this;
  }

  /**
   * Checks the name and header of a segment file, and adds the segment. Resolves with null if a fault ends
   * the scan. The scan can do without the header, because the file name and the preceding records hold the
   * same information.
   */
  private async addSegment(file: OpenFile, name: string, size: number, nextName?: string): Promise<Segment | null> {
    const { base, outline, synced, commit, storeId } = this.params;
    const { lastIndex } = outline;
    const { running } = this.segments.at(-1) ?? base;
    const segment = new Segment({ firstIndex: lastIndex + 1, running }, spacingFor(this.bytesTotal));
    if (name !== segment.name) {
      this.reportFault('records', name, null, `it should begin with record ${lastIndex + 1}: a segment is missing`);
      return null;
    }
    const header = await readRange(file, 0, SEGMENT_HEADER_BYTES);
    const start = decodeSegmentHeader(header);
    segment.lacksHeader = start === null;
    segment.isDetached = start?.isDetached === true;
    if (start === null) {
      // A crash during the creation of the last segment leaves a short or unwritten header. That is a torn
      // write, unless the segment should hold synced or committed records.
      const isUnwritten = size < header.length || (size === header.length && hasUnwrittenSector(header, 0));
      const shouldHoldRecords = Math.max(synced.index, commit) > lastIndex;
      if (isUnwritten && nextName === undefined && !shouldHoldRecords) this.tornBytes = size;
      else if (!this.reportFault('damaged-header', name, 0, headerFault(header, 0))) return null;
    } else {
      // `add` returns the set, whose first element is the id in the first intact header.
      const [firstId = ''] = this.storeIds.add(start.storeId);
      const fault = startFault(start, { storeId: storeId ?? firstId, lastIndex, running });
      if (fault !== null && !this.reportFault('wrong-header', name, 0, `it ${fault}`)) return null;
    }
    this.segments.push(segment);
    return segment;
  }

  /** Reads the frames after the end of `segment`. Resolves with false when a fault ends the scan. */
  private async scanFrames(file: OpenFile, segment: Segment, size: number, nextName?: string): Promise<boolean> {
    const { outline, onChunk, onHole } = this.params;
    const { bytesBefore, bytesTotal } = this;
    const visit = (frame: Frame): boolean => this.takeFrame(frame, segment);
    const report = (at: number) => onChunk({ records: outline.lastIndex, bytes: bytesBefore + at, bytesTotal });
    let end = await scanFile(file, segment.endPosition, size, visit, report);
    // The scan has stopped at a damaged frame (`bad`), or at one that seems to reach past the end of the file
    // (`short`). The latter may be a hole too: its header may come from a sector that the disk has written to
    // the wrong place.
    while (end.stop === 'bad' || end.stop === 'short') {
      const hole = await this.skipHole(file, end, await this.endOf(segment, size, nextName));
      if (hole === null) break;
      segment.addPoint(hole.after);
      onHole?.(hole, segment);
      end = await scanFile(file, hole.after, size, visit, report, RESUMED_CHUNK_BYTES);
    }
    // `takeFrame` has stopped the scan at a fault, which it has already reported.
    if (end.stop === 'enough') return false;
    segment.endAt(end);
    // Only the last segment can end with a torn write or with unused space.
    if (end.stop === 'end' || (nextName === undefined && (await this.isUnfinished(file, end, size)))) return true;
    return this.reportFault('records', segment.name, end.offset, end.fault || 'the file ends inside it');
  }

  /**
   * Adds a frame's record to the outline and passes it to `onFrame`. Returns false if a fault ends the scan.
   */
  private takeFrame(frame: Frame, segment: Segment): boolean {
    const { directory, outline, synced, onFrame } = this.params;
    const { index, epoch, seq, kind, offset } = frame;
    const contradictsMarker = index === synced.index && frame.running !== synced.running;
    if (
      contradictsMarker &&
      !this.reportFault('marker', segment.name, offset, 'it is not the one that was made durable')
    )
      return false;
    try {
      const control = kind === FrameKind.control ? decodeRecord(index, frame.bytes).control : null;
      outline.append({ index, epoch, seq, control });
      onFrame(frame, segment);
    } catch (cause) {
      const what = cause instanceof Error ? cause.message : String(cause);
      if (cause instanceof UnknownControlError) throw laterVersionFault(`${directory}: ${what}`, cause);
      outline.truncateAfter(index - 1);
      return this.reportFault('records', segment.name, offset, what);
    }
    segment.noteFrame(frame);
    return true;
  }

  /**
   * Extends the outline across the damage that follows `before`, and returns the hole. If that damage does
   * not qualify as a hole, it returns null and leaves the outline unchanged.
   */
  private async skipHole(file: OpenFile, before: ScanPosition, end: SegmentEnd): Promise<DamagedRange | null> {
    const { outline, commit, controls } = this.params;
    // Only committed records can form a hole. The outline also needs the control records inside the hole,
    // which `bridgeHole` takes from their saved copies.
    if (controls === undefined || before.index >= commit) return null;
    const isHere = (each: DamagedRange): boolean => each.before.index === before.index;
    if (!this.ranges.some(isHere)) this.ranges = await findDamagedRanges(file, before, end);
    const range = this.ranges.find(isHere);
    if (range === undefined || !isHole(range, { commit, otherHoles: this.holes.length })) return null;
    const { after, header } = range;
    // `header` is the first intact frame header after the damage, or null if the damage reaches `end`.
    const seq = header === null ? end.seq : seqAtHoleEnd(after.index, header);
    if (!bridgeHole(outline, { index: after.index, seq }, controls)) {
      outline.truncateAfter(before.index);
      return null;
    }
    this.holes.push(range);
    return range;
  }

  /**
   * Returns where a segment should end, according to the start of the next segment or else the synced marker.
   */
  private async endOf({ firstIndex }: Segment, size: number, nextName?: string): Promise<SegmentEnd> {
    const { synced, outline } = this.params;
    // The marker helps only if it points into the part of this file that is yet to be scanned.
    const isMarkerAhead = synced.segment === firstIndex && synced.index > outline.lastIndex && synced.offset <= size;
    if (nextName === undefined) return isMarkerAhead ? synced : { index: Number.POSITIVE_INFINITY, offset: size };
    const length = SEGMENT_HEADER_BYTES + FRAME_HEADER_BYTES;
    const bytes = await withFileNamed(this.params, nextName, (file) => readRange(file, 0, length));
    const index = (firstIndexOf(nextName) as number) - 1;
    const start = decodeSegmentHeader(bytes);
    const frame = new Frame();
    const isNextHeaderValid = start?.firstIndex === index + 1;
    if (!isNextHeaderValid) return isMarkerAhead && synced.index === index ? synced : { index, offset: size };
    const isInPlace = readFrameHeader(bytes, SEGMENT_HEADER_BYTES, frame) && frame.index === index + 1;
    return {
      index,
      offset: size,
      running: start.isDetached ? undefined : start.running,
      seq: isInPlace ? seqBefore(frame) : undefined,
    };
  }

  /**
   * Returns whether the last good frame is followed by a torn write or unused space, as opposed to damage.
   */
  private async isUnfinished(file: OpenFile, end: ScanEnd, size: number): Promise<boolean> {
    const { synced, commit } = this.params;
    const bytes = await unlessDamaged(readRange(file, end.offset, size - end.offset, 'strict'));
    // A read error may have ended the scan. If the error persists, `bytes` is null. If it was transient, the
    // frame now reads intact, and `scanBuffer` stops after it with `enough`. In both cases the bytes may be
    // records, so they must not be truncated.
    if (bytes === null || scanBuffer(bytes, end, () => false).stop === 'enough') return false;
    const verdict = judgeTail({ bytes, offset: end.offset, index: end.index + 1, syncedIndex: synced.index });
    if (verdict === 'damaged' || (verdict === 'torn' && end.index < commit)) return false;
    if (verdict === 'torn') this.tornBytes = bytes.length;
    return true;
  }

  /** Reports a fault at the next record, and returns whether the scan continues. */
  private reportFault(kind: LogFault['kind'], file: string, offset: number | null, what: string): boolean {
    const { outline, onFault } = this.params;
    return onFault({ kind, file, offset, record: outline.lastIndex + 1, what }) && kind !== 'records';
  }
}

/** Returns the seq of the last entry up to `lastIndex`, from the header of that record or of the next one. */
function seqAtHoleEnd(lastIndex: number, header: FoundFrame): number {
  return header.index === lastIndex ? header.seq : seqBefore(header);
}

function withFileNamed<T>(location: StoreLocation, name: string, read: (file: OpenFile) => Promise<T>): Promise<T> {
  return withFile(location.fileSystem.open(join(location.directory, name), 'read'), read);
}
