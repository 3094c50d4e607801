/**
 * Tells a consumer or a subscription whether its calls reach the log. Those calls retry internally, so an
 * outage would otherwise stay invisible until their retry budget is spent.
 *
 * The consumer registers its abort signal with `Outages.observe`. Every call that has this signal gets a
 * `Contact`, through which it reports answers and failures. Reads, tails, appends and leases thus need no
 * option for it.
 */
import { MovedError, RefusedError, type RlogError, UnreachableError } from '../errors';
import type { Clock, Timer } from './clock';
import { mayDifferOnRetry } from './retries';

/**
 * A silence of this long counts as an outage, because a frozen node causes no error until the retry budget is
 * spent. The time is longer than two keep-alive intervals of a tail.
 */
export const OUTAGE_AFTER_MS = 5_000;

const BY_SIGNAL = new WeakMap<AbortSignal, Outages>();

/** Returns the address at which a call's request waits, or undefined if no request was sent. */
type AddressOf = () => string | undefined;

/** Returns a `Contact` for a new call, or undefined if no `Outages` observes the call's signal. */
export function contactOf(signal: AbortSignal | undefined, clock: Clock, addressOf: AddressOf): Contact | undefined {
  const outages = signal && BY_SIGNAL.get(signal);
  return outages && new Contact(outages, clock, addressOf);
}

/** The failures of the calls of one consumer or subscription. */
export class Outages {
  /** A node has answered one of the calls. */
  hasAnswer = false;
  private readonly failing = new Map<Contact, RlogError>();
  /** The last error of a call that has given up. The outage lasts until another call is answered. */
  private last: RlogError | undefined;

  constructor(private readonly onChange: () => void) {}

  /** The error behind the current outage, or undefined if there is no outage. */
  get cause(): RlogError | undefined {
    return this.failing.values().next().value ?? this.last;
  }

  observe(signal: AbortSignal): void {
    BY_SIGNAL.set(signal, this);
  }

  /** Records that a call has failed with `error`, or that it was answered if `error` is undefined. */
  record(contact: Contact, error: RlogError | undefined): void {
    if (error === undefined && this.cause === undefined && this.hasAnswer) return;
    this.hasAnswer ||= error === undefined;
    if (error === undefined) this.failing.delete(contact);
    else this.failing.set(contact, error);
    this.last = undefined;
    this.onChange();
  }

  giveUp(contact: Contact): void {
    this.last = this.failing.get(contact) ?? this.last;
    this.failing.delete(contact);
  }

  isFailing(contact: Contact): boolean {
    return this.failing.has(contact);
  }
}

/** Reports the answers, failures and silences of one call to its `Outages`, over all attempts. */
export class Contact {
  private timer: Timer | undefined;
  private hasEnded = false;

  constructor(
    private readonly outages: Outages,
    readonly clock: Clock,
    private readonly addressOf: AddressOf,
  ) {}

  /**
   * Starts the wait for an answer or for its next bytes. A silence of `OUTAGE_AFTER_MS` is then reported as a
   * failure.
   */
  expectAnswer(): void {
    this.clock.clearTimer(this.timer);
    if (this.hasEnded || this.outages.isFailing(this)) return;
    this.timer = this.clock.setTimer(() => this.recordSilence(), OUTAGE_AFTER_MS);
  }

  recordAnswer(): void {
    this.record(undefined);
  }

  /**
   * Reports a failed attempt. A `MovedError` is no failure, because the client itself has ended the attempt
   * to send the request again. A refusal that every node would give counts as an answer, because the call has
   * reached the log.
   */
  recordFailure(error: RlogError): void {
    if (error instanceof MovedError) this.expectAnswer();
    else this.record(error instanceof RefusedError && !mayDifferOnRetry(error) ? undefined : error);
  }

  end(hasSucceeded: boolean): void {
    this.clock.clearTimer(this.timer);
    if (hasSucceeded) this.recordAnswer();
    else this.outages.giveUp(this);
    this.hasEnded = true;
  }

  private recordSilence(): void {
    const address = this.addressOf() ?? 'the log';
    this.record(new UnreachableError(`no answer has come from ${address} for ${OUTAGE_AFTER_MS / 1_000} s`, false));
  }

  private record(error: RlogError | undefined): void {
    this.clock.clearTimer(this.timer);
    if (!this.hasEnded) this.outages.record(this, error);
  }
}
