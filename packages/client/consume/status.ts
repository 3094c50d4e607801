/** Derives the `status` of a consumer or a subscription from what it is doing. */
import { Outages } from '../transport/outages';

/**
 *     starting       reads its position, or no node has answered yet
 *     standby        another instance is active
 *     idle           waits for input, which may be a backlog that has not arrived yet
 *     handling       a batch is with the handler, or being committed
 *     retrying       the handler has failed, and has not succeeded since
 *     disconnected   the log does not answer, or its node receives no entries
 *     stopped        `done` has resolved
 *     failed         `done` has rejected
 */
export type ConsumerState =
  'starting' | 'standby' | 'idle' | 'handling' | 'retrying' | 'disconnected' | 'stopped' | 'failed';

export interface ConsumerStatus {
  readonly state: ConsumerState;
  /** When this state began. For `handling`, that is the start of the current batch. */
  readonly since: Date;
  /** The cause of `retrying`, `disconnected` and `failed`; otherwise undefined. */
  readonly error: unknown;
}

type Condition = Pick<ConsumerStatus, 'state'> & {
  readonly error?: unknown;
  /** When it began, if an outage that has hidden it does not interrupt it. */
  readonly sinceMs?: number;
};

const IDLE: Condition = { state: 'idle' };

/** The work of one turn as the active instance. A handler can outlive its turn, which then changes no status. */
export class Activity {
  private current: Condition = IDLE;
  private between: Condition = IDLE;
  /** By call, the oldest first. */
  private readonly retries = new Map<object, Condition>();

  constructor(private readonly onChange: () => void) {}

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

  /** It takes no more input, so it is not idle while it winds down. */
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
  private outcome: Condition | null = null;
  private state: ConsumerState = 'starting';
  private sinceMs = Date.now();

  get status(): ConsumerStatus {
    const { state, error, sinceMs = this.sinceMs } = this.condition;
    return { state, since: new Date(sinceMs), error };
  }

  newActivity(): Activity {
    return new Activity(() => this.update());
  }

  enter(phase: 'starting' | 'standby' | Activity): void {
    this.phase = phase;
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
