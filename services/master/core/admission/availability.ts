/**
 * Decides whether the master can accept appends at the moment, and explains why if it cannot.
 *
 * Several reasons can hold at once, so they are checked in the order in which an operator wants to learn of
 * them. Safety does not depend on these checks. It rests on the commit rule (leadership/leadership.ts).
 */
import { isBookkeeping } from '#protocol/bookkeeping';
import type { NewEntry } from '#protocol/entry';
import { capitalLabel } from '#protocol/node-label';
import { nodeCount } from '#protocol/write-concern';
import type { LockOwner } from '../broker-link';
import type { Quorum } from '../quorum';
import {
  ALARM,
  type LostVoters,
  noQuorum,
  type Refused,
  refused,
  type Situation,
  withoutSpace,
  withoutVoters,
} from '../refusals';

/** The maximum number of waiting requests. Each costs a few hundred bytes here, and an open HTTP socket. */
const WAITERS_MAX = 100_000;
/**
 * A disk counts as full while it still has a *reserve* of free space, which is kept for votes, control
 * records and consumers' bookkeeping. For this long after a failed write, no entry may use the reserve,
 * because it may be exhausted. A consumer's position that does not fit would fail its whole group, including
 * a trim record that would free space.
 */
const RESERVE_PAUSE_MS = 3_000;

/** The facts about a master that decide its availability. `MasterView` (view.ts) provides them. */
export interface AvailabilityFacts {
  readonly isStopping: boolean;
  /**
   * The state that clients see, which is not the phase of raft.ts. `standby` means that another process has
   * the lock.
   */
  readonly phaseName: 'standby' | 'recovering' | 'leader';
  /** The master that holds the lock instead of this one, or null if none has been heard. */
  readonly otherLeader: LockOwner | null;
  /** Returns whether no log exists yet, as far as this node knows. */
  isBootstrapping(now: number): boolean;
  /** Returns what the recovery still needs, as words that can follow "waiting for". */
  waitingFor(now: number): string;
  /**
   * Returns a sentence about the members whose foreign log keeps this master from leading, or null if none
   * does.
   */
  anotherLog(now: number): string | null;
  readonly link: { readonly blocked: boolean; readonly trouble?: string };
  readonly members: readonly string[];
  /** This promotable node has lost its connection to the broker, so another node may lead by now. */
  readonly isCutOff: boolean;
  /** No majority has been heard for an election timeout, so another node may lead by now. */
  readonly isUnheard: boolean;
  /** The node to which the leadership is being transferred, or null if there is none. */
  readonly successor: string | null;
  readonly quorum: Quorum;
  /** Enough voters are up to commit an entry. Always true with QUORUM_APPEND=false. */
  readonly hasEnoughVoters: boolean;
  readonly voters: readonly string[];
  readonly lostVoters: LostVoters;
  /** Full disks keep new entries from being stored or committed. */
  readonly isOutOfSpace: boolean;
  /** The time at which this node's store last failed a write, or -Infinity if it never has. */
  readonly storeFailedAt: number;
  /** The nodes whose disks are full. */
  readonly fullNodes: readonly string[];
  readonly inFlightBytes: number;
  readonly inFlightBytesMax: number;
  /** The number of requests that wait for their write concern. */
  readonly waiting: number;
  situation(now: number): Situation;
}

/**
 * Returns the reason why an append is refused now, or null if it is accepted.
 * @param entries The entries of the append. If all are positions or fences of consumers, they may use the
 * reserve of a full disk. That lets consumers work off their backlog before the trim that frees space.
 */
export function refusalOf(master: AvailabilityFacts, now: number, entries?: readonly NewEntry[]): Refused | null {
  const refuse = (problem: Parameters<typeof refused>[0], detail: string) =>
    refused(problem, detail, master.situation(now));
  const { phaseName, quorum } = master;
  const withoutQuorum = () =>
    noQuorum(master.situation(now), nodeCount(master.members.length), master.link.trouble, master.lostVoters);
  if (master.isStopping) return refuse('shutting-down', 'This master is shutting down.');
  if (phaseName === 'standby') {
    // During a broker alarm the master cannot take the lock, even if no other process holds it.
    if (master.link.blocked && master.otherLeader === null) return refuse('overloaded', ALARM);
    const holder = master.otherLeader?.node ?? 'Another process';
    return refuse('standby', `${capitalLabel(holder)} is the current master: it holds the lock of this log.`);
  }
  const anotherLog = master.anotherLog(now);
  if (anotherLog !== null) return refuse('another-log', anotherLog);
  if (phaseName === 'recovering') {
    if (master.isBootstrapping(now) && !quorum.ok) return withoutQuorum();
    return refuse('recovering', `Waiting for ${master.waitingFor(now)}.${master.link.blocked ? ` ${ALARM}` : ''}`);
  }
  if (master.isCutOff)
    return refuse('recovering', 'The connection to the broker is lost, and another node may be elected meanwhile.');
  if (master.successor !== null)
    return refuse('recovering', `Leadership is being transferred to ${master.successor}. Retry shortly.`);
  // A broker that blocks publishers silences the secondaries too, so name the broker first.
  if (master.link.blocked) return refuse('overloaded', ALARM);
  if (!quorum.ok) return withoutQuorum();
  if (!master.hasEnoughVoters) return withoutVoters(master.voters, master.situation(now), master.lostVoters);
  if (master.isUnheard)
    return refuse('recovering', 'A majority of the voters is silent, and another node may be elected meanwhile.');
  const mayUseReserve = (): boolean =>
    now >= master.storeFailedAt + RESERVE_PAUSE_MS && entries?.every(isBookkeeping) === true;
  if (master.isOutOfSpace && !mayUseReserve()) return refuse('storage', withoutSpace(master.fullNodes));
  if (master.inFlightBytes >= master.inFlightBytesMax)
    return refuse('overloaded', `${master.inFlightBytes} bytes are in flight, which is the limit.`);
  if (master.waiting >= WAITERS_MAX)
    return refuse('overloaded', `${WAITERS_MAX} requests are waiting, which is the limit.`);
  return null;
}
