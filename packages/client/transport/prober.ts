/**
 * Probes nodes on behalf of everything that waits for news of the cluster. Concurrent waits share their
 * probes, and none is in flight while nothing waits, so an idle client lets its process exit.
 */
import { Attempt } from './attempt';
import type { Cluster, Subject } from './cluster';
import { pause } from './retries';

/** Longer than a busy node or a garbage collection takes. */
export const PROBE_MS_MAX = 2_000;

/** Sends a probe whose response feeds the cluster. Rejects without one. */
export type SendProbe = (url: string, subject: Subject, hangUp: Attempt) => Promise<unknown>;

interface Probe {
  readonly sentAt: number;
  readonly hangUp: Attempt;
  /** Infinite while it is in flight. */
  endedAt: number;
}

export class Prober {
  /** The last one for each node and subject. */
  private readonly probes = new Map<string, Probe>();
  private readonly waits = new Set<{ wake: AbortController }>();

  constructor(
    private readonly cluster: Cluster,
    private readonly send: SendProbe,
  ) {}

  /**
   * Calls `look` at once, whenever a probe ends, and after the pause that it returns, in ms. Resolves when
   * it returns null or the signal aborts. `look` asks for the probes that it needs.
   */
  async until(look: (now: number) => number | null, signal?: AbortSignal): Promise<void> {
    const wait = { wake: new AbortController() };
    const wake = (): void => wait.wake.abort();
    this.waits.add(wait);
    signal?.addEventListener('abort', wake);
    try {
      for (; !signal?.aborted; wait.wake = new AbortController()) {
        const pauseMs = look(performance.now());
        if (pauseMs === null) return;
        await pause(Math.max(1, pauseMs), wait.wake.signal);
      }
    } finally {
      signal?.removeEventListener('abort', wake);
      this.waits.delete(wait);
      if (this.waits.size === 0) this.abandon();
    }
  }

  /**
   * Probes a node, unless a probe is in flight, or was sent at `since` or later and ended within
   * `everyMs`.
   */
  ask(url: string, subject: Subject, { since, everyMs }: { readonly since: number; readonly everyMs: number }): void {
    const [key, now] = [`${subject} ${url}`, performance.now()];
    const last = this.probes.get(key);
    if (last !== undefined && (last.endedAt > now || (last.sentAt >= since && now - last.endedAt < everyMs))) return;
    const probe = { sentAt: now, hangUp: new Attempt(), endedAt: Number.POSITIVE_INFINITY };
    this.probes.set(key, probe);
    this.cluster.recordProbe(url, now);
    const timer = setTimeout(() => probe.hangUp.abort(), PROBE_MS_MAX);
    probe.hangUp.signal.addEventListener('abort', () => clearTimeout(timer));
    void this.send(url, subject, probe.hangUp)
      .catch(() => this.probes.get(key) === probe && this.cluster.record(url, null, now))
      .then(() => {
        clearTimeout(timer);
        probe.endedAt = performance.now();
        for (const { wake } of this.waits) wake.abort();
      });
  }

  private abandon(): void {
    for (const { hangUp, endedAt } of this.probes.values()) if (endedAt === Number.POSITIVE_INFINITY) hangUp.abort();
    this.cluster.forgetProbes();
    this.probes.clear();
  }
}
