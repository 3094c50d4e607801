/** Explains a trim or an upgrade that is refused because of some members. */
import type { MasterPort } from '../ports';

/**
 * A member that is down cannot tell a new master what it supports, whatever its release.
 * @param feature to follow "support"
 * @param requirement of the members that are up
 */
export function unableMembers(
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
