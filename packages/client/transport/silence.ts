/**
 * Divides the time for which an address has answered no probe. The node is to blame only for the time in
 * which the client could ask it. The time in which probes failed in this process has a count of its own, and
 * a call fails when either count reaches `retryMs`. Neither count restarts until the node answers, so every
 * wait ends.
 */
import type { NetworkFailure } from './network-failure';

export class Silence {
  /**
   * Why the last probe that has ended got no answer. Null means that it timed out, or that none has ended.
   */
  failure: NetworkFailure | null = null;
  /** The time in which probes failed in this process, as for lack of a file descriptor. */
  private unsentMs = 0;
  /**
   * The time in which requests held all connections of a browser. Probes were queued, and no call fails for
   * it.
   */
  private queuedMs = 0;
  private countedAt: number;

  constructor(readonly since: number) {
    this.countedAt = since;
  }

  /** Counts the time from now on against the node, unless the new probe fails in this process too. */
  recordProbe(): void {
    if (this.failure?.isLocal) this.failure = null;
  }

  /**
   * Adds the time since the previous count to `queuedMs` or `unsentMs`, if probes could not leave meanwhile.
   */
  count(now: number, hasFreeConnection: boolean): void {
    if (!hasFreeConnection) this.queuedMs += now - this.countedAt;
    else if (this.failure?.isLocal) this.unsentMs += now - this.countedAt;
    this.countedAt = now;
  }

  /**
   * Returns the count that is growing: `unsentMs` while probes cannot be sent, and otherwise the node's
   * silence.
   */
  currentPartMs(now: number): number {
    return this.failure?.isLocal ? this.unsentMs : now - this.since - this.unsentMs - this.queuedMs;
  }
}
