/**
 * Keeps an operator's requests to admit or remove a member until a configuration with the change is
 * committed. A request is superseded if the opposite change is requested in the meantime.
 */
import type { ChangeMember, MasterEffect } from '../events';
import { PendingReplies } from './pending-replies';

export class PendingChanges {
  /** The waiting requests. `isNew` is false if the newest configuration already had the requested change. */
  private readonly changes = new PendingReplies<'memberChange', ChangeMember & { readonly isNew: boolean }>(
    'memberChange',
    'This master stepped down before the change was committed. Ask the next master for its members.',
  );

  /** @param isMember whether the node is a member of the newest configuration, committed or not */
  add(change: ChangeMember, isMember: boolean, out: MasterEffect[]): void {
    const isOpposite = ({ node, type }: ChangeMember) => node === change.node && type !== change.type;
    this.changes.finish((each) => (isOpposite(each) ? { outcome: 'superseded' } : null), out);
    const isNew = change.type === 'remove' ? isMember : !isMember;
    this.changes.add({ ...change, isNew });
  }

  /**
   * Replies to the requests that the newest configuration fulfils, and has the broker queue of each removed
   * node deleted. That configuration must be committed.
   */
  finish(members: readonly string[], out: MasterEffect[]): void {
    this.changes.finish(({ type, node, isNew }) => {
      const isFulfilled = type === 'admit' ? members.includes(node) : !members.includes(node);
      if (!isFulfilled) return null;
      if (type === 'remove') out.push({ do: 'removeMember', node });
      return { outcome: 'done', isNew };
    }, out);
  }

  end(problem: 'shutting-down' | 'deposed', out: MasterEffect[]): void {
    this.changes.end(problem, out);
  }
}
