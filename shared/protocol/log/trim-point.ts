/**
 * Keeps the newest trim that a node knows of (Kafka: the leader's log start offset). Entries below
 * the point are committed and given up. The master announces it, and each node saves it with its hard
 * state.
 *
 * A trim record follows the entries that it trims, so a node that lags, or whose disk is full, gets it late
 * or never. The point reaches such a node at once: it hides the entries, and drops those that it holds. A
 * master also moves the point without a record, for retention and while no majority has space for the record.
 *
 * The point does not apply to a later branch, because a force may have lost the trim and reused its seqs.
 */
import { lastInputIn, trimmedRange } from '../bookkeeping';
import type { HardState } from '../hard-state';
import { type Identity, isPrefixOf } from '../identity';

/** The trim point of one node. */
export class TrimPoint {
  private known: HardState['trimmed'];

  constructor(private saved: HardState['trimmed']) {
    this.known = saved;
  }

  get isSaved(): boolean {
    return this.known?.log === this.saved?.log && this.known?.first === this.saved?.first;
  }

  /** Its field of the hard state. */
  get toSave(): Pick<HardState, 'trimmed'> {
    return this.known === undefined ? {} : { trimmed: this.known };
  }

  /** The first seq that readers may see of records with this identity. */
  firstSeqOf(identity: Identity | null): number {
    return this.saved !== undefined && isPrefixOf(identity, this.saved.log) ? this.saved.first : 1;
  }

  /** The highest seq below `seq` that may have been input in the log with this identity, by the saved point. */
  lastInputBelow(seq: number, identity: Identity | null): number {
    return lastInputIn(this.isOf(identity) ? this.saved : undefined, seq);
  }

  /** Was the saved point set by a master of exactly this branch? */
  isOf(identity: Identity | null): boolean {
    return this.saved?.log === identity;
  }

  /**
   * The log has given up the entries below `first`.
   * @returns true when that is news, which has to be saved
   */
  learn(log: Identity | null, first = 1, lastInput?: number): boolean {
    if (log === null || first <= (this.known?.log === log ? this.known.first : 1)) return false;
    this.known = { log, ...trimmedRange({ first, lastInput }) };
    return true;
  }

  /** @returns true when the point has moved */
  recordSaved({ trimmed }: HardState): boolean {
    const { saved } = this;
    if (trimmed === undefined || (trimmed.log === saved?.log && trimmed.first <= saved.first)) return false;
    this.saved = trimmed;
    return true;
  }
}
