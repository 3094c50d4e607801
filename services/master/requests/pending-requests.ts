/** Turns a request to the core and the effect that answers it into a promise. */
import type { MasterEvent } from '../core/events';

export interface RequestPort {
  /** A number for the next request; no other request of this node has it. */
  readonly next: () => number;
  readonly dispatch: (event: MasterEvent) => void;
}

/** The requests of one kind that wait for the core's answer. */
export class PendingRequests<Answer> {
  private readonly waiting = new Map<number, (answer: Answer) => void>();

  constructor(private readonly core: RequestPort) {}

  /** Dispatches the event under a new request number, and resolves with the core's answer. */
  ask(eventOf: (request: number) => MasterEvent): Promise<Answer> {
    const request = this.core.next();
    return new Promise((resolve) => {
      this.waiting.set(request, resolve);
      this.core.dispatch(eventOf(request));
    });
  }

  answer(request: number, answer: Answer): void {
    this.waiting.get(request)?.(answer);
    this.waiting.delete(request);
  }
}
