/** Sends probes. Concurrent waits share them. */
import { Attempt } from './attempt';
import type { Clock } from './clock';
import { type Cluster, PROBE_MS_MAX, type Subject } from './cluster';
import { networkFailureOf } from './network-failure';
import type { TransportRequest } from './transport';

/**
 * A response within this time counts as prompt. Most requests are answered sooner, and so cost neither a
 * probe nor a copy. Probes for a request to the master are also paced by this time.
 */
export const PROMPT_RESPONSE_MS_MAX = 300;

export type Connection = Pick<TransportRequest, 'isFresh' | 'isAlone'>;

/** Sends a probe whose response feeds the cluster. Rejects without one. */
export type SendProbe = (url: string, subject: Subject, attempt: Attempt, connection: Connection) => Promise<unknown>;

/** No probe is needed if one was sent at `since` or later, and ended within `everyMs`. */
export interface ProbeOrder {
  readonly url: string;
  readonly subject: Subject;
  readonly since: number;
  readonly everyMs: number;
  /** After so long, an unanswered probe is repeated. Left out: once it has timed out. */
  readonly repeatMs?: number;
  /** As `TransportRequest.isAlone`. */
  readonly isAlone?: boolean;
  /** The probe runs to its end, even if no call waits any more. */
  readonly outlivesCalls?: boolean;
}

export class Prober {
  /** The last probe for each node and subject. One that has timed out counts as still unanswered. */
  private readonly last = new Map<string, { readonly sentAt: number; endedAt: number | null }>();
  private readonly inFlight = new Map<Attempt, { readonly outlivesCalls: boolean }>();

  constructor(
    private readonly cluster: Cluster,
    private readonly send: SendProbe,
    private readonly clock: Clock,
  ) {}

  ask(
    { url, subject, since, everyMs, repeatMs = PROBE_MS_MAX, isAlone = false, outlivesCalls = false }: ProbeOrder,
    onEnded?: () => void,
  ): void {
    const key = `${subject} ${url}`;
    const now = this.clock.now();
    const { sentAt = Number.NEGATIVE_INFINITY, endedAt = null } = this.last.get(key) ?? {};
    const isStillAwaited = endedAt === null && now - sentAt < repeatMs;
    const hasRecentResult = endedAt !== null && sentAt >= since && now - endedAt < everyMs;
    if (isStillAwaited || hasRecentResult) return;
    const probe = { sentAt: now, endedAt: null as number | null };
    const attempt = new Attempt();
    this.last.set(key, probe);
    this.inFlight.set(attempt, { outlivesCalls });
    // After an unanswered probe, the open connections to the address may all be dead.
    const isFresh = this.cluster.silentMs(url, now) > 0;
    this.cluster.recordProbe(url, now);
    const timer = this.clock.setTimer(() => attempt.abort(), PROBE_MS_MAX);
    attempt.signal.addEventListener('abort', () => this.clock.clearTimer(timer));
    void this.send(url, subject, attempt, { isFresh, isAlone })
      .catch((error: unknown) => {
        if (!this.inFlight.has(attempt)) return;
        this.cluster.record(url, null, now);
        const silence = this.cluster.silenceAt(url);
        if (silence !== undefined) silence.failure = attempt.signal.aborted ? null : networkFailureOf(error);
        // Neither a refused connection nor one lost probe among answered ones is a sign of load.
        if (attempt.signal.aborted && this.cluster.stateOf(url, 'life', now) === null)
          this.cluster.recordDelay(url, this.clock.now());
      })
      .then(() => {
        this.clock.clearTimer(timer);
        if (!attempt.signal.aborted) probe.endedAt = this.clock.now();
        if (this.inFlight.delete(attempt)) onEnded?.();
      });
  }

  abandon(): void {
    if (this.last.size === 0) return;
    for (const [attempt, { outlivesCalls }] of this.inFlight) {
      if (outlivesCalls) continue;
      attempt.abort();
      this.inFlight.delete(attempt);
    }
    this.last.clear();
    this.cluster.forgetProbes(this.clock.now());
  }
}
