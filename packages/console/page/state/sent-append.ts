/** Describes an append that this page has sent, and works out its progress from the click to the outcome. */

import { nodeLabel } from '#console/model/node-label';
import type { AppendOutcome, AppendRequest, Receipt } from '#console/model/source';
import type { ClusterView } from '#console/model/view';

export interface SentAppend {
  /** The request. It always has an id, by which `progressOf` finds it among the master's waiting appends. */
  readonly request: AppendRequest & { readonly id: string };
  /** The time of sending, in milliseconds of the monotonic clock. */
  readonly sentAt: number;
  /** The source's latest report on the append while it was in flight, or null if there was none. */
  readonly receipt: Receipt | null;
  /** The outcome, or null while the append is in flight. */
  readonly outcome: AppendOutcome | null;
}

export interface Progress {
  /** The entry's seq, or null if the append has no seq or its seq is not known yet. */
  readonly seq: number | null;
  readonly acks: readonly string[];
  /** The number of nodes that must hold the entry, or null if that is unknown. */
  readonly required: number | null;
}

/**
 * Returns how far an append has got, judged by its outcome, by the master's list of waiting appends, or by
 * its receipt. `view` is null if no state of the cluster is known.
 */
export function progressOf({ request, receipt, outcome }: SentAppend, view: ClusterView | null): Progress {
  if (outcome?.status === 'acknowledged') return { seq: outcome.seq, acks: outcome.acks, required: outcome.w };
  const waiting = view?.waiting.find(({ id }) => id === request.id);
  if (waiting !== undefined) return { seq: waiting.seq, acks: waiting.acks, required: waiting.w };
  if (outcome === null && receipt !== null) return { seq: receipt.seq, acks: receipt.acks, required: receipt.w };
  return { seq: outcome?.seq ?? null, acks: [], required: null };
}

/**
 * Describes the acks that an append still needs: `secondary-2` if it needs every missing node, and otherwise
 * a text like `1 of secondary-1, secondary-2`. Returns null if it needs no more acks, or if the required
 * number is unknown.
 */
export function waitsFor({ acks, required }: Omit<Progress, 'seq'>, nodes: readonly string[]): string | null {
  const missing = nodes.filter((node) => !acks.includes(node)).map(nodeLabel);
  const more = (required ?? 0) - acks.length;
  if (more <= 0) return null;
  const names = missing.join(', ');
  if (more < missing.length) return `${more} of ${names}`;
  return names === '' ? `${more} more` : names;
}
