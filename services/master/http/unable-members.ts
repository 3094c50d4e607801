/** Explains why a trim or an upgrade is refused when some members are not known to support it. */
import type { MasterPort } from '../ports';

/**
 * Returns the `detail` of the problem, which names `nodes`. A member that is down gets different advice,
 * because its release may be fine: it may only have had no chance to tell a new master what it supports.
 * @param feature the words that follow "supports", such as "trimming"
 * @param requirement a sentence that says what the members that are up must do
 */
export function describeUnableMembers(
  nodes: readonly string[],
  master: Pick<MasterPort, 'members'>,
  { feature, requirement }: { readonly feature: string; readonly requirement: string },
): string {
  const members = master.members();
  const down = nodes.filter((node) => members.some(({ id, status }) => id === node && status !== 'Healthy'));
  const up = nodes.filter((node) => !down.includes(node));
  const sentences = down.map(
    (node) =>
      `${node} is down, and has not told this master that it supports ${feature}: start it, or remove it (rlog members remove ${node})`,
  );
  if (up.length > 0) sentences.push(`${up.join(', ')}: not known to support ${feature}. ${requirement}`);
  return sentences.join('. ');
}
