/**
 * Decides which addresses the client probes for an overdue request, and how often. failover.ts calls
 * `probesOf`, and uses the answers to decide whether the request keeps waiting, gets a copy, or moves to
 * another address.
 *
 * A request is *overdue* once it has received no bytes for some time. A node is *suspect* if it is so silent,
 * slow or stale that the request should look for another. The *delay* of an address is its estimated response
 * time. All probes here have the subject `life`: they ask `GET /livez` for the node's role and staleness.
 *
 * Two facts shape the rules:
 *
 * - A probe costs the node work, and probes at a fixed rate would keep an overloaded node overloaded. So the
 *   client backs off as the answers get slower, and as a silence gets longer.
 * - An address may be a load balancer, so two probes of the same address may reach different nodes.
 */
import { type Cluster, PROBE_MS_MAX, RESPONSE_TIME_FACTOR, SUSPECT_AFTER_MS_MIN } from './cluster';
import { PROMPT_RESPONSE_MS_MAX, type ProbeOrder } from './prober';
import { failsAt, ROUTINE_PROBE_INTERVAL_MS, suspectedSince, UNRESPONSIVE_AFTER_MS, type Waiting } from './waiting';

/**
 * The backoff between two probes of a silent or slow address never exceeds this limit. The client can thus be
 * this late to notice that such an address has recovered, or that its node has become the master.
 */
const BACKOFF_MS_MAX = RESPONSE_TIME_FACTOR * PROBE_MS_MAX;

/**
 * The times that all waiting requests share. A request begins to wait when it is sent, and again for each
 * chunk of its response body.
 */
export interface Times {
  readonly now: number;
  /** The time at which the oldest request for the master began to wait, or `now` if there is none. */
  readonly masterAwaitedAt: number;
  /**
   * The time at which the newest request or search began to wait. A *search* probes several addresses to find
   * the best node for a read.
   */
  readonly newestAt: number;
}

/** An overdue request, and the conclusions that the client has drawn about it. */
interface Overdue {
  readonly request: Waiting;
  /** The time since which the request's node has been suspect, or null if the node is not suspect. */
  readonly suspectedAt: number | null;
  /**
   * The request needs the master, but the latest answer from its address during the wait was a secondary's.
   */
  readonly isAtSecondary: boolean;
  /**
   * The request fails within `UNRESPONSIVE_AFTER_MS` if its address stays silent. The client then probes more
   * often, so that the call does not fail merely because a load balancer gave a few probes to a frozen node.
   */
  readonly isAboutToFail: boolean;
}

/**
 * Returns the probes that an overdue request needs now, without the addresses that are still in their
 * backoff.
 *
 * The `Prober` may skip further probes. It skips an order if the last probe was sent during this wait
 * (`since`), and ended less than `everyMs` ago. It also skips the order while the last probe is unanswered
 * and younger than `repeatMs`.
 */
export function probesOf(cluster: Cluster, request: Waiting, times: Times): ProbeOrder[] {
  const { baseUrl, since, needs } = request;
  const { now } = times;
  const overdue: Overdue = {
    request,
    suspectedAt: suspectedSince(cluster, request, now),
    isAtSecondary: needs === 'master' && cluster.stateOf(baseUrl, 'life', since)?.role === 'secondary',
    isAboutToFail: failsAt(cluster, request, now) - now <= UNRESPONSIVE_AFTER_MS,
  };
  // The other addresses matter only if the request's node is suspect, if any node could serve the request, or
  // if the master has yet to be found.
  const probesOthers = overdue.suspectedAt !== null || needs === 'any' || overdue.isAtSecondary;
  const urls = probesOthers ? [baseUrl, ...cluster.besides(baseUrl)] : [baseUrl];
  return urls
    .filter((url) => cluster.unprobedMs(url, now) >= Math.min(backoffMs(cluster, url, overdue, times), BACKOFF_MS_MAX))
    .map((url) => (url === baseUrl ? ownProbe(cluster, overdue, times) : otherProbe(cluster, url, overdue, times)));
}

/**
 * Returns the time that must pass after the last probe of `url`, whichever request that probe was sent for.
 */
function backoffMs(cluster: Cluster, url: string, { request, isAboutToFail }: Overdue, times: Times): number {
  const { now, masterAwaitedAt } = times;
  const delayMs = cluster.delayOf(url);

  // While a probe is unanswered, the backoff grows with the silence.
  const silentMs = cluster.silentMs(url, now);
  if (silentMs > 0) return Math.max(delayMs, isAboutToFail ? 0 : silentMs / 2);

  // A request that is about to fail skips the backoff if the address was not probed since its wait began.
  const isUnprobedDuringWait = cluster.unprobedMs(url, now) > now - request.since;
  if (isAboutToFail && isUnprobedDuringWait) return 0;

  // The address answers, but its delay can mislead. Behind a load balancer with three nodes, the secondaries
  // answer two probes promptly, while every third probe burdens an overloaded master. So the backoff also
  // grows with the time for which requests have waited without a prompt answer from the master.
  const awaitsMasterHere = request.needs === 'master' && url === request.baseUrl;
  const masterStalledMs = awaitsMasterHere ? now - Math.max(masterAwaitedAt, promptMasterAnswerAt(cluster, url)) : 0;
  return Math.max(RESPONSE_TIME_FACTOR * delayMs, masterStalledMs / 4);
}

/** Returns the probe of the address at which the request waits. */
function ownProbe(cluster: Cluster, overdue: Overdue, { newestAt }: Times): ProbeOrder {
  const { request, isAtSecondary, isAboutToFail } = overdue;
  const { baseUrl, since, needs, silenceMsMax } = request;

  // A busy node serves its open connections before it accepts new connections. A probe on a pooled connection
  // could thus overtake a request in the accept queue, and its prompt answer would be false evidence for a
  // copy. So probes open their own connection, until a probe that was sent after the newest request is
  // answered.
  const lastAnswered = cluster.timingOf(baseUrl, needs === 'master' ? 'master' : 'any');
  const needsOwnConnection = (lastAnswered?.askedAt ?? Number.NEGATIVE_INFINITY) < newestAt;

  // A load balancer may have given the last probe to a frozen node. An unanswered probe is therefore repeated
  // without waiting for its timeout. That normally happens after `silenceMsMax`, the silence that the request
  // tolerates before it may be sent again.
  const repeatMs = isAtSecondary || isAboutToFail ? PROMPT_RESPONSE_MS_MAX : Math.min(silenceMsMax, PROBE_MS_MAX);

  return {
    url: baseUrl,
    subject: 'life',
    since,
    everyMs: normalIntervalMs(request),
    repeatMs,
    isAlone: needsOwnConnection,
  };
}

/** Returns the probe of an address other than the request's own. */
function otherProbe(cluster: Cluster, url: string, { request, suspectedAt }: Overdue, { now }: Times): ProbeOrder {
  // If the master has just failed, another node is about to be elected. For as long as a failover can take,
  // the other addresses are probed at the highest rate, so that the client finds the new master quickly.
  const mayBeFailingOver =
    request.needs === 'master' && suspectedAt !== null && now - suspectedAt < UNRESPONSIVE_AFTER_MS;
  const intervalMs = mayBeFailingOver ? SUSPECT_AFTER_MS_MIN : normalIntervalMs(request);
  // While a master stays slow, every new request suspects it and probes the other addresses. The interval
  // therefore grows with the master's delay.
  const everyMs = Math.max(intervalMs, cluster.delayOf(request.baseUrl) / 2);
  return { url, subject: 'life', since: request.since, everyMs };
}

/** Returns the normal pause between the end of one probe and the start of the next. */
function normalIntervalMs({ needs }: Waiting): number {
  return needs === 'master' ? PROMPT_RESPONSE_MS_MAX : ROUTINE_PROBE_INTERVAL_MS;
}

/**
 * Returns the time of the master's latest answer to a probe of `url`, or 0 if it was slow or there is none.
 */
function promptMasterAnswerAt(cluster: Cluster, url: string): number {
  const timing = cluster.timingOf(url, 'master');
  return timing !== undefined && timing.answeredAt - timing.askedAt <= PROMPT_RESPONSE_MS_MAX ? timing.answeredAt : 0;
}
