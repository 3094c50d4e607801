/** A master lists waiting requests, and a client sends copies of a silent one. The console shows appends. */
import type { WaitingAppend } from './view';

/** One for each entry, with the time of its first request and the highest `w`. @param requests the oldest first */
export function appendsAmong(requests: readonly WaitingAppend[]): WaitingAppend[] {
  const bySeq = new Map<number, WaitingAppend>();
  for (const request of requests) {
    const first = bySeq.get(request.seq) ?? request;
    bySeq.set(request.seq, { ...first, w: Math.max(first.w, request.w) });
  }
  return [...bySeq.values()];
}
