/**
 * Decides what a store does about damage. The rule: an intact committed record leaves the log only by a trim or
 * an operator's decision. The open, reads, the scrub and the plan of a repair all ask here.
 *
 * - A *hole*: the records keep their positions, and wait for a copy (repair/holes.ts).
 * - A *rebuild*: what is damaged is derived again. The store keeps its id.
 * - Otherwise a *set-aside*: the log ends before the damage, and the rest moves to a folder (repair/plan.ts).
 *   The store gets a new id, because it may have acknowledged what it now lacks.
 */
import type { DamagedRange } from './damaged-ranges';

/** A disk with more is failing, and gets the repair that counts towards replacing it. */
export const HOLES_MAX = 1_024;
/** A repair holds a hole in memory. It may be two of the largest records. */
const HOLE_BYTES_MAX = 32 * 1024 * 1024;

/** A store that does not open, as its survey has found it. */
interface DamagedStore {
  /** A force has abandoned records, or the store is known to have lost some. */
  readonly isRenewalAsked: boolean;
  /** store.json and promise.json are intact, and the segments are of this store. */
  readonly hasOwnFiles: boolean;
  /** Every synced and every committed record is there, or in a hole. */
  readonly isWhole: boolean;
}

/** `commit`: the saved commit index. The control records in the range have to be known too. */
export function isHole(
  { before, after }: DamagedRange,
  store: Readonly<Record<'commit' | 'otherHoles', number>>,
): boolean {
  return after.index <= store.commit && after.offset - before.offset <= HOLE_BYTES_MAX && store.otherHoles < HOLES_MAX;
}

export function canRebuild({ hasOwnFiles, isWhole, isRenewalAsked }: DamagedStore): boolean {
  return hasOwnFiles && isWhole && !isRenewalAsked;
}
