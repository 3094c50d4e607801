/**
 * Merges a master's list of waiting requests into a list of waiting appends. A client sends copies of a
 * request that stays unanswered (hedging), so several requests may wait for the same entry.
 */
import type { WaitingAppend } from './view';

/**
 * Returns one append for each entry, with the time of its first request and the highest `w` of its requests.
 *
 * @param requests the waiting requests, oldest first
 */
export function appendsAmong(requests: readonly WaitingAppend[]): WaitingAppend[] {
  const bySeq = new Map<number, WaitingAppend>();
  for (const request of requests) {
    const first = bySeq.get(request.seq) ?? request;
    bySeq.set(request.seq, { ...first, w: Math.max(first.w, request.w) });
  }
  return [...bySeq.values()];
}
