/**
 * Reads one run of an index: a sorted, immutable file with the postings of a range of the log (an SSTable).
 * The file is named `<from>-<to>.ids` after the range that it answers for. A truncation shortens the range by
 * renaming the file; postings beyond it are ignored.
 *
 *     blocks    4096 bytes each: up to 170 postings (postings.ts), ascending; zeros; u32 CRC-32 at 4092
 *     fences    the first 48 bits of each block
 *     filter    see filter.ts
 *     trailer   96 bytes: "RLOGIDS2", store id, salt, u48 from, u48 to, u48 number of ids, u48 bytes
 *               of the filter, u32 level, u32 CRC-32 of fences and filter, zeros; u32 CRC-32 at 92
 *
 * In memory: the fences (8 bytes for 170 ids) and the filter, so a look-up reads at most one block in
 * nearly all cases. A block is verified when it is read.
 *
 * A start reads only the fences of a large run. Their CRC also covers the filter, so until that is loaded,
 * by the scrub or after many look-ups, each look-up checks the fences that it relies on against their blocks.
 */
import { crc32 } from 'node:zlib';
import { partitionPoint } from '#protocol/partition-point';
import type { StreamRange } from '#protocol/stream-index';
import { type OpenFile, readRange } from '#storage/disk/io/file-system';
import type { FileRange } from '#storage/disk/io/gathering/gatherer';
import { damagedFault, lostFault } from '#storage/storage-fault';
import { BloomFilter } from './filter';
import type { KeyHash } from './hash';
import { type Found, highAt, indexAt, lowAt, POSTING_BYTES, readFound } from './postings';

/** Bytes of a block: one page. */
export const BLOCK_BYTES = 4096;
/** Postings in a full block: 170. */
export const ENTRIES_PER_BLOCK = Math.floor((BLOCK_BYTES - 4) / POSTING_BYTES);
/** Offset of the CRC-32 in a block. */
export const BLOCK_CRC_AT = BLOCK_BYTES - 4;
export const TRAILER_BYTES = 96;
const TRAILER_CRC_AT = TRAILER_BYTES - 4;
const NUMBERS_AT = 40;
const LEVEL_AT = 64;
const MAGIC = 'RLOGIDS2';
/** Bytes of a fence in the file. */
const FENCE_BYTES = 6;
/** Characters of a salt. */
export const SALT_LENGTH = 16;
const NAME = /^([0-9]{16})-([0-9]{16})\.ids$/;

/**
 * Runs with more ids keep no filter in memory, which bounds the memory of all filters. There are
 * few such runs, and each costs one read for a look-up.
 */
const FILTER_IDS_MAX = 12_000_000;

const VERIFIED_BLOCKS = 64;
const FILTER_CHUNK_BYTES = 1024 * 1024;
/** A filter is loaded when look-ups without it have read this fraction of its size. */
const UNFILTERED_SHARE = 4;

/** The range of indexes that a run answers for, both ends inclusive. */
export interface RecordRange {
  readonly from: number;
  readonly to: number;
}

/** High halves of hashes, from `from` to before `end`. */
export interface HashRange {
  readonly from: number;
  readonly end: number;
}

export const ALL_HASHES: HashRange = { from: 0, end: 2 ** 48 };

interface RunTrailer extends RecordRange {
  /** The store that wrote it, whose records its indexes are of. */
  readonly storeId: string;
  /** Of the hashes: see hash.ts. */
  readonly salt: string;
  readonly count: number;
  readonly filterBytes: number;
  /** CRC-32 of the fences and the filter. */
  readonly memoryCrc: number;
  /** How many times its ids have been merged. */
  readonly level: number;
}

/** File name of the run of this range. */
export function runName({ from, to }: RecordRange): string {
  return `${String(from).padStart(16, '0')}-${String(to).padStart(16, '0')}.ids`;
}

/** The range in a run's file name; null when the name is not that of a run. */
export function rangeOf(name: string): RecordRange | null {
  const match = NAME.exec(name);
  return match === null ? null : { from: Number(match[1]), to: Number(match[2]) };
}

/** Encodes the trailer, `TRAILER_BYTES` long, with its CRC. */
export function encodeTrailer(trailer: RunTrailer): Buffer {
  const bytes = Buffer.alloc(TRAILER_BYTES);
  bytes.write(MAGIC, 0, 'latin1');
  bytes.write(trailer.storeId, 8, 16, 'latin1');
  bytes.write(trailer.salt, 24, SALT_LENGTH, 'latin1');
  [trailer.from, trailer.to, trailer.count, trailer.filterBytes].forEach((value, at) => {
    bytes.writeUIntBE(value, NUMBERS_AT + at * 6, 6);
  });
  bytes.writeUInt32BE(trailer.level, LEVEL_AT);
  bytes.writeUInt32BE(trailer.memoryCrc, LEVEL_AT + 4);
  bytes.writeUInt32BE(crc32(bytes.subarray(0, TRAILER_CRC_AT)), TRAILER_CRC_AT);
  return bytes;
}

/** Null when it is not an intact trailer. */
export function decodeTrailer(bytes: Buffer): RunTrailer | null {
  if (bytes.length < TRAILER_BYTES || bytes.toString('latin1', 0, 8) !== MAGIC) return null;
  if (crc32(bytes.subarray(0, TRAILER_CRC_AT)) !== bytes.readUInt32BE(TRAILER_CRC_AT)) return null;
  const [from = 0, to = 0, count = 0, filterBytes = 0] = [0, 6, 12, 18].map((at) =>
    bytes.readUIntBE(NUMBERS_AT + at, 6),
  );
  const storeId = bytes.toString('latin1', 8, 24);
  const salt = bytes.toString('latin1', 24, 24 + SALT_LENGTH).replace(/\0+$/, '');
  const [level, memoryCrc] = [bytes.readUInt32BE(LEVEL_AT), bytes.readUInt32BE(LEVEL_AT + 4)];
  return { storeId, salt, from, to, count, filterBytes, level, memoryCrc };
}

/** The fences as they are in the file. */
export function encodeFences(fences: readonly number[] | Float64Array): Buffer {
  const bytes = Buffer.alloc(fences.length * FENCE_BYTES);
  fences.forEach((fence: number, at: number) => {
    bytes.writeUIntBE(fence, at * FENCE_BYTES, FENCE_BYTES);
  });
  return bytes;
}

export function isBlockIntact(block: Buffer): boolean {
  return crc32(block.subarray(0, BLOCK_CRC_AT)) === block.readUInt32BE(BLOCK_CRC_AT);
}

/** An open run. `close` must be called once. */
export class SortedRun {
  /**
   * Last index that the run answers for; below `from` when it answers for none. It is below
   * `savedTo` until a truncation is saved.
   */
  visibleTo: number;
  /** Number of a block that was read and does not match its CRC; null: none. */
  damagedBlock: number | null = null;
  /** It was known at open to have damaged blocks, which no repair can bring back. */
  isLossy = false;
  /** Verified blocks by their number, which block-cache.ts adds and removes. */
  readonly cached = new Map<number, Buffer>();
  /** Called before a lookup reads a block from the file. It may throw to prevent that. */
  beforeRead: (at: number) => void = () => undefined;
  /** The block that a lookup read last, and its number; −1: none. */
  private readonly block = Buffer.allocUnsafe(BLOCK_BYTES);
  private blockNumber = -1;
  /** Null while it is not loaded, and for the largest runs. */
  private filter: BloomFilter | null = null;
  private hasVerifiedFences = false;
  private loading: Promise<boolean> | null = null;
  private unfilteredLookups = 0;

  constructor(
    readonly file: OpenFile,
    readonly trailer: RunTrailer,
    /** First hash's high half of each block. */
    private readonly fences: Float64Array,
    /** As the file is named now. */
    public name: string,
  ) {
    this.visibleTo = this.savedTo;
  }

  /**
   * End of the range in the file's name: the last index that the run will answer for after a crash.
   */
  get savedTo(): number {
    return rangeOf(this.name)?.to ?? this.trailer.to;
  }

  get from(): number {
    return this.trailer.from;
  }

  get blockCount(): number {
    return this.fences.length;
  }

  get trailerOffset(): number {
    return this.blockCount * (BLOCK_BYTES + FENCE_BYTES) + this.trailer.filterBytes;
  }

  /**
   * Checks all but the blocks. Resolves with null, and closes the file, when it is not an intact run
   * of this store; `storeId` null: of any.
   * @param lazyFrom a run with so many postings leaves its filter to `loadFilter`
   */
  static async open(
    file: OpenFile,
    name: string,
    storeId: string | null,
    lazyFrom = Number.POSITIVE_INFINITY,
  ): Promise<SortedRun | null> {
    const run = await SortedRun.check(file, name, storeId);
    if (run !== null && (run.trailer.count >= lazyFrom || (await run.readFilter()))) return run;
    await file.close();
    return null;
  }

  /** Verifies the fences and the filter, unless that was done. Rejects with a `StorageError` `damaged`, or the system error. */
  async loadFilter(): Promise<void> {
    this.loading ??= this.hasVerifiedFences ? null : this.readFilter();
    if ((await this.loading) === false) throw this.damagedFences();
  }

  /**
   * The newest visible posting of the hash at or below the index; null when there is none. Throws a
   * `StorageError` `damaged` when a block does not match its CRC, or `lost` if the run is lossy.
   */
  find(hash: KeyHash, upTo: number): Found | null {
    const last = Math.min(upTo, this.visibleTo);
    if (last < this.from || this.filter?.mayHold(hash) === false) return null;
    return this.foundAt(this.countUpTo(hash, last) - 1, hash);
  }

  /** The visible postings of the hash in a range. Throws like `find`. */
  range(hash: KeyHash, { from, to, limit, order }: StreamRange): Found[] {
    const last = Math.min(to, this.visibleTo);
    if (last < Math.max(from, this.from) || this.filter?.mayHold(hash) === false) return [];
    const postings: Found[] = [];
    const first = order === 'asc' ? this.countUpTo(hash, from - 1) : this.countUpTo(hash, last) - 1;
    for (let posting = first; postings.length < limit; posting += order === 'asc' ? 1 : -1) {
      const found = this.foundAt(posting, hash);
      if (found === null || found.index < from || found.index > last) break;
      postings.push(found);
    }
    return postings;
  }

  /** The block in which the postings of the hash begin, unless the filter rules the hash out. */
  blockOf(hash: KeyHash): number | null {
    const { fences } = this;
    if (fences.length === 0 || this.filter?.mayHold(hash) === false) return null;
    return partitionPoint(1, fences.length, (at) => (fences[at] as number) < hash.high) - 1;
  }

  /**
   * After `loadFilter`: the blocks from `first` to before `end` have all postings whose hash has its high
   * half in the range.
   */
  blocksOf({ from, end }: HashRange): { readonly first: number; readonly end: number } {
    const countBelow = (high: number) => partitionPoint(0, this.blockCount, (at) => (this.fences[at] as number) < high);
    return { first: Math.max(0, countBelow(from) - 1), end: countBelow(end) };
  }

  rangeOf(block: number): FileRange {
    return { file: this.file, position: block * BLOCK_BYTES, length: BLOCK_BYTES };
  }

  /**
   * Reads blocks from block `at` on, as many as fit into `into`; resolves with the number of postings in
   * them. Rejects with a `StorageError` `damaged`.
   */
  async readBlocks(at: number, into: Buffer): Promise<number> {
    const blocks = Math.min(this.fences.length - at, Math.floor(into.length / BLOCK_BYTES));
    into.fill(0, await this.file.read(into.subarray(0, blocks * BLOCK_BYTES), at * BLOCK_BYTES));
    let entries = 0;
    for (let each = 0; each < blocks; each += 1) {
      this.checkBlock(into.subarray(each * BLOCK_BYTES, (each + 1) * BLOCK_BYTES), at + each);
      entries += this.entriesIn(at + each);
    }
    return entries;
  }

  /** Reads all of a file that should be this run. Resolves with false when `pace` has ended it. Rejects with `damaged`. */
  async verify(file: OpenFile, pace: (bytes: number) => Promise<boolean>): Promise<boolean> {
    const found = await SortedRun.check(file, this.name, this.trailer.storeId);
    if (found === null || !(await found.readFilter(false))) throw this.damagedFences();
    const buffer = Buffer.allocUnsafe(Math.min(VERIFIED_BLOCKS, this.blockCount) * BLOCK_BYTES);
    for (let at = 0; at < this.blockCount; at += VERIFIED_BLOCKS) {
      await (file === this.file ? this : found).readBlocks(at, buffer);
      if (!(await pace(buffer.length))) return false;
    }
    return true;
  }

  /** A misplaced block matches its CRC, but not its fence. */
  isBlock(bytes: Buffer, at: number): boolean {
    return isBlockIntact(bytes) && highAt(bytes, 0) === this.fences[at];
  }

  async isBlockDamaged(at: number): Promise<boolean> {
    return at < this.blockCount && !this.isBlock(await readRange(this.file, at * BLOCK_BYTES, BLOCK_BYTES), at);
  }

  /** Null when all blocks are intact. */
  async firstDamagedBlock(): Promise<number | null> {
    for (let at = 0; at < this.blockCount; at += 1) if (await this.isBlockDamaged(at)) return at;
    return null;
  }

  async close(): Promise<void> {
    await this.loading?.catch(() => undefined);
    await this.file.close();
  }

  /** Resolves with false unless the fences and the filter match their CRC. */
  private async readFilter(isKept = this.trailer.count <= FILTER_IDS_MAX): Promise<boolean> {
    const { file, blockCount, trailer } = this;
    const bytes = Buffer.alloc(isKept ? trailer.filterBytes : Math.min(trailer.filterBytes, FILTER_CHUNK_BYTES));
    let crc = crc32(encodeFences(this.fences));
    for (let at = 0; at < trailer.filterBytes; at += FILTER_CHUNK_BYTES) {
      const chunk = bytes.subarray(isKept ? at : 0).subarray(0, Math.min(FILTER_CHUNK_BYTES, trailer.filterBytes - at));
      await file.read(chunk, blockCount * (BLOCK_BYTES + FENCE_BYTES) + at);
      crc = crc32(chunk, crc);
    }
    this.hasVerifiedFences = crc === trailer.memoryCrc;
    if (this.hasVerifiedFences && isKept) this.filter = new BloomFilter(bytes);
    return this.hasVerifiedFences;
  }

  /** Checks the fences around the `count` postings of a block, and loads the filter when that pays. */
  private checkFences(block: number, count: number): void {
    for (const at of block >= 0 && count < this.entriesIn(block) ? [block] : [block, block + 1])
      if (at >= 0 && at < this.blockCount) this.load(at);
    this.unfilteredLookups += 1;
    if (UNFILTERED_SHARE * this.unfilteredLookups * BLOCK_BYTES < this.trailer.filterBytes || this.loading !== null)
      return;
    // The scrub reports a failure. Until then, look-ups go on checking.
    if (this.trailer.count <= FILTER_IDS_MAX) this.loadFilter().catch(() => undefined);
  }

  /** The mark of a block beyond the last makes the next open verify the fences. */
  private damagedFences(): Error {
    this.damagedBlock = this.blockCount;
    return damagedFault(`${this.name}: the fences or the filter of the index are damaged`);
  }

  private checkBlock(block: Buffer, at: number): void {
    if (this.isBlock(block, at)) return;
    this.damagedBlock = at;
    throw (this.isLossy ? lostFault : damagedFault)(`${this.name}: block ${at} of the index is damaged`);
  }

  private static async check(file: OpenFile, name: string, storeId: string | null): Promise<SortedRun | null> {
    const size = await file.size();
    const bytes = Buffer.alloc(TRAILER_BYTES);
    await file.read(bytes, Math.max(size - TRAILER_BYTES, 0));
    const trailer = decodeTrailer(bytes);
    const range = rangeOf(name);
    if (trailer === null || range === null || trailer.storeId !== (storeId ?? trailer.storeId)) return null;
    if (range.from !== trailer.from || range.to > trailer.to) return null;
    const blocks = Math.ceil(trailer.count / ENTRIES_PER_BLOCK);
    const memoryBytes = blocks * FENCE_BYTES + trailer.filterBytes;
    if (size !== blocks * BLOCK_BYTES + memoryBytes + TRAILER_BYTES) return null;
    const memory = await readRange(file, blocks * BLOCK_BYTES, blocks * FENCE_BYTES);
    const fences = Float64Array.from({ length: blocks }, (_, at) => memory.readUIntBE(at * FENCE_BYTES, FENCE_BYTES));
    return new SortedRun(file, trailer, fences, name);
  }

  /**
   * How many postings sort at or before this hash and index. A long stream spans blocks, which are bisected.
   */
  private countUpTo({ high, low }: KeyHash, index: number): number {
    const { fences } = this;
    const isUpTo = (block: Buffer, at: number) =>
      (highAt(block, at) - high || lowAt(block, at) - low || indexAt(block, at) - index) <= 0;
    const beginsUpTo = (at: number) => (fences[at] === high ? isUpTo(this.load(at), 0) : (fences[at] as number) < high);
    const last = partitionPoint(0, fences.length, beginsUpTo) - 1;
    const block = last < 0 ? null : this.load(last);
    const count =
      block === null ? 0 : partitionPoint(0, this.entriesIn(last), (at) => isUpTo(block, at * POSTING_BYTES));
    if (!this.hasVerifiedFences) this.checkFences(last, count);
    return Math.max(last, 0) * ENTRIES_PER_BLOCK + count;
  }

  private entriesIn(block: number): number {
    return Math.min(ENTRIES_PER_BLOCK, this.trailer.count - block * ENTRIES_PER_BLOCK);
  }

  /** Null unless the run's nth posting, counted from 0, has this hash. */
  private foundAt(posting: number, { high, low }: KeyHash): Found | null {
    if (posting < 0 || posting >= this.trailer.count) return null;
    const block = this.load(Math.floor(posting / ENTRIES_PER_BLOCK));
    const at = (posting % ENTRIES_PER_BLOCK) * POSTING_BYTES;
    return highAt(block, at) === high && lowAt(block, at) === low ? readFound(block, at) : null;
  }

  private load(at: number): Buffer {
    const { block } = this;
    if (at === this.blockNumber) return block;
    const cached = this.cached.get(at);
    if (cached !== undefined) return cached;
    this.beforeRead(at);
    this.blockNumber = -1;
    // After a short read, the previous block must not pass for this one.
    block.fill(0, this.file.readSync(block, at * BLOCK_BYTES));
    this.checkBlock(block, at);
    this.blockNumber = at;
    return block;
  }
}
