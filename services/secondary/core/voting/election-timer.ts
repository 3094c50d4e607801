/**
 * Measures for how long this node has heard no master or candidate that could lead it.
 *
 * Silence counts only while the node could have heard one. After a reconnection or a broker alarm all
 * nodes would be overdue at once, so the timer restarts. Time in which the process itself did not run
 * is left out.
 *
 * A master's reply queue ends with its connection, so the queue of a late master is probed. If it is gone,
 * the master has crashed or is reconnecting, and a shorter timeout applies.
 */
import { busyGraceMs, disconnectTimeoutMs, electionTimeoutMs, type Timers } from '#protocol/election-timeout';
import type { MessageOf } from '#protocol/wire/messages';

/** A longer time between two steps, as a share of the election timeout, means that the process was stopped. */
const STOPPED_SHARE = 0.25;

/** The reply queue of the last master or candidate. */
interface ReplyQueue {
  readonly name: string;
  /** When a message last named it. */
  readonly heardAt: number;
  /** When a message or a probe last showed that it exists. */
  aliveAt: number;
  isGone: boolean;
}

/** A probe of the reply queue. Each message of the master postpones it, so `dueAt` identifies one silence. */
export interface QueueProbe {
  readonly queue: string;
  readonly dueAt: number;
}

/** Times are milliseconds of the monotonic clock. The fields change by the methods only. */
export class ElectionTimer {
  /** Start of the present silence. The grace for a busy master can put it in the future. */
  quietSince = 0;
  /** Whether a master or candidate was heard since this node connected. */
  hasHeard = false;
  /** The node that the last master has named as its successor; null: it has named none. */
  successor: string | null = null;
  /** The broker blocks publishers, which silences every node. */
  isBlocked = false;
  /** The silence began with a message that did not report a stall. */
  private wasHealthy = false;
  private steppedAt: number | null = null;
  private replyQueue: ReplyQueue | null = null;
  private readonly timeoutMs: number;

  constructor(private readonly timers: Timers) {
    this.timeoutMs = electionTimeoutMs(timers);
  }

  /** Has to be called at the start of each step. */
  advance(now: number): void {
    const idleMs = now - (this.steppedAt ?? now);
    this.steppedAt = now;
    if (idleMs <= STOPPED_SHARE * this.timeoutMs) return;
    this.quietSince += idleMs;
    if (this.replyQueue !== null) this.replyQueue.aliveAt += idleMs;
  }

  /**
   * Records a vote request or an announcement of the epoch followed, or of a later one.
   * @param isExcused the master is stalled only by a disk that is about as slow as this node's
   */
  hear(now: number, message: MessageOf<'claim' | 'announce'>, isExcused = false): void {
    const { successor = null, stalled = false, storing, busy } = message.type === 'announce' ? message : {};
    const from = busy && successor === null ? now + busyGraceMs(this.timeoutMs) : now;
    this.successor = successor;
    if (!stalled || successor !== null || isExcused) {
      this.quietSince = from;
      this.hasHeard = true;
      this.wasHealthy = !stalled;
    } else if (this.wasHealthy && storing !== undefined) {
      // The master's last announcements were sent before it knew that its write had stopped. One with a
      // longer timeout says so later, and this node still needs time to compare its own disk.
      this.quietSince = Math.min(this.quietSince, from - Math.min(storing.ms, this.timeoutMs / 2));
      this.wasHealthy = false;
    }
  }

  /** Such a message wants answers in this queue. */
  recordReplyQueue(now: number, name: string | null): void {
    this.replyQueue = name === null ? null : { name, heardAt: now, aliveAt: now, isGone: false };
  }

  /** The queue to probe, and from when; null: there is none. */
  get probe(): QueueProbe | null {
    const { replyQueue } = this;
    if (replyQueue === null || replyQueue.isGone) return null;
    return { queue: replyQueue.name, dueAt: replyQueue.heardAt + this.timeoutMs / 4 };
  }

  /** A broker can refuse a probe after a partition has healed, so a later message voids the answer. */
  recordProbe(now: number, { queue, dueAt }: QueueProbe, isGone: boolean): void {
    if (this.replyQueue?.name !== queue || this.probe?.dueAt !== dueAt) return;
    if (isGone) this.replyQueue.isGone = true;
    else this.replyQueue.aliveAt = now;
  }

  /** When the election timeout ends. */
  get expiresAt(): number {
    const at = this.quietSince + this.timeoutMs;
    return this.replyQueue?.isGone ? Math.min(at, this.replyQueue.aliveAt + disconnectTimeoutMs(this.timers)) : at;
  }

  /** Whether the master has missed some announcements, and may be lost soon. */
  isMasterLate(now: number): boolean {
    return now - this.quietSince >= this.timeoutMs / 4;
  }

  /** This node has connected, or the broker has blocked or unblocked publishers. */
  restart(now: number, isBlocked = false): void {
    this.quietSince = now;
    this.hasHeard = false;
    this.wasHealthy = false;
    this.successor = null;
    this.replyQueue = null;
    this.isBlocked = isBlocked;
  }

  /** Whether a pre-vote may be granted: before the timeout ends, so the first node to ask is not refused. */
  isMasterLost(now: number): boolean {
    return !this.isBlocked && (this.replyQueue?.isGone === true || now - this.quietSince >= this.timeoutMs / 2);
  }
}
