/**
 * The time since an address left its first probe unanswered. The node is to blame only for the part in which the
 * client could ask it. The part in which probes failed in this process is counted apart. A call fails when either
 * part has spent its budget, so a mix of both delays the error by at most another `retryMs`.
 */
import type { NetworkFailure } from './network-failure';

export class Silence {
  /** Why the last probe that has ended got no answer. Null means that it timed out, or that none has ended. */
  failure: NetworkFailure | null = null;
  private unsentMs = 0;
  /** For so long, requests held all connections of a browser, and the probes were queued behind them. */
  private queuedMs = 0;
  private countedAt: number;

  constructor(readonly since: number) {
    this.countedAt = since;
  }

  /** The next probe may leave, even if the last one could not. */
  recordProbe(): void {
    if (this.failure?.isLocal) this.failure = null;
  }

  /** Attributes the time since the last call. */
  count(now: number, hasFreeConnection: boolean): void {
    if (!hasFreeConnection) this.queuedMs += now - this.countedAt;
    else if (this.failure?.isLocal) this.unsentMs += now - this.countedAt;
    this.countedAt = now;
  }

  /** Returns the part that goes on now: the time without a probe if the last one failed locally, else the node's. */
  currentPartMs(now: number): number {
    return this.failure?.isLocal ? this.unsentMs : now - this.since - this.unsentMs - this.queuedMs;
  }
}
