/** A real disk store with a node's repair code around it. The history stands in for the core and the broker. */
import assert from 'node:assert/strict';
import pino from 'pino';
import { Repairer } from '#node/repairer';
import { SnapshotExchange } from '#node/snapshot-exchange';
import { NO_PROMISE } from '#protocol/promised';
import type { LogRecord } from '#protocol/record';
import type { WireMessage } from '#protocol/wire/messages';
import { openOrSalvage } from '#storage/disk/open-or-salvage';
import type { DiskLogStore } from '#storage/disk/store';
import { isDamage, isPassing } from '#storage/storage-fault';
import { CrashingFileSystem, type CrashKind, type Random } from '#tests/unit/shared/storage/disk/crashing-file-system';
import { belongingOptions, type SmallSizes } from '#tests/unit/shared/storage/disk/disk-harness';
import { LOG, readableSeqs } from '#tests/unit/shared/storage/disk/repair/damaged-store';
import { copiesOn, type Excuses, firstExcused, hasStrayCopy } from './oracle';

export const SENDER = { epoch: 1, reign: LOG, log: LOG };
const logger = pino({ enabled: false });

export interface World {
  readonly log: readonly LogRecord[];
  /** Seq of the first entry that no trim has removed. */
  readonly first: number;
  readonly now: number;
  readonly random: Random;
  readonly sizes: SmallSizes;
  send(from: string, to: string, message: WireMessage): void;
}

interface Process {
  readonly store: DiskLogStore;
  readonly repairer: Repairer;
  readonly snapshots: SnapshotExchange;
  readonly faults: unknown[];
  /** As a node's driver, it repeats a drop until that succeeds. */
  drop: { readonly index: number; readonly isExact?: boolean } | null;
  mustReopen: boolean;
}

export class StoreNode {
  disk = CrashingFileSystem.empty();
  process: Process | null = null;
  /** What the store has reported as durable. */
  acked = 0;
  commit = 0;
  excuses: Excuses = { from: Infinity, lostFrom: Infinity, explainedTo: 0, isMarkerExact: true };
  private storeId: string | null = null;

  constructor(
    readonly name: string,
    private readonly world: World,
  ) {}

  get copies() {
    return copiesOn(this.disk, this.world.log, this.acked);
  }

  /** Opens the store, and checks that it has kept all that it has to. */
  async start(): Promise<void> {
    const { world, name, copies } = this;
    const excused = firstExcused(copies, this.commit, this.excuses);
    const faults: unknown[] = [];
    const onDamage = (error: unknown) => faults.push(error);
    const open = () => openOrSalvage({ ...belongingOptions(this.disk), ...world.sizes, nodeId: name, onDamage });
    const { opened, replaced } = await open().catch((error: unknown) => {
      if (!this.disk.isCrashed) throw error;
      this.crash('kill');
      return open();
    });
    const { store } = opened;
    const kept = `${name} keeps ${store.durableIndex} of ${this.acked} records (${replaced?.what})`;
    assert.ok(store.durableIndex >= Math.min(this.acked, excused - 1), `lost: ${kept}`);
    if (excused === Infinity) assert.equal(store.storeId, this.storeId ?? store.storeId, `lost its id: ${kept}`);
    // Without the synced marker, zeros in the last uncommitted group look like a torn write (tail-verdict.ts).
    const looksTorn =
      !this.excuses.isMarkerExact && store.durableIndex >= this.commit && store.storeId === this.storeId;
    if (store.durableIndex < this.acked && !looksTorn) {
      assert.notEqual(store.storeId, this.storeId, `kept its id: ${kept}`);
      const [number, count] = store.openedPart ?? [];
      assert.ok(
        number === count || (!this.excuses.isMarkerExact && this.excuses.from === 1),
        `an election would delete a part of a unit: ${kept}`,
      );
      const printed = new Set(await readableSeqs(this.disk));
      for (const { record, isIntact } of copies)
        if (isIntact && record.control === null && record.seq >= world.first)
          assert.ok(printed.has(record.seq), `deleted entry ${record.seq}: ${kept}`);
    }
    [this.storeId, this.acked, this.commit] = [store.storeId, store.durableIndex, store.promised.commit];
    this.excuses = {
      // A log that was cut may end with misplaced frames, until a copy of their destroyed originals arrives.
      from: excused <= this.acked && hasStrayCopy(this.disk, this.copies) ? excused : Infinity,
      lostFrom: this.acked < this.excuses.lostFrom ? Infinity : this.excuses.lostFrom,
      explainedTo: Math.min(this.excuses.explainedTo, this.commit),
      isMarkerExact: true,
    };
    this.process = this.processOf(store, faults);
  }

  async stop(): Promise<void> {
    const { process } = this;
    this.process = null;
    await process?.store.close().catch((error: unknown) => assert.ok(this.disk.isCrashed, error as Error));
    if (this.disk.isCrashed) this.crash('kill');
  }

  crash(kind: CrashKind): void {
    this.excuses.isMarkerExact &&= kind === 'kill' && !this.disk.isCrashed;
    this.disk.isCrashed = true;
    this.disk = this.disk.afterCrash(kind, this.world.random);
    this.process = null;
  }

  /** Runs work on the store if it is open, and then does what a host does about the faults so far. */
  async attempt(work: (process: Process) => unknown): Promise<void> {
    const { process } = this;
    if (process === null) return;
    try {
      await work(process);
    } catch (error) {
      if (error instanceof assert.AssertionError) throw error;
      process.faults.push(error);
    }
    if (this.disk.isCrashed) return this.crash(this.world.random() < 0.5 ? 'kill' : 'power loss');
    const faults = process.faults.splice(0).filter((fault) => !isPassing(fault));
    for (const fault of faults) if (!isDamage(fault)) throw fault;
    if (faults.length === 0 && !process.mustReopen) return;
    await this.stop();
    await this.start();
  }

  /** Appends the rest of the log, one unit at a time. */
  catchUp(savesCommit: boolean): Promise<void> {
    const { log } = this.world;
    return this.attempt(async ({ store }) => {
      while (this.acked < log.length) {
        const [number, count] = log[this.acked]?.part ?? [1, 1];
        const records = log.slice(this.acked, this.acked + 1 + count - number);
        await store.append(records);
        for (const record of records) store.opened.append(record);
        this.acked += records.length;
      }
      if (!savesCommit) return;
      const isExplained = this.excuses.explainedTo >= 0;
      await store.savePromise({ ...NO_PROMISE, ...SENDER, identity: LOG, commit: log.length });
      this.commit = log.length;
      await store.mended();
      if (isExplained && !this.disk.isCrashed && store.failure === null) this.excuses.explainedTo = this.commit;
    });
  }

  tick(): Promise<void> {
    return this.attempt(async (process) => {
      const { store, snapshots, repairer } = process;
      snapshots.tick(this.world.now);
      repairer.tick();
      if (process.drop !== null) await store.dropUpTo(process.drop.index, process.drop.isExact);
      process.drop = null;
    });
  }

  receive(message: WireMessage, from: string): Promise<void> {
    return this.attempt(
      ({ repairer, snapshots }) =>
        repairer.receive(message, from) || snapshots.receive(() => this.world.now, message, from),
    );
  }

  private processOf(store: DiskLogStore, faults: unknown[]): Process {
    const { world, name: node } = this;
    const outline = store.opened;
    const send = (to: string | null, message: WireMessage) => {
      if (this.process === process) world.send(node, to as string, message);
    };
    const taken = (snapshot: typeof outline) => repairer.takeSnapshot(snapshot);
    const snapshots = new SnapshotExchange({ store, logger, send, sender: () => SENDER, taken });
    const first = () => Math.max(outline.firstSeqAt(store.promised.commit), outline.seqAt(store.baseIndex) + 1);
    const repairer: Repairer = new Repairer({
      ...{ store, logger, send, snapshots },
      role: { facts: () => ({ node, outline, sender: SENDER, first: first(), isSuspect: false }), ask: send },
      now: () => world.now,
      drop: async (drop) => void Object.assign(process, { drop }),
      run: (work) => void work.catch((error: unknown) => faults.push(error)),
      restart: () => Object.assign(process, { mustReopen: true }),
    });
    const process = { store, repairer, snapshots, faults, drop: null, mustReopen: false };
    return process;
  }
}
