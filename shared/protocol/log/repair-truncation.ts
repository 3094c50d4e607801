/**
 * Computes what a log loses if it is truncated at a *hole*, a range of damaged records. A force does that
 * when no node has a copy of the records, and the master needs the result to plan the force.
 */
import type { MembersControl } from '../record';
import type { OutlineView } from './outline';

interface RepairTruncation {
  /** Whether the remaining log has a configuration under which its node may lead. */
  readonly canRun: boolean;
  /**
   * Descriptions of the operators' changes that the truncation would undo, such as "the trim before entry 9".
   */
  readonly undone: string[];
}

/** A damaged record for which a node has found no copy so far. */
export interface Unrepaired {
  readonly node: string;
  readonly index: number;
  readonly seq: number;
  /** The seq of the node's last entry if the damaged record is abandoned. */
  readonly keptSeq: number;
  /** The seq of the node's last entry at present. */
  readonly lastSeq: number;
  /** The other effects of a truncation at the hole, as the node reports them in `repair.cut` of its fetch. */
  readonly cut: RepairTruncation;
  /** A trim before this seq would remove all holes of the node. It is absent if no trim is known to do so. */
  readonly trimBefore?: number;
}

type Loss = Pick<Unrepaired, 'keptSeq' | 'lastSeq' | 'cut'>;

/** Returns what the log of `node` loses if it is truncated after `keptIndex`. */
export function lossOf(node: string, outline: OutlineView, keptIndex: number): Loss {
  return { keptSeq: outline.seqAt(keptIndex), lastSeq: outline.lastSeq, cut: truncationOf(node, outline, keptIndex) };
}

/**
 * Describes what a truncation after `keptIndex` would undo. Changes of the voters are not listed, because
 * every force replaces the voters.
 */
function truncationOf(node: string, outline: OutlineView, keptIndex: number): RepairTruncation {
  const { lastIndex } = outline;
  const kept = outline.findConfiguration(keptIndex).members;
  const newest = outline.newestConfiguration().members;
  if (kept === null || newest === null || kept.removed?.includes(node) === true) return { canRun: false, undone: [] };
  const first = outline.firstSeqAt(lastIndex);
  const purge = outline.purgeAt(lastIndex);
  const undone = [
    ...onlyIn(newest, kept).map((added) => `the addition of member ${added}`),
    ...(newest.removed ?? []).flatMap((each) => (kept.removed?.includes(each) ? [] : `the removal of member ${each}`)),
  ];
  if (first > outline.firstSeqAt(keptIndex)) undone.push(`the trim before entry ${first}`);
  if (purge > outline.purgeAt(keptIndex)) undone.push(`the purge before entry ${purge}`);
  const erasures = outline.erasuresBetween(keptIndex, lastIndex);
  const [oldest] = erasures;
  if (oldest !== undefined) {
    const which = erasures.length === 1 ? 'the erasure' : `the ${erasures.length} erasures`;
    undone.push(
      `${which} after entry ${outline.seqAt(oldest)} (run rlog erase again, and rebuild any member that then differs)`,
    );
  }
  return { canRun: true, undone };
}

/**
 * Returns the nodes that `configuration` names and `other` does not.
 *
 * A configuration of promotable nodes lists all of them in `nodes`. With fixed roles it has only `members`,
 * which omits the master that wrote it. The voters of `other` are then added, so that its master does not
 * count as a new node.
 */
function onlyIn(configuration: MembersControl, other: MembersControl): string[] {
  const known = other.nodes ?? [...other.members, ...other.voters.map(({ node }) => node)];
  return (configuration.nodes ?? configuration.members).filter((node) => !known.includes(node));
}
