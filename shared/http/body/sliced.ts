/**
 * Parses large bodies one slice per turn of the event loop, so that heartbeats and small requests
 * pass between the slices. A body of one slice is parsed within the call.
 *
 * Large bodies are parsed one at a time, in the order of their arrival: the others wait as bytes,
 * which count against the budget and take a fraction of the memory of their entries.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ParseTurns } from './turns';

/** Work that yields wherever the event loop may take a turn. */
export type Sliced<Result> = Generator<void, Result, void>;

/** The parsing of one body. */
export interface SlicedBody<Result> {
  readonly work: Sliced<Result>;
  /** Of the body, which has just left the budget. */
  readonly bytes: number;
  /** As in `BodyBounds`. */
  readonly overdraftBytes?: number | undefined;
  /** Bodies with the same key end in the order of their arrival. Undefined: any order will do. */
  readonly key: string | undefined;
  /** Resolves when the next stage has taken the result. No body is parsed until then. */
  readonly handedOver: () => Promise<void>;
}

interface Budget {
  readonly turns: Pick<ParseTurns, 'holdUntil'>;
  take(bytes: number, overdraftBytes?: number): boolean;
  give(bytes: number): void;
}

export class SlicedBodies {
  /** Resolves when the last waiting body has been handed over. Never rejects. */
  private last: Promise<void> = Promise.resolve();
  /** The number of waiting bodies by key. */
  private readonly keys = new Map<string, number>();

  constructor(private readonly budget: Budget) {}

  /** Returns the result of the work, or a promise of it. Throws or rejects as the work does. */
  run<Result>(body: SlicedBody<Result>): Result | Promise<Result> {
    const { work, key } = body;
    const first = key !== undefined && this.keys.has(key) ? null : work.next();
    if (first?.done === true) return first.value;
    return this.enqueue(body);
  }

  private enqueue<Result>({ work, bytes, overdraftBytes, key, handedOver }: SlicedBody<Result>): Promise<Result> {
    const taken = this.budget.take(bytes, overdraftBytes) ? bytes : 0;
    this.count(key, 1);
    const result = this.last
      .then(() => finish(work))
      .finally(() => {
        this.budget.give(taken);
        this.count(key, -1);
      });
    this.last = result.then(() => this.budget.turns.holdUntil(handedOver())).catch(() => undefined);
    return result;
  }

  private count(key: string | undefined, change: number): void {
    if (key === undefined) return;
    const count = (this.keys.get(key) ?? 0) + change;
    if (count === 0) this.keys.delete(key);
    else this.keys.set(key, count);
  }
}

async function finish<Result>(work: Sliced<Result>): Promise<Result> {
  for (;;) {
    await nextTurn();
    const step = work.next();
    if (step.done === true) return step.value;
  }
}
