/**
 * Tells how this node stands for the succession, where any node may lead: whether it may try at all,
 * and how soon it should. Who wins is decided by votes; this only spares elections that would fail.
 */
import { includesVoter } from '#protocol/voters';
import type { SecondaryParts } from '../parts';
import type { QueueProbe } from './election-timer';

/** The facts about one secondary. Times are milliseconds of the monotonic clock. */
export interface Eligibility {
  /** It has a vote with its present store, in a log that any node may lead. */
  readonly isVoter: boolean;
  /**
   * This node's position among the nodes that could succeed the last master and have not asked yet, from 0.
   */
  readonly rank: number;
  /** Records that it lacks, as far as it knows. */
  readonly lag: number;
  /** Its disk takes entries. */
  readonly hasSpace: boolean;
  /** Since when it has heard no master or candidate that could lead it. */
  readonly quietSince: number;
  /** It has heard one since it connected. */
  readonly hasHeard: boolean;
  /** When its election timeout ends. */
  readonly expiresAt: number;
  /** As `ElectionTimer.probe`. */
  readonly probe: QueueProbe | null;
  /** A master has announced itself in the epoch that it follows. */
  readonly hasMaster: boolean;
  /** A majority of the voters has granted its pre-vote. */
  readonly hasWonPreVote: boolean;
  /** Until when it lets others try whose pre-votes it has granted in this silence; null: it has granted none. */
  readonly yieldsUntil: number | null;
  /** When its own pre-vote was last refused in this silence; null: it was not. */
  readonly refusedAt: number | null;
  /** Time at which a master or candidate of another log was heard, if none of this log was since; else null. */
  readonly foreignAt: number | null;
  /** The node that the last master has named as its successor; null: none. */
  readonly successor: string | null;
}

/** Null: the node must not lead now. Its log differs, or it is paused, removed or cut off. */
export function eligibilityOf(parts: SecondaryParts): Eligibility | null {
  const { self, session, integrity, foreign, master, log, timer, preVote, reporter } = parts;
  const isConnected = session.connected && !session.lockedOut && !session.paused && !timer.isBlocked;
  const { members } = log.outline.newestConfiguration();
  const isRemoved = master.hasRemoved(self.node) || members?.removed?.includes(self.node) === true;
  if (!isConnected || !integrity.agrees || isRemoved) return null;
  const nodes = members?.nodes ?? [];
  const heirs = nodes.filter((node) => node !== master.lastLeader && !preVote.hasAsked(node));
  return {
    isVoter: nodes.includes(self.node) && includesVoter(members?.voters ?? [], self),
    rank: Math.max(0, heirs.indexOf(self.node)),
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
