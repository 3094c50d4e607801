/**
 * Builds the refusals that clients get while the master accepts no appends. A refusal states the rule that
 * failed, the missing nodes with the time of their last message, and what would end the refusal.
 * admission/availability.ts chooses which refusal applies.
 */
import { nodeLabel } from '#protocol/node-label';
import { majority } from '#protocol/write-concern';
import type { MissingNode, Refusal, Refused } from './append';
import type { Quorum } from './quorum';

export type { Refused };

/**
 * The delay that a client is told to wait before a retry. It is about the time of a heartbeat or an election.
 */
const RETRY_AFTER_S = 1;

export const ALARM = 'The broker has blocked its publishers: its memory or disk alarm is on.';

/** The state of the nodes at the time of a refusal. */
export interface Situation {
  readonly quorum: Quorum;
  /** The members that are not Healthy. */
  readonly missing: readonly MissingNode[];
}

/**
 * Builds a refusal.
 * @param detail a text for people, which gives the reason and says what would end the refusal
 */
export function refused(problem: Refusal, detail: string, { quorum, missing }: Situation): Refused {
  const { required, alive } = quorum;
  return { outcome: 'refused', problem, detail, retryAfterS: RETRY_AFTER_S, quorum: { required, alive }, missing };
}

/**
 * Builds the refusal for too few live nodes.
 * @param nodes the number of all nodes, including the master
 * @param trouble the reason why this master has no session with the broker, if there is such a reason
 */
export function noQuorum(situation: Situation, nodes: number, trouble?: string, lost?: LostVoters): Refused {
  const { quorum, missing } = situation;
  const detail =
    `An append needs a majority, ${quorum.required} of ${nodes} nodes, and ${quorum.alive} ` +
    `${quorum.alive === 1 ? 'is' : 'are'} alive. Missing: ${missing.map(describe).join(', ')}. ` +
    `Appends are accepted again as soon as enough of them are reachable.${trouble === undefined ? '' : ` ${withoutBroker(trouble)}`}`;
  const { obstacle = null } = lost ?? {};
  const restarted =
    obstacle === null ? '' : ` If they have restarted, ${FORCE}. They cannot be readmitted, because ${obstacle}.`;
  return refused('no-quorum', detail + restarted, situation);
}

/** The voters whose nodes have come back with another store. */
export interface LostVoters {
  readonly nodes: readonly string[];
  /** The stores are in memory, and the master will make them voters again without an operator. */
  readonly isReadmitting: boolean;
  /**
   * The reason why the stores cannot be readmitted, as words that follow "because". It is null if nothing
   * prevents that, if this master's store is on disk, or if this node does not lead.
   */
  readonly obstacle: string | null;
}

const FORCE = 'an operator has to force a new configuration: rlog force, or POST /members/force';

/** Builds the refusal for too few voters: enough nodes are alive, but they could not commit. */
export function withoutVoters(voters: readonly string[], situation: Situation, lost?: LostVoters): Refused {
  const { nodes = [], isReadmitting = false, obstacle = null } = lost ?? {};
  const required = majority(voters.length);
  const missing = situation.missing.filter(({ id }) => voters.includes(id) && !nodes.includes(id));
  const sentences = [
    `A commit needs ${required} of the voters (${voters.join(', ')}), and fewer are up with their original store.`,
  ];
  if (nodes.length > 0) sentences.push(withNewStores(nodes));
  if (missing.length > 0) sentences.push(`Missing: ${missing.map(describe).join(', ')}.`);
  if (nodes.length > 0 && obstacle !== null) sentences.push(`New stores are not readmitted, because ${obstacle}.`);
  if (isReadmitting) sentences.push('Appends are accepted again as soon as enough new stores have caught up.');
  else if (missing.length > 0 && voters.length - nodes.length >= required)
    sentences.push('Appends are accepted again as soon as enough missing voters are back with their stores.');
  else sentences.push(`If the original stores are lost permanently, ${FORCE}.`);
  return refused('no-quorum', sentences.join(' '), situation);
}

/** The facts that explain why a majority of the voters does not answer a leader. */
interface Silence {
  /** The voters that have not answered with their original store. */
  readonly silent: readonly string[];
  /** The voters whose nodes have come back with another store. */
  readonly lost: readonly string[];
  readonly link: { readonly blocked: boolean; readonly trouble: string | null };
}

/** Builds the refusal of a read for which no majority has confirmed that this master still leads. */
export function unconfirmed(situation: Situation, { silent, lost, link }: Silence): Refused {
  const sentences = ['This answer needs a majority of the voters to confirm that this master still leads.'];
  const named = silent
    .filter((node) => !lost.includes(node))
    .map((node) => situation.missing.find(({ id }) => id === node) ?? node)
    .map((each) => (typeof each === 'string' ? nodeLabel(each) : describe(each)));
  // A fault of the broker silences all voters, so it is named first.
  if (link.blocked) sentences.push(ALARM);
  else if (link.trouble !== null) sentences.push(withoutBroker(link.trouble));
  if (named.length > 0) sentences.push(`No answer from: ${named.join(', ')}.`);
  if (lost.length > 0) sentences.push(withNewStores(lost));
  return refused('recovering', sentences.join(' '), situation);
}

function withoutBroker(trouble: string): string {
  return `This master has no stable connection to the broker: ${trouble}.`;
}

function withNewStores(nodes: readonly string[]): string {
  return `Back with a new store, which has no vote: ${nodes.map(nodeLabel).join(', ')}.`;
}

/** Returns a message that names the full disks and the remedy. */
export function withoutSpace(nodes: readonly string[]): string {
  const names = nodes.map(nodeLabel).join(', ');
  const disks = nodes.length === 1 ? `The disk of ${names} is` : `The disks of ${names} are`;
  return `${disks} full (DISK_FREE_MIN). Free space with rlog trim or retention, or enlarge the disk.`;
}

function describe({ id, status, lastSeenMs, left }: MissingNode): string {
  if (lastSeenMs === null) return `${nodeLabel(id)} (${status}, never seen)`;
  const ago = `${(lastSeenMs / 1000).toFixed(1)} s ago`;
  return left === true
    ? `${nodeLabel(id)} (shut down gracefully, ${ago})`
    : `${nodeLabel(id)} (${status}, last seen ${ago})`;
}
