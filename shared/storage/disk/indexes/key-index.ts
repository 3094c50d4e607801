/**
 * Maps keys (ids or stream names) to their entries without keeping every key in memory. It is a small
 * log-structured merge tree (LSM tree). A store has two of them (indexes.ts).
 *
 * A *posting* is a key's hash, a record index and a value. New postings go into the memtable
 * (memtable.ts). A full memtable is flushed to a *run*, which is an SSTable (runs/sorted-run.ts), and
 * `MERGE_RUNS` runs of one level are merged into one run of the next level. Each run covers a range of
 * records, and the ranges follow one another from record 1 to `completeTo`. Only the runs' Bloom filters and
 * fences (block directories) stay in memory: 1.3 to 2 bytes per posting. The largest runs keep no filter,
 * so the total typically stays below about 130 MB.
 *
 * The log serves as the write-ahead log. The open removes a run that is damaged or from another store,
 * together with all later runs, and the scan of the log adds their postings again. The postings of dropped
 * records exist only in the runs, so the open keeps those runs. If such a run has a damaged block, it is
 * *lossy*: it is never merged, and lookups that need the block fail.
 *
 * A truncation takes effect in memory at once. On disk, the runs are shortened before the log is truncated. A
 * crash in between leaves runs that end too early, which the next open completes from the log. In the
 * opposite order, a run could answer for records that have been replaced. A run thus has two ends: lookups
 * see it up to `visibleTo`, and its file name says that it reaches `savedTo`.
 *
 * Flushes, merges and renames run one at a time in a queue. Lookups and `add` never wait for that queue.
 *
 * An embedded B-tree (lmdb) was rejected: it has no checksums, a flipped bit can crash the process at every
 * start, and the crash tests cannot interrupt its writes.
 */

import { basename, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { nullIfMissing } from '#process/system-error';
import type { StreamRange } from '#protocol/stream-index';
import { damagedFault, isOutOfResources, storageFault } from '#storage/storage-fault';
import type { DiskSpace } from '../io/disk-space';
import { type FileSystem, withFile } from '../io/file-system';
import { openDirectory } from '../io/small-file';
import { Memtable } from './memtable';
import { type PrefetchedKey, PrefetchedKeys } from './prefetched-keys';
import type { BlockCache, RunBlock } from './runs/block-cache';
import { applyMarks, markDamaged, readMarks } from './runs/damage-marks';
import { hashKey, type KeyHash } from './runs/hash';
import { type Found, POSTING_BYTES, type Postings, sorted } from './runs/postings';
import { mergedPostings, overwriteRun, piecesOf, type RunPlan, writeRun } from './runs/run-writer';
import { MEMTABLE_POSTINGS, MERGE_RUNS, openRuns } from './runs/runs';
import { runName, SALT_LENGTH, type SortedRun } from './runs/sorted-run';
import { StrayRuns } from './runs/strays';

export interface KeyIndexOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly storeId: string;
  /**
   * Returns the salt of the key hashes (see `LogBase.salt`). It is a function because the salt is known only
   * once the log has a record.
   */
  readonly salt: () => string;
  /** The log has dropped the records up to this index, so the runs must reach it. The default is 0. */
  readonly neededTo?: number;
  /** Without a block cache, every lookup reads its blocks synchronously from the file. */
  readonly blocks?: BlockCache;
  /** Without this option, merges do not wait for free space. */
  readonly space?: Pick<DiskSpace, 'spares'>;
  /**
   * The number of postings at which the memtable is flushed. Tests set it to override `MEMTABLE_POSTINGS`.
   */
  readonly memtableSize?: number;
}

/** The contents of the memtable, as a checkpoint stores them. */
export interface SavedPostings {
  /**
   * The record at which the runs ended when the checkpoint was made. If they end earlier at open, the
   * checkpoint is unusable, because the postings in between would be missing.
   */
  readonly completeTo: number;
  /**
   * The postings in log order, as base64. A checkpoint of version 2 has a list instead. In checkpoint.json,
   * the key for the postings is `places`.
   */
  readonly places: string | readonly (readonly [key: string, index: number, value: number])[];
}

/**
 * The largest backlog of postings, in multiples of the memtable's size. A flush sorts at most that many
 * postings at once, and a long merge pauses for a flush when that many wait.
 */
const BACKLOG_MEMTABLES = 4;
/**
 * A flush of more postings than this first yields to the event loop, because their sort takes some
 * milliseconds.
 */
const LARGE_FLUSH = 10_000;
/**
 * The size of a run, in multiples of the memtable's size, from which the open does not read its Bloom filter.
 * Such a filter has 1 MB or more.
 */
const LAZY_FILTER_MEMTABLES = 32;
/**
 * A close waits for a merge of runs below this level, which takes less than a second. It abandons any other
 * merge.
 */
const LONG_MERGE_LEVEL = 2;
/** This error aborts a merge. The merge starts from scratch after a later flush. */
const POSTPONED = new Error('the merge is postponed');

/** One index of a store. Lookups see every change at once, because memory changes first. */
export class KeyIndex {
  /**
   * Merges keep only each key's newest posting up to this index. No lookup may therefore ask for the state at
   * an earlier index.
   */
  compactTo = 0;
  /** The keys of the entries up to this index have expired, so damage to their runs loses nothing. */
  forgottenTo = 0;
  private readonly memtable: Memtable;
  /** The key that `hashOf` hashed last. During a lookup, it is the key being looked up. */
  private lastHashed: { readonly salt: string; readonly key: string; readonly hash: KeyHash } | null = null;
  /** The index at which the flush in progress ends. A truncation lowers it. */
  private flushingTo = 0;
  private queue: Promise<void> = Promise.resolve();
  /** The unfinished calls of `withRuns`. */
  private readonly readings = new Set<Promise<void>>();
  /**
   * The hashes of the last prefetched keys, and whether each key is in no run. A flush discards these
   * results, because the new run may hold such a key. A truncation discards them too, because the salt may
   * change.
   */
  private prefetched = new PrefetchedKeys();
  private isClosing = false;
  private isFlushQueued = false;
  /** The number of postings in a full memtable. */
  private readonly memtableSize: number;
  /**
   * The size of the memtable, in postings, at which the next flush starts. It is raised after a flush has
   * found the disk full, which delays the retry.
   */
  private flushAt: number;
  private readonly strays: StrayRuns;
  /** The runs whose names may still have the content that `replaceRuns` has replaced. */
  private readonly unsaved = new WeakSet<SortedRun>();

  private constructor(
    private readonly options: KeyIndexOptions,
    /** The runs in log order. Each run begins directly after the previous one. */
    private readonly runs: SortedRun[],
  ) {
    this.memtableSize = options.memtableSize ?? MEMTABLE_POSTINGS;
    this.flushAt = this.memtableSize;
    this.strays = new StrayRuns(options);
    this.memtable = new Memtable(2 * this.memtableSize);
    for (const run of runs) this.adopt(run);
  }

  /**
   * Opens the runs in the folder, and removes those that cannot be used. If the usable runs do not reach
   * `neededTo`, it removes nothing and rejects with a `StorageError` `damaged`. Also rejects with the system
   * error of a file operation.
   */
  static async open(options: KeyIndexOptions): Promise<KeyIndex> {
    const { fileSystem, directory, storeId, neededTo = 0 } = options;
    // A damage mark (runs/damage-marks.ts) may refer to a run's fences, which are verified only together with
    // the filter. So if there is any mark, the open reads all filters.
    const isMarked = (await readMarks(options)).length > 0;
    const lazyFrom = isMarked ? undefined : LAZY_FILTER_MEMTABLES * (options.memtableSize ?? MEMTABLE_POSTINGS);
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
    // The log can rebuild the part of a damaged run that lies after `neededTo`. The index is truncated to
    // that point, and the caller's scan adds the later postings again.
    const toRebuild = runs.find(({ isLossy, visibleTo }) => isLossy && visibleTo > neededTo);
    if (toRebuild === undefined) return index;
    index.truncateAfter(Math.max(neededTo, toRebuild.from - 1));
    await index.saveTruncation();
    // This call removes the marks of the runs that the truncation has deleted.
    await applyMarks(options, runs);
    return index;
  }

  /** The lossy runs, except those whose keys have all expired. */
  get lossyRuns(): readonly SortedRun[] {
    return this.runs.filter((run) => run.isLossy && !this.isExpiredLossy(run));
  }

  /** The salt of the key hashes in all runs. */
  get salt(): string {
    return this.options.salt().slice(0, SALT_LENGTH);
  }

  /**
   * The runs hold every posting up to this index. After an open, the caller adds the later postings from the
   * log.
   */
  get completeTo(): number {
    return this.runs.at(-1)?.visibleTo ?? 0;
  }

  get memtableCount(): number {
    return this.memtable.count;
  }

  /** Returns the memtable's postings up to `index`, for a checkpoint. */
  memtableUpTo(index: number): SavedPostings {
    return { completeTo: this.completeTo, places: this.memtable.upTo(index).toString('base64') };
  }

  /** Fills the memtable from a checkpoint. The runs must reach at least the checkpoint's `completeTo`. */
  restore({ places: postings }: SavedPostings): void {
    if (typeof postings === 'string') this.memtable.replace(Buffer.from(postings, 'base64'));
    else for (const [key, index, value] of postings) this.add(key, { index, value });
    // A flush after the checkpoint may already have written some of these postings to a run.
    this.memtable.dropUpTo(this.completeTo);
  }

  /**
   * Returns the key's hash, or `known` if the caller has it already. The last hash is cached, because
   * consecutive entries often belong to one stream.
   */
  hashOf(key: string, known?: KeyHash): KeyHash {
    const { salt } = this;
    if (this.lastHashed?.key !== key || this.lastHashed.salt !== salt)
      this.lastHashed = { salt, key, hash: known ?? hashKey(salt, key) };
    return this.lastHashed.hash;
  }

  /**
   * Fetches the blocks that lookups of these keys will need, and returns null if no block has to be read. The
   * promise never rejects. Lookups of the keys in the same order reuse the hashes and the results of the
   * Bloom filters.
   */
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
   * Inserts postings into the middle of the memtable, to fill a gap. The postings after `index` are taken out
   * while the callback adds the missing ones, so the memtable stays in log order.
   */
  insertAfter(index: number, add: () => void): void {
    const { memtable } = this;
    const later = Buffer.from(memtable.upTo(Number.POSITIVE_INFINITY).subarray(memtable.upTo(index).length));
    memtable.truncateAfter(index);
    add();
    memtable.replace(Buffer.concat([memtable.upTo(Number.POSITIVE_INFINITY), later]));
  }

  /** Adds a posting, whose index must not be below any that was added before. */
  add(key: string, found: Found, hash?: KeyHash): void {
    this.memtable.add(hash ?? this.prefetched.takeForInsertion(key) ?? this.hashOf(key), found);
  }

  /**
   * Returns the key's newest posting at or below the index `upTo`, or null if there is none. If a block of a
   * run is damaged, it throws a `StorageError`: `lost` for a lossy run, and otherwise `damaged`.
   */
  find(key: string, upTo = Number.POSITIVE_INFINITY): Found | null {
    const known = this.prefetched.takeForLookup(key);
    const hash = this.hashOf(key, known?.hash);
    return known?.isInNoRun === true ? this.memtable.find(hash, upTo) : this.findHash(hash, upTo);
  }

  private findHash(hash: KeyHash, upTo = Number.POSITIVE_INFINITY): Found | null {
    const { runs } = this;
    let found = this.memtable.find(hash, upTo);
    for (let at = runs.length - 1; found === null && at >= 0; at -= 1) {
      const run = runs[at] as SortedRun;
      if (!this.isExpiredLossy(run)) found = run.find(hash, upTo);
    }
    return found;
  }

  /** Returns the key's postings in a range of indexes. Throws `damaged` or `lost` if a block is damaged. */
  range(key: string, range: StreamRange): Found[] {
    const hash = this.hashOf(key);
    const sources = [...this.runs, this.memtable];
    const { from, to, limit, order } = range;
    const postings: Found[] = [];
    for (const source of order === 'asc' ? sources : sources.reverse()) {
      if (postings.length >= limit) break;
      for (const found of source.range(hash, { from, to, limit: limit - postings.length, order })) postings.push(found);
    }
    return postings;
  }

  /** Removes the postings after `index` from all lookups. The files change only with `saveTruncation`. */
  truncateAfter(index: number): void {
    this.prefetched = new PrefetchedKeys();
    this.memtable.truncateAfter(index);
    this.flushingTo = Math.min(this.flushingTo, index);
    for (const run of this.runs) run.visibleTo = Math.min(run.visibleTo, index);
  }

  /**
   * Makes `truncateAfter` durable. If no file descriptor is free, it changes nothing and rejects with a
   * `StorageError` `full`. A failed file operation rejects with the system error. After a lack of space, the
   * call can be repeated.
   */
  saveTruncation(): Promise<void> {
    return this.enqueue(async () => {
      // A shortened run may take the name of a stray, so the strays go first.
      if (this.strays.mayExist) await this.strays.remove();
      await this.renameTruncatedRuns();
      // The disk may have refused to delete a truncated run.
      if (this.strays.mayExist) await this.strays.remove();
    });
  }

  /**
   * Flushes the memtable if it is full, and then merges runs. A lack of free space or file descriptors
   * postpones the flush without an error. Any other failure rejects.
   * @param stableIndex returns the index up to which postings may be flushed: the records are durable, and no
   * pending truncation removes them
   */
  async flushIfLarge(stableIndex: () => number): Promise<void> {
    if (this.memtable.count < this.flushAt || this.isFlushQueued) return;
    this.isFlushQueued = true;
    try {
      await this.enqueue(async () => {
        // A large atomic append may just have become durable. Acknowledging it and sorting its postings in
        // the same turn would block the event loop for too long.
        if (this.memtable.count > LARGE_FLUSH) await nextTurn();
        // `indexOf(n)` is the record index of the memtable's nth posting, or infinity if it has fewer
        // postings.
        const oldestIndex = this.memtable.indexOf(1);
        if (oldestIndex > stableIndex()) return;
        await this.flush(stableIndex());
        await this.mergeAll(stableIndex);
      });
      this.flushAt = this.memtableSize;
    } catch (error) {
      if (!isOutOfResources(error)) throw error;
      this.flushAt = this.memtable.count + this.memtableSize;
    } finally {
      this.isFlushQueued = false;
    }
  }

  /** Resolves when the flushes, merges and renames that were queued so far have ended. */
  settled(): Promise<void> {
    return this.queue;
  }

  /**
   * Makes all postings up to `index` durable, so that they outlive their records. A drop must wait for this
   * before it writes the base: a crash would otherwise leave dropped records whose postings are nowhere.
   * Rejects with a `StorageError`.
   * @param index the index of a committed record
   * @param stableIndex limits the further flushes that interrupt a long merge (see `flushIfLarge`)
   */
  async flushTo(index: number, stableIndex: () => number): Promise<void> {
    try {
      await this.enqueue(async () => {
        if (this.completeTo >= index) return;
        await this.flush(index);
        // If the merge lacks free space or file descriptors, it is postponed. The drop must still go ahead,
        // because it frees space.
        await this.mergeAll(stableIndex).catch((error: unknown) => {
          if (!isOutOfResources(error)) throw error;
        });
      });
    } catch (cause) {
      throw storageFault('the index of the entries to be dropped could not be written', cause);
    }
  }

  /**
   * Notes that the keys up to `index` have expired, and frees the disk space of the runs that hold no later
   * keys. Rejects with a `StorageError`.
   */
  async forgetTo(index: number): Promise<void> {
    this.forgottenTo = index;
    try {
      await this.enqueue(async () => {
        const old = this.runs.filter(({ visibleTo }) => visibleTo <= index);
        // A run's file is named after its range. The replacement for a single run would get the old run's
        // name, so deleting the old run would delete the replacement.
        if (old.length > 1) await this.replaceByEmpty(old);
      });
    } catch (cause) {
      throw storageFault('the ids of old entries could not be removed', cause);
    }
  }

  /**
   * Calls `read` with all runs except the expired lossy ones. No run is closed or deleted until `read` has
   * settled.
   */
  withRuns<T>(read: (runs: readonly SortedRun[]) => Promise<T>): Promise<T> {
    const reading = read(this.runs.filter((run) => !this.isExpiredLossy(run)));
    const forget = (): void => void this.readings.delete(settled);
    const settled: Promise<void> = reading.then(forget, forget);
    this.readings.add(settled);
    return reading;
  }

  /**
   * Runs `work` in the queue, so that no run is renamed or merged meanwhile. `work` is skipped if `run` is
   * gone by then, or if the index is closing.
   */
  whileUnchanged(run: SortedRun, work: () => Promise<void>): Promise<void> {
    return this.enqueue(async () => (this.runs.includes(run) && !this.isClosing ? work() : undefined));
  }

  /**
   * Replaces the runs that begin at or before the record `last`, one at a time, by runs of the same ranges.
   * Resolves with false if the disk has no room for one, or the index is closing. Rejects with the system
   * error, or with a `StorageError` for a damaged block.
   * @param postingsFor resolves with the postings of a run's replacement, or with null if the run can stay
   */
  async replaceRuns(
    last: number,
    postingsFor: (run: SortedRun) => Promise<Postings | null>,
    stableIndex: () => number,
  ): Promise<boolean> {
    let next = 1;
    const replaceNext = async (): Promise<void> => {
      if (this.strays.mayExist) await this.strays.remove();
      const run = this.runs.find(({ visibleTo }) => visibleTo >= next);
      next = (run?.visibleTo ?? last) + 1;
      if (run === undefined) return;
      const postings = (await postingsFor(run)) ?? (this.unsaved.has(run) ? mergedPostings([run]) : null);
      if (postings !== null) await this.overwrite(run, postings, stableIndex);
    };
    try {
      while (next <= last) await this.enqueue(replaceNext);
      return true;
    } catch (error) {
      if (error !== POSTPONED) throw error;
      return false;
    }
  }

  /**
   * Closes the files. A run in which a read has found damage gets a mark (runs/damage-marks.ts) for the next
   * open.
   */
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

  /** Whether the run is lossy and all its keys have expired. `find` skips such a run instead of failing. */
  private isExpiredLossy({ isLossy, visibleTo }: SortedRun): boolean {
    return isLossy && visibleTo <= this.forgottenTo;
  }

  private enqueue(task: () => Promise<void>): Promise<void> {
    const done = this.queue.then(task);
    this.queue = done.catch(() => undefined);
    return done;
  }

  /**
   * Writes the memtable's postings up to `index` to one or more runs of level 0. The postings stay in the
   * memtable until their run is complete, so a failure has nothing to undo.
   */
  private async flush(index: number): Promise<void> {
    const { memtable, options } = this;
    this.flushingTo = index;
    if (this.runs.length === 0) await options.fileSystem.makeDirectory(options.directory);
    while (this.completeTo < this.flushingTo) {
      const to = Math.min(this.flushingTo, memtable.indexOf(BACKLOG_MEMTABLES * this.memtableSize));
      const postings = sorted(memtable.upTo(to));
      const plan = {
        from: this.completeTo + 1,
        to,
        level: 0,
        salt: this.salt,
        postingsMax: postings.length / POSTING_BYTES,
      };
      const run = await this.write(plan, piecesOf(postings));
      // A truncation during the write may have lowered `flushingTo`.
      run.visibleTo = Math.min(to, this.flushingTo);
      this.runs.push(run);
      this.prefetched = new PrefetchedKeys();
      memtable.dropUpTo(run.visibleTo);
    }
  }

  /** Merges every `MERGE_RUNS` adjacent runs of one level, for the levels below `levelEnd`. */
  private async mergeAll(stableIndex: () => number, levelEnd = Number.POSITIVE_INFINITY): Promise<void> {
    const { runs } = this;
    const beginsMerge = ({ trailer: { level } }: SortedRun, at: number) => {
      const inputs = runs.slice(at, at + MERGE_RUNS).filter((run) => run.trailer.level === level && !run.isLossy);
      // The trailer is at the end of a run's file, so its offset is about the size of the file.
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

  /**
   * Whether a merge of this level may start or continue. A merge needs as much free space as its inputs take
   * (`bytes`), and must not take that space from the disk's reserve.
   */
  private mayMerge(level: number, bytes: number): boolean {
    const hasSpace = this.options.space?.spares(bytes) !== false;
    const wouldDelayClose = this.isClosing && level >= LONG_MERGE_LEVEL;
    return hasSpace && !wouldDelayClose;
  }

  /**
   * Replaces adjacent runs with one run of the next level. The new run is durable before the inputs are
   * deleted. A crash in between leaves both, and the next open keeps the longer run and removes the inputs
   * (runs/runs.ts).
   */
  private async merge(inputs: readonly SortedRun[], stableIndex: () => number): Promise<void> {
    const first = inputs[0] as SortedRun;
    const last = inputs.at(-1) as SortedRun;
    const { level, salt } = first.trailer;
    const postingsMax = inputs.reduce((sum, { trailer }) => sum + trailer.count, 0);
    // The new run covers the range in the inputs' file names (`savedTo`). It ignores a truncation that is so
    // far only in memory (`visibleTo`), because a crash would undo that truncation.
    const plan = { from: first.from, to: last.savedTo, level: level + 1, salt, postingsMax };
    const postings = mergedPostings(inputs, plan.to, this.compactTo);
    const run = await this.write(plan, this.withFlushes(postings, stableIndex, level));
    run.visibleTo = last.visibleTo;
    this.runs.splice(this.runs.indexOf(first), inputs.length, run);
    for (const input of inputs) await this.discard(input);
  }

  /**
   * Passes on the postings of a merge, and pauses it for flushes and for merges of lower levels. Otherwise
   * the memtable and the number of runs would grow for as long as the merge occupies the queue. Throws
   * `POSTPONED` if the merge may not continue.
   */
  private async *withFlushes(postings: Postings, stableIndex: () => number, level: number): Postings {
    const backlog = BACKLOG_MEMTABLES * this.memtableSize;
    for await (const some of postings) {
      if (!this.mayMerge(level, 0)) throw POSTPONED;
      yield some;
      // A merge of level 0 is short, and a flush in its middle would only create more runs of level 0.
      if (level === 0 || this.memtable.indexOf(backlog) > stableIndex()) continue;
      await this.flush(this.memtable.indexOf(backlog));
      await this.mergeAll(stableIndex, level);
    }
  }

  /**
   * Replaces the oldest runs with one empty run of the same range. They cannot just be deleted, because the
   * open accepts only runs that follow one another from record 1. A crash before the old files are deleted
   * leaves both, and the next open keeps the longer, empty run.
   */
  private async replaceByEmpty(old: readonly SortedRun[]): Promise<void> {
    const first = old[0];
    const last = old.at(-1);
    if (first === undefined || last === undefined) return;
    const { level, salt } = last.trailer;
    const run = await this.write(
      { from: first.from, to: last.savedTo, level, salt, postingsMax: 0 },
      piecesOf(Buffer.alloc(0)),
    );
    this.runs.splice(0, old.length, run);
    for (const each of old) await this.discard(each);
  }

  private async overwrite(old: SortedRun, postings: Postings, stableIndex: () => number): Promise<void> {
    const { options, runs, unsaved } = this;
    if (options.space?.spares(old.trailerOffset) === false) throw POSTPONED;
    const { storeId, level, salt, count: postingsMax } = old.trailer;
    const plan = { storeId, from: old.from, to: old.savedTo, level, salt, postingsMax };
    let run = old;
    // A merge into this level would use the same temporary name, so only lower ones may interrupt the write.
    await overwriteRun(options, plan, this.withFlushes(postings, stableIndex, Math.max(level - 1, 0)), (written) => {
      run = this.adopt(written);
      run.visibleTo = old.visibleTo;
      runs[runs.indexOf(old)] = run;
      unsaved.add(run);
      return this.retire(old);
    });
    unsaved.delete(run);
  }

  private async write(plan: Omit<RunPlan, 'storeId'>, postings: Postings): Promise<SortedRun> {
    const { fileSystem, directory, storeId } = this.options;
    if (this.strays.mayExist) await this.strays.remove();
    try {
      return this.adopt(await writeRun(fileSystem, directory, { ...plan, storeId }, postings));
    } catch (error) {
      // The file may have its name already, if the folder's sync or the open after it has failed.
      this.strays.add(runName(plan));
      throw error;
    }
  }

  /**
   * Connects the run to the block cache. If a lookup needs a block that is not cached, the cache may abort
   * the lookup, fetch the block asynchronously, and repeat the lookup (runs/block-cache.ts).
   */
  private adopt(run: SortedRun): SortedRun {
    run.beforeRead = (at) => this.options.blocks?.interruptFor({ run, at }, () => this.blocksInOtherRuns(run));
    return run;
  }

  /**
   * Returns the blocks of the other runs that may hold the key of the current lookup. For a read request,
   * which will need them next, the cache fetches them together with a missing block.
   */
  private blocksInOtherRuns(own: SortedRun): RunBlock[] {
    const blocks: RunBlock[] = [];
    for (const run of this.runs) {
      const at = run === own || this.lastHashed === null ? null : run.blockOf(this.lastHashed.hash);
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

  /**
   * Shortens the truncated runs by renaming their files, and deletes the runs that no longer cover any
   * record.
   */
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

  /** Closes a run, after the reads that may still use its file have ended. */
  private async retire(run: SortedRun): Promise<void> {
    await Promise.all(this.readings);
    await this.options.blocks?.settled();
    await run.close();
  }

  private async discard(run: SortedRun): Promise<void> {
    await this.retire(run);
    try {
      await this.options.fileSystem.remove(join(this.options.directory, run.name));
    } catch (error) {
      if (!isOutOfResources(error)) throw error;
      this.strays.add(run.name);
    }
  }
}
