/**
 * Decides when the leader publishes its written records to the members' queues, which it can do only while it
 * has the lock. A batch costs the broker and each secondary hardly more than a single record, so the
 * publisher lets records accumulate, up to `ACCUMULATED_BYTES_MAX`, in three cases:
 *
 * - A majority has yet to ack the previous batch, and is more than `WINDOW_RECORDS` records behind. This wait
 *   lasts for at most `DELAY_TICKS`.
 * - Nobody waits for the records to reach another node, as with `w=1`. A few records then wait for the next
 *   tick (as in Nagle's algorithm, RFC 896), because a batch for each would take the CPU from the next
 *   append.
 * - The batch is small, and the clients that were just answered are about to append again (batch-linger.ts).
 *
 * After a failed publish, all unconfirmed records are published again in order, after a backoff.
 *
 * The records stay in memory, in the *window* (publish-window.ts), until the broker has confirmed them. While
 * the queues are stalled, the members fetch the records instead, so records commit without being confirmed.
 * Those records are dropped from the window before they fill MAX_IN_FLIGHT_BYTES.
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

/** The backoff before records are published again after a failure. */
const REPUBLISH: RetryPolicy = { delayMsMin: 50, delayMsMax: 2_000 };

/**
 * While at most this many publishable records lack a majority, a batch need not wait for the previous one.
 * Waiting would save little work.
 */
const WINDOW_RECORDS = 6;

/**
 * A batch that has not reached a majority delays the next batch for at most this many ticks. One would not be
 * enough: the first tick may come right after the publish, and with many secondaries a round trip takes most
 * of a tick.
 */
const DELAY_TICKS = 2;

/**
 * Once this many bytes are waiting, they are published at once, because a larger batch would save little.
 * The threshold is capped at a quarter of MAX_IN_FLIGHT_BYTES, so that a waiting batch does not
 * cause appends to be refused.
 */
const ACCUMULATED_BYTES_MAX = 256 * 1024;

interface PublishedBatch {
  readonly lastIndex: number;
  /** The number of ticks since the batch was published. */
  ticks: number;
}

/** Publishes the records of one leader. Times are in milliseconds. */
export class Publisher {
  /** The records that wait to be published or confirmed. `WINDOW_RECORDS` does not limit their number. */
  readonly window: PublishWindow;
  /**
   * The batch that was published last, which may delay the next one. If it is null, the next need not wait.
   */
  private previous: PublishedBatch | null = null;
  /** The time of the next attempt after a failure, or null if no backoff is running. */
  private retryAt: number | null = null;
  /** The number of consecutive batches whose publish has failed. */
  private failures = 0;

  private readonly accumulatedBytesMax: number;
  /** If the window holds more bytes than this, its committed records are dropped. */
  private readonly retainedBytesMax: number;

  constructor(
    private readonly broker: BrokerLink,
    private readonly limit: Pick<SizeLimit, 'bytesMax'>,
    private readonly counters: Pick<Counters, 'resends'>,
    { inFlightBytesMax }: Pick<MasterCoreSettings, 'inFlightBytesMax'>,
  ) {
    this.window = new PublishWindow(broker.batchIds);
    this.accumulatedBytesMax = Math.min(ACCUMULATED_BYTES_MAX, inFlightBytesMax / 4);
    this.retainedBytesMax = inFlightBytesMax / 2;
  }

  /** Publishes the next batch if it is due. The leader calls this at the end of each step. */
  publish(now: number, leadership: Leadership, out: MasterEffect[]): void {
    const { linger } = leadership.clients;
    const isLingering = linger.shouldWait(now, leadership.publishableIndex, out);
    if (this.window.retainedBytes > this.retainedBytesMax) this.window.dropUpTo(leadership.commitIndex);
    if (!this.broker.hasLock || this.retryAt !== null) return;
    const mayWait = this.previous !== null && (isLingering || !isDueAfter(this.previous, leadership));
    if (mayWait && this.window.waitingBytes < this.accumulatedBytesMax) return;
    const batch = this.window.take(this.limit.bytesMax);
    const first = batch?.records[0];
    const last = batch?.records.at(-1);
    if (batch === null || first === undefined || last === undefined) return;
    out.push({ do: 'publish', publish: batch, header: leadership.header(first.index - 1) });
    this.previous = { lastIndex: last.index, ticks: 0 };
    linger.recordPublished();
  }

  tick(): void {
    if (this.previous !== null) this.previous.ticks += 1;
  }

  /**
   * Lets the next batch go without delay. A stopping master calls this, so that the next master does not lack
   * the records that were held back.
   */
  hurry(): void {
    this.previous = null;
  }

  /**
   * Records that the broker has confirmed or nacked the batch. Even a nacked batch is not published again,
   * because the member whose queue refused it fetches the records.
   */
  recordConfirm(publish: number): void {
    if (this.window.recordConfirm(publish)) this.failures = 0;
  }

  /**
   * Records that the publish of a batch has failed. The records are published again after a backoff or, if
   * the lock is lost, once this node has taken it again.
   */
  recordFailure(now: number, failed: { readonly publish: number; readonly random: number }, out: MasterEffect[]): void {
    if (!this.window.recordFailure(failed.publish) || !this.broker.hasLock) return;
    this.previous = null;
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

  /** Records the loss of the session. All unconfirmed records are published again in the next session. */
  becomeDown(): void {
    this.retryAt = null;
    this.failures = 0;
    this.previous = null;
    this.window.restart();
  }
}

/** Returns whether a small batch may follow the given previous batch now. */
function isDueAfter({ lastIndex, ticks }: PublishedBatch, leadership: Leadership): boolean {
  const { publishableIndex, replicatedIndex } = leadership;
  const awaitsMajority = lastIndex > replicatedIndex && publishableIndex - replicatedIndex > WINDOW_RECORDS;
  return awaitsMajority ? ticks >= DELAY_TICKS : ticks > 0 || leadership.needsOthersAfter(lastIndex);
}
