/**
 * Keeps the consumers' positions through `rlog import --restored-to SEQ`, which brings entries back after a
 * point-in-time restore (docs/operations/bad-release.md).
 *
 * The restored log has the input's log up to SEQ, with the same seqs. The import appends the *kept* entries,
 * which are those of the input except positions and fences. The n-th of them gets the seq SEQ + n. A position
 * beyond SEQ therefore moves to SEQ plus the number of kept entries that the consumer had passed.
 *
 * That holds only if nobody else appends meanwhile, so the seqs are checked before and after the kept
 * entries. The positions are appended last, because the master refuses a position beyond its commit. Each
 * keeps its id, so a repeated import does not rewind a consumer that has run since.
 */
import type { RlogClient } from '#client/client';
import { declarationOf, messageOf } from '#client/consume/declaration';
import { RlogError } from '#client/errors';
import { isBookkeeping, isRetirement } from '#protocol/bookkeeping';
import { partitionPoint } from '#protocol/partition-point';
import { isBeyondEnd } from '../consumer/stored-consumer';
import { type Batches, listed } from './batches';
import type { ExportedEntry } from './exported-entry';
import { InputError } from './input-error';
import { isOrdinal } from './lost-members';
import type { InputEntry, InputUnit } from './produce';
import { SKIPPED } from './stream-names';

/** The entries of a consumer that the import keeps. At least one of them is present. */
interface LastEntries {
  /** The last position entry, with its position in the input's log. */
  readonly position?: InputEntry;
  /** The fence that has retired the consumer after that entry. */
  readonly retirement?: InputEntry;
}

const RESTORE_AGAIN = 'Stop all writers and consumers, and restore again';

export class MovedPositions {
  /** The seqs that the kept entries have in the input, in ascending order. */
  private readonly keptSeqs: number[] = [];
  private readonly consumers = new Map<string, LastEntries>();
  /** The seq of the last entry that was seen, or `restoredTo` before the first. */
  private lastSeq: number;
  private isStartChecked = false;

  constructor(
    private readonly log: RlogClient,
    /** The last seq of the restore. */
    private readonly restoredTo: number,
  ) {
    this.lastSeq = restoredTo;
  }

  /** The number of consumers that have a position in the input. */
  get count(): number {
    return [...this.consumers.values()].filter(({ position }) => position !== undefined).length;
  }

  /**
   * Records the next entry of the input.
   * @throws InputError if its seq is missing or out of order, or its position is invalid
   */
  see({ entry, seq, position }: ExportedEntry): void {
    const { line, stream } = entry;
    if (seq === undefined) throw new InputError(line, 'has no "seq", which --restored-to needs');
    if (seq <= this.lastSeq)
      throw new InputError(line, `is entry ${seq}, but --restored-to needs one after entry ${this.lastSeq} here`);
    this.lastSeq = seq;
    if (stream === SKIPPED) return;
    if (stream === undefined || !isBookkeeping(entry)) this.keptSeqs.push(seq);
    else if (position === 0 || isOrdinal(position))
      this.consumers.set(stream, { position: { ...entry, position: position as number } });
    else if (position !== undefined) throw new InputError(line, 'has a "position" that is not a seq');
    else if (isRetirement(entry)) this.consumers.set(stream, { ...this.consumers.get(stream), retirement: entry });
  }

  /**
   * Passes the units on, once the log is known to continue with the first of them.
   * @throws RlogError before the first unit, if the log does not end at `restoredTo`
   */
  async *checked(input: Batches<InputUnit>): Batches<InputUnit> {
    for await (const batch of listed(input)) {
      if (batch[0] !== undefined && !this.isStartChecked) await this.checkStart(batch[0][0]);
      yield batch;
    }
  }

  /**
   * Yields the consumers' last positions, moved to the new seqs, and their retirements.
   * @param last the highest seq that a kept entry has got, or 0 if there is none
   * @throws RlogError if the kept entries have other seqs than expected
   */
  async *entries(last: number): Batches<InputUnit> {
    const expected = this.restoredTo + this.keptSeqs.length;
    if (this.keptSeqs.length > 0 && last !== expected)
      throw new RlogError(
        `the entries are stored, but end at ${last} instead of ${expected}, so no position was moved. Another program has appended, or an earlier import had another input. ${RESTORE_AGAIN}`,
        false,
      );
    const entries: InputEntry[] = [];
    for (const [stream, { position, retirement }] of this.consumers) {
      // This read is linearizable, so it also waits for the commit of the kept entries.
      const { version } = await this.log.streamInfo(stream);
      if (position !== undefined) entries.push({ ...this.movedEntry(position), expectedVersion: version });
      if (retirement !== undefined) entries.push({ ...retirement, expectedVersion: undefined });
    }
    // A failure is reported with a range of lines, which must ascend.
    yield entries.sort((a, b) => a.line - b.line).map((entry): InputUnit => [entry]);
  }

  /** An earlier run of the same import has left `first` right after `restoredTo`, which is accepted too. */
  private async checkStart(first: InputEntry): Promise<void> {
    const { log, restoredTo } = this;
    const refusal = (cause: string): RlogError => new RlogError(`nothing was imported: ${cause}`, false);
    if (restoredTo > 0 && (await isBeyondEnd(log, restoredTo)))
      throw refusal(`the log ends before entry ${restoredTo}. Give --restored-to the last seq of the restore`);
    for await (const { id } of log.read({ from: restoredTo + 1, limit: 1 }))
      if (id !== first.id)
        throw refusal(
          `the log has other entries after ${restoredTo}. Check that it is the restored log, and that the restore ended there. If so, a program has appended since. ${RESTORE_AGAIN}`,
        );
    this.isStartChecked = true;
  }

  /** A position entry's message can hold further positions: those of the consumer's former inputs. */
  private movedEntry(entry: InputEntry): InputEntry {
    const declared = declarationOf(entry.message);
    const former = declared.former.map(({ input, position }) => ({ input, position: this.moved(position) }));
    const message = former.length === 0 ? entry.message : messageOf({ ...declared, former });
    return { ...entry, message, position: this.moved(entry.position ?? 0) };
  }

  private moved(position: number): number {
    const { keptSeqs, restoredTo } = this;
    const passed = partitionPoint(0, keptSeqs.length, (at) => (keptSeqs[at] as number) <= position);
    return Math.min(position, restoredTo) + passed;
  }
}
