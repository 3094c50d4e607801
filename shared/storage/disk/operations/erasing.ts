/**
 * Runs the erasures of an open store, and keeps their status. An erasure is *applied* once a pass
 * (../erasure/pass.ts) has cleaned the log and its indexes. It is *finished* once no other file can hold the
 * erased data either, and `erased.json` says so.
 */
import { type ErasureRecord, erasureAt } from '#protocol/erasure';
import {
  type ErasureStatus,
  type FinishedErasure,
  finishedErasureOf,
  ONE_RECORD,
  TrimmedError,
} from '#storage/log-store';
import { changeFault, closedFault } from '#storage/storage-fault';
import { saveFinished } from '../erasure/finished';
import { type ErasureParts, obstacleFault } from '../erasure/parts';
import { ErasurePass } from '../erasure/pass';
import { keepSpare, SPARE_BASE } from '../format/base';
import { BASE, CHECKPOINT } from '../format/files';
import { type Pause, pauseFor, type Resting } from '../io/pacing';
import { removeSmallFile } from '../io/small-file';
import { REPAIR } from '../repair/plan';
import type { Snapshots } from '../snapshots/snapshots';
import type { StoreChanges } from './changes';

/**
 * All members erase at once, and may share a machine. So an erasure rests more than the filter index does.
 */
const RESTING: Resting = { factor: 5, msMax: 40 };
/** A pass takes no further erase record once its selections have this size. */
const SELECTION_BYTES_MAX = 8 * 2 ** 20;

interface ErasingParts extends Omit<ErasureParts, 'pause' | 'runBetweenGroups' | 'changeSmallFiles'> {
  readonly snapshots: Snapshots;
  readonly closed: AbortSignal;
  /** The number of records in a window of a pass. Only tests set it. */
  readonly windowRecords: number | undefined;
}

export class Erasing {
  private readonly parts: ErasingParts & ErasureParts;
  private appliedIndex: number;
  /** The erase records that are applied, and that no call of `erase` has reported as finished yet. */
  private applied: FinishedErasure[] = [];
  /** The pass that is under way, or that waits for an obstacle to go. */
  private pass: ErasurePass | null = null;
  /** The holes' `substituteCount` when `pass` was planned. */
  private substituteCount = 0;
  /** Why the last run has failed. It counts as passed once `bytesLeft` has changed. */
  private obstacle: { readonly message: string; readonly bytesLeft: number | undefined } | null = null;
  private running: Promise<readonly FinishedErasure[]> | null = null;
  private rest: Pause = async () => undefined;

  constructor(
    parts: ErasingParts,
    private readonly changes: StoreChanges,
    private finishedIndex: number,
  ) {
    const pause = (): Promise<void> => this.rest().then(() => changes.checkWritable());
    const { runBetweenGroups, changeSmallFilesIfSpace: changeSmallFiles } = changes;
    this.parts = { ...parts, pause, runBetweenGroups, changeSmallFiles };
    this.appliedIndex = finishedIndex;
  }

  get status(): ErasureStatus {
    const { finishedIndex, appliedIndex, obstacle } = this;
    const bytesLeft = this.pass?.bytesLeft;
    return {
      finishedIndex,
      appliedIndex,
      isPending: this.committedIndex > finishedIndex,
      ...(bytesLeft !== undefined && { bytesLeft }),
      ...(obstacle !== null && obstacle.bytesLeft === bytesLeft && { obstacle: obstacle.message }),
    };
  }

  /** Whether the log or its indexes may still have data that a committed erasure selects. */
  get isErasing(): boolean {
    return this.committedIndex > this.appliedIndex;
  }

  erase(): Promise<readonly FinishedErasure[]> {
    this.running ??= this.run().finally(() => (this.running = null));
    return this.running;
  }

  /** Resolves when no erasure is under way. Never rejects. */
  async settled(): Promise<void> {
    await Promise.allSettled([this.running]);
  }

  private get committedIndex(): number {
    return this.parts.outline.erasureAt(this.parts.files.hardState.commit);
  }

  private async run(): Promise<readonly FinishedErasure[]> {
    const { log, closed } = this.parts;
    this.changes.checkWritable();
    if (!this.status.isPending) return [];
    let seenIndex = log.lastIndex;
    const hasGrown = (): boolean => {
      const before = seenIndex;
      seenIndex = log.lastIndex;
      return seenIndex !== before;
    };
    this.rest = pauseFor(hasGrown, RESTING, closed);
    try {
      if (this.isErasing) await this.apply();
      await this.finish();
    } catch (cause) {
      const fault = this.changes.isClosing ? closedFault() : changeFault('the erasure could not go on', cause);
      this.obstacle = { message: fault.message, bytesLeft: this.pass?.bytesLeft };
      throw fault;
    }
    this.obstacle = null;
    return this.applied.splice(0);
  }

  private async apply(): Promise<void> {
    const pass = await this.nextPass();
    this.pass = pass;
    await pass.run();
    // The search for targets skips every hole with a substitute, even if the pass has not examined that one.
    if (this.substituteCount !== this.parts.holes.substituteCount) return this.apply();
    this.pass = null;
    this.parts.snapshots.forgetOutgoing();
    this.appliedIndex = pass.index;
    this.applied.push(...pass.erasures.map(finishedErasureOf));
  }

  /**
   * Resolves with the pass that has been waiting, unless a further erase record or substitute has arrived.
   */
  private async nextPass(): Promise<ErasurePass> {
    const { outline, holes, windowRecords } = this.parts;
    if (this.substituteCount !== holes.substituteCount) this.pass = null;
    this.substituteCount = holes.substituteCount;
    const substituted = holes.open.filter(({ substitute }) => substitute !== undefined);
    // The node that has supplied a substitute may not have finished the earlier erasures.
    const certainIndex = outline.erasureAt(substituted[0]?.before.index);
    if (certainIndex < this.appliedIndex) await this.reopenAfter(certainIndex);
    const erasures = await this.readPending();
    const { index } = erasures.at(-1) as ErasureRecord;
    if (this.pass?.index === index) return this.pass;
    const within = substituted.filter(({ after }) => after.index < index);
    return new ErasurePass(this.parts, erasures, within, windowRecords);
  }

  /** Makes the erase records after this index pending again. */
  private async reopenAfter(index: number): Promise<void> {
    if (index < this.finishedIndex) await this.save(index);
    this.appliedIndex = index;
    this.applied = this.applied.filter((each) => each.index <= index);
    this.pass = null;
  }

  /** Reads the next erase records that are not applied yet. */
  private async readPending(): Promise<ErasureRecord[]> {
    const { outline, holes, read } = this.parts;
    const erasures: ErasureRecord[] = [];
    let bytes = 0;
    for (const index of outline.erasuresBetween(this.appliedIndex, this.committedIndex)) {
      if (bytes > SELECTION_BYTES_MAX) break;
      const records =
        holes.at(index)?.substitute ??
        (await read(index, { ...ONE_RECORD, to: index, isImmediate: true }).catch((error: unknown) => {
          if (error instanceof TrimmedError) return [];
          throw error;
        }));
      const record = records.find((each) => each.index === index);
      erasures.push(erasureAt(outline, index, record));
      bytes += record?.bytes.length ?? 0;
    }
    return erasures;
  }

  /**
   * Removes the other files that may have erased data, and then saves that the applied erasures are finished.
   */
  private async finish(): Promise<void> {
    const { location, holes, setAside, snapshots, checkpoints, exclusively, changeSmallFiles } = this.parts;
    const { fileSystem, directory } = location;
    const remove = (name: string): Promise<void> => removeSmallFile(fileSystem, { directory, name });
    const [folder] = await setAside.clear(holes.areIn);
    if (folder !== undefined)
      throw obstacleFault(
        `${folder} may have erased entries, but also the only copy of others. It is deleted once this node has them again. Otherwise save what you need (rlog inspect --entries), and delete it`,
      );
    if (snapshots.hasIncoming) throw obstacleFault("another node's snapshot is arriving");
    await exclusively(() => checkpoints.without(() => remove(`${CHECKPOINT}.new`)));
    await this.parts.replaceCheckpoint();
    await changeSmallFiles('an outdated copy of the base could not be removed', async () => {
      if (!(await keepSpare(location))) await remove(SPARE_BASE);
      const names = await fileSystem.list(directory);
      for (const name of [BASE, SPARE_BASE, REPAIR].map((each) => `${each}.new`))
        if (names.includes(name)) await remove(name);
    });
    await this.save(this.appliedIndex);
  }

  private async save(index: number): Promise<void> {
    const { location, changeSmallFiles } = this.parts;
    await changeSmallFiles('the state of the erasure could not be saved', () => saveFinished(location, index));
    this.finishedIndex = index;
  }
}
