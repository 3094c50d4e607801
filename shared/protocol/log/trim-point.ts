/**
 * Keeps the newest committed trim that a node knows of (Kafka: the leader's log start offset).
 *
 * A trim record follows the entries that it trims, and stores free only whole segments. A node that
 * catches up therefore receives trimmed entries long before their trim. It learns the trim point
 * from its source instead, and saves it with its hard state before it fetches.
 *
 * The point only hides entries from readers; records are dropped by the trim record alone. It does
 * not apply to a later branch, because a force may have lost the trim and reused its seqs.
 */
import { type Identity, isPrefixOf } from '../identity';
import type { Promised } from '../promised';

/** The trim point of one node. */
export class TrimPoint {
  private known: Promised['trimmed'];

  constructor(private saved: Promised['trimmed']) {
    this.known = saved;
  }

  get isSaved(): boolean {
    return this.known?.log === this.saved?.log && this.known?.first === this.saved?.first;
  }

  /** Its field of the hard state. */
  get toSave(): Pick<Promised, 'trimmed'> {
    return this.known === undefined ? {} : { trimmed: this.known };
  }

  /** The first seq that readers may see of records with this identity. */
  firstSeqOf(identity: Identity | null): number {
    return this.saved !== undefined && isPrefixOf(identity, this.saved.log) ? this.saved.first : 1;
  }

  /**
   * The log has committed a trim of the entries below `first`.
   * @returns true when that is news, which has to be saved
   */
  learn(log: Identity | null, first = 1): boolean {
    if (log === null || first <= (this.known?.log === log ? this.known.first : 1)) return false;
    this.known = { log, first };
    return true;
  }

  /** @returns true when the point has moved */
  recordSaved({ trimmed }: Promised): boolean {
    const { saved } = this;
    if (trimmed === undefined || (trimmed.log === saved?.log && trimmed.first <= saved.first)) return false;
    this.saved = trimmed;
    return true;
  }
}
