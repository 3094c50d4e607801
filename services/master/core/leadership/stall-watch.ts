/**
 * Detects that a leader is *stalled*, which means that it cannot commit. Either it hears no majority
 * (check-quorum, Raft thesis §6.2), or its disk completes no sync. Only promotable nodes that use pre-votes
 * have this watch, because they can replace a leader without the lock.
 *
 * A stalled master does not step down, because it must still report `no-quorum` and accept a force. Instead
 * it marks its announcements as `stalled`, so that the election timers of the other nodes expire. The master
 * cannot tell a slow disk from a stopped one. It reports how long the write has taken, and each member
 * compares that with its own disk (services/secondary/core/voting/disk-comparison.ts).
 */
import { busyGraceMs, DEFAULT_MS_MIN, electionTimeoutMs, type Timers } from '#protocol/election-timeout';
import type { ReplicaLog } from '#protocol/log/replica-log';
import { SLICE_BYTES_MAX } from '#protocol/log/slices';
import { trace } from '#protocol/trace';
import type { MessageOf } from '#protocol/wire/messages';
import type { MasterEffect } from '../events';

/**
 * The share of the election timeout after which a pending write counts as stalled. The members then count
 * their timeout from the start of that write.
 */
const WRITE_SHARE = 0.25;
/** The minimum time between two warnings about a slow disk. */
const REPORT_MS = 60_000;

/** The parts of a master that are watched. */
interface Watched {
  readonly log: Pick<ReplicaLog, 'isIdle' | 'durableIndex' | 'pendingBytes'>;
  /**
   * `majorityHeardAt` returns the latest time since which every voter of some majority has been heard. This
   * node counts as heard now.
   */
  readonly members: { majorityHeardAt(now: number): number };
}

/** Times are in milliseconds. Callers may read the public fields, but must not assign them. */
export class StallWatch {
  /** No majority was heard for an election timeout, so another master may have been elected. */
  isUnheard = false;
  /**
   * The announcements should ask the members for an answer, because no majority was heard for half of the
   * election timeout. This applies only to a *short* timeout, below `DEFAULT_MS_MIN`. During a rolling change
   * to such a timeout, members with the old settings may send heartbeats too rarely.
   */
  needsAnswers = false;
  /** Large requests are under way and may pause the event loop, so a short election timeout is extended. */
  private isBusy = false;
  /** How long the pending write has waited without any progress of the store. */
  private storingMs = 0;
  /**
   * The time at which the leader becomes unheard if no further message arrives. It is cached, and recomputed
   * when it is near.
   */
  private heardUntil = 0;
  private tickedAt = 0;
  /** The store's progress at the last check, and the time since which it has not changed. */
  private write = { durableIndex: -1, syncs: 0, since: 0 };
  private nextReportAt = 0;
  private readonly timeoutMs: number;

  constructor(
    private readonly parts: Watched,
    timers: Timers,
  ) {
    this.timeoutMs = electionTimeoutMs(timers);
  }

  get isStalled(): boolean {
    return this.isUnheard || this.isDiskStalled;
  }

  /** The fields that this watch adds to an announcement. */
  get announcementFields(): Pick<MessageOf<'announce'>, 'stalled' | 'storing' | 'busy'> {
    const busy = this.isBusy ? ({ busy: true } as const) : {};
    if (!this.isStalled) return busy;
    // A member times a write of `bytes` on its own disk, and excuses the stall unless its own write is much
    // faster. An unheard leader omits `storing`, so its stall cannot be excused.
    const storing = { ms: this.storingMs, bytes: Math.min(this.parts.log.pendingBytes, SLICE_BYTES_MAX) };
    return this.isUnheard ? { stalled: true } : { stalled: true, storing, ...busy };
  }

  setBusy(isBusy: boolean): void {
    this.isBusy = isBusy;
  }

  /**
   * Updates `isUnheard` and `needsAnswers`. It must be called in every step rather than only at ticks,
   * because the process may have been paused since the last step.
   */
  checkMajority(now: number, out: MasterEffect[]): void {
    // With a short timeout, the leader starts to ask for answers this long before it would become unheard.
    const askAheadMs = this.timeoutMs < DEFAULT_MS_MIN ? this.timeoutMs / 2 : 0;
    if (now < this.heardUntil - askAheadMs) return;
    this.heardUntil = this.parts.members.majorityHeardAt(now) + this.timeoutMs;
    this.needsAnswers = askAheadMs > 0 && now >= this.heardUntil - askAheadMs;
    const wasUnheard = this.isUnheard;
    // The grace only postpones becoming unheard. A leader that is already unheard stays so when it gets busy.
    const graceMs = this.isBusy && !wasUnheard ? busyGraceMs(this.timeoutMs) : 0;
    this.isUnheard = now >= this.heardUntil + graceMs;
    if (this.isUnheard && !wasUnheard) out.push(trace('warn', 'leader.unheard', {}));
  }

  /**
   * Measures how long the pending write has waited, and warns about a slow disk. It must be called at each
   * tick.
   * @param syncs a count that rises while the store makes progress, even within a long write that has not
   * moved `durableIndex` yet
   */
  checkDisk(now: number, syncs: number, out: MasterEffect[]): void {
    const { isIdle, durableIndex } = this.parts.log;
    const { write, timeoutMs } = this;
    // A long gap between two ticks does not count against the disk. While the process was paused, it could
    // not learn that the write had ended.
    if (now - this.tickedAt > WRITE_SHARE * timeoutMs) write.since += now - this.tickedAt;
    this.tickedAt = now;
    if (isIdle || durableIndex !== write.durableIndex || syncs !== write.syncs)
      this.write = { durableIndex, syncs, since: now };
    this.storingMs = Math.round(now - this.write.since);
    if (this.storingMs < timeoutMs || now < this.nextReportAt) return;
    this.nextReportAt = now + REPORT_MS;
    out.push(trace('warn', 'disk.slow', { storingMs: this.storingMs }));
  }

  get isDiskStalled(): boolean {
    return this.storingMs >= WRITE_SHARE * this.timeoutMs;
  }
}
