/**
 * The client's failover policy: from the cluster table and what is waiting, it decides what is probed,
 * hedged or moved. It is pure, and liveness.ts carries the decisions out.
 *
 * A node that hangs closes no connection. But silence proves nothing, because a request may wait for a slow
 * member, and neither does an answered probe, because an address may be a load balancer. So a silent request
 * stays open and is hedged. It moves if a better node is known, and fails if its address answers no probe.
 */
import { lostError, MovedError, type RlogError, UnreachableError } from '../errors';
import { type Cluster, DOUBT_MS, PROBE_MS_MAX, type Search, USUAL_TIMES } from './cluster';
import { PROMPT_MS, type ProbeOrder } from './prober';

/** A request whose answer, or its next bytes, are awaited. */
export interface Waiting {
  readonly base: string;
  /** When it was sent, or last got bytes. */
  readonly since: number;
  /** The other nodes that could serve it; null: none. */
  readonly needs: 'master' | 'any' | null;
  /** After `patienceMs` of silence: send a copy, or resume behind the last item. Null: neither. */
  readonly remedy: 'hedge' | 'resume' | null;
  readonly patienceMs: number;
  /** The copies so far, and the time that each needs to arrive. */
  readonly copies?: { readonly count: number; readonly lastAt: number; readonly uploadMs: number };
}

/** A read that waits for a node of infinite rank, until `endsAt`. */
export interface Seeking extends Search {
  endsAt(): number;
}

export interface Decision {
  readonly probes?: readonly ProbeOrder[];
  /** The address for a new copy; null: a copy at the request's own address is withdrawn. */
  readonly hedge?: string | null | undefined;
  /** Ends the wait: a request's with an error, a search's with null. */
  readonly end?: RlogError | null;
  /** When to decide again, at the latest. */
  readonly nextAt?: number;
}

/** Between probes that are not urgent. */
const CALM_MS = 1_000;
/** Longer than a failover takes, and than the keep-alive interval of an idle tail. */
export const SILENT_MS: number = CALM_MS + PROBE_MS_MAX;
const BACKOFF_MS_MAX = 15_000;

/** One decision for each of `waiting`. @param connectionsMax to one host; probes and copies need free ones */
export function decide(
  cluster: Cluster,
  waiting: readonly (Waiting | Seeking)[],
  { now, connectionsMax }: { readonly now: number; readonly connectionsMax: number },
): Decision[] {
  // Appends are resent only once all of their requests have ended, so later ones move with the first.
  const formerMasters = new Map<string, MovedError>();
  return waiting.map((each) => {
    if ('among' in each) return seek(cluster, each, now);
    const { base, since, needs, remedy, patienceMs } = each;
    const move = needs === 'master' ? formerMasters.get(base) : undefined;
    if (move !== undefined) return { end: move };
    const probeMs = Math.min(Math.max(needs === 'master' ? PROMPT_MS : patienceMs, cluster.doubtMs), CALM_MS);
    const overdueAt = since + (remedy === 'resume' ? patienceMs : probeMs);
    if (now < overdueAt) return { nextAt: overdueAt };
    if (remedy === 'resume') return { end: new MovedError(`${base} has stopped sending`) };
    const isSilent = now - since >= SILENT_MS && cluster.silentMs(base, now) >= PROBE_MS_MAX;
    if (isSilent && waiting.length < connectionsMax)
      return { end: lostError(base, new Error(`it has not answered a probe for ${PROBE_MS_MAX} ms`)) };
    const end = moveOf(cluster, each, now);
    if (needs === 'master' && end instanceof MovedError) formerMasters.set(base, end);
    if (end !== null) return { end };
    const hedge = remedy === 'hedge' && 2 * waiting.length < connectionsMax ? hedgeOf(cluster, each, now) : undefined;
    return { probes: probesOf(cluster, each, now), nextAt: now + DOUBT_MS / 2, hedge };
  });
}

function seek(cluster: Cluster, search: Seeking, now: number): Decision {
  const { among, since } = search;
  const endsAt = search.endsAt();
  if (now >= endsAt || among.some((url) => cluster.rankOf(url, search, now) === Number.POSITIVE_INFINITY))
    return { end: null };
  const everyMs = Math.min(2 + (now - since) / 2, cluster.doubtMs);
  const probes = among.map((url): ProbeOrder => ({ url, subject: 'positions', since, everyMs }));
  return { probes, nextAt: Math.min(endsAt, now + 2 * everyMs) };
}

/** Since when the node has been silent, or stale; null: the request has no reason to leave it. */
function doubtedSince(cluster: Cluster, { base, since, needs }: Waiting, now: number): number | null {
  const silentMs = cluster.silentMs(base, now);
  if (needs === 'master' && silentMs >= cluster.doubtMs) return Math.max(since, now - silentMs);
  return isUnfit(cluster.stateOf(base, 'life', since)?.stale, needs) ? since : null;
}

/** A lagging node still forwards. */
function isUnfit(stale: string | null | undefined, needs: Waiting['needs']): boolean {
  return typeof stale === 'string' && (needs === 'any' || stale !== 'lagging');
}

/** The slower the answers, the rarer the probes. At a fixed rate, they would sustain an overload. */
function probesOf(cluster: Cluster, request: Waiting, now: number): ProbeOrder[] {
  const { base, since, needs } = request;
  const doubted = doubtedSince(cluster, request, now);
  const ownMs = needs === 'master' ? PROMPT_MS : CALM_MS;
  const othersMs = needs === 'master' && now - (doubted ?? 0) < SILENT_MS ? DOUBT_MS : ownMs;
  return (doubted === null ? [base] : [base, ...cluster.besides(base)]).map((url) => {
    const leastMs = Math.max(USUAL_TIMES * cluster.delayOf(url), cluster.delayOf(base) / 2);
    // A balancer may have given the probe to a frozen node.
    const repeatMs = url === base ? Math.max(PROMPT_MS, cluster.delayOf(base)) : PROBE_MS_MAX;
    return { url, subject: 'life', since, everyMs: Math.max(url === base ? ownMs : othersMs, leastMs), repeatMs };
  });
}

function moveOf(cluster: Cluster, request: Waiting, now: number): RlogError | null {
  const { base, since, needs } = request;
  const doubted = doubtedSince(cluster, request, now);
  if (doubted === null) return null;
  const own = cluster.stateOf(base, 'life');
  const better = cluster.besides(base).find((url) => {
    const other = cluster.stateOf(url, 'life', Math.max(doubted, now - PROBE_MS_MAX));
    if (needs === null || other?.stale !== null || other.role === null) return false;
    // An epoch has one master, so this is another address of the node, or the master to which it forwards.
    const isSame = own?.epoch === other.epoch && own.stale !== 'no-quorum';
    return needs === 'any' || (other.role === 'master' && !isSame);
  });
  if (better !== undefined) return new MovedError(`${base} has not answered, and ${better} is current`, better);
  if (now - since < CALM_MS || !cluster.isReplaced(base, since)) return null;
  const cause = `${base} is cut off, and another master was elected`;
  return needs === null ? new UnreachableError(cause, 'unknown') : new MovedError(cause);
}

/** Copies go to the addresses in turn. Those for the master stay with it while it answers. */
function hedgeOf(cluster: Cluster, request: Waiting, now: number): Decision['hedge'] {
  const { base, since, needs, patienceMs, copies } = request;
  const { count = 0, lastAt = since, uploadMs = 0 } = copies ?? {};
  const sentAt = Math.max(since, lastAt);
  // A balancer may keep a stale node for long, and only a copy after that reaches another.
  const maxMs = isUnfit(cluster.stateOf(base, 'stale', since)?.stale, needs) ? PROBE_MS_MAX : BACKOFF_MS_MAX;
  const backoffMs = Math.min(Math.max(patienceMs, cluster.doubtMs) * 2 ** Math.max(0, count - 1), maxMs);
  const isOutdated = needs === 'master' && cluster.electedAt > sentAt;
  // Copies may have taken the last connections of a bounded pool, which the probes need.
  const otherwise = Math.min(cluster.silentMs(base, now), now - sentAt) >= CALM_MS ? null : undefined;
  if (now < sentAt + uploadMs + (isOutdated ? 0 : backoffMs)) return otherwise;
  const answers = cluster.silentMs(base, now) < cluster.doubtMs;
  const mayLead = answers && (cluster.stateOf(base, 'life')?.role ?? 'master') === 'master';
  const others = needs === 'any' || (needs === 'master' && !mayLead) ? cluster.besides(base) : [];
  // A silent address gets one copy, for its new connection. More would only add to an overload.
  const targets = answers || count === 0 ? [...others, base] : others;
  return targets[count % targets.length] ?? otherwise;
}
