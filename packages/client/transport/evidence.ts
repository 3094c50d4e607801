/**
 * Decides whether a copy of a silent request is worth sending.
 *
 * A node pays for a request even if that is abandoned, so copies can keep an overload alive. A request therefore
 * gets a copy only with *evidence* that the copy will be served sooner: a node that would do the work has promptly
 * answered a probe that was sent later. An overloaded node answers probes late too, and gives no evidence.
 */

import type { Cluster, ProbeTiming } from './cluster';
import { PROMPT_RESPONSE_MS_MAX } from './prober';
import { WAIT_RANK } from './request-spec';
import { ROUTINE_PROBE_INTERVAL_MS, UNRESPONSIVE_AFTER_MS, type Waiting } from './waiting';

/**
 * On a slow link no answer is prompt, so a probe's answer is also evidence once the request has been silent
 * this many times as long as the probe took. Without evidence, the appender waits this many times as long
 * before it counts a request as lost.
 */
export const SLOW_LINK_FACTOR = 10;
/**
 * A request gets a copy without evidence only after a silence of this long, because most stalls end sooner.
 */
const BLIND_COPY_AFTER_MS = UNRESPONSIVE_AFTER_MS + ROUTINE_PROBE_INTERVAL_MS;
/**
 * A client sends one copy without evidence in this interval, because more could keep an overload alive. A
 * copy that wins does not count.
 */
const BLIND_COPY_INTERVAL_MS = 15_000;
/** A probe's answer counts as evidence for this long, which is until the next routine probe is due. */
const EVIDENCE_EXPIRY_MS = ROUTINE_PROBE_INTERVAL_MS;

/** The addresses that have evidence for a copy, given by the master or by any node. Its own comes last. */
export function addressesWithEvidence(
  cluster: Cluster,
  { baseUrl, since, needs }: Waiting,
  by: 'any' | 'master',
  now: number,
): string[] {
  const isPinned = needs === null;
  const urls = isPinned ? [baseUrl] : [...cluster.besides(baseUrl), baseUrl];
  return urls.filter((url) => isEvidence(cluster.timingOf(url, by), since, now));
}

/** Where a copy may go. One for the master stays at its address while the master answers there. */
export function copyTargetsOf(cluster: Cluster, request: Waiting, now: number): string[] {
  const { baseUrl, needs } = request;
  if (needs !== 'master') return addressesWithEvidence(cluster, request, 'any', now);
  // The master is not to blame if a secondary does not even answer probes.
  if (cluster.wasSecondary(baseUrl) && cluster.silentMs(baseUrl, now) >= PROMPT_RESPONSE_MS_MAX)
    return addressesWithEvidence(cluster, request, 'any', now).filter((url) => url !== baseUrl);
  const urls = addressesWithEvidence(cluster, request, 'master', now);
  return urls.includes(baseUrl) ? [baseUrl] : urls;
}

/** Whether there is evidence that the master would serve a request sooner than the one that was sent at `since`. */
export function isMasterPrompt(cluster: Cluster, since: number, now: number): boolean {
  return cluster.known.some((url) => isEvidence(cluster.timingOf(url, 'master'), since, now));
}

function isEvidence(timing: ProbeTiming | undefined, since: number, now: number): boolean {
  if (timing === undefined || timing.askedAt < since || now - timing.answeredAt > EVIDENCE_EXPIRY_MS) return false;
  return timing.answeredAt - timing.askedAt <= Math.max(PROMPT_RESPONSE_MS_MAX, (now - since) / SLOW_LINK_FACTOR);
}

export function lastSentAt({ since, copies }: Waiting): number {
  return Math.max(since, copies?.lastAt ?? since);
}

/**
 * Where only secondaries answer probes, a frozen one looks like an overloaded master. So the client has a retry
 * budget of one copy without evidence in `BLIND_COPY_INTERVAL_MS`. A copy that wins refunds it.
 *
 * The copy goes to the request that has the least reason to wait, and is kept for it until it is due.
 * Otherwise each call that waits for an absent member would delay a lost append by another round. Of equal
 * requests, the one that has been silent longest gets it.
 */
export function requestForBlindCopy(cluster: Cluster, forMaster: readonly Waiting[], now: number): Waiting | null {
  if (now - cluster.blindCopyAt < BLIND_COPY_INTERVAL_MS) return null;
  let next: Waiting | null = null;
  for (const each of forMaster) {
    const isLate = now - lastSentAt(each) >= PROMPT_RESPONSE_MS_MAX;
    if (isLate && (next === null || goesBefore(each, next)) && each.remedy === 'hedge') next = each;
  }
  return next !== null && now - lastSentAt(next) >= BLIND_COPY_AFTER_MS ? next : null;
}

function goesBefore(request: Waiting, other: Waiting): boolean {
  const rank = blindCopyRankOf(request);
  const otherRank = blindCopyRankOf(other);
  return rank === otherRank ? lastSentAt(request) < lastSentAt(other) : rank < otherRank;
}

/** A request whose copy has not helped is taken to wait. Otherwise it would get all further copies too. */
function blindCopyRankOf({ waitRank = WAIT_RANK.none, copies }: Waiting): number {
  return (copies?.count ?? 0) > 0 ? WAIT_RANK.usual : waitRank;
}
