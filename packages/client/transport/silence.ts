/**
 * Measures the time in which an address has answered no probe. cluster.ts keeps a `Silence` for each such
 * address, and waiting.ts derives from it when a request fails.
 *
 * There are two counts: the time in which probes were sent and the node is to blame, and the time in which
 * probes failed inside this process. A call fails when either count reaches `retryMs`. Neither count restarts
 * until the node answers, so a call fails within twice `retryMs` even if the two causes alternate.
 *
 * A name lookup that fails only after the probe has timed out is not recognised as a local failure. It counts
 * against the node.
 */
import type { NetworkFailure } from './network-failure';

export class Silence {
  /**
   * The reason why the last finished probe got no answer. Null means that it timed out, or that no probe has
   * finished.
   */
  failure: NetworkFailure | null = null;
  /** The time in which probes failed inside this process, for example for lack of a file descriptor. */
  private unsentMs = 0;
  /**
   * The time in which requests held all connections of a browser, so that probes were queued. It counts
   * against no call.
   */
  private queuedMs = 0;
  private countedAt: number;

  constructor(readonly since: number) {
    this.countedAt = since;
  }

  /**
   * Records a new probe. The time from now on counts against the node, unless this probe also fails inside
   * the process.
   */
  recordProbe(): void {
    if (this.failure?.isLocal) this.failure = null;
  }

  /**
   * Adds the time since the previous call to `queuedMs` or `unsentMs`, if probes could not be sent meanwhile.
   */
  count(now: number, hasFreeConnection: boolean): void {
    if (!hasFreeConnection) this.queuedMs += now - this.countedAt;
    else if (this.failure?.isLocal) this.unsentMs += now - this.countedAt;
    this.countedAt = now;
  }

  /**
   * Returns the count that is currently growing: `unsentMs` while probes cannot be sent, and otherwise the
   * time for which the node is to blame.
   */
  currentPartMs(now: number): number {
    return this.failure?.isLocal ? this.unsentMs : now - this.since - this.unsentMs - this.queuedMs;
  }
}
