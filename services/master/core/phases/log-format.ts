/**
 * Decides when a log moves to format 3, which adds streams: at bootstrap, or when an operator upgrades it.
 *
 * A format record marks the change. Nodes of older releases cannot decode that record and stop replicating
 * there, so it is not written while such a node is known. An upgrade considers the current members, and
 * those that are yet to be added (`wanted`).
 */
import type { LogFormat } from '#protocol/record';
import { trace } from '#protocol/trace';
import type { Step, Upgrade } from '../events';
import type { Leadership } from '../leadership/leadership';
import type { MasterState } from '../state';
import type { UpgradeRequest } from './phase';

/**
 * Returns the members and other recently heard nodes that cannot follow a log of format 3. A member that has
 * not reported its support yet (`knowsStreams` is null) is not among them.
 */
export function olderNodesOf({ membership, listening }: MasterState, now: number): readonly string[] {
  const members = membership.members.filter((node) => membership.table.knowsStreams(node) === false);
  return [...new Set([...members, ...listening.heard.older(now)])].filter((node) => !membership.removed.includes(node));
}

/**
 * Returns the format for a log that is bootstrapped now. A member that has not been heard is assumed to run
 * this release.
 */
export function bootstrapFormat(state: MasterState, now: number): LogFormat {
  return olderNodesOf(state, now).length > 0 ? 2 : (state.settings.logFormat ?? 2);
}

/** Appends the format record unless the log has it. The request is answered once the record is committed. */
export function upgradeLog(
  { log, membership }: MasterState,
  leadership: Leadership,
  event: UpgradeRequest,
  { out }: Step,
): void {
  const { request, refusal } = event;
  const answer = (upgrade: Upgrade): void => void out.push({ do: 'reply', to: 'upgrade', request, reply: upgrade });
  if (log.outline.formatAt(log.commitIndex) === 3) return answer({ outcome: 'done' });
  const lacksFormatRecord = log.outline.formatIndex === null;
  const all = new Set([...membership.members, ...membership.wanted]);
  // A node that has not reported its support yet blocks an upgrade, although it would not affect a bootstrap.
  const unconfirmed = [...all].filter((node) => !membership.table.knowsStreams(node));
  if (lacksFormatRecord && unconfirmed.length > 0) return answer({ outcome: 'not-known', nodes: unconfirmed });
  // `refusal` is the answer that an append would get now, or null if appends are accepted. Even an
  // uncommitted format record rules out a downgrade, so it is not written while appends are refused. A
  // refusal as `overloaded` does not prevent the upgrade.
  if (refusal !== null && refusal.problem !== 'overloaded') return answer(refusal);
  if (lacksFormatRecord) out.push(trace('warn', 'log.upgrading', { format: 3 }));
  return leadership.upgrade(request, out);
}
