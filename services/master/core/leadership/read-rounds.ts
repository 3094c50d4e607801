/**
 * Confirms for linearizable reads that this master still leads the log (Raft thesis §6.4: ReadIndex).
 *
 *     waiting ──an announcement asks in a round──▶ asked ──a majority has answered──▶ confirmed
 *        └───────────────no majority in time, or the leadership ends──┴──▶ refused
 *
 * The announcements carry the number of a round while a read waits, and a follower answers with it at once.
 * It does so only while it has adopted no higher epoch. So once a majority of the voters has answered a round
 * that began after the read did, no other master had been elected by then, and none had acknowledged an entry
 * that this log lacks.
 *
 * An answer to an earlier round proves nothing: an election may have come after it. One round is on
 * its way at a time; reads that begin meanwhile share the next one.
 *
 * A final answer that writes no record, such as a version conflict, is a read too. Recent heartbeats
 * cannot replace its round: a paused master finds old ones in its socket when it resumes.
 *
 * A master in memory confirms a new lock in the same way (members/readmission.ts).
 */
import type { Voter } from '#protocol/record';
import type { MasterEffect, Read } from '../events';
import { type Refused, refused } from '../refusals';

interface WaitingRead extends Read {
  /** The first round that can confirm it. */
  readonly round: number;
}

/** The reads of one leadership. Times are milliseconds. */
export class ReadRounds {
  /** Number of the round that was announced last. */
  private announced = 0;
  /** Oldest first, and so in the order of their rounds. */
  private waiting: WaitingRead[] = [];
  /** The requests of those that wait as long as their clients. */
  private readonly ordered = new Set<number>();
  /** The first round that can confirm the new lock; null: no lock waits for that. */
  private lockRound: number | null = null;
  /** The last round that each node has answered, and its store. */
  private readonly answers = new Map<string, { readonly store: string; readonly round: number }>();

  /** A handover waits for an answer, so every announcement has a round. */
  isHearing = false;

  /** No answer to this round can have been sent yet. */
  get comingRound(): number {
    return this.announced + 1;
  }

  get isEmpty(): boolean {
    return this.waiting.length === 0 && this.lockRound === null;
  }

  /** Does a read wait for a round, and is none on its way? */
  get isDue(): boolean {
    return (this.waiting[0]?.round ?? 0) > this.announced;
  }

  begin(read: Read): void {
    this.waiting.push({ ...read, round: this.announced + 1 });
    if (read.isOrdered) this.ordered.add(read.result.request);
  }

  /** The client has timed out or left. */
  giveUp(request: number): void {
    this.ordered.delete(request);
  }

  has(request: number): boolean {
    return this.waiting.some(({ result }) => result.request === request);
  }

  /** The master has taken its lock again. */
  beginLock(): void {
    this.lockRound = this.announced + 1;
  }

  /** The round for a member that has just reconnected; null: no lock waits for its answer. */
  get repeatedRound(): number | null {
    return this.lockRound !== null && this.lockRound <= this.announced ? this.announced : null;
  }

  /** Returns true once, when the new lock is confirmed. */
  takeLock(isConfirmed: (round: number) => boolean): boolean {
    if (this.lockRound === null || !isConfirmed(this.lockRound)) return false;
    this.lockRound = null;
    return true;
  }

  /** The round of the announcement that is sent now; null: nothing waits for an answer. */
  nextRound(needsAnswers: boolean = false): number | null {
    if (this.isEmpty && !this.isHearing && !needsAnswers) return null;
    this.announced += 1;
    return this.announced;
  }

  recordAnswer({ node, store }: Voter, round: number): void {
    this.answers.set(node, { store, round });
  }

  /** Has the voter answered this round or a later one? */
  hasAnswered({ node, store }: Voter, round: number): boolean {
    const answer = this.answers.get(node);
    return answer !== undefined && answer.store === store && answer.round >= round;
  }

  /** Answers the reads that are confirmed. */
  release(isConfirmed: (round: number) => boolean, out: MasterEffect[]): void {
    const kept = this.waiting.findIndex(({ round }) => !isConfirmed(round));
    for (const { result } of this.waiting.splice(0, kept === -1 ? this.waiting.length : kept)) {
      this.ordered.delete(result.request);
      out.push(result);
    }
  }

  /** Refuses the reads that began before `time`, except ordered ones. */
  refuseBefore(time: number, refusal: () => Refused, out: MasterEffect[]): void {
    if ((this.waiting[0]?.since ?? time) >= time) return;
    const isLate = ({ since, result }: Read): boolean => since < time && !this.ordered.has(result.request);
    const late = this.waiting.filter(isLate);
    this.waiting = this.waiting.filter((read) => !isLate(read));
    for (const { result, fate } of late) {
      if (result.do === 'reply') out.push({ ...result, reply: refusal() });
      else out.push({ ...result, answer: { ...refusal(), ...fate } });
    }
  }

  /** The leadership ends. */
  end(problem: 'shutting-down' | 'deposed', out: MasterEffect[]): void {
    const detail = 'This master stepped down before its answer was confirmed. Retry at the next master.';
    const situation = { quorum: { required: 0, alive: 0, ok: false }, missing: [] };
    this.ordered.clear();
    this.refuseBefore(Number.POSITIVE_INFINITY, () => refused(problem, detail, situation), out);
  }
}
