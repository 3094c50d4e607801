/** Reports the connection of a consumer's tail as an outage while it is silent, or its node receives no entries. */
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
  /** The time at which the tail had dealt with the last `stale` comment, which can take seconds. */
  private staleAt = Number.NEGATIVE_INFINITY;
  /**
   * The reason of the `stale` comment in the latest chunk. It is undefined if the chunk had none, or had
   * events.
   */
  private stale: string | undefined;
  /** Since when the node has been stale without a sign of a new entry. Null means that the node is well. */
  private stuckSince: number | null = null;
  private head: number | undefined;

  /** @param headOf is null if the tail itself shows every entry that the node receives */
  constructor(
    private readonly reply: Reply,
    private readonly contact: Contact,
    private readonly headOf: HeadOf | null,
  ) {
    const stale = reply.headers.get('Rlog-Stale');
    if (stale !== null && stale !== 'catching-up') this.record(false, stale);
  }

  /** Starts the wait for the next chunk. If none comes in time, that is an outage. */
  expectBytes(): void {
    if (this.stale !== undefined) this.staleAt = this.contact.clock.now();
    // A node of 0.3.0 or earlier lacks this header, and sends keep-alives too rarely to be judged by them.
    if (this.reply.headers.has('Rlog-First')) this.contact.expectAnswer();
  }

  /**
   * Takes a chunk: events or a keep-alive, and the reason in a `stale` comment. A comment that comes with
   * events is ignored, because it may be old if a slow handler has held up the tail. A node that is still
   * stale repeats it.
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

  /** Finds out whether a lagging node receives entries that the tail does not show. */
  async checkHead(): Promise<void> {
    const head = await this.headOf?.();
    if (head === undefined) return;
    if (this.head !== undefined && head !== this.head) this.stuckSince = this.contact.clock.now();
    this.head = head;
  }

  /**
   * A lagging node may still receive entries, only late. So it is an outage only after `OUTAGE_AFTER_MS`
   * without one.
   */
  private recordStale(stale: string, now: number): void {
    this.stuckSince ??= now;
    if (stale === 'lagging' && now - this.stuckSince < OUTAGE_AFTER_MS) this.contact.recordAnswer();
    else this.contact.recordFailure(new UnreachableError(`${this.reply.baseUrl} receives no entries: ${stale}`, false));
  }
}
