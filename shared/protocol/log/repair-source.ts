/**
 * Answers the fetch of another node's repair. The record is committed, so any log that has its index, epoch and
 * reign has that very record, whatever this node's role, vote or lag. The answer proves nothing else: it repeats
 * the asker's epoch, and has no commit index.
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

/** Empty when another node is asked, or this one lacks the record. */
export function answerRepair(fetch: MessageOf<'fetch'>, to: string | null, facts: SourceFacts): FetchEffect[] {
  const { outline, baseIndex } = facts;
  const { epoch, reign, log, node, from, limit, expects, withChecksum = false } = fetch;
  if (to === null || expects === undefined || fetch.repair?.node !== facts.node) return [];
  if (facts.isSuspect || isForeign(log, outline.identity) || !outline.has(endOf(expects))) return [];
  const sender = { epoch, reign, log };
  if (from <= baseIndex) return [{ do: 'send', to, message: { type: 'trimmed', ...sender, baseIndex } }];
  const previous = { prevIndex: from - 1, prevEpoch: fetch.lastEpoch, prevReign: fetch.lastReign };
  const header = {
    type: 'entries',
    ...sender,
    ...previous,
    commit: 0,
    ...(fetch.probe && { probed: facts.node }),
  } as const;
  // Beyond the epoch the two logs may part.
  const lastIndex = fetch.probe ? from - 1 : outline.endOfEpoch(expects.lastEpoch).index;
  return [{ do: 'serve', to: fetch.answerTo ?? to, node, header, lastIndex, limit, withChecksum }];
}
