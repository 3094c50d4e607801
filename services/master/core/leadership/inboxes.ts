/**
 * Keeps the queue at which each member takes messages, and limits what a silent member is sent.
 *
 * RabbitMQ keeps the exclusive queues of a broker that has lost power. After about 800 messages to
 * such a queue, credit flow blocks the sender's whole connection for seconds.
 */
import { announceMs, type Timers } from '#protocol/election-timeout';

/** A live member sends an ack long before it has received so many. */
const UNANSWERED_MAX = 100;

export class Inboxes {
  private readonly known = new Map<string, { readonly queue: string; readonly heardAt: number; unanswered: number }>();

  constructor(private readonly timers: Timers) {}

  /** A member has sent a message, and wants answers in `queue`. `isAnswer`: it shows that the member receives. */
  record(now: number, node: string, queue: string, isAnswer: boolean): void {
    const former = this.known.get(node);
    // A member that cannot receive goes on sending heartbeats, so they allow only what an idle master sends.
    const credit = (now - (former?.heardAt ?? now)) / announceMs(this.timers);
    const unanswered = isAnswer || former?.queue !== queue ? 0 : Math.max(0, former.unanswered - credit);
    this.known.set(node, { queue, heardAt: now, unanswered });
  }

  /** Returns the queues that may get one more message, and counts it. Forgets former members. */
  take(members: readonly string[]): readonly string[] {
    const queues: string[] = [];
    for (const [node, inbox] of this.known) {
      if (!members.includes(node)) this.known.delete(node);
      else if (inbox.unanswered < UNANSWERED_MAX) {
        inbox.unanswered += 1;
        queues.push(inbox.queue);
      }
    }
    return queues;
  }
}
