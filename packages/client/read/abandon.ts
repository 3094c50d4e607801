/**
 * Lets a caller end an iterator while it waits for data. An async generator queues `return()` behind a
 * pending `next()`, so on a quiet stream it would keep its connection open forever.
 */
import { AbortedError, type RlogError } from '../errors';

/** Patches `items` so that its `return()` and `throw()` call `interrupt` first, and returns it. */
export function onAbandon<Item>(
  items: AsyncGenerator<Item, void>,
  interrupt: () => unknown,
): AsyncGenerator<Item, void> {
  const end = items.return.bind(items);
  const fail = items.throw.bind(items);
  items.return = (value) => {
    interrupt();
    return end(value);
  };
  items.throw = (error: unknown) => {
    interrupt();
    return fail(error);
  };
  return items;
}

/**
 * Interrupts the current request of an iterator when its caller ends the iterator. An `AbortSignal` could do
 * that too, but would cost a tenth of the client's CPU time for a short read.
 */
export class Iteration {
  isAbandoned = false;
  private interrupt: ((error: RlogError) => void) | null = null;

  static of<Item>(open: (iteration: Iteration) => AsyncGenerator<Item, void>): AsyncGenerator<Item, void> {
    const iteration = new Iteration();
    return onAbandon(open(iteration), () => iteration.abandon());
  }

  /** Registers the function that interrupts the current request, or null if no request is running. */
  watch(interrupt: ((error: RlogError) => void) | null): void {
    this.interrupt = interrupt;
    if (this.isAbandoned) this.abandon();
  }

  abandon(): void {
    this.isAbandoned = true;
    this.interrupt?.(new AbortedError('the iteration was ended', false));
  }
}
