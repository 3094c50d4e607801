/**
 * Decides what happens to a message of the append queue, given the outcome of its append:
 *
 *     appended   The entry is in the log, even if the wait for its write concern has timed out. The client
 *                gets its reply now. Whatever `w` was, the message is settled only when the entry is
 *                committed, because no later master can remove it then.
 *     rejected   This delivery was not appended, and a retry would end in the same way. The client gets its
 *                reply, and the message moves to the rejected queue.
 *     later      This master cannot append the message, or cannot tell whether it did. The message is
 *                retried with the same id, and the client gets no reply yet.
 */
import type { Failure, Outcome } from '#master/core/append';

export type Disposition =
  | { readonly is: 'appended'; readonly seq: number }
  | { readonly is: 'rejected'; readonly why: Failure }
  | { readonly is: 'later' };

export function dispositionOf(outcome: Outcome): Disposition {
  // `trimmed` means that an earlier delivery was appended, and that its entry has been trimmed since.
  if (outcome.outcome === 'acknowledged' || outcome.outcome === 'trimmed') return { is: 'appended', seq: outcome.seq };
  // A refusal is temporary, unless corruption has destroyed data that the append depends on (`lost`).
  if (outcome.outcome === 'refused')
    return outcome.problem === 'lost' ? { is: 'rejected', why: outcome } : { is: 'later' };
  // `unresolved` means that the entry was appended, but the wait for its write concern ended early. If this
  // master was deposed or is shutting down, `stored` is 'unknown', because the next master may truncate the
  // entry.
  if (outcome.outcome === 'unresolved' && outcome.stored === true) return { is: 'appended', seq: outcome.seq };
  // The message's `w` exceeds the number of nodes (`unsatisfiable`), or its entry exceeds the broker's size
  // limit. A retry would end the same way, and hold up the queue.
  if (outcome.outcome === 'unsatisfiable' || outcome.outcome === 'too-large') return { is: 'rejected', why: outcome };
  // The entry may be in the log, from this delivery or an earlier one. A retry finds out by looking up the
  // id.
  if ('stored' in outcome && outcome.stored === 'unknown') return { is: 'later' };
  return { is: 'rejected', why: outcome };
}
