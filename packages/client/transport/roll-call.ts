/**
 * Finds the silent requests that no node is working on. Behind a load balancer other nodes answer the probes,
 * so those prove nothing. Each request therefore has a name (`Rlog-Call`), and a roll call asks the address, on one
 * new connection after another, who has it. A node that rightly waits says so; a frozen one cannot.
 */
import { type NodeState, stateIn } from './cluster';
import { pause } from './retries';
import type { ResponseHeaders } from './transport';

/** Longer than the keep-alive of an idle tail. */
export const ROLL_CALL_AFTER_MS = 2_300;
/** About 1.5 kB of a header. */
export const NAMES_MAX = 64;
/** A random balancer misses one of three nodes so often in under 1% of the roll calls. That costs a retry. */
const ANSWERS = 12;
/** A count, since a busy client would send too few probes within a fixed time. */
const PROBES_MAX = 40;
const PAUSE_MS = 50;

export interface Named {
  readonly name: string;
  /** Another node could serve it, so a stale node's claim counts only if no node is current. */
  readonly isMobile: boolean;
}

export type SendRollCall = (names: string, isFresh: boolean, signal: AbortSignal) => Promise<ResponseHeaders>;

/** Resolves with the requests that are lost; with none if too few probes are answered. Never rejects. */
export async function lostAmong<Request extends Named>(
  requests: readonly Request[],
  send: SendRollCall,
  stopped: AbortSignal,
): Promise<readonly Request[]> {
  const answers: (NodeState & { readonly names: readonly string[] | undefined })[] = [];
  // Releases up to 0.5.0 name none, and may have any.
  const holderOf = ({ name }: Named): NodeState | undefined =>
    answers.find(({ names }) => names?.includes(name) ?? true);
  const isServed = (request: Named): boolean => {
    const holder = holderOf(request);
    return holder !== undefined && (holder.stale === null || !request.isMobile);
  };
  const names = requests.map(({ name }) => name).join();
  const probes: AbortController[] = [];
  while (answers.length < ANSWERS && !requests.every(isServed) && probes.length < PROBES_MAX && !stopped.aborted) {
    const probe = new AbortController();
    const answered = send(names, probes.push(probe) > 1, probe.signal).then(
      (headers) => answers.push({ ...stateIn(headers), names: headers.get('Rlog-Calls')?.split(',') }),
      () => undefined,
    );
    // The first answer is all that an address of one node needs.
    await (probes.length === 1
      ? Promise.race([answered, pause(4 * PAUSE_MS, probe.signal)])
      : pause(PAUSE_MS, stopped));
  }
  for (const probe of probes) probe.abort();
  if (answers.length < ANSWERS) return [];
  return requests.filter((request) => {
    const holder = holderOf(request);
    // The followers of a master without a quorum are no better.
    const isBetter = ({ stale, epoch }: NodeState) =>
      stale === null && (holder?.stale !== 'no-quorum' || epoch !== holder.epoch);
    return holder === undefined || (!isServed(request) && answers.some(isBetter));
  });
}
