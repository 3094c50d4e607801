/**
 * Confirms, for linearizable reads, that this master still leads the log (Raft thesis §6.4: ReadIndex).
 *
 *     waiting ──an announcement starts a round──▶ asked ──a majority has answered──▶ confirmed
 *        └───────────────no majority in time, or the leadership ends──┴──▶ refused
 *
 * While a read waits, each announcement carries the number of a new *round*. A follower answers with that
 * number at once, unless it has adopted a higher epoch. Suppose that a majority of the voters has answered a
 * round that began after the read did. Then no other master had been elected when the read began, and so none
 * had acknowledged an entry that this log lacks.
 *
 * An answer to an earlier round proves nothing, because an election may have followed it. Reads that begin
 * while a round is under way share the next round.
 *
 * A final answer that writes no record, such as a version conflict, counts as a read too. Recent heartbeats
 * cannot replace its round, because a paused master finds old heartbeats in its socket when it resumes. Each
 * read holds its prepared response in `result`: an `answer` effect for an append, a `send` effect for a
 * member's read (phases/member-reads.ts), or else a `reply` effect.
 *
 * A master with a fixed role and an in-memory store also uses a round after it has taken the lock again. The
 * round shows that no other master was elected in between. Until then, the master must not give restarted
 * members their votes back (members/readmission.ts).
 */
import type { Voter } from '#protocol/record';
import type { MasterEffect, Read } from '../events';
import { type Refused, refused } from '../refusals';

interface WaitingRead extends Read {
  /** The first round that can confirm it. */
  readonly round: number;
}

/** The reads of one leadership. Times are in milliseconds. */
export class ReadRounds {
  /** The number of the round that was announced last. */
  private announced = 0;
  /** The waiting reads, oldest first, which is also the order of their rounds. */
  private waiting: WaitingRead[] = [];
  /**
   * The request numbers of the *ordered* reads. Such a read holds the conflict or other unmet condition of an
   * append whose producer needs its requests kept in order (`Rlog-Order`). It does not time out before its
   * client does. The producer would retry after a refusal, and the retry could land behind its later appends.
   */
  private readonly ordered = new Set<number>();
  /**
   * After the master has taken the lock again, the first round that can show that no other master was elected
   * in between. It is null if no such confirmation is pending.
   */
  private lockRound: number | null = null;
  /**
   * For each node, the last round that it has answered, and the store with which it answered. The newest
   * answer is last.
   */
  private readonly answers = new Map<string, { readonly store: string; readonly round: number }>();

  /**
   * True while a handover waits for its successor to answer. Announcements then carry a round even without
   * reads.
   */
  awaitsSuccessor = false;

  /** The next round to be announced. No node can have answered it yet. */
  get comingRound(): number {
    return this.announced + 1;
  }

  get isEmpty(): boolean {
    return this.waiting.length === 0 && this.lockRound === null;
  }

  /**
   * Whether a new round is needed, because the round of the oldest waiting read has not been announced yet.
   */
  get isDue(): boolean {
    return (this.waiting[0]?.round ?? 0) > this.announced;
  }

  begin(read: Read): void {
    this.waiting.push({ ...read, round: this.announced + 1 });
    if (read.isOrdered) this.ordered.add(requestOf(read));
  }

  /** Records that the client has timed out or disconnected, so that its ordered read may time out too. */
  giveUp(request: number): void {
    this.ordered.delete(request);
  }

  has(request: number): boolean {
    return this.waiting.some((read) => requestOf(read) === request);
  }

  /** Records that the master has taken the lock again, which the next round has to confirm. */
  beginLock(): void {
    this.lockRound = this.announced + 1;
  }

  /**
   * The last announced round while the confirmation of a new lock is pending, and otherwise null. It is
   * repeated for a member that has just reconnected, so that the member can answer it too.
   */
  get repeatedRound(): number | null {
    return this.lockRound !== null && this.lockRound <= this.announced ? this.announced : null;
  }

  /** Returns true once, as soon as a majority has confirmed the new lock. */
  takeLockConfirmation(isConfirmed: (round: number) => boolean): boolean {
    if (this.lockRound === null || !isConfirmed(this.lockRound)) return false;
    this.lockRound = null;
    return true;
  }

  /**
   * Starts a round for the announcement that is being sent. Returns its number, or null if no answers are
   * needed.
   *
   * @param needsAnswers true if the leader wants answers even without a read, because it has not heard from a
   * majority for a while
   */
  nextRound(needsAnswers: boolean = false): number | null {
    if (this.isEmpty && !this.awaitsSuccessor && !needsAnswers) return null;
    this.announced += 1;
    return this.announced;
  }

  recordAnswer({ node, store }: Voter, round: number): void {
    this.answers.delete(node);
    this.answers.set(node, { store, round });
  }

  /** The nodes that have answered the last round, in the order of their answers. */
  get lastAnswerers(): Voter[] {
    return [...this.answers].flatMap(([node, { store, round }]) => (round === this.announced ? [{ node, store }] : []));
  }

  /**
   * Returns whether the voter has answered this round or a later one. A node that has answered with another
   * store id is a different voter, so its answer does not count.
   */
  hasAnswered({ node, store }: Voter, round: number): boolean {
    const answer = this.answers.get(node);
    return answer !== undefined && answer.store === store && answer.round >= round;
  }

  /** Answers the reads that are confirmed. */
  release(isConfirmed: (round: number) => boolean, out: MasterEffect[]): void {
    const firstUnconfirmed = this.waiting.findIndex(({ round }) => !isConfirmed(round));
    const confirmedCount = firstUnconfirmed === -1 ? this.waiting.length : firstUnconfirmed;
    for (const read of this.waiting.splice(0, confirmedCount)) {
      this.ordered.delete(requestOf(read));
      out.push(read.result);
    }
  }

  /**
   * Refuses the reads that began before `time`, except ordered ones. The refusal of an append includes the
   * read's `fate`, which tells the client whether an earlier attempt may have stored the entries. A member
   * gets no refusal, because it has given up its read by then.
   */
  refuseBefore(time: number, refusal: (round: number) => Refused, out: MasterEffect[]): void {
    const oldest = this.waiting[0];
    if (oldest === undefined || oldest.since >= time) return;
    const isLate = (read: Read): boolean => read.since < time && !this.ordered.has(requestOf(read));
    const late = this.waiting.filter(isLate);
    this.waiting = this.waiting.filter((read) => !isLate(read));
    for (const { result, fate, round } of late) {
      if (result.do === 'reply') out.push({ ...result, reply: refusal(round) });
      else if (result.do === 'answer') out.push({ ...result, answer: { ...refusal(round), ...fate } });
    }
  }

  /** Refuses all waiting reads, because the leadership ends. */
  end(problem: 'shutting-down' | 'deposed', out: MasterEffect[]): void {
    const detail = 'This master stepped down before its answer was confirmed. Retry at the next master.';
    // A leadership that has ended knows no quorum, so these numbers are placeholders.
    const situation = { quorum: { required: 0, alive: 0, ok: false }, missing: [] };
    this.ordered.clear();
    this.refuseBefore(Number.POSITIVE_INFINITY, () => refused(problem, detail, situation), out);
  }
}

/** Returns the number of the client's request, or -1 for the read of a member. */
function requestOf({ result }: Read): number {
  return result.do === 'send' ? -1 : result.request;
}
