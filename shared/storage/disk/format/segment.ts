/**
 * Describes one segment file of the log: a header, then frames. The file is named after its first
 * index, so that the order of names is the order of segments.
 *
 *      0  "RLOGSEG1"     8  store id, 16 characters     24  u48 first index     30  u16 0
 *     32  u32 running CRC before the first record     36  u32 CRC-32 of the 36 bytes before
 *
 * In memory a segment is its end and the points from which a read can start (read-points.ts).
 */
import { crc32 } from 'node:zlib';
import { partitionPoint } from '#protocol/partition-point';
import { type EncodedGroup, FRAME_HEADER_BYTES, type FramePoint, POINT_SPACING_BYTES } from './frame';
import type { ScanPosition } from './frame-scan';
import { ReadPoints } from './read-points';

/** Bytes of a segment's header. */
export const SEGMENT_HEADER_BYTES = 40;
const MAGIC = 'RLOGSEG1';
const CRC_AT = 36;
/** A read takes a span of this size whole, instead of searching it. */
const NEAR_BYTES = 16 * 1024;
const NAME = /^([0-9]{16})\.log$/;

/** File name of the segment that begins with this index. */
export function segmentName(firstIndex: number): string {
  return `${String(firstIndex).padStart(16, '0')}.log`;
}

/** First index of the segment with this file name; null when the name is not that of a segment. */
export function firstIndexOf(name: string): number | null {
  const digits = NAME.exec(name)?.[1];
  return digits === undefined ? null : Number(digits);
}

interface SegmentStart {
  readonly storeId: string;
  readonly firstIndex: number;
  /** Running CRC-32 of all records before the segment. */
  readonly running: number;
}

/** Encodes the header, `SEGMENT_HEADER_BYTES` long, with its CRC. */
export function encodeSegmentHeader({ storeId, firstIndex, running }: SegmentStart): Buffer {
  const header = Buffer.alloc(SEGMENT_HEADER_BYTES);
  header.write(MAGIC, 0, 'latin1');
  header.write(storeId, 8, 16, 'latin1');
  header.writeUIntLE(firstIndex, 24, 6);
  header.writeUInt32LE(running, 32);
  header.writeUInt32LE(crc32(header.subarray(0, CRC_AT)), CRC_AT);
  return header;
}

/** Decodes a header; null when it is not one, or is damaged. */
export function decodeSegmentHeader(header: Buffer): SegmentStart | null {
  if (header.length < SEGMENT_HEADER_BYTES || header.toString('latin1', 0, 8) !== MAGIC) return null;
  if (crc32(header.subarray(0, CRC_AT)) !== header.readUInt32LE(CRC_AT)) return null;
  return {
    storeId: header.toString('latin1', 8, 24),
    firstIndex: header.readUIntLE(24, 6),
    running: header.readUInt32LE(32),
  };
}

/**
 * Why a segment does not follow the log before it, as the end of a sentence that begins with its
 * path; null when it does.
 */
export function startFault(
  start: SegmentStart,
  before: { readonly storeId: string; readonly lastIndex: number; readonly running: number },
): string | null {
  const { storeId, lastIndex, running } = before;
  if (start.storeId !== storeId) return `belongs to store ${start.storeId}, not to ${storeId}`;
  if (start.firstIndex !== lastIndex + 1 || start.running !== running) return `does not follow record ${lastIndex}`;
  return null;
}

/**
 * Consecutive frames of a segment: those behind `position`, up to the record `lastIndex` and the offset
 * `end`.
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
  /** Last record that is synced; below `firstIndex` when there is none. */
  lastIndex: number;
  /** Offset where the frame of `lastIndex` ends, in bytes. */
  end = SEGMENT_HEADER_BYTES;
  /** Running CRC up to `lastIndex`. */
  running: number;
  /**
   * The open has not read the frames up to here, which a checkpoint covers; null when it has, or
   * when they were verified since. Read points may be far apart there.
   */
  unread: ScanPosition | null = null;
  /** Number of truncations and of `forgetPoints`. While it is the same, each frame keeps its position. */
  truncations = 0;
  /** The open has found its header damaged or torn. */
  lacksHeader = false;

  private readonly points: ReadPoints;

  /** @param spacing least distance of the read points, in bytes */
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

  headerFor(storeId: string): Buffer {
    return encodeSegmentHeader({ storeId, firstIndex: this.firstIndex, running: this.positionBefore(0).running });
  }

  /**
   * Notes where a frame starts, `shift` bytes further on than it says. It becomes a read point if the
   * one before is far enough away, or if it is large: a read of its neighbours then leaves it out.
   */
  noteFrame({ index, offset, runningBefore, size }: FramePoint, shift = 0): void {
    const spacing = size < this.spacing ? this.spacing : 1;
    const at = this.slotFor(index, offset + shift, spacing);
    if (at !== null) this.points.insert(at, { index: index - 1, offset: offset + shift, running: runningBefore });
  }

  /** Whether a read of this record should search for a nearer read point first. */
  isFar(index: number): boolean {
    if (this.unread === null) return false;
    const { position, end, lastIndex } = this.spanOf(index);
    return lastIndex - position.index > 1 && end - position.offset > Math.max(NEAR_BYTES, this.spacing);
  }

  /** Returns the position behind this record if it is a read point or the end, and null otherwise. */
  knownPositionBehind(index: number): ScanPosition | null {
    if (index === this.lastIndex) return this.endPosition;
    const position = this.positionBefore(index + 1);
    return position.index === index ? position : null;
  }

  /** Makes a read point of a position before the end, however near the previous point is. */
  addPoint(position: ScanPosition): void {
    const at = position.offset === this.end ? null : this.slotFor(position.index + 1, position.offset, 1);
    if (at !== null) this.points.insert(at, position);
  }

  /** Damage was found, so a search may have taken read points from a misplaced sector. */
  forgetPoints(): void {
    this.truncations += 1;
    this.points.truncateAfter(0);
    this.unread = this.endPosition;
  }

  /** Keeps the read points at least this far apart from now on. */
  space(spacing: number): void {
    if (spacing > this.spacing) this.points.thin(spacing);
    this.spacing = spacing;
  }

  /** Records that the group is on disk after what was there. */
  take(group: EncodedGroup): void {
    for (const point of group.points) this.noteFrame(point, this.end);
    this.end += group.bytes.length;
    this.lastIndex = group.lastIndex;
    this.running = group.running;
  }

  /** Makes the segment end here. */
  endAt(position: ScanPosition): void {
    const { index, offset, running } = position;
    this.truncations += 1;
    if (this.unread !== null && this.unread.offset > offset) this.unread = position;
    this.lastIndex = index;
    this.end = offset;
    this.running = running;
    this.points.truncateAfter(index);
  }

  /** The frames from the nearest read point at or before that of `index` to the next point. */
  spanOf(index: number): Span {
    const { points } = this;
    const next = Math.max(points.countUpTo(index), 1);
    const position = points.positionAt(next - 1);
    if (next === points.count) return { position, end: this.end, lastIndex: this.lastIndex };
    return { position, end: points.offsetAt(next), lastIndex: points.indexAt(next) };
  }

  /** The nearest point at or before the frame of `index`. */
  positionBefore(index: number): ScanPosition {
    return this.spanOf(index).position;
  }

  /** An offset, near if possible, that is not before the end of the frame of `index`. */
  offsetBehind(index: number): number {
    return this.spanOf(index).end;
  }

  /** The first read point with at most `bytes` behind it, or else the last one. */
  positionNearEnd(bytes: number): ScanPosition {
    const { points } = this;
    return points.positionAt(partitionPoint(0, points.count - 1, (at) => this.end - points.offsetAt(at) > bytes));
  }

  /** The last read point with at least `bytes` behind it, or else the first one. */
  positionKeeping(bytes: number): ScanPosition {
    const { points } = this;
    return points.positionAt(partitionPoint(1, points.count, (at) => this.end - points.offsetAt(at) >= bytes) - 1);
  }

  /**
   * The last offset at a read point, or at the end, up to which the records behind `position` have at most
   * `maxBytes`.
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

  /** Where the frame's point belongs; null when the one before it is nearer than `spacing`. */
  private slotFor(index: number, offset: number, spacing: number): number | null {
    const { points } = this;
    const at = offset > points.offsetAt(points.count - 1) ? points.count : points.countUpTo(index);
    return offset - points.offsetAt(at - 1) >= spacing ? at : null;
  }
}
