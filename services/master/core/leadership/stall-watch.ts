/**
 * Notices that a master cannot commit, where another node could replace it: it hears no majority
 * (Raft thesis §6.2, check-quorum), or its disk finishes no write.
 *
 * The master does not step down, because it must still report `no-quorum` and accept a force. It marks
 * its announcements instead, so that the election timers of the other nodes run out.
 */
import { electionTimeoutMs } from '#protocol/election-timeout';
import type { ReplicaLog } from '#protocol/log/replica-log';
import { trace } from '#protocol/trace';
import type { MasterEffect } from '../events';

/** Share of the election timeout after which a write is stalled. The election follows one timeout later. */
const WRITE_SHARE = 0.25;
/**
 * Where all disks are slow, elections would not end. So a master's first write may take some election
 * timeouts, and each later one a multiple of the first.
 */
const FIRST_WRITE = { timeouts: 3, multiple: 2 };

/** The parts of a master that are watched. */
interface Watched {
  readonly log: Pick<ReplicaLog, 'isIdle' | 'durableIndex'>;
  /** Time since which a majority of the voters, this node included, was heard. */
  readonly members: { majorityHeardAt(now: number): number };
}

/** Times are milliseconds. The fields change by the methods only. */
export class StallWatch {
  /** No majority was heard for an election timeout, so another master may have been elected. */
  isUnheard = false;
  private isDiskStalled = false;
  /** The members need not be looked at before this time. */
  private heardUntil = 0;
  private tickedAt = 0;
  private write = { durableIndex: -1, since: 0, isReported: false };
  /** Null: no write has ended yet. */
  private firstWriteMs: number | null = null;
  private readonly timeoutMs: number;

  constructor(
    private readonly parts: Watched,
    heartbeatIntervalMs: number,
  ) {
    this.timeoutMs = electionTimeoutMs(heartbeatIntervalMs);
  }

  get isStalled(): boolean {
    return this.isUnheard || this.isDiskStalled;
  }

  /** Has to be called before each step of a reign: the process may have been stopped since the last. */
  checkMajority(now: number, out: MasterEffect[]): void {
    if (now < this.heardUntil) return;
    this.heardUntil = this.parts.members.majorityHeardAt(now) + this.timeoutMs;
    const wasUnheard = this.isUnheard;
    this.isUnheard = now >= this.heardUntil;
    if (this.isUnheard && !wasUnheard) out.push(trace('warn', 'leader.unheard', {}));
  }

  /** Has to be called at each tick of a reign. */
  checkDisk(now: number, out: MasterEffect[]): void {
    const { isIdle, durableIndex } = this.parts.log;
    if (this.write.durableIndex < 0) this.write = { durableIndex, since: now, isReported: false };
    // While this process did not run, it could not learn that the write has ended.
    else if (now - this.tickedAt > WRITE_SHARE * this.timeoutMs) this.write.since += now - this.tickedAt;
    this.tickedAt = now;
    if (isIdle || durableIndex !== this.write.durableIndex) {
      this.firstWriteMs ??= now - this.write.since;
      this.write = { durableIndex, since: now, isReported: false };
    }
    const storingMs = Math.round(now - this.write.since);
    this.isDiskStalled = storingMs >= this.writeMsMax;
    if (!this.isDiskStalled || storingMs < this.timeoutMs || this.write.isReported) return;
    this.write.isReported = true;
    out.push(trace('warn', 'leader.resigning', { storingMs }));
  }

  private get writeMsMax(): number {
    if (this.firstWriteMs === null) return FIRST_WRITE.timeouts * this.timeoutMs;
    return Math.max(WRITE_SHARE * this.timeoutMs, FIRST_WRITE.multiple * this.firstWriteMs);
  }
}
