/**
 * Reports an outage while the tail of a consumer or a subscription is silent, or its node receives no
 * entries. The outage shows as the state `disconnected` (see transport/outages.ts). A node that receives no
 * entries says so in a server-sent comment, `stale REASON`.
 */
import { UnreachableError } from '../errors';
import { type Contact, OUTAGE_AFTER_MS } from '../transport/outages';
import type { Reply } from '../transport/reply';

/**
 * A keep-alive ends an outage only if the last `stale` comment is older than this, because a node that is
 * still stale sends that comment every second.
 */
const STALE_COMMENT_GAP_MS_MAX = 1_500;

/** Asks the node of a tail for its head. Resolves with undefined if the node does not tell. */
export type HeadOf = () => Promise<number | undefined>;

export class TailContact {
  /**
   * The time at which the tail went on reading after the last `stale` comment. That can be seconds after the
   * comment arrived, because the tail first looks for a better node.
   */
  private staleAt = Number.NEGATIVE_INFINITY;
  /**
   * The reason of the `stale` comment in the latest chunk. It is undefined if the chunk had none, or had
   * events.
   */
  private stale: string | undefined;
  /**
   * The time since which the node has been stale without a sign of a new entry, or null if it is not stale.
   */
  private stuckSince: number | null = null;
  /** The node's head at the last `checkHead`. */
  private head: number | undefined;

  /** @param headOf is null if the tail itself shows every entry that the node receives */
  constructor(
    private readonly reply: Reply,
    private readonly contact: Contact,
    private readonly headOf: HeadOf | null,
  ) {
    const stale = reply.headers.get('Rlog-Stale');
    // A node that is `catching-up` is stale too, but it follows a master that sends it entries.
    if (stale !== null && stale !== 'catching-up') this.record(false, stale);
  }

  /** Starts the wait for the next chunk. If none comes in time, that is an outage. */
  expectBytes(): void {
    if (this.stale !== undefined) this.staleAt = this.contact.clock.now();
    this.contact.expectAnswer();
  }

  /**
   * Records a chunk of the tail: whether it has events, and the reason in its `stale` comment, if any. A
   * comment that comes with events is ignored, because it may be old if a slow handler has held up the tail.
   * A node that is still stale repeats it.
   */
  record(hasEvents: boolean, stale: string | undefined): void {
    const now = this.contact.clock.now();
    this.stale = hasEvents ? undefined : stale;
    if (this.stale !== undefined) this.recordStale(this.stale, now);
    else if (hasEvents || now - this.staleAt > STALE_COMMENT_GAP_MS_MAX) {
      this.stuckSince = null;
      this.contact.recordAnswer();
    }
  }

  /**
   * Finds out whether a lagging node receives entries that the tail does not show, such as those that its
   * filter omits. A head that has moved restarts the time until an outage is reported. The tail calls this if
   * it stays at a node that has sent `stale lagging`.
   */
  async checkHead(): Promise<void> {
    const head = await this.headOf?.();
    if (head === undefined) return;
    if (this.head !== undefined && head !== this.head) this.stuckSince = this.contact.clock.now();
    this.head = head;
  }

  /**
   * Reports a stale node as an outage. A lagging node may still receive entries, only late, so it counts as
   * an outage only after `OUTAGE_AFTER_MS` without an entry.
   */
  private recordStale(stale: string, now: number): void {
    this.stuckSince ??= now;
    if (stale === 'lagging' && now - this.stuckSince < OUTAGE_AFTER_MS) this.contact.recordAnswer();
    else this.contact.recordFailure(new UnreachableError(`${this.reply.baseUrl} receives no entries: ${stale}`, false));
  }
}
