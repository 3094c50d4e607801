/**
 * Reads records that lie apart, such as those of one stream: one small range of a file for each, and all
 * ranges in one go. Of the other frames in a range, only the headers are verified.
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

/** Most bytes of one read, unless its first range is larger. Two such reads fit into one batch. */
const READ_BYTES_MAX = 512 * 1024;
/** Each search may take a descriptor, and a thread of the pool that syncs need too. */
const SEARCHES_MAX = 4;

/** The indexes that are in the files, both ends inclusive. */
export interface Within {
  readonly first: number;
  readonly last: number;
}

/** Gets each verified record, as a part of a buffer that will be used again. */
export type OnRecord = (index: number, buffer: Buffer, start: number, end: number) => void;

/** Consecutive frames that hold the records of `count` indexes of the list, from position `start` on. */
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
  /** Both are used again for each piece: garbage was a third of what a read cost. */
  private readonly frame = new Frame();
  private readonly bounds: number[] = [];

  constructor(private readonly parts: ScatteredParts) {}

  /**
   * Adds the next records of a list to the sink, at least one. The indexes ascend or descend, and the
   * sink has the records of the first ones. Rejects with a `StorageError`.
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

  /** Finds read points side by side. Only the failure of the first record counts: the others may not be read. */
  private async approach(indexes: readonly number[], { first, last }: Within): Promise<void> {
    const { reader, segmentOf } = this.parts;
    const searches = indexes
      .filter((index) => index >= first && index <= last)
      .map((index) => reader.approach(segmentOf(index), index));
    await Promise.allSettled(searches);
    await searches[0];
  }

  /** Adds pieces, each with a lease. Ranges that touch become one. */
  private plan(indexes: readonly number[], { first, last }: Within, sink: RecordSink, pieces: Piece[]): void {
    const { files, segmentOf } = this.parts;
    let [bytes, recordBytes] = [0, 0];
    for (let at = sink.count; at < indexes.length && recordBytes <= sink.bytesLeft; at += 1) {
      const index = indexes[at] as number;
      const piece = pieces[pieces.length - 1];
      if (piece !== undefined && (index < first || index > last)) return;
      const segment = segmentOf(index);
      if (piece !== undefined && segment.isFar(index)) return;
      const { position: scanPosition, end, lastIndex } = segment.spanOf(index);
      const length = end - scanPosition.offset;
      const touches =
        piece?.lease.segment === segment &&
        scanPosition.offset <= piece.position + piece.length &&
        end >= piece.position;
      bytes += touches && scanPosition.offset >= piece.position && end <= piece.position + piece.length ? 0 : length;
      if (piece !== undefined && bytes > READ_BYTES_MAX) return;
      // An estimate: the span does not say how large each of its records is.
      recordBytes += length / (lastIndex - scanPosition.index);
      if (touches) extend(piece, scanPosition, end);
      else {
        const lease = piece === undefined ? files.lease(segment) : files.leaseKept(segment);
        if (lease === null) return;
        const file = lease.file as OpenFile;
        pieces.push({ lease, start: at, count: 1, file, scanPosition, position: scanPosition.offset, length });
      }
    }
  }

  /** Verifies the piece's records, and notes in `bounds` where each begins and ends, in the order of the file. */
  private locate(piece: Piece, indexes: readonly number[], buffer: Buffer, start: number, end: number): void {
    const { frame, bounds } = this;
    let { index, running } = piece.scanPosition;
    for (let at = start, found = 0; found < piece.count; at += frame.size) {
      index += 1;
      const isWanted = index === indexes[positionOf(piece, indexes, found)];
      const isWhole = at + FRAME_HEADER_BYTES <= end && readFrameHeader(buffer, at, frame) && at + frame.size <= end;
      frame.runningBefore = running;
      if (!isWhole || frame.index !== index || (isWanted && !frame.isIntact)) {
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

  private pass(piece: Piece, indexes: readonly number[], buffer: Buffer, sink: RecordSink, onRecord: OnRecord): void {
    const { bounds } = this;
    for (let each = 0; each < piece.count; each += 1) {
      const found = positionOf(piece, indexes, each) - piece.start;
      const index = indexes[piece.start + each] as number;
      const start = bounds[2 * found] as number;
      const end = bounds[2 * found + 1] as number;
      onRecord(index, buffer, start, end);
      sink.addStored(index, buffer, start, end);
    }
  }
}

/** The position in the list of the piece's nth record in the file, from 0. */
function positionOf({ start, count }: Piece, indexes: readonly number[], nth: number): number {
  const isDescending = count > 1 && (indexes[start] as number) > (indexes[start + 1] as number);
  return start + (isDescending ? count - 1 - nth : nth);
}

function extend(piece: Piece, scanPosition: ScanPosition, end: number): void {
  const last = Math.max(end, piece.position + piece.length);
  if (scanPosition.offset < piece.position) piece.scanPosition = scanPosition;
  piece.position = piece.scanPosition.offset;
  piece.length = last - piece.position;
  piece.count += 1;
}
