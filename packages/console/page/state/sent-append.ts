/** Describes an append that this page has sent, and works out its progress from the click to the outcome. */

import { nodeLabel } from '#console/model/node-label';
import { type AppendOutcome, type AppendRequest, type Receipt, storedAfter } from '#console/model/source';
import type { ClusterView } from '#console/model/view';

/** The texts of the append form, by field name. */
export type Draft = Readonly<Record<string, string>>;

export interface SentAppend {
  /** The request. It always has an id, by which `progressOf` finds it among the master's waiting appends. */
  readonly request: AppendRequest & { readonly id: string };
  /** The texts that have left the form with this append. They return to the form if it is refused. */
  readonly typed: Draft;
  /** The time of sending, in milliseconds of the monotonic clock. */
  readonly sentAt: number;
  /** The time of sending by the source's clock, in milliseconds. The lab's clock can stand still. */
  readonly sourceMs: number;
  /** Whether an earlier attempt from this page may have stored the entry. */
  readonly mayBeStored: boolean;
  /** The latest sign that the master has stored the entry and waits for acks, or null if there was none. */
  readonly receipt: Receipt | null;
  /** The outcome, or null while the append is in flight. */
  readonly outcome: AppendOutcome | null;
  /** The nodes that are known to hold the entry now. The list is empty while the append is in flight. */
  readonly holders: readonly string[];
}

/**
 * Returns the outcome of an append, given the outcome of its last attempt.
 *
 * A browser silently sends a request again if a reused connection closes without a response, as it does when
 * a token is revoked. Any attempt may therefore be a repeat, and only a node that has checked the id can say
 * that nothing was stored.
 */
export function overallOutcome({ mayBeStored, receipt }: SentAppend, last: AppendOutcome): AppendOutcome {
  if (last.status === 'acknowledged') return last;
  const wasSeen = receipt !== null;
  const stored = storedAfter(last, { mayBeStored: mayBeStored || wasSeen, mayBeRepeat: true });
  const isInDoubt = last.status === 'refused' && (mayBeStored || wasSeen) && stored !== true;
  return { ...last, stored, status: isInDoubt ? 'unknown' : last.status, seq: last.seq ?? receipt?.seq ?? null };
}

/** Returns whether an attempt of this append has stored its entry, or may yet turn out to have. */
export function mayBeInLog({ outcome }: SentAppend): boolean {
  return outcome?.status !== 'refused' || outcome.stored === true;
}

/** Returns whether the append has ended, and the same request could be acknowledged. */
export function canRepeat({ outcome }: SentAppend): boolean {
  return outcome !== null && (outcome.status === 'acknowledged' || outcome.isFinal !== true);
}

/**
 * Returns whether the append's texts belong in the form again. The form may send them under a new id, so they
 * stay out of it if an attempt may have stored the entry.
 */
export function returnsToForm(outcome: AppendOutcome | null): boolean {
  return outcome?.status === 'refused' && (outcome.isFinal === true || outcome.stored === false);
}

/** Returns whether an acknowledged entry has vanished from every node that held it, other than by a trim. */
export function isHeldNowhere({ outcome, holders }: SentAppend): boolean {
  return outcome?.status === 'acknowledged' && outcome.acks.length > 0 && holders.length === 0;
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
export function progressOf({ request, receipt, outcome, holders }: SentAppend, view: ClusterView | null): Progress {
  if (outcome !== null)
    return { seq: outcome.seq, acks: holders, required: outcome.status === 'acknowledged' ? outcome.w : null };
  const latest = view?.waiting.find(({ id }) => id === request.id) ?? receipt;
  return { seq: latest?.seq ?? null, acks: latest?.acks ?? [], required: latest?.w ?? null };
}

/**
 * Describes the acks that an append still needs: `secondary-2` if it needs every missing node, and otherwise
 * a text like `1 of secondary-1, secondary-2`. Returns null if it needs no more acks, or if the required
 * number is unknown. The master is always one of the required nodes, however many secondaries have acked.
 */
export function waitsFor(
  { acks, required }: Omit<Progress, 'seq'>,
  nodes: readonly string[],
  master: string | null,
): string | null {
  if (master !== null && required !== null && !acks.includes(master)) {
    const others = waitsFor({ acks: [master, ...acks], required }, nodes, master);
    return others === null ? 'the master’s sync' : `the master’s sync and ${others}`;
  }
  const missing = nodes.filter((node) => !acks.includes(node)).map(nodeLabel);
  const more = (required ?? 0) - acks.length;
  if (more <= 0) return null;
  const names = missing.join(', ');
  if (more < missing.length) return `${more} of ${names}`;
  return names === '' ? `${more} more` : names;
}
