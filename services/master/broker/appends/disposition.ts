/**
 * Decides what becomes of a message in the queue of appends once its append has ended:
 *
 *     appended   answered now, and settled once the entry is committed, whatever `w` it asked for:
 *                no later master can remove it then. A timeout is an answer too: the entry is in
 *                the log
 *     rejected   it is in no log, and the same message again would end the same: answered, and
 *                moved to the rejected ones
 *     later      this master cannot take it, or cannot tell what became of it: it is retried with
 *                the same id, and nobody is answered
 */
import type { Failure, Outcome } from '#master/core/append';

/** What happens to the message. */
export type Disposition =
  | { readonly is: 'appended'; readonly seq: number }
  | { readonly is: 'rejected'; readonly why: Failure }
  | { readonly is: 'later' };

export function dispositionOf(outcome: Outcome): Disposition {
  if (outcome.outcome === 'acknowledged' || outcome.outcome === 'trimmed') return { is: 'appended', seq: outcome.seq };
  if (outcome.outcome === 'refused')
    return outcome.problem === 'lost' ? { is: 'rejected', why: outcome } : { is: 'later' };
  if (outcome.outcome === 'unresolved' && outcome.stored === true) return { is: 'appended', seq: outcome.seq };
  // A retry would end the same way, and hold up the queue.
  if (outcome.outcome === 'unsatisfiable' || outcome.outcome === 'too-large') return { is: 'rejected', why: outcome };
  if ('stored' in outcome && outcome.stored === 'unknown') return { is: 'later' };
  return { is: 'rejected', why: outcome };
}
