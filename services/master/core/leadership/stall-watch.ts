/**
 * Notices that a master cannot commit, where another node could replace it: it hears no majority
 * (Raft thesis §6.2, check-quorum), or its disk completes no sync.
 *
 * The master does not step down, because it must still report `no-quorum` and accept a force. It marks
 * its announcements instead, so that the election timers of the other nodes run out. It cannot tell
 * a slow disk from a stopped one, so it leaves that to them (secondary/core/voting/disk-comparison.ts).
 */
import { busyGraceMs, DEFAULT_MS_MIN, electionTimeoutMs, type Timers } from '#protocol/election-timeout';
import type { ReplicaLog } from '#protocol/log/replica-log';
import { SLICE_BYTES_MAX } from '#protocol/log/slices';
import { trace } from '#protocol/trace';
import type { MessageOf } from '#protocol/wire/messages';
import type { MasterEffect } from '../events';

/** Share of the election timeout after which a write is stalled. The timeout counts from its start. */
const WRITE_SHARE = 0.25;
/** Least time between two warnings of a slow disk. */
const REPORT_MS = 60_000;

/** The parts of a master that are watched. */
interface Watched {
  readonly log: Pick<ReplicaLog, 'isIdle' | 'durableIndex' | 'pendingBytes'>;
  /** Time since which a majority of the voters, this node included, was heard. */
  readonly members: { majorityHeardAt(now: number): number };
}

/** Times are milliseconds. The fields change by the methods only. */
export class StallWatch {
  /** No majority was heard for an election timeout, so another master may have been elected. */
  isUnheard = false;
  /**
   * The members are to answer the announcements. During a rolling change to a short timeout, their heartbeats
   * can be too rare for it.
   */
  needsAnswers = false;
  private isBusy = false;
  /** Time for which a write has waited without any progress of the store. */
  private storingMs = 0;
  /** The members need not be looked at before this time. */
  private heardUntil = 0;
  private tickedAt = 0;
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

  /** The fields of an announcement. */
  get said(): Pick<MessageOf<'announce'>, 'stalled' | 'storing' | 'busy'> {
    const busy = this.isBusy ? ({ busy: true } as const) : {};
    if (!this.isStalled) return busy;
    const storing = { ms: this.storingMs, bytes: Math.min(this.parts.log.pendingBytes, SLICE_BYTES_MAX) };
    return this.isUnheard ? { stalled: true } : { stalled: true, storing, ...busy };
  }

  setBusy(isBusy: boolean): void {
    this.isBusy = isBusy;
  }

  /** Has to be called before each step of a leadership: the process may have been stopped since the last. */
  checkMajority(now: number, out: MasterEffect[]): void {
    const leadMs = this.timeoutMs < DEFAULT_MS_MIN ? this.timeoutMs / 2 : 0;
    if (now < this.heardUntil - leadMs) return;
    this.heardUntil = this.parts.members.majorityHeardAt(now) + this.timeoutMs;
    this.needsAnswers = leadMs > 0 && now >= this.heardUntil - leadMs;
    const wasUnheard = this.isUnheard;
    this.isUnheard = now >= this.heardUntil + (this.isBusy && !wasUnheard ? busyGraceMs(this.timeoutMs) : 0);
    if (this.isUnheard && !wasUnheard) out.push(trace('warn', 'leader.unheard', {}));
  }

  /**
   * Has to be called at each tick of a leadership.
   * @param syncs a count that changes whenever the store completes a sync
   */
  checkDisk(now: number, syncs: number, out: MasterEffect[]): void {
    const { isIdle, durableIndex } = this.parts.log;
    const { write, timeoutMs } = this;
    // While this process did not run, it could not learn that the write has ended.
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
