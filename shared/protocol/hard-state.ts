/**
 * Defines the hard state, which a node keeps durably beside its log. It holds Raft's currentTerm and votedFor
 * (§5.2), the commit index and the trim point.
 *
 * Two of its fields hold the identity of a log (identity.ts), and they answer different questions:
 *
 * - `log`: in which log were `epoch` and `votedFor` adopted? An epoch number means nothing in another log.
 * - `identity`: to which log does this node belong? The node follows only that log and its later branches.
 *
 * Usually the two are equal. They differ when a blank node answers the vote request of a candidate for log A:
 * `log` becomes A, but `identity` stays null. The candidate may lose, so the node stays free to join another
 * log. Once the node follows an elected master of A, `identity` becomes A too.
 */
import type { TrimmedRange } from './bookkeeping';
import type { Identity } from './identity';
import { InvariantError } from './invariant';

export interface HardState {
  /** The highest epoch that the node has adopted (Raft: currentTerm), or 0 if it has adopted none. */
  readonly epoch: number;
  /** The random id of that epoch, or '' with epoch 0. */
  readonly reign: string;
  /** The candidate that got this node's vote in the epoch, as `node/store`, or null if none did. */
  readonly votedFor: string | null;
  /**
   * The log in which the epoch counts, as the epoch's master or candidate named it. Null if the node has no
   * epoch, or if both the candidate and this node were blank.
   */
  readonly log: Identity | null;
  /**
   * The log to which this node belongs, with all branches that the node knows of. The node learns it from its
   * own records, from an elected master, or from a candidate of a later branch. Null while the node is blank.
   * A disk store keeps this field in its manifest, and the other fields in `promise.json`.
   */
  readonly identity: Identity | null;
  /**
   * The index up to which the log is known to be committed. It may be too low, but is never above the durable
   * end of the log.
   */
  readonly commit: number;
  /** The trim point (log/trim-point.ts) and the log that it applies to. Absent if no trim is known. */
  readonly trimmed?: TrimmedRange & { readonly log: Identity };
}

/** The hard state of a new store. */
export const NO_HARD_STATE: HardState = { epoch: 0, reign: '', votedFor: null, log: null, identity: null, commit: 0 };

type Vote = Pick<HardState, 'epoch' | 'reign' | 'votedFor'>;

/**
 * Throws an `InvariantError` unless `next` may replace `current` within one log and branch: the epoch never
 * falls, and a node gives one vote in each epoch (Raft §5.2).
 */
export function checkVote(current: Vote, next: Vote): void {
  const { epoch, reign, votedFor } = current;
  if (next.epoch < epoch) throw new InvariantError('the epoch never falls', { epoch, next: next.epoch });
  if (next.epoch > epoch || (next.reign === reign && next.votedFor === votedFor)) return;
  const values = { epoch, reign, votedFor, nextReign: next.reign, nextVote: next.votedFor };
  throw new InvariantError('an epoch has one vote', values);
}
