/**
 * Collects the reasons why a link has no session, one for each broker that was tried. If only the last reason
 * were kept, the refused connections of dead brokers would hide a live broker that blocks declarations.
 */
import { describeUrl } from './error';

interface Reason {
  readonly text: string;
  /** The broker accepted the connection. */
  readonly wasConnected: boolean;
}

export class LinkTrouble {
  private readonly reasons = new Map<string, Reason>();

  /** All distinct reasons in one text, or null if there are none. */
  get text(): string | null {
    const texts = new Set([...this.reasons.values()].map(({ text }) => text));
    return texts.size === 0 ? null : [...texts].join('; ');
  }

  recordFailure(url: string, reason: Reason): void {
    this.reasons.set(describeUrl(url), reason);
  }

  /** Records that the broker is slow to answer the request `what` while the session is being set up. */
  recordSlow(url: string, what: string, isBlocked = false): void {
    const cause = isBlocked
      ? 'its memory or disk alarm blocks this connection'
      : 'its cluster may have lost a broker, or the majority of them';
    const text = `${describeUrl(url)} does not answer (${what}): ${cause}`;
    this.recordFailure(url, { text, wasConnected: true });
  }

  /**
   * Records that the link has connected to a broker, which normally clears all reasons. They are kept if this
   * broker also accepted the connection last time and failed afterwards, because connecting then proves
   * nothing.
   */
  recordConnected(url: string): void {
    if (this.reasons.get(describeUrl(url))?.wasConnected !== true) this.clear();
  }

  clear(): void {
    this.reasons.clear();
  }
}
