/**
 * Answers the fetch with which another node asks for a copy of its damaged records (repair.ts).
 *
 * The wanted record is committed, so any log that has its index, epoch and reign holds the very same record.
 * This node can therefore answer whatever its role, vote or lag. The asker must not learn an epoch or a
 * commit index from such a node, so the answer repeats the asker's epoch and carries a commit index of 0.
 */
import { isForeign } from '../identity';
import { endOf, type MessageOf } from '../wire/messages';
import type { OutlineView } from './outline';
import type { FetchEffect } from './replica-log';

export interface SourceFacts {
  readonly node: string;
  readonly outline: OutlineView;
  readonly baseIndex: number;
  /** This node is foreign, or its log differs from the master's. */
  readonly isSuspect: boolean;
}

/**
 * Returns the effect that answers the fetch. Returns no effect if the fetch is meant for another node, or if
 * this node is suspect or its log does not include the wanted record. That record is the first that the fetch
 * asks for, and `expects` identifies it.
 * @param to the fetch's AMQP reply queue, or null if it has none
 */
export function answerRepair(fetch: MessageOf<'fetch'>, to: string | null, facts: SourceFacts): FetchEffect[] {
  const { outline, baseIndex } = facts;
  const { epoch, reign, log, node, from, limit, expects: wanted, withChecksum = false } = fetch;
  if (to === null || wanted === undefined || fetch.repair?.node !== facts.node) return [];
  if (facts.isSuspect || isForeign(log, outline.identity) || !outline.has(endOf(wanted))) return [];
  const sender = { epoch, reign, log };
  if (from <= baseIndex) return [{ do: 'send', to, message: { type: 'trimmed', ...sender, baseIndex } }];
  // Both logs have the wanted record, so they also agree on the record before it. The asker's description of
  // that previous record can therefore be repeated without a check.
  const previous = { prevIndex: from - 1, prevEpoch: fetch.lastEpoch, prevReign: fetch.lastReign };
  const header = {
    type: 'entries',
    ...sender,
    ...previous,
    commit: 0,
    ...(fetch.probe && { probed: facts.node }),
  } as const;
  // A probe asks for an answer without records, in which `probed` tells the asker that this node has the
  // record. Any other answer stops at the end of the wanted record's epoch, because the two logs may diverge
  // after it.
  const lastIndex = fetch.probe ? from - 1 : outline.endOfEpoch(wanted.lastEpoch).index;
  // `answerTo` is the asker's separate queue for records, in which they delay no other message.
  return [{ do: 'serve', to: fetch.answerTo ?? to, node, header, lastIndex, limit, withChecksum }];
}
