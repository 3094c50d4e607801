/** Sends probes. Concurrent waits share them. */
import { Attempt } from './attempt';
import type { Cluster, Subject } from './cluster';

/** Most requests are answered sooner, and cost neither a probe nor a copy. */
export const PROMPT_MS = 300;
/** Longer than a busy node or a garbage collection takes. */
export const PROBE_MS_MAX = 2_000;

/** Sends a probe whose response feeds the cluster. Rejects without one. */
export type SendProbe = (url: string, subject: Subject, hangUp: Attempt) => Promise<unknown>;

/** No probe is needed if one was sent at `since` or later, and ended within `everyMs`. */
export interface ProbeOrder {
  readonly url: string;
  readonly subject: Subject;
  readonly since: number;
  readonly everyMs: number;
}

export class Prober {
  /** The last probe for each node and subject. */
  private readonly last = new Map<string, { readonly sentAt: number; endedAt: number | null }>();
  private readonly inFlight = new Set<Attempt>();

  constructor(
    private readonly cluster: Cluster,
    private readonly send: SendProbe,
  ) {}

  /** An unanswered probe is repeated too, because a balancer may have given it to a frozen node. */
  ask({ url, subject, since, everyMs }: ProbeOrder, onEnded?: () => void): void {
    const [key, now] = [`${subject} ${url}`, performance.now()];
    const { sentAt = Number.NEGATIVE_INFINITY, endedAt = null } = this.last.get(key) ?? {};
    if (endedAt === null ? now - sentAt < PROMPT_MS : sentAt >= since && now - endedAt < everyMs) return;
    const [probe, hangUp] = [{ sentAt: now, endedAt: null as number | null }, new Attempt()];
    this.last.set(key, probe);
    this.inFlight.add(hangUp);
    this.cluster.recordProbe(url, now);
    const timer = setTimeout(() => hangUp.abort(), PROBE_MS_MAX);
    hangUp.signal.addEventListener('abort', () => clearTimeout(timer));
    void this.send(url, subject, hangUp)
      .catch(() => this.inFlight.has(hangUp) && this.cluster.record(url, null, now))
      .then(() => {
        clearTimeout(timer);
        probe.endedAt = performance.now();
        if (this.inFlight.delete(hangUp)) onEnded?.();
      });
  }

  abandon(): void {
    if (this.last.size === 0) return;
    for (const hangUp of this.inFlight) hangUp.abort();
    this.inFlight.clear();
    this.last.clear();
    this.cluster.forgetProbes();
  }
}
