/** Works out which nodes a membership change has to wait for. */
import { nodeLabel } from '#console/model/node-label';
import type { MemberChange } from '#console/model/operator';
import type { ClusterView } from '#console/model/view';
import { list } from '../format';

/**
 * Returns a sentence that names the nodes for which the change waits, or null if it needs no absent node. A
 * change is committed by a majority of the voters that it leaves.
 */
export function changeWait({ kind, node }: MemberChange, { nodes, master }: ClusterView): string | null {
  if (kind === 'transfer') return null;
  const voters = nodes.filter(({ id, isVoter }) => isVoter === true && id !== node);
  // The master hears an `unreported` member, although the page cannot read it.
  const absent = voters.filter(({ id, state }) => id !== master && state !== 'Healthy' && state !== 'unreported');
  const lacking = Math.floor(voters.length / 2) + 1 - (voters.length - absent.length);
  if (absent.length === 0 || lacking <= 0) return null;
  const names = absent.map(({ id }) => nodeLabel(id));
  const awaited = lacking < names.length ? `${lacking} of ${list(names)}` : list(names);
  const change = kind === 'remove' ? 'removal' : 'addition';
  return `The ${change} waits for ${awaited}, because a majority of the remaining voters must be up.`;
}
