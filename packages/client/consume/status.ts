/** Derives the `status` of a consumer or a subscription from what it is doing. */
import { Outages } from '../transport/outages';

/**
 * The activity of a consumer or a subscription. None of the states means that it has caught up; use
 * `caughtUp()` to learn that.
 *
 * - `starting`: it is finding its position, or no node has answered yet.
 * - `standby`: another instance is active.
 * - `idle`: it waits for input, which may be a backlog that has not arrived yet.
 * - `handling`: the handler or `onProgress` is running, or a batch is being committed.
 * - `retrying`: a callback has failed, and no retry has succeeded yet.
 * - `disconnected`: the log does not answer, or the node receives no entries. This state is reported in place
 *   of those above.
 * - `stopped`: `done` has resolved.
 * - `failed`: `done` has rejected.
 */
export type ConsumerState =
  'starting' | 'standby' | 'idle' | 'handling' | 'retrying' | 'disconnected' | 'stopped' | 'failed';

/** The `status` of a consumer or a subscription, for health probes. */
export interface ConsumerStatus {
  readonly state: ConsumerState;
  /**
   * The time at which this state began. For `handling`, it is the start of the current batch or `onProgress`
   * call.
   */
  readonly since: Date;
  /** The cause of `retrying`, `disconnected` and `failed`; otherwise undefined. */
  readonly error: unknown;
}

type Condition = Pick<ConsumerStatus, 'state'> & {
  readonly error?: unknown;
  /**
   * The `Date.now()` at which the condition began. With it, `since` stays the same when an outage hides the
   * condition for a while. Without it, `since` is the time of the last change of state.
   */
  readonly sinceMs?: number;
};

const IDLE: Condition = { state: 'idle' };

/**
 * Tracks what one run (consumer-run.ts) is doing. Each run has its own `Activity`, because a handler can
 * outlive its run, and must then no longer change the status.
 */
export class Activity {
  private current: Condition = IDLE;
  /** The condition between two batches. */
  private between: Condition = IDLE;
  /** The handler calls that are being retried, the oldest first. */
  private readonly retries = new Map<object, Condition>();

  constructor(
    private readonly onChange: () => void,
    private readonly outages: Outages,
  ) {}

  /** Whether the consumer's own requests show an outage of the log. */
  get isDisconnected(): boolean {
    return this.outages.cause !== undefined;
  }

  get condition(): Condition {
    return this.retries.values().next().value ?? this.current;
  }

  async handling<Result>(work: () => Promise<Result>): Promise<Result> {
    this.current = { state: 'handling', sinceMs: Date.now() };
    this.onChange();
    try {
      return await work();
    } finally {
      this.current = this.between;
      this.onChange();
    }
  }

  /** Keeps the state at `handling` after a failure. The run takes no more input, so it must not look idle. */
  recordFailure(): void {
    this.between = this.current = { state: 'handling', sinceMs: this.current.sinceMs ?? Date.now() };
    this.onChange();
  }

  recordRetry(call: object, error: unknown): void {
    this.retries.set(call, { state: 'retrying', error, sinceMs: this.retries.get(call)?.sinceMs ?? Date.now() });
    this.onChange();
  }

  endRetries(call: object): void {
    if (this.retries.delete(call)) this.onChange();
  }
}

export class StatusTracker {
  readonly outages: Outages = new Outages(() => this.update());
  private phase: 'starting' | 'standby' | Activity = 'starting';
  /** The failure of a subscription's earlier run, which outlasts that run's `Activity`. */
  private retry: Condition | null = null;
  private outcome: Condition | null = null;
  private state: ConsumerState = 'starting';
  private sinceMs = Date.now();

  get status(): ConsumerStatus {
    const { state, error, sinceMs = this.sinceMs } = this.condition;
    return { state, since: new Date(sinceMs), error };
  }

  newActivity(): Activity {
    return new Activity(() => this.update(), this.outages);
  }

  enter(phase: 'starting' | 'standby' | Activity): void {
    this.phase = phase;
    this.update();
  }

  recordRetry(error: unknown): void {
    this.retry = { state: 'retrying', error, sinceMs: this.retry?.sinceMs ?? Date.now() };
    this.update();
  }

  endRetries(): void {
    this.retry = null;
    this.update();
  }

  end(outcome: Condition): void {
    this.outcome = outcome;
    this.update();
  }

  private get condition(): Condition {
    const { outcome, phase } = this;
    if (outcome !== null) return outcome;
    const { cause, hasAnswer } = this.outages;
    if (cause !== undefined) return { state: 'disconnected', error: cause };
    if (this.retry !== null) return this.retry;
    if (typeof phase === 'string') return { state: phase };
    // A subscription that was given its position begins to work without having asked any node.
    return hasAnswer ? phase.condition : { state: 'starting' };
  }

  private update(): void {
    const { state } = this.condition;
    if (state === this.state) return;
    this.state = state;
    this.sinceMs = Date.now();
  }
}
