/**
 * Decides what a store does about damage. The rule: an intact committed record leaves the log only by a trim or
 * an operator's decision. The open, reads, the scrub and the plan of a repair all ask here.
 */

/** A disk with more is failing, and gets the repair that counts towards replacing it. */
export const HOLES_MAX = 1_024;
/** A repair holds a hole in memory. It may be two of the largest records. */
const HOLE_BYTES_MAX = 32 * 1024 * 1024;

/** Damaged records between two checksums. */
interface DamagedRecords {
  readonly of: 'records';
  readonly lastIndex: number;
  /** The saved commit index. */
  readonly commit: number;
  readonly bytes: number;
  /** The control records among them are known. */
  readonly isExplained: boolean;
  readonly otherHoles: number;
}

/** A store that does not open, as its survey has found it. */
interface DamagedStore {
  readonly of: 'store';
  /** A force has abandoned records, or the store is known to have lost some. */
  readonly isRenewalAsked: boolean;
  /** store.json and promise.json are intact, and the segments are of this store. */
  readonly hasOwnFiles: boolean;
  /** Every synced and every committed record is there, or in a hole. */
  readonly isWhole: boolean;
}

/**
 * - `hole`: the records keep their place, and wait for a copy (holes.ts).
 * - `rebuild`: what is damaged is derived again. The store keeps its id.
 * - `set-aside`: the log ends before the damage, and the rest moves to a folder (plan.ts). The store gets a
 *   new id, because it may have acknowledged what it now lacks.
 */
type Remedy = 'hole' | 'rebuild' | 'set-aside';

export function remedyFor(found: DamagedRecords | DamagedStore): Remedy {
  if (found.of === 'store')
    return found.hasOwnFiles && found.isWhole && !found.isRenewalAsked ? 'rebuild' : 'set-aside';
  const isWithinLimits = found.bytes <= HOLE_BYTES_MAX && found.otherHoles < HOLES_MAX;
  return found.lastIndex <= found.commit && found.isExplained && isWithinLimits ? 'hole' : 'set-aside';
}
