/**
 * Sends the probes that liveness.ts orders, and records their failures in the cluster table. Many waiting
 * requests order probes of the same address, so the prober skips an order that a recent probe already covers.
 */
import { Attempt } from './attempt';
import type { Clock } from './clock';
import { type Cluster, PROBE_MS_MAX, type Subject } from './cluster';
import { networkFailureOf } from './network-failure';
import type { TransportRequest } from './transport';

/**
 * A response within this time counts as prompt. Most requests are answered sooner, and so cost neither a
 * probe nor a copy. This is also the normal pause between the probes of a request that needs the master.
 */
export const PROMPT_RESPONSE_MS_MAX = 300;

/**
 * The kind of connection that a probe needs. `isFresh` replaces the pooled connections to the host. `isAlone`
 * opens a connection for this probe only, and keeps the pooled connections even with `isFresh`.
 */
export type Connection = Pick<TransportRequest, 'isFresh' | 'isAlone'>;

/** Sends a probe, and records its response in the cluster table. Rejects if no node responds. */
export type SendProbe = (url: string, subject: Subject, attempt: Attempt, connection: Connection) => Promise<unknown>;

/**
 * An order for a probe. It is skipped if the last probe was sent at `since` or later, and ended less than
 * `everyMs` ago. It is also skipped while the last probe is unanswered and younger than `repeatMs`.
 */
export interface ProbeOrder {
  readonly url: string;
  /** `life` asks `/livez` whether a node responds. `positions` asks an empty read for the head and commit. */
  readonly subject: Subject;
  readonly since: number;
  readonly everyMs: number;
  /** The time after which an unanswered probe is repeated. The default is the probe's timeout. */
  readonly repeatMs?: number;
  /** The probe opens a connection of its own, and leaves the pooled connections alone. */
  readonly isAlone?: boolean;
  /** The probe runs to its end, even if no call waits any more. */
  readonly outlivesCalls?: boolean;
}

export class Prober {
  /**
   * The last probe for each subject and address. `endedAt` is the time of its answer or error. It stays null
   * if the probe times out, so such a probe still counts as unanswered.
   */
  private readonly last = new Map<string, { readonly sentAt: number; endedAt: number | null }>();
  private readonly inFlight = new Map<Attempt, { readonly outlivesCalls: boolean }>();

  constructor(
    private readonly cluster: Cluster,
    private readonly send: SendProbe,
    private readonly clock: Clock,
  ) {}

  /**
   * Sends a probe unless a recent probe covers the order. Calls `onEnded` when the probe ends, unless it was
   * abandoned.
   */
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
        // A probe that `abandon` has aborted says nothing about the node.
        if (!this.inFlight.has(attempt)) return;
        // Null records a failed probe. `now` is still the time at which the probe was sent.
        this.cluster.record(url, null, now);
        // The cluster table keeps a `silence` record for the address until a node answers there. The record's
        // `failure` is null after a timeout.
        const silence = this.cluster.silenceAt(url);
        if (silence !== undefined) silence.failure = attempt.signal.aborted ? null : networkFailureOf(error);
        // Raise the address's estimated response time only if the probe has timed out and no later probe was
        // answered. Neither a refused connection nor one lost probe among answered probes is a sign of load.
        if (attempt.signal.aborted && this.cluster.stateOf(url, 'life', now) === null)
          this.cluster.recordDelay(url, this.clock.now());
      })
      .then(() => {
        this.clock.clearTimer(timer);
        if (!attempt.signal.aborted) probe.endedAt = this.clock.now();
        if (this.inFlight.delete(attempt)) onEnded?.();
      });
  }

  /** Aborts the probes when nothing waits any more, except for probes with `outlivesCalls`. */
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
