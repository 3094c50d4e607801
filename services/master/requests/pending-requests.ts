/**
 * Numbers all requests to the core. For a request that the core answers with a `reply` effect, it also
 * provides a promise of that reply.
 */
import type { MasterEvent, Replies, Reply } from '../core/events';

export class PendingRequests {
  private readonly waiting = new Map<number, (reply: never) => void>();
  private count = 0;

  constructor(private readonly dispatch: (event: MasterEvent) => void) {}

  /** Returns a new request number, which no other request to this core has. */
  next(): number {
    this.count += 1;
    return this.count;
  }

  /** Dispatches the event under a new request number, and resolves with the core's reply. */
  ask<Kind extends keyof Replies>(eventOf: (request: number) => MasterEvent): Promise<Replies[Kind]> {
    const request = this.next();
    return new Promise((resolve) => {
      this.waiting.set(request, resolve);
      this.dispatch(eventOf(request));
    });
  }

  reply({ request, reply }: Reply): void {
    this.waiting.get(request)?.(reply as never);
    this.waiting.delete(request);
  }
}
