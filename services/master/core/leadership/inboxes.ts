/**
 * Remembers the queue at which each member receives direct messages, and limits the number of announcements
 * that are sent to a silent member.
 *
 * The limit is needed because a RabbitMQ cluster keeps the exclusive queues of a broker that has lost power.
 * After about 800 messages to such a queue, credit flow blocks the sender's whole connection for seconds.
 */
import { announceMs, type Timers } from '#protocol/election-timeout';

/** The limit on unanswered messages to one member. A live member sends an ack long before it is reached. */
const UNANSWERED_MAX = 100;

export class Inboxes {
  private readonly known = new Map<string, { readonly queue: string; readonly heardAt: number; unanswered: number }>();

  constructor(private readonly timers: Timers) {}

  /**
   * Records that a member has sent a message, and wants replies in `queue`.
   * @param isAnswer the message shows that the member receives messages, so its count of unanswered ones is
   * reset
   */
  record(now: number, node: string, queue: string, isAnswer: boolean): void {
    const former = this.known.get(node);
    // A member that cannot receive still sends heartbeats. A heartbeat therefore does not reset the count,
    // but only lowers it by the number of announcements that an idle master would have sent meanwhile.
    const credit = (now - (former?.heardAt ?? now)) / announceMs(this.timers);
    const unanswered = isAnswer || former?.queue !== queue ? 0 : Math.max(0, former.unanswered - credit);
    this.known.set(node, { queue, heardAt: now, unanswered });
  }

  /**
   * Returns the queues that may get one more message, and counts that message. Also forgets former members.
   * @param wanted the members to which the message is to go
   */
  take(members: readonly string[], wanted: readonly string[] = members): readonly string[] {
    const queues: string[] = [];
    for (const [node, inbox] of this.known) {
      if (!members.includes(node)) this.known.delete(node);
      else if (wanted.includes(node) && inbox.unanswered < UNANSWERED_MAX) {
        inbox.unanswered += 1;
        queues.push(inbox.queue);
      }
    }
    return queues;
  }
}
