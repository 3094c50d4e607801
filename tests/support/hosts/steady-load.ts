/** Sends requests at a fixed rate, whether or not earlier ones are answered, and records the outcomes. */
import { eventually } from '../eventually';

/** Longer than the client's 30 s of retries, so that its error names the cause of a stall. */
const STALL_MS_MAX = 45_000;
/** Timers are coarse; each tick sends the requests that are due. */
const TICK_MS = 10;

export class SteadyLoad<Result> {
  readonly results: Result[] = [];
  readonly errors: string[] = [];
  /** Times of the successes, from `performance.now()`, ascending. */
  readonly succeededAt: number[] = [];
  /** Numbers of the unanswered requests, ascending. */
  private readonly pending = new Set<number>();
  private sent = 0;
  private readonly timer: NodeJS.Timeout;

  constructor(
    private readonly perSecond: number,
    private readonly request: (number: number) => Promise<Result>,
    /** While so many are unanswered, due requests are skipped. */
    private readonly pendingMax = Number.POSITIVE_INFINITY,
  ) {
    const startedAt = performance.now();
    this.timer = setInterval(() => {
      while (this.sent < ((performance.now() - startedAt) * perSecond) / 1000) void this.send(this.sent++);
    }, TICK_MS);
  }

  /** Resolves when the next `count` requests, and all before them, have succeeded. */
  async untilSucceeded(count: number, what: string): Promise<void> {
    const end = this.sent + count;
    const look = () => {
      const [oldest = this.sent] = this.pending;
      if (oldest < end && this.errors.length === 0) throw new Error(`request ${oldest} is unanswered`);
    };
    await eventually(what, look, { withinMs: (count * 1000) / this.perSecond + STALL_MS_MAX });
    if (this.errors.length > 0) throw new Error(`not so: ${what}\nA request failed: ${this.errors[0]}`);
  }

  /** Sends no more, and resolves when every request is answered. */
  async stop(): Promise<void> {
    clearInterval(this.timer);
    const look = () => {
      if (this.pending.size > 0) throw new Error(`${this.pending.size} are not`);
    };
    await eventually('the last requests are answered', look, { withinMs: STALL_MS_MAX });
  }

  private async send(number: number): Promise<void> {
    if (this.pending.size >= this.pendingMax) return;
    this.pending.add(number);
    try {
      this.results.push(await this.request(number));
      this.succeededAt.push(performance.now());
    } catch (error) {
      this.errors.push(String(error));
    }
    this.pending.delete(number);
  }
}

/** The longest time between `from` and `to` that contains none of the ascending `times`. */
export function longestGap(times: readonly number[], { from, to }: { from: number; to: number }): number {
  const marks = [from, ...times.filter((time) => time > from && time < to), to];
  return marks.reduce((longest, time, at) => Math.max(longest, time - (marks[at - 1] ?? time)), 0);
}
