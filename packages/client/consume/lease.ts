/**
 * Claims and renews the lease by which standbys know that the active instance of a consumer is alive.
 *
 * The master keeps leases in memory, so neither the holder nor a standby writes to the log for them. A lease
 * is only advisory: an instance that has lost it continues until it is fenced (see checkpoint.ts).
 */
import { randomName } from '../append/appender';
import { RlogError } from '../errors';
import type { Nodes } from '../transport/nodes';
import { pause } from '../transport/retries';

/**
 * The holder renews its lease at this interval. A lease lasts 3.5 s, so it survives two missed renewals. The
 * interval is also the timeout of `take`.
 */
const RENEW_INTERVAL_MS = 1_000;
/**
 * A standby claims the lease at this interval. A lease lasts 3.5 s, so a standby gets it within 4 s of the
 * holder's death. The interval is also the timeout of the request that releases a lease.
 */
export const CLAIM_INTERVAL_MS = 500;

export class Lease {
  private readonly holder = randomName();
  private readonly path: string;

  constructor(
    private readonly nodes: Nodes,
    name: string,
  ) {
    this.path = `/leases/${encodeURIComponent(name)}`;
  }

  /**
   * Asks for the lease, and resolves with true if it is granted because no other instance holds it.
   *
   * A new master denies a `claim` at first, so that a holder from before the failover can renew its lease.
   * @param hasNeverRun whether the consumer has never run. No such holder exists then, so the request uses
   * the mode `renew`, which avoids that delay.
   * @throws RlogError
   */
  claim(hasNeverRun: boolean, signal: AbortSignal): Promise<boolean> {
    return this.ask(hasNeverRun ? 'renew' : 'claim', signal);
  }

  /**
   * Takes the lease from any holder. A failed request is ignored, because a consumer works without the lease.
   */
  async take(signal: AbortSignal): Promise<void> {
    await this.ask('take', signal, RENEW_INTERVAL_MS).catch(ignoreRlogError);
  }

  /** Renews the lease until the signal aborts, and then releases it. Failed requests are ignored. */
  async keep(signal: AbortSignal): Promise<void> {
    let waitMs = RENEW_INTERVAL_MS;
    for (await pause(waitMs, signal); !signal.aborted; await pause(waitMs, signal)) {
      const beganAt = performance.now();
      await this.ask('renew', signal).catch(ignoreRlogError);
      waitMs = Math.max(0, beganAt + RENEW_INTERVAL_MS - performance.now());
    }
    const spec = { method: 'DELETE', path: this.path, query: { holder: this.holder }, isForMaster: true } as const;
    await this.nodes.json({ ...spec, isIdempotent: true }, { timeoutMs: CLAIM_INTERVAL_MS }).catch(ignoreRlogError);
  }

  private async ask(mode: 'claim' | 'renew' | 'take', signal: AbortSignal, timeoutMs?: number): Promise<boolean> {
    const body = JSON.stringify({ holder: this.holder, mode });
    const headers = { 'Content-Type': 'application/json' };
    const spec = { method: 'PUT', path: this.path, headers, body, isForMaster: true } as const;
    return (await this.nodes.json<{ readonly granted: boolean }>(spec, { signal, timeoutMs })).granted;
  }
}

function ignoreRlogError(error: unknown): void {
  if (!(error instanceof RlogError)) throw error;
}
