/**
 * Remembers the secondaries that report to this master although they are no members. Such a node gets no
 * entries, and `w=all` does not wait for it. Its operator has probably forgotten SECONDARIES, and believes
 * the log to have more copies than it has.
 */
import type { MemberMessage } from '#protocol/wire/messages';

/** A bound above the size of any cluster. Further nodes are not recorded until others have expired. */
const NODES_MAX = 64;

/** Times are in milliseconds of the monotonic clock. */
export class UnlistedNodes {
  private readonly heardAt = new Map<string, number>();

  /** @param keptMs the silence after which a node is forgotten */
  constructor(private readonly keptMs: number) {}

  /**
   * Records a message of a node that is no member, and returns whether the node is new. Only joins and
   * heartbeats count, because only a secondary sends them. A standby master may fetch or vote.
   */
  record(now: number, { type, node }: MemberMessage): boolean {
    if (type === 'leave') this.heardAt.delete(node);
    if (type !== 'join' && type !== 'heartbeat') return false;
    for (const [each, at] of this.heardAt) if (now - at > this.keptMs) this.heardAt.delete(each);
    const isNew = !this.heardAt.has(node);
    if (isNew && this.heardAt.size >= NODES_MAX) return false;
    this.heardAt.set(node, now);
    return isNew;
  }

  /** Returns the names of the nodes that were heard recently. Some may have become members since. */
  recent(now: number): readonly string[] {
    return [...this.heardAt].flatMap(([node, at]) => (now - at > this.keptMs ? [] : [node])).sort();
  }
}
