/**
 * Computes what would be left of a log if some of its nodes were lost now, disks included.
 *
 * An election and a commit need a majority of the voters; the quorum check for appends needs a majority of
 * the nodes to be up. Without the master, another node must be able to lead. Which entries would stay follows
 * from Raft's rules:
 *
 * - The master stays: it has them all.
 * - The master is lost and a majority of the voters is left: the next master has the votes of a
 *   majority, and so at least what the `majority`-th shortest of their logs has. That is never less
 *   than what is committed.
 * - A majority is lost: an operator forces the log, and that begins with the longest log left.
 */
import { nodeLabel } from '#protocol/node-label';
import { majority } from '#protocol/write-concern';

/** A node and its copy of the log. */
export interface Copy {
  readonly node: string;
  /** It is a voter with the store that it has now. */
  readonly isVoter: boolean;
  /** It is Healthy or Suspected. */
  readonly isUp: boolean;
  /** It is promotable. Left out: it is not. */
  readonly mayLead?: boolean;
  /** Seq up to which it is known to hold the log; 0: not known. */
  readonly held: number;
}

/** The log at this moment. */
export interface Copies {
  /** All nodes: the master, the members and other voters. */
  readonly copies: readonly Copy[];
  readonly master: string;
  /** The standby masters that are up. Left out: none. */
  readonly standbys?: readonly string[];
  /** The master gives restarted in-memory members their votes back. Left out: it does not. */
  readonly canReadmit?: boolean;
  /** Number of voters of the configuration, also of those whose stores are lost. */
  readonly voters: number;
  /** The number of nodes, which includes the master. */
  readonly nodes: number;
  /** Seqs. */
  readonly head: number;
  readonly commit: number;
  /** False: the master takes appends alone (QUORUM_APPEND=false). */
  readonly needsQuorum: boolean;
}

/** What would be left. */
export interface WhatIf {
  /** Enough voters are left, up or not, to elect a master, and a node that may be it. */
  readonly canElect: boolean;
  /** Enough of them are up to commit an entry, and so is that node. */
  readonly canCommit: boolean;
  /** Appends would be accepted, by this master or by the next one. */
  readonly writable: boolean;
  /** Entries that may be lost, from seq to seq; null: none. */
  readonly atRisk: { readonly from: number; readonly to: number; readonly count: number } | null;
  /** The reasons, as sentences. */
  readonly why: string;
}

const NO_SUCCESSOR =
  'No other node may lead: that takes a standby that is up, or PROMOTABLE=true on the master and another node. Appends stop until a master is started.';

/** @param lost names of nodes; others than those in `copies` change nothing */
export function whatIf(lost: readonly string[], log: Copies): WhatIf {
  const left = log.copies.filter(({ node }) => !lost.includes(node));
  const voters = left.filter(({ isVoter }) => isVoter);
  const required = majority(log.voters);
  const hasMaster = !lost.includes(log.master);
  const standbys = (log.standbys ?? []).filter((node) => !lost.includes(node)).map((node) => ({ node, isUp: true }));
  const leaders = hasMaster
    ? [{ node: log.master, isUp: true }]
    : [...standbys, ...left.filter((each) => each.mayLead)];
  const isLed = leaders.some(({ isUp }) => isUp);
  const canElect = voters.length >= required && leaders.length > 0;
  const canCommit = voters.filter(({ isUp }) => isUp).length >= required && isLed;
  const isOpen = log.needsQuorum ? left.filter(({ isUp }) => isUp).length >= majority(log.nodes) : hasMaster;
  const kept = hasMaster ? log.head : Math.min(log.head, keptWithoutMaster(left, log));
  const atRisk = kept < log.head ? { from: kept + 1, to: log.head, count: log.head - kept } : null;
  const writable = isOpen && (canCommit || !log.needsQuorum);
  const found = { canElect, canCommit, writable, atRisk };
  const successors = hasMaster ? null : leaders.map(({ node }) => node);
  return { ...found, why: reasons(found, { left, successors, log }) };
}

/** Seq up to which the next master has the log at least. */
function keptWithoutMaster(left: readonly Copy[], { voters, commit }: Copies): number {
  const required = majority(voters);
  const held = left.filter(({ isVoter }) => isVoter).map((copy) => copy.held);
  // A majority holds what is committed, so more voters than the rest cannot all lack it.
  const committed = held.length > voters - required ? commit : 0;
  if (held.length < required) return Math.max(committed, ...left.map((copy) => copy.held));
  return Math.max(committed, held.sort((a, b) => a - b)[required - 1] ?? 0);
}

interface Remains {
  readonly left: readonly Copy[];
  /** The nodes that may lead instead of the master; null: the master is left. */
  readonly successors: readonly string[] | null;
  readonly log: Copies;
}

function reasons(
  { canElect, canCommit, writable, atRisk }: Omit<WhatIf, 'why'>,
  { left, successors, log }: Remains,
): string {
  const voters = left.filter(({ isVoter }) => isVoter);
  const down = left.filter(({ isUp }) => !isUp).map(({ node }) => node);
  const said = [
    `${voters.length} of ${log.voters} voters would be left, and an election or a commit needs ${majority(log.voters)}.`,
  ];
  const hasVoters = voters.length >= majority(log.voters);
  if (!hasVoters && successors === null && log.canReadmit)
    said.push('Appends stop until enough of the lost nodes have restarted and are readmitted.');
  else if (!hasVoters)
    said.push('Without the lost disks the log stops until an operator forces it (POST /members/force).');
  else if (!canElect) said.push(NO_SUCCESSOR);
  else if (successors !== null)
    said.push(`A node that may lead has to take over: ${successors.map(nodeLabel).join(', ')}.`);
  const absent = down.map(nodeLabel).join(', ');
  if (canElect && !(canCommit && writable) && down.length > 0)
    said.push(`Appends are refused until ${down.length === 1 ? `${absent} is` : `enough of ${absent} are`} up.`);
  if (atRisk !== null)
    said.push(
      `Entries ${atRisk.from} to ${atRisk.to} may be lost: ${hasVoters ? 'the next master may lack them' : 'no remaining node is known to hold them'}.`,
    );
  return said.join(' ');
}
