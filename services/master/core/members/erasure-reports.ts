/**
 * Keeps what each member has last reported about erasures (shared/protocol/erasure.ts).
 *
 * A member that has finished an erasure can get the erased entries back: it may set its log aside, and fetch
 * them from a node that has not finished. That takes a new session. So a report counts only until another
 * session of the member is heard, and only for the leadership to which it was sent.
 */
import {
  type EpochId,
  type ErasureReport,
  isSameEpoch,
  type MessageOf,
  type WireMessage,
} from '#protocol/wire/messages';

/** Times are in milliseconds. */
export class ErasureReports {
  /** Whether each member's release knows erase records, according to its last heartbeat or join. */
  private readonly abilities = new Map<string, boolean>();
  private readonly heartbeats = new Map<string, MessageOf<'heartbeat'>>();
  /** The time at which the newest session of each member was last heard. */
  private readonly newestHeardAt = new Map<string, number>();

  /** @param silenceMs the time after which a silent session counts as ended */
  constructor(private readonly silenceMs: number) {}

  /** Sets the members. The reports of members that stay are kept. */
  setMembers(members: readonly string[]): void {
    for (const node of this.newestHeardAt.keys()) if (!members.includes(node)) this.forget(node);
  }

  forget(node: string): void {
    for (const each of [this.abilities, this.heartbeats, this.newestHeardAt]) each.delete(node);
  }

  /**
   * @param isLate whether the message seems to be from an earlier session than the newest (session-order.ts)
   */
  recordHeard(now: number, message: WireMessage & { readonly node: string }, isLate: boolean): void {
    const { node, type } = message;
    // The order of the sessions can be wrong, so a session that outlasts the newest one is believed.
    if (isLate && now - (this.newestHeardAt.get(node) ?? now) < this.silenceMs) return;
    if (!isLate) this.newestHeardAt.set(node, now);
    if (type === 'heartbeat' || type === 'join') this.abilities.set(node, message.erasure !== undefined);
    const known = this.heartbeats.get(node);
    if (type === 'heartbeat') this.heartbeats.set(node, message);
    else if (known !== undefined && outdates(message, known)) this.heartbeats.delete(node);
  }

  /** Returns whether the member can follow a log with an erase record, or null if it has not said so yet. */
  canErase(node: string): boolean | null {
    return this.abilities.get(node) ?? null;
  }

  /** Returns the member's current report to this leadership, or null if there is none. */
  reportOf(node: string, leadership: EpochId): ErasureReport | null {
    const beat = this.heartbeats.get(node);
    if (beat?.erasure === undefined || !isSameEpoch(beat, leadership)) return null;
    // Beyond the heartbeat's index, the member's erase record need not be the leader's.
    return { ...beat.erasure, finishedIndex: Math.min(beat.erasure.finishedIndex, beat.index) };
  }
}

/** Returns whether the message shows that the member may no longer be as its heartbeat has described it. */
function outdates(message: WireMessage, beat: MessageOf<'heartbeat'>): boolean {
  if (message.type === 'ack' || message.type === 'join')
    return message.store !== beat.store || message.session !== beat.session;
  // A fetch names no session, and the join before it may have been lost.
  return message.type === 'fetch' && message.from <= (beat.erasure?.finishedIndex ?? 0);
}
