/**
 * Writes the run files of an index (see sorted-run.ts for the layout), and merges the postings of adjacent
 * runs.
 *
 * A run is written under a temporary name, synced and renamed, and then the folder is synced. So a file with
 * a run's name is always complete, and a crash leaves at most a temporary file, which the next open removes.
 *
 * Flushes and merges run beside appends and reads. They work in chunks of `CHUNK_BLOCKS` blocks, and each
 * read or write of a chunk yields to the event loop.
 */
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { StoreLocation } from '#storage/disk/format/files';
import { type FileSystem, type OpenFile, writeFileAs } from '#storage/disk/io/file-system';
import { BloomFilter, filterBytesFor } from './filter';
import { copyPosting, highAt, indexAt, lowAt, POSTING_BYTES, type Postings } from './postings';
import {
  ALL_HASHES,
  BLOCK_BYTES,
  BLOCK_CRC_AT,
  encodeFences,
  encodeTrailer,
  type HashRange,
  POSTINGS_PER_BLOCK,
  type RecordRange,
  runName,
  SortedRun,
} from './sorted-run';

/** The description of a run that is about to be written. */
export interface RunPlan extends RecordRange {
  readonly storeId: string;
  readonly salt: string;
  readonly level: number;
  /** An upper bound of the number of postings in the run. It determines the size of the Bloom filter. */
  readonly postingsMax: number;
}

/**
 * The file names of runs that are being written. Each level has its own name, because a long merge pauses for
 * flushes and for lower merges.
 */
export const TEMPORARY_RUN = /^new(?:-[0-9]+)?\.run$/;
/** The number of blocks in one read or write. With fewer, a merge falls behind on a busy event loop. */
const CHUNK_BLOCKS = 64;

/**
 * Writes a run from the sorted `postings`, and resolves with the opened run. Rejects with the system error of
 * a file operation, or with what `postings` throws. If the content could not be written, the temporary file
 * is removed.
 */
export async function writeRun(
  fileSystem: FileSystem,
  directory: string,
  plan: RunPlan,
  postings: Postings,
): Promise<SortedRun> {
  const name = runName(plan);
  const temporary = temporaryNameOf(plan);
  await writeFileAs(fileSystem, { directory, temporary, name }, (file) => writeContent(file, plan, postings));
  return openWritten(fileSystem, join(directory, name), plan);
}

/**
 * Like `writeRun`, but the new file takes the name of an existing run. Windows cannot replace an open file,
 * so `takeOver` gets the new run before the rename, and has to close the old one. If the call rejects after
 * that, the new run stays readable, but the name may still have the old content.
 */
export async function overwriteRun(
  { fileSystem, directory }: StoreLocation,
  plan: RunPlan,
  postings: Postings,
  takeOver: (run: SortedRun) => Promise<void>,
): Promise<void> {
  const temporary = temporaryNameOf(plan);
  const write = (file: OpenFile): Promise<void> => writeContent(file, plan, postings);
  const beforeRename = (): Promise<void> => openWritten(fileSystem, join(directory, temporary), plan).then(takeOver);
  await writeFileAs(fileSystem, { directory, temporary, name: runName(plan) }, write, beforeRename);
}

function temporaryNameOf({ level }: RunPlan): string {
  return level === 0 ? 'new.run' : `new-${level}.run`;
}

async function openWritten(fileSystem: FileSystem, path: string, plan: RunPlan): Promise<SortedRun> {
  const run = await SortedRun.open(await fileSystem.open(path, 'read'), runName(plan), plan.storeId);
  if (run === null) throw new Error(`${runName(plan)} failed verification after writing`);
  return run;
}

async function writeContent(file: OpenFile, plan: RunPlan, postings: Postings): Promise<void> {
  const filter = new BloomFilter(Buffer.alloc(filterBytesFor(plan.postingsMax)));
  const blocks = new BlockWriter(file, plan.postingsMax);
  for await (const some of postings) {
    addHashes(filter, some);
    await blocks.add(some);
  }
  const offset = await blocks.finish();
  const { storeId, salt, from, to, level } = plan;
  const filterBytes = filter.bytes.length;
  const fences = encodeFences(blocks.fences);
  // This checksum covers the parts of the run that a reader keeps in memory.
  const memoryCrc = crc32(filter.bytes, crc32(fences));
  const trailer = { storeId, salt, from, to, level, count: blocks.count, filterBytes, memoryCrc };
  await file.write(fences, offset);
  await file.write(filter.bytes, offset + fences.length);
  await file.write(encodeTrailer(trailer), offset + fences.length + filterBytes);
}

/**
 * Adds the hashes of the postings to the filter. A stream's postings are adjacent, so repeats of its hash are
 * skipped.
 */
function addHashes(filter: BloomFilter, postings: Buffer): void {
  let lastHigh = -1;
  let lastLow = -1;
  for (let at = 0; at < postings.length; at += POSTING_BYTES) {
    const high = highAt(postings, at);
    const low = lowAt(postings, at);
    if (high !== lastHigh || low !== lastLow) filter.add(high, low);
    lastHigh = high;
    lastLow = low;
  }
}

class BlockWriter {
  count = 0;
  /** The block directory: the high half of the first hash in each block. */
  readonly fences: number[] = [];
  /**
   * The buffer for the blocks of one write. It is reused, because buffers that wait for the garbage collector
   * count toward the node's memory.
   */
  private readonly chunk: Buffer;
  /** The offset of the unfinished block in the chunk. */
  private blockAt = 0;
  /** The number of postings in the unfinished block. */
  private inBlock = 0;
  private offset = 0;

  constructor(
    private readonly file: OpenFile,
    postingsMax: number,
  ) {
    this.chunk = Buffer.allocUnsafe(
      Math.min(CHUNK_BLOCKS, Math.floor(postingsMax / POSTINGS_PER_BLOCK) + 1) * BLOCK_BYTES,
    );
  }

  async add(postings: Buffer): Promise<void> {
    for (let at = 0; at < postings.length;) {
      if (this.inBlock === 0) this.fences.push(highAt(postings, at));
      const count = Math.min(POSTINGS_PER_BLOCK - this.inBlock, (postings.length - at) / POSTING_BYTES);
      postings.copy(this.chunk, this.blockAt + this.inBlock * POSTING_BYTES, at, at + count * POSTING_BYTES);
      at += count * POSTING_BYTES;
      this.inBlock += count;
      this.count += count;
      if (this.inBlock === POSTINGS_PER_BLOCK) this.closeBlock();
      if (this.blockAt === this.chunk.length) await this.flush();
    }
  }

  /** Writes the remaining blocks, and resolves with the file offset at which they end. */
  async finish(): Promise<number> {
    if (this.inBlock > 0) this.closeBlock();
    await this.flush();
    return this.offset;
  }

  private closeBlock(): void {
    const block = this.chunk.subarray(this.blockAt, this.blockAt + BLOCK_BYTES).fill(0, this.inBlock * POSTING_BYTES);
    block.writeUInt32BE(crc32(block.subarray(0, BLOCK_CRC_AT)), BLOCK_CRC_AT);
    this.blockAt += BLOCK_BYTES;
    this.inBlock = 0;
  }

  private async flush(): Promise<void> {
    await this.file.write(this.chunk.subarray(0, this.blockAt), this.offset);
    this.offset += this.blockAt;
    this.blockAt = 0;
  }
}

/** The maximum number of postings in one buffer that a `Postings` generator yields. */
const PIECE_POSTINGS = 1024;

/** Yields postings that are in memory, in pieces. */
export async function* piecesOf(postings: Buffer): AsyncGenerator<Buffer> {
  for (let at = 0; at < postings.length; at += PIECE_POSTINGS * POSTING_BYTES)
    yield postings.subarray(at, at + PIECE_POSTINGS * POSTING_BYTES);
}

/**
 * Merges the postings of several runs, which must be in log order. The result is limited to the records up to
 * `index` and to the range `hashes`. Each yielded buffer is overwritten by the next.
 *
 * Up to the record `compactTo`, only each hash's newest posting is kept. The stream index uses this for
 * trimmed records, of which it needs only each stream's last version.
 *
 * A run's file name holds the range of records that the run covers, and `savedTo` is the end of that range. A
 * truncation of the log first hides postings only in memory, and later renames the file to a shorter range.
 * The merge keeps the hidden postings until that rename, because a crash before it would undo the truncation.
 */
export async function* mergedPostings(
  runs: readonly SortedRun[],
  index = Number.POSITIVE_INFINITY,
  compactTo = 0,
  hashes = ALL_HASHES,
): Postings {
  const cursors = runs.map((run) => new RunCursor(run, index, hashes));
  await Promise.all(cursors.map((cursor) => cursor.refill()));
  const piece = Buffer.allocUnsafe(PIECE_POSTINGS * POSTING_BYTES);
  let length = 0;
  for (let least = leastOf(cursors); least !== null; least = leastOf(cursors)) {
    if (least.isWanted) {
      // Compaction: this posting overwrites the previous one, which is an older posting of the same key.
      if (length > 0 && least.index <= compactTo && least.hasHashOf(piece, length - POSTING_BYTES))
        length -= POSTING_BYTES;
      if (length === piece.length) {
        yield piece;
        length = 0;
      }
      copyPosting(least.buffer, least.at, piece, length);
      length += POSTING_BYTES;
    }
    if (!least.advance()) await least.refill();
  }
  if (length > 0) yield piece.subarray(0, length);
}

/**
 * Returns the cursor with the lowest hash, or null if all cursors are at their ends. Among equal hashes the
 * oldest run wins, which keeps a key's postings in log order.
 */
function leastOf(cursors: readonly RunCursor[]): RunCursor | null {
  let least: RunCursor | null = null;
  for (const cursor of cursors) {
    if (cursor.high > (least === null ? HIGH_MAX : least.high)) continue;
    if (least === null || cursor.high < least.high || cursor.low < least.low) least = cursor;
  }
  return least;
}

/** The largest `high` half of a hash. A cursor at its end has a larger `high`, so `leastOf` skips it. */
const HIGH_MAX = 2 ** 48 - 1;

/** Reads a range of a run, one chunk in memory at a time. */
class RunCursor {
  readonly buffer: Buffer;
  /**
   * The offset of the current posting in the buffer. The next three fields are its hash and its record index.
   * `high` is infinite at the end of the range.
   */
  at = 0;
  high = Number.POSITIVE_INFINITY;
  low = Number.POSITIVE_INFINITY;
  index = 0;
  private nextBlock: number;
  private readonly endBlock: number;
  private posting = 0;
  private postingCount = 0;

  /** The postings after this record index are skipped. */
  private readonly lastIndex: number;

  constructor(
    private readonly run: SortedRun,
    index: number,
    private readonly hashes: HashRange,
  ) {
    ({ first: this.nextBlock, end: this.endBlock } = run.blocksOf(hashes));
    this.buffer = Buffer.allocUnsafe(Math.min(CHUNK_BLOCKS, this.endBlock - this.nextBlock) * BLOCK_BYTES);
    this.lastIndex = Math.min(run.savedTo, index);
  }

  get isWanted(): boolean {
    return this.index <= this.lastIndex && this.high >= this.hashes.from && this.high < this.hashes.end;
  }

  hasHashOf(postings: Buffer, at: number): boolean {
    return this.high === highAt(postings, at) && this.low === lowAt(postings, at);
  }

  async refill(): Promise<void> {
    this.postingCount = this.nextBlock < this.endBlock ? await this.run.readBlocks(this.nextBlock, this.buffer) : 0;
    this.nextBlock += CHUNK_BLOCKS;
    this.posting = -1;
    if (!this.advance()) this.high = Number.POSITIVE_INFINITY;
  }

  /** Returns false when the buffer has no further posting. */
  advance(): boolean {
    this.posting += 1;
    if (this.posting >= this.postingCount) return false;
    const block = Math.floor(this.posting / POSTINGS_PER_BLOCK);
    this.at = block * BLOCK_BYTES + (this.posting % POSTINGS_PER_BLOCK) * POSTING_BYTES;
    this.high = highAt(this.buffer, this.at);
    this.low = lowAt(this.buffer, this.at);
    this.index = indexAt(this.buffer, this.at);
    return true;
  }
}
