/**
 * Ends the requests that wait at a node which will not answer them, so that they are sent elsewhere. A
 * node that hangs or loses power closes no connection. Waiting alone proves nothing, since an append may
 * wait for a slow member, so the node is probed. The others are probed only while it is in doubt.
 * An address may be many nodes, so a long silence also starts a roll call.
 */
import { lostError, type RlogError, UnreachableError } from '../errors';
import { type Cluster, currentNode, DOUBT_MS } from './cluster';
import { PROBE_MS_MAX, type Prober } from './prober';
import { lostAmong, NAMES_MAX, type Named, ROLL_CALL_AFTER_MS, type SendRollCall } from './roll-call';

/** What a request may move to: a new `master`, or from a stale node to a `current` one. */
export type Mobility = 'master' | 'current' | null;

/** Before and between the probes of the node. Most requests are answered sooner, and cost no probe. */
const OWN_MS = { master: 300, other: 1_000 };
/** Between the probes of the other nodes: `early` for as long as a failover takes. */
const OTHERS_MS = { early: 50, earlyFor: 3_000, late: 500 };
/** A browser has six connections to a host. If requests hold them all, a probe's silence says nothing. */
const PROBED_MAX = typeof setImmediate === 'function' ? Number.POSITIVE_INFINITY : 5;

/** Bytes per millisecond. A proxy may hold a request back until all of it has arrived. */
const UPLOAD_RATE = 100;
/** Losses are forgotten once no request has been slow for so long. */
const LOSSES_MS = 10_000;

/** What a roll call needs to know of a request. An empty name: it has none. */
export interface Sent {
  readonly name: string;
  readonly bytes: number;
}

interface Request extends Named {
  /** Infinite during a roll call. Negative: a roll call has found it lost. */
  rollCallAt: number;
  readonly since: number;
  readonly mobility: Mobility;
  readonly onLost: (error: RlogError) => void;
}

export class Liveness {
  private readonly nodes = new Map<string, WatchedNode>();
  /** Recent roll calls that have ended a request. If every attempt seems lost, the way is just slow. */
  private losses = { count: 0, at: 0 };
  private slowAt = 0;
  private unanswered: { readonly base: string; readonly at: number } | null = null;

  constructor(
    private readonly cluster: Cluster,
    private readonly prober: Prober,
    private readonly senderFor: (base: string) => SendRollCall,
  ) {}

  /**
   * A caller has stopped waiting for the node. Its silence counts against it, unless it may have been waiting
   * itself and still answers a probe.
   * @param isOverdue the node had no reason to take so long
   */
  recordUnanswered(base: string, isOverdue: boolean): void {
    const { cluster, prober } = this;
    const since = performance.now();
    if (isOverdue || cluster.silentMs(base, since) >= DOUBT_MS) return cluster.recordFailure(base);
    const { unanswered: last } = this;
    this.unanswered = { base, at: since };
    // One short wait costs no probe.
    if (last?.base !== base || cluster.stateOf(base, 'life', last.at) !== undefined) return;
    void prober.until((now) => {
      if (cluster.stateOf(base, 'life', since) !== undefined) return null;
      prober.ask(base, 'life', { since, everyMs: OWN_MS.master });
      if (now - since < OWN_MS.master) return DOUBT_MS;
      cluster.recordFailure(base);
      return null;
    });
  }

  /** Calls `onLost` at most once. @returns a function that ends the watch */
  watch(base: string, onLost: Request['onLost'], mobility: Mobility, { name, bytes }: Sent): () => void {
    const node = this.nodes.get(base) ?? new WatchedNode(base, this.cluster, this.prober, this.senderFor);
    const since = performance.now();
    const backoff = (): number => 2 ** Math.max(0, this.losses.count - 2);
    if (since - this.slowAt > LOSSES_MS * backoff()) this.losses.count = 0;
    const patienceMs = (ROLL_CALL_AFTER_MS + bytes / UPLOAD_RATE) * backoff();
    const request = { since, mobility, onLost, name, isMobile: mobility !== null, rollCallAt: since + patienceMs };
    this.nodes.set(base, node);
    node.requests.add(request);
    return () => {
      const [now, isLost] = [performance.now(), !node.requests.delete(request) && request.rollCallAt < 0];
      if (isLost || now - since > ROLL_CALL_AFTER_MS) this.slowAt = now;
      if (isLost && since >= this.losses.at) this.losses = { count: this.losses.count + 1, at: now };
      if (node.requests.size === 0 && this.nodes.get(base) === node && this.nodes.delete(base)) node.stop();
    };
  }
}

class WatchedNode {
  readonly requests = new Set<Request>();
  private readonly since = performance.now();
  private readonly timer = setTimeout(() => this.start(), OWN_MS.master);
  private stopped: AbortController | null = null;
  /** Since when the node has not shown that it is the master; null: it has. */
  private doubtSince: number | null = null;
  /** When another master was found. */
  private foundAt: number | null = null;

  constructor(
    private readonly base: string,
    private readonly cluster: Cluster,
    private readonly prober: Prober,
    private readonly senderFor: (base: string) => SendRollCall,
  ) {}

  stop(): void {
    clearTimeout(this.timer);
    this.stopped?.abort();
  }

  private start(): void {
    this.stopped = new AbortController();
    void this.prober.until((now) => this.look(now), this.stopped.signal);
  }

  private look(now: number): number {
    const { base, cluster, since } = this;
    const requests = [...this.requests];
    const forMaster = cluster.urls.some((url) => url !== base) ? requests.filter(moves('master')) : [];
    const everyMs = forMaster.length > 0 ? OWN_MS.master : OWN_MS.other;
    if (forMaster.length === 0 && now < since + everyMs) return Math.min(OWN_MS.master, since + everyMs - now);
    this.prober.ask(base, 'life', { since, everyMs });
    const older = (ms: number): Request[] => requests.filter((request) => now - request.since >= ms);
    const silence = `it has not answered a probe for ${PROBE_MS_MAX} ms`;
    if (cluster.silentMs(base, now) >= PROBE_MS_MAX && requests.length <= PROBED_MAX) {
      // The probe may be abandoned with the last request, just before it would fail.
      cluster.record(base, null, now - PROBE_MS_MAX);
      this.end(older(PROBE_MS_MAX), lostError(base, new Error(silence)));
    }
    if (cluster.isReplaced(base, since)) this.move(older(OWN_MS.other), 'is cut off, and another master was elected');
    this.callRoll(now);
    this.leaveIfStale(now, requests.filter(moves('current')));
    if (forMaster.length > 0) this.findMaster(now, forMaster);
    return forMaster.length > 0 ? DOUBT_MS / 2 : 2 * DOUBT_MS;
  }

  /** Those that are due soon take part, so that steady traffic does not start one roll call after another. */
  private callRoll(now: number): void {
    const dueBy = (time: number) =>
      [...this.requests].filter(({ name, rollCallAt }) => name !== '' && rollCallAt <= time);
    if (this.stopped === null || dueBy(now).length === 0) return;
    const due = dueBy(now + OWN_MS.other).slice(0, NAMES_MAX);
    for (const request of due) request.rollCallAt = Number.POSITIVE_INFINITY;
    void lostAmong(due, this.senderFor(this.base), this.stopped.signal).then((lost) => {
      for (const request of due) request.rollCallAt = lost.includes(request) ? -1 : now + ROLL_CALL_AFTER_MS;
      this.move(lost, 'has no current node that works on the request');
    });
  }

  private leaveIfStale(now: number, reads: readonly Request[]): void {
    const { base, cluster, since } = this;
    const stale = cluster.stateOf(base, 'life', since)?.stale;
    // `isReplaced` needs the others' answers too.
    if (!stale || (reads.length === 0 && stale !== 'no-quorum')) return;
    this.askOthers(reads.length > 0 ? 'positions' : 'life', OWN_MS.other);
    const current = cluster.pick(currentNode(cluster, { base, stale }, Math.max(since, now - PROBE_MS_MAX)), now);
    if (current === null || reads.length === 0) return;
    cluster.prefer(current);
    this.move(reads, `is stale (${stale}), and ${current} is not`);
  }

  private findMaster(now: number, requests: readonly Request[]): void {
    const { base, cluster, since } = this;
    const isUnasked = cluster.stateOf(base, 'life', since) === undefined && cluster.silentMs(base, now) < DOUBT_MS;
    const doubtSince = isUnasked || cluster.leadership(base, now, since) === 2 ? null : (this.doubtSince ?? now);
    const master = doubtSince !== null && cluster.urls.find((url) => cluster.leadership(url, now, doubtSince) === 2);
    this.doubtSince = doubtSince;
    this.foundAt = master ? (this.foundAt ?? now) : null;
    if (doubtSince === null) return;
    const { early, earlyFor, late } = OTHERS_MS;
    if (this.foundAt === null) this.askOthers('life', now - doubtSince < earlyFor ? early : late);
    // Two addresses may lead to one node, whose other answer is then on its way.
    else if (now - this.foundAt >= DOUBT_MS / 2) this.move(requests, `has not answered, and ${master} is the master`);
  }

  private askOthers(subject: 'life' | 'positions', everyMs: number): void {
    const { base, since } = this;
    for (const url of this.cluster.urls) if (url !== base) this.prober.ask(url, subject, { since, everyMs });
  }

  private move(requests: readonly Request[], cause: string): void {
    this.end(requests, new UnreachableError(`${this.base} ${cause}`, 'unknown'));
  }

  private end(requests: readonly Request[], error: RlogError): void {
    for (const request of requests) if (this.requests.delete(request)) request.onLost(error);
  }
}

function moves(to: Mobility): (request: Request) => boolean {
  return ({ mobility }) => mobility === to;
}
