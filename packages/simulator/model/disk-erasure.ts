/**
 * Models how a store applies the erase records of its log (`LogStore.erase`). It blanks a few entries at a
 * time, newest first, so that crashes, fetches and repairs meet a mixture of blanks and originals.
 *
 * A dropped record stays in the model, where it stands for the hash in the id index. So it is blanked too.
 */
import { ErasureSelection } from '#protocol/erasure';
import type { HardState } from '#protocol/hard-state';
import type { Hole } from '#protocol/log/repair';
import type { EraseControl, LogRecord } from '#protocol/record';
import type { ErasureReport } from '#protocol/wire/messages';
import type { SeededRandom } from '#simulator/seeded-random';
import { isBlank } from './records';

/** The most entries that one step blanks. */
const STEP_ENTRIES_MAX = 20;

/** The part of the disk (disk.ts) that an erasure uses. */
interface Disk {
  readonly durableRecords: readonly LogRecord[];
  readonly hardState: HardState;
  readonly hasSpace: boolean;
  readonly holes: readonly Hole[];
  rewrite(blanks: readonly LogRecord[]): void;
}

export class DiskErasure {
  /** The index of the newest erase record that is finished, or 0 if there is none. It survives a crash. */
  finishedIndex = 0;
  /** The probability that a tick takes a step. */
  stepRate = 0.3;
  /** The indexes of the durable erase records, in ascending order. */
  private indexes: number[] = [];

  constructor(
    private readonly disk: Disk,
    private readonly random: SeededRandom,
  ) {}

  /** The index of the newest erase record that the saved commit index covers, or 0 if there is none. */
  get dueIndex(): number {
    return this.indexes.findLast((index) => index <= this.disk.hardState.commit) ?? 0;
  }

  get isPending(): boolean {
    return this.dueIndex > this.finishedIndex;
  }

  /** A snapshot has no selections, so its receiver could not remove the hashes of erased entries. */
  get givesSnapshots(): boolean {
    return !this.isPending;
  }

  get report(): ErasureReport {
    const { finishedIndex, obstacle } = this;
    return obstacle === null ? { finishedIndex } : { finishedIndex, obstacle };
  }

  private get obstacle(): string | null {
    if (!this.isPending) return null;
    if (!this.disk.hasSpace) return 'The disk is full.';
    return this.disk.holes.some(({ next }) => next <= this.dueIndex) ? 'Records are being repaired.' : null;
  }

  recordStored({ index, control }: LogRecord): void {
    if (control?.control === 'erase') this.indexes.push(index);
  }

  /** Forgets the records after `index`. They may be fetched again from a node that has the originals. */
  recordLost(index: number): void {
    this.indexes = this.indexes.filter((each) => each <= index);
    this.finishedIndex = Math.min(this.finishedIndex, this.indexes.at(-1) ?? 0);
  }

  /** May take the next step of a pending erasure. A run without erasures draws no random number here. */
  tick(): void {
    const { disk, random, dueIndex } = this;
    if (!this.isPending || this.obstacle !== null || !random.chance(this.stepRate)) return;
    const pending = this.indexes.filter((index) => index > this.finishedIndex && index <= dueIndex);
    const selection = new ErasureSelection(
      pending.map((index) => disk.durableRecords[index - 1]?.control as EraseControl),
    );
    const blanks = disk.durableRecords
      .slice(0, dueIndex)
      .flatMap((record) => (selection.names(record) && !isBlank(record) && selection.blankOf(record)) || []);
    if (blanks.length === 0) this.finishedIndex = dueIndex;
    else disk.rewrite(blanks.slice(-random.between(1, STEP_ENTRIES_MAX)));
  }

  /**
   * Returns the record that fills a hole, or null if the fetched copy cannot be used yet. An original does
   * not replace a blank. A blank has to wait for an erase record after it, because it would change the
   * checksums that this node still compares.
   */
  fillingOf(own: LogRecord, copy: LogRecord): LogRecord | null {
    if (isBlank(own) || !isBlank(copy)) return own;
    return this.dueIndex > own.index ? copy : null;
  }
}
