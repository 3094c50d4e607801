/**
 * Decides which members are believed to be up, from the time since their last message. Any message counts,
 * so a member that is slow to append stays Healthy as long as it sends heartbeats.
 *
 *     Unknown (at the start) ──not heard while this node listened for unhealthyAfterMs──▶ Unhealthy
 *     any status ──a message arrives──▶ Healthy
 *     Healthy ──silent for suspectAfterMs──▶ Suspected ──silent for unhealthyAfterMs──▶ Unhealthy
 *     any status ──it leaves, holds a foreign log, or is too old for the log's format──▶ Unhealthy
 *
 * Times are milliseconds of the caller's monotonic clock.
 */

/**
 * The status of a member. Unknown means that the member has not been heard yet, and is not overdue. A member
 * that is never heard goes straight to Unhealthy, because Suspected would count as alive.
 */
export type MemberStatus = 'Unknown' | 'Healthy' | 'Suspected' | 'Unhealthy';

/** A change of a member's status. */
export interface Transition {
  readonly node: string;
  readonly from: MemberStatus;
  readonly to: Exclude<MemberStatus, 'Unknown'>;
  /** The time for which the member had been silent before the change, or null if it had never been heard. */
  readonly silentMs: number | null;
}

interface Watched {
  status: MemberStatus;
  /** The time of the member's last message, or null if it has never been heard. */
  lastSeenAt: number | null;
  /**
   * The time since which this node has listened for the member without a break, or null while it is not
   * listening.
   */
  awaitedSince: number | null;
  /** The member's last message announced its shutdown. */
  hasLeft: boolean;
}

/**
 * The statuses of the members. Each `record…` method returns the transition, or null if the status is
 * unchanged.
 */
export class FailureDetector {
  private readonly watched = new Map<string, Watched>();

  constructor(private readonly bounds: { readonly suspectAfterMs: number; readonly unhealthyAfterMs: number }) {}

  /** Sets the members. The statuses of members that stay are kept. */
  setMembers(members: readonly string[]): void {
    for (const node of [...this.watched.keys()]) {
      if (!members.includes(node)) this.watched.delete(node);
    }
    for (const node of members) {
      if (!this.watched.has(node))
        this.watched.set(node, { status: 'Unknown', lastSeenAt: null, awaitedSince: null, hasLeft: false });
    }
  }

  /** Records a message from the member, which becomes Healthy. */
  recordHeard(now: number, node: string): Transition | null {
    const member = this.watched.get(node);
    if (member === undefined) return null;
    const silentMs = member.lastSeenAt === null ? null : now - member.lastSeenAt;
    member.lastSeenAt = now;
    member.hasLeft = false;
    return become(node, member, 'Healthy', silentMs);
  }

  /** Marks a member that has announced its shutdown as Unhealthy. */
  recordLeft(now: number, node: string): Transition | null {
    const transition = this.recordGone(now, node);
    const member = this.watched.get(node);
    if (member !== undefined) member.hasLeft = true;
    return transition;
  }

  /** Marks a member that is known to be gone as Unhealthy, without waiting for a timeout. */
  recordGone(now: number, node: string): Transition | null {
    const member = this.watched.get(node);
    if (member === undefined) return null;
    return become(node, member, 'Unhealthy', member.lastSeenAt === null ? null : now - member.lastSeenAt);
  }

  /**
   * Updates the members that have been silent for too long, and returns their transitions.
   * @param isListening Whether the members' messages can reach this node. A standby gets none, so its Unknown
   * members must not become overdue.
   */
  tick(now: number, isListening = true): Transition[] {
    const transitions: Transition[] = [];
    for (const [node, member] of this.watched) {
      member.awaitedSince = isListening ? (member.awaitedSince ?? now) : null;
      if (member.status === 'Unknown' && now - (member.awaitedSince ?? now) >= this.bounds.unhealthyAfterMs) {
        member.status = 'Unhealthy';
        transitions.push({ node, from: 'Unknown', to: 'Unhealthy', silentMs: null });
      }
      if (member.lastSeenAt === null || !isUp(member.status)) continue;
      const silentMs = now - member.lastSeenAt;
      const transition = become(node, member, this.statusAfter(silentMs), silentMs);
      if (transition !== null) transitions.push(transition);
    }
    return transitions;
  }

  statusOf(node: string): MemberStatus {
    return this.watched.get(node)?.status ?? 'Unknown';
  }

  /** Returns whether the member is Healthy or Suspected. */
  isAlive(node: string): boolean {
    return isUp(this.statusOf(node));
  }

  /** Returns whether the member's last message announced its shutdown. */
  hasLeft(node: string): boolean {
    return this.watched.get(node)?.hasLeft ?? false;
  }

  /** Returns the time since the member's last message, or null if the member has never been heard. */
  silentMs(now: number, node: string): number | null {
    const lastSeenAt = this.watched.get(node)?.lastSeenAt ?? null;
    return lastSeenAt === null ? null : now - lastSeenAt;
  }

  /** Returns the number of members that are Healthy or Suspected. */
  aliveCount(): number {
    let alive = 0;
    for (const { status } of this.watched.values()) if (isUp(status)) alive += 1;
    return alive;
  }

  toString(): string {
    return [...this.watched].map(([node, { status }]) => `${node}:${status}`).join(' ');
  }

  private statusAfter(silentMs: number): Transition['to'] {
    if (silentMs >= this.bounds.unhealthyAfterMs) return 'Unhealthy';
    return silentMs >= this.bounds.suspectAfterMs ? 'Suspected' : 'Healthy';
  }
}

function isUp(status: MemberStatus): boolean {
  return status === 'Healthy' || status === 'Suspected';
}

function become(node: string, member: Watched, to: Transition['to'], silentMs: number | null): Transition | null {
  const from = member.status;
  if (from === to) return null;
  member.status = to;
  return { node, from, to, silentMs };
}
