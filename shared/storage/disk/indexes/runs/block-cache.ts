/**
 * Caches verified blocks of an index's runs, and lets lookups wait for the disk without blocking.
 *
 * Lookups are synchronous, because a core decides in one step. A reader can wait, so `lookUp` runs its
 * lookups against the cache alone. The first missing block interrupts them; it is fetched together with
 * the key's block in every other run, and the lookups start again. An append waits for `prefetch` before the
 * core sees it.
 */
import type { FileRange, Gatherer } from '#storage/disk/io/gathering/gatherer';
import { BATCH_BYTES } from '#storage/disk/io/gathering/reading-thread';
import { BLOCK_BYTES, type SortedRun } from './sorted-run';

/** 16 MiB, for 700,000 postings. The oldest block is replaced first. */
const BLOCKS_MAX = 4_096;
/** A bisection of the longest stream needs fewer. Beyond it, other readers keep replacing the blocks. */
const FETCHES_MAX = 128;
/** Each false positive of a filter, and each run without one, takes a round. */
const ROUNDS_MAX = 32;
const BATCH_BLOCKS = BATCH_BYTES / BLOCK_BYTES;

/** A block of a run, by its number. */
export interface RunBlock {
  readonly run: SortedRun;
  readonly at: number;
}

/** Made once: an error with a new stack costs more than the lookup. */
const INTERRUPTION = new Error('a block of the index is not in memory');

export class BlockCache {
  /** They do not refer to their runs, whose filters are garbage after a merge. */
  private readonly slots: { readonly of: SortedRun['cached']; readonly at: number; readonly bytes: Buffer }[] = [];
  private next = 0;
  /** The blocks that the running `lookUp` lacks; null outside it. */
  private missing: RunBlock[] | null = null;
  /** A reader goes on to the key's other blocks. An append needs only the newest posting. */
  private wantsAll = true;
  private readonly fetches = new Set<Promise<unknown>>();

  constructor(private readonly gatherer: Gatherer) {}

  /**
   * Resolves with what `find` returns, or rejects with what it throws. `find` may run several times, and
   * must pass on an error that it does not know.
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
    // This lookup reads by itself, and reports why a block could not be fetched.
    return find();
  }

  /**
   * Fetches the blocks that `find` needs for these keys, side by side. Null when it needs none. Never
   * rejects: a later `find` reads by itself, and reports what has failed.
   */
  prefetch<Key>(keys: readonly Key[], find: (key: Key) => void, roundsLeft = ROUNDS_MAX): Promise<void> | null {
    const missing: RunBlock[] = [];
    const waiting: Key[] = [];
    [this.missing, this.wantsAll] = [missing, false];
    for (const key of keys) {
      try {
        find(key);
      } catch (error) {
        if (error === INTERRUPTION) waiting.push(key);
      }
    }
    [this.missing, this.wantsAll] = [null, true];
    if (waiting.length === 0 || roundsLeft === 0) return null;
    const batches = Array.from({ length: Math.ceil(missing.length / BATCH_BLOCKS) }, (_, at) =>
      this.fetch(missing.slice(at * BATCH_BLOCKS, (at + 1) * BATCH_BLOCKS)),
    );
    return Promise.all(batches).then(() => this.prefetch(waiting, find, roundsLeft - 1) ?? undefined);
  }

  /** Interrupts a `lookUp` or `prefetch` for want of this block. Outside them, it returns. */
  interruptFor(block: RunBlock, beside: () => readonly RunBlock[]): void {
    if (this.missing === null) return;
    this.missing.push(block, ...(this.wantsAll ? beside() : []).filter(({ run, at }) => !run.cached.has(at)));
    throw INTERRUPTION;
  }

  /** Resolves when the fetches under way have ended, so that a run can be closed. */
  async settled(): Promise<void> {
    await Promise.all(this.fetches);
  }

  /** Resolves with false unless the first block, which interrupted the lookup, is intact. */
  private async fetch(blocks: readonly RunBlock[]): Promise<boolean> {
    const ranges = blocks.map((block) => ({ block, ...block.run.rangeOf(block.at) }));
    let isFetched = false;
    const keep = (range: FileRange & { readonly block: RunBlock }, buffer: Buffer, start: number, end: number) => {
      const bytes = buffer.subarray(start, end);
      if (bytes.length < BLOCK_BYTES || !range.block.run.isBlock(bytes, range.block.at)) return;
      this.keep(range.block, bytes);
      isFetched ||= range === ranges[0];
    };
    const fetching = this.gatherer.read(ranges, keep).catch(() => undefined);
    this.fetches.add(fetching);
    await fetching;
    this.fetches.delete(fetching);
    return isFetched;
  }

  private keep({ run, at }: RunBlock, block: Buffer): void {
    if (run.cached.has(at)) return;
    const oldest = this.slots[this.next];
    oldest?.of.delete(oldest.at);
    const bytes = oldest?.bytes ?? Buffer.allocUnsafeSlow(BLOCK_BYTES);
    bytes.set(block);
    run.cached.set(at, bytes);
    this.slots[this.next] = { of: run.cached, at, bytes };
    this.next = (this.next + 1) % BLOCKS_MAX;
  }
}
