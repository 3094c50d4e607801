/**
 * Remembers which entries a client has appended, so that `waitFor(seq)` and `read({ minSeq })` are
 * about those entries even when the caller kept only the seq.
 */
import type { BulkReceipt, Receipt } from '../answers';
import { RefusedError, RlogError, TimeoutError } from '../errors';
import type { EntryRef, Position } from '../position';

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

/** The entries of one append. */
interface EntryRun {
  readonly first: number;
  readonly ids: readonly string[];
  readonly epoch: number | undefined;
  readonly repeated: boolean | undefined;
}

/** Most appends get higher seqs than all before, and are never asked for. They cost one `EntryRun` each. */
class Generation {
  /** Number of entries. */
  size = 0;
  /** Ascending. */
  readonly runs: EntryRun[] = [];
  /** Those that were asked for, or did not ascend. They take precedence. */
  readonly entries = new Map<number, OwnEntry>();

  find(seq: number): OwnEntry | undefined {
    const { runs, entries } = this;
    if (entries.has(seq)) return entries.get(seq);
    let [low, high] = [0, runs.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((runs[middle] as EntryRun).first <= seq) low = middle + 1;
      else high = middle;
    }
    const run = runs[low - 1];
    if (run?.ids[seq - run.first] === undefined) return undefined;
    return entries.set(seq, entryOf(run, seq - run.first, false)).get(seq);
  }
}

function entryOf({ first, ids, epoch, repeated }: EntryRun, at: number, isAmbiguous: boolean): OwnEntry {
  // The lines of a repeated bulk append may be from several epochs.
  const known = repeated === true && at < ids.length - 1 ? undefined : epoch;
  return { seq: first + at, epoch: known, id: ids[at], isReported: false, isAmbiguous };
}

export class OwnEntries {
  private current = new Generation();
  private previous = new Generation();
  private highestSeq = 0;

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
    if ('last' in named) return named.last === 0 ? { seq: 0 } : { seq: named.last, epoch: named.epoch, id: named.id };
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
    if (this.current.size >= GENERATION_SIZE) [this.previous, this.current] = [this.current, new Generation()];
    const run = { first, ids, epoch, repeated };
    if (first > this.highestSeq) this.current.runs.push(run);
    else this.recordEach(run);
    this.current.size += ids.length;
    this.highestSeq = Math.max(this.highestSeq, last);
  }

  private recordEach(run: EntryRun): void {
    run.ids.forEach((id, at) => {
      const earlier = this.find(run.first + at);
      const isAmbiguous = earlier !== undefined && (earlier.isAmbiguous || (earlier.id !== id && !earlier.isReported));
      this.current.entries.set(run.first + at, entryOf(run, at, isAmbiguous));
    });
  }

  private find(seq: number): OwnEntry | undefined {
    return this.current.find(seq) ?? this.previous.find(seq);
  }
}
