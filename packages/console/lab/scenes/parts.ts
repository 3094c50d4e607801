/** What several scenes say in the same way. */
import type { ClusterView } from '#console/model/view';
import type { Act, ActOf } from '../cluster/acts';
import type { SceneStep, Seen } from './scene';

/** The message is the id, too, so a second append of a text is a retry. */
export function append(
  message: string,
  w: ActOf<'append'>['w'],
  more: Partial<Pick<ActOf<'append'>, 'to' | 'timeoutMs'>> = {},
): ActOf<'append'> {
  return { do: 'append', message, id: message, w, timeoutMs: null, expectedSeq: null, ...more };
}

/** Every node is up, follows the master and has a vote. */
export function isWell({ closed, nodes }: ClusterView): boolean {
  return closed === null && nodes.every(({ state, isVoter }) => isVoter && (state === 'ok' || state === 'Healthy'));
}

/** The first step: the nodes find each other, and every heartbeat has said so. */
export function beginning(caption: string): SceneStep {
  return { acts: [], caption, forMs: 1_200, holds: ({ view }) => isWell(view) };
}

/** For a last step, in which the cluster recovers: its result is shown once the traffic has settled. */
export const RECOVERY = { forMs: 1_500, skipsSlowMotion: true } as const;

/** Names of the nodes that are known to hold the entry whose client waits; null: none waits with this id. */
export function acksOf({ view }: Seen, id: string): readonly string[] | null {
  return view.waiting.find((each) => each.id === id)?.acks ?? null;
}

/** Whether a reader of each of these nodes sees exactly these messages. Without names: of every node. */
export function shows(seen: Seen, messages: readonly string[], ...nodes: string[]): boolean {
  const ids = nodes.length > 0 ? nodes : seen.view.nodes.map(({ id }) => id);
  return ids.every((id) => isEqual(seen.messagesOf(id), messages));
}

export function queued(seen: Seen, node: string): number {
  return seen.node(node).queue?.messages ?? 0;
}

/** No message but heartbeats is on its way, so the picture shows a result. */
export function isQuiet({ inFlight }: Seen): boolean {
  return inFlight.every(({ isRoutine }) => isRoutine);
}

/** It is quiet, and every queue is empty. */
export function isSettled(seen: Seen): boolean {
  return isQuiet(seen) && seen.view.nodes.every(({ id, role }) => role === 'master' || queued(seen, id) === 0);
}

export function isEqual(a: readonly string[] | null, b: readonly string[]): boolean {
  return a !== null && a.length === b.length && b.every((each, at) => a[at] === each);
}

/** Nodes that vote, and lose this share of their entries. */
export function lose(dropRate: number, ...nodes: string[]): Act[] {
  return nodes.map((node) => ({ do: 'faults', node, change: { dropRate } }));
}
