/**
 * Remembers the epoch and id of the entries that a client has recently appended.
 *
 * A failover can give a seq to another entry. With this record, `waitFor(seq)` and `read({ minSeq })` refer
 * to the client's own entry even if the caller has kept only the seq.
 */
import type { BulkReceipt, Receipt } from '../answers';
import { RefusedError, RlogError, TimeoutError } from '../errors';
import type { EntryRef, Position } from '../position';

/**
 * The number of entries after which a new generation begins. Only the current and the previous generation are
 * kept, and together they take about 15 MB. That is enough, because a failover drops only the newest entries.
 */
const GENERATION_SIZE = 65_536;

interface OwnEntry extends Position {
  /** Whether `waitFor` has told the caller that the entry is committed or lost. */
  isReported: boolean;
  /**
   * Whether another append got the same seq earlier, and `waitFor` has not reported that append's entry. A
   * bare seq could then mean either entry.
   */
  readonly isAmbiguous: boolean;
}

/** The members of a receipt, or of a failed append's problem, that say which seqs the append got. */
type Placement = Partial<Pick<Receipt, 'seq' | 'epoch' | 'repeated'> & Pick<BulkReceipt, 'first' | 'last'>>;

/** The entries of one append. */
interface EntryRun {
  readonly first: number;
  readonly ids: readonly string[];
  readonly epoch: number | undefined;
  readonly repeated: boolean | undefined;
}

/**
 * A set of remembered entries that is forgotten as a whole. Most appends get higher seqs than all earlier
 * appends, and are never looked up. Such an append costs only one `EntryRun`.
 */
class Generation {
  /** The number of entries. */
  size = 0;
  /** The appends whose seqs were higher than all earlier seqs, in ascending order. */
  readonly runs: EntryRun[] = [];
  /**
   * The entries that were looked up, or whose seqs did not ascend, by seq. They take precedence over `runs`.
   */
  readonly entries = new Map<number, OwnEntry>();

  find(seq: number): OwnEntry | undefined {
    const { runs, entries } = this;
    if (entries.has(seq)) return entries.get(seq);
    let low = 0;
    let high = runs.length;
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
  // The entries of a repeated bulk append may belong to several epochs, and `epoch` is only the last entry's.
  const knownEpoch = repeated === true && at < ids.length - 1 ? undefined : epoch;
  return { seq: first + at, epoch: knownEpoch, id: ids[at], isReported: false, isAmbiguous };
}

export class OwnEntries {
  private current = new Generation();
  private previous = new Generation();
  private highestSeq = 0;

  /**
   * Records the seqs that an append with these ids gets. Call this before anybody else awaits `outcome`, so
   * that the seqs are known when the caller continues.
   */
  track(ids: readonly string[], outcome: Promise<Receipt | BulkReceipt>): void {
    outcome.then(
      (receipt) => this.record(ids, receipt),
      (error: unknown) => {
        const problem = error instanceof TimeoutError || error instanceof RefusedError ? error.problem : null;
        // Only a problem with `acks` names the seq of this append. Otherwise the seq is that of a conflicting
        // entry.
        if (problem?.acks !== undefined) this.record(ids, problem as Placement);
      },
    );
  }

  /**
   * Returns the position that `ref` names. A bare seq of a remembered append gets that entry's epoch and id.
   * If two appends got the seq, it names the later one.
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
    throw new RlogError(message, false);
  }

  /**
   * Notes that the caller knows the entry's final state. A later append can then get its seq without
   * ambiguity.
   */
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
