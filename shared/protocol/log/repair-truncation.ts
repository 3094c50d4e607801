/** Tells what a log loses if a force truncates it at a hole. */
import type { MembersControl } from '../record';
import type { OutlineView } from './outline';

interface RepairTruncation {
  /** The rest has a configuration under which its node may lead. */
  readonly canRun: boolean;
  /** The operators' changes that the truncation removes, in words. */
  readonly undone: string[];
}

/** A damaged record for which a node has found no copy so far. */
export interface Unrepaired {
  readonly node: string;
  readonly index: number;
  readonly seq: number;
  /** The node's last entry if the record is abandoned, and its last one now. */
  readonly keptSeq: number;
  readonly lastSeq: number;
  /**
   * What a truncation at the hole would leave and undo. The key has this name in the wire message `fetch`.
   * Releases up to 0.6.0 do not report it.
   */
  readonly cut?: RepairTruncation | undefined;
  /** A trim before this seq would end all holes of the node. Left out: none is known to. */
  readonly trimBefore?: number;
}

type Loss = Pick<Unrepaired, 'keptSeq' | 'lastSeq' | 'cut'>;

/** Returns what the log of `node` loses if it is truncated after `keptIndex`. */
export function lossOf(node: string, outline: OutlineView, keptIndex: number): Loss {
  return { keptSeq: outline.seqAt(keptIndex), lastSeq: outline.lastSeq, cut: truncationOf(node, outline, keptIndex) };
}

/** Changes of the voters are left out, because every force replaces them. */
function truncationOf(node: string, outline: OutlineView, keptIndex: number): RepairTruncation {
  const { lastIndex } = outline;
  const [kept, newest] = [outline.findConfiguration(keptIndex).members, outline.newestConfiguration().members];
  if (kept === null || newest === null || kept.removed?.includes(node) === true) return { canRun: false, undone: [] };
  const [first, purge] = [outline.firstSeqAt(lastIndex), outline.purgeAt(lastIndex)];
  const undone = [
    ...onlyIn(newest, kept).map((added) => `the addition of member ${added}`),
    ...(newest.removed ?? []).flatMap((each) => (kept.removed?.includes(each) ? [] : `the removal of member ${each}`)),
  ];
  if (first > outline.firstSeqAt(keptIndex)) undone.push(`the trim before entry ${first}`);
  if (purge > outline.purgeAt(keptIndex)) undone.push(`the purge before entry ${purge}`);
  if (outline.format !== outline.formatAt(keptIndex)) undone.push(`the upgrade to format ${outline.format}`);
  return { canRun: true, undone };
}

function onlyIn(configuration: MembersControl, other: MembersControl): string[] {
  const known = other.nodes ?? [...other.members, ...other.voters.map(({ node }) => node)];
  return (configuration.nodes ?? configuration.members).filter((node) => !known.includes(node));
}
