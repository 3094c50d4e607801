/**
 * Decides when durable records are published, while this master has the lock. A batch is published
 * at once while few records lack a majority, and otherwise once a majority holds the one before.
 * Records that become durable meanwhile go out as one batch, which costs the broker and each
 * secondary hardly more than one record. If no majority acks, a
 * batch waits for the second tick after the one before it. A small batch also waits for the clients
 * that the one before it has released (batch-linger.ts).
 *
 * If nobody waits for another node, as with w=1, a few records wait for the next tick (as in
 * Nagle's algorithm, RFC 896): a batch for each of them would take the CPU from the next append.
 *
 * After a batch that reached no queue, all unconfirmed records are published again, in order, after a
 * delay. While the queues are stalled, members fetch; committed records are then dropped here before
 * they fill MAX_IN_FLIGHT_BYTES.
 */
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import { trace } from '#protocol/trace';
import type { BrokerLink } from '../broker-link';
import type { Counters } from '../counters';
import type { MasterEffect } from '../events';
import type { MasterCoreSettings } from '../settings';
import type { SizeLimit } from '../size-limit';
import type { Leadership } from './leadership';
import { PublishWindow } from './publish-window';

/** Delay before rejected records are published again. */
const REPUBLISH: RetryPolicy = { delayMsMin: 50, delayMsMax: 2_000 };

/** While at most so many durable records lack a majority, batches overlap: waiting would save little work. */
const WINDOW_RECORDS = 6;

/** A batch without a majority delays the next one until so many ticks have come. */
const DELAY_TICKS = 2;

/**
 * So many bytes go out before the tick, even if nobody waits for another node. The same goes for a
 * quarter of the bytes that may be in flight: appends are not refused because a batch waits.
 */
const UNAWAITED_BYTES_MAX = 256 * 1024;

/** A batch that has left. */
interface Travelling {
  readonly lastIndex: number;
  /** Ticks since then. */
  ticks: number;
}

/** Publishes the records of one leader. Times are milliseconds. */
export class Publisher {
  readonly window: PublishWindow;
  /** The newest batch, which may delay the next one; null: publishing need not wait. */
  private travelling: Travelling | null = null;
  /** Time of the next attempt after a failure; null: none is due. */
  private retryAt: number | null = null;
  /** Batches in a row that the broker rejected. */
  private failures = 0;

  private readonly unawaitedBytesMax: number;
  /** From so many unconfirmed bytes on, committed records are dropped. */
  private readonly retainedBytesMax: number;

  constructor(
    private readonly broker: BrokerLink,
    private readonly limit: Pick<SizeLimit, 'bytesMax'>,
    private readonly counters: Pick<Counters, 'resends'>,
    { inFlightBytesMax }: Pick<MasterCoreSettings, 'inFlightBytesMax'>,
  ) {
    this.window = new PublishWindow(broker.batchIds);
    this.unawaitedBytesMax = Math.min(UNAWAITED_BYTES_MAX, inFlightBytesMax / 4);
    this.retainedBytesMax = inFlightBytesMax / 2;
  }

  publish(now: number, leadership: Leadership, out: MasterEffect[]): void {
    const { linger } = leadership.clients;
    const isHeld =
      linger.isAwaited(now, leadership.durableIndex, out) && this.window.waitingBytes < this.unawaitedBytesMax;
    if (this.window.retainedBytes > this.retainedBytesMax) this.window.dropUpTo(leadership.commitIndex);
    if (!this.broker.hasLock || this.retryAt !== null) return;
    if (this.travelling !== null && (isHeld || !this.isDueAfter(this.travelling, leadership))) return;
    const batch = this.window.take(this.limit.bytesMax);
    const [first, last] = [batch?.records[0], batch?.records.at(-1)];
    if (batch === null || first === undefined || last === undefined) return;
    out.push({ do: 'publish', publish: batch, header: leadership.header(first.index - 1) });
    this.travelling = { lastIndex: last.index, ticks: 0 };
    linger.recordPublished();
  }

  /**
   * A tick has come. The first one after a batch may come at once, and with many secondaries a
   * round takes most of a tick: so without a majority only the second one ends the delay.
   */
  tick(): void {
    if (this.travelling !== null) this.travelling.ticks += 1;
  }

  /** This master stops: what waits leaves now, or a next master would lack it. */
  hurry(): void {
    this.travelling = null;
  }

  /** The broker has confirmed the batch. */
  recordConfirm(publish: number): void {
    if (this.window.recordConfirm(publish)) this.failures = 0;
  }

  /**
   * The broker may not have the batch: it is published again after a delay. If the link is down, it
   * is published again once the link is up.
   */
  recordFailure(now: number, failed: { readonly publish: number; readonly random: number }, out: MasterEffect[]): void {
    if (!this.window.recordFailure(failed.publish) || !this.broker.hasLock) return;
    this.travelling = null;
    this.failures += 1;
    this.counters.resends += 1;
    this.retryAt = now + retryDelayMs(REPUBLISH, this.failures, failed.random);
    const level = this.failures === 1 ? 'warn' : 'debug';
    out.push(trace(level, 'publish.refused', { attempt: this.failures }));
  }

  /** Returns true once, when the time of the next attempt has come. */
  isRetryDue(now: number): boolean {
    if (this.retryAt === null || now < this.retryAt) return false;
    this.retryAt = null;
    return true;
  }

  /** The link is lost: all unconfirmed records are published again once it is up. */
  becomeDown(): void {
    this.retryAt = null;
    this.failures = 0;
    this.travelling = null;
    this.window.restart();
  }

  private isDueAfter({ lastIndex, ticks }: Travelling, leadership: Leadership): boolean {
    const { durableIndex, replicatedIndex } = leadership;
    if (lastIndex > replicatedIndex && durableIndex - replicatedIndex > WINDOW_RECORDS) return ticks >= DELAY_TICKS;
    return ticks > 0 || this.window.waitingBytes >= this.unawaitedBytesMax || leadership.needsOthersAfter(lastIndex);
  }
}
