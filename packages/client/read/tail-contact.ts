/** Reports the connection of a consumer's tail as an outage while it is silent, or its node receives no entries. */
import { UnreachableError } from '../errors';
import { type Contact, UNANSWERED_MS } from '../transport/outages';
import type { Reply } from '../transport/reply';

/** A stale node says so every second, between its keep-alives. */
const STALE_MS = 1_500;

/** Asks the node of a tail for its head. Resolves with undefined if the node does not tell. */
export type HeadOf = () => Promise<number | undefined>;

export class TailContact {
  /** When the tail went on reading after the last `stale` comment. */
  private staleAt = Number.NEGATIVE_INFINITY;
  /** The reason in the bytes that have arrived last, if no event came with it. */
  private stale: string | undefined;
  /** Since when the node has been stale without a sign of a new entry. Null means that it is not. */
  private stuckSince: number | null = null;
  private head: number | undefined;

  /** @param headOf is needed for the tail of a stream, which does not show the entries of other streams */
  constructor(
    private readonly reply: Reply,
    private readonly contact: Contact,
    private readonly headOf: HeadOf | null,
  ) {
    const stale = reply.headers.get('Rlog-Stale');
    if (stale !== null && stale !== 'catching-up') this.record(false, stale);
  }

  /** Releases up to 0.3.0 send keep-alives too rarely, and lack this header. */
  expectBytes(): void {
    if (this.stale !== undefined) this.staleAt = this.contact.clock.now();
    if (this.reply.headers.has('Rlog-First')) this.contact.expectAnswer();
  }

  /**
   * Takes what has arrived: events or a keep-alive, and the reason in a `stale` comment. Beside events, that
   * comment may have waited for a slow handler, so only its repetition counts.
   */
  record(hasEvents: boolean, stale: string | undefined): void {
    const now = this.contact.clock.now();
    this.stale = hasEvents ? undefined : stale;
    if (this.stale !== undefined) this.recordStale(this.stale, now);
    else if (hasEvents || now - this.staleAt > STALE_MS) {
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

  /** A lagging node may still receive entries, only late. So it gets as much time as a silent one. */
  private recordStale(stale: string, now: number): void {
    this.stuckSince ??= now;
    if (stale === 'lagging' && now - this.stuckSince < UNANSWERED_MS) this.contact.recordAnswer();
    else this.contact.recordFailure(new UnreachableError(`${this.reply.base} receives no entries: ${stale}`, false));
  }
}
