/**
 * Describes a waiting request as the failover policy sees it, and says when its node is suspect and when the
 * request fails. failover.ts, probe-pace.ts and evidence.ts share these rules.
 *
 * A request is *overdue* once it has received no bytes for so long that the client starts to probe. An
 * address is *silent* from the time of a probe until a node answers there. A node is *suspect* if the request
 * should look for another node. nodes.ts defines the other terms.
 */
import type { Attempt } from './attempt';
import { type Cluster, PROBE_MS_MAX } from './cluster';
import { PROMPT_RESPONSE_MS_MAX } from './prober';

/** A request that waits for its response, or for the next chunk of the response body. */
export interface Waiting {
  /** The address at which the request waits. */
  readonly baseUrl: string;
  /** The time at which the wait began: the request was sent, or it began to wait for the next chunk. */
  readonly since: number;
  /**
   * The kind of node to which the request could move: the master, or any node. Null means that the request is
   * pinned to its address, because it names its node, must not be sent twice, or is a write whose response
   * has begun.
   */
  readonly needs: 'master' | 'any' | null;
  /**
   * The action after `silenceMsMax` of silence. `hedge` sends a copy, and `resume` ends the attempt so that
   * the next attempt continues after the last item. Null means neither, but the request is still probed and
   * can move or fail.
   */
  readonly remedy: 'hedge' | 'resume' | null;
  /** The *tolerated silence*, after which the remedy may be applied. */
  readonly silenceMsMax: number;
  /**
   * `moves` counts the attempts since the call's last progress that the client has abandoned to send the
   * request again. `retries` is the call's retry budget, or null if the attempt has none.
   */
  readonly attempt: Pick<Attempt, 'moves' | 'retries'>;
  /**
   * How likely it is that the request is not lost, but silent because its answer needs a node that is down.
   * The value is one of `WAIT_RANK` (request-spec.ts), and a higher value means more likely.
   */
  readonly waitRank?: number;
  /**
   * The number of copies so far, the time of the latest copy, and the estimated time to upload the request's
   * body.
   */
  readonly copies?: { readonly count: number; readonly lastAt: number; readonly uploadMs: number };
}

/** Probes that are not urgent are sent at this interval. */
export const ROUTINE_PROBE_INTERVAL_MS = 1_000;
/**
 * A silent request is overdue after this long at the latest, unless its remedy is `resume`. Its probes then
 * begin, so a read that waits at a stale node learns of that after about this time, and can move.
 */
export const OVERDUE_AFTER_MS_MAX = 1_000;
/**
 * An address must be silent for at least this long before a request fails there. Both a failover and the
 * keep-alive interval of an idle tail are shorter.
 */
export const UNRESPONSIVE_AFTER_MS: number = OVERDUE_AFTER_MS_MAX + PROBE_MS_MAX;

/**
 * Returns the time since which the request's node has been suspect, or null if the request has no reason to
 * leave. A stale node can be suspect for any request. Silence and slowness count only for a request that
 * needs the master.
 */
export function suspectedSince(cluster: Cluster, { baseUrl, since, needs }: Waiting, now: number): number | null {
  const silentMs = cluster.silentMs(baseUrl, now);
  if (needs === 'master' && silentMs >= cluster.suspectAfterMs) return Math.max(since, now - silentMs);
  // A slow address is rarely probed, so the client would notice late if it froze. It is therefore suspect
  // from the start of the wait.
  if (needs === 'master' && cluster.delayOf(baseUrl) > PROMPT_RESPONSE_MS_MAX) return since;
  return isUnfit(cluster.stateOf(baseUrl, 'life', since)?.stale, needs) ? since : null;
}

/**
 * Whether a node's staleness makes it unfit for a request. A node that is merely `lagging` still forwards
 * requests to the master, so it is unfit only for reads that any node could serve.
 * @param stale the node's `Rlog-Stale` header. It is null or undefined if the node is not known to be stale.
 */
export function isUnfit(stale: string | null | undefined, needs: Waiting['needs']): boolean {
  return typeof stale === 'string' && (needs === 'any' || stale !== 'lagging');
}

/**
 * Returns the time from which the silence of a request's address counts against the retry budget
 * (silence.ts). The first probe is sent only when the request is overdue, so the result is up to
 * `OVERDUE_AFTER_MS_MAX` before that probe.
 */
export function silentSinceOf(cluster: Cluster, { baseUrl, since }: Waiting, now: number): number {
  // A silence has two counts: the time in which the node did not answer, and the time in which probes failed
  // inside this process, for example for lack of a file descriptor. The request fails when either count is
  // too high. `currentPartMs` returns the second count while probes fail locally, and otherwise the first.
  const probesSilentMs = cluster.silenceAt(baseUrl)?.currentPartMs(now) ?? 0;
  return Math.max(since, now - probesSilentMs - OVERDUE_AFTER_MS_MAX);
}

/**
 * Returns the time at which the request fails if its address stays silent. That is when the silence has
 * lasted `UNRESPONSIVE_AFTER_MS` and has also used up the retry budget, if there is one.
 */
export function failsAt(cluster: Cluster, request: Waiting, now: number): number {
  const silentSince = silentSinceOf(cluster, request, now);
  return Math.max(silentSince + UNRESPONSIVE_AFTER_MS, request.attempt.retries?.spentAt(silentSince) ?? 0);
}
