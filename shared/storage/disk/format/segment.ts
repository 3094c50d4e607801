/**
 * Defines the name and the header of a segment file, and tracks where the frames of a segment lie.
 *
 * A segment file is a header followed by frames (frame.ts). It is named after its first index, so the names
 * sort in log order. The header is:
 *
 *      0  "RLOGSEG1"     8  store id, 16 characters     24  u48 first index     30  u16 1 if detached
 *     32  u32 running CRC before the first record     36  u32 CRC-32 of the 36 bytes before
 *
 * A *detached* header has 0 instead of that CRC, and its segment's first frame restarts the running CRC. An
 * erasure detaches a header while it replaces the previous segment (../erasure/chains.ts).
 *
 * In memory, a `Segment` holds the position of its end and its *read points*: a sparse index of the frames at
 * which a read can start (read-points.ts). Where read points are missing, a read first *searches* the file
 * for a frame header near its record (frame-search.ts).
 */
import { crc32 } from 'node:zlib';
import { partitionPoint } from '#protocol/partition-point';
import { type EncodedGroup, FRAME_HEADER_BYTES, type FramePoint, POINT_SPACING_BYTES } from './frame';
import type { ScanPosition } from './frame-scan';
import { ReadPoints } from './read-points';

export const SEGMENT_HEADER_BYTES = 40;
const MAGIC = 'RLOGSEG1';
const CRC_AT = 36;
/** A span of up to this size is read as a whole, instead of being searched for a nearer read point. */
const NEAR_BYTES = 16 * 1024;
const NAME = /^([0-9]{16})\.log$/;

/** Returns the file name of the segment that begins with this index. */
export function segmentName(firstIndex: number): string {
  return `${String(firstIndex).padStart(16, '0')}.log`;
}

/** Returns the first index of the segment with this file name, or null if the name is not a segment's. */
export function firstIndexOf(name: string): number | null {
  const digits = NAME.exec(name)?.[1];
  return digits === undefined ? null : Number(digits);
}

interface SegmentStart {
  readonly storeId: string;
  readonly firstIndex: number;
  /** The running CRC-32 of all records before the segment. */
  readonly running: number;
  readonly isDetached?: boolean;
}

/** Encodes the header, `SEGMENT_HEADER_BYTES` long, with its CRC. */
export function encodeSegmentHeader({ storeId, firstIndex, running, isDetached = false }: SegmentStart): Buffer {
  const header = Buffer.alloc(SEGMENT_HEADER_BYTES);
  header.write(MAGIC, 0, 'latin1');
  header.write(storeId, 8, 16, 'latin1');
  header.writeUIntLE(firstIndex, 24, 6);
  header.writeUInt16LE(Number(isDetached), 30);
  header.writeUInt32LE(isDetached ? 0 : running, 32);
  header.writeUInt32LE(crc32(header.subarray(0, CRC_AT)), CRC_AT);
  return header;
}

/** Returns null if the bytes are not an intact segment header. */
export function decodeSegmentHeader(header: Buffer): SegmentStart | null {
  if (header.length < SEGMENT_HEADER_BYTES || header.toString('latin1', 0, 8) !== MAGIC) return null;
  if (crc32(header.subarray(0, CRC_AT)) !== header.readUInt32LE(CRC_AT)) return null;
  return {
    storeId: header.toString('latin1', 8, 24),
    firstIndex: header.readUIntLE(24, 6),
    running: header.readUInt32LE(32),
    ...(header.readUInt16LE(30) === 1 && { isDetached: true }),
  };
}

/**
 * Checks that a segment continues the log `before` it. Returns null if it does, and otherwise the fault as
 * the end of a sentence that begins with the segment's path.
 */
export function startFault(
  start: SegmentStart,
  before: { readonly storeId: string; readonly lastIndex: number; readonly running: number },
): string | null {
  const { storeId, lastIndex, running } = before;
  if (start.storeId !== storeId) return `belongs to store ${start.storeId}, not to ${storeId}`;
  const continuesCrc = start.isDetached === true || start.running === running;
  if (start.firstIndex !== lastIndex + 1 || !continuesCrc) return `does not follow record ${lastIndex}`;
  return null;
}

/**
 * Consecutive frames of a segment. They begin at `position`, and end with the record `lastIndex` at the
 * offset `end`. A `ScanPosition` lies between two frames, and has the index and running CRC of the record
 * before it. So the span's first record is `position.index + 1`.
 */
export interface Span {
  readonly position: ScanPosition;
  readonly end: number;
  readonly lastIndex: number;
}

/** The positions of the frames in one segment file. It does no I/O. */
export class Segment {
  readonly firstIndex: number;
  readonly name: string;
  /** The index of the last synced record, or `firstIndex − 1` if the segment is empty. */
  lastIndex: number;
  /** The offset at which the frame of `lastIndex` ends, in bytes. */
  end = SEGMENT_HEADER_BYTES;
  /** The running CRC up to `lastIndex`. */
  running: number;
  /**
   * Read points may be missing before this position. Either the open has skipped those frames because a
   * checkpoint covers them, or `forgetPoints` has discarded their points. Null if the open or the scrub has
   * read all frames.
   */
  unread: ScanPosition | null = null;
  /**
   * The number of calls of `endAt` and `forgetPoints`. A reader compares it before and after an `await`: if
   * it is unchanged, the positions that the reader has found are still valid.
   */
  generation = 0;
  /** True if the open has found the segment's header damaged or torn. */
  lacksHeader = false;
  /** True while the header in the file is detached. */
  isDetached = false;

  private readonly points: ReadPoints;

  /** @param spacing the minimum distance between read points, in bytes */
  constructor(
    { firstIndex, running }: Omit<SegmentStart, 'storeId'>,
    private spacing = POINT_SPACING_BYTES,
  ) {
    this.firstIndex = firstIndex;
    this.name = segmentName(firstIndex);
    this.lastIndex = firstIndex - 1;
    this.running = running;
    this.points = new ReadPoints({ index: this.lastIndex, offset: SEGMENT_HEADER_BYTES, running });
  }

  get isEmpty(): boolean {
    return this.lastIndex < this.firstIndex;
  }

  get endPosition(): ScanPosition {
    return { index: this.lastIndex, offset: this.end, running: this.running };
  }

  headerFor(storeId: string, isDetached = this.isDetached): Buffer {
    const start = this.positionBefore(0);
    return encodeSegmentHeader({
      storeId,
      firstIndex: this.firstIndex,
      running: start.running,
      isDetached,
    });
  }

  /** Notes another running CRC before the segment. Its first frame must restart the CRC. */
  follow(running: number): void {
    this.points.setFirstRunning(running);
  }

  /**
   * Offers a frame as a read point. The frame is taken if the previous point is far enough away. A large
   * frame is taken at any distance, so that a read of the records before it need not include it.
   * @param shift the file offset from which the frame's `offset` counts
   */
  noteFrame({ index, offset, runningBefore, size }: FramePoint, shift = 0): void {
    const distanceMin = size < this.spacing ? this.spacing : 1;
    const at = this.slotFor(index, offset + shift, distanceMin);
    if (at !== null) this.points.insert(at, { index: index - 1, offset: offset + shift, running: runningBefore });
  }

  /** Whether a read of this record should search for a nearer read point first. */
  isFar(index: number): boolean {
    if (this.unread === null) return false;
    const { position, end, lastIndex } = this.spanOf(index);
    return lastIndex - position.index > 1 && end - position.offset > Math.max(NEAR_BYTES, this.spacing);
  }

  /**
   * Returns the position after this record if it is a read point or the end of the segment, and null
   * otherwise.
   */
  knownPositionAfter(index: number): ScanPosition | null {
    if (index === this.lastIndex) return this.endPosition;
    const position = this.positionBefore(index + 1);
    return position.index === index ? position : null;
  }

  /**
   * Adds a read point at this position, however near the previous point is. The end of the segment is
   * ignored.
   */
  addPoint(position: ScanPosition): void {
    const at = position.offset === this.end ? null : this.slotFor(position.index + 1, position.offset, 1);
    if (at !== null) this.points.insert(at, position);
  }

  /**
   * Discards all read points but the first. This is needed when damage is found, because a search may have
   * taken points from a sector that the disk has written to the wrong place.
   */
  forgetPoints(): void {
    this.generation += 1;
    this.points.truncateAfter(0);
    this.unread = this.endPosition;
  }

  /** Sets the minimum distance between read points, and thins out the existing points if it has grown. */
  setSpacing(spacing: number): void {
    if (spacing > this.spacing) this.points.thin(spacing);
    this.spacing = spacing;
  }

  /** Extends the segment by a group that has been written at its end. */
  take(group: EncodedGroup): void {
    for (const point of group.points) this.noteFrame(point, this.end);
    this.end += group.bytes.length;
    this.lastIndex = group.lastIndex;
    this.running = group.running;
  }

  /** Moves the end of the segment to this position, and discards the read points after it. */
  endAt(position: ScanPosition): void {
    const { index, offset, running } = position;
    this.generation += 1;
    if (this.unread !== null && this.unread.offset > offset) this.unread = position;
    this.lastIndex = index;
    this.end = offset;
    this.running = running;
    this.points.truncateAfter(index);
  }

  /**
   * Returns the span that contains the record `index`: from the nearest read point before the record to the
   * next point, or to the end of the segment.
   */
  spanOf(index: number): Span {
    const { points } = this;
    // `countUpTo` counts the points at or before the frame of `index`. The count is therefore also the number
    // of the next point in the list.
    const next = Math.max(points.countUpTo(index), 1);
    const position = points.positionAt(next - 1);
    if (next === points.count) return { position, end: this.end, lastIndex: this.lastIndex };
    return { position, end: points.offsetAt(next), lastIndex: points.indexAt(next) };
  }

  /**
   * Returns the nearest read point at or before the frame of `index`. An index below the segment's first,
   * such as 0, yields the start of the segment.
   */
  positionBefore(index: number): ScanPosition {
    return this.spanOf(index).position;
  }

  /**
   * Returns the offset of the first read point after the frame of `index`, or the end of the segment if there
   * is none.
   */
  offsetAfter(index: number): number {
    return this.spanOf(index).end;
  }

  /**
   * Returns the first read point that is at most `bytes` before the end, or the last point if none is that
   * near.
   */
  positionNearEnd(bytes: number): ScanPosition {
    const { points } = this;
    return points.positionAt(partitionPoint(0, points.count - 1, (at) => this.end - points.offsetAt(at) > bytes));
  }

  /**
   * Returns the last read point that is at least `bytes` before the end, or the first point if none is that
   * far.
   */
  positionKeeping(bytes: number): ScanPosition {
    const { points } = this;
    return points.positionAt(partitionPoint(1, points.count, (at) => this.end - points.offsetAt(at) >= bytes) - 1);
  }

  /**
   * Returns how far a read from the given position can go if its records, without their headers, may have at
   * most `maxBytes`. The result is the offset of a read point or of the end, or the position's own offset if
   * no span fits.
   */
  offsetWithin({ offset, index }: ScanPosition, maxBytes: number): number {
    const { points } = this;
    const offsetAt = (at: number) => (at < points.count ? points.offsetAt(at) : this.end);
    const framesTo = (at: number) => (at < points.count ? points.indexAt(at) : this.lastIndex) - index;
    const fits = (at: number) => offsetAt(at) - offset - framesTo(at) * FRAME_HEADER_BYTES <= maxBytes;
    const first = points.countUpTo(index + 1);
    const beyond = partitionPoint(first, points.count + 1, fits);
    return beyond === first ? offset : offsetAt(beyond - 1);
  }

  /**
   * Returns where the frame's point belongs in the list, or null if the previous point is nearer than
   * `spacing`.
   */
  private slotFor(index: number, offset: number, spacing: number): number | null {
    const { points } = this;
    const at = offset > points.offsetAt(points.count - 1) ? points.count : points.countUpTo(index);
    return offset - points.offsetAt(at - 1) >= spacing ? at : null;
  }
}
