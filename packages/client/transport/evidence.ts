/**
 * Decides whether a copy of a silent request is worth sending, and to which addresses it may go. failover.ts
 * decides when it is sent. nodes.ts defines the terms.
 *
 * A request costs a node work even if the client abandons it, so copies can keep an overload alive. A request
 * therefore gets a copy only with *evidence* that the copy will be served sooner: a node that would do the
 * work has promptly answered a probe that was sent after the request. An overloaded node answers probes late
 * too, so it gives no evidence.
 *
 * As a rare exception, a *blind* copy is sent without evidence: see `requestForBlindCopy`.
 */

import type { Cluster, ProbeTiming } from './cluster';
import { PROMPT_RESPONSE_MS_MAX } from './prober';
import { WAIT_RANK } from './request-spec';
import { ROUTINE_PROBE_INTERVAL_MS, UNRESPONSIVE_AFTER_MS, type Waiting } from './waiting';

/**
 * On a slow link no answer is prompt. So a probe's answer is also evidence once the request has been silent
 * this many times as long as the probe took.
 */
export const SLOW_LINK_FACTOR = 10;
/** A request gets a blind copy only after this much silence, because most stalls end sooner. */
const BLIND_COPY_AFTER_MS = UNRESPONSIVE_AFTER_MS + ROUTINE_PROBE_INTERVAL_MS;
/**
 * A client waits this long between two blind copies, because more could keep an overload alive. The wait ends
 * early if any copy wins.
 */
const BLIND_COPY_INTERVAL_MS = 15_000;
/** A probe's answer counts as evidence for this long, which is until the next routine probe is due. */
const EVIDENCE_EXPIRY_MS = ROUTINE_PROBE_INTERVAL_MS;

/**
 * Returns the addresses that have evidence for a copy of the request, with the request's own address last.
 * @param by whether a probe's answer counts from any node, or only from the master
 */
export function addressesWithEvidence(
  cluster: Cluster,
  { baseUrl, since, needs }: Waiting,
  by: 'any' | 'master',
  now: number,
): string[] {
  // `needs` is the kind of node to which the request could move. Null means that it must stay at its address.
  const isPinned = needs === null;
  const urls = isPinned ? [baseUrl] : [...cluster.besides(baseUrl), baseUrl];
  return urls.filter((url) => isEvidence(cluster.timingOf(url, by), since, now));
}

/**
 * Returns the addresses to which a copy may go. If the request needs the master, and the master has given
 * evidence at the request's own address, only that address is returned.
 */
export function copyTargetsOf(cluster: Cluster, request: Waiting, now: number): string[] {
  const { baseUrl, needs } = request;
  if (needs !== 'master') return addressesWithEvidence(cluster, request, 'any', now);
  // The request waits at a secondary that does not even answer probes. The master is then not the cause of
  // the silence, so any other node with evidence can take the copy.
  if (cluster.wasSecondary(baseUrl) && cluster.silentMs(baseUrl, now) >= PROMPT_RESPONSE_MS_MAX)
    return addressesWithEvidence(cluster, request, 'any', now).filter((url) => url !== baseUrl);
  const urls = addressesWithEvidence(cluster, request, 'master', now);
  return urls.includes(baseUrl) ? [baseUrl] : urls;
}

/**
 * Whether there is evidence that the master would serve a request sooner than the one that was sent at
 * `since`.
 */
export function isMasterPrompt(cluster: Cluster, since: number, now: number): boolean {
  return cluster.known.some((url) => isEvidence(cluster.timingOf(url, 'master'), since, now));
}

/** Whether a probe was sent at `since` or later, and was answered both recently and promptly. */
function isEvidence(timing: ProbeTiming | undefined, since: number, now: number): boolean {
  if (timing === undefined || timing.askedAt < since || now - timing.answeredAt > EVIDENCE_EXPIRY_MS) return false;
  return timing.answeredAt - timing.askedAt <= Math.max(PROMPT_RESPONSE_MS_MAX, (now - since) / SLOW_LINK_FACTOR);
}

/** Returns the time of the request's latest copy, or the start of its wait if that is later. */
export function lastSentAt({ since, copies }: Waiting): number {
  return Math.max(since, copies?.lastAt ?? since);
}

/**
 * Returns the request that may get a blind copy now, or null if there is none. `forMaster` holds the waiting
 * requests that need the master. Only those whose `remedy` is `hedge` may be copied.
 *
 * If only secondaries answer probes, a request that is stuck at a frozen secondary looks like a request at an
 * overloaded master. There will never be evidence, so the client has a budget of one blind copy in each
 * `BLIND_COPY_INTERVAL_MS`. A copy that wins refunds the budget.
 *
 * The copy is reserved for the request that is most likely lost, even if that request is not yet due for it.
 * Otherwise an older call that merely waits for an absent member, such as one with `w: 'all'`, would spend
 * the budget. A lost append would then wait a whole interval for each such call. Among equally ranked
 * requests, the longest silence wins.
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

/**
 * Returns how likely it is that the request is not lost, but waits for an absent member. The ranks run from
 * `none` (a healthy master answers at once) to `usual` (waiting is the usual case). The request with the
 * lowest rank gets the blind copy.
 *
 * If an earlier copy has not helped, the request is assumed to wait for a member, and gets the highest rank.
 * Otherwise it would take all further blind copies too.
 */
function blindCopyRankOf({ waitRank = WAIT_RANK.none, copies }: Waiting): number {
  return (copies?.count ?? 0) > 0 ? WAIT_RANK.usual : waitRank;
}
