/**
 * Keeps the reasons why a link has no session, one for each broker that was tried. The last reason
 * alone would hide a broker that blocks declarations behind the refused connections of dead ones.
 */
import { describeUrl } from './error';

interface Reason {
  readonly text: string;
  /** The broker accepted the connection. */
  readonly wasConnected: boolean;
}

export class LinkTrouble {
  private readonly reasons = new Map<string, Reason>();

  /** Null: nothing is known to be in the way. */
  get text(): string | null {
    const texts = new Set([...this.reasons.values()].map(({ text }) => text));
    return texts.size === 0 ? null : [...texts].join('; ');
  }

  recordFailure(url: string, reason: Reason): void {
    this.reasons.set(describeUrl(url), reason);
  }

  /** A request of the set-up waits. */
  recordSlow(url: string, what: string, isBlocked = false): void {
    const cause = isBlocked
      ? 'its memory or disk alarm blocks this connection'
      : 'its cluster may have lost a broker, or the majority of them';
    const text = `${describeUrl(url)} does not answer (${what}): ${cause}`;
    this.recordFailure(url, { text, wasConnected: true });
  }

  /** The other brokers do not matter any more, unless this one has failed after connecting before. */
  recordConnected(url: string): void {
    if (this.reasons.get(describeUrl(url))?.wasConnected !== true) this.clear();
  }

  clear(): void {
    this.reasons.clear();
  }
}
