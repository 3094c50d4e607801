/**
 * Sends the announcements of a leader: Raft's empty AppendEntries, with the head and the commit index. One is
 * broadcast every heartbeat interval, and one goes to each node that does not follow this leader yet. All
 * others go to the members' own queues (inboxes.ts), at most one a tick:
 *
 * - when everything is committed. Otherwise the next records tell the commit index; after the last
 *   one nothing would, and readers of committed entries would wait for up to an interval;
 * - when the durable queues do not bring new records in time, so that the members fetch them;
 * - several times per election timeout, where a member could stand for election.
 *
 * Linearizable reads send theirs at once, and so does a master that stores records without its queues.
 */
import { announceMs, type Timers } from '#protocol/election-timeout';
import type { ReplicaLog } from '#protocol/log/replica-log';
import type { Voter } from '#protocol/record';
import type { MessageOf } from '#protocol/wire/messages';
import type { MasterEffect } from '../events';
import { Inboxes } from './inboxes';
import type { Leadership } from './leadership';
import type { StallWatch } from './stall-watch';

/** The parts of a master that an announcement is made from. */
interface AnnouncerParts {
  readonly self: Voter;
  readonly log: ReplicaLog;
  /** The members, the nodes that an operator has removed, and the learners (null: none are announced). */
  readonly members: {
    readonly members: readonly string[];
    readonly removed: readonly string[];
    readonly learners: readonly Voter[] | null;
    /** No commit is possible without the reserve of a full disk. */
    readonly lacksSpace: boolean;
  };
  /** Null: no other node stands for election while this one holds the lock. */
  readonly stalls: Pick<StallWatch, 'said' | 'needsAnswers'> | null;
  /** URL of this node's HTTP adapter; '' until it listens. */
  readonly adapter: { readonly httpUrl: string };
}

/** Sends nothing before the leadership's configuration is durable. Times are milliseconds. */
export class Announcer {
  private broadcastAt = 0;
  /** The last announcement to all members. */
  private last = { at: 0, commit: 0, headIndex: 0 };
  /** The durable index at the last two ticks, the older first. A batch may wait one tick to leave. */
  private durableAtTicks: readonly [number, number] = [0, 0];
  /** Null: none is named. */
  private successor: string | null = null;

  constructor(
    private readonly parts: AnnouncerParts,
    private readonly timers: Timers,
    readonly inboxes: Inboxes = new Inboxes(timers),
  ) {}

  /** Sends the announcement that is due, if any. */
  tick(now: number, leadership: Leadership, out: MasterEffect[]): void {
    const { commitIndex, durableIndex } = this.parts.log;
    const [older, newer] = this.durableAtTicks;
    this.durableAtTicks = [newer, durableIndex];
    if (now >= this.broadcastAt) return this.announceToAll(now, leadership, out);
    const isAllCommitted = commitIndex === durableIndex && commitIndex > this.last.commit;
    const isQueueLate = durableIndex > this.last.headIndex && leadership.replicatedIndex < older;
    const isRepeatDue = this.parts.stalls !== null && now >= this.last.at + announceMs(this.timers);
    if (isAllCommitted || isQueueLate || isRepeatDue) this.announceToMembers(now, leadership, out);
  }

  announceToAll(now: number, leadership: Leadership, out: MasterEffect[]): void {
    if (!leadership.isConfigurationDurable) return;
    this.broadcastAt = now + this.timers.heartbeatIntervalMs;
    out.push({ do: 'broadcast', message: this.next(now, leadership) });
  }

  announceToMembers(now: number, leadership: Leadership, out: MasterEffect[]): void {
    if (!leadership.isConfigurationDurable) return;
    const message = this.next(now, leadership);
    for (const to of this.inboxes.take(this.parts.members.members)) out.push({ do: 'send', to, message });
  }

  /** Names the node that is to lead next. Later announcements repeat it, because one without it revokes it. */
  announceSuccessor(successor: string, leadership: Leadership, out: MasterEffect[]): void {
    this.successor = successor;
    out.push({ do: 'broadcast', message: this.announcement(leadership) });
  }

  announceTo(queue: string, leadership: Leadership, out: MasterEffect[]): void {
    if (leadership.isConfigurationDurable)
      out.push({ do: 'send', to: queue, message: this.announcement(leadership, leadership.reads.repeatedRound) });
  }

  /** An announcement for all members, with a new round if a read waits. */
  private next(now: number, leadership: Leadership): MessageOf<'announce'> {
    const { commitIndex: commit, durableIndex: headIndex } = this.parts.log;
    this.last = { at: now, commit, headIndex };
    return this.announcement(leadership, leadership.reads.nextRound(this.parts.stalls?.needsAnswers));
  }

  private announcement(leadership: Leadership, round: number | null = null): MessageOf<'announce'> {
    const { self, log, members, adapter, stalls } = this.parts;
    const { node } = self;
    const { durableIndex: headIndex, durableSeq: head, advertisedCommit: commit } = log;
    const { purgeSeq: purge } = log;
    const positions = { headIndex, head, commit, ...log.saidFirst, ...(purge > 1 && { purge }) };
    const reserve = members.lacksSpace ? ({ useReserve: true } as const) : {};
    const { httpUrl } = adapter;
    const removed = [...members.removed];
    const equal = log.outline.newestConfiguration().members?.nodes === undefined ? {} : ({ equal: true } as const);
    const nodes = { removed, ...equal, ...(members.learners && { learners: [...members.learners] }) };
    const heir = this.successor === null ? {} : { successor: this.successor };
    const message = {
      type: 'announce',
      ...leadership.sender,
      node,
      ...positions,
      ...reserve,
      ...nodes,
      ...heir,
      httpUrl,
    } as const;
    const checksum = log.checksumAt(headIndex);
    return { ...message, ...(checksum !== null && { checksum }), ...stalls?.said, ...(round !== null && { round }) };
  }
}
