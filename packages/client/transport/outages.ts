/**
 * Tells a consumer whether its calls reach the log, which they otherwise retry in silence. A call is recognised
 * by its signal, so that reads, tails, appends and leases need no option for it.
 */
import { MovedError, RefusedError, type RlogError, UnreachableError } from '../errors';
import type { Clock, Timer } from './clock';
import { isNodeSpecific } from './retries';

/**
 * A silence of this long counts as an outage, because a frozen node causes no error until the retry budget is
 * spent. The time is longer than two keep-alive intervals of a tail.
 */
export const OUTAGE_AFTER_MS = 5_000;

const BY_SIGNAL = new WeakMap<AbortSignal, Outages>();

/** Returns the node that has the request of a call; undefined if none was sent. */
type AddressOf = () => string | undefined;

/** Undefined unless the signal is observed. */
export function contactOf(signal: AbortSignal | undefined, clock: Clock, addressOf: AddressOf): Contact | undefined {
  const outages = signal && BY_SIGNAL.get(signal);
  return outages && new Contact(outages, clock, addressOf);
}

/** The failures of the calls of one consumer or subscription. */
export class Outages {
  /** A node has answered one of the calls. */
  hasAnswer = false;
  private readonly failing = new Map<Contact, RlogError>();
  /** Of a call that has given up. The outage lasts until another one is answered. */
  private last: RlogError | undefined;

  constructor(private readonly onChange: () => void) {}

  /** Undefined: there is no outage. */
  get cause(): RlogError | undefined {
    return this.failing.values().next().value ?? this.last;
  }

  observe(signal: AbortSignal): void {
    BY_SIGNAL.set(signal, this);
  }

  /** @param error undefined: the call was answered */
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

/** Reports on one call, over all its attempts. */
export class Contact {
  private timer: Timer | undefined;
  private hasEnded = false;

  constructor(
    private readonly outages: Outages,
    readonly clock: Clock,
    private readonly addressOf: AddressOf,
  ) {}

  /** The call waits for an answer, or for the next bytes of one. */
  expectAnswer(): void {
    this.clock.clearTimer(this.timer);
    if (this.hasEnded || this.outages.isFailing(this)) return;
    this.timer = this.clock.setTimer(() => this.recordSilence(), OUTAGE_AFTER_MS);
  }

  recordAnswer(): void {
    this.record(undefined);
  }

  /** A refusal that no other node would lift is an answer, and a move to a better node is no failure. */
  recordFailure(error: RlogError): void {
    if (error instanceof MovedError) this.expectAnswer();
    else this.record(error instanceof RefusedError && !isNodeSpecific(error) ? undefined : error);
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
