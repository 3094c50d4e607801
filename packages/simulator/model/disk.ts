/**
 * A node's disk: what a crash leaves, and what goes wrong before. Writes and truncations are done one after
 * the other, each after a while; until then they are in the view of the process (its readers and ids), and
 * not among the durable records. As in the disk store, a write that finds no space takes everything that was
 * handed over behind it out of the view again.
 *
 *     write ──▶ queued ──▶ durable, and reported ──▶ …
 *                 ├──no space, or broken──▶ reported as failed (broken: a part of the write is there)
 *                 └──crash──▶ the first queued write may be there, or a part of it
 */
import { type EntryContent, isSameEntry, parseGeneratedId } from '#protocol/entry';
import { type HardState, NO_HARD_STATE } from '#protocol/hard-state';
import type { DropEffect } from '#protocol/log/drops';
import { LogOutline } from '#protocol/log/outline';
import type { Hole } from '#protocol/log/repair';
import { wholeIndexAt } from '#protocol/log/units';
import { entryOf, type LogRecord } from '#protocol/record';
import { StreamIndex } from '#protocol/stream-index';
import type { SeededRandom } from '#simulator/seeded-random';
import type { Timeline } from '#simulator/timeline';
import { BrokenInvariant } from '../checks/broken-invariant';
import { crc32 } from './crc32';
import { DiskPace } from './disk-pace';
import type { Faults } from './faults';

/** Longest time for which a backup keeps the files of records that are to be dropped, in milliseconds. */
const BACKUP_MS = 5_000;

type WriteEnd = { readonly checksum: number } | { readonly fatal: boolean; readonly what: string };

interface Write {
  readonly records: readonly LogRecord[];
  readonly done: (end: WriteEnd) => void;
  readonly mayUseReserve: boolean;
}

type Task = Write | { readonly after: number };

export interface DiskSnapshot {
  readonly base: number;
  readonly store: string;
  readonly durableRecords: readonly LogRecord[];
  readonly hardState: HardState;
}

export interface DiskWatcher {
  stored(disk: DiskModel, record: LogRecord): void;
  truncated(disk: DiskModel, record: LogRecord): void;
  dropped(disk: DiskModel, index: number): void;
  savedHardState(disk: DiskModel, hardState: HardState): void;
}

export class DiskModel {
  store: string;
  /** What it was called before each loss. */
  readonly lostStores = new Set<string>();
  hardState: HardState = NO_HARD_STATE;
  /** No write finds free space. */
  full = false;
  /**
   * The number of entries at which the disk takes no more, and how many more fit into its reserve. A
   * write that begins below a limit is taken whole. Its log is one file, which only an exact drop
   * shortens. Null: the disk has no size.
   */
  size: { readonly entries: number; readonly reserve: number } | null = null;
  /** What a write takes beside what the faults say, in milliseconds. */
  extraMs = 0;
  /** The extra time that saving the hard state takes, in milliseconds. */
  hardStateMs = 0;
  /** Syncs of the log that have completed. */
  syncs = 0;
  private readonly pace: DiskPace;
  /** What completes when the stall ends; null: the disk is not stalled. */
  private stalled: (() => void)[] | null = null;
  /**
   * What is durable. Another array after a loss. Of the first `base` records the process has no more
   * than the outline and the ids; they stay here for those who check the run.
   */
  durableRecords: LogRecord[] = [];
  base = 0;
  /** Committed durable records that cannot be read. They stay in the stream and id indexes. */
  readonly damaged = new Set<number>();
  /** What the process has handed over, durable or not. */
  view: LogRecord[] = [];
  /** The memory store's index, over the view. */
  streams = new StreamIndex();
  /** Rises when something is taken out of the view. */
  generation = 0;
  /** The running CRC after each durable record. */
  private running: number[] = [];
  private readonly indexOfId = new Map<string, number>();
  private queue: Task[] = [];
  private isBusy = false;
  /** These count the requested saves of the hard state, and give the newest one that is done. */
  private hardStateSaves = 0;
  private hardStateOrder = 0;
  /** A crash ends all that was under way. */
  private start = 0;

  constructor(
    readonly node: string,
    private readonly parts: {
      readonly timeline: Timeline;
      readonly random: SeededRandom;
      readonly faults: Faults;
      readonly watcher: DiskWatcher | null;
    },
  ) {
    this.store = parts.random.hex(8);
    this.pace = new DiskPace(parts.faults);
  }

  get outline(): LogOutline {
    const outline = new LogOutline();
    for (const record of this.durableRecords) outline.append(record);
    return outline;
  }

  /** The number of entries that take up space. */
  get entries(): number {
    return (this.durableRecords.at(-1)?.seq ?? 0) - (this.durableRecords[this.base - 1]?.seq ?? 0);
  }

  get hasSpace(): boolean {
    return !this.full && (this.size === null || this.entries < this.size.entries);
  }

  /** As in `LogStore.damage`. */
  get holes(): Hole[] {
    const indexes = [...this.damaged].filter((index) => index > this.base).sort((a, b) => a - b);
    return indexes.map((index) => ({ keptIndex: index - 1, next: index, last: index, isIndexed: true }));
  }

  /** As `LogStore.patch`. Where the store would find a wrong checksum, a repair has fetched another record. */
  patch(records: readonly LogRecord[]): void {
    for (const { index, bytes } of records) {
      if (crc32(bytes, this.checksumAt(index - 1)) !== this.checksumAt(index))
        throw new BrokenInvariant(`${this.node} has fetched another record for index ${index}`);
      this.damaged.delete(index);
    }
  }

  /** Returns the running checksum of the first `index` durable records. */
  checksumAt(index: number): number {
    return this.running[index - 1] ?? 0;
  }

  get checksum(): number {
    return this.checksumAt(this.durableRecords.length);
  }

  /** Seq of the entry with this id among all that was handed over, unless its id is forgotten. */
  seqOfId(id: string): number | null {
    const seq = this.view[(this.indexOfId.get(id) ?? 0) - 1]?.seq ?? null;
    const isGenerated = parseGeneratedId(id)?.seq === seq;
    return seq !== null && seq < this.idsFrom && !isGenerated ? null : seq;
  }

  private get idsFrom(): number {
    for (let index = Math.min(this.hardState.commit, this.view.length); index > 0; index -= 1) {
      const control = this.view[index - 1]?.control;
      if (control?.control === 'trim') return control.idsFrom ?? 1;
    }
    return 1;
  }

  /** As `LogStore.hadText`. */
  hadText(id: string, content: EntryContent): boolean | null {
    const record = this.view[(this.indexOfId.get(id) ?? 0) - 1];
    return record === undefined ? null : isSameEntry(entryOf(record.bytes), { ...content, id });
  }

  write(records: readonly LogRecord[], done: (end: WriteEnd) => void, mayUseReserve = false): void {
    for (const record of records) this.take(record);
    this.enqueue({ records, done, mayUseReserve });
  }

  truncateAfter(index: number): void {
    this.takeBack(index);
    this.enqueue({ after: index });
  }

  drop({ index, isExact, isUrgent }: DropEffect, done: () => void): void {
    const { start } = this;
    const { timeline, random, faults } = this.parts;
    const keptMs = !isUrgent && random.chance(0.3) ? random.below(BACKUP_MS) : 0;
    timeline.after(1 + random.below(faults.storeMs) + this.slowness() + keptMs, () => {
      if (start !== this.start) return;
      this.parts.watcher?.dropped(this, index);
      if (isExact || this.size === null) this.base = Math.max(this.base, index);
      this.streams.dropUpTo(this.base);
      done();
    });
  }

  /** The durable records, less what a truncation that still waits will take away. */
  get kept(): readonly LogRecord[] {
    const ends = this.queue.map((task) => ('after' in task ? task.after : Number.POSITIVE_INFINITY));
    return this.durableRecords.slice(0, Math.min(this.durableRecords.length, ...ends));
  }

  /** Begins with the snapshot of these records; the process must be down. */
  install(records: readonly LogRecord[]): void {
    const { store, hardState } = this;
    const commit = Math.max(hardState.commit, records.length);
    const isLost = this.lostStores.has(store);
    this.restore({ base: records.length, store, durableRecords: records, hardState: { ...hardState, commit } });
    if (isLost) this.lostStores.add(store);
  }

  /** Hard states are saved in order. A newer one replaces one that still waits, also for free space. */
  saveHardState(hardState: HardState, done: () => void): void {
    this.hardStateSaves += 1;
    this.keepSaving(hardState, this.hardStateSaves, done);
  }

  private keepSaving(hardState: HardState, order: number, done: () => void): void {
    const { start } = this;
    const { random, faults, timeline } = this.parts;
    const pacedMs = this.hardStateMs + this.pace.hardStateMs(timeline.now);
    this.completeAfter(1 + random.below(faults.storeMs) + pacedMs + this.slowness(), () => {
      if (start !== this.start) return;
      if (this.full) return this.keepSaving(hardState, order, done);
      // A newer one that was quicker is not put back: one is written after the other.
      if (order > this.hardStateOrder) {
        this.hardStateOrder = order;
        this.hardState = hardState;
        this.parts.watcher?.savedHardState(this, hardState);
      }
      done();
    });
  }

  /** A write beside the log. */
  probe(bytes: number, done: () => void): void {
    this.completeAfter(1 + this.extraMs + this.pace.syncMs(bytes), done);
  }

  /** The process is gone, or the machine: what was under way is there, or not, or in part. */
  crash(): void {
    const { random, faults } = this.parts;
    this.start += 1;
    this.isBusy = false;
    const left = this.queue;
    this.queue = [];
    for (const task of left) {
      if (!random.chance(faults.tornRate)) break;
      if ('after' in task) this.truncated(task.after);
      else if (this.full || !this.land(task.records, random.below(task.records.length + 1))) break;
    }
    this.view = [...this.durableRecords];
    this.generation += 1;
    this.indexOfId.clear();
    for (const { id, index } of this.view) if (id !== null) this.indexOfId.set(id, index);
    this.streams = new StreamIndex();
    for (const record of this.view) this.streams.add(record);
    this.streams.dropUpTo(this.base);
  }

  /** Everything on it is lost; the process must be down. */
  wipe(): void {
    this.lose(0);
    this.hardState = NO_HARD_STATE;
  }

  /** What is found damaged at the next start: a good prefix is kept, as another store. */
  damage(): void {
    const good = this.parts.random.below(this.durableRecords.length + 1);
    // Of a log that has lost its beginning nothing can be kept without the base.
    this.lose(good < this.base ? 0 : good);
    this.keepHardState();
  }

  /** It becomes another store, with all that it holds: it lacks what it has acknowledged. */
  renew(): void {
    this.lose(this.durableRecords.length);
    this.keepHardState();
  }

  /**
   * What the disk's own check at a start notices: a log that ends below what it knew to be
   * committed was rolled back.
   */
  checkAtStart(): void {
    if (this.hardState.commit > this.durableRecords.length) this.renew();
  }

  private keepHardState(): void {
    const { commit } = this.hardState;
    const whole = Math.max(wholeIndexAt(this.durableRecords.at(-1) ?? { index: 0 }), this.base);
    this.hardState = { ...this.hardState, commit: Math.min(commit, whole) };
  }

  /** Puts another record in the place of one, as no checksum of its own would notice. */
  tamper(record: LogRecord): void {
    this.durableRecords[record.index - 1] = record;
    this.view = [...this.durableRecords];
    let running = this.checksumAt(record.index - 1);
    this.running.length = record.index - 1;
    for (const { bytes } of this.durableRecords.slice(record.index - 1)) {
      running = crc32(bytes, running);
      this.running.push(running);
    }
  }

  /**
   * What is on it, to be put back later: a backup, or another machine's folder. The process must be
   * down.
   */
  snapshot(): DiskSnapshot {
    const { base, store, durableRecords, hardState } = this;
    return { base, store, durableRecords: [...durableRecords], hardState };
  }

  /** Puts a snapshot in the place of what is there; the process must be down. */
  restore({ base, store, durableRecords, hardState }: DiskSnapshot): void {
    this.lose(0);
    this.base = base;
    this.store = store;
    this.lostStores.delete(store);
    this.hardState = hardState;
    for (const record of durableRecords) {
      this.running.push(crc32(record.bytes, this.checksum));
      this.durableRecords.push(record);
    }
    this.crash();
  }

  /** The folder of another node, or of another log, is put here. */
  replaceBy(other: DiskModel): void {
    this.restore(other.snapshot());
  }

  private lose(keep: number): void {
    this.crash();
    this.durableRecords = this.durableRecords.slice(0, keep);
    if (keep < this.base) this.base = 0;
    this.running.length = keep;
    this.lostStores.add(this.store);
    this.store = this.parts.random.hex(8);
    this.crash();
  }

  private take(record: LogRecord): void {
    const { id, index } = record;
    if (index !== this.view.length + 1)
      throw new BrokenInvariant(`${this.node}: index ${index} behind ${this.view.length}`);
    this.view.push(record);
    this.streams.add(record);
    if (id !== null) this.indexOfId.set(id, index);
  }

  private takeBack(index: number): void {
    this.generation += 1;
    this.streams.truncateAfter(index);
    for (const { id, index: at } of this.view.splice(index))
      if (id !== null && this.indexOfId.get(id) === at) this.indexOfId.delete(id);
  }

  private enqueue(task: Task): void {
    this.queue.push(task);
    if (!this.isBusy) this.next();
  }

  /** No operation completes until the stall ends. */
  setStalled(isStalled: boolean): void {
    const waiting = this.stalled ?? [];
    this.stalled = isStalled ? waiting : null;
    if (!isStalled) for (const run of waiting) this.completeAfter(1, run);
  }

  private completeAfter(ms: number, run: () => void): void {
    this.parts.timeline.after(ms, () => (this.stalled === null ? run() : this.stalled.push(run)));
  }

  private next(): void {
    const task = this.queue[0];
    this.isBusy = task !== undefined;
    if (task === undefined) return;
    const { start } = this;
    const { random, faults } = this.parts;
    const ends = this.pace.sliceEnds('records' in task ? task.records : []);
    const pacedMs = this.extraMs + (ends.pop() ?? 0);
    for (const ms of ends) this.completeAfter(ms, () => this.countSync());
    this.completeAfter(1 + random.below(faults.storeMs) + pacedMs + this.slowness(), () => {
      if (start !== this.start) return;
      this.countSync();
      this.perform(task);
      if (start === this.start) this.next();
    });
  }

  private countSync(): void {
    this.syncs += 1;
  }

  private perform(task: Task): void {
    const { random, faults } = this.parts;
    if ('after' in task) {
      this.queue.shift();
      this.truncated(task.after);
    } else if (random.chance(faults.brokenRate)) {
      this.land(task.records, random.below(task.records.length + 1));
      this.queue = [];
      task.done({ fatal: true, what: 'input/output error' });
    } else if (this.full || this.isTooLarge(task) || random.chance(faults.fullRate)) this.refuse();
    else {
      this.queue.shift();
      this.land(task.records, task.records.length);
      task.done({ checksum: this.checksum });
    }
  }

  private isTooLarge({ records, mayUseReserve }: Write): boolean {
    const { size } = this;
    if (size === null || records.every(({ control }) => control !== null)) return false;
    return this.entries >= size.entries + (mayUseReserve ? size.reserve : 0);
  }

  private refuse(): void {
    const refused = this.queue.filter((task): task is Write => !('after' in task));
    this.queue = this.queue.filter((task) => 'after' in task);
    const ends = this.queue.map((task) => ('after' in task ? task.after : 0));
    this.takeBack(Math.min(this.durableRecords.length, ...ends));
    for (const { done } of refused) done({ fatal: false, what: 'no space left' });
  }

  private slowness(): number {
    const { random, faults } = this.parts;
    return random.chance(faults.slowStoreRate) ? random.below(faults.slowStoreMs) : 0;
  }

  /** The first `count` of them are durable. False when that is not all. */
  private land(records: readonly LogRecord[], count: number): boolean {
    for (let at = 0; at < count; at += 1) {
      const record = records[at];
      if (record === undefined) break;
      this.running.push(crc32(record.bytes, this.checksum));
      this.durableRecords.push(record);
      this.parts.watcher?.stored(this, record);
    }
    return count === records.length;
  }

  private truncated(after: number): void {
    if (after >= this.durableRecords.length) return;
    if (after < this.base)
      throw new BrokenInvariant(`${this.node} is cut after ${after}, and begins after ${this.base}`);
    const truncated = this.durableRecords.splice(after);
    this.running.length = after;
    for (const record of truncated) this.parts.watcher?.truncated(this, record);
  }
}
