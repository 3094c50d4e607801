/**
 * Lets many functions wait for one abort signal through a single listener. A caller may share a signal among
 * thousands of appends, and adding a listener takes time in proportion to those that the signal already has.
 */
const waiting = new WeakMap<AbortSignal, Link>();

/**
 * A member of a circular doubly linked list. A `Set` would be simpler, but under constant churn the hash
 * tables that V8 has replaced keep finished calls alive until a full garbage collection.
 */
class Link {
  previous: Link = this;
  next: Link = this;

  constructor(readonly run: () => void) {}

  /** Removes this link from its list. A second call does nothing. */
  remove(): void {
    this.previous.next = this.next;
    this.next.previous = this.previous;
    this.previous = this;
    this.next = this;
  }
}

/**
 * Calls `run` once when the signal aborts. If the signal has already aborted, `run` is not called.
 * @returns a function that ends the wait
 */
export function whenAborted(signal: AbortSignal, run: () => void): () => void {
  const head = waiting.get(signal) ?? listenTo(signal);
  const link = new Link(run);
  link.previous = head.previous;
  link.next = head;
  head.previous.next = link;
  head.previous = link;
  return () => link.remove();
}

function listenTo(signal: AbortSignal): Link {
  const head: Link = new Link(() => {
    for (let link = head.next; link !== head; link = head.next) {
      link.remove();
      link.run();
    }
  });
  waiting.set(signal, head);
  signal.addEventListener('abort', head.run, { once: true });
  return head;
}
