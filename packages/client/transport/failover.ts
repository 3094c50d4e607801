/**
 * The client's failover policy: from the cluster table and what is waiting, it decides what is probed,
 * hedged or moved. It is pure, and liveness.ts carries the decisions out.
 *
 * A node that hangs closes no connection. But silence proves nothing, because a request may wait for a slow
 * member, and neither does an answered probe, because an address may be a load balancer. So a silent request
 * stays open. It moves if a better node is known, and fails once the silence of its address has spent its call's
 * retry budget. Its probes are paced by probe-pace.ts, and its copies need evidence (evidence.ts).
 */
import { MovedError, type RlogError, SilenceError, UnreachableError } from '../errors';
import { type Cluster, PROBE_MS_MAX, type Search, SUSPECT_AFTER_MS_MIN } from './cluster';
import { lastSentAt, requestToGuessFor, serving, targetsOf } from './evidence';
import { probesOf, type Times } from './probe-pace';
import { PROMPT_RESPONSE_MS_MAX, type ProbeOrder } from './prober';
import {
  failsAt,
  isUnfit,
  ROUTINE_PROBE_INTERVAL_MS,
  silentSinceOf,
  suspectedSince,
  UNRESPONSIVE_AFTER_MS,
  type Waiting,
} from './waiting';

/** A read that waits for a node of infinite rank, until `endsAt`. */
export interface Seeking extends Search {
  endsAt(): number;
}

export interface Decision {
  readonly probes?: readonly ProbeOrder[];
  /** The address for a new copy; null: a copy at the request's own address is withdrawn. */
  readonly hedge?: string | null | undefined;
  /** That copy has no evidence. */
  readonly isGuess?: boolean;
  /** Ends the wait: a request's with an error, a search's with null. */
  readonly end?: RlogError | null;
  /** When to decide again, at the latest. */
  readonly nextAt?: number;
}

const BACKOFF_MS_MAX = 15_000;

/** One decision for each of `waiting`. @param connectionsMax to one host; probes and copies need free ones */
export function decide(
  cluster: Cluster,
  waiting: readonly (Waiting | Seeking)[],
  { now, connectionsMax }: { readonly now: number; readonly connectionsMax: number },
): Decision[] {
  // Appends are resent only once all of their requests have ended, so later ones move with the first.
  const formerMasters = new Map<string, MovedError>();
  const forMaster = waiting.filter((each): each is Waiting => 'needs' in each && each.needs === 'master');
  const times: Times = {
    now,
    masterAwaitedAt: forMaster.reduce((oldest, { since }) => Math.min(oldest, since), now),
    newestAt: waiting.reduce((newest, { since }) => Math.max(newest, since), 0),
  };
  const guessed = requestToGuessFor(cluster, forMaster, now);
  return waiting.map((each) => {
    if ('among' in each) return seek(cluster, each, now);
    const { baseUrl, since, needs, remedy, silenceMsMax } = each;
    const move = needs === 'master' ? formerMasters.get(baseUrl) : undefined;
    if (move !== undefined) return { end: move };
    const probeMs = Math.min(
      Math.max(needs === 'master' ? PROMPT_RESPONSE_MS_MAX : silenceMsMax, cluster.suspectAfterMs),
      ROUTINE_PROBE_INTERVAL_MS,
    );
    const overdueAt = since + (remedy === 'resume' ? silenceMsMax : probeMs);
    if (now < overdueAt) return { nextAt: overdueAt };
    if (remedy === 'resume' && serving(cluster, each, 'any', now).length > 0)
      return { end: new MovedError(`${baseUrl} has stopped sending`) };
    const end = moveOf(cluster, each, now) ?? (waiting.length < connectionsMax ? silenceOf(cluster, each, now) : null);
    if (needs === 'master' && end instanceof MovedError) formerMasters.set(baseUrl, end);
    if (end !== null) return { end };
    const mayCopy = remedy === 'hedge' && 2 * waiting.length < connectionsMax;
    const copy = mayCopy ? hedgeOf(cluster, each, { now, mayGuess: each === guessed }) : {};
    return { probes: probesOf(cluster, each, times), nextAt: now + SUSPECT_AFTER_MS_MIN / 2, ...copy };
  });
}

function seek(cluster: Cluster, search: Seeking, now: number): Decision {
  const { among, since } = search;
  const endsAt = search.endsAt();
  if (now >= endsAt || among.some((url) => cluster.rankOf(url, search, now) === Number.POSITIVE_INFINITY))
    return { end: null };
  const everyMs = Math.min(2 + (now - since) / 2, cluster.suspectAfterMs);
  const probes = among.map((url): ProbeOrder => ({ url, subject: 'positions', since, everyMs }));
  return { probes, nextAt: Math.min(endsAt, now + 2 * everyMs) };
}

/** To end the request earlier would only send it to the same node again. But any node has an answer to a read. */
function silenceOf(cluster: Cluster, request: Waiting, now: number): RlogError | null {
  const { baseUrl, needs, attempt } = request;
  const silentSince = silentSinceOf(cluster, request, now);
  const mayLeave = needs === 'any' && now - silentSince >= UNRESPONSIVE_AFTER_MS * 2 ** attempt.moves;
  const other = mayLeave
    ? cluster.besides(baseUrl).find((url) => cluster.stateOf(url, 'life', silentSince))
    : undefined;
  if (other !== undefined) return new MovedError(`${baseUrl} is silent, and ${other} answers`, other);
  if (now < failsAt(cluster, request, now)) return null;
  return new SilenceError(baseUrl, silentSince, now - silentSince, cluster.silenceAt(baseUrl)?.failure ?? null);
}

function moveOf(cluster: Cluster, request: Waiting, now: number): RlogError | null {
  const { baseUrl, since, needs } = request;
  const suspectedAt = suspectedSince(cluster, request, now);
  if (suspectedAt === null) return null;
  const own = cluster.stateOf(baseUrl, 'life');
  const better = cluster.besides(baseUrl).find((url) => {
    const other = cluster.stateOf(url, 'life', Math.max(suspectedAt, now - PROBE_MS_MAX));
    if (needs === null || other?.stale !== null || other.role === null) return false;
    // An epoch has one master, so this is another address of the node, or the master to which it forwards.
    const isSame = own?.epoch === other.epoch && own.stale !== 'no-quorum';
    return needs === 'any' || (other.role === 'master' && !isSame);
  });
  if (better !== undefined) return new MovedError(`${baseUrl} has not answered, and ${better} is current`, better);
  if (now - since < ROUTINE_PROBE_INTERVAL_MS || !cluster.isReplaced(baseUrl, since)) return null;
  const cause = `${baseUrl} is cut off, and another master was elected`;
  return needs === null ? new UnreachableError(cause, 'unknown') : new MovedError(cause);
}

/** Copies back off, and go in turn to the addresses that have evidence. */
function hedgeOf(
  cluster: Cluster,
  request: Waiting,
  { now, mayGuess }: { readonly now: number; readonly mayGuess: boolean },
): Pick<Decision, 'hedge' | 'isGuess'> {
  const { baseUrl, since, needs, silenceMsMax, copies } = request;
  const { count = 0, uploadMs = 0 } = copies ?? {};
  const sentAt = lastSentAt(request);
  // A balancer may keep a stale node for long, and only a copy after that reaches another.
  const maxMs = isUnfit(cluster.stateOf(baseUrl, 'stale', since)?.stale, needs) ? PROBE_MS_MAX : BACKOFF_MS_MAX;
  const backoffMs = Math.min(Math.max(silenceMsMax, cluster.suspectAfterMs) * 2 ** Math.max(0, count - 1), maxMs);
  // A new master has never seen the request, so any node that knows of it gives evidence.
  const isOutdated = needs === 'master' && cluster.electedAt > sentAt;
  // Copies may have taken the last connections of a bounded pool, which the probes need.
  const otherwise =
    Math.min(cluster.silentMs(baseUrl, now), now - sentAt) >= ROUTINE_PROBE_INTERVAL_MS ? { hedge: null } : {};
  if (now < sentAt + uploadMs + (isOutdated ? 0 : backoffMs)) return otherwise;
  const proven = isOutdated ? serving(cluster, request, 'any', now) : targetsOf(cluster, request, now);
  const isGuess = mayGuess && proven.length === 0;
  const isFit = (url: string): boolean => !isUnfit(cluster.stateOf(url, 'life')?.stale, needs);
  const targets = isGuess ? serving(cluster, request, 'any', now).filter(isFit) : proven;
  const hedge = targets[count % targets.length];
  return hedge === undefined ? otherwise : { hedge, isGuess };
}
