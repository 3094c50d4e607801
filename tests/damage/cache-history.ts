/**
 * One seeded history of a store whose record cache is warm at every step: appends, truncations, trims, purges and
 * snapshots, and at the end damage below a cached record. The histories of history.ts cover the cache under
 * all other damage, but they never truncate.
 */
import assert from 'node:assert/strict';
import { NO_HARD_STATE } from '#protocol/hard-state';
import type { LogRecord } from '#protocol/record';
import { openOrSalvage } from '#storage/disk/open-or-salvage';
import type { DiskLogStore } from '#storage/disk/store';
import { TrimmedError } from '#storage/log-store';
import { isRepairing } from '#storage/storage-fault';
import { NO_LIMITS, RecordSource } from '#tests/contract/log-records';
import { CrashingFileSystem } from '#tests/unit/shared/storage/disk/crashing-file-system';
import { countReads, openOrSalvageOptions, randomOf, storeOn } from '#tests/unit/shared/storage/disk/disk-harness';
import { flipEntry, LOG, textOf } from '#tests/unit/shared/storage/disk/repair/damaged-store';
import { pick } from './faults';

const STEPS = 10;
/** More than the tail cache of the harness holds. */
const BEYOND_TAIL = 16;

/** Resolves with the steps. Rejects with the finding, which begins with the step that led to it. */
export async function runCacheHistory(seed: number): Promise<readonly string[]> {
  const history = new CacheHistory(seed);
  await history.run().catch((cause: unknown) => {
    throw new Error(`${history.steps.at(-1)}: ${String(cause)}\nseed ${seed}: ${history.steps.join(', ')}`, { cause });
  });
  return history.steps;
}

class CacheHistory {
  readonly steps: string[] = [];
  private readonly random;
  private readonly source = new RecordSource();
  private readonly log: LogRecord[] = [];
  private readonly disk = CrashingFileSystem.empty();
  private readonly diskReads = countReads(this.disk);
  private store: DiskLogStore;
  /** Always has the true log. */
  private master: DiskLogStore;

  constructor(seed: number) {
    this.random = randomOf(seed);
  }

  async run(): Promise<void> {
    this.master = await storeOn(CrashingFileSystem.empty());
    this.store = await storeOn(this.disk);
    this.log.push(this.source.epochRecord(), this.source.membersRecord(['a']));
    const actions = {
      append: () => this.append(1 + this.below(BEYOND_TAIL)),
      truncation: () => this.truncate(true),
      'truncation during a read': () => this.truncate(false),
      trim: () => this.drop(false),
      purge: () => this.drop(true),
      snapshot: () => this.replaceBySnapshot(),
    };
    await this.append(2 * BEYOND_TAIL);
    for (let step = 0; step < STEPS; step += 1) {
      await this.checkReads();
      this.steps.push(pick(this.random, Object.keys(actions)));
      await actions[this.steps.at(-1)]();
    }
    await this.checkReads();
    await this.checkBypass();
    await Promise.all([this.store.close(), this.master.close()]);
  }

  private async append(count: number, stores = [this.master, this.store]): Promise<void> {
    const { source, log } = this;
    log.push(...source.entries(count, () => ({ message: `${textOf(source.seq + 1)}.` })));
    for (const store of stores) {
      await store.append(log.slice(store.durableIndex));
      await store.saveHardState({ ...NO_HARD_STATE, identity: LOG, commit: log.length });
    }
  }

  /** Appends what a deposed master wrote. @returns the indexes */
  private async appendStale(): Promise<number[]> {
    const stale = Object.assign(new RecordSource(), this.source).entries(2 * BEYOND_TAIL, () => ({ message: 'stale' }));
    await this.store.append(stale);
    return stale.map(({ index }) => index);
  }

  private async truncate(awaitsRead: boolean): Promise<void> {
    const reading = this.store.readAt(await this.appendStale(), 1e9);
    if (awaitsRead) await reading;
    await Promise.all([reading, this.store.truncateAfter(this.log.length)]);
    await this.append(2 * BEYOND_TAIL);
  }

  private drop(isExact: boolean): Promise<void> {
    const { store, log } = this;
    return store.dropUpTo(store.baseIndex + this.below(log.length - store.baseIndex), isExact);
  }

  /** The snapshot ends in the midst of stale records, so the same indexes get other ones. */
  private async replaceBySnapshot(): Promise<void> {
    const { master, store } = this;
    const stale = await this.appendStale();
    await store.readAt(stale, 1e9);
    await this.append(2 * BEYOND_TAIL, [master]);
    await master.dropUpTo(stale[2], true);
    let progress = { next: 0, outline: null };
    while (progress.outline === null)
      progress = await store.takeSnapshot(await master.readSnapshot(master.baseIndex, progress.next));
    await store.installSnapshot();
    await store.close();
    this.store = (await openOrSalvage(openOrSalvageOptions(this.disk))).opened.store;
    await this.append(1);
  }

  /** Each retained record is true, and comes from memory the second time. No other one is served. */
  private async checkReads(): Promise<void> {
    const { store, log, diskReads } = this;
    const indexes = log.map(({ index }) => index);
    const retained = indexes.slice(store.baseIndex);
    const textsOf = (records) => records.map(({ bytes }) => Buffer.from(bytes).toString());
    const expectRead = async (asked: number[], due: number[]) =>
      assert.deepEqual(textsOf(await store.readAt(asked, 1e9)), textsOf(due.map((at) => log[at - 1])), 'false record');
    const some = retained.filter(() => this.random() < 0.5);
    await expectRead(some, some);
    await expectRead(indexes.toReversed(), retained.toReversed());
    const { bytes } = diskReads;
    await expectRead(retained, retained);
    assert.equal(diskReads.bytes, bytes, 'not cached');
    if (store.baseIndex > 0) await assert.rejects(store.readAt([store.baseIndex], 1e9), TrimmedError, 'false record');
  }

  /** Damage below a cached record is found by whoever has to see the disk. */
  private async checkBypass(): Promise<void> {
    await this.append(2 * BEYOND_TAIL);
    const { store, log } = this;
    const { index, seq } = log.at(-2 * BEYOND_TAIL);
    const limits = { ...NO_LIMITS, to: index, isImmediate: true };
    const readers = {
      scrub: () => store.verify(async () => undefined),
      repair: () => store.read(index, limits),
      backup: () => store.readFrames(index, limits),
    };
    this.steps.push(pick(this.random, Object.keys(readers)));
    const read = readers[this.steps.at(-1)];
    await this.checkReads();
    await read();
    flipEntry(this.disk, seq);
    await read().catch((error: unknown) => assert.ok(isRepairing(error), error as Error));
    assert.deepEqual(
      store.damage.holes.map(({ last }) => last),
      [index],
      'overlooked damage',
    );
  }

  private below(limit: number): number {
    return Math.floor(this.random() * limit);
  }
}
