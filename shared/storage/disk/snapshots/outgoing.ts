/**
 * Generates the snapshot of one base straight from the indexes, so that it takes no space on the sender's
 * disk.
 *
 * The receiver requests the snapshot in *pieces*, by offset, and every piece states the size of the whole
 * snapshot. So a first pass generates the snapshot without keeping it, and notes the size and checksum of
 * each *part*: the header, the postings of one range of hashes, or the tail.
 *
 * A requested piece is made by generating its parts from the runs again. The index may have merged runs since
 * the first pass. That does not change the result, because a snapshot has only the newest posting of each
 * key.
 */
import { crc32 } from 'node:zlib';
import { partitionPoint } from '#protocol/partition-point';
import type { SnapshotPiece } from '#storage/log-store';
import { encodeBase, type LogBase } from '../format/base';
import { isUpgraded } from '../format/files';
import type { StoreIndexes } from '../indexes/indexes';
import type { KeyIndex } from '../indexes/key-index';
import { mergedPostings } from '../indexes/runs/run-writer';
import { ALL_HASHES, type HashRange } from '../indexes/runs/sorted-run';
import { encodeHeader, encodeTail } from './snapshot';

/** The approximate number of postings in a part, which makes a part a little smaller than a piece. */
const PART_POSTINGS = 10_000;

interface Part {
  readonly offset: number;
  readonly size: number;
  readonly crc: number;
  readonly load: () => Promise<Buffer>;
}

export class OutgoingSnapshot {
  private readonly parts: Part[] = [];
  private size = 0;
  private crc = 0;

  private constructor(private readonly baseIndex: number) {}

  /**
   * Runs the first pass. The postings up to the base must have been flushed to runs, because the memtables
   * are not read. Resolves with null once `isOutdated` returns true. Rejects with the system error, or with a
   * `StorageError` for a damaged block.
   */
  static async of(base: LogBase, indexes: StoreIndexes, isOutdated: () => boolean): Promise<OutgoingSnapshot | null> {
    const { lastIndex } = base.outline;
    const snapshot = new OutgoingSnapshot(lastIndex);
    const header = encodeHeader(base, await encodeBase(base));
    await snapshot.add(async () => header);
    // A base has streams only if its records include the upgrade to format 3. For such a base, the loop
    // leaves `streamsFrom` at the start of the stream index, which comes last. For any other base,
    // `encodeTail` ignores the size of the streams.
    let streamsFrom = 0;
    for (const index of isUpgraded(base) ? [indexes.ids, indexes.streams] : [indexes.ids]) {
      streamsFrom = snapshot.size;
      for (const hashes of await rangesOf(index, lastIndex)) {
        if (isOutdated()) return null;
        await snapshot.add(() => postingsOf(index, lastIndex, hashes));
      }
    }
    const tail = encodeTail(base, snapshot.size - streamsFrom, snapshot.crc);
    await snapshot.add(async () => tail);
    return isOutdated() ? null : snapshot;
  }

  /**
   * Resolves with the piece at `offset`, or with null if a later trim has changed the indexes. Rejects with
   * the system error, or with a `StorageError` for a damaged block.
   */
  async read(offset: number, bytesMax: number): Promise<SnapshotPiece | null> {
    const { parts, baseIndex, size } = this;
    const end = offset + bytesMax;
    const loaded: Buffer[] = [];
    const firstPart = partitionPoint(1, parts.length, (each) => (parts[each] as Part).offset <= offset) - 1;
    for (let at = firstPart; ; at += 1) {
      const part = parts[at];
      // A piece ends between two parts if it can, so that the next piece need not generate the same part
      // again.
      if (part === undefined || (loaded.length > 0 && part.offset + part.size > end)) break;
      const bytes = await part.load();
      if (bytes.length !== part.size || crc32(bytes) !== part.crc) return null;
      loaded.push(bytes.subarray(Math.max(0, offset - part.offset), end - part.offset));
    }
    const bytes = Buffer.concat(loaded);
    return { baseIndex, offset, size, crc: crc32(bytes), bytes };
  }

  private async add(load: Part['load']): Promise<void> {
    const bytes = await load();
    if (bytes.length === 0) return;
    this.parts.push({ offset: this.size, size: bytes.length, crc: crc32(bytes), load });
    this.size += bytes.length;
    this.crc = crc32(bytes, this.crc);
  }
}

/**
 * Divides the hashes into ranges of about `PART_POSTINGS` postings. Hashes are uniform, so the ranges are
 * equally wide.
 */
function rangesOf(index: KeyIndex, upTo: number): Promise<HashRange[]> {
  return index.withRuns(async (runs) => {
    const postings = runs.reduce((sum, { from, trailer }) => sum + (from <= upTo ? trailer.count : 0), 0);
    const length = Math.ceil(postings / PART_POSTINGS);
    const width = Math.ceil(ALL_HASHES.end / length);
    return Array.from({ length }, (_, at) => ({ from: at * width, end: (at + 1) * width }));
  });
}

/** Resolves with the newest posting up to the record `upTo` of each key in this range of hashes. */
function postingsOf(index: KeyIndex, upTo: number, hashes: HashRange): Promise<Buffer> {
  return index.withRuns(async (runs) => {
    const pieces: Buffer[] = [];
    // A run holds the postings of a range of records, and `from` is the first index of that range.
    const within = runs.filter(({ from }) => from <= upTo);
    // The Bloom filter is not needed here, but loading it verifies the run's block directory, which shares
    // its CRC.
    for (const run of within) await run.loadFilter();
    // The merge keeps only each key's newest posting up to `compactTo`. It reuses the buffer that it yields,
    // so the bytes are copied.
    const compactTo = upTo;
    for await (const some of mergedPostings(within, upTo, compactTo, hashes)) pieces.push(Buffer.from(some));
    return Buffer.concat(pieces);
  });
}
