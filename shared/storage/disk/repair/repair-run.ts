/**
 * Repairs one index run that does not open, or writes a placeholder for a lost run (see repair-indexes.ts).
 *
 * A run consists of blocks of postings, followed by *fences* (the first 48 bits of each block's first hash),
 * a Bloom filter and a trailer (indexes/runs/sorted-run.ts). Those three parts can be derived from intact
 * blocks.
 */
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { StoreLocation } from '../format/files';
import { BloomFilter, filterBytesFor } from '../indexes/runs/filter';
import { highAt, indexAt, lowAt, POSTING_BYTES } from '../indexes/runs/postings';
import { levelOf } from '../indexes/runs/runs';
import {
  BLOCK_BYTES,
  decodeTrailer,
  encodeFences,
  encodeTrailer,
  isBlockIntact,
  POSTINGS_PER_BLOCK,
  type RecordRange,
  runName,
  TRAILER_BYTES,
} from '../indexes/runs/sorted-run';
import { type OpenFile, readRange, withFile, writeFileAs } from '../io/file-system';

export interface RunOwner {
  readonly storeId: string;
  readonly salt: string;
}

/**
 * Derives the run's fences, filter and trailer from its blocks, and writes them in place. Resolves with
 * false, and changes nothing, unless the old trailer or the old fences prove that every block is present and
 * intact.
 */
export async function repairRun(
  { fileSystem, directory }: StoreLocation,
  range: RecordRange,
  owner: RunOwner,
): Promise<boolean> {
  return withFile(fileSystem.open(join(directory, runName(range)), 'write'), async (file) => {
    const size = await file.size();
    // `highAt` and `lowAt` return the two parts of a posting's hash. A fence is the high part.
    const firstHashes: number[] = [];
    const count = await readPostings(file, (block, at) => {
      if (at === 0) firstHashes.push(highAt(block, at));
    });
    const fences = encodeFences(firstHashes);
    const offset = firstHashes.length * BLOCK_BYTES;
    // The filter fills the rest of the file. Its writer sized it for an upper bound of the postings, so it
    // may be larger than `count` needs.
    const filterBytes = size - offset - fences.length - TRAILER_BYTES;
    if (filterBytes < filterBytesFor(count)) return false;
    const oldTrailer = decodeTrailer(await readRange(file, size - TRAILER_BYTES, TRAILER_BYTES));
    const matchesOldFences =
      count === 0 ? filterBytes === filterBytesFor(0) : fences.equals(await readRange(file, offset, fences.length));
    // `range` is the range in the file's name. A truncation of the log shortens a run by renaming its file,
    // so the trailer's range may end later.
    const hasAllBlocks =
      oldTrailer === null
        ? matchesOldFences
        : oldTrailer.count === count && oldTrailer.from === range.from && oldTrailer.to >= range.to;
    if (!hasAllBlocks) return false;
    const filter = new BloomFilter(Buffer.alloc(filterBytes));
    await readPostings(file, (block, at) => filter.add(highAt(block, at), lowAt(block, at)));
    const fencesAndFilter = Buffer.concat([fences, filter.bytes]);
    const trailer = oldTrailer ?? { ...owner, ...range, count, level: levelOf(count) };
    await file.write(
      Buffer.concat([fencesAndFilter, encodeTrailer({ ...trailer, filterBytes, memoryCrc: crc32(fencesAndFilter) })]),
      offset,
    );
    await file.sync();
    return true;
  });
}

/**
 * Writes a run that fails every lookup: its filter admits every key, and its only
 * block is damaged. An empty run would wrongly say that the lost keys never existed.
 */
export async function writePlaceholder(
  { fileSystem, directory }: StoreLocation,
  range: RecordRange,
  owner: RunOwner,
): Promise<void> {
  const filter = Buffer.alloc(filterBytesFor(1), 0xff);
  const fencesAndFilter = Buffer.concat([encodeFences([0]), filter]);
  const trailer = {
    ...owner,
    ...range,
    count: 1,
    level: 0,
    filterBytes: filter.length,
    memoryCrc: crc32(fencesAndFilter),
  };
  const content = Buffer.concat([Buffer.alloc(BLOCK_BYTES), fencesAndFilter, encodeTrailer(trailer)]);
  const names = { directory, temporary: 'new.run', name: runName(range) };
  await writeFileAs(fileSystem, names, (file) => file.write(content, 0));
}

/** Visits the postings of the leading intact blocks, and resolves with their number. */
async function readPostings(file: OpenFile, visit: (block: Buffer, at: number) => void): Promise<number> {
  const block = Buffer.alloc(BLOCK_BYTES);
  let count = 0;
  for (
    let offset = 0;
    (await file.read(block, offset)) === BLOCK_BYTES && isBlockIntact(block);
    offset += BLOCK_BYTES
  ) {
    // No record has index 0, so such a posting is padding.
    for (let at = 0; at < POSTINGS_PER_BLOCK * POSTING_BYTES && indexAt(block, at) > 0; at += POSTING_BYTES) {
      visit(block, at);
      count += 1;
    }
  }
  return count;
}
