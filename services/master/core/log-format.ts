/**
 * Decides when a log gets its format record: at bootstrap, or when an operator upgrades it. Nodes of
 * older releases cannot decode the record and stop replicating there, so neither happens while such
 * a node is known.
 */
import type { LogFormat } from '#protocol/record';
import { trace } from '#protocol/trace';
import type { Step, Upgrade, UpgradeLog } from './events';
import { refused } from './refusals';
import type { MasterState } from './state';
import type { MasterView } from './view';

/** The format of a log that is bootstrapped now. An absent member is assumed to run this release. */
export function bootstrapFormat({ settings }: MasterState, view: MasterView, now: number): LogFormat {
  return view.olderNodes(now).length > 0 ? 2 : (settings.logFormat ?? 2);
}

/** Appends the format record unless the log has it. The request is answered once it is committed. */
export function upgradeLog({ request }: UpgradeLog, state: MasterState, view: MasterView, { now, out }: Step): void {
  const { reigning, log, membership, isStopping } = state;
  const answer = (upgrade: Upgrade): void => void out.push({ do: 'reply', to: 'upgrade', request, reply: upgrade });
  const refusal = view.refusal(now);
  if (reigning === null || view.phaseName !== 'reigning' || isStopping)
    return answer(refusal ?? refused('recovering', 'Not ready yet.', view.situation(now)));
  if (log.outline.formatAt(log.commitIndex) === 3) return answer({ outcome: 'done' });
  const isNew = log.outline.formatIndex === null;
  const all = new Set([...membership.members, ...membership.wanted]);
  const nodes = [...all].filter((node) => !membership.table.knowsStreams(node));
  if (isNew && nodes.length > 0) return answer({ outcome: 'not-known', nodes });
  // The record rules out a rollback even if it is never committed, so it is not written without a quorum.
  if (refusal !== null && refusal.problem !== 'overloaded') return answer(refusal);
  if (isNew) out.push(trace('warn', 'log.upgrading', { format: 3 }));
  return reigning.upgrade(request, out);
}
