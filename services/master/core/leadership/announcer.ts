/**
 * Sends a leader's announcements. An announcement is Raft's empty AppendEntries, and carries the head and the
 * commit index.
 *
 * One announcement is broadcast every heartbeat interval. Between the broadcasts, a tick sends one to the
 * members' own queues (inboxes.ts) in four cases:
 *
 * - All durable records have become committed. Normally the next batch carries the commit index. After the
 *   last batch, readers of committed entries would otherwise wait for up to a heartbeat interval.
 * - The members' durable queues are late in delivering new records. The announced head makes the members
 *   fetch them.
 * - The members are promotable, and would start an election if the leader fell silent. They get several
 *   announcements per election timeout.
 * - A read round went to only some members (`announceRound`), and their answers are late.
 *
 * phases/leader.ts also announces between ticks. It does so, for example, for a linearizable read, for a
 * member that does not follow this leader yet, and after storing records that it cannot publish without the
 * lock.
 */
import { announceMs, type Timers } from '#protocol/election-timeout';
import type { ReplicaLog } from '#protocol/log/replica-log';
import type { Voter } from '#protocol/record';
import type { MessageOf } from '#protocol/wire/messages';
import type { MasterEffect } from '../events';
import { Inboxes } from './inboxes';
import type { Leadership } from './leadership';
import type { StallWatch } from './stall-watch';

/** After this many ticks, at least one whole interval between two ticks has passed. */
const PROMPT_TICKS = 2;

/** The parts of a master that an announcement is made from. */
interface AnnouncerParts {
  readonly self: Voter;
  readonly log: ReplicaLog;
  /** The members, the nodes that an operator has removed, and the learners (null if none are announced). */
  readonly members: {
    readonly members: readonly string[];
    readonly removed: readonly string[];
    readonly learners: readonly Voter[] | null;
    /** No commit is possible unless a member uses the reserve of its full disk. */
    readonly lacksSpace: boolean;
  };
  /**
   * Detects that this leader cannot commit, and marks the announcements as `stalled`, so that the members can
   * elect another leader. It is null if the nodes use no pre-votes, because no other node then campaigns
   * while this one holds the lock.
   */
  readonly stalls: Pick<StallWatch, 'announcementFields' | 'needsAnswers'> | null;
  /** The HTTP adapter of this node. Its URL is '' until it listens. */
  readonly adapter: { readonly httpUrl: string };
}

/**
 * A leadership that bootstraps or forces the log is not announced until its configuration is durable
 * (`isConfigurationDurable`). A crash could otherwise remove the new log or branch, while the nodes that had
 * heard of it would stay bound to it.
 *
 * Times are in milliseconds.
 */
export class Announcer {
  private nextBroadcastAt = 0;
  /** The time and the positions of the last announcement that went to all members. */
  private last = { at: 0, commit: 0, headIndex: 0 };
  /**
   * The durable index at the last two ticks, the older first. A batch may wait a tick before it is published,
   * so only records that were durable at the older tick can be late.
   */
  private durableAtTicks: readonly [number, number] = [0, 0];
  /** The number of ticks since the last call of `announceRound`. */
  private ticksSinceRound = PROMPT_TICKS;
  /** Whether the last read round went to only some members. */
  private isRoundPartial = false;
  /** The node that was named to lead next, or null if none was. */
  private successor: string | null = null;

  constructor(
    private readonly parts: AnnouncerParts,
    private readonly timers: Timers,
    readonly inboxes: Inboxes = new Inboxes(timers),
  ) {}

  /** Sends the announcement that is due, if any. */
  tick(now: number, leadership: Leadership, out: MasterEffect[]): void {
    const { commitIndex, durableIndex } = this.parts.log;
    const [durableTwoTicksAgo, durableOneTickAgo] = this.durableAtTicks;
    this.durableAtTicks = [durableOneTickAgo, durableIndex];
    this.ticksSinceRound += 1;
    if (now >= this.nextBroadcastAt) return this.announceToAll(now, leadership, out);
    const isAllCommitted = commitIndex === durableIndex && commitIndex > this.last.commit;
    // `replicatedIndex` is the index up to which a majority of the voters has stored the log.
    const isQueueLate = durableIndex > this.last.headIndex && leadership.replicatedIndex < durableTwoTicksAgo;
    const isRepeatDue = this.parts.stalls !== null && now >= this.last.at + announceMs(this.timers);
    const isRoundLate = this.isRoundPartial && this.ticksSinceRound >= PROMPT_TICKS && !leadership.reads.isEmpty;
    if (isAllCommitted || isQueueLate || isRepeatDue || isRoundLate) this.announceToMembers(now, leadership, out);
  }

  announceToAll(now: number, leadership: Leadership, out: MasterEffect[]): void {
    if (!leadership.isConfigurationDurable) return;
    this.nextBroadcastAt = now + this.timers.heartbeatIntervalMs;
    out.push({ do: 'broadcast', message: this.nextForAll(now, leadership) });
  }

  announceToMembers(now: number, leadership: Leadership, out: MasterEffect[]): void {
    if (!leadership.isConfigurationDurable) return;
    const message = this.nextForAll(now, leadership);
    // `take` leaves out the members that have left too many messages unanswered.
    for (const to of this.inboxes.take(this.parts.members.members)) out.push({ do: 'send', to, message });
  }

  /**
   * Starts a read round. Its cost lies in its messages, so frequent rounds go only to the `prompt` voters.
   * If one of those is late, a tick asks all members. So do the heartbeat's broadcast and the first round
   * after a pause, and their answers show which voters are prompt now.
   * @param prompt enough voters for a majority with this node, or null if they are not known
   */
  announceRound(now: number, leadership: Leadership, prompt: readonly string[] | null, out: MasterEffect[]): void {
    const isAfterPause = this.ticksSinceRound >= PROMPT_TICKS;
    this.ticksSinceRound = 0;
    if (prompt === null || isAfterPause) return this.announceToMembers(now, leadership, out);
    this.isRoundPartial = true;
    const message = this.announcement(leadership, leadership.reads.nextRound());
    for (const to of this.inboxes.take(this.parts.members.members, prompt)) out.push({ do: 'send', to, message });
  }

  /**
   * Names the node that is to lead next. All later announcements repeat the name, because an announcement
   * without it would revoke the nomination.
   */
  announceSuccessor(successor: string, leadership: Leadership, out: MasterEffect[]): void {
    this.successor = successor;
    out.push({ do: 'broadcast', message: this.announcement(leadership) });
  }

  /**
   * Sends an announcement to one queue, and starts no read round. If the master has taken the lock again and
   * waits for a round to confirm that, the announcement repeats the last round. A member that has just
   * reconnected can then answer that round too.
   */
  announceTo(queue: string, leadership: Leadership, out: MasterEffect[]): void {
    if (leadership.isConfigurationDurable)
      out.push({ do: 'send', to: queue, message: this.announcement(leadership, leadership.reads.repeatedRound) });
  }

  /**
   * Builds an announcement for all members, and records it as the last one. It starts a new read round if the
   * members must answer, for example because a read waits, or because no majority was heard for a while
   * (`needsAnswers`).
   */
  private nextForAll(now: number, leadership: Leadership): MessageOf<'announce'> {
    const { commitIndex: commit, durableIndex: headIndex } = this.parts.log;
    this.last = { at: now, commit, headIndex };
    this.isRoundPartial = false;
    return this.announcement(leadership, leadership.reads.nextRound(this.parts.stalls?.needsAnswers));
  }

  private announcement(leadership: Leadership, round: number | null = null): MessageOf<'announce'> {
    const { self, log, members, adapter, stalls } = this.parts;
    const { node } = self;
    // `advertisedCommit` is the commit index, or 0 while that index may lie inside a unit after a snapshot.
    const { durableIndex: headIndex, advertisedCommit: commit } = log;
    // Members fetch up to `headIndex`. Their readers may come from a member that is further ahead, so `head`
    // includes a published group that is still being synced.
    const head = log.outline.seqAt(leadership.publishableIndex);
    // The entries below this seq are to be purged, so 1 means that there is no purge.
    const { purgeSeq: purge } = log;
    const positions = { headIndex, head, commit, ...log.trimFields, ...(purge > 1 && { purge }) };
    const reserve = members.lacksSpace ? ({ useReserve: true } as const) : {};
    const { httpUrl } = adapter;
    const removed = [...members.removed];
    // Only the configuration of a log of promotable nodes has the field `nodes`.
    const areAllPromotable = log.outline.newestConfiguration().members?.nodes !== undefined;
    const equal = areAllPromotable ? ({ equal: true } as const) : {};
    const nodes = { removed, ...equal, ...(members.learners && { learners: [...members.learners] }) };
    const successor = this.successor === null ? {} : { successor: this.successor };
    const message = {
      type: 'announce',
      ...leadership.sender,
      node,
      ...positions,
      ...reserve,
      ...nodes,
      ...successor,
      httpUrl,
      checksLog: true,
      answersReads: true,
    } as const;
    const checksum = log.checksumAt(headIndex);
    return {
      ...message,
      ...(checksum !== null && { checksum }),
      ...stalls?.announcementFields,
      ...(round !== null && { round }),
    };
  }
}
