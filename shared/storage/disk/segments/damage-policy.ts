/**
 * Decides what a store does about damage. The open, reads, the scrub and the repair planner all use these
 * rules.
 *
 * The principle is that an intact committed record leaves the log only by a trim or by an operator's
 * decision. There are three remedies:
 *
 * - A *hole*: the damaged records keep their positions, and wait for an intact copy (repair/holes.ts).
 * - A *rebuild*: the damaged data, such as a header or an index, is derived again. The store keeps its id.
 * - Otherwise a *set-aside*: the log ends before the damage, and the rest moves to a folder (repair/plan.ts).
 *   The store gets a new id, because it may have acknowledged records that it no longer has.
 */
import type { DamagedRange } from './damaged-ranges';

/**
 * The most holes that a store may have. A disk with more is failing, so the store gets a set-aside instead.
 * Unlike a hole, that repair counts towards the limit at which a node asks for a new disk
 * (services/node/host/host.ts).
 */
export const HOLES_MAX = 1_024;
/** The size limit of a hole, which a repair holds in memory. It allows for two of the largest records. */
const HOLE_BYTES_MAX = 32 * 1024 * 1024;

/** The findings of the survey (repair/survey.ts) about a store that does not open. */
interface DamagedStore {
  /**
   * The store needs a new id, because it is known to have lost records, or because an operator has forced the
   * log to continue without some of them.
   */
  readonly isRenewalAsked: boolean;
  /** store.json and promise.json are intact, and the segments belong to this store. */
  readonly hasOwnFiles: boolean;
  /** Every synced or committed record is either intact or in a hole. */
  readonly isWhole: boolean;
}

/**
 * Returns whether a damaged range may become a hole. `store.commit` is the saved commit index. The control
 * records in the range must be known too, which is not checked here (see `bridgeHole` in controls.ts).
 */
export function isHole(
  { before, after }: DamagedRange,
  store: Readonly<Record<'commit' | 'otherHoles', number>>,
): boolean {
  return after.index <= store.commit && after.offset - before.offset <= HOLE_BYTES_MAX && store.otherHoles < HOLES_MAX;
}

export function canRebuild({ hasOwnFiles, isWhole, isRenewalAsked }: DamagedStore): boolean {
  return hasOwnFiles && isWhole && !isRenewalAsked;
}
