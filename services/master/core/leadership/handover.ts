/**
 * Hands the leadership over to another node without an election timeout (Raft thesis §3.10).
 *
 *     none ──`begin`──▶ hearing: its last position says nothing of whether the successor is still alive
 *     hearing ──HEARING_MS have passed──▶ none
 *     hearing ──it answers a round──▶ closing: appends are refused, those under way go on
 *     closing ──the successor holds the whole log, and all of it is committed──▶ over
 *     closing ──CLOSING_MS have passed──▶ none: appends are accepted again
 *
 * When it is over, the master names its successor in an announcement and ends its leadership. The successor
 * then wins the next election by the ordinary rules, because no log is ahead of its own.
 */
import type { Voter } from '#protocol/record';

/** Time for the successor to catch up. A node that is further behind is no successor yet. */
const CLOSING_MS = 5_000;
const HEARING_MS = 2_000;

interface Order {
  readonly request: number;
  readonly to: Voter;
  /** Time at which the order is void. */
  readonly until: number;
  /** The round that the successor has to answer; null: it has. */
  readonly round: number | null;
}

/** One handover at a time. Times are milliseconds. */
export class Handover {
  private order: Order | null = null;
  private isOver = false;

  /** The node that is to lead next; null: nothing is handed over. */
  get successor(): Voter | null {
    return this.order?.to ?? null;
  }

  /** @returns false when a handover is under way already */
  begin(now: number, order: Omit<Order, 'until'>): boolean {
    if (this.order !== null) return false;
    this.order = { ...order, until: now + HEARING_MS };
    return true;
  }

  /** Whether the successor has still to answer. Appends continue meanwhile. */
  get isHearing(): boolean {
    return this.order !== null && this.order.round !== null;
  }

  /** @returns true once, when the successor has answered */
  takeAnswer(now: number, hasAnswered: (to: Voter, round: number) => boolean): boolean {
    const { order } = this;
    if (order === null || order.round === null || !hasAnswered(order.to, order.round)) return false;
    this.order = { ...order, round: null, until: now + CLOSING_MS };
    return true;
  }

  /**
   * Looks at the state of the log.
   * @param isReady the successor holds the whole log, and all of it is committed
   * @returns the request that is decided now, and whether the successor takes over; null: none is
   */
  check(
    now: number,
    isReady: boolean,
  ): { readonly request: number; readonly to: string; readonly isReady: boolean } | null {
    const { order } = this;
    if (order === null || this.isOver || (!isReady && now < order.until)) return null;
    if (isReady) this.isOver = true;
    else this.order = null;
    return { request: order.request, to: order.to.node, isReady };
  }

  /** The leadership has ended by itself: returns the request that waits, or null. */
  end(): number | null {
    const { order, isOver } = this;
    this.order = null;
    this.isOver = false;
    return isOver ? null : (order?.request ?? null);
  }
}
