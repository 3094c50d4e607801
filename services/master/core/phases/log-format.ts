/**
 * Decides when a log gets its format record: at bootstrap, or when an operator upgrades it. Nodes of
 * older releases cannot decode the record and stop replicating there, so neither happens while such
 * a node is known.
 */
import type { LogFormat } from '#protocol/record';
import { trace } from '#protocol/trace';
import type { Step, Upgrade } from '../events';
import type { Leadership } from '../leadership/leadership';
import type { MasterState } from '../state';
import type { UpgradeRequest } from './phase';

/** Nodes that cannot follow a log of format 3: members, and other nodes that were heard lately. */
export function olderNodesOf({ membership, listening }: MasterState, now: number): readonly string[] {
  const members = membership.members.filter((node) => membership.table.knowsStreams(node) === false);
  return [...new Set([...members, ...listening.heard.older(now)])].filter((node) => !membership.removed.includes(node));
}

/** The format of a log that is bootstrapped now. An absent member is assumed to run this release. */
export function bootstrapFormat(state: MasterState, now: number): LogFormat {
  return olderNodesOf(state, now).length > 0 ? 2 : (state.settings.logFormat ?? 2);
}

/** Appends the format record unless the log has it. The request is answered once it is committed. */
export function upgradeLog(
  { log, membership }: MasterState,
  leadership: Leadership,
  event: UpgradeRequest,
  { out }: Step,
): void {
  const { request, refusal } = event;
  const answer = (upgrade: Upgrade): void => void out.push({ do: 'reply', to: 'upgrade', request, reply: upgrade });
  if (log.outline.formatAt(log.commitIndex) === 3) return answer({ outcome: 'done' });
  const isNew = log.outline.formatIndex === null;
  const all = new Set([...membership.members, ...membership.wanted]);
  const nodes = [...all].filter((node) => !membership.table.knowsStreams(node));
  if (isNew && nodes.length > 0) return answer({ outcome: 'not-known', nodes });
  // The record rules out a rollback even if it is never committed, so it is not written without a quorum.
  if (refusal !== null && refusal.problem !== 'overloaded') return answer(refusal);
  if (isNew) out.push(trace('warn', 'log.upgrading', { format: 3 }));
  return leadership.upgrade(request, out);
}
