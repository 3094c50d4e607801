/**
 * Reads records that lie apart, such as those of one stream: one small range of a file for each, and all
 * ranges in one go. Of the other frames in a range, only the headers are verified.
 */
import { damagedFault, storageFault } from '#storage/storage-fault';
import type { OpenFile } from '../file-system';
import type { FileRange, Gatherer } from '../gathering/gatherer';
import { BYTES_FAULT, type ScanPlace, scanHeaders } from './frame-scan';
import type { Lease, OpenSegments } from './open-segments';
import type { Segment } from './segment';
import { damageAt, type UnreadFrames } from './unread-frames';

/** Most bytes of one read, unless its first range is larger. Two such reads fit into one batch. */
const READ_BYTES_MAX = 512 * 1024;

/** The part of a list of indexes from position `start` on, while they are from `first` to `last`. */
export interface Selection {
  readonly start: number;
  readonly first: number;
  readonly last: number;
  /** The read ends at about this many bytes of records. */
  readonly maxBytes: number;
}

/** Makes the result for one record from its verified bytes, which it may keep. */
export type Decode<T> = (index: number, bytes: Uint8Array) => T;

/** Consecutive frames, and the records that are wanted of them in the order of the list. */
interface Piece extends FileRange {
  readonly lease: Lease;
  readonly indexes: number[];
  file: OpenFile;
  place: ScanPlace;
  position: number;
  length: number;
}

interface ScatteredParts {
  readonly files: OpenSegments;
  readonly gatherer: Gatherer;
  readonly unread: Pick<UnreadFrames, 'approach' | 'isFar'>;
  readonly segmentOf: (index: number) => Segment;
}

export class ScatteredReader {
  constructor(private readonly parts: ScatteredParts) {}

  /**
   * The records at the first of the selected indexes, at least one. They must be durable, and ascend or
   * descend. Rejects with a `StorageError`.
   */
  async read<T>(indexes: readonly number[], selection: Selection, decode: Decode<T>): Promise<T[]> {
    const { files, gatherer, unread, segmentOf } = this.parts;
    const first = indexes[selection.start] as number;
    const segment = segmentOf(first);
    if (unread.isFar(segment, first)) await unread.approach(segment, first);
    const pieces: Piece[] = [];
    const records: T[] = [];
    try {
      this.plan(indexes, selection, pieces);
      for (const piece of pieces) piece.file = piece.lease.file ?? (await piece.lease.opening);
      await gatherer.read(pieces, (bytes, piece) => this.extract(bytes, piece, decode, records));
      return records;
    } catch (cause) {
      const failed = pieces.find((piece) => piece.indexes[0] === indexes[selection.start + records.length]);
      throw storageFault(`${files.pathOf(failed?.lease.segment ?? segment)} could not be read`, cause);
    } finally {
      for (const { lease } of pieces) files.release(lease);
    }
  }

  /** Adds pieces, each with a lease. Ranges that touch become one. */
  private plan(indexes: readonly number[], { start, first, last, maxBytes }: Selection, pieces: Piece[]): void {
    const { files, segmentOf } = this.parts;
    let [bytes, recordBytes] = [0, 0];
    for (let at = start; at < indexes.length && recordBytes <= maxBytes; at += 1) {
      const index = indexes[at] as number;
      if (at > start && (index < first || index > last)) return;
      const segment = segmentOf(index);
      const { place, end, lastIndex } = segment.spanOf(index);
      const piece = pieces.at(-1);
      const length = end - place.offset;
      const touches =
        piece?.lease.segment === segment && place.offset <= piece.position + piece.length && end >= piece.position;
      bytes += touches && place.offset >= piece.position && end <= piece.position + piece.length ? 0 : length;
      if (piece !== undefined && bytes > READ_BYTES_MAX) return;
      // An estimate: the span does not say how large each of its records is.
      recordBytes += length / (lastIndex - place.index);
      if (touches) extend(piece, index, place, end);
      else {
        const lease = piece === undefined ? files.lease(segment) : files.leaseKept(segment);
        if (lease === null) return;
        pieces.push({ lease, indexes: [index], file: lease.file as OpenFile, place, position: place.offset, length });
      }
    }
  }

  private extract<T>(bytes: Buffer, { lease, place, indexes }: Piece, decode: Decode<T>, records: T[]): void {
    const isDescending = (indexes[0] as number) > (indexes.at(-1) as number);
    const wanted = isDescending ? indexes.toReversed() : indexes;
    const found: T[] = [];
    const end = scanHeaders(bytes, place, (frame) => {
      const { index, offset } = frame;
      if (index !== wanted[found.length]) return true;
      if (!frame.isIntact)
        throw damagedFault(
          `${this.parts.files.pathOf(lease.segment)} at byte ${offset}: record ${index}: ${BYTES_FAULT}`,
        );
      // A copy, because the buffer is used again.
      return found.push(decode(index, Buffer.from(frame.bytes))) < wanted.length;
    });
    if (found.length < wanted.length) throw damageAt(this.parts.files.pathOf(lease.segment), end);
    for (const record of isDescending ? found.reverse() : found) records.push(record);
  }
}

function extend(piece: Piece, index: number, place: ScanPlace, end: number): void {
  const last = Math.max(end, piece.position + piece.length);
  if (place.offset < piece.position) piece.place = place;
  piece.position = piece.place.offset;
  piece.length = last - piece.position;
  piece.indexes.push(index);
}
