/** A real disk store with a node's repair code around it. The history stands in for the core and the broker. */
import assert from 'node:assert/strict';
import pino from 'pino';
import { Repairer } from '#node/repairer';
import { SnapshotExchange } from '#node/snapshot-exchange';
import { NO_HARD_STATE } from '#protocol/hard-state';
import type { LogRecord } from '#protocol/record';
import type { WireMessage } from '#protocol/wire/messages';
import { openOrSalvage } from '#storage/disk/open-or-salvage';
import type { DiskLogStore } from '#storage/disk/store';
import { isDamage, isOutOfResources, isTransient } from '#storage/storage-fault';
import { CrashingFileSystem, type CrashKind, type Random } from '#tests/unit/shared/storage/disk/crashing-file-system';
import { openOrSalvageOptions, type SmallSizes } from '#tests/unit/shared/storage/disk/disk-harness';
import { LOG, readableSeqs } from '#tests/unit/shared/storage/disk/repair/damaged-store';
import { type Erasures, Forms } from './erasures';
import { blamedFiles, excuseReadErrors, renameManifest } from './faults';
import {
  type Copy,
  copiesOn,
  type Excuses,
  firstExcused,
  hasStrayCopy,
  isBaseLost,
  segmentsOf,
  survivorsOn,
} from './oracle';
import { situationsOf } from './situations';

export const SENDER = { epoch: 1, reign: LOG, log: LOG };
const logger = pino({ enabled: false });

export interface World {
  readonly log: readonly LogRecord[];
  /** Seq of the first entry that no trim has removed. */
  readonly first: number;
  readonly erasures: Erasures;
  readonly now: number;
  readonly random: Random;
  readonly sizes: SmallSizes;
  readonly nodes: readonly StoreNode[];
  /** The situations so far, and the kinds of file that were damaged. */
  readonly met: Set<string>;
  /** Opens crash, and messages are lost, repeated, delayed and falsified. */
  readonly isHostile: boolean;
  send(from: string, to: string, message: WireMessage): void;
}

export interface Process {
  readonly store: DiskLogStore;
  readonly repairer: Repairer;
  readonly snapshots: SnapshotExchange;
  readonly faults: unknown[];
  /** As a node's driver, it repeats each drop until that succeeds. */
  readonly drops: { readonly index: number; readonly isExact?: boolean }[];
  mustReopen: boolean;
}

export class StoreNode {
  disk = CrashingFileSystem.empty();
  process: Process | null = null;
  /** What the store has reported as durable. */
  acked = 0;
  commit = 0;
  wasFull = false;
  /** The sectors at which most reads fail, or did so until a write cured them. */
  erraticSectors: { readonly path: string; readonly start: number }[] = [];
  excuses: Excuses = { from: Infinity, lostFrom: Infinity, explainedTo: 0, isMarkerExact: true };
  /** The sectors that the disk has written to the wrong place. */
  readonly strays: Buffer[] = [];
  private readonly forms: Forms;
  /** Entries that only a fault or a trim may take from the disk. */
  private survivors: readonly LogRecord[] = [];
  private storeId: string | null = null;

  constructor(
    readonly name: string,
    private readonly world: World,
  ) {
    this.forms = new Forms(world.erasures);
  }

  get copies() {
    return copiesOn(this.disk, this.world.log, this.acked, this.forms.formAt);
  }

  /** Accepts what a fault has destroyed, and adds what the store has written. */
  countSurvivors(): void {
    const disk = this.disk.copy();
    disk.endReadErrors();
    const intact = copiesOn(disk, this.world.log, this.acked, this.forms.formAt).filter(({ isIntact }) => isIntact);
    this.survivors = intact.map(({ record }) => record).filter(({ control }) => control === null);
  }

  /** No retained entry was overwritten or truncated, even while it could not be read. */
  checkSurvivors(): void {
    const retained = this.survivors.filter(({ seq }) => seq >= this.world.first);
    const forms = retained.flatMap((record) => this.world.erasures.formsOf(record));
    const found = new Set(survivorsOn(this.disk, forms).map(({ index }) => index));
    const seqs = retained.filter(({ index }) => !found.has(index)).map(({ seq }) => seq);
    assert.ok(seqs.length === 0, `destroyed: ${this.name} has no bytes of the entries ${seqs.join()}`);
  }

  /**
   * Repeats an open that has crashed, that has found no space or a failing disk, or whose reads have kept
   * disagreeing.
   */
  private async open(copies: readonly Copy[]) {
    const { world, name: nodeId, excuses } = this;
    excuseReadErrors(this);
    this.takeCure();
    if (copies.length + this.commit > 0 && isBaseLost(this.disk)) excuses.from = 1;
    for (let excused = Infinity; ;) {
      const { disk } = this;
      excused = Math.min(excused, firstExcused(copies, this.commit, excuses));
      for (const situation of situationsOf(this, world)) world.met.add(situation);
      const faults: unknown[] = [];
      const onDamage = (error: unknown) => faults.push(error);
      const { crashAt } = disk;
      if (world.isHostile && world.random() < 0.3) disk.crashAt = disk.operations + Math.ceil(60 * world.random());
      try {
        const found = await openOrSalvage({ ...openOrSalvageOptions(disk), ...world.sizes, nodeId, onDamage });
        disk.crashAt = crashAt;
        if (!disk.isCrashed) return { ...found, excused, faults };
      } catch (error) {
        const isErratic = segmentsOf(disk).some((path) => disk.readErrorsOf(path).some(({ fails }) => fails));
        const blamed = disk.isCrashed ? null : blamedFiles(error);
        if (blamed !== null) {
          world.met.add('an open refuses a failing disk');
          await renameManifest(this, blamed);
        } else if (disk.space < Infinity && (isTransient(error) || isOutOfResources(error))) disk.space = Infinity;
        else if (isErratic && isDamage(error)) disk.endReadErrors();
        else if (!disk.isCrashed) throw error;
      }
      if (disk.isCrashed) this.crash(world.random() < 0.5 ? 'kill' : 'power loss');
    }
  }

  /** Opens the store, and checks that it has kept all that it has to. */
  async start(): Promise<void> {
    const { world, name, copies, disk } = this;
    const last = copies.at(-1);
    const isZeroed = last !== undefined && disk.contentOf(last.path).subarray(0, last.end).includes(Buffer.alloc(64));
    const { opened, replaced, excused, faults } = await this.open(copies);
    const { store } = opened;
    const kept = `${name} keeps ${store.durableIndex} of ${this.acked} records (${replaced?.what})`;
    assert.ok(store.durableIndex >= Math.min(this.acked, excused - 1), `lost: ${kept}`);
    if (excused === Infinity) assert.equal(store.storeId, this.storeId ?? store.storeId, `lost its id: ${kept}`);
    // Without the synced marker, zeros in the last uncommitted group look like a torn write (tail-verdict.ts).
    const looksTorn =
      !this.excuses.isMarkerExact && store.durableIndex >= this.commit && store.storeId === this.storeId;
    if (looksTorn && isZeroed) this.survivors = this.survivors.filter(({ index }) => index <= store.durableIndex);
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
      const trim = world.log
        .slice(0, Math.max(0, this.excuses.explainedTo))
        .findLast(({ control }) => control?.control === 'trim');
      if (trim?.control?.control === 'trim' && this.excuses.from > 1)
        assert.ok(Math.min(...printed) >= trim.control.first, `revived entry ${Math.min(...printed)}: ${kept}`);
    }
    [this.storeId, this.acked, this.commit] = [store.storeId, store.durableIndex, store.hardState.commit];
    this.excuses = {
      // A log that was truncated may end with misplaced frames, until a copy of their destroyed originals
      // arrives.
      from: excused <= this.acked && hasStrayCopy(this.disk, this.copies) ? excused : Infinity,
      lostFrom: this.acked < this.excuses.lostFrom ? Infinity : this.excuses.lostFrom,
      explainedTo: Math.min(this.excuses.explainedTo, this.commit),
      isMarkerExact: true,
    };
    this.process = this.processOf(store, faults);
  }

  fillDisk(space: number): void {
    this.disk.space = space;
    this.wasFull = true;
  }

  /** Whether an erratic sector was cured since the last call, or since the last open. */
  takeCure(): boolean {
    const { disk, erraticSectors } = this;
    this.erraticSectors = erraticSectors.filter(({ path, start }) =>
      disk.readErrorsOf(path).some((error) => error.start === start),
    );
    return this.erraticSectors.length < erraticSectors.length;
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
    this.disk = Object.assign(this.disk.afterCrash(kind, this.world.random), { space: this.disk.space });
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
    const faults = process.faults.splice(0).filter((fault) => !isTransient(fault));
    for (const fault of faults) if (!isDamage(fault)) throw fault;
    if (faults.length === 0 && !process.mustReopen) return;
    await this.stop();
    await this.start();
  }

  /**
   * Appends the rest of the log, one unit at a time.
   * @param peerIndex the newest erasure that the sending node has applied. By default it has all or none.
   */
  catchUp(savesCommit: boolean, peerIndex?: number): Promise<void> {
    const { log, erasures, random } = this.world;
    const appliedIndex = peerIndex ?? (erasures.newest > 0 && random() < 0.5 ? erasures.newest : 0);
    return this.attempt(async ({ store }) => {
      while (this.acked < log.length) {
        const [number, count] = log[this.acked]?.part ?? [1, 1];
        const unit = log.slice(this.acked, this.acked + 1 + count - number);
        const records = unit.map((record) => erasures.after(appliedIndex, record));
        for (const record of records) this.forms.note(record);
        await store.append(records);
        for (const record of records) store.opened.append(record);
        this.acked += records.length;
      }
      if (!savesCommit) return;
      const isExplained = this.excuses.explainedTo >= 0 && this.disk.space === Infinity;
      await store.saveHardState({ ...NO_HARD_STATE, ...SENDER, identity: LOG, commit: log.length });
      this.commit = log.length;
      await store.repaired();
      if (isExplained && !this.disk.isCrashed && store.failure === null) this.excuses.explainedTo = this.commit;
    });
  }

  tick(): Promise<void> {
    return this.attempt(async (process) => {
      const { store, snapshots, repairer } = process;
      snapshots.tick(this.world.now);
      repairer.tick();
      await store.pruneSetAside(null);
      // The stores erase at different times, so a hole meets peers with originals and peers with blanks.
      const erases = store.erasure.isPending && (!this.world.isHostile || this.world.random() < 0.15);
      const erasing = erases ? this.erase(process) : null;
      for (const drop of process.drops.splice(0))
        await store.dropUpTo(drop.index, drop.isExact).catch((error: unknown) => {
          process.drops.push(drop);
          process.faults.push(error);
        });
      if (erasing !== null) await erasing;
    });
  }

  /** Applies the committed erase records. Never rejects. */
  async erase({ store, faults }: Process): Promise<void> {
    if (store.damage.holes.some(({ isCopied }) => isCopied)) this.world.met.add('a hole is filled with blanks');
    await store.erase().catch((error: unknown) => faults.push(error));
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
    const first = () => Math.max(outline.firstSeqAt(store.hardState.commit), outline.seqAt(store.baseIndex) + 1);
    const repairer: Repairer = new Repairer({
      ...{ store, logger, send, snapshots },
      role: { facts: () => ({ node, outline, sender: SENDER, first: first(), isSuspect: false }), ask: send },
      now: () => world.now,
      drop: async (drop) => void process.drops.push(drop),
      run: (work) => void work.catch((error: unknown) => faults.push(error)),
      restart: () => Object.assign(process, { mustReopen: true }),
    });
    const process: Process = { store, repairer, snapshots, faults, drops: [], mustReopen: false };
    return process;
  }
}
