/**
 * Computes what would be left of the log if some nodes were lost now, together with their disks. Operators
 * ask for this with `GET /members/what-if`.
 *
 * An election and a commit need a majority of the voters, and the quorum check for appends needs a majority
 * of the nodes to be up. If the master is lost, another node must also be able to lead. Raft's rules decide
 * which entries would survive:
 *
 * - If the master survives, it has all entries.
 * - If the master is lost but a majority of the voters survives, the next master needs the votes of a
 *   majority. In the worst case those are the voters with the shortest logs, and the winner has as much as
 *   the longest of them. That always includes the committed entries.
 * - If a majority is lost too, an operator has to force the log, which continues from the longest log that is
 *   left.
 */
import { nodeLabel } from '#protocol/node-label';
import { majority } from '#protocol/write-concern';

/** A node and its copy of the log. */
export interface Copy {
  readonly node: string;
  /** The node is a voter with its current store. */
  readonly isVoter: boolean;
  /** The node is Healthy or Suspected. */
  readonly isUp: boolean;
  /** The node could take over as the master. The default is false. */
  readonly mayLead?: boolean;
  /** The seq up to which the node is known to hold the log, or 0 if that is not known. */
  readonly held: number;
}

/** The current state of the log and its nodes. */
export interface Copies {
  /** All nodes: the master, the members and other voters. */
  readonly copies: readonly Copy[];
  readonly master: string;
  /** The standby masters that are up. The default is none. */
  readonly standbys?: readonly string[];
  /**
   * The master can give restarted in-memory members their votes back (readmission.ts). The default is false.
   */
  readonly canReadmit?: boolean;
  /** The number of voters in the configuration, including those whose stores are lost. */
  readonly voters: number;
  /** The number of nodes, which includes the master. */
  readonly nodes: number;
  /** The seq of the first retained entry. Trimmed entries cannot be lost. The default is 1. */
  readonly first?: number;
  /** The seq of the master's last durable entry. */
  readonly head: number;
  /** The seq up to which entries are committed. */
  readonly commit: number;
  /** False if the master accepts appends without a quorum (QUORUM_APPEND=false). */
  readonly needsQuorum: boolean;
}

/** The state of the log after the supposed loss. */
export interface WhatIf {
  /** A majority of the voters and a node that may lead are left, whether or not they are up. */
  readonly canElect: boolean;
  /** A majority of the voters and a node that may lead are left, and are up. */
  readonly canCommit: boolean;
  /** Appends would be accepted, by this master or by the next one. */
  readonly writable: boolean;
  /** The range of seqs that may be lost, or null if no entry is at risk. */
  readonly atRisk: { readonly from: number; readonly to: number; readonly count: number } | null;
  /** The reasons, as sentences. */
  readonly why: string;
}

const NO_SUCCESSOR =
  'No other node may lead: that takes a standby that is up, or PROMOTABLE=true on the master and another node. Appends stop until a master is started.';

/** Returns the state of the log after the loss of the nodes in `lost`. Unknown names are ignored. */
export function whatIf(lost: readonly string[], log: Copies): WhatIf {
  const left = log.copies.filter(({ node }) => !lost.includes(node));
  const voters = left.filter(({ isVoter }) => isVoter);
  const required = majority(log.voters);
  const hasMaster = !lost.includes(log.master);
  const standbys = (log.standbys ?? []).filter((node) => !lost.includes(node)).map((node) => ({ node, isUp: true }));
  const leaders = hasMaster
    ? [{ node: log.master, isUp: true }]
    : [...standbys, ...left.filter((each) => each.mayLead)];
  const hasLiveLeader = leaders.some(({ isUp }) => isUp);
  const canElect = voters.length >= required && leaders.length > 0;
  const canCommit = voters.filter(({ isUp }) => isUp).length >= required && hasLiveLeader;
  const hasQuorum = left.filter(({ isUp }) => isUp).length >= majority(log.nodes);
  const kept = hasMaster ? log.head : keptWithoutMaster(left, log);
  const from = Math.max(kept + 1, log.first ?? 1);
  const atRisk = from <= log.head ? { from, to: log.head, count: log.head - from + 1 } : null;
  const writable = log.needsQuorum ? hasQuorum && canCommit : hasMaster;
  const found = { canElect, canCommit, writable, atRisk };
  const successors = hasMaster ? null : leaders.map(({ node }) => node);
  return { ...found, why: reasons(found, { left, successors, log }) };
}

/** Returns the seq up to which the next master is certain to hold the log. */
function keptWithoutMaster(left: readonly Copy[], { voters, commit }: Copies): number {
  const required = majority(voters);
  const held = left.filter(({ isVoter }) => isVoter).map((copy) => copy.held);
  // At most `voters - required` voters lack a committed entry. If more voters are left, one of them holds it.
  const committed = held.length > voters - required ? commit : 0;
  if (held.length < required) return Math.max(committed, ...left.map((copy) => copy.held));
  // In the worst case, the `required` voters with the shortest logs elect the one with the longest of those.
  return Math.max(committed, held.sort((a, b) => a - b)[required - 1] ?? 0);
}

interface Remains {
  readonly left: readonly Copy[];
  /** The nodes that could replace the master, or null if the master survives. */
  readonly successors: readonly string[] | null;
  readonly log: Copies;
}

function reasons(
  { canElect, canCommit, writable, atRisk }: Omit<WhatIf, 'why'>,
  { left, successors, log }: Remains,
): string {
  const voters = left.filter(({ isVoter }) => isVoter);
  const down = left.filter(({ isUp }) => !isUp).map(({ node }) => node);
  const sentences = [
    `${voters.length} of ${log.voters} voters would be left, and an election or a commit needs ${majority(log.voters)}.`,
  ];
  const hasEnoughVoters = voters.length >= majority(log.voters);
  if (!hasEnoughVoters && successors === null && log.canReadmit)
    sentences.push('Appends stop until enough of the lost nodes have restarted and are readmitted.');
  else if (!hasEnoughVoters)
    sentences.push('Without the lost disks the log stops until an operator forces it (POST /members/force).');
  else if (!canElect) sentences.push(NO_SUCCESSOR);
  else if (successors !== null)
    sentences.push(`A node that may lead has to take over: ${successors.map(nodeLabel).join(', ')}.`);
  const absent = down.map(nodeLabel).join(', ');
  if (canElect && !(canCommit && writable) && down.length > 0)
    sentences.push(`Appends are refused until ${down.length === 1 ? `${absent} is` : `enough of ${absent} are`} up.`);
  if (atRisk !== null)
    sentences.push(
      `Entries ${atRisk.from} to ${atRisk.to} may be lost: ${hasEnoughVoters ? 'the next master may lack them' : 'no remaining node is known to hold them'}.`,
    );
  return sentences.join(' ');
}
