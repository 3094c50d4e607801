/**
 * Models a node's store and disk, including their faults and what a crash leaves behind.
 *
 * Writes and truncations are queued and run one at a time, each after a delay. The model thus holds two logs:
 * the *view* has everything that the process has handed over, and `durableRecords` has what the disk has
 * completed. As in the disk store, a write that finds no free space fails together with all writes behind it,
 * and their records leave the view.
 *
 *     write ──▶ queued ──▶ durable, and reported
 *                 ├──no free space──▶ reported as failed, with nothing written
 *                 ├──broken disk──▶ reported as failed, with a prefix written
 *                 └──crash──▶ a prefix of the queued work may have reached the disk
 *
 * A master's write has a further state. It is *written* once it is in the page cache, even on a stalled disk.
 * From then on only its sync can fail, and it survives a kill of the process but not a power loss.
 */
import { type EntryContent, isSameEntry, parseGeneratedId } from '#protocol/entry';
import { type HardState, NO_HARD_STATE } from '#protocol/hard-state';
import type { DropEffect } from '#protocol/log/drops';
import { LogOutline } from '#protocol/log/outline';
import type { Hole } from '#protocol/log/repair';
import { slicesOf } from '#protocol/log/slices';
import { wholeIndexAt } from '#protocol/log/units';
import { entryOf, type LogRecord, restartsChecksum } from '#protocol/record';
import { StreamIndex } from '#protocol/stream-index';
import type { SeededRandom } from '#simulator/seeded-random';
import type { Timeline } from '#simulator/timeline';
import { BrokenInvariant } from '../checks/broken-invariant';
import { crc32 } from './crc32';
import { DiskErasure } from './disk-erasure';
import { DiskPace } from './disk-pace';
import type { Faults } from './faults';
import { isBlank, isSame } from './records';

/** The longest time for which a running backup delays a `drop`, in milliseconds. */
const BACKUP_MS = 5_000;

type WriteEnd = { readonly checksum: number } | { readonly fatal: boolean; readonly what: string };

interface Write {
  readonly records: readonly LogRecord[];
  readonly done: (end: WriteEnd) => void;
  readonly mayUseReserve: boolean;
  readonly onWritten: (() => void) | undefined;
}

/** A write, or a truncation of the records after the index `after`. */
type Task = Write | { readonly after: number };

export interface DiskSnapshot {
  readonly base: number;
  readonly store: string;
  readonly durableRecords: readonly LogRecord[];
  readonly hardState: HardState;
  /** The index of the newest finished erase record. The default is 0. */
  readonly erasedIndex?: number;
}

export interface DiskWatcher {
  stored(disk: DiskModel, record: LogRecord): void;
  truncated(disk: DiskModel, record: LogRecord): void;
  /** The disk has lost records that were written, but never synced. */
  lostUnsynced(disk: DiskModel, records: readonly LogRecord[]): void;
  /** An erasure or a repair is about to replace a durable record. */
  rewriting(disk: DiskModel, record: LogRecord): void;
  dropped(disk: DiskModel, index: number): void;
  savedHardState(disk: DiskModel, hardState: HardState): void;
}

export class DiskModel {
  /** The store id. */
  store: string;
  /** The store ids that this disk had before each loss of data. */
  readonly lostStores = new Set<string>();
  hardState: HardState = NO_HARD_STATE;
  /** If true, no write finds free space. */
  full = false;
  /**
   * The disk's capacity in entries, and the number of further entries that fit into its reserve. Null means
   * that the capacity is unlimited. A write that begins below a limit is accepted whole.
   *
   * A disk with a capacity keeps its log in a single file. A normal `drop` deletes only whole files, so it
   * frees nothing there. Only an exact `drop` does.
   */
  size: { readonly entries: number; readonly reserve: number } | null = null;
  /** The extra time that a write takes on this disk, on top of the world's `Faults`, in milliseconds. */
  extraMs = 0;
  /** The extra time that saving the hard state takes, in milliseconds. */
  hardStateMs = 0;
  /** The number of completed syncs of the log. */
  syncs = 0;
  readonly erasure: DiskErasure;
  private readonly pace: DiskPace;
  /** The completions that wait for a stall to end, or null if the disk is not stalled. */
  private stalled: (() => void)[] | null = null;
  /**
   * The durable records. A loss of data replaces the array with a new one. The first `base` records stay here
   * only for the checkers and for snapshots: the node itself has just their outline and their ids.
   */
  durableRecords: LogRecord[] = [];
  /** The index of the last record that was dropped, or 0 if none was. */
  base = 0;
  /**
   * The indexes of the committed, durable records that cannot be read. They stay in the stream and id
   * indexes.
   */
  readonly damaged = new Set<number>();
  /** The records that the process has handed over, whether durable or not. */
  view: LogRecord[] = [];
  /** The stream index over the view. The memory store uses the same class. */
  streams = new StreamIndex();
  /** A counter that rises whenever records may have been removed from the view. */
  generation = 0;
  /** The running CRC after each durable record. */
  private checksums: number[] = [];
  private readonly indexOfId = new Map<string, number>();
  private queue: Task[] = [];
  /** The write at the head of the queue if only its sync is left, and otherwise null. */
  private syncing: Write | null = null;
  private isBusy = false;
  /** The number of requested saves of the hard state. It gives each save its sequence number. */
  private hardStateSaves = 0;
  /** The sequence number of the newest save that has completed. */
  private newestCompletedSave = 0;
  /** The number of crashes. An operation does not complete if this number has changed since it began. */
  private crashes = 0;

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
    this.erasure = new DiskErasure(this, parts.random);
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

  /** The damaged records above the base, each as a hole of its own. This models `LogStore.damage`. */
  get holes(): Hole[] {
    const indexes = [...this.damaged].filter((index) => index > this.base).sort((a, b) => a - b);
    return indexes.map((index) => ({ keptIndex: index - 1, next: index, last: index, isIndexed: true }));
  }

  /**
   * Repairs damaged records with fetched copies, like `LogStore.patch`. Throws if the repair has fetched
   * a different record.
   */
  patch(records: readonly LogRecord[]): void {
    for (const copy of records) {
      const own = this.durableRecords[copy.index - 1];
      if (own === undefined || !isSame(own, copy))
        throw new BrokenInvariant(`${this.node} has fetched another record for index ${copy.index}`);
      const filling = this.damaged.has(copy.index) ? this.erasure.fillingOf(own, copy) : null;
      if (filling === null) continue;
      if (filling !== own) this.rewrite([filling]);
      this.damaged.delete(copy.index);
    }
  }

  /** Replaces durable records by their blanks, which are in ascending order. */
  rewrite(blanks: readonly LogRecord[]): void {
    for (const blank of blanks) {
      this.parts.watcher?.rewriting(this, blank);
      this.durableRecords[blank.index - 1] = blank;
      this.view[blank.index - 1] = blank;
    }
    this.recomputeChecksums(blanks[0]?.index ?? 1);
  }

  private recomputeChecksums(from: number): void {
    for (const record of this.durableRecords.slice(from - 1))
      this.checksums[record.index - 1] = this.checksumOf(record);
  }

  /** Returns the running checksum at a record, from the checksum before it. */
  checksumOf(record: LogRecord): number {
    return crc32(record.bytes, restartsChecksum(record) ? 0 : this.checksumAt(record.index - 1));
  }

  /** Returns the running checksum of the first `index` durable records. */
  checksumAt(index: number): number {
    return this.checksums[index - 1] ?? 0;
  }

  get checksum(): number {
    return this.checksumAt(this.durableRecords.length);
  }

  /** Returns the seq of the entry with this id in the view, or null if the id is unknown or has expired. */
  seqOfId(id: string): number | null {
    const seq = this.view[(this.indexOfId.get(id) ?? 0) - 1]?.seq ?? null;
    // An id that the master has generated contains its entry's seq. A real store needs no index to find such
    // an id, so it never expires.
    const isGenerated = parseGeneratedId(id)?.seq === seq;
    const hasExpired = seq !== null && seq < this.idsFrom && !isGenerated;
    return hasExpired ? null : seq;
  }

  /** The seq below which client ids have expired, according to the newest committed trim record. */
  private get idsFrom(): number {
    for (let index = Math.min(this.hardState.commit, this.view.length); index > 0; index -= 1) {
      const control = this.view[index - 1]?.control;
      if (control?.control === 'trim') return control.idsFrom ?? 1;
    }
    return 1;
  }

  /** Returns whether the entry with this id had this content, or null if the id is unknown or was erased. */
  hadText(id: string, content: EntryContent): boolean | null {
    const record = this.view[(this.indexOfId.get(id) ?? 0) - 1];
    return record === undefined || isBlank(record) ? null : isSameEntry(entryOf(record.bytes), { ...content, id });
  }

  write(records: readonly LogRecord[], done: Write['done'], mayUseReserve = false, onWritten?: () => void): void {
    for (const record of records) this.addToView(record);
    this.enqueue({ records, done, mayUseReserve, onWritten });
  }

  /** The records that are written, and wait for their sync. */
  get unsynced(): readonly LogRecord[] {
    return this.syncing?.records ?? [];
  }

  /** Loses the page cache, except for a torn prefix of the running write. The process must be killed next. */
  losePower(): void {
    const { random, faults } = this.parts;
    if (this.syncing !== null) this.loseUnsynced(this.syncing, random.chance(faults.tornRate));
  }

  /** Fails the running sync, as a file system does that finds out only then that it is full. */
  failSync(): void {
    const write = this.syncing;
    if (write === null) return;
    this.loseUnsynced(write, false);
    this.crashes += 1;
    this.isBusy = false;
    write.done({ fatal: true, what: 'the log could not be synced: no space left' });
  }

  private loseUnsynced({ records }: Write, isTorn: boolean): void {
    const kept = isTorn ? this.parts.random.below(records.length + 1) : 0;
    this.syncing = null;
    this.queue = [];
    this.makeDurable(records, kept);
    this.parts.watcher?.lostUnsynced(this, records.slice(kept));
  }

  truncateAfter(index: number): void {
    this.truncateView(index);
    this.enqueue({ after: index });
  }

  /**
   * Deletes the trimmed records up to `index` from the start of the log, after a delay. An *exact* drop must
   * delete every such record, and not only whole files (see `size`). An *urgent* drop does not wait for a
   * running backup.
   */
  drop({ index, isExact, isUrgent }: DropEffect, done: () => void): void {
    const { crashes } = this;
    const { timeline, random, faults } = this.parts;
    const backupDelayMs = !isUrgent && random.chance(0.3) ? random.below(BACKUP_MS) : 0;
    timeline.after(1 + random.below(faults.storeMs) + this.slowness() + backupDelayMs, () => {
      if (crashes !== this.crashes) return;
      this.parts.watcher?.dropped(this, index);
      if (isExact || this.size === null) this.base = Math.max(this.base, index);
      this.streams.dropUpTo(this.base);
      done();
    });
  }

  /** The durable records, without those that a queued truncation will remove. */
  get kept(): readonly LogRecord[] {
    const truncationPoints = this.queue.map((task) => ('after' in task ? task.after : Number.POSITIVE_INFINITY));
    return this.durableRecords.slice(0, Math.min(this.durableRecords.length, ...truncationPoints));
  }

  /**
   * Installs a Raft snapshot: the log then begins after `records`, which count as dropped. The process must
   * be down.
   */
  install(records: readonly LogRecord[]): void {
    const { store, hardState } = this;
    const commit = Math.max(hardState.commit, records.length);
    const isLost = this.lostStores.has(store);
    // The sender has finished every erase record of the snapshot.
    const erasedIndex = records.findLast(({ control }) => control?.control === 'erase')?.index ?? 0;
    this.restore({
      base: records.length,
      store,
      durableRecords: records,
      hardState: { ...hardState, commit },
      erasedIndex,
    });
    // `restore` has removed the id from `lostStores`, but a snapshot does not undo an earlier loss.
    if (isLost) this.lostStores.add(store);
  }

  /**
   * Saves the hard state, and retries for as long as the disk is `full`. An older state never overwrites a
   * newer one.
   */
  saveHardState(hardState: HardState, done: () => void): void {
    this.hardStateSaves += 1;
    this.keepSaving(hardState, this.hardStateSaves, done);
  }

  private keepSaving(hardState: HardState, order: number, done: () => void): void {
    const { crashes } = this;
    const { random, faults, timeline } = this.parts;
    const pacedMs = this.hardStateMs + this.pace.hardStateMs(timeline.now);
    this.completeAfter(1 + random.below(faults.storeMs) + pacedMs + this.slowness(), () => {
      if (crashes !== this.crashes) return;
      if (this.full) return this.keepSaving(hardState, order, done);
      // The random delays can let a newer save finish first. A real store saves in order, so the newer state
      // stays.
      if (order > this.newestCompletedSave) {
        this.newestCompletedSave = order;
        this.hardState = hardState;
        this.parts.watcher?.savedHardState(this, hardState);
      }
      done();
    });
  }

  /** Writes and syncs `bytes` outside the log, so that the node can measure the disk's speed. */
  probe(bytes: number, done: () => void): void {
    this.completeAfter(1 + this.extraMs + this.pace.syncMs(bytes), done);
  }

  /**
   * Models a crash of the process. A written group and a random prefix of the other queued work reach the
   * disk, and the view and its indexes are rebuilt from the durable records.
   */
  crash(): void {
    const { random, faults } = this.parts;
    this.crashes += 1;
    this.isBusy = false;
    const unfinished = this.queue.filter((task) => task !== this.syncing);
    this.makeDurable(this.unsynced, this.unsynced.length);
    this.syncing = null;
    this.queue = [];
    for (const task of unfinished) {
      if (!random.chance(faults.tornRate)) break;
      if ('after' in task) this.truncateDurable(task.after);
      else if (this.full || !this.makeDurable(task.records, random.below(task.records.length + 1))) break;
    }
    this.view = [...this.durableRecords];
    this.generation += 1;
    this.indexOfId.clear();
    for (const { id, index } of this.view) if (id !== null) this.indexOfId.set(id, index);
    this.streams = new StreamIndex();
    for (const record of this.view) this.streams.add(record);
    this.streams.dropUpTo(this.base);
  }

  /** Erases the log and the hard state, and assigns a new store id. The process must be down. */
  wipe(): void {
    this.loseAfter(0);
    this.hardState = NO_HARD_STATE;
  }

  /**
   * Models corruption that the next start finds. A random prefix of the log is kept, under a new store id.
   */
  damage(): void {
    const good = this.parts.random.below(this.durableRecords.length + 1);
    // If the intact prefix ends before the base, nothing of the log can be kept.
    this.loseAfter(good < this.base ? 0 : good);
    this.clampCommit();
  }

  /**
   * Assigns a new store id and keeps all records. A store needs this if it lacks records that it
   * acknowledged.
   */
  renew(): void {
    this.loseAfter(this.durableRecords.length);
    this.clampCommit();
  }

  /**
   * Models the store's check at a start. A log that ends below the saved commit index has been rolled back,
   * and gets a new store id.
   */
  checkAtStart(): void {
    if (this.hardState.commit > this.durableRecords.length) this.renew();
  }

  /**
   * Lowers the saved commit index to the last whole unit that is left, and keeps the rest of the hard state.
   */
  private clampCommit(): void {
    const { commit } = this.hardState;
    const whole = Math.max(wholeIndexAt(this.durableRecords.at(-1) ?? { index: 0 }), this.base);
    this.hardState = { ...this.hardState, commit: Math.min(commit, whole) };
  }

  /** Replaces a record and recomputes the checksums, so that the disk itself cannot notice the change. */
  tamper(record: LogRecord): void {
    this.durableRecords[record.index - 1] = record;
    this.view = [...this.durableRecords];
    this.recomputeChecksums(record.index);
  }

  /**
   * Returns a backup of the disk's content for `restore`. It is unrelated to the Raft snapshot of `install`.
   * The process must be down.
   */
  snapshot(): DiskSnapshot {
    const { base, store, durableRecords, hardState } = this;
    return { base, store, durableRecords: [...durableRecords], hardState, erasedIndex: this.erasure.finishedIndex };
  }

  /** Replaces the disk's content with a copy from `snapshot`. The process must be down. */
  restore({ base, store, durableRecords, hardState, erasedIndex = 0 }: DiskSnapshot): void {
    this.loseAfter(0);
    this.base = base;
    this.store = store;
    this.lostStores.delete(store);
    this.hardState = hardState;
    for (const record of durableRecords) this.addToDurable(record);
    this.erasure.finishedIndex = erasedIndex;
    // Rebuild the view and its indexes.
    this.crash();
  }

  /** Replaces the disk's content with that of another node, which may hold another log. */
  replaceBy(other: DiskModel): void {
    this.restore(other.snapshot());
  }

  /**
   * Keeps only the first `keep` durable records, and assigns a new store id. The first `crash` ends the
   * queued work, and the second rebuilds the view and its indexes.
   */
  private loseAfter(keep: number): void {
    this.crash();
    this.durableRecords = this.durableRecords.slice(0, keep);
    if (keep < this.base) this.base = 0;
    this.checksums.length = keep;
    this.erasure.recordLost(keep);
    this.lostStores.add(this.store);
    this.store = this.parts.random.hex(8);
    this.crash();
  }

  private addToDurable(record: LogRecord): void {
    this.checksums.push(this.checksumOf(record));
    this.durableRecords.push(record);
    this.erasure.recordStored(record);
  }

  private addToView(record: LogRecord): void {
    const { id, index } = record;
    if (index !== this.view.length + 1)
      throw new BrokenInvariant(`${this.node}: index ${index} behind ${this.view.length}`);
    this.view.push(record);
    this.streams.add(record);
    if (id !== null) this.indexOfId.set(id, index);
  }

  private truncateView(index: number): void {
    this.generation += 1;
    this.streams.truncateAfter(index);
    for (const { id, index: at } of this.view.splice(index))
      if (id !== null && this.indexOfId.get(id) === at) this.indexOfId.delete(id);
  }

  private enqueue(task: Task): void {
    this.queue.push(task);
    if (!this.isBusy) this.next();
  }

  /** Begins or ends a stall, during which no write, truncation, probe or save of the hard state completes. */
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
    const { crashes } = this;
    if (!reportsWrite(task)) return this.sync(task);
    this.parts.timeline.after(0, () => {
      if (crashes !== this.crashes) return;
      if (this.lacksSpaceFor(task)) {
        this.refuse();
        return crashes === this.crashes ? this.next() : undefined;
      }
      this.syncing = task;
      this.sync(task);
      task.onWritten?.();
    });
  }

  private sync(task: Task): void {
    const { crashes } = this;
    const { random, faults } = this.parts;
    // A large write is synced in several slices. The earlier syncs are only counted, and the task takes
    // effect with the last sync.
    const syncEndsMs = this.pace.sliceEnds('records' in task ? task.records : []);
    const pacedMs = this.extraMs + (syncEndsMs.pop() ?? 0);
    for (const ms of syncEndsMs) this.completeAfter(ms, () => this.countSync());
    this.completeAfter(1 + random.below(faults.storeMs) + pacedMs + this.slowness(), () => {
      if (crashes !== this.crashes) return;
      this.countSync();
      this.perform(task);
      if (crashes === this.crashes) this.next();
    });
  }

  private countSync(): void {
    this.syncs += 1;
  }

  private perform(task: Task): void {
    const { random, faults } = this.parts;
    if ('after' in task) {
      this.queue.shift();
      this.truncateDurable(task.after);
    } else if (random.chance(faults.brokenRate)) {
      this.loseUnsynced(task, true);
      task.done({ fatal: true, what: 'input/output error' });
    } else if (task !== this.syncing && this.lacksSpaceFor(task)) this.refuse();
    else {
      this.syncing = null;
      this.queue.shift();
      this.makeDurable(task.records, task.records.length);
      task.done({ checksum: this.checksum });
    }
  }

  private lacksSpaceFor(write: Write): boolean {
    return this.full || this.exceedsCapacity(write) || this.parts.random.chance(this.parts.faults.fullRate);
  }

  private exceedsCapacity({ records, mayUseReserve }: Write): boolean {
    const { size } = this;
    // The capacity counts only entries, so control records such as a trim always fit.
    if (size === null || records.every(({ control }) => control !== null)) return false;
    return this.entries >= size.entries + (mayUseReserve ? size.reserve : 0);
  }

  /** Fails every queued write for lack of free space. The queued truncations stay. */
  private refuse(): void {
    const refused = this.queue.filter((task): task is Write => !('after' in task));
    this.queue = this.queue.filter((task) => 'after' in task);
    const truncationPoints = this.queue.map((task) => ('after' in task ? task.after : 0));
    this.truncateView(Math.min(this.durableRecords.length, ...truncationPoints));
    for (const { done } of refused) done({ fatal: false, what: 'no space left' });
  }

  private slowness(): number {
    const { random, faults } = this.parts;
    return random.chance(faults.slowStoreRate) ? random.below(faults.slowStoreMs) : 0;
  }

  /** Makes the first `count` records durable, and returns whether those were all the records. */
  private makeDurable(records: readonly LogRecord[], count: number): boolean {
    for (let at = 0; at < count; at += 1) {
      const record = records[at];
      if (record === undefined) break;
      this.addToDurable(record);
      this.parts.watcher?.stored(this, record);
    }
    return count === records.length;
  }

  private truncateDurable(after: number): void {
    if (after >= this.durableRecords.length) return;
    if (after < this.base)
      throw new BrokenInvariant(`${this.node} is cut after ${after}, and begins after ${this.base}`);
    const truncated = this.durableRecords.splice(after);
    this.checksums.length = after;
    this.erasure.recordLost(after);
    for (const record of truncated) this.parts.watcher?.truncated(this, record);
  }
}

/** Returns whether the task's caller is told of the write before the sync, as by `LogStore.append`. */
function reportsWrite(task: Task): task is Write {
  if ('after' in task || task.onWritten === undefined) return false;
  return slicesOf(task.records.reduce((sum, { bytes }) => sum + bytes.length, 0)).count === 1;
}
