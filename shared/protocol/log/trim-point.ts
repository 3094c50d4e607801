/**
 * Keeps the *trim point*, the first seq that the newest known trim retains (Kafka: the leader's log start
 * offset). The entries below the point are committed and trimmed. The master announces the point, and each
 * node saves it with its hard state.
 *
 * Trim records alone would not be enough. A trim record follows the entries that it trims, so a node that
 * lags, or whose disk is full, gets the record late or never. The announcement reaches such a node at once,
 * and the node then hides the entries and drops those that it holds. A master also moves the point without a
 * record: for retention, and while no majority has space for the record.
 *
 * The point does not apply to a later branch, because a force may have lost the trim and reused its seqs.
 */
import { lastInputIn, trimmedRange } from '../bookkeeping';
import type { HardState } from '../hard-state';
import { type Identity, isPrefixOf } from '../identity';

/**
 * The trim point of one node. A point is `known` as soon as the node learns it, but takes effect only once it
 * is `saved`.
 */
export class TrimPoint {
  private known: HardState['trimmed'];

  constructor(private saved: HardState['trimmed']) {
    this.known = saved;
  }

  get isSaved(): boolean {
    return this.known?.log === this.saved?.log && this.known?.first === this.saved?.first;
  }

  /** The field `trimmed` for the next hard state, or an empty object if no point is known. */
  get toSave(): Pick<HardState, 'trimmed'> {
    return this.known === undefined ? {} : { trimmed: this.known };
  }

  /**
   * Returns the first seq that readers may see in a log with this identity, or 1 if no saved point applies to
   * that log. A point applies to the branch on which it was set, and to the earlier branches of the same log.
   */
  firstSeqOf(identity: Identity | null): number {
    return this.saved !== undefined && isPrefixOf(identity, this.saved.log) ? this.saved.first : 1;
  }

  /**
   * Returns the highest seq below `seq` that may have been input for a consumer, as opposed to bookkeeping. A
   * consumer that has processed the returned seq loses nothing if the entries below `seq` are trimmed. The
   * result is `seq` - 1, unless a saved point of exactly this branch shows that the entries just below were
   * bookkeeping.
   */
  lastInputBelow(seq: number, identity: Identity | null): number {
    return lastInputIn(this.isOf(identity) ? this.saved : undefined, seq);
  }

  /** Whether the saved point was set by a master of exactly this branch. */
  isOf(identity: Identity | null): boolean {
    return this.saved?.log === identity;
  }

  /**
   * Notes that the log `log` has trimmed the entries below `first`.
   * @param lastInput the last trimmed entry that may have been input. The default is `first` - 1.
   * @returns true if that changes the known point, which the caller then has to save
   */
  learn(log: Identity | null, first = 1, lastInput?: number): boolean {
    if (log === null || first <= (this.known?.log === log ? this.known.first : 1)) return false;
    this.known = { log, ...trimmedRange({ first, lastInput }) };
    return true;
  }

  /** Notes that this hard state is durable. Returns true if that has moved the saved point. */
  recordSaved({ trimmed }: HardState): boolean {
    const { saved } = this;
    if (trimmed === undefined || (trimmed.log === saved?.log && trimmed.first <= saved.first)) return false;
    this.saved = trimmed;
    return true;
  }
}
