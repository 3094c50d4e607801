/**
 * Watches a client's waiting requests and its *searches* for the best node for a read, and carries out what
 * failover.ts decides for them. The policy runs on one shared timer, and again whenever one of its probes
 * ends.
 *
 * A frozen node closes no connection, so a request to it just stays silent. The policy may then probe
 * addresses, send a *copy* of the request (a hedge), or end the request's attempt with an error. A
 * `MovedError` *moves* the request: its next attempt starts at once, usually at a better node. `Cluster`
 * holds what the client knows about each address. nodes.ts defines further terms.
 *
 * While nothing waits, no timer runs and the probes are aborted, so an idle client lets its process exit.
 * Only `probeBypassedMaster` may delay the exit, by up to `PROBE_MS_MAX`.
 */
import { MovedError, type RlogError } from '../errors';
import { builtin } from './builtin';
import type { Clock, Timer } from './clock';
import type { Cluster } from './cluster';
import { decide, type RunningSearch } from './failover';
import { PROMPT_RESPONSE_MS_MAX, type Prober } from './prober';
import { ROUTINE_PROBE_INTERVAL_MS, type Waiting } from './waiting';

/**
 * Whether the client runs outside a browser. The test looks for Node's modules, because a polyfill can give a
 * web page Node's globals.
 */
const IS_SERVER = builtin('timers') !== undefined || 'EdgeRuntime' in globalThis;
/**
 * A browser opens at most six connections to a host. If requests hold them all, a probe's silence means
 * nothing.
 */
const CONNECTIONS_MAX = IS_SERVER ? Number.POSITIVE_INFINITY : 6;

/**
 * A request or a search, with the functions that carry out a `Decision` about it. Only a request has
 * `baseUrl`, its address, and `needs`, the kind of node that can serve it. `end` gets an error for a request,
 * and null for a search.
 */
type Watched = (Waiting | RunningSearch) & {
  end(error: RlogError | null): void;
  sendCopy?(baseUrl: string): void;
  withdrawCopy?(): void;
};

export class Liveness {
  private readonly watched = new Set<Watched>();
  private timer: Timer | undefined;

  constructor(
    private readonly cluster: Cluster,
    private readonly prober: Prober,
    private readonly clock: Clock,
  ) {}

  /**
   * Starts to watch a request or a search, whose `end` is then called at most once.
   * @returns a function that ends the watch
   */
  watch(watched: Watched): () => void {
    // The delays are the estimated response times of the addresses. They are forgotten if none has been
    // measured for a while.
    this.cluster.expireDelays(watched.since);
    if (this.watched.add(watched).size === 1) this.schedule(PROMPT_RESPONSE_MS_MAX);
    // An address at which a caller has given up is probed at once. Otherwise, callers whose deadlines are
    // shorter than the tolerated silence would never cause a probe, and never leave a frozen node.
    if ('baseUrl' in watched && this.cluster.owesAnswer(watched.baseUrl))
      this.prober.ask({ url: watched.baseUrl, subject: 'life', since: watched.since, everyMs: PROMPT_RESPONSE_MS_MAX });
    if ('needs' in watched && watched.needs === 'master') this.probeBypassedMaster(watched.since);
    return () => this.forget(watched);
  }

  /**
   * Runs a search until it ends or the signal aborts. Resolves with the best address, or with null if none
   * qualifies.
   */
  async seek(search: RunningSearch, signal: AbortSignal | undefined): Promise<string | null> {
    await new Promise<void>((resolve) => {
      const end = (): void => {
        unwatch();
        signal?.removeEventListener('abort', end);
        resolve();
      };
      const unwatch = this.watch({ ...search, end });
      signal?.addEventListener('abort', end);
      if (signal?.aborted) end();
      else this.applyPolicy();
    });
    return this.cluster.pick(search, this.clock.now());
  }

  /**
   * Probes the master while the client, having failed to reach it, sends requests through a secondary. Once
   * the master answers, later calls go to it directly again, so no call has to test that path itself.
   *
   * The probe needs a new connection and usually takes longer than the forwarded call, so it may outlive that
   * call.
   */
  private probeBypassedMaster(now: number): void {
    const url = this.cluster.bypassedMaster;
    if (url !== null && this.cluster.unprobedMs(url, now) >= ROUTINE_PROBE_INTERVAL_MS)
      this.prober.ask({ url, subject: 'life', since: now, everyMs: ROUTINE_PROBE_INTERVAL_MS, outlivesCalls: true });
  }

  private forget(watched: Watched): void {
    if (!this.watched.delete(watched) || this.watched.size > 0) return;
    this.clock.clearTimer(this.timer);
    this.prober.abandon();
  }

  private schedule(ms: number): void {
    this.clock.clearTimer(this.timer);
    this.timer = this.clock.setTimer(this.applyPolicy, ms);
  }

  /** Carries out one decision for everything that is watched, and schedules the next round. */
  private readonly applyPolicy = (): void => {
    const all = [...this.watched];
    const now = this.clock.now();
    // The second argument says whether a connection is free for probes. Time without a free connection does
    // not count as an address's silence.
    this.cluster.countSilences(now, all.length < CONNECTIONS_MAX);
    const decisions = decide(this.cluster, all, { now, connectionsMax: CONNECTIONS_MAX });
    let waitMs = PROMPT_RESPONSE_MS_MAX;
    for (const [at, watched] of all.entries()) {
      const { copyTo, isBlindCopy, withdrawsCopy, probes = [], end, nextAt = now + waitMs } = decisions[at] ?? {};
      if (copyTo !== undefined) watched.sendCopy?.(copyTo);
      if (withdrawsCopy) watched.withdrawCopy?.();
      // A *blind* copy is sent although no probe has shown that it would be served sooner. The policy spaces
      // out such copies by the time of the last one.
      if (isBlindCopy) this.cluster.blindCopyAt = now;
      for (const probe of probes) this.prober.ask(probe, this.applyPolicy);
      waitMs = Math.min(waitMs, nextAt - now);
      if (end === undefined) continue;
      if (end instanceof MovedError && end.to !== null) this.cluster.prefer(end.to);
      watched.end(end);
      this.forget(watched);
    }
    if (this.watched.size > 0) this.schedule(waitMs);
  };
}
