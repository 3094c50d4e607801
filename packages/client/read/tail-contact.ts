/** Reports the connection of a consumer's tail as an outage while it is silent, or its node receives no entries. */
import { UnreachableError } from '../errors';
import type { Contact } from '../transport/outages';
import type { Reply } from '../transport/reply';

/** A stale node says so every second, between its keep-alives. */
const STALE_MS = 1_500;

export class TailContact {
  private staleAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly reply: Reply,
    private readonly contact: Contact,
  ) {
    const stale = reply.headers.get('Rlog-Stale');
    if (stale !== null) this.record(false, stale);
  }

  /** Releases up to 0.3.0 send keep-alives too rarely, and lack this header. */
  expectBytes(): void {
    if (this.reply.headers.has('Rlog-First')) this.contact.expectAnswer();
  }

  /**
   * Takes what has arrived: events or a keep-alive, and the reason in a `stale` comment. Beside events, that
   * comment may have waited for a slow handler, so only its repetition counts.
   */
  record(hasEvents: boolean, stale: string | undefined): void {
    const now = this.contact.clock.now();
    if (!hasEvents && stale !== undefined && stale !== 'lagging' && stale !== 'catching-up') {
      this.staleAt = now;
      this.contact.recordFailure(new UnreachableError(`${this.reply.base} receives no entries: ${stale}`, false));
    } else if (hasEvents || now - this.staleAt > STALE_MS) this.contact.recordAnswer();
  }
}
