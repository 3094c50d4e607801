/** Decides which addresses a waiting request probes, and how often. */
import { type Cluster, PROBE_MS_MAX, RESPONSE_TIME_FACTOR, SUSPECT_AFTER_MS_MIN } from './cluster';
import { PROMPT_RESPONSE_MS_MAX, type ProbeOrder } from './prober';
import { failsAt, ROUTINE_PROBE_INTERVAL_MS, suspectedSince, UNRESPONSIVE_AFTER_MS, type Waiting } from './waiting';

/** The backoff between two probes of a silent or slow address never exceeds this limit. */
const REST_MS_MAX = RESPONSE_TIME_FACTOR * PROBE_MS_MAX;

export interface Times {
  readonly now: number;
  /** When the oldest request for the master was sent. */
  readonly masterAwaitedAt: number;
  /** When the newest of all requests was sent. */
  readonly newestAt: number;
}

/** The slower the answers and the longer the silence, the rarer the probes. A fixed rate would sustain an overload. */
export function probesOf(cluster: Cluster, request: Waiting, { now, masterAwaitedAt, newestAt }: Times): ProbeOrder[] {
  const { baseUrl, since, needs } = request;
  const suspectedAt = suspectedSince(cluster, request, now);
  const ownMs = needs === 'master' ? PROMPT_RESPONSE_MS_MAX : ROUTINE_PROBE_INTERVAL_MS;
  const othersMs =
    needs === 'master' && suspectedAt !== null && now - suspectedAt < UNRESPONSIVE_AFTER_MS
      ? SUSPECT_AFTER_MS_MIN
      : ownMs;
  const isAtSecondary = needs === 'master' && cluster.stateOf(baseUrl, 'life', since)?.role === 'secondary';
  const urls =
    suspectedAt !== null || needs === 'any' || isAtSecondary ? [baseUrl, ...cluster.besides(baseUrl)] : [baseUrl];
  // A call must not fail for a few probes that a balancer has given to a frozen node.
  const isLastChance = failsAt(cluster, request, now) - now <= UNRESPONSIVE_AFTER_MS;
  const restMsOf = (url: string): number => {
    const silentMs = cluster.silentMs(url, now);
    if (silentMs > 0) return Math.max(cluster.delayOf(url), isLastChance ? 0 : silentMs / 2);
    if (isLastChance && cluster.unprobedMs(url, now) > now - since) return 0;
    // Behind a balancer, the prompt answers of secondaries hide that every third probe burdens the master.
    const unservedMs =
      needs === 'master' && url === baseUrl ? now - Math.max(masterAwaitedAt, servedAt(cluster, url)) : 0;
    return Math.max(RESPONSE_TIME_FACTOR * cluster.delayOf(url), unservedMs / 4);
  };
  return urls
    .filter((url) => cluster.unprobedMs(url, now) >= Math.min(restMsOf(url), REST_MS_MAX))
    .map((url) => {
      if (url !== baseUrl)
        return { url, subject: 'life', since, everyMs: Math.max(othersMs, cluster.delayOf(baseUrl) / 2) };
      // A busy node serves its open connections before new ones. A probe on one would overtake a queued request.
      const isAlone =
        (cluster.timingOf(url, needs === 'master' ? 'master' : 'any')?.askedAt ?? Number.NEGATIVE_INFINITY) < newestAt;
      // A balancer may have given the last probe to a frozen node, so it is repeated when a copy would be due.
      const repeatMs =
        isAtSecondary || isLastChance ? PROMPT_RESPONSE_MS_MAX : Math.min(request.silenceMsMax, PROBE_MS_MAX);
      return { url, subject: 'life', since, everyMs: ownMs, repeatMs, isAlone };
    });
}

/** When the master last answered promptly at this address. */
function servedAt(cluster: Cluster, url: string): number {
  const timing = cluster.timingOf(url, 'master');
  return timing !== undefined && timing.answeredAt - timing.askedAt <= PROMPT_RESPONSE_MS_MAX ? timing.answeredAt : 0;
}
