/**
 * Remembers which entries a client has appended, so that `waitFor(seq)` and `read({ minSeq })` are
 * about those entries even when the caller kept only the seq.
 */
import type { BulkReceipt, Receipt } from './answers';
import { RefusedError, RlogError, TimeoutError } from './errors';
import type { EntryRef, Position } from './position';

/**
 * Entries in one generation; the previous generation is kept too. A failover drops only the newest
 * entries, and two generations take about 15 MB.
 */
const GENERATION_SIZE = 65_536;

interface OwnEntry extends Position {
  /** `waitFor` has told the caller that it is committed or lost. */
  isReported: boolean;
  /** An earlier append had this seq, and its caller may still ask for it. */
  readonly isAmbiguous: boolean;
}

/** What a receipt, or the problem of an append that timed out, says about its seqs. */
type Placement = Partial<Pick<Receipt, 'seq' | 'epoch' | 'repeated'> & Pick<BulkReceipt, 'first' | 'last'>>;

export class OwnEntries {
  private current = new Map<number, OwnEntry>();
  private previous = new Map<number, OwnEntry>();

  /** Records the seqs that an append with these ids is given. Call it before others await `outcome`. */
  track(ids: readonly string[], outcome: Promise<Receipt | BulkReceipt>): void {
    outcome.then(
      (receipt) => this.record(ids, receipt),
      (error: unknown) => {
        const problem = error instanceof TimeoutError || error instanceof RefusedError ? error.problem : null;
        // With `acks` the seq is that of this append, and not of an entry that it conflicts with.
        if (problem?.acks !== undefined) this.record(ids, problem as Placement);
      },
    );
  }

  /**
   * Of two appends with one seq, a bare seq names the later one.
   * @throws TypeError for an object without a seq
   */
  positionOf(ref: EntryRef): Position {
    const named = typeof ref === 'object' && ref !== null ? ref : (this.find(ref) ?? { seq: ref });
    if ('seq' in named) return { seq: named.seq, epoch: named.epoch, id: named.id };
    if ('last' in named) return { seq: named.last, epoch: named.epoch, id: named.id };
    throw new TypeError('an entry is named by its seq, by its receipt, or by { seq, epoch, id }');
  }

  /** @throws RlogError when `ref` is a bare seq that may mean either of two appends */
  checkUnambiguous(ref: EntryRef): void {
    if (typeof ref !== 'number' || this.find(ref)?.isAmbiguous !== true) return;
    const message = `two appends of this client were given seq ${ref}, so one of them was lost; pass the receipt instead of the seq`;
    throw new RlogError(message, 'unknown');
  }

  /** The caller knows the final state of this entry, so a later append may take over its seq. */
  markReported({ seq, id }: Position): void {
    const entry = this.find(seq);
    if (entry !== undefined && entry.id === id) entry.isReported = true;
  }

  private record(ids: readonly string[], { seq, epoch, repeated, first = seq, last = seq }: Placement): void {
    if (first === undefined || last !== first + ids.length - 1) return;
    if (this.current.size >= GENERATION_SIZE) [this.previous, this.current] = [this.current, new Map()];
    ids.forEach((id, at) => {
      const earlier = this.find(first + at);
      const isAmbiguous = earlier !== undefined && (earlier.isAmbiguous || (earlier.id !== id && !earlier.isReported));
      // The lines of a repeated bulk append may be from several epochs.
      const known = repeated === true && first + at < last ? undefined : epoch;
      this.current.set(first + at, { seq: first + at, epoch: known, id, isReported: false, isAmbiguous });
    });
  }

  private find(seq: number): OwnEntry | undefined {
    return this.current.get(seq) ?? this.previous.get(seq);
  }
}
