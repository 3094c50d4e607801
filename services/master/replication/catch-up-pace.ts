/**
 * Throttles the answers to a member that is catching up, so that capacity is left for appends.
 *
 * Such a member sends each fetch as soon as the previous one is answered. A fetch costs this node, the broker
 * and the member as much as hundreds of appends. So while clients append, each answer is delayed by a
 * multiple of the previous round trip. Nothing is delayed if the previous answer reached the end of the log,
 * or if the log has not grown since.
 */

/** The longest delay. A member that is slow by itself needs no throttling. */
const PAUSE_MS_MAX = 50;
/** The delay as a multiple of the round trip. With 3, catching up runs at a quarter of its possible speed. */
const PAUSE_FACTOR = 3;

/** The latest answer to a member's fetch. */
interface Answered {
  readonly at: number;
  /** The log's last index when the fetch arrived. */
  readonly lastIndex: number;
  /** True if the answer ended before `lastIndex`. */
  readonly isBehind: boolean;
}

export class CatchUpPace {
  private readonly answered = new Map<string, Answered>();

  /** Returns how long the answer to this node's fetch must be delayed. */
  pauseMs(node: string, now: number, lastIndex: number): number {
    const last = this.answered.get(node);
    if (last === undefined || !last.isBehind || lastIndex === last.lastIndex) return 0;
    return Math.min(PAUSE_FACTOR * (now - last.at), PAUSE_MS_MAX);
  }

  recordAnswered(node: string, answered: Answered): void {
    this.answered.set(node, answered);
  }

  /** Forgets all nodes that are not in `members`. */
  keep(members: readonly string[]): void {
    for (const node of this.answered.keys()) if (!members.includes(node)) this.answered.delete(node);
  }
}
