/**
 * Tracks the state of a handover, which transfers the leadership to another node without an election timeout
 * (Raft thesis §3.10). phases/leader-transfer.ts drives it.
 *
 *     none ──`begin`──▶ hearing ──the successor answers a read round──▶ closing
 *     closing ──the successor holds the whole log, and all of it is committed──▶ over
 *     hearing ──HEARING_MS have passed──▶ none
 *     closing ──CLOSING_MS have passed──▶ none
 *
 * While *hearing*, the master checks that the successor is alive, which its last ack cannot show. While
 * *closing*, the master refuses new appends, so that the successor can catch up. Appends that are under way
 * continue, and new ones are accepted again if the handover times out.
 *
 * When the handover is over, the master names its successor in an announcement and ends its leadership. The
 * successor then wins the next election by the ordinary rules, because no log is ahead of its own.
 */
import type { Voter } from '#protocol/record';

/** The time that the successor has to catch up. A node that needs longer is not fit to take over yet. */
const CLOSING_MS = 5_000;
/** The time that the successor has to answer. */
const HEARING_MS = 2_000;

interface Attempt {
  readonly request: number;
  readonly to: Voter;
  /** The deadline of the current state, hearing or closing. */
  readonly until: number;
  /** The read round that the successor must answer, or null once it has answered. */
  readonly round: number | null;
}

/** At most one handover is under way at a time. Times are in milliseconds. */
export class Handover {
  private attempt: Attempt | null = null;
  private isOver = false;

  /** The node that is to lead next, or null if no handover is under way. */
  get successor(): Voter | null {
    return this.attempt?.to ?? null;
  }

  /** Begins a handover. Returns false if one is already under way. */
  begin(now: number, attempt: Omit<Attempt, 'until'>): boolean {
    if (this.attempt !== null) return false;
    this.attempt = { ...attempt, until: now + HEARING_MS };
    return true;
  }

  /** Whether the successor has yet to answer. Appends continue meanwhile. */
  get awaitsSuccessor(): boolean {
    return this.attempt !== null && this.attempt.round !== null;
  }

  /** Moves from hearing to closing if the successor has answered. Returns true only when it does so. */
  takeAnswer(now: number, hasAnswered: (to: Voter, round: number) => boolean): boolean {
    const { attempt } = this;
    if (attempt === null || attempt.round === null || !hasAnswered(attempt.to, attempt.round)) return false;
    this.attempt = { ...attempt, round: null, until: now + CLOSING_MS };
    return true;
  }

  /**
   * Decides the handover if the successor is ready or the deadline has passed.
   * @param isReady the successor holds the whole log, and all of it is committed
   * @returns the request that this call has decided, and whether the successor takes over, or else null
   */
  check(
    now: number,
    isReady: boolean,
  ): { readonly request: number; readonly to: string; readonly isReady: boolean } | null {
    const { attempt } = this;
    if (attempt === null || this.isOver || (!isReady && now < attempt.until)) return null;
    if (isReady) this.isOver = true;
    else this.attempt = null;
    return { request: attempt.request, to: attempt.to.node, isReady };
  }

  /**
   * Aborts the handover, because the leadership is ending. Returns the request that still needs a reply, if
   * any.
   */
  end(): number | null {
    const { attempt, isOver } = this;
    this.attempt = null;
    this.isOver = false;
    return isOver ? null : (attempt?.request ?? null);
  }
}
