/**
 * The client's failover policy: from the cluster table and what is waiting, it decides what is probed,
 * hedged or moved. It is pure, and liveness.ts carries the decisions out.
 *
 * A node that hangs closes no connection. But silence proves nothing, because a request may wait for a slow
 * member, and neither does an answered probe, because an address may be a load balancer. So a silent request
 * stays open. It moves if a better node is known, and fails once the silence of its address has spent its call's
 * retry budget.
 *
 * A node pays for a request even if that is abandoned, so copies can keep an overload alive. A request therefore
 * gets a copy only with *evidence* that the copy will be served sooner: a node that would do the work has promptly
 * answered a probe that was sent later. An overloaded node answers probes late too, and gives no evidence.
 */
import { MovedError, type RlogError, SilenceError, UnreachableError } from '../errors';
import type { Attempt } from './attempt';
import { type Cluster, DOUBT_MS, PROBE_MS_MAX, type Search, type Service, USUAL_TIMES } from './cluster';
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
  readonly attempt: Pick<Attempt, 'moves' | 'retries'>;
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
  /** That copy has no evidence. */
  readonly isGuess?: boolean;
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
/** Between the probes of a silent or slow address. */
const REST_MS_MAX = USUAL_TIMES * PROBE_MS_MAX;
/** On a slow link no answer is prompt. It is evidence once the request has been silent so many times as long. */
export const SLOW_TIMES = 10;
/** The silence before a copy without evidence. Most stalls end sooner. */
const GUESS_MS = SILENT_MS + CALM_MS;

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
    const { base, since, needs, remedy, patienceMs } = each;
    const move = needs === 'master' ? formerMasters.get(base) : undefined;
    if (move !== undefined) return { end: move };
    const probeMs = Math.min(Math.max(needs === 'master' ? PROMPT_MS : patienceMs, cluster.doubtMs), CALM_MS);
    const overdueAt = since + (remedy === 'resume' ? patienceMs : probeMs);
    if (now < overdueAt) return { nextAt: overdueAt };
    if (remedy === 'resume' && serving(cluster, each, 'any', now).length > 0)
      return { end: new MovedError(`${base} has stopped sending`) };
    const end = moveOf(cluster, each, now) ?? (waiting.length < connectionsMax ? silenceOf(cluster, each, now) : null);
    if (needs === 'master' && end instanceof MovedError) formerMasters.set(base, end);
    if (end !== null) return { end };
    const mayCopy = remedy === 'hedge' && 2 * waiting.length < connectionsMax;
    const copy = mayCopy ? hedgeOf(cluster, each, { now, mayGuess: each === guessed }) : {};
    return { probes: probesOf(cluster, each, times), nextAt: now + DOUBT_MS / 2, ...copy };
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

/** Since when the node has been silent, slow or stale; null: the request has no reason to leave it. */
function doubtedSince(cluster: Cluster, { base, since, needs }: Waiting, now: number): number | null {
  const silentMs = cluster.silentMs(base, now);
  if (needs === 'master' && silentMs >= cluster.doubtMs) return Math.max(since, now - silentMs);
  // A slow address is rarely probed, so its silence would show late.
  if (needs === 'master' && cluster.delayOf(base) > PROMPT_MS) return since;
  return isUnfit(cluster.stateOf(base, 'life', since)?.stale, needs) ? since : null;
}

/** A lagging node still forwards. */
function isUnfit(stale: string | null | undefined, needs: Waiting['needs']): boolean {
  return typeof stale === 'string' && (needs === 'any' || stale !== 'lagging');
}

interface Times {
  readonly now: number;
  /** When the oldest request for the master was sent. */
  readonly masterAwaitedAt: number;
  /** When the newest of all requests was sent. */
  readonly newestAt: number;
}

/** The slower the answers and the longer the silence, the rarer the probes. A fixed rate would sustain an overload. */
function probesOf(cluster: Cluster, request: Waiting, { now, masterAwaitedAt, newestAt }: Times): ProbeOrder[] {
  const { base, since, needs } = request;
  const doubted = doubtedSince(cluster, request, now);
  const ownMs = needs === 'master' ? PROMPT_MS : CALM_MS;
  const othersMs = needs === 'master' && doubted !== null && now - doubted < SILENT_MS ? DOUBT_MS : ownMs;
  const isAtSecondary = needs === 'master' && cluster.stateOf(base, 'life', since)?.role === 'secondary';
  const urls = doubted !== null || needs === 'any' || isAtSecondary ? [base, ...cluster.besides(base)] : [base];
  // A call must not fail for a few probes that a balancer has given to a frozen node.
  const isLastChance = failsAt(cluster, request, now) - now <= SILENT_MS;
  const restMsOf = (url: string): number => {
    const silentMs = cluster.silentMs(url, now);
    if (silentMs > 0) return Math.max(cluster.delayOf(url), isLastChance ? 0 : silentMs / 2);
    if (isLastChance && cluster.unprobedMs(url, now) > now - since) return 0;
    // Behind a balancer, the prompt answers of secondaries hide that every third probe burdens the master.
    const unservedMs = needs === 'master' && url === base ? now - Math.max(masterAwaitedAt, servedAt(cluster, url)) : 0;
    return Math.max(USUAL_TIMES * cluster.delayOf(url), unservedMs / 4);
  };
  return urls
    .filter((url) => cluster.unprobedMs(url, now) >= Math.min(restMsOf(url), REST_MS_MAX))
    .map((url) => {
      if (url !== base) return { url, subject: 'life', since, everyMs: Math.max(othersMs, cluster.delayOf(base) / 2) };
      // A busy node serves its open connections before new ones. A probe on one would overtake a queued request.
      const isAlone =
        (cluster.serviceOf(url, needs === 'master' ? 'master' : 'any')?.askedAt ?? Number.NEGATIVE_INFINITY) < newestAt;
      // A balancer may have given the last probe to a frozen node, so it is repeated when a copy would be due.
      const repeatMs = isAtSecondary || isLastChance ? PROMPT_MS : Math.min(request.patienceMs, PROBE_MS_MAX);
      return { url, subject: 'life', since, everyMs: ownMs, repeatMs, isAlone };
    });
}

/** When the master last answered promptly at this address. */
function servedAt(cluster: Cluster, url: string): number {
  const service = cluster.serviceOf(url, 'master');
  return service !== undefined && service.answeredAt - service.askedAt <= PROMPT_MS ? service.answeredAt : 0;
}

/** Since when neither the request nor a probe was answered at its address. The first probe is sent late. */
function silentSinceOf(cluster: Cluster, { base, since }: Waiting, now: number): number {
  return Math.max(since, now - cluster.silentMs(base, now) - CALM_MS);
}

/** When the request fails, if its address stays silent. */
function failsAt(cluster: Cluster, request: Waiting, now: number): number {
  const silentSince = silentSinceOf(cluster, request, now);
  return Math.max(silentSince + SILENT_MS, request.attempt.retries?.spentAt(silentSince) ?? 0);
}

/** To end the request earlier would only send it to the same node again. But any node has an answer to a read. */
function silenceOf(cluster: Cluster, request: Waiting, now: number): RlogError | null {
  const { base, needs, attempt } = request;
  const silentSince = silentSinceOf(cluster, request, now);
  const mayLeave = needs === 'any' && now - silentSince >= SILENT_MS * 2 ** attempt.moves;
  const other = mayLeave ? serving(cluster, request, 'any', now).find((url) => url !== base) : undefined;
  if (other !== undefined) return new MovedError(`${base} is silent, and ${other} answers`, other);
  return now < failsAt(cluster, request, now) ? null : new SilenceError(base, silentSince, now);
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

/** The addresses that have evidence for a copy, given by the master or by any node. Its own comes last. */
function serving(cluster: Cluster, { base, since, needs }: Waiting, by: 'any' | 'master', now: number): string[] {
  const urls = needs === null ? [base] : [...cluster.besides(base), base];
  return urls.filter((url) => isEvidence(cluster.serviceOf(url, by), since, now));
}

/** Whether there is evidence that the master would serve a request sooner than the one that was sent at `since`. */
export function isMasterPrompt(cluster: Cluster, since: number, now: number): boolean {
  return cluster.known.some((url) => isEvidence(cluster.serviceOf(url, 'master'), since, now));
}

function isEvidence(service: Service | undefined, since: number, now: number): boolean {
  if (service === undefined || service.askedAt < since || now - service.answeredAt > CALM_MS) return false;
  return service.answeredAt - service.askedAt <= Math.max(PROMPT_MS, (now - since) / SLOW_TIMES);
}

function lastSentAt({ since, copies }: Waiting): number {
  return Math.max(since, copies?.lastAt ?? since);
}

/**
 * Where only secondaries answer probes, a frozen one looks like an overloaded master. So the client has a retry
 * budget of one copy without evidence in `BACKOFF_MS_MAX`, for the request that was silent longest. A copy that
 * wins refunds it.
 */
function requestToGuessFor(cluster: Cluster, forMaster: readonly Waiting[], now: number): Waiting | null {
  if (now - cluster.guessedAt < BACKOFF_MS_MAX) return null;
  let longest: Waiting | null = null;
  for (const each of forMaster) {
    if (now - lastSentAt(each) < GUESS_MS) continue;
    if (each.remedy === 'hedge' && lastSentAt(each) < (longest === null ? now : lastSentAt(longest))) longest = each;
  }
  return longest;
}

/** Copies back off, and go in turn to the addresses that have evidence. Those for the master stay with it. */
function hedgeOf(
  cluster: Cluster,
  request: Waiting,
  { now, mayGuess }: { readonly now: number; readonly mayGuess: boolean },
): Pick<Decision, 'hedge' | 'isGuess'> {
  const { base, since, needs, patienceMs, copies } = request;
  const { count = 0, uploadMs = 0 } = copies ?? {};
  const sentAt = lastSentAt(request);
  // A balancer may keep a stale node for long, and only a copy after that reaches another.
  const maxMs = isUnfit(cluster.stateOf(base, 'stale', since)?.stale, needs) ? PROBE_MS_MAX : BACKOFF_MS_MAX;
  const backoffMs = Math.min(Math.max(patienceMs, cluster.doubtMs) * 2 ** Math.max(0, count - 1), maxMs);
  // A new master has never seen the request, so any node that knows of it gives evidence.
  const isOutdated = needs === 'master' && cluster.electedAt > sentAt;
  // Copies may have taken the last connections of a bounded pool, which the probes need.
  const otherwise = Math.min(cluster.silentMs(base, now), now - sentAt) >= CALM_MS ? { hedge: null } : {};
  if (now < sentAt + uploadMs + (isOutdated ? 0 : backoffMs)) return otherwise;
  const by = needs === 'master' && !isOutdated ? 'master' : 'any';
  const served = serving(cluster, request, by, now);
  const proven = by === 'master' && served.includes(base) ? [base] : served;
  const isGuess = mayGuess && proven.length === 0;
  const isFit = (url: string): boolean => !isUnfit(cluster.stateOf(url, 'life')?.stale, needs);
  const targets = isGuess ? serving(cluster, request, 'any', now).filter(isFit) : proven;
  const hedge = targets[count % targets.length];
  return hedge === undefined ? otherwise : { hedge, isGuess };
}
