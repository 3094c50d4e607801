/**
 * Reads consecutive records from segment files, and verifies every whole record that it returns.
 *
 * A read begins at a *read point*: a known position between two frames, with the running CRC-32 of the log up
 * to there (format/read-points.ts). If possible it also ends at one, so that the next sequential read has no
 * frames to skip.
 *
 * A segment may lack read points (`segment.unread` is then set). For example, a store that is being opened
 * does not scan the frames that its checkpoint file already describes. A record can then be *far* from any
 * read point, and the file is searched for a nearer one first.
 */
import { decodeRecord, type LogRecord } from '#protocol/record';
import { FRAME_HEADER_BYTES, type Frame, FrameKind } from '#storage/disk/format/frame';
import { DamagedFrame, type ScanEnd, type ScanPosition, scanBuffer } from '#storage/disk/format/frame-scan';
import { framesFrom, searchPoint } from '#storage/disk/format/frame-search';
import { type PackedRecords, packRecords, separated } from '#storage/disk/format/packed-records';
import type { Segment } from '#storage/disk/format/segment';
import type { EntryBytes, FrameBytes, ReadLimits } from '#storage/log-store';
import { damagedFault } from '#storage/storage-fault';
import type { OpenSegments } from './open-segments';

/** The most bytes of records in one read, unless a single record is larger. */
const READ_CHUNK_BYTES = 1024 * 1024;
/**
 * A read of up to this many records searches for a read point at its end, instead of reading a whole chunk.
 */
const SHORT_RECORDS = 1_024;
/** `approachOffset` begins to look for a frame this many bytes before its target. */
const AHEAD_BYTES = 8 * 1024;

/**
 * The records to read. The read begins at `from`, and ends at `last` or earlier. All these records must be
 * durable and in one segment.
 */
interface ReadRange extends Pick<ReadLimits, 'allocate'> {
  readonly from: number;
  readonly last: number;
  /** The read stops after the record with which the total exceeds this many bytes. */
  readonly maxBytes: number;
}

/**
 * The methods reject with a `StorageError`, which is `damaged` for a bad frame and otherwise wraps a system
 * error.
 */
export class SegmentReader {
  constructor(private readonly files: OpenSegments) {}

  /** Searches the file until the segment has a read point near the record. */
  async approach(segment: Segment, index: number): Promise<void> {
    const damaged = await this.files.withSegment(segment, (file) => searchPoint(file, segment, index));
    if (damaged !== null) throw new DamagedFrame(this.files.pathOf(segment), damaged);
  }

  /**
   * Tries to add a read point that is a little more than `bytes` before the end of the segment. The store
   * needs such a point to find the record from which the log has a given size. The search covers the range
   * from the read point `position` to the next one.
   */
  async approachOffset(segment: Segment, position: ScanPosition, bytes: number): Promise<void> {
    const { generation } = segment;
    const span = segment.spanOf(position.index + 1);
    const offset = Math.max(position.offset, segment.end - bytes - AHEAD_BYTES);
    const [first] = await this.files.withSegment(segment, (file) => framesFrom(file, span, offset, span.end));
    // The generation changes if the segment is cut short or its read points are discarded. A position that
    // was found meanwhile may be invalid.
    if (first !== undefined && segment.generation === generation) segment.addPoint(first);
  }

  /** Reads the records of the range. The result may be shorter, but always includes the record `from`. */
  async read(segment: Segment, range: ReadRange): Promise<readonly LogRecord[]> {
    const heads: { readonly epoch: number; readonly seq: number }[] = [];
    const { buffer, ends } = await this.pack(segment, range, ({ epoch, seq }) => heads.push({ epoch, seq }));
    // The buffer also holds the records between the read point and `from`.
    const skipped = ends.length - heads.length;
    return heads.map(({ epoch, seq }, at) => {
      const bytes = buffer.subarray(ends[skipped + at - 1] ?? 0, ends[skipped + at]);
      const record = decodeRecord(range.from + at, bytes);
      if (record.epoch === epoch && record.seq === seq) return record;
      const { index } = record;
      throw damagedFault(
        `record ${index} (seq ${seq}) of epoch ${epoch} says seq ${record.seq}, epoch ${record.epoch}`,
      );
    });
  }

  /** Like `read`, but returns only the bytes of the entries, each followed by the byte `separator`. */
  async readEntries(segment: Segment, range: ReadRange, separator: number): Promise<EntryBytes> {
    const isEntry: boolean[] = [];
    const packed = await this.pack(segment, range, ({ kind }) => isEntry.push(kind !== FrameKind.control));
    return separated(packed, isEntry, separator);
  }

  /** Like `read`, but returns the frames as they are in the file. */
  async copyFrames(segment: Segment, range: ReadRange): Promise<FrameBytes> {
    const { from, last, maxBytes } = range;
    const { position, buffer } = await this.readFrames(segment, range);
    let start = 0;
    let bytes = 0;
    let runningBefore = position.running;
    const end = scanBuffer(buffer, position, (frame) => {
      if (frame.index < from) return true;
      if (frame.index === from) [start, runningBefore] = [frame.at, frame.runningBefore];
      bytes += frame.length;
      return frame.index < last && bytes <= maxBytes;
    });
    this.check(segment, end, from);
    const { index: lastIndex, running, offset } = end;
    return { bytes: buffer.subarray(start, offset - position.offset), lastIndex, runningBefore, running };
  }

  /** Reads a part of a record, without verifying it. The result is shorter if the file ends too early. */
  async readSlice(segment: Segment, index: number, offset: number, length: number): Promise<Buffer> {
    const { generation } = segment;
    // A large frame usually begins at a read point. If this one does not, it gets one for its next slice.
    const frame = await this.positionAfter(segment, index - 1);
    if (segment.generation === generation) segment.addPoint(frame);
    const buffer = Buffer.allocUnsafeSlow(length);
    const start = frame.offset + FRAME_HEADER_BYTES + offset;
    return buffer.subarray(0, await this.files.withSegment(segment, (file) => file.read(buffer, start)));
  }

  /** Returns the position after the record `index`, which must be in the segment. */
  async positionAfter(segment: Segment, index: number): Promise<ScanPosition> {
    const known = segment.knownPositionAfter(index);
    if (known !== null) return known;
    const range = { from: index, last: index, maxBytes: 0 };
    const { position, buffer } = await this.readFrames(segment, range);
    const end = scanBuffer(buffer, position, (frame) => frame.index < index);
    this.check(segment, end, index);
    return { offset: end.offset, index, running: end.running };
  }

  /**
   * Reads and verifies frames from the read point before `from`, and packs their records together without the
   * frame headers. `visit` receives only the frames from `from` on.
   */
  private async pack(segment: Segment, range: ReadRange, visit: (frame: Frame) => void): Promise<PackedRecords> {
    const { from, last, maxBytes } = range;
    const { position, buffer } = await this.readFrames(segment, range);
    let bytes = 0;
    const packed = packRecords(buffer, position, (frame) => {
      if (frame.index < from) return true;
      visit(frame);
      bytes += frame.length;
      return frame.index < last && bytes <= maxBytes;
    });
    this.check(segment, packed.end, from);
    return packed;
  }

  /**
   * Throws if the scan has met a bad frame, or has ended before the record `from`. A later frame that is
   * incomplete is no error, because the buffer may end inside a frame.
   */
  private check(segment: Segment, end: ScanEnd, from: number): void {
    if (end.stop === 'bad' || end.index < from) throw new DamagedFrame(this.files.pathOf(segment), end);
  }

  /**
   * Reads the bytes from the read point before `from`, and returns them unverified with that point. They
   * include the frame of `from`, and the frames up to `last` as far as they fit. The buffer belongs to the
   * caller.
   */
  private async readFrames(
    segment: Segment,
    { from, last, maxBytes, allocate = Buffer.allocUnsafeSlow }: ReadRange,
  ): Promise<{ readonly position: ScanPosition; readonly buffer: Buffer }> {
    if (segment.isFar(from)) await this.approach(segment, from);
    if (last - from < SHORT_RECORDS && segment.isFar(last)) await this.approach(segment, last);
    const position = segment.positionBefore(from);
    // `offsetAfter` returns the next read point or the segment's end, which may lie well beyond the record.
    const bytesThroughLast = segment.offsetAfter(last) - position.offset;
    const bytesThroughFrom = segment.offsetAfter(from) - position.offset;
    const chunk = Math.min(READ_CHUNK_BYTES, maxBytes);
    // The read should end at a read point within the chunk. But if the segment lacks read points, there may
    // be no such point. The read then ends inside a frame, and the next read searches for that frame.
    const bytesInChunk = segment.unread === null ? segment.offsetWithin(position, chunk) - position.offset : chunk;
    const buffer = allocate(Math.max(bytesThroughFrom, Math.min(bytesThroughLast, bytesInChunk)));
    const count = await this.files.withSegment(segment, (file) => file.read(buffer, position.offset));
    return { position, buffer: buffer.subarray(0, count) };
  }
}
