/**
 * Decides when a secondary may answer a linearizable read from its own store (Raft thesis §6.4).
 *
 *     waiting ──the master names a committed index──▶ confirmed ──this log holds that record──▶ answered
 *
 * The node asks the master with a `read` message, and the master replies with `readable`
 * (services/master/core/phases/member-reads.ts). The index in that reply covers every entry that was
 * acknowledged before the request left. It says nothing about a read that arrived later.
 *
 * Each read has a random id, and a request carries the id of the newest read that waits. A reply therefore
 * confirms that read and the older ones, however late or often it arrives. That holds even if the named read
 * has given up. A reply to a former process matches no read. Time only decides when to ask again and when to
 * give up.
 */
import type { MessageOf } from '#protocol/wire/messages';
import type { ReadHindrance, ReadOutcome, SecondaryEffect } from './events';
import type { SecondaryParts } from './parts';
import type { SecondaryView } from './view';

/** A request or its reply may be lost, so the node asks again after this time. */
const ASK_AGAIN_MS = 250;

/** A target is the state of the log that readers must see before a read is answered. */
interface Target {
  /** The index of a committed record. */
  readonly index: number;
  /** The master's first retained seq. A read that follows a trim must not show the trimmed entries. */
  readonly first: number;
}

interface WaitingRead {
  readonly id: string;
  readonly deadline: number;
  /** The ids of later reads that have given up. A request with such an id has left after this read arrived. */
  readonly laterIds: string[];
  /** The target is null until the master has confirmed the read. */
  target: Target | null;
}

/** The linearizable reads that wait at a secondary. Times are in milliseconds of the monotonic clock. */
export class LinearizableReads {
  /** The reads in the order of their arrival, so the confirmed ones come first. */
  private waiting: WaitingRead[] = [];
  /** The last request, or null if it has been answered. */
  private asked: { readonly id: string; readonly at: number } | null = null;
  private obstacle: string | null = null;

  constructor(
    private readonly parts: SecondaryParts,
    private readonly view: SecondaryView,
  ) {}

  begin(id: string, deadline: number): void {
    this.waiting.push({ id, deadline, laterIds: [], target: null });
  }

  /** Handles the master's reply. */
  recordReply(reply: MessageOf<'readable'>, out: SecondaryEffect[]): void {
    const { ballot, log } = this.parts;
    if (!ballot.follows(reply) || reply.log !== this.view.identity) return;
    const covered = this.coveredBy(reply.id);
    const { index, first = 1, obstacle = null } = reply;
    if (covered.length > 0) this.obstacle = obstacle;
    if (index === undefined) return;
    if (reply.id === this.asked?.id) this.asked = null;
    const target = { index, first };
    for (const read of covered) read.target ??= target;
    if (covered.length > 0 && log.trimPoint.learn(reply.log, reply.first, reply.lastInput)) ballot.saveCommit(out);
  }

  /** Returns the reads that had arrived when the request with this id left. */
  coveredBy(id: string): readonly WaitingRead[] {
    return this.waiting.slice(
      0,
      this.waiting.findLastIndex((read) => read.id === id || read.laterIds.includes(id)) + 1,
    );
  }

  /** Makes the reads ask the next master. After a force, its log can lack the records that they wait for. */
  leaveEpoch(): void {
    for (const read of this.waiting) read.target = null;
    this.asked = null;
    this.obstacle = null;
  }

  /** Answers the reads that can be answered, and asks the master if that is due. It runs after every event. */
  advance(now: number, out: SecondaryEffect[]): void {
    if (this.waiting.length === 0) return;
    const { status } = this.view;
    if (status === 'differs' || status === 'foreign' || status === 'removed')
      return this.finish(this.waiting.length, { outcome: 'failed', hindrance: status, obstacle: null }, out);
    if (this.parts.master.answersReads === false)
      return this.finish(this.waiting.length, { outcome: 'unsupported' }, out);
    const blocked = this.waiting.findIndex(({ target }) => target === null || !this.shows(target, out));
    const shownCount = blocked === -1 ? this.waiting.length : blocked;
    if (shownCount > 0) this.finish(shownCount, { outcome: 'confirmed', head: this.parts.log.commitSeq }, out);
    this.ask(now, out);
  }

  /** Gives up the reads whose time is over. It must be called at each tick. */
  expire(now: number, out: SecondaryEffect[]): void {
    if (this.waiting.length === 0) return;
    const kept: WaitingRead[] = [];
    for (const read of this.waiting) {
      if (read.deadline > now) {
        kept.push(read);
        continue;
      }
      kept.at(-1)?.laterIds.push(read.id, ...read.laterIds);
      const hindrance = this.hindranceOf(read, now);
      const obstacle = hindrance === 'unconfirmed' ? this.obstacle : null;
      out.push({ do: 'answerReads', ids: [read.id], outcome: { outcome: 'failed', hindrance, obstacle } });
    }
    this.waiting = kept;
  }

  /** Returns whether readers see the target. It records the target's commit as far as this log reaches. */
  shows({ index, first }: Target, out: SecondaryEffect[]): boolean {
    const { log } = this.parts;
    if (!this.view.matchesMaster) return false;
    if (log.recordCommit(index)) out.push({ do: 'visible' });
    return log.durableCommitIndex >= index && log.firstVisibleSeq >= first;
  }

  /** Sends one request for all reads that are not confirmed, unless an earlier one is still under way. */
  private ask(now: number, out: SecondaryEffect[]): void {
    const { ballot, master, session, self } = this.parts;
    const newest = this.waiting.at(-1);
    if (newest === undefined || newest.target !== null) return;
    if (this.asked !== null && now < this.asked.at + ASK_AGAIN_MS) return;
    if (!session.connected || session.lockedOut || !ballot.isDurable || master.isSilent(now)) return;
    const { id } = newest;
    this.asked = { id, at: now };
    out.push({ do: 'send', to: master.queue, message: { type: 'read', ...ballot.sender, ...self, id } });
  }

  private hindranceOf({ target }: WaitingRead, now: number): ReadHindrance {
    if (this.parts.master.isSilent(now)) return 'no-master';
    return target === null ? 'unconfirmed' : 'behind';
  }

  /** Answers the oldest `count` reads. */
  private finish(count: number, outcome: ReadOutcome, out: SecondaryEffect[]): void {
    out.push({ do: 'answerReads', ids: this.waiting.splice(0, count).map(({ id }) => id), outcome });
  }
}
