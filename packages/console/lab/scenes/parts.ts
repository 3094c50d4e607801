/** Holds the acts, steps and checks that several scenes share. */
import type { ClusterView } from '#console/model/view';
import type { Act, ActOf } from '../cluster/acts';
import type { SceneStep, Seen } from './scene';

/** Returns an append whose id is its message, so that a second append of the same text is a retry. */
export function append(
  message: string,
  w: ActOf<'append'>['w'],
  more: Partial<Pick<ActOf<'append'>, 'to' | 'timeoutMs'>> = {},
): ActOf<'append'> {
  return { do: 'append', message, id: message, w, timeoutMs: null, expectedSeq: null, ...more };
}

/** Whether appends are accepted, and every node is healthy and has a vote. */
export function isWell({ closed, nodes }: ClusterView): boolean {
  return closed === null && nodes.every(({ state, isVoter }) => isVoter && (state === 'ok' || state === 'Healthy'));
}

/** Returns a scene's first step, which waits until the nodes have found each other and all are healthy. */
export function beginning(caption: string): SceneStep {
  return { acts: [], caption, forMs: 1_200, holds: ({ view }) => isWell(view) };
}

/**
 * The options of a last step in which the cluster recovers. The step skips slow motion, and lasts long enough
 * for the traffic to settle.
 */
export const RECOVERY = { forMs: 1_500, skipsSlowMotion: true } as const;

/**
 * Returns the nodes that are known to hold a waiting append's entry, or null if no append with this id waits.
 */
export function acksOf({ view }: Seen, id: string): readonly string[] | null {
  return view.waiting.find((each) => each.id === id)?.acks ?? null;
}

/** Whether each of these nodes holds exactly these messages. If no node is named, all nodes are checked. */
export function holdsExactly(seen: Seen, messages: readonly string[], ...nodes: string[]): boolean {
  const ids = nodes.length > 0 ? nodes : seen.view.nodes.map(({ id }) => id);
  return ids.every((id) => isEqual(seen.messagesOf(id), messages));
}

export function queued(seen: Seen, node: string): number {
  return seen.node(node).queue?.messages ?? 0;
}

/**
 * Whether only heartbeats and announces are in flight. A step waits for this, so that it does not pause in
 * the middle of an exchange.
 */
export function isQuiet({ inFlight }: Seen): boolean {
  return inFlight.every(({ isRoutine }) => isRoutine);
}

/** Whether only heartbeats and announces are in flight, and the queue of every secondary is empty. */
export function isSettled(seen: Seen): boolean {
  return isQuiet(seen) && seen.view.nodes.every(({ id, role }) => role === 'master' || queued(seen, id) === 0);
}

export function isEqual(a: readonly string[] | null, b: readonly string[]): boolean {
  return a !== null && a.length === b.length && b.every((each, at) => a[at] === each);
}

/**
 * Makes these nodes lose each batch with the probability `dropRate`. They still vote. A rate of 0 ends the
 * fault.
 */
export function setDropRate(dropRate: number, ...nodes: string[]): Act[] {
  return nodes.map((node) => ({ do: 'faults', node, change: { dropRate } }));
}
