/**
 * Describes for screen readers what changed between two states of the cluster: the master, the acceptance of
 * appends, and the nodes' states. Numbers are left out, because they change too often.
 */

import { capitalLabel } from '#console/model/node-label';
import type { ClusterView } from '#console/model/view';
import { STATES } from './node-states';

export function announcements(before: ClusterView, after: ClusterView): readonly string[] {
  const changes: string[] = [];
  if (before.master !== after.master)
    changes.push(after.master === null ? 'No node leads the log.' : `${capitalLabel(after.master)} leads the log.`);
  if (after.closed !== undefined && (before.closed === undefined || before.closed?.reason !== after.closed?.reason))
    changes.push(after.closed === null ? 'Appends are accepted.' : `Appends are refused: ${after.closed.detail}`);
  for (const { id, state } of after.nodes) {
    const former = before.nodes.find((node) => node.id === id);
    if (former?.state !== state) changes.push(`${capitalLabel(id)}: ${STATES[state].word}.`);
  }
  return changes;
}
