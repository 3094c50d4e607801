/**
 * Applies some committed erase records (#protocol/erasure) to the log and the indexes of a store, in one
 * pass.
 *
 * The pass works through the log in *windows*, newest first, so that its memory does not grow with the log.
 * For each window it does the following:
 *
 * 1. It finds the targets (targets.ts).
 * 2. It removes their hashes from the id index (id-hashes.ts). That comes first, because a pass that begins
 *    again after a crash finds only the entries that are not blank yet.
 * 3. It rewrites the segments (chains.ts), and withdraws their parts of the filter index.
 *
 * A drop never waits for an erasure, and a selection cannot be applied to dropped records. So if it may name
 * any of them, all their hashes and the CRC of the base go too.
 */
import { type ErasureRecord, ErasureSelection, isBlank } from '#protocol/erasure';
import { entryOf, type LogRecord } from '#protocol/record';
import { isTransient } from '#storage/storage-fault';
import type { Segment } from '../format/segment';
import type { OpenHole } from '../repair/holes';
import { type ChainOrder, Chains } from './chains';
import { forgetHashes } from './id-hashes';
import type { ErasureParts } from './parts';
import { findTargets, Targets } from './targets';

/** The number of records in a window, whose targets take 8 MiB. */
const WINDOW_RECORDS = 2 ** 26;

/** The progress in one window. */
interface WindowWork {
  readonly targets: Targets;
  /** No record before this window is left in the log. */
  readonly isOldest: boolean;
  /** The last dropped record that the selection may name, or 0. Only the oldest window has one. */
  readonly droppedIndex: number;
  areHashesGone: boolean;
}

export class ErasurePass {
  /** The index of the last of the erase records. */
  readonly index: number;
  /**
   * An upper bound for the bytes of segments that are left in this window, or undefined until it is known.
   */
  bytesLeft: number | undefined;
  private readonly selection: ErasureSelection;
  private readonly chains: Chains;
  /** The indexes of the targets among the substitutes, in all windows. */
  private readonly substitutedTargets: ReadonlySet<number>;
  private work: WindowWork | null = null;
  /** The last record of the current window. */
  private windowEnd: number;

  /**
   * @param substituted the holes before the last erase record that have a substitute
   * @param windowRecords replaces `WINDOW_RECORDS`, for tests
   */
  constructor(
    private readonly parts: ErasureParts,
    readonly erasures: readonly ErasureRecord[],
    private readonly substituted: readonly OpenHole[],
    private readonly windowRecords = WINDOW_RECORDS,
  ) {
    this.index = (erasures.at(-1) as ErasureRecord).index;
    this.windowEnd = this.index;
    this.selection = new ErasureSelection(erasures.map(({ control }) => control));
    this.chains = new Chains(parts);
    // A blank in a substitute replaces an original, whose hash and CRC must go like those of any target.
    const isTarget = (record: LogRecord): boolean =>
      this.selection.changes(record) || (record.control === null && isBlank(entryOf(record.bytes)));
    const records = substituted.flatMap(({ substitute = [] }) => substitute);
    this.substitutedTargets = new Set(records.filter(isTarget).map(({ index }) => index));
  }

  /** Rejects with a `StorageError` or a system error. After a transient fault, the next call continues. */
  async run(): Promise<void> {
    const { log, outline, filters, runBetweenGroups } = this.parts;
    try {
      // The marker may still name a record whose offset and CRC are about to change.
      await runBetweenGroups(() => log.syncMarker());
      for (;;) {
        this.work ??= await this.examineWindow();
        await this.eraseWindow(this.work);
        if (this.work.isOldest) break;
        this.windowEnd = this.work.targets.window.from - 1;
        this.work = null;
      }
      await this.chains.attachHeaders();
      // A part of the filter index may outlast the dropped entries that it covers.
      await filters.withdraw({ first: 1, last: outline.seqAt(log.base.index) });
    } finally {
      filters.resume();
    }
  }

  private async examineWindow(): Promise<WindowWork> {
    const { parts, selection, windowEnd: to } = this;
    const targets = new Targets({ from: Math.max(to - this.windowRecords, parts.log.base.index) + 1, to });
    await findTargets(parts, selection, targets);
    for (const index of this.substitutedTargets) targets.add(index);
    // The base is read only now, because a drop may have taken records before they were examined.
    const isOldest = targets.window.from <= parts.log.base.index + 1;
    return { targets, isOldest, droppedIndex: isOldest ? this.lastDroppedTarget() : 0, areHashesGone: false };
  }

  /** Returns the index of the last dropped record that the selection may name, or 0 if it names none. */
  private lastDroppedTarget(): number {
    const { log, outline, indexes } = this.parts;
    const hasDroppedEntry = (stream: string): boolean => {
      try {
        return indexes.streamAt(stream, log.base.index) !== null;
      } catch (error) {
        if (isTransient(error)) return true;
        throw error;
      }
    };
    const droppedSeq = outline.seqAt(log.base.index);
    if (!this.selection.mayNameUpTo(droppedSeq, hasDroppedEntry)) return 0;
    const upTo = Math.max(...this.erasures.map(({ control }) => control.upTo));
    return outline.indexOf(Math.min(droppedSeq, upTo)) ?? 0;
  }

  private async eraseWindow(work: WindowWork): Promise<void> {
    const { parts, selection, chains, substitutedTargets } = this;
    const { targets, droppedIndex } = work;
    const isDropped = (index: number): boolean =>
      index <= droppedIndex && selection.mayName(parts.outline.seqAt(index));
    // A rewrite writes a whole substitute, and so may blank entries of an older window.
    if (!work.areHashesGone)
      await forgetHashes(parts, this.index, {
        has: (index) => targets.has(index) || substitutedTargets.has(index) || isDropped(index),
        mayHaveIn: (from, to) =>
          from <= droppedIndex ||
          (from <= targets.last && to >= targets.first) ||
          this.substituted.some(({ before, after }) => from <= after.index && to > before.index),
      });
    work.areHashesGone = true;
    const order: ChainOrder = {
      selection,
      substituted: this.substituted,
      isTarget: (index) => targets.has(index),
      prepare: (segment) => this.withdrawFilters(segment, targets),
      onProgress: (segment, bytes) => {
        const isLeft = (each: Segment): boolean =>
          each.lastIndex >= (droppedIndex || targets.first) && each.firstIndex <= segment.firstIndex;
        this.bytesLeft = parts.log.all.filter(isLeft).reduce((sum, { end }) => sum + end, -bytes);
      },
    };
    while (targets.last > 0) targets.removeFrom(await chains.rewriteFrom(targets.last, order));
    if (droppedIndex > 0) await chains.rewriteFrom(droppedIndex, order);
    this.bytesLeft = 0;
  }

  /** The filter index has hashes of the targets' headers, and lacks the header that marks a blank. */
  private async withdrawFilters({ firstIndex }: Segment, { first, last }: Targets): Promise<void> {
    const { outline, filters } = this.parts;
    if (firstIndex > last) return;
    await filters.withdraw({ first: outline.seqAt(Math.max(firstIndex, first) - 1) + 1, last: outline.seqAt(last) });
  }
}
