/**
 * Keeps the appends of a client's views, `json()` and `events()`, in the order of their calls. An async
 * schema delays the append that it checks, and a later append would otherwise overtake it.
 */
import { copyOfOptions } from '../append/arguments';
import type { CallOptions } from '../transport/call';
import { type Awaitable, isThenable } from './awaitable';

export class CallOrder {
  /** Resolves when all calls so far have been sent or have failed. It is null if no call is waiting. */
  private last: Promise<unknown> | null = null;

  /** @param wait waits for `event`, and rejects when the call's deadline passes or its signal aborts */
  constructor(private readonly wait: (event: Promise<unknown>, options: CallOptions) => Promise<void>) {}

  /**
   * Calls `send` once `lines` are ready and all earlier calls have been sent or have failed. The time of that
   * wait is deducted from `timeoutMs`.
   */
  async run<Lines, Options extends CallOptions, Result>(
    lines: Awaitable<Lines>,
    given: Options,
    send: (lines: Lines, options: Options) => Promise<Result>,
  ): Promise<Result> {
    const before = this.last;
    if (before === null && !isThenable(lines)) return send(lines, given);
    const options = copyOfOptions(given);
    const calledAt = performance.now();
    const ready = Promise.all([lines, before]);
    const sent = this.wait(ready, options).then(async () => {
      const { timeoutMs } = options;
      const left = timeoutMs === undefined ? {} : { timeoutMs: Math.max(0, calledAt + timeoutMs - performance.now()) };
      // The wrapper object lets `sent` resolve when the append is sent, rather than when it is acknowledged.
      return { result: send((await ready)[0], { ...options, ...left }) };
    });
    const last = Promise.allSettled([before, sent]).then(() => {
      if (this.last === last) this.last = null;
    });
    this.last = last;
    return (await sent).result;
  }
}
