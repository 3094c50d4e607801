/**
 * Keeps the queue at which each member takes messages, and limits what a silent member is sent.
 *
 * RabbitMQ keeps the exclusive queues of a broker that has lost power. After about 800 messages to
 * such a queue, credit flow blocks the sender's whole connection for seconds.
 */

/** A live member sends a heartbeat long before it has received so many. */
const UNANSWERED_MAX = 100;

export class Inboxes {
  private readonly known = new Map<string, { readonly queue: string; unanswered: number }>();

  /** A member has sent a message, and wants answers in `queue`. */
  record(node: string, queue: string): void {
    this.known.set(node, { queue, unanswered: 0 });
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
