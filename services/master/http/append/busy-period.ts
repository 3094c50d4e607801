/**
 * Marks the master as busy while it handles large requests. Its announcements then tell the other nodes to
 * extend a short election timeout.
 *
 * The master parses a large body in slices, but it cannot divide a garbage collection or the parsing of one
 * JSON text. Either can outlast a short timeout, and would then cause an election.
 */
import type { MasterPort } from '#master/ports';

/**
 * The longest time for which the master stays busy after a request has finished. The replication of the
 * request and the collection of its garbage go on after the response. So the master stays busy for as long
 * again as the request took, up to this limit.
 */
const LINGER_MS_MAX = 1_000;

export class BusyPeriod {
  /** For each large request in progress, the time at which it turned out to be large. */
  private readonly since = new Map<object, number>();
  /** The number of large requests that keep the master busy, including those that have just finished. */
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
