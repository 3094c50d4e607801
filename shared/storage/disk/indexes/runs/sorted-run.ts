/**
 * Reads one *run* of an index: a sorted, immutable file with the postings of a range of the log (an SSTable).
 * In the id index and the stream index alike, the file is named `<from>-<to>.ids` after that range. A
 * truncation shortens the range by renaming the file, and the postings beyond the new end are ignored.
 *
 *     blocks    4096 bytes each: up to 170 postings (postings.ts), ascending; zeros; u32 CRC-32 at 4092
 *     fences    the first 48 bits of each block
 *     filter    a Bloom filter (filter.ts)
 *     trailer   96 bytes: "RLOGIDS2", store id, salt, u48 from, u48 to, u48 number of postings, u48 bytes
 *               of the filter, u32 level, u32 CRC-32 of fences and filter, zeros; u32 CRC-32 at 92
 *
 * The *fences* are the block directory: a binary search in them finds the block of a hash. The fences (8
 * bytes per block) and the filter stay in memory, so nearly every lookup reads at most one block. A block is
 * verified when it is read.
 *
 * The open does not read the filter of a large run. One CRC covers both the fences and the filter, so the
 * fences are unverified until the scrub, a snapshot or many lookups cause the filter to be loaded. Until
 * then, each lookup checks the fences that it relies on against their blocks.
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

/** The size of a block: one page. */
export const BLOCK_BYTES = 4096;
/** The number of postings in a full block. */
export const POSTINGS_PER_BLOCK = Math.floor((BLOCK_BYTES - 4) / POSTING_BYTES);
/** The offset of the CRC-32 in a block. */
export const BLOCK_CRC_AT = BLOCK_BYTES - 4;
export const TRAILER_BYTES = 96;
const TRAILER_CRC_AT = TRAILER_BYTES - 4;
const NUMBERS_AT = 40;
const LEVEL_AT = 64;
const MAGIC = 'RLOGIDS2';
/** The size of a fence in the file. */
const FENCE_BYTES = 6;
/** The number of characters of the salt that are used and stored. */
export const SALT_LENGTH = 16;
const NAME = /^([0-9]{16})-([0-9]{16})\.ids$/;

/**
 * A run with more postings keeps no filter in memory, which limits the memory of all filters. There are few
 * such runs, and every lookup in one reads a block.
 *
 * The limit counts postings, and not the bytes of the filter. A merge sizes the filter for its inputs, and
 * may then leave out most of their postings. The resulting small run must keep its oversized filter.
 * Otherwise every lookup would read one of its few blocks, and damage to that block would fail the lookups of
 * unrelated keys.
 */
const FILTER_POSTINGS_MAX = 12_000_000;

/** The number of blocks that `verify` reads at once. */
const VERIFIED_BLOCKS = 64;
const FILTER_CHUNK_BYTES = 1024 * 1024;
/**
 * Without its filter, each lookup reads a block. The filter is loaded once those blocks add up to the
 * filter's size divided by this number.
 */
const UNFILTERED_DIVISOR = 4;

/** The range of record indexes that a run covers, both ends inclusive. */
export interface RecordRange {
  readonly from: number;
  readonly to: number;
}

/**
 * A range of the high halves of hashes, which are the first 48 of their 96 bits. `from` is inclusive, and
 * `end` is exclusive.
 */
export interface HashRange {
  readonly from: number;
  readonly end: number;
}

export const ALL_HASHES: HashRange = { from: 0, end: 2 ** 48 };

interface RunTrailer extends RecordRange {
  /** The store that the run belongs to. The postings refer to the records of that store. */
  readonly storeId: string;
  /** The salt of the key hashes (hash.ts). */
  readonly salt: string;
  /** The number of postings. */
  readonly count: number;
  readonly filterBytes: number;
  /** The CRC-32 of the fences and the filter. */
  readonly memoryCrc: number;
  /** The run's level in the LSM tree: 0 after a flush, and one more after each merge. */
  readonly level: number;
}

/** Returns the file name of the run with this range. */
export function runName({ from, to }: RecordRange): string {
  return `${String(from).padStart(16, '0')}-${String(to).padStart(16, '0')}.ids`;
}

/** Returns the range in a run's file name, or null if the name is not a run's. */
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

/** Returns null if the bytes are not an intact trailer. */
export function decodeTrailer(bytes: Buffer): RunTrailer | null {
  if (bytes.length < TRAILER_BYTES || bytes.toString('latin1', 0, 8) !== MAGIC) return null;
  if (crc32(bytes.subarray(0, TRAILER_CRC_AT)) !== bytes.readUInt32BE(TRAILER_CRC_AT)) return null;
  const [from = 0, to = 0, count = 0, filterBytes = 0] = [0, 6, 12, 18].map((at) =>
    bytes.readUIntBE(NUMBERS_AT + at, 6),
  );
  const storeId = bytes.toString('latin1', 8, 24);
  const salt = bytes.toString('latin1', 24, 24 + SALT_LENGTH).replace(/\0+$/, '');
  const level = bytes.readUInt32BE(LEVEL_AT);
  const memoryCrc = bytes.readUInt32BE(LEVEL_AT + 4);
  return { storeId, salt, from, to, count, filterBytes, level, memoryCrc };
}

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
   * The last index that lookups see in this run. It is below `from` if a truncation has hidden the whole run,
   * and below `savedTo` until that truncation is saved.
   */
  visibleTo: number;
  /**
   * The number of the block in which a read last found damage, or null if none did. `blockCount` stands for
   * the fences or the filter.
   */
  damagedBlock: number | null = null;
  /**
   * True if the open has confirmed a damaged block (damage-marks.ts) and kept the run, because the log cannot
   * rebuild it. Only another node's snapshot can restore the postings.
   */
  isLossy = false;
  /** The run's cached blocks, by their number. block-cache.ts verifies, adds and evicts them. */
  readonly cached = new Map<number, Buffer>();
  /**
   * A hook that runs before a lookup reads a block synchronously. The block cache may throw from this hook,
   * in order to read the block asynchronously and then repeat the lookup.
   */
  beforeRead: (at: number) => void = () => undefined;
  /**
   * The block that a lookup last read synchronously. `blockNumber` is its number, or −1 if the buffer holds
   * no valid block.
   */
  private readonly block = Buffer.allocUnsafeSlow(BLOCK_BYTES);
  private blockNumber = -1;
  /** The Bloom filter. It is null until it is loaded, and stays null if it is too large to keep. */
  private filter: BloomFilter | null = null;
  private hasVerifiedFences = false;
  private loading: Promise<boolean> | null = null;
  private unfilteredLookups = 0;

  constructor(
    readonly file: OpenFile,
    readonly trailer: RunTrailer,
    /** The high half of the first hash in each block. */
    private readonly fences: Float64Array,
    /** The current file name, which a saved truncation changes. */
    public name: string,
  ) {
    this.visibleTo = this.savedTo;
  }

  /** The end of the range in the file name: the last index that the run would cover after a crash. */
  get savedTo(): number {
    return rangeOf(this.name)?.to ?? this.trailer.to;
  }

  get from(): number {
    return this.trailer.from;
  }

  get blockCount(): number {
    return this.fences.length;
  }

  private get keepsFilter(): boolean {
    return this.trailer.count <= FILTER_POSTINGS_MAX;
  }

  get trailerOffset(): number {
    return this.blockCount * (BLOCK_BYTES + FENCE_BYTES) + this.trailer.filterBytes;
  }

  /**
   * Opens a run, and verifies everything but its blocks. If the file is not an intact run of the store, it
   * closes the file and resolves with null.
   * @param storeId null accepts a run of any store
   * @param lazyFrom a run with at least this many postings leaves its fences and filter unverified until
   * `loadFilter`
   */
  static async open(
    file: OpenFile,
    name: string,
    storeId: string | null,
    lazyFrom = Number.POSITIVE_INFINITY,
  ): Promise<SortedRun | null> {
    const run = await SortedRun.readLayout(file, name, storeId);
    if (run !== null && (run.trailer.count >= lazyFrom || (await run.readFilter()))) return run;
    await file.close();
    return null;
  }

  /**
   * Loads the filter and verifies it together with the fences, unless that was done. Rejects with a
   * `StorageError` `damaged`, or with the system error.
   */
  async loadFilter(): Promise<void> {
    this.loading ??= this.hasVerifiedFences ? null : this.readFilter();
    if ((await this.loading) === false) throw this.damagedFences();
  }

  /**
   * Returns the hash's newest visible posting at or below the index `upTo`, or null if there is none. If a
   * block is damaged, it throws a `StorageError`: `lost` for a lossy run, and otherwise `damaged`.
   */
  find(hash: KeyHash, upTo: number): Found | null {
    const last = Math.min(upTo, this.visibleTo);
    if (last < this.from || this.filter?.mayHold(hash) === false) return null;
    return this.foundAt(this.countUpTo(hash, last) - 1, hash);
  }

  /**
   * Returns the hash's visible postings in a range of indexes. Throws `damaged` or `lost` if a block is
   * damaged.
   */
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

  /**
   * Returns the first block that may hold postings of the hash, or null if the run is empty or its filter
   * rules the hash out.
   */
  blockOf(hash: KeyHash): number | null {
    const { fences } = this;
    if (fences.length === 0 || this.filter?.mayHold(hash) === false) return null;
    return partitionPoint(1, fences.length, (at) => (fences[at] as number) < hash.high) - 1;
  }

  /**
   * Returns the blocks that hold all postings in a range of hashes; `end` is exclusive. The result relies on
   * the fences, which `loadFilter` verifies.
   */
  blocksOf({ from, end }: HashRange): { readonly first: number; readonly end: number } {
    const countBelow = (high: number) => partitionPoint(0, this.blockCount, (at) => (this.fences[at] as number) < high);
    return { first: Math.max(0, countBelow(from) - 1), end: countBelow(end) };
  }

  rangeOf(block: number): FileRange {
    return { file: this.file, position: block * BLOCK_BYTES, length: BLOCK_BYTES };
  }

  /**
   * Reads and verifies blocks from block `at` on, as many as fit into `into`, and resolves with the number of
   * postings in them. Rejects with a `StorageError` `damaged`, or with `lost` for a lossy run.
   */
  async readBlocks(at: number, into: Buffer): Promise<number> {
    const blocks = Math.min(this.fences.length - at, Math.floor(into.length / BLOCK_BYTES));
    into.fill(0, await this.file.read(into.subarray(0, blocks * BLOCK_BYTES), at * BLOCK_BYTES));
    let postingCount = 0;
    for (let each = 0; each < blocks; each += 1) {
      this.checkBlock(into.subarray(each * BLOCK_BYTES, (each + 1) * BLOCK_BYTES), at + each);
      postingCount += this.postingsIn(at + each);
    }
    return postingCount;
  }

  /**
   * Verifies all of `file`, which is this run's own handle or the file that the scrub has opened by name.
   * Resolves with false if `pace` has stopped the check. Rejects with a `StorageError` `damaged`.
   */
  async verify(file: OpenFile, pace: (bytes: number) => Promise<boolean>): Promise<boolean> {
    const found = await SortedRun.readLayout(file, this.name, this.trailer.storeId);
    if (found === null || !(await found.readFilter(false))) throw this.damagedFences();
    const buffer = Buffer.allocUnsafe(Math.min(VERIFIED_BLOCKS, this.blockCount) * BLOCK_BYTES);
    for (let at = 0; at < this.blockCount; at += VERIFIED_BLOCKS) {
      // A damaged block is noted in `this.damagedBlock` only if it was read through the run's own handle.
      await (file === this.file ? this : found).readBlocks(at, buffer);
      if (!(await pace(buffer.length))) return false;
    }
    return true;
  }

  /**
   * Whether the bytes are the intact block `at`. A block that the disk wrote to the wrong place matches its
   * CRC, but not its fence.
   */
  isBlock(bytes: Buffer, at: number): boolean {
    return isBlockIntact(bytes) && highAt(bytes, 0) === this.fences[at];
  }

  async isBlockDamaged(at: number): Promise<boolean> {
    return at < this.blockCount && !this.isBlock(await readRange(this.file, at * BLOCK_BYTES, BLOCK_BYTES), at);
  }

  /** Resolves with null if all blocks are intact. */
  async firstDamagedBlock(): Promise<number | null> {
    for (let at = 0; at < this.blockCount; at += 1) if (await this.isBlockDamaged(at)) return at;
    return null;
  }

  async close(): Promise<void> {
    await this.loading?.catch(() => undefined);
    await this.file.close();
  }

  /**
   * Reads the filter, and resolves with whether the fences and the filter match their CRC. The filter stays
   * in memory only if `isKept`.
   */
  private async readFilter(isKept = this.keepsFilter): Promise<boolean> {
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

  /**
   * Checks the unverified fences on which a search has relied, by loading their blocks. A search that ran to
   * the end of its block has relied on the next fence too. After enough such lookups, the filter is loaded in
   * the background.
   * @param block the block in which the search ended, or −1 if it ended before the first block
   * @param count the number of postings in `block` before the point at which the search ended
   */
  private checkFences(block: number, count: number): void {
    const endedInsideBlock = block >= 0 && count < this.postingsIn(block);
    for (const at of endedInsideBlock ? [block] : [block, block + 1])
      if (at >= 0 && at < this.blockCount) this.load(at);
    this.unfilteredLookups += 1;
    const isTooEarly = UNFILTERED_DIVISOR * this.unfilteredLookups * BLOCK_BYTES < this.trailer.filterBytes;
    if (isTooEarly || this.loading !== null) return;
    // The scrub reports a failure to load. Until then, lookups keep checking their fences.
    if (this.keepsFilter) this.loadFilter().catch(() => undefined);
  }

  /**
   * Returns the error for damaged fences, and notes the damage as a block beyond the last. `KeyIndex.close`
   * writes a mark for that block, which makes the next open verify the fences.
   */
  private damagedFences(): Error {
    this.damagedBlock = this.blockCount;
    return damagedFault(`${this.name}: the fences or the filter of the index are damaged`);
  }

  private checkBlock(block: Buffer, at: number): void {
    if (this.isBlock(block, at)) return;
    this.damagedBlock = at;
    throw (this.isLossy ? lostFault : damagedFault)(`${this.name}: block ${at} of the index is damaged`);
  }

  /**
   * Reads the trailer and the fences. Resolves with null if the trailer is damaged, or does not match the
   * name, the store or the file's size.
   */
  private static async readLayout(file: OpenFile, name: string, storeId: string | null): Promise<SortedRun | null> {
    const size = await file.size();
    const bytes = Buffer.alloc(TRAILER_BYTES);
    await file.read(bytes, Math.max(size - TRAILER_BYTES, 0));
    const trailer = decodeTrailer(bytes);
    const range = rangeOf(name);
    if (trailer === null || range === null || trailer.storeId !== (storeId ?? trailer.storeId)) return null;
    if (range.from !== trailer.from || range.to > trailer.to) return null;
    const blocks = Math.ceil(trailer.count / POSTINGS_PER_BLOCK);
    const memoryBytes = blocks * FENCE_BYTES + trailer.filterBytes;
    if (size !== blocks * BLOCK_BYTES + memoryBytes + TRAILER_BYTES) return null;
    const encoded = await readRange(file, blocks * BLOCK_BYTES, blocks * FENCE_BYTES);
    const fences = Float64Array.from({ length: blocks }, (_, at) => encoded.readUIntBE(at * FENCE_BYTES, FENCE_BYTES));
    return new SortedRun(file, trailer, fences, name);
  }

  /**
   * Returns the number of postings that sort at or before this hash and index. A long stream spans several
   * blocks with equal fences, so the binary search has to read some of those blocks.
   */
  private countUpTo({ high, low }: KeyHash, index: number): number {
    const { fences } = this;
    const sortsAtOrBefore = (block: Buffer, at: number) =>
      (highAt(block, at) - high || lowAt(block, at) - low || indexAt(block, at) - index) <= 0;
    const beginsAtOrBefore = (at: number) =>
      fences[at] === high ? sortsAtOrBefore(this.load(at), 0) : (fences[at] as number) < high;
    const blockNumber = partitionPoint(0, fences.length, beginsAtOrBefore) - 1;
    const block = blockNumber < 0 ? null : this.load(blockNumber);
    const count =
      block === null
        ? 0
        : partitionPoint(0, this.postingsIn(blockNumber), (at) => sortsAtOrBefore(block, at * POSTING_BYTES));
    if (!this.hasVerifiedFences) this.checkFences(blockNumber, count);
    return Math.max(blockNumber, 0) * POSTINGS_PER_BLOCK + count;
  }

  private postingsIn(block: number): number {
    return Math.min(POSTINGS_PER_BLOCK, this.trailer.count - block * POSTINGS_PER_BLOCK);
  }

  /**
   * Returns the posting with this number, counted from 0, or null if it does not exist or has another hash.
   */
  private foundAt(posting: number, { high, low }: KeyHash): Found | null {
    if (posting < 0 || posting >= this.trailer.count) return null;
    const block = this.load(Math.floor(posting / POSTINGS_PER_BLOCK));
    const at = (posting % POSTINGS_PER_BLOCK) * POSTING_BYTES;
    return highAt(block, at) === high && lowAt(block, at) === low ? readFound(block, at) : null;
  }

  private load(at: number): Buffer {
    const { block } = this;
    if (at === this.blockNumber) return block;
    const cached = this.cached.get(at);
    if (cached !== undefined) return cached;
    this.beforeRead(at);
    this.blockNumber = -1;
    // The rest of the buffer is zeroed, so that after a short read the previous block cannot pass for this
    // one.
    block.fill(0, this.file.readSync(block, at * BLOCK_BYTES));
    this.checkBlock(block, at);
    this.blockNumber = at;
    return block;
  }
}
