/**
 * Refuses appends while a master cannot accept them. The conditions are checked in the order in which an
 * operator wants to learn of them. Safety does not depend on them, only on the commit rule (leadership.ts).
 */
import { isBookkeeping } from '#protocol/bookkeeping';
import type { NewEntry } from '#protocol/entry';
import { capitalLabel } from '#protocol/node-label';
import { nodeCount } from '#protocol/write-concern';
import type { LockOwner } from '../broker-link';
import type { Quorum } from '../quorum';
import {
  type LostVoters,
  noQuorum,
  type Refused,
  refused,
  type Situation,
  withoutSpace,
  withoutVoters,
} from '../refusals';

/** Clients that may wait at once. Each costs some hundred bytes here and a socket at the adapter. */
const WAITERS_MAX = 100_000;
/**
 * After a failed write the reserve may be spent. A position would then fail a trim that is written with
 * it.
 */
const RESERVE_PAUSE_MS = 3_000;
const ALARM = 'The broker has blocked its publishers: its memory or disk alarm is on.';

/** The facts about a master that the availability conditions need. */
export interface AvailabilityFacts {
  readonly isStopping: boolean;
  readonly phaseName: 'standby' | 'recovering' | 'leader';
  /** The master that leads instead of this one; null if none was heard. */
  readonly otherLeader: LockOwner | null;
  /** There is no log yet, as far as is known. */
  isBootstrapping(now: number): boolean;
  /** The missing condition, as words that follow "waiting for". */
  waitingFor(now: number): string;
  /** A sentence about members with another log that keep this master from leading; null: none. */
  anotherLog(now: number): string | null;
  readonly link: { readonly blocked: boolean; readonly trouble?: string };
  readonly members: readonly string[];
  /** The link to the broker is lost, and another node may lead by now. */
  readonly isCutOff: boolean;
  /** No majority was heard for an election timeout, so another node may lead by now. */
  readonly isUnheard: boolean;
  /** The node that the leadership is being handed over to; null: none. */
  readonly successor: string | null;
  readonly quorum: Quorum;
  /** Could an entry that is appended now be committed? */
  readonly hasVoters: boolean;
  readonly voters: readonly string[];
  readonly lostVoters: LostVoters;
  /** Full disks keep new entries from being stored or committed. */
  readonly isOutOfSpace: boolean;
  /** When the own store last refused a write. */
  readonly storeFailedAt: number;
  /** The nodes whose disks are full. */
  readonly fullNodes: readonly string[];
  readonly inFlightBytes: number;
  readonly inFlightBytesMax: number;
  /** Requests that wait for their write concern. */
  readonly waiting: number;
  situation(now: number): Situation;
}

/**
 * Why an append is refused now; null: it is accepted.
 * @param entries of the append. Positions alone may use the reserve of full disks: otherwise no consumer
 *   could work off its backlog before the trim that frees space.
 */
export function refusalOf(master: AvailabilityFacts, now: number, entries?: readonly NewEntry[]): Refused | null {
  const refuse = (problem: Parameters<typeof refused>[0], detail: string) =>
    refused(problem, detail, master.situation(now));
  const { phaseName, quorum } = master;
  const withoutQuorum = () =>
    noQuorum(master.situation(now), nodeCount(master.members.length), master.link.trouble, master.lostVoters);
  if (master.isStopping) return refuse('shutting-down', 'This master is shutting down.');
  if (phaseName === 'standby') {
    // An alarm keeps a master from the lock, whether or not another process has it.
    if (master.link.blocked && master.otherLeader === null) return refuse('overloaded', ALARM);
    const holder = master.otherLeader?.node ?? 'Another process';
    return refuse('standby', `${capitalLabel(holder)} is the current master: it holds the lock of this log.`);
  }
  const anotherLog = master.anotherLog(now);
  if (anotherLog !== null) return refuse('another-log', anotherLog);
  if (phaseName === 'recovering') {
    if (master.isBootstrapping(now) && !quorum.ok) return withoutQuorum();
    return refuse('recovering', `Waiting for ${master.waitingFor(now)}.`);
  }
  if (master.isCutOff)
    return refuse('recovering', 'The connection to the broker is lost, and another node may be elected meanwhile.');
  if (master.successor !== null)
    return refuse('recovering', `Leadership is being transferred to ${master.successor}. Retry shortly.`);
  // A broker that blocks publishers silences the secondaries too, so name the broker first.
  if (master.link.blocked) return refuse('overloaded', ALARM);
  if (!quorum.ok) return withoutQuorum();
  if (!master.hasVoters) return withoutVoters(master.voters, master.situation(now), master.lostVoters);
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
