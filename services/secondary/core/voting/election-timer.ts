/**
 * Measures a secondary's *silence*: the time for which it has heard no master or candidate that could lead
 * it. The timer itself starts nothing. It tells the node when to grant pre-votes, and tells a promotable
 * node's succession (promotable/core/succession.ts) when to ask for them.
 *
 * Silence counts only while the node could have heard a master. After a reconnection or a broker alarm, all
 * nodes would be overdue at once, so the timer restarts. Time in which the process did not run is left out.
 *
 * A master's reply queue is deleted when its connection ends, so the queue of a late master is probed. If the
 * queue is gone, the master has crashed or is reconnecting, and a shorter timeout applies.
 */
import { busyGraceMs, disconnectTimeoutMs, electionTimeoutMs, type Timers } from '#protocol/election-timeout';
import type { MessageOf } from '#protocol/wire/messages';

/**
 * If two steps are further apart than this share of the election timeout, the process did not run between
 * them.
 */
const STOPPED_SHARE = 0.25;

/** The reply queue of the last master or candidate. */
interface ReplyQueue {
  readonly name: string;
  /** The time at which a message last named the queue. */
  readonly heardAt: number;
  /** The time at which a message or a probe last showed that the queue exists. */
  aliveAt: number;
  isGone: boolean;
}

/**
 * A probe of the reply queue. Each message of the master moves `dueAt`, so that an outdated probe can be
 * recognised.
 */
export interface QueueProbe {
  readonly queue: string;
  readonly dueAt: number;
}

/**
 * Times are in milliseconds of the monotonic clock. Other code reads the fields, but only the methods change
 * them.
 */
export class ElectionTimer {
  /**
   * The start of the present silence. It can lie in the future, because a master gets a grace period if it
   * announces that it is `busy` with a large request.
   */
  quietSince = 0;
  /** Whether a master or candidate has reset the silence since the last `restart`. */
  hasHeard = false;
  /** The node that the last master has named as its successor, or null if it has named none. */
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

  /** Leaves out the time in which the process did not run. It must be called at the start of each step. */
  advance(now: number): void {
    const idleMs = now - (this.steppedAt ?? now);
    this.steppedAt = now;
    if (idleMs <= STOPPED_SHARE * this.timeoutMs) return;
    this.quietSince += idleMs;
    if (this.replyQueue !== null) this.replyQueue.aliveAt += idleMs;
  }

  /**
   * Records a vote request or an announcement of the current epoch, or of a later one. That normally ends the
   * silence. But a master that cannot commit announces itself as `stalled`, and then ends the silence only if
   * it names a successor or is excused. If only its disk stalls the master, `storing.ms` says for how long
   * that disk has completed no sync.
   * @param isExcused whether the master waits for a slow write, but this node's disk is about as slow.
   * Electing this node would then not help.
   */
  hear(now: number, message: MessageOf<'claim' | 'announce'>, isExcused = false): void {
    const { successor = null, stalled = false, storing, busy } = message.type === 'announce' ? message : {};
    const silenceStart = busy && successor === null ? now + busyGraceMs(this.timeoutMs) : now;
    this.successor = successor;
    if (!stalled || successor !== null || isExcused) {
      this.quietSince = silenceStart;
      this.hasHeard = true;
      this.wasHealthy = !stalled;
    } else if (this.wasHealthy && storing !== undefined) {
      // The master sent its last healthy announcements before it knew that its write was stuck, so the
      // silence is backdated to the start of that write. A master with a longer timeout than this node's
      // reports the stall late. The silence is therefore backdated by at most half the timeout, which leaves
      // this node time to measure its own disk before the timer expires.
      this.quietSince = Math.min(this.quietSince, silenceStart - Math.min(storing.ms, this.timeoutMs / 2));
      this.wasHealthy = false;
    }
  }

  /** Records the reply queue that a vote request or an announcement has named, or null if it named none. */
  recordReplyQueue(now: number, name: string | null): void {
    this.replyQueue = name === null ? null : { name, heardAt: now, aliveAt: now, isGone: false };
  }

  /**
   * The queue to probe and the time from which to do so, or null if no queue is known or it is already gone.
   * The probes begin once the master is late, a quarter of the timeout after its last message. A master that
   * announces itself in time therefore causes none.
   */
  get probe(): QueueProbe | null {
    const { replyQueue } = this;
    if (replyQueue === null || replyQueue.isGone) return null;
    return { queue: replyQueue.name, dueAt: replyQueue.heardAt + this.timeoutMs / 4 };
  }

  /**
   * Records the answer to a probe, unless a message has arrived since the probe was sent. A broker can refuse
   * a probe seconds after a partition has healed, and the queue of a live master would then count as gone.
   */
  recordProbe(now: number, { queue, dueAt }: QueueProbe, isGone: boolean): void {
    if (this.replyQueue?.name !== queue || this.probe?.dueAt !== dueAt) return;
    if (isGone) this.replyQueue.isGone = true;
    else this.replyQueue.aliveAt = now;
  }

  /** The time at which the election timeout ends. */
  get expiresAt(): number {
    const at = this.quietSince + this.timeoutMs;
    return this.replyQueue?.isGone ? Math.min(at, this.replyQueue.aliveAt + disconnectTimeoutMs(this.timers)) : at;
  }

  /** Returns whether the master has missed some announcements, so that a failover may be near. */
  isMasterLate(now: number): boolean {
    return now - this.quietSince >= this.timeoutMs / 4;
  }

  /** Restarts the timer after this node has connected, or the broker has blocked or unblocked publishers. */
  restart(now: number, isBlocked = false): void {
    this.quietSince = now;
    this.hasHeard = false;
    this.wasHealthy = false;
    this.successor = null;
    this.replyQueue = null;
    this.isBlocked = isBlocked;
  }

  /**
   * Returns whether this node misses the master enough to grant a pre-vote. That begins before its own
   * timeout ends, so that the first node to ask is not refused.
   */
  isMasterLost(now: number): boolean {
    return !this.isBlocked && (this.replyQueue?.isGone === true || now - this.quietSince >= this.timeoutMs / 2);
  }
}
