/**
 * Marks the master as busy while it has large requests, so that a short election timeout is suspended. Slicing
 * cannot divide a garbage collection or the parsing of one JSON text, and either can outlast such a timeout.
 */
import type { MasterPort } from '#master/ports';

/** Replication and garbage outlive a request, so it counts for as long again, up to this. */
const LINGER_MS_MAX = 1_000;

export class BusyPeriod {
  /** When each request in progress turned out to be large. */
  private readonly since = new Map<object, number>();
  /** Those requests, and the ones that linger. */
  private count = 0;

  constructor(private readonly master: Pick<MasterPort, 'setBusy'>) {}

  enter(request: object): void {
    this.since.set(request, performance.now());
    if (++this.count === 1) this.master.setBusy(true);
  }

  /** Does nothing for a request that has not entered. */
  leave(request: object): void {
    const since = this.since.get(request);
    if (since === undefined) return;
    this.since.delete(request);
    const end = (): void => {
      if (--this.count === 0) this.master.setBusy(false);
    };
    setTimeout(end, Math.min(performance.now() - since, LINGER_MS_MAX)).unref();
  }
}
