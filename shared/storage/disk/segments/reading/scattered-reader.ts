/**
 * Reads records that lie far apart in the log, such as the entries of one stream.
 *
 * A segment knows the positions of only some frames, its *read points* (format/read-points.ts). So a record
 * is read with its whole *span*, the range between the two read points around it. If the span is long, the
 * file is first searched for a nearer point.
 *
 * Spans that touch are merged into one *piece*, and all pieces go to the `Gatherer` in one call. The wanted
 * records are verified in full. The other frames of a piece are only stepped over.
 */

import { FRAME_HEADER_BYTES, Frame, readFrameHeader } from '#storage/disk/format/frame';
import { DamagedFrame, type ScanPosition, scanBuffer } from '#storage/disk/format/frame-scan';
import type { Segment } from '#storage/disk/format/segment';
import type { OpenFile } from '#storage/disk/io/file-system';
import type { FileRange, Gatherer } from '#storage/disk/io/gathering/gatherer';
import { storageFault } from '#storage/storage-fault';
import type { Lease, OpenSegments } from './open-segments';
import type { RecordSink } from './record-sinks';
import type { SegmentReader } from './segment-reader';

/**
 * The most bytes of one read, unless its first range is larger. Two such reads fit into one batch of the
 * `Gatherer`.
 */
const READ_BYTES_MAX = 512 * 1024;
/**
 * The most searches for read points that one read runs at a time. Each may take a descriptor, and a thread of
 * the pool that syncs need too.
 */
const SEARCHES_MAX = 4;

/** The range of indexes that may be read from the files. Both ends are inclusive. */
export interface Within {
  readonly first: number;
  readonly last: number;
}

/** Receives each verified record as a part of a buffer, which is valid only during the call. */
export type OnRecord = (index: number, buffer: Buffer, start: number, end: number) => void;

/**
 * Consecutive frames that hold `count` of the wanted records, beginning with the record at `indexes[start]`.
 * The frames begin at the read point `scanPosition`, whose offset in the file is `position`.
 */
interface Piece extends FileRange {
  readonly lease: Lease;
  readonly start: number;
  count: number;
  file: OpenFile;
  scanPosition: ScanPosition;
  position: number;
  length: number;
}

interface ScatteredParts {
  readonly files: OpenSegments;
  readonly gatherer: Gatherer;
  readonly reader: Pick<SegmentReader, 'approach'>;
  readonly segmentOf: (index: number) => Segment;
}

export class ScatteredReader {
  /**
   * `frame` and `bounds` are reused for each piece. In a measurement, garbage caused a third of a read's
   * cost.
   */
  private readonly frame = new Frame();
  private readonly bounds: number[] = [];

  constructor(private readonly parts: ScatteredParts) {}

  /**
   * Adds at least one more record to the sink, beginning with `indexes[sink.count]`. The caller repeats the
   * call until it has enough. The indexes must ascend or descend. Rejects with a `StorageError`.
   */
  async read(indexes: readonly number[], within: Within, sink: RecordSink, onRecord: OnRecord): Promise<void> {
    const { files, gatherer, segmentOf } = this.parts;
    const first = indexes[sink.count] as number;
    const segment = segmentOf(first);
    if (segment.isFar(first)) await this.approach(indexes.slice(sink.count, sink.count + SEARCHES_MAX), within);
    const pieces: Piece[] = [];
    try {
      this.plan(indexes, within, sink, pieces);
      for (const piece of pieces) piece.file = piece.lease.file ?? (await piece.lease.opening);
      await gatherer.read(pieces, (piece, buffer, start, end) => {
        files.readCount += 1;
        this.locate(piece, indexes, buffer, start, end);
        this.pass(piece, indexes, buffer, sink, onRecord);
      });
    } catch (cause) {
      const failed = pieces.find(({ start }) => start === sink.count);
      throw storageFault(`${files.pathOf(failed?.lease.segment ?? segment)} could not be read`, cause);
    } finally {
      for (const { lease } of pieces) files.release(lease);
    }
  }

  /**
   * Searches concurrently for read points near these records. Only a failure for the first record is thrown,
   * because the read may end before the others.
   */
  private async approach(indexes: readonly number[], { first, last }: Within): Promise<void> {
    const { reader, segmentOf } = this.parts;
    const searches = indexes
      .filter((index) => index >= first && index <= last)
      .map((index) => reader.approach(segmentOf(index), index));
    await Promise.allSettled(searches);
    await searches[0];
  }

  /**
   * Appends the pieces of the next read to `pieces`, each with a lease that the caller must release. The plan
   * always includes the first record. It ends at a record that is outside `within` or far from a read point,
   * at a size limit, or when no further file can be kept open.
   */
  private plan(indexes: readonly number[], { first, last }: Within, sink: RecordSink, pieces: Piece[]): void {
    const { files, segmentOf } = this.parts;
    let bytes = 0;
    let recordBytes = 0;
    for (let at = sink.count; at < indexes.length && recordBytes <= sink.bytesLeft; at += 1) {
      const index = indexes[at] as number;
      const piece = pieces[pieces.length - 1];
      const isFirstRecord = piece === undefined;
      if (!isFirstRecord && (index < first || index > last)) return;
      const segment = segmentOf(index);
      if (!isFirstRecord && segment.isFar(index)) return;
      const { position: scanPosition, end, lastIndex } = segment.spanOf(index);
      const length = end - scanPosition.offset;
      const touches =
        piece?.lease.segment === segment &&
        scanPosition.offset <= piece.position + piece.length &&
        end >= piece.position;
      const isInsidePiece = touches && scanPosition.offset >= piece.position && end <= piece.position + piece.length;
      if (!isInsidePiece) bytes += length;
      if (!isFirstRecord && bytes > READ_BYTES_MAX) return;
      // This is an estimate, because a span does not say how large each of its records is.
      recordBytes += length / (lastIndex - scanPosition.index);
      if (touches) extend(piece, scanPosition, end);
      else {
        // A lease keeps a segment's file open. To bound the descriptors, only the first record may open a
        // file outside the cache of open files. For later records, `leaseKept` returns null if the cache has
        // no room.
        const lease = isFirstRecord ? files.lease(segment) : files.leaseKept(segment);
        if (lease === null) return;
        // The file may still be null here. `read` waits for it and fills it in.
        const file = lease.file as OpenFile;
        pieces.push({ lease, start: at, count: 1, file, scanPosition, position: scanPosition.offset, length });
      }
    }
  }

  /**
   * Verifies the piece's wanted records, and stores their start and end in `bounds`, in the order of the
   * file.
   */
  private locate(piece: Piece, indexes: readonly number[], buffer: Buffer, start: number, end: number): void {
    const { frame, bounds } = this;
    let { index, running } = piece.scanPosition;
    for (let at = start, found = 0; found < piece.count; at += frame.size) {
      index += 1;
      const isWanted = index === indexes[listIndexOf(piece, indexes, found)];
      const isWhole =
        at + FRAME_HEADER_BYTES <= end && readFrameHeader(buffer, at, frame, isWanted) && at + frame.size <= end;
      frame.runningBefore = running;
      if (!isWhole || frame.index !== index || (isWanted && !frame.isIntact)) {
        // A full scan of the piece finds the position and the reason for the error message.
        const scanned = scanBuffer(buffer.subarray(start, end), piece.scanPosition, () => true);
        throw new DamagedFrame(this.parts.files.pathOf(piece.lease.segment), scanned);
      }
      running = frame.running;
      if (!isWanted) continue;
      bounds[2 * found] = at + FRAME_HEADER_BYTES;
      bounds[2 * found + 1] = at + frame.size;
      found += 1;
    }
  }

  /** Passes the records that `locate` has found to `onRecord` and the sink, in the order of `indexes`. */
  private pass(piece: Piece, indexes: readonly number[], buffer: Buffer, sink: RecordSink, onRecord: OnRecord): void {
    const { bounds } = this;
    for (let each = 0; each < piece.count; each += 1) {
      const found = listIndexOf(piece, indexes, each) - piece.start;
      const index = indexes[piece.start + each] as number;
      const start = bounds[2 * found] as number;
      const end = bounds[2 * found + 1] as number;
      onRecord(index, buffer, start, end);
      sink.addStored(index, buffer, start, end);
    }
  }
}

/**
 * Returns the place in `indexes` of the piece's nth wanted record, counted from 0 in the order of the
 * file.
 */
function listIndexOf({ start, count }: Piece, indexes: readonly number[], nth: number): number {
  const isDescending = count > 1 && (indexes[start] as number) > (indexes[start + 1] as number);
  return start + (isDescending ? count - 1 - nth : nth);
}

/** Adds one more wanted record to the piece, and widens the piece to include that record's span. */
function extend(piece: Piece, scanPosition: ScanPosition, end: number): void {
  const last = Math.max(end, piece.position + piece.length);
  if (scanPosition.offset < piece.position) piece.scanPosition = scanPosition;
  piece.position = piece.scanPosition.offset;
  piece.length = last - piece.position;
  piece.count += 1;
}
