/**
 * One append that a caller waits for, over all attempts: its line, its time, and what is known of
 * its fate. The id stays the same, so that the entry is appended at most once.
 */
import type { Receipt, WriteConcern } from './answers';
import { abortedError, type RlogError, TimeoutError } from './errors';
import type { Retries } from './retries';
import { whenAborted } from './shared-aborts';

/** What a caller may ask of an append. */
export interface AppendOptions {
  /** Left out: the DEFAULT_W of the master. */
  readonly w?: WriteConcern | undefined;
  /** For the whole call, in ms. Left out: as long as it takes. */
  readonly timeoutMs?: number | undefined;
  /** Left out: a unique one. Give your own to be able to repeat the append after a crash. */
  readonly id?: string | undefined;
  /** Append only if the head of the log is this seq. */
  readonly expectedSeq?: number | undefined;
  /** Ends the wait. An entry that was sent may be appended all the same. */
  readonly signal?: AbortSignal | undefined;
}

/** A node answers at the time limit; a connection that hangs is given up this much later. */
const GRACE_MS = 1_000;
/** A longer timer would fire at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;

interface PendingParts {
  /** Number of the call. */
  readonly order: number;
  readonly message: string;
  readonly id: string;
  readonly options: AppendOptions;
  readonly retries: Retries;
}

export class PendingAppend {
  readonly receipt: Promise<Receipt>;
  readonly order: number;
  readonly retries: Retries;
  /** As in a request with `atomic=false`. */
  readonly line: string;
  readonly options: AppendOptions;
  isSettled = false;
  /** Called when the caller has gone before the answer. */
  onLeave: () => void = () => undefined;
  private isSent = false;
  private mayBeStored = false;
  private readonly deadline: number;
  private readonly timer: ReturnType<typeof setTimeout> | undefined;
  private readonly unwatch: (() => void) | undefined;
  private resolve!: (receipt: Receipt) => void;
  private reject!: (error: RlogError) => void;

  constructor({ order, message, id, options, retries }: PendingParts) {
    const { expectedSeq, timeoutMs, signal } = options;
    this.order = order;
    this.retries = retries;
    this.options = options;
    this.line = JSON.stringify({ message, id, expectedSeq });
    this.deadline = performance.now() + (timeoutMs ?? Number.POSITIVE_INFINITY);
    this.receipt = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    if (timeoutMs !== undefined) this.timer = setTimeout(this.runOut, Math.min(timeoutMs + GRACE_MS, TIMER_MS_MAX));
    this.unwatch = signal && whenAborted(signal, this.abort);
    if (signal?.aborted) this.abort();
  }

  /** Time that is left, in ms; 0 or more. */
  get leftMs(): number {
    return Math.max(0, this.deadline - performance.now());
  }

  sent(): void {
    this.isSent = true;
  }

  succeed(receipt: Receipt): void {
    if (this.settle()) this.resolve(receipt);
  }

  /** Notes a failed attempt that is followed by another one. */
  attemptFailed({ stored }: RlogError): void {
    this.isSent = false;
    this.mayBeStored ||= stored !== false;
  }

  fail(error: RlogError): void {
    if (!this.settle()) return;
    // Also after a 409, for which the id was looked up: a master that was replaced does not know all ids.
    this.reject(error.stored === false && this.mayBeStored ? error.withStored('unknown') : error);
  }

  private readonly runOut = () => this.leave(new TimeoutError('no answer came in time', this.fate(), null));

  private readonly abort = () => {
    const { signal } = this.options;
    if (signal !== undefined) this.leave(abortedError(signal, this.fate()));
  };

  private fate(): 'unknown' | false {
    return this.isSent ? 'unknown' : false;
  }

  private leave(error: RlogError): void {
    if (this.isSettled) return;
    this.fail(error);
    this.onLeave();
  }

  /** Returns whether it was open. */
  private settle(): boolean {
    if (this.isSettled) return false;
    this.isSettled = true;
    clearTimeout(this.timer);
    this.unwatch?.();
    return true;
  }
}
