/**
 * Gathers the facts from which a promotable secondary decides whether to try to become the master, and how
 * soon (promotable/core/succession.ts). Votes decide who wins, so these facts only avoid elections that would
 * fail.
 */
import { includesVoter } from '#protocol/voters';
import type { SecondaryParts } from '../parts';
import type { QueueProbe } from './election-timer';

/** The facts about one secondary. Times are in milliseconds of the monotonic clock. */
export interface Eligibility {
  /**
   * The node is a voter with its present store, and the configuration lists it among the promotable nodes.
   */
  readonly isVoter: boolean;
  /**
   * The node's position, from 0, among the nodes that could succeed the last master and have not asked for
   * pre-votes yet.
   */
  readonly rank: number;
  /** The number of records that the node lacks, according to the last announcement. */
  readonly lag: number;
  /** The node's disk has space for entries. */
  readonly hasSpace: boolean;
  /** The time since which the node has heard no master or candidate that could lead it. */
  readonly quietSince: number;
  /** The node has heard a master or candidate since it connected, or since the last broker alarm. */
  readonly hasHeard: boolean;
  /** The time at which the node's election timeout ends. */
  readonly expiresAt: number;
  /** The master's reply queue and the time from which to probe it, or null if there is nothing to probe. */
  readonly probe: QueueProbe | null;
  /** A master has announced itself in the node's current epoch. */
  readonly hasMaster: boolean;
  /** A majority of the voters has granted the node's pre-vote. */
  readonly hasWonPreVote: boolean;
  /**
   * The time until which the node waits for others whose pre-votes it has granted, or null if it granted
   * none.
   */
  readonly yieldsUntil: number | null;
  /**
   * The time at which the node's pre-vote was last refused since it heard a master, or null if it was not.
   */
  readonly refusedAt: number | null;
  /**
   * The time at which a master or candidate of another log was heard, or null if one of this log was heard
   * since.
   */
  readonly foreignAt: number | null;
  /** The node that the last master has named as its successor, or null if it has named none. */
  readonly successor: string | null;
}

/**
 * Returns the facts, or null if the node must not lead now: its log differs, or it is paused, removed or cut
 * off.
 */
export function eligibilityOf(parts: SecondaryParts): Eligibility | null {
  const { self, session, integrity, foreign, master, log, timer, preVote, reporter } = parts;
  const canTakePart = session.connected && !session.lockedOut && !session.paused && !timer.isBlocked;
  const { members } = log.outline.newestConfiguration();
  const isRemoved = master.hasRemoved(self.node) || members?.removed?.includes(self.node) === true;
  if (!canTakePart || !integrity.agrees || isRemoved) return null;
  const nodes = members?.nodes ?? [];
  const contenders = nodes.filter((node) => node !== master.lastLeader && !preVote.hasAsked(node));
  return {
    isVoter: nodes.includes(self.node) && includesVoter(members?.voters ?? [], self),
    rank: Math.max(0, contenders.indexOf(self.node)),
    lag: Math.max(0, master.headIndex - log.outline.lastIndex),
    hasSpace: reporter.hasSpace,
    quietSince: timer.quietSince,
    hasHeard: timer.hasHeard,
    expiresAt: timer.expiresAt,
    probe: timer.probe,
    hasMaster: master.isKnown,
    hasWonPreVote: preVote.isWon(members?.voters ?? []),
    yieldsUntil: preVote.yieldsUntil,
    refusedAt: preVote.refusedAt,
    foreignAt: foreign.heardAt,
    successor: timer.successor,
  };
}
