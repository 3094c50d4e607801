/** Describes a request that waits, and what the silence of its address means for it. */
import type { Attempt } from './attempt';
import { type Cluster, PROBE_MS_MAX } from './cluster';
import { PROMPT_RESPONSE_MS_MAX } from './prober';

/** A request whose answer, or its next bytes, are awaited. */
export interface Waiting {
  readonly baseUrl: string;
  /** When it was sent, or last got bytes. */
  readonly since: number;
  /** The other nodes that could serve it; null: none. */
  readonly needs: 'master' | 'any' | null;
  /** After `silenceMsMax` of silence: send a copy, or resume behind the last item. Null: neither. */
  readonly remedy: 'hedge' | 'resume' | null;
  readonly silenceMsMax: number;
  readonly attempt: Pick<Attempt, 'moves' | 'retries'>;
  /** How likely the request is to wait for a member, as one of `WAIT_RANK`. */
  readonly waitRank?: number;
  /** The copies so far, and the time that each needs to arrive. */
  readonly copies?: { readonly count: number; readonly lastAt: number; readonly uploadMs: number };
}

/** Probes that are not urgent are sent at this interval. */
export const ROUTINE_PROBE_INTERVAL_MS = 1_000;
/** A silent request is overdue after this long at the latest, unless its remedy is `resume`. */
export const OVERDUE_AFTER_MS_MAX = 1_000;
/**
 * A request fails for the silence of its address only after at least this long. The time is longer than a
 * failover takes, and than the keep-alive interval of an idle tail.
 */
export const UNRESPONSIVE_AFTER_MS: number = OVERDUE_AFTER_MS_MAX + PROBE_MS_MAX;

/** Since when the node has been silent, slow or stale; null: the request has no reason to leave it. */
export function suspectedSince(cluster: Cluster, { baseUrl, since, needs }: Waiting, now: number): number | null {
  const silentMs = cluster.silentMs(baseUrl, now);
  if (needs === 'master' && silentMs >= cluster.suspectAfterMs) return Math.max(since, now - silentMs);
  // A slow address is rarely probed, so its silence would show late.
  if (needs === 'master' && cluster.delayOf(baseUrl) > PROMPT_RESPONSE_MS_MAX) return since;
  return isUnfit(cluster.stateOf(baseUrl, 'life', since)?.stale, needs) ? since : null;
}

/** A lagging node still forwards. */
export function isUnfit(stale: string | null | undefined, needs: Waiting['needs']): boolean {
  return typeof stale === 'string' && (needs === 'any' || stale !== 'lagging');
}

/**
 * Returns the time from which the request's budget counts, while neither it nor a probe is answered
 * (silence.ts). That is up to `OVERDUE_AFTER_MS_MAX` before the first probe, which is sent late.
 */
export function silentSinceOf(cluster: Cluster, { baseUrl, since }: Waiting, now: number): number {
  const probesSilentMs = cluster.silenceAt(baseUrl)?.currentPartMs(now) ?? 0;
  return Math.max(since, now - probesSilentMs - OVERDUE_AFTER_MS_MAX);
}

/** When the request fails, if its address stays silent. */
export function failsAt(cluster: Cluster, request: Waiting, now: number): number {
  const silentSince = silentSinceOf(cluster, request, now);
  return Math.max(silentSince + UNRESPONSIVE_AFTER_MS, request.attempt.retries?.spentAt(silentSince) ?? 0);
}
