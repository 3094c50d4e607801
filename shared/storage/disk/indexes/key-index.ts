/**
 * Maps keys (ids or stream names) to their entries, without keeping every key in memory: a small
 * log-structured merge tree (LSM tree). The newest postings are in memory (recent-postings.ts); at 16,384
 * they become a sorted run on disk (runs/sorted-run.ts), and 8 runs of one level are merged into one of the
 * next. Memory holds the filters and fences of the runs: 1.3 to 2 bytes a posting, up to some 130 MB.
 *
 * The log is the authority while it has the entry: at open a run that is damaged or of another store is
 * removed with every run after it, and the scan of the log adds its postings again. Of entries that were
 * dropped from the log only the runs have the postings, so an open keeps those runs. One with a damaged
 * block is *lossy*: it takes part in no merge, and lookups that need the block fail. Runs follow one another
 * without a gap from record 1 on and hold only durable records; `completeTo` is where the last one ends. An
 * embedded B-tree (lmdb) was rejected: it has no checksums, a flipped bit can crash the process at every
 * start, and the crash tests cannot interrupt its writes.
 *
 * A truncation takes effect in memory within the call; the renames on disk come before the log is
 * truncated, so a run never answers for records that were replaced. File operations run in one
 * queue; no caller waits for them.
 */

import { basename, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { nullIfMissing } from '#process/system-error';
import type { StreamRange } from '#protocol/stream-index';
import { damagedFault, isOutOfResources, storageFault } from '#storage/storage-fault';
import type { DiskSpace } from '../io/disk-space';
import { type FileSystem, withFile } from '../io/file-system';
import { openDirectory } from '../io/small-file';
import { type PrefetchedKey, PrefetchedKeys } from './prefetched-keys';
import { RecentPostings } from './recent-postings';
import type { BlockCache, RunBlock } from './runs/block-cache';
import { applyMarks, markDamaged, readMarks } from './runs/damage-marks';
import { hashKey, type KeyHash } from './runs/hash';
import { type Found, POSTING_BYTES, type Postings, sorted } from './runs/postings';
import { mergedPostings, piecesOf, type RunPlan, writeRun } from './runs/run-writer';
import { MERGE_RUNS, openRuns, RUN_IDS } from './runs/runs';
import { runName, SALT_LENGTH, type SortedRun } from './runs/sorted-run';

export interface KeyIndexOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly storeId: string;
  /** Of the hashes, as `LogBase` says it; asked for when the log has a record. */
  readonly salt: () => string;
  /** The log has dropped the records up to this index, so the runs must reach it. Left out: 0. */
  readonly neededTo?: number;
  /** Left out: every lookup reads its blocks by itself. */
  readonly blocks?: BlockCache;
  /** Without this option, merges do not wait for free space. */
  readonly space?: Pick<DiskSpace, 'spares'>;
  /** Replaces `RUN_IDS`; for tests. */
  readonly runIds?: number;
}

/** The postings that are in no run, for a checkpoint. */
export interface SavedPostings {
  /** The runs held every posting up to this record. An index whose runs end before it lacks postings. */
  readonly completeTo: number;
  /**
   * The postings in log order, as base64. A checkpoint of version 2 has a list instead. In checkpoint.json,
   * the key for the postings is `places`.
   */
  readonly places: string | readonly (readonly [key: string, index: number, value: number])[];
}

/**
 * In multiples of `RUN_IDS`: the most postings that are sorted at once, and the backlog in memory that
 * interrupts a merge.
 */
const BACKLOG_RUNS = 4;
/** Sorting this many postings takes some milliseconds. */
const LARGE_FLUSH = 10_000;
/**
 * In multiples of `RUN_IDS`: a start does not read the filter of a run with so many postings, 1 MB or more.
 */
const LAZY_RUNS = 32;
/** A close waits for a merge of runs below this level, which takes less than a second. */
const LONG_LEVEL = 2;
/** Ends a merge, which starts again later. */
const POSTPONED = new Error('the merge is postponed');

/** One index of a store. Lookups see every change at once, because memory changes first. */
export class KeyIndex {
  /** Merges keep only each key's newest posting up to this index, so no lookup may end below it. */
  compactTo = 0;
  /** The keys of entries up to this index have expired, so it is no loss if they are damaged. */
  forgottenTo = 0;
  private readonly recent: RecentPostings;
  private last: { readonly salt: string; readonly key: string; readonly hash: KeyHash } | null = null;
  /** Where the flush in progress ends; a truncation lowers it. */
  private flushingTo = 0;
  private queue: Promise<void> = Promise.resolve();
  private readonly readings = new Set<Promise<void>>();
  /** Replaced by a flush, which puts keys into a run, and by a truncation, after which the salt may change. */
  private prefetched = new PrefetchedKeys();
  private isClosing = false;
  private isFlushQueued = false;
  private readonly runIds: number;
  /**
   * Number of postings in memory that starts the next flush; above `runIds` after a flush that found the disk
   * full.
   */
  private flushAt: number;

  private constructor(
    private readonly options: KeyIndexOptions,
    /** Ascending, without a gap. */
    private readonly runs: SortedRun[],
  ) {
    this.runIds = options.runIds ?? RUN_IDS;
    this.flushAt = this.runIds;
    this.recent = new RecentPostings(2 * this.runIds);
    for (const run of runs) this.adopt(run);
  }

  /**
   * Opens the runs in the folder and removes those that cannot be used. Rejects with the system
   * error of a file operation, or with a `StorageError` `damaged` before it removes a needed run.
   */
  static async open(options: KeyIndexOptions): Promise<KeyIndex> {
    const { fileSystem, directory, storeId, neededTo = 0 } = options;
    const isMarked = (await readMarks(options)).length > 0;
    const lazyFrom = isMarked ? undefined : LAZY_RUNS * (options.runIds ?? RUN_IDS);
    const { runs, unusable } = await openRuns(options, storeId, lazyFrom);
    const index = new KeyIndex(options, runs);
    if (index.completeTo < neededTo) {
      await index.close();
      throw damagedFault(
        `${directory} has the ${basename(directory)} up to record ${index.completeTo}, and the log begins after record ${neededTo}`,
      );
    }
    for (const name of unusable) await fileSystem.remove(join(directory, name));
    // The removals must be durable: a run must not reappear after a crash in which the log has been
    // truncated and rewritten.
    await fileSystem.syncDirectory(directory).catch(nullIfMissing);
    await applyMarks(options, runs);
    const rebuilt = runs.find(({ isLossy, visibleTo }) => isLossy && visibleTo > neededTo);
    if (rebuilt === undefined) return index;
    index.truncateAfter(Math.max(neededTo, rebuilt.from - 1));
    await index.saveTruncation();
    await applyMarks(options, runs);
    return index;
  }

  /** The lossy runs whose keys still matter. */
  get lossyRuns(): readonly SortedRun[] {
    return this.runs.filter((run) => run.isLossy && this.matters(run));
  }

  /** Of the hashes in all runs. */
  get salt(): string {
    return this.options.salt().slice(0, SALT_LENGTH);
  }

  /** Every posting up to this index is in a run; the caller adds the later ones from the log. */
  get completeTo(): number {
    return this.runs.at(-1)?.visibleTo ?? 0;
  }

  get recentCount(): number {
    return this.recent.count;
  }

  /** The postings up to `index` that no run holds. */
  recentUpTo(index: number): SavedPostings {
    return { completeTo: this.completeTo, places: this.recent.upTo(index).toString('base64') };
  }

  /** Takes the postings of a checkpoint into an index whose runs are complete up to its `completeTo`. */
  restore({ places: postings }: SavedPostings): void {
    if (typeof postings === 'string') this.recent.replace(Buffer.from(postings, 'base64'));
    else for (const [key, index, value] of postings) this.add(key, { index, value });
    this.recent.dropUpTo(this.completeTo);
  }

  /** Consecutive entries often have one stream, so the last hash is kept. */
  hashOf(key: string, known?: KeyHash): KeyHash {
    const { salt } = this;
    if (this.last?.key !== key || this.last.salt !== salt) this.last = { salt, key, hash: known ?? hashKey(salt, key) };
    return this.last.hash;
  }

  /** As `BlockCache.prefetch`. Lookups of the keys in this order reuse its work. */
  prefetch(keys: readonly string[]): Promise<void> | null {
    if (this.runs.length === 0 || keys.length === 0) return null;
    const { salt } = this;
    const hashed = keys.map((key) => ({ key, hash: hashKey(salt, key), isInNoRun: false }));
    this.prefetched.expect(hashed);
    const find = (each: PrefetchedKey): void => {
      each.isInNoRun = this.findHash(each.hash) === null;
    };
    return this.options.blocks?.prefetch(hashed, find) ?? null;
  }

  /**
   * Lets `add` add the postings of records that directly follow `index`, although later ones are in memory.
   */
  insertAfter(index: number, add: () => void): void {
    const { recent } = this;
    const later = Buffer.from(recent.upTo(Number.POSITIVE_INFINITY).subarray(recent.upTo(index).length));
    recent.truncateAfter(index);
    add();
    recent.replace(Buffer.concat([recent.upTo(Number.POSITIVE_INFINITY), later]));
  }

  /** Adds a posting, whose index must not be below any that was added before. */
  add(key: string, found: Found, hash?: KeyHash): void {
    this.recent.add(hash ?? this.prefetched.takeForInsertion(key) ?? this.hashOf(key), found);
  }

  /**
   * The key's newest posting at or below the index; null when there is none. Throws a `StorageError`
   * `damaged` when a block of a run does not match its checksum, or `lost` if that run is lossy.
   */
  find(key: string, upTo = Number.POSITIVE_INFINITY): Found | null {
    const known = this.prefetched.takeForLookup(key);
    const hash = this.hashOf(key, known?.hash);
    return known?.isInNoRun === true ? this.recent.find(hash, upTo) : this.findHash(hash, upTo);
  }

  private findHash(hash: KeyHash, upTo = Number.POSITIVE_INFINITY): Found | null {
    const { runs } = this;
    let found = this.recent.find(hash, upTo);
    for (let at = runs.length - 1; found === null && at >= 0; at -= 1) {
      const run = runs[at] as SortedRun;
      if (this.matters(run)) found = run.find(hash, upTo);
    }
    return found;
  }

  /** The key's postings in a range. Throws like `find`. */
  range(key: string, range: StreamRange): Found[] {
    const hash = this.hashOf(key);
    const sources = [...this.runs, this.recent];
    const { from, to, limit, order } = range;
    const postings: Found[] = [];
    for (const source of order === 'asc' ? sources : sources.reverse()) {
      if (postings.length >= limit) break;
      for (const found of source.range(hash, { from, to, limit: limit - postings.length, order })) postings.push(found);
    }
    return postings;
  }

  /** Removes the postings after `index`, in memory. */
  truncateAfter(index: number): void {
    this.prefetched = new PrefetchedKeys();
    this.recent.truncateAfter(index);
    this.flushingTo = Math.min(this.flushingTo, index);
    for (const run of this.runs) run.visibleTo = Math.min(run.visibleTo, index);
  }

  /**
   * Makes `truncateAfter` durable. Rejects with a `StorageError` `full` when no descriptor is free, and
   * nothing was changed; otherwise with the system error of a file operation.
   */
  saveTruncation(): Promise<void> {
    return this.enqueue(() => this.renameTruncatedRuns());
  }

  /**
   * Writes the postings of entries up to `stableIndex`, which are durable and will not be truncated, to a run
   * if there are many; resolves at once if not, and when the disk is full, to try again later. Rejects with
   * any other system error.
   */
  async flushIfLarge(stableIndex: () => number): Promise<void> {
    if (this.recent.count < this.flushAt || this.isFlushQueued) return;
    this.isFlushQueued = true;
    try {
      await this.enqueue(async () => {
        // After a large unit, its sort and its acknowledgement would make one long turn.
        if (this.recent.count > LARGE_FLUSH) await nextTurn();
        if (this.recent.indexOf(1) > stableIndex()) return;
        await this.flush(stableIndex());
        await this.mergeAll(stableIndex);
      });
      this.flushAt = this.runIds;
    } catch (error) {
      if (!isOutOfResources(error)) throw error;
      this.flushAt = this.recent.count + this.runIds;
    } finally {
      this.isFlushQueued = false;
    }
  }

  /** Resolves when no run is being written any more. */
  settled(): Promise<void> {
    return this.queue;
  }

  /**
   * Makes the postings of all entries up to `index` durable, so that they outlive their records. `index` must
   * be committed; `stableIndex` as for `flushIfLarge`. Rejects with a `StorageError`.
   */
  async flushTo(index: number, stableIndex: () => number): Promise<void> {
    try {
      await this.enqueue(async () => {
        if (this.completeTo >= index) return;
        await this.flush(index);
        // A merge can wait for the space that the drop is about to free.
        await this.mergeAll(stableIndex).catch((error: unknown) => {
          if (!isOutOfResources(error)) throw error;
        });
      });
    } catch (cause) {
      throw storageFault('the index of the entries to be dropped could not be written', cause);
    }
  }

  /**
   * Frees the disk of ids of entries up to `index`, which are never asked for again: of those runs that
   * have nothing else. Rejects with a `StorageError`.
   */
  async forgetTo(index: number): Promise<void> {
    this.forgottenTo = index;
    try {
      await this.enqueue(async () => {
        const old = this.runs.filter(({ visibleTo }) => visibleTo <= index);
        // Of a single one the next name would be its own.
        if (old.length > 1) await this.replaceByEmpty(old);
      });
    } catch (cause) {
      throw storageFault('the ids of old entries could not be removed', cause);
    }
  }

  /** Hands over the runs whose keys matter. None is closed or removed until `read` has settled. */
  withRuns<T>(read: (runs: readonly SortedRun[]) => Promise<T>): Promise<T> {
    const reading = read(this.runs.filter((run) => this.matters(run)));
    const forget = (): void => void this.readings.delete(settled);
    const settled: Promise<void> = reading.then(forget, forget);
    this.readings.add(settled);
    return reading;
  }

  /** Runs `work` while no run is renamed or merged, unless this one is gone. */
  whileUnchanged(run: SortedRun, work: () => Promise<void>): Promise<void> {
    return this.enqueue(async () => (this.runs.includes(run) && !this.isClosing ? work() : undefined));
  }

  /** Closes the files. A run of which a damaged block was read is marked, so that the next open knows. */
  async close(): Promise<void> {
    this.isClosing = true;
    await this.queue;
    await Promise.all(this.readings);
    for (const { from, damagedBlock, isLossy } of this.runs) {
      // Without the mark, the damage is found again after the next open.
      if (damagedBlock !== null && !isLossy) await markDamaged(this.options, from, damagedBlock).catch(() => undefined);
    }
    await this.options.blocks?.settled();
    await Promise.all(this.runs.map((run) => run.close()));
  }

  private matters({ isLossy, visibleTo }: SortedRun): boolean {
    return !isLossy || visibleTo > this.forgottenTo;
  }

  private enqueue(task: () => Promise<void>): Promise<void> {
    const done = this.queue.then(task);
    this.queue = done.catch(() => undefined);
    return done;
  }

  /** Postings stay in memory until their run is complete, so a failure has nothing to undo. */
  private async flush(index: number): Promise<void> {
    const { recent, options } = this;
    this.flushingTo = index;
    if (this.runs.length === 0) await options.fileSystem.makeDirectory(options.directory);
    while (this.completeTo < this.flushingTo) {
      const to = Math.min(this.flushingTo, recent.indexOf(BACKLOG_RUNS * this.runIds));
      const postings = sorted(recent.upTo(to));
      const plan = {
        from: this.completeTo + 1,
        to,
        level: 0,
        salt: this.salt,
        idsMax: postings.length / POSTING_BYTES,
      };
      const run = await this.write(plan, piecesOf(postings));
      run.visibleTo = Math.min(to, this.flushingTo);
      this.runs.push(run);
      this.prefetched = new PrefetchedKeys();
      recent.dropUpTo(run.visibleTo);
    }
  }

  /** Merges every `MERGE_RUNS` adjacent runs of one level, for the levels below `levelEnd`. */
  private async mergeAll(stableIndex: () => number, levelEnd = Number.POSITIVE_INFINITY): Promise<void> {
    const { runs } = this;
    const beginsMerge = ({ trailer: { level } }: SortedRun, at: number) => {
      const inputs = runs.slice(at, at + MERGE_RUNS).filter((run) => run.trailer.level === level && !run.isLossy);
      const bytes = inputs.reduce((sum, { trailerOffset }) => sum + trailerOffset, 0);
      return level < levelEnd && inputs.length === MERGE_RUNS && this.mayMerge(level, bytes);
    };
    try {
      for (let at = runs.findIndex(beginsMerge); at >= 0; at = runs.findIndex(beginsMerge))
        await this.merge(runs.slice(at, at + MERGE_RUNS), stableIndex);
    } catch (error) {
      if (error !== POSTPONED) throw error;
    }
  }

  /** A merge needs as much free space as its inputs take, and never takes that space from the reserve. */
  private mayMerge(level: number, bytes: number): boolean {
    return this.options.space?.spares(bytes) !== false && !(this.isClosing && level >= LONG_LEVEL);
  }

  private async merge(inputs: readonly SortedRun[], stableIndex: () => number): Promise<void> {
    const [first, last] = [inputs[0] as SortedRun, inputs.at(-1) as SortedRun];
    const { level, salt } = first.trailer;
    const idsMax = inputs.reduce((sum, { trailer }) => sum + trailer.count, 0);
    const plan = { from: first.from, to: last.savedTo, level: level + 1, salt, idsMax };
    const postings = mergedPostings(inputs, plan.to, this.compactTo);
    const run = await this.write(plan, this.withFlushes(postings, stableIndex, level));
    run.visibleTo = last.visibleTo;
    this.runs.splice(this.runs.indexOf(first), inputs.length, run);
    for (const input of inputs) await this.discard(input);
  }

  /** Interrupts a long merge for flushes and lower merges, which bounds memory and the number of runs. */
  private async *withFlushes(postings: Postings, stableIndex: () => number, level: number): Postings {
    const backlog = BACKLOG_RUNS * this.runIds;
    for await (const some of postings) {
      if (!this.mayMerge(level, 0)) throw POSTPONED;
      yield some;
      // A merge of level 0 is short, and interrupting it would only create more of its kind.
      if (level === 0 || this.recent.indexOf(backlog) > stableIndex()) continue;
      await this.flush(this.recent.indexOf(backlog));
      await this.mergeAll(stableIndex, level);
    }
  }

  /** The runs, which are the first ones, become one without ids: no gap may precede the next run. */
  private async replaceByEmpty(old: readonly SortedRun[]): Promise<void> {
    const [first, last] = [old[0], old.at(-1)];
    if (first === undefined || last === undefined) return;
    const { level, salt } = last.trailer;
    const run = await this.write(
      { from: first.from, to: last.savedTo, level, salt, idsMax: 0 },
      piecesOf(Buffer.alloc(0)),
    );
    this.runs.splice(0, old.length, run);
    for (const each of old) await this.discard(each);
  }

  private async write(plan: Omit<RunPlan, 'storeId'>, postings: Postings): Promise<SortedRun> {
    const { fileSystem, directory, storeId } = this.options;
    return this.adopt(await writeRun(fileSystem, directory, { ...plan, storeId }, postings));
  }

  private adopt(run: SortedRun): SortedRun {
    run.beforeRead = (at) => this.options.blocks?.interruptFor({ run, at }, () => this.blocksBeside(run));
    return run;
  }

  /** The blocks in the other runs that have the key of the lookup under way. */
  private blocksBeside(own: SortedRun): RunBlock[] {
    const blocks: RunBlock[] = [];
    for (const run of this.runs) {
      const at = run === own || this.last === null ? null : run.blockOf(this.last.hash);
      if (at !== null) blocks.push({ run, at });
    }
    return blocks;
  }

  private async renameTruncatedRuns(): Promise<void> {
    const { fileSystem, directory } = this.options;
    const last = this.runs.at(-1);
    if (last === undefined || runName({ from: last.from, to: last.visibleTo }) === last.name) return;
    await withFile(openDirectory(fileSystem, directory, 'the index was not truncated'), async (folder) => {
      await this.renameRuns();
      await folder.sync();
    });
  }

  private async renameRuns(): Promise<void> {
    const { fileSystem, directory } = this.options;
    for (const run of [...this.runs].reverse()) {
      const name = runName({ from: run.from, to: run.visibleTo });
      if (name === run.name) break;
      if (run.visibleTo < run.from) {
        this.runs.pop();
        await this.discard(run);
      } else {
        await fileSystem.rename(join(directory, run.name), join(directory, name));
        run.name = name;
      }
    }
  }

  private async discard(run: SortedRun): Promise<void> {
    await Promise.all(this.readings);
    await this.options.blocks?.settled();
    await run.close();
    await this.options.fileSystem.remove(join(this.options.directory, run.name));
  }
}
