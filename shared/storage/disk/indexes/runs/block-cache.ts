/**
 * Caches verified blocks of the runs of both indexes, and lets lookups wait for the disk without blocking the
 * event loop.
 *
 * Lookups are synchronous, because the master's core makes each decision in one step. A lookup that misses
 * the cache would thus block on the disk. There are two ways to avoid that:
 *
 * - A read request wraps its lookups in `lookUp`, which runs them against the cache alone. The first missing
 *   block interrupts them with an exception. That block is fetched asynchronously, together with the key's
 *   block in every other run, and the lookups start again.
 * - An append waits for `prefetch` before the core sees it.
 *
 * A few lookups use neither way, and so read a missing block synchronously: those of a very large append
 * beyond its prefetched entries, of a tail that waits for a stream, and of a redelivered AMQP append.
 */
import type { FileRange, Gatherer } from '#storage/disk/io/gathering/gatherer';
import { BATCH_BYTES } from '#storage/disk/io/gathering/reading-thread';
import { BLOCK_BYTES, type SortedRun } from './sorted-run';

/** The capacity of the cache: 16 MiB, or 700,000 postings. The oldest block is evicted first. */
const BLOCKS_MAX = 4_096;
/**
 * The number of fetches after which `lookUp` reads synchronously. A binary search in the longest stream needs
 * fewer, so reaching the limit means that other readers keep evicting the blocks.
 */
const FETCHES_MAX = 128;
/**
 * The maximum number of rounds in a prefetch. A round fetches one missing block for each key. Each false
 * positive of a Bloom filter, and each run without a filter, costs a key one more round.
 */
const ROUNDS_MAX = 32;
const BATCH_BLOCKS = BATCH_BYTES / BLOCK_BYTES;

/** A block of a run, by its number. */
export interface RunBlock {
  readonly run: SortedRun;
  readonly at: number;
}

/**
 * The exception that interrupts a lookup. It is created once, because capturing a stack costs more than the
 * lookup.
 */
const INTERRUPTION = new Error('a block of the index is not in memory');

export class BlockCache {
  /**
   * A ring of the cached blocks. A slot refers to its run's `cached` map instead of the run, so that it does
   * not keep the Bloom filter of a merged run alive.
   */
  private readonly slots: { readonly cached: SortedRun['cached']; readonly at: number; readonly bytes: Buffer }[] = [];
  private next = 0;
  /** The blocks that the running `lookUp` or `prefetch` lacks, or null if neither is running. */
  private missing: RunBlock[] | null = null;
  /**
   * Whether a miss also fetches the key's blocks in the other runs. A read request will need those blocks
   * next, but an append needs only the newest posting.
   */
  private wantsAll = true;
  private readonly fetches = new Set<Promise<unknown>>();

  constructor(private readonly gatherer: Gatherer) {}

  /**
   * Runs `find`, and resolves with its result or rejects with its error. It blocks on the disk only after a
   * failed fetch or too many fetches. `find` may run several times, and must rethrow any error that it does
   * not know.
   */
  async lookUp<T>(find: () => T): Promise<T> {
    for (let fetches = 0; fetches < FETCHES_MAX; fetches += 1) {
      const missing: RunBlock[] = [];
      this.missing = missing;
      try {
        return find();
      } catch (error) {
        if (error !== INTERRUPTION) throw error;
      } finally {
        this.missing = null;
      }
      if (!(await this.fetch(missing))) break;
    }
    // The last attempt reads synchronously. If a block could not be fetched, this attempt throws the real
    // error.
    return find();
  }

  /**
   * Fetches concurrently the blocks that `find` needs for these keys. Returns null if no block is missing.
   * The promise never rejects: the real lookup later reads a missing block synchronously, and reports the
   * failure.
   */
  prefetch<Key>(keys: readonly Key[], find: (key: Key) => void, roundsLeft = ROUNDS_MAX): Promise<void> | null {
    const missing: RunBlock[] = [];
    const waiting: Key[] = [];
    this.missing = missing;
    this.wantsAll = false;
    for (const key of keys) {
      try {
        find(key);
      } catch (error) {
        if (error === INTERRUPTION) waiting.push(key);
      }
    }
    this.missing = null;
    this.wantsAll = true;
    if (waiting.length === 0 || roundsLeft === 0) return null;
    const batches = Array.from({ length: Math.ceil(missing.length / BATCH_BLOCKS) }, (_, at) =>
      this.fetch(missing.slice(at * BATCH_BLOCKS, (at + 1) * BATCH_BLOCKS)),
    );
    return Promise.all(batches).then(() => this.prefetch(waiting, find, roundsLeft - 1) ?? undefined);
  }

  /**
   * Notes that `block` is missing, and interrupts the running `lookUp` or `prefetch` by throwing. If neither
   * is running, it returns, and the caller reads the block synchronously.
   * @param otherBlocks returns the blocks of the other runs that may hold the same key
   */
  interruptFor(block: RunBlock, otherBlocks: () => readonly RunBlock[]): void {
    if (this.missing === null) return;
    this.missing.push(block, ...(this.wantsAll ? otherBlocks() : []).filter(({ run, at }) => !run.cached.has(at)));
    throw INTERRUPTION;
  }

  /** Resolves when the fetches under way have ended, so that a run can be closed. */
  async settled(): Promise<void> {
    await Promise.all(this.fetches);
  }

  /**
   * Reads the blocks, and caches the intact ones. Resolves with true if the first block, which interrupted
   * the lookup, is among them.
   */
  private async fetch(blocks: readonly RunBlock[]): Promise<boolean> {
    const ranges = blocks.map((block) => ({ block, ...block.run.rangeOf(block.at) }));
    let isFetched = false;
    const keepIfIntact = (
      range: FileRange & { readonly block: RunBlock },
      buffer: Buffer,
      start: number,
      end: number,
    ) => {
      const bytes = buffer.subarray(start, end);
      if (bytes.length < BLOCK_BYTES || !range.block.run.isBlock(bytes, range.block.at)) return;
      this.keep(range.block, bytes);
      isFetched ||= range === ranges[0];
    };
    const fetching = this.gatherer.read(ranges, keepIfIntact).catch(() => undefined);
    this.fetches.add(fetching);
    await fetching;
    this.fetches.delete(fetching);
    return isFetched;
  }

  private keep({ run, at }: RunBlock, block: Buffer): void {
    if (run.cached.has(at)) return;
    const oldest = this.slots[this.next];
    oldest?.cached.delete(oldest.at);
    const bytes = oldest?.bytes ?? Buffer.allocUnsafeSlow(BLOCK_BYTES);
    bytes.set(block);
    run.cached.set(at, bytes);
    this.slots[this.next] = { cached: run.cached, at, bytes };
    this.next = (this.next + 1) % BLOCKS_MAX;
  }
}
