/**
 * Scans the segments of a closed store, and decides what is a record, a hole, a torn write or a fault.
 * The open, the survey of a repair and `rlog inspect` share it, so they agree. It changes no file.
 * Entries are not parsed, because the frame has what the outline needs; only control records are.
 */
import { join } from 'node:path';
import type { LogOutline } from '#protocol/log/outline';
import { decodeRecord, UnknownControlError } from '#protocol/record';
import { laterVersionFault, unlessDamaged } from '#storage/storage-fault';
import type { LogPoint } from '../format/base';
import type { StoreLocation } from '../format/files';
import { FRAME_HEADER_BYTES, Frame, FrameKind, readFrameHeader } from '../format/frame';
import { headerFault, type ScanEnd, type ScanPosition, scanBuffer, scanFile } from '../format/frame-scan';
import { spacingFor } from '../format/read-points';
import { decodeSegmentHeader, firstIndexOf, SEGMENT_HEADER_BYTES, Segment, startFault } from '../format/segment';
import type { SyncedUpTo } from '../format/sync-marker';
import { hasUnwrittenSector, judgeTail } from '../format/tail-verdict';
import { type OpenFile, readRange, withFile } from '../io/file-system';
import { bridgeHole, type KnownControls } from './controls';
import { isHole } from './damage-policy';
import { type DamagedRange, type FramesEnd, findDamagedRanges, seqBefore } from './damaged-ranges';

/** Progress of the verification: records so far, and bytes of the segment files. */
export interface ScanProgress {
  readonly records: number;
  readonly bytes: number;
  readonly bytesTotal: number;
}

export interface LogFault {
  /**
   * `records` ends the scan. It can pass the others: a `damaged-header`, a `wrong-header` that is intact,
   * and a record that contradicts the synced `marker`.
   */
  readonly kind: 'records' | 'damaged-header' | 'wrong-header' | 'marker';
  readonly file: string;
  /** First byte of the bad part; null when the file as a whole is meant. */
  readonly offset: number | null;
  /** Index of the record that should be there. */
  readonly record: number;
  readonly what: string;
}

export interface ScanParams extends StoreLocation {
  /** As `segmentSizes`. */
  readonly sizes: ReadonlyMap<string, number>;
  /** Where the log begins: what lies before it was dropped. */
  readonly base: LogPoint;
  /** Ends at the base, or with `covered`. The scan continues it. */
  readonly outline: LogOutline;
  /** The segments that a checkpoint covers. Only the last one is read, from its end on. */
  readonly covered?: readonly Segment[];
  /** Null: that of the first segment. */
  readonly storeId: string | null;
  readonly synced: SyncedUpTo;
  /** The saved commit index. No write up to it is torn, even if the marker lags. */
  readonly commit: number;
  /** Left out: no damage is a hole. */
  readonly controls?: KnownControls;
  /** Receives each record once the outline has it. Throws to make it a fault. */
  readonly onFrame: (frame: Frame, segment: Segment) => void;
  readonly onHole?: (hole: DamagedRange, segment: Segment) => void;
  /** Returns whether the scan is to pass the fault, if it can. */
  readonly onFault: (fault: LogFault) => boolean;
  /** Awaited between chunks of some MiB. */
  readonly onChunk: (progress: ScanProgress) => Promise<void>;
}

/** `seq`: of the last entry, where a header tells it. */
type SegmentEnd = FramesEnd & { readonly seq?: number | undefined };

/** Small, because each hole starts a scan. */
const RESUMED_CHUNK_BYTES = 64 * 1024;

/** The segment files after the base, ascending, each with its size. */
export async function segmentSizes(location: StoreLocation, baseIndex: number): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  for (const name of (await location.fileSystem.list(location.directory)).toSorted())
    if ((firstIndexOf(name) ?? 0) > baseIndex) sizes.set(name, await withName(location, name, (file) => file.size()));
  return sizes;
}

export class LogScan {
  /** Each ends with its last record or hole. */
  readonly segments: Segment[];
  /** Ascending. */
  readonly holes: DamagedRange[] = [];
  /** Of the segments whose header is intact. */
  readonly storeIds = new Set<string>();
  readonly bytesTotal: number;
  /** Bytes of a write that did not finish; 0 for none. */
  tornBytes = 0;
  private bytesBefore = 0;
  /** Those of the segment that is being scanned. */
  private ranges: readonly DamagedRange[] = [];

  constructor(private readonly params: ScanParams) {
    this.segments = [...(params.covered ?? [])];
    this.bytesTotal = [...params.sizes.values()].reduce((sum, size) => sum + size, 0);
  }

  /** Rejects with the system error, or with a `StorageError` `unknown-format`. */
  async run(): Promise<this> {
    const files = [...this.params.sizes];
    for (const [at, [name, size]] of files.entries()) {
      const next = files[at + 1]?.[0];
      const scan = async (file: OpenFile): Promise<boolean> => {
        const segment = this.segments[at] ?? (await this.addSegment(file, name, size, next));
        return segment !== null && this.scanFrames(file, segment, Math.max(size, segment.end), next);
      };
      const isCovered = at < this.segments.length - 1;
      if (!isCovered && !(await withName(this.params, name, scan))) break;
      this.bytesBefore += size;
    }
    return this;
  }

  /** The header is not needed: the name and the records before it say the same. Null: the scan ends. */
  private async addSegment(file: OpenFile, name: string, size: number, next?: string): Promise<Segment | null> {
    const { base, outline, synced, commit, storeId } = this.params;
    const [{ lastIndex }, { running }] = [outline, this.segments.at(-1) ?? base];
    const segment = new Segment({ firstIndex: lastIndex + 1, running }, spacingFor(this.bytesTotal));
    if (name !== segment.name) {
      this.passes('records', name, null, `it should begin with record ${lastIndex + 1}: a segment is missing`);
      return null;
    }
    const header = await readRange(file, 0, SEGMENT_HEADER_BYTES);
    const start = decodeSegmentHeader(header);
    segment.lacksHeader = start === null;
    if (start === null) {
      const isUnwritten = size < header.length || (size === header.length && hasUnwrittenSector(header, 0));
      if (isUnwritten && next === undefined && Math.max(synced.index, commit) <= lastIndex) this.tornBytes = size;
      else if (!this.passes('damaged-header', name, 0, headerFault(header, 0))) return null;
    } else {
      const [firstId = ''] = this.storeIds.add(start.storeId);
      const fault = startFault(start, { storeId: storeId ?? firstId, lastIndex, running });
      if (fault !== null && !this.passes('wrong-header', name, 0, `it ${fault}`)) return null;
    }
    this.segments.push(segment);
    return segment;
  }

  /** Reads the frames after the end of `segment`. Resolves with false when a fault ends the scan. */
  private async scanFrames(file: OpenFile, segment: Segment, size: number, next?: string): Promise<boolean> {
    const { outline, onChunk, onHole } = this.params;
    const { bytesBefore, bytesTotal } = this;
    const visit = (frame: Frame): boolean => this.takeFrame(frame, segment);
    const report = (at: number) => onChunk({ records: outline.lastIndex, bytes: bytesBefore + at, bytesTotal });
    let end = await scanFile(file, segment.endPosition, size, visit, report);
    // `short` too, because the length in a misplaced header may reach past the end of the file.
    while (end.stop === 'bad' || end.stop === 'short') {
      const hole = await this.skipHole(file, end, await this.endOf(segment, size, next));
      if (hole === null) break;
      segment.addPoint(hole.after);
      onHole?.(hole, segment);
      end = await scanFile(file, hole.after, size, visit, report, RESUMED_CHUNK_BYTES);
    }
    if (end.stop === 'enough') return false;
    segment.endAt(end);
    if (end.stop === 'end' || (next === undefined && (await this.isUnfinished(file, end, size)))) return true;
    return this.passes('records', segment.name, end.offset, end.fault || 'the file ends inside it');
  }

  /** Returns false when the scan ends before this frame. */
  private takeFrame(frame: Frame, segment: Segment): boolean {
    const { directory, outline, synced, onFrame } = this.params;
    const { index, epoch, seq, kind, offset } = frame;
    const isOther = index === synced.index && frame.running !== synced.running;
    if (isOther && !this.passes('marker', segment.name, offset, 'it is not the one that was made durable'))
      return false;
    try {
      const control = kind === FrameKind.control ? decodeRecord(index, frame.bytes).control : null;
      outline.append({ index, epoch, seq, control });
      onFrame(frame, segment);
    } catch (cause) {
      const what = cause instanceof Error ? cause.message : String(cause);
      if (cause instanceof UnknownControlError) throw laterVersionFault(`${directory}: ${what}`, cause);
      outline.truncateAfter(index - 1);
      return this.passes('records', segment.name, offset, what);
    }
    segment.noteFrame(frame);
    return true;
  }

  /** Continues the outline over the damage behind `before`. Null, and no change, unless that is a hole. */
  private async skipHole(file: OpenFile, before: ScanPosition, end: SegmentEnd): Promise<DamagedRange | null> {
    const { outline, commit, controls } = this.params;
    if (controls === undefined || before.index >= commit) return null;
    const isHere = (each: DamagedRange): boolean => each.before.index === before.index;
    if (!this.ranges.some(isHere)) this.ranges = await findDamagedRanges(file, before, end);
    const range = this.ranges.find(isHere);
    if (range === undefined || !isHole(range, { commit, otherHoles: this.holes.length })) return null;
    const { after, header } = range;
    const seq = header === null ? end.seq : header.index === after.index ? header.seq : seqBefore(header);
    if (!bridgeHole(outline, { index: after.index, seq }, controls)) {
      outline.truncateAfter(before.index);
      return null;
    }
    this.holes.push(range);
    return range;
  }

  /** What the next segment, or else the marker, tells of the end of this one. */
  private async endOf({ firstIndex }: Segment, size: number, next?: string): Promise<SegmentEnd> {
    const { synced, outline } = this.params;
    const isMarked = synced.segment === firstIndex && synced.index > outline.lastIndex && synced.offset <= size;
    if (next === undefined) return isMarked ? synced : { index: Number.POSITIVE_INFINITY, offset: size };
    const length = SEGMENT_HEADER_BYTES + FRAME_HEADER_BYTES;
    const bytes = await withName(this.params, next, (file) => readRange(file, 0, length));
    const [index, start, frame] = [(firstIndexOf(next) as number) - 1, decodeSegmentHeader(bytes), new Frame()];
    if (start?.firstIndex !== index + 1) return isMarked && synced.index === index ? synced : { index, offset: size };
    const isInPlace = readFrameHeader(bytes, SEGMENT_HEADER_BYTES, frame) && frame.index === index + 1;
    return { index, offset: size, running: start.running, seq: isInPlace ? seqBefore(frame) : undefined };
  }

  /** Whether a torn write or unused space follows the last good frame. */
  private async isUnfinished(file: OpenFile, end: ScanEnd, size: number): Promise<boolean> {
    const { synced, commit } = this.params;
    const bytes = await unlessDamaged(readRange(file, end.offset, size - end.offset, 'strict'));
    // The read error that has ended the scan may be permanent or transient.
    if (bytes === null || scanBuffer(bytes, end, () => false).stop === 'enough') return false;
    const verdict = judgeTail({ bytes, offset: end.offset, index: end.index + 1, syncedIndex: synced.index });
    if (verdict === 'damaged' || (verdict === 'torn' && end.index < commit)) return false;
    if (verdict === 'torn') this.tornBytes = bytes.length;
    return true;
  }

  /** Reports a fault at the next record, and returns whether the scan continues. */
  private passes(kind: LogFault['kind'], file: string, offset: number | null, what: string): boolean {
    const { outline, onFault } = this.params;
    return onFault({ kind, file, offset, record: outline.lastIndex + 1, what }) && kind !== 'records';
  }
}

function withName<T>(location: StoreLocation, name: string, read: (file: OpenFile) => Promise<T>): Promise<T> {
  return withFile(location.fileSystem.open(join(location.directory, name), 'read'), read);
}
