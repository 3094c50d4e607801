/**
 * Injects the configured faults into the batches on their way from the broker to a secondary's state machine.
 * The faults apply to every batch, including the answers to fetches. Control messages bypass the injector, so
 * the node still sends heartbeats and votes.
 *
 * A batch passes these stages in order:
 *
 * 1. It may be lost (`dropRate`).
 * 2. It may be held back, so that later batches overtake it (`reorderRate`).
 * 3. It is delayed (`delayMs`).
 * 4. It is handed to the machine once or twice (`duplicateRate`), and may be marked to fail there
 *    (`failRate`).
 */
import type { WireMessage } from '#protocol/wire/messages';
import type { FaultChange, FaultSettings } from './settings';

/** A batch, with the callbacks through which the injector decides its fate. */
export interface FaultyDelivery {
  readonly hasEntries: boolean;
  /**
   * Passes the batch to the machine. With `fail`, the machine simulates an error after the append, before the
   * ack.
   */
  readonly hand: (fail: boolean) => void;
  /** Drops the batch. A delivery from the queue is settled, so that the broker does not redeliver it. */
  readonly lose: () => void;
  /** Called for each injected fault, before it takes effect. */
  readonly injected?: ((fault: InjectedFault, facts?: object) => void) | undefined;
}

/**
 * Returns whether the message has a client's entry. It is false for a batch of control records, and for the
 * empty answer to a probe (a fetch that asks for no records).
 */
export function hasEntries(message: WireMessage): boolean {
  return message.type === 'entries' && message.records.some(({ control }) => control === null);
}

type InjectedFault = 'delay' | 'failure' | 'loss' | 'duplicate' | 'reorder';

/** Calls `run` once after `ms`, and returns a function that cancels the call. */
export type Timer = (ms: number, run: () => void) => () => void;

const processTimer: Timer = (ms, run) => {
  const timer = setTimeout(run, ms);
  return () => clearTimeout(timer);
};

/** The most batches that can overtake a batch that is held back. */
const OVERTAKEN_BY_MAX = 3;
/** A batch is held back for at most this long, in case too few batches arrive to overtake it. */
const HELD_MS_MAX = 100;

interface HeldDelivery extends FaultyDelivery {
  /** The number of batches that have yet to overtake this one. */
  overtakenBy: number;
  readonly cancel: () => void;
}

export class FaultInjector {
  private faults: FaultSettings;
  private held: HeldDelivery[] = [];
  /** The delayed batches in order of arrival, each with the function that cancels its timer. */
  private readonly delayed = new Map<FaultyDelivery, () => void>();

  constructor(
    faults: FaultSettings,
    /** Returns a random number in [0, 1). */
    private readonly random: () => number,
    /** The default uses `setTimeout`. */
    private readonly timer = processTimer,
  ) {
    this.faults = faults;
  }

  get settings(): FaultSettings {
    return this.faults;
  }

  /** The number of batches that are being held back or delayed. */
  get heldBackBatches(): number {
    return this.held.length + this.delayed.size;
  }

  /** Changes the settings that `change` defines, and keeps the others. */
  change(change: FaultChange): void {
    const named = Object.entries(change).filter(([, value]) => value !== undefined);
    this.faults = Object.freeze({ ...this.faults, ...Object.fromEntries(named) });
  }

  take(batch: FaultyDelivery): void {
    if (this.strikes(batch, 'loss', this.faults.dropRate)) return batch.lose();
    if (this.strikes(batch, 'reorder', this.faults.reorderRate)) return this.holdBack(batch);
    this.delay(batch);
    this.overtake();
  }

  /**
   * Discards the held and delayed batches, when the node disconnects, pauses or stops. The broker redelivers
   * those from the queue once their channel is closed.
   */
  clear(): void {
    for (const { cancel } of this.held) cancel();
    for (const cancel of this.delayed.values()) cancel();
    this.held = [];
    this.delayed.clear();
  }

  private holdBack(batch: FaultyDelivery): void {
    const overtakenBy = 1 + Math.floor(this.random() * OVERTAKEN_BY_MAX);
    const cancel = this.timer(HELD_MS_MAX, () => this.letGo(held));
    const held: HeldDelivery = { ...batch, overtakenBy, cancel };
    this.held.push(held);
  }

  private overtake(): void {
    for (const held of [...this.held]) {
      held.overtakenBy -= 1;
      if (held.overtakenBy <= 0) this.letGo(held);
    }
  }

  private letGo(held: HeldDelivery): void {
    held.cancel();
    this.held = this.held.filter((each) => each !== held);
    this.delay(held);
  }

  /**
   * Hands the batch over after `delayMs`. A batch without entries gets no delay of its own, and only waits
   * for the delayed batches before it. Otherwise the first append after a start would be delayed twice: once
   * behind the master's control records, and once itself.
   */
  private delay(batch: FaultyDelivery): void {
    const { delayMs } = this.faults;
    if (delayMs === 0 || (!batch.hasEntries && this.delayed.size === 0)) return this.hand(batch);
    batch.injected?.('delay', { delayMs });
    const cancel = this.timer(delayMs, () => this.endDelay(batch));
    this.delayed.set(batch, cancel);
  }

  private endDelay(batch: FaultyDelivery): void {
    this.delayed.delete(batch);
    this.hand(batch);
    for (const [next, cancel] of this.delayed) {
      if (next.hasEntries) return;
      cancel();
      this.delayed.delete(next);
      this.hand(next);
    }
  }

  private hand(batch: FaultyDelivery): void {
    const times = this.strikes(batch, 'duplicate', this.faults.duplicateRate) ? 2 : 1;
    for (let time = 0; time < times; time += 1) batch.hand(this.strikes(batch, 'failure', this.faults.failRate));
  }

  /** Decides at random whether a fault hits this batch, and reports the fault if it does. */
  private strikes({ injected }: FaultyDelivery, fault: InjectedFault, rate: number): boolean {
    const strikes = rate > 0 && this.random() < rate;
    if (strikes) injected?.(fault);
    return strikes;
  }
}
