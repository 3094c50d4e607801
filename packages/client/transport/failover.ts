/**
 * Decides what to do about requests that get no answer: probe, send a copy, move to another node, or fail.
 * The functions here change nothing. liveness.ts calls `decide` repeatedly, and carries out the decisions.
 *
 * A frozen node closes no connection, so the client sees only silence. But silence proves nothing, because a
 * request may rightly wait for a slow member. An answered probe proves nothing either, because the address
 * may be a load balancer in front of several nodes.
 *
 * A silent request therefore stays open. It moves if a better node is known, and it fails once the silence of
 * its address has spent the call's retry budget. Meanwhile probe-pace.ts paces its probes, and evidence.ts
 * decides whether a copy is worth sending.
 *
 * This file uses these terms (nodes.ts has the full list):
 *
 * - A request *moves* when its attempt ends with a `MovedError`. The next attempt starts at once, and costs
 *   no retry.
 * - A request's `needs` is the kind of node to which it may move: `master` or `any`. Null means that the
 *   request is *pinned* to its address, for example because it must not be sent twice.
 * - A request's `remedy` is its response to silence. `hedge` sends a copy, and `resume` ends the attempt so
 *   that the next attempt continues after the last item received.
 * - *Evidence* is a prompt answer to a probe that was sent after the request. It shows that a copy would be
 *   served sooner, and would not just add to an overload. A *blind* copy is a rare copy without evidence from
 *   the master.
 * - A node is *current* if it is not stale. It is *unfit* for a request if it is stale, except that a node
 *   that merely lags can still pass a request on to the master.
 * - A node is *suspect* if it is unfit, or if it is silent or slow and the request needs the master.
 * - `cluster.stateOf(url, 'life', since)` is the role, epoch and staleness that an address last reported, if
 *   it was asked at `since` or later.
 */
import { MovedError, type RlogError, SilenceError, UnreachableError } from '../errors';
import { type Cluster, PROBE_MS_MAX, type Search, SUSPECT_AFTER_MS_MIN } from './cluster';
import { addressesWithEvidence, copyTargetsOf, lastSentAt, requestForBlindCopy } from './evidence';
import { probesOf, type Times } from './probe-pace';
import { PROMPT_RESPONSE_MS_MAX, type ProbeOrder } from './prober';
import {
  failsAt,
  isUnfit,
  OVERDUE_AFTER_MS_MAX,
  silentSinceOf,
  suspectedSince,
  UNRESPONSIVE_AFTER_MS,
  type Waiting,
} from './waiting';

/**
 * A search for the best node for a read. Its candidates are probed until one of them is ideal (its rank is
 * `Infinity`), or until the time `endsAt()`, which may change as the answers arrive.
 */
export interface RunningSearch extends Search {
  endsAt(): number;
}

/** The next steps for one waiting request or running search. */
export interface Decision {
  readonly probes?: readonly ProbeOrder[];
  /** The address to which a new copy of the request is sent. That copy replaces the previous copy. */
  readonly copyTo?: string;
  /** The new copy has no evidence, so it uses up the client's budget for blind copies. */
  readonly isBlindCopy?: boolean;
  /** The current copy is aborted if it waits at the original's address, to free its connection. */
  readonly withdrawsCopy?: boolean;
  /** If present, the wait ends: a request's attempt fails with this error, and a search ends with null. */
  readonly end?: RlogError | null;
  /** The latest time at which `decide` must be called again. */
  readonly nextAt?: number;
}

/** The interval between the copies of a request doubles up to this limit. */
const COPY_BACKOFF_MS_MAX = 15_000;
/**
 * A copy is aborted to free its connection once it has been silent for this long, and the probes of the
 * original's address have been too.
 */
const WITHDRAW_COPY_AFTER_MS = 1_000;
/** Unless a better node is known, a request waits at least this long before it leaves a replaced master. */
const LEAVE_REPLACED_MASTER_AFTER_MS = 1_000;

/**
 * Returns one decision for each element of `waiting`, in the same order.
 * @param connectionsMax the number of connections that the runtime allows to one host. Probes and copies need
 * connections that the waiting requests leave free.
 */
export function decide(
  cluster: Cluster,
  waiting: readonly (Waiting | RunningSearch)[],
  { now, connectionsMax }: { readonly now: number; readonly connectionsMax: number },
): Decision[] {
  // Once one request for the master leaves an address, the later requests for the master at that address
  // leave with it. They would otherwise delay the retry, because the appender resends only after all of its
  // requests have ended.
  const formerMasters = new Map<string, MovedError>();
  const forMaster = waiting.filter((each): each is Waiting => 'needs' in each && each.needs === 'master');
  const times: Times = {
    now,
    masterAwaitedAt: forMaster.reduce((oldest, { since }) => Math.min(oldest, since), now),
    newestAt: waiting.reduce((newest, { since }) => Math.max(newest, since), 0),
  };
  const blindCopyRequest = requestForBlindCopy(cluster, forMaster, now);
  // If requests hold all connections, the probes are queued in the browser, and their silence means nothing.
  const hasConnectionForProbes = waiting.length < connectionsMax;
  // Each request may have one copy, and so hold two connections.
  const hasConnectionsForCopies = 2 * waiting.length < connectionsMax;

  return waiting.map((each) => {
    const isSearch = 'among' in each;
    if (isSearch) return decideSearch(cluster, each, now);
    const { baseUrl, needs, remedy } = each;
    const earlierMove = needs === 'master' ? formerMasters.get(baseUrl) : undefined;
    if (earlierMove !== undefined) return { end: earlierMove };

    const overdueAt = each.since + overdueAfterMs(cluster, each, remedy);
    if (now < overdueAt) return { nextAt: overdueAt };

    // A response body has stalled. Like a copy, the request that resumes it is sent only with evidence.
    if (remedy === 'resume' && addressesWithEvidence(cluster, each, 'any', now).length > 0)
      return { end: new MovedError(`${baseUrl} has stopped sending`) };
    const end =
      endAtSuspectNode(cluster, each, now) ?? (hasConnectionForProbes ? endAfterSilence(cluster, each, now) : null);
    if (needs === 'master' && end instanceof MovedError) formerMasters.set(baseUrl, end);
    if (end !== null) return { end };

    const mayCopy = remedy === 'hedge' && hasConnectionsForCopies;
    const copy = mayCopy ? decideCopy(cluster, each, { now, mayCopyBlindly: each === blindCopyRequest }) : {};
    return { probes: probesOf(cluster, each, times), nextAt: now + SUSPECT_AFTER_MS_MIN / 2, ...copy };
  });
}

/**
 * Returns the silence after which a request is overdue, and its probes begin.
 *
 * `silenceMsMax` is the silence that the request tolerates before its remedy may be applied.
 * `cluster.suspectAfterMs` is the silence after which a node is suspect. It grows with the response time of
 * the quickest address.
 */
function overdueAfterMs(cluster: Cluster, { needs, silenceMsMax }: Waiting, remedy: Waiting['remedy']): number {
  if (remedy === 'resume') return silenceMsMax;
  const toleratedMs = needs === 'master' ? PROMPT_RESPONSE_MS_MAX : silenceMsMax;
  return Math.min(Math.max(toleratedMs, cluster.suspectAfterMs), OVERDUE_AFTER_MS_MAX);
}

/**
 * Ends a search that has found its node or run out of time. Otherwise asks the candidates for their
 * positions.
 */
function decideSearch(cluster: Cluster, search: RunningSearch, now: number): Decision {
  const { among, since } = search;
  const endsAt = search.endsAt();
  const isIdeal = (url: string): boolean => cluster.rankOf(url, search, now) === Number.POSITIVE_INFINITY;
  if (now >= endsAt || among.some(isIdeal)) return { end: null };
  // The pause between two probes starts at a few milliseconds, and grows with the age of the search.
  const everyMs = Math.min(2 + (now - since) / 2, cluster.suspectAfterMs);
  const probes = among.map((url): ProbeOrder => ({ url, subject: 'positions', since, everyMs }));
  return { probes, nextAt: Math.min(endsAt, now + 2 * everyMs) };
}

/**
 * Returns the error that ends a request because its address answers nothing, or null if the request keeps
 * waiting. Normally the request waits until `failsAt`, because an earlier retry would only go to the same
 * node.
 */
function endAfterSilence(cluster: Cluster, request: Waiting, now: number): RlogError | null {
  const { baseUrl, needs, attempt } = request;
  const silentSince = silentSinceOf(cluster, request, now);
  // Any node can answer a read, so a read leaves earlier for a node that responds, even a stale node. The
  // wait doubles with each move since the call's last progress.
  const mayLeave = needs === 'any' && now - silentSince >= UNRESPONSIVE_AFTER_MS * 2 ** attempt.moves;
  const other = mayLeave
    ? cluster.besides(baseUrl).find((url) => cluster.stateOf(url, 'life', silentSince))
    : undefined;
  if (other !== undefined) return new MovedError(`${baseUrl} is silent, and ${other} answers`, other);
  if (now < failsAt(cluster, request, now)) return null;
  return new SilenceError(baseUrl, silentSince, now - silentSince, cluster.silenceAt(baseUrl)?.failure ?? null);
}

/**
 * Returns the error that ends a request at a suspect node, or null if the request stays. The request ends if
 * another node is current and can serve it, or if its own node is a master that has been replaced.
 */
function endAtSuspectNode(cluster: Cluster, request: Waiting, now: number): RlogError | null {
  const { baseUrl, since, needs } = request;
  const suspectedAt = suspectedSince(cluster, request, now);
  if (suspectedAt === null) return null;
  const isPinned = needs === null;
  const own = cluster.stateOf(baseUrl, 'life');
  const better = cluster.besides(baseUrl).find((url) => {
    // Only a recent answer counts, and only if it was asked for after the suspicion began.
    const other = cluster.stateOf(url, 'life', Math.max(suspectedAt, now - PROBE_MS_MAX));
    const isCurrent = other?.stale === null;
    if (isPinned || !isCurrent || other.role === null) return false;
    // An epoch has only one master. A master of the same epoch is thus the request's own node under another
    // address, or the master to which that node forwards. Moving there would gain nothing, unless the
    // request's node reports that it is cut off from the quorum.
    const isSameMaster = own?.epoch === other.epoch && own.stale !== 'no-quorum';
    return needs === 'any' || (other.role === 'master' && !isSameMaster);
  });
  if (better !== undefined) return new MovedError(`${baseUrl} has not answered, and ${better} is current`, better);
  if (now - since < LEAVE_REPLACED_MASTER_AFTER_MS || !cluster.isReplaced(baseUrl, since)) return null;
  const cause = `${baseUrl} is cut off, and another master was elected`;
  return isPinned ? new UnreachableError(cause, 'unknown') : new MovedError(cause);
}

/**
 * Decides whether a request gets a new copy now, or loses its current copy. Copies back off exponentially,
 * and go round robin to the addresses that have evidence.
 */
function decideCopy(
  cluster: Cluster,
  request: Waiting,
  { now, mayCopyBlindly }: { readonly now: number; readonly mayCopyBlindly: boolean },
): Pick<Decision, 'copyTo' | 'isBlindCopy' | 'withdrawsCopy'> {
  const { baseUrl, since, needs, silenceMsMax, copies } = request;
  const { count = 0, uploadMs = 0 } = copies ?? {};
  const sentAt = lastSentAt(request);

  // A load balancer may keep routing to a stale node for a long time, and only a copy that is sent afterwards
  // reaches another node. So the backoff stays short if a stale node has answered at this address. With
  // `'stale'`, `stateOf` returns the last such answer, even if a current node has answered since.
  const hasMetStaleNode = isUnfit(cluster.stateOf(baseUrl, 'stale', since)?.stale, needs);
  const maxMs = hasMetStaleNode ? PROBE_MS_MAX : COPY_BACKOFF_MS_MAX;
  const backoffMs = Math.min(Math.max(silenceMsMax, cluster.suspectAfterMs) * 2 ** Math.max(0, count - 1), maxMs);

  // A master that was elected after the request was sent has never seen it. The copy then skips the backoff,
  // and a prompt answer from any node counts as evidence.
  const hasNewMaster = needs === 'master' && cluster.electedAt > sentAt;

  // The probes may be unanswered only because copies have taken the last connections of a bounded pool.
  const mayBlockProbes = Math.min(cluster.silentMs(baseUrl, now), now - sentAt) >= WITHDRAW_COPY_AFTER_MS;
  const noNewCopy = mayBlockProbes ? { withdrawsCopy: true } : {};
  // The backoff begins only after `uploadMs`, the estimated time to upload the request's body.
  if (now < sentAt + uploadMs + (hasNewMaster ? 0 : backoffMs)) return noNewCopy;

  const withEvidence = hasNewMaster
    ? addressesWithEvidence(cluster, request, 'any', now)
    : copyTargetsOf(cluster, request, now);
  const isBlindCopy = mayCopyBlindly && withEvidence.length === 0;
  const isFit = (url: string): boolean => !isUnfit(cluster.stateOf(url, 'life')?.stale, needs);
  const targets = isBlindCopy ? addressesWithEvidence(cluster, request, 'any', now).filter(isFit) : withEvidence;
  const copyTo = targets[count % targets.length];
  return copyTo === undefined ? noNewCopy : { copyTo, isBlindCopy };
}
