/**
 * Remembers the order in which this master first heard the broker sessions of each member. A member has one
 * session at a time, so a message from an earlier session than the newest is late, or is a duplicate.
 *
 * The names of sessions have no order of their own, because a counter or a clock would be rolled back
 * together with the member. The order here is wrong if every message of a session arrives after the first
 * message of the next one. A caller must therefore do nothing irreversible because a session seems to be the
 * later one.
 */

/** The number of sessions that are remembered for one member. An older one counts as never heard. */
const SESSIONS_MAX = 16;

export class SessionOrder {
  /** The sessions of each member, oldest first. */
  private readonly heard = new Map<string, string[]>();

  /** Sets the members. The sessions of members that stay are kept. */
  setMembers(members: readonly string[]): void {
    for (const node of this.heard.keys()) if (!members.includes(node)) this.heard.delete(node);
    for (const node of members) if (!this.heard.has(node)) this.heard.set(node, []);
  }

  /**
   * Records that a session has sent a message.
   * @returns true if a later session of this member has been heard
   */
  record(node: string, session: string): boolean {
    const sessions = this.heard.get(node);
    if (sessions === undefined || sessions.at(-1) === session) return false;
    if (sessions.includes(session)) return true;
    if (sessions.push(session) > SESSIONS_MAX) sessions.shift();
    return false;
  }

  /** Corrects the order, because the member has said that this session is over. */
  recordEnded(node: string, session: string): void {
    const sessions = this.heard.get(node) ?? [];
    const at = sessions.indexOf(session);
    if (at > 0) sessions.unshift(...sessions.splice(at, 1));
  }

  /**
   * Returns whether `session` is known to be `other`, or to precede it. Undefined stands for the unnamed
   * sessions of a node of 0.10.0, about which nothing is known.
   */
  isAtOrBefore(node: string, session: string | undefined, other: string | undefined): boolean {
    if (session === undefined || other === undefined) return false;
    const sessions = this.heard.get(node) ?? [];
    const at = sessions.indexOf(session);
    return at >= 0 && at <= sessions.indexOf(other);
  }
}
