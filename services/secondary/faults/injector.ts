/**
 * The faults that a secondary was told to have, between the broker's hands and its machine. They
 * hit every batch, those that were fetched too; what is not a batch passes untouched, so the node
 * still beats and votes.
 *
 *     batch ─▶ lost (dropRate) | held back behind the next ones (reorderRate) | delayed (delayMs) ─▶ handed over, once or twice
 */
import type { WireMessage } from '#protocol/wire/messages';
import type { FaultChange, FaultSettings } from './settings';

export interface FaultyDelivery {
  readonly hasEntries: boolean;
  /** Gives it to the machine. `fail`: an internal error shall follow the append, before the ack. */
  readonly hand: (fail: boolean) => void;
  /** It is lost: whoever sent it need not keep it. */
  readonly lose: () => void;
  /** Learns of each fault before it takes effect. */
  readonly injected?: ((fault: InjectedFault, facts?: object) => void) | undefined;
}

/** False for a batch of control records, and for the empty answer to a probe. */
export function hasEntries(message: WireMessage): boolean {
  return message.type === 'entries' && message.records.some(({ control }) => control === null);
}

type InjectedFault = 'delay' | 'failure' | 'loss' | 'duplicate' | 'reorder';

/** Calls `run` once after `ms`, unless what it returns is called before. */
export type Timer = (ms: number, run: () => void) => () => void;

const processTimer: Timer = (ms, run) => {
  const timer = setTimeout(run, ms);
  return () => clearTimeout(timer);
};

/** How many later batches overtake one that is held back, at most. */
const OVERTAKEN_BY_MAX = 3;
/** One that nothing overtakes is handed over after this long, in milliseconds. */
const HELD_MS_MAX = 100;

interface HeldDelivery extends FaultyDelivery {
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
    /** In [0, 1). */
    private readonly random: () => number,
    /** Left out: the clock of this process. */
    private readonly timer = processTimer,
  ) {
    this.faults = faults;
  }

  get settings(): FaultSettings {
    return this.faults;
  }

  /** Batches that are here and not yet handed over. */
  get inHand(): number {
    return this.held.length + this.delayed.size;
  }

  /** Changes what is named, keeps the rest. */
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

  /** Forgets what is here: its channel has gone, and the broker will bring it again. */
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

  /** A batch without entries waits only for the delayed batches before it, so that an append is delayed once. */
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

  private strikes({ injected }: FaultyDelivery, fault: InjectedFault, rate: number): boolean {
    const strikes = rate > 0 && this.random() < rate;
    if (strikes) injected?.(fault);
    return strikes;
  }
}
