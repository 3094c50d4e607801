/**
 * Publishes a relay's batches in seq order, with up to `inFlight` confirms outstanding. If a queue refuses an
 * entry, the publisher backs off and starts again at that entry.
 *
 * With more than one message in flight, a full queue can refuse one message and accept the next. The retried
 * message then arrives in that queue out of order.
 *
 * An unroutable entry counts as refused, unless the relay is told to drop it. The broker cannot tell a key
 * that nobody wants from one whose queue is not bound yet, or whose binding was lost.
 *
 * The publisher outlives the links and consumers that relay.ts creates. After an outage it can therefore
 * continue a batch without repeating the entries that were confirmed.
 */
import type { Entry } from '#client/answers';
import type { Position } from '#client/position';
import { pause } from '#client/transport/retries';
import type { ExchangeLink, Published } from './exchange-link';
import { publishError } from './faults';
import { publicationOf } from './publication';
import type { RelayReport } from './report';

/** The first and the longest delay of the exponential backoff. */
export const RETRY_MS = { first: 250, max: 5_000 };

export interface PublisherSettings {
  readonly inFlight: number;
  /**
   * Whether an entry that no queue is bound for is dropped. Otherwise it is retried until a queue is bound.
   */
  readonly dropsUnroutable: boolean;
  readonly categorySeparator: string;
}

/** A message that has been sent, and whose confirm has yet to be processed. */
interface Flight {
  readonly entry: Entry;
  readonly routingKey: string;
  readonly outcome: Promise<Published>;
}

export class Publisher {
  /** The number of consecutive failures, which sets the backoff. */
  failures = 0;
  /**
   * The last entry that the broker has confirmed. After an outage, the relay looks it up to check that the
   * log is still the same.
   */
  last: Position | undefined;
  /** The seq of the oldest entry whose confirm is awaited, or null if there is none. */
  unconfirmed: number | null = null;
  /**
   * The first seq of a batch that is partly published, or undefined if there is none. If the consumer
   * delivers that batch again after an outage, publishing continues after `last`.
   */
  private unfinishedBatchSeq: number | undefined;
  /**
   * Entries up to this seq are published one at a time. They were in flight when a link broke, and one of
   * them may have broken it, for example by its size. That entry can be identified only if it is alone in
   * flight.
   */
  private suspectSeq = 0;

  constructor(
    private readonly settings: PublisherSettings,
    private readonly report: RelayReport,
    private readonly interrupt: AbortSignal,
  ) {}

  /**
   * Publishes a batch, and resolves when every entry is confirmed. If a queue refuses an entry, this method
   * retries instead of throwing. Yielding to a standby relay would not help, because the queue would refuse
   * that relay too.
   * @param abandoned aborts when the consumer gives up on the batch
   * @param isRewound resolves with true if an operator has rewound the relay. An interrupted batch is then
   * repeated from its beginning.
   */
  async publish(
    batch: readonly Entry[],
    link: ExchangeLink,
    abandoned: AbortSignal,
    isRewound: () => Promise<boolean>,
  ): Promise<void> {
    const { settings, report } = this;
    const isResumed = batch[0]?.seq === this.unfinishedBatchSeq && !(await isRewound());
    const publishedSeq = isResumed ? (this.last?.seq ?? 0) : 0;
    if (publishedSeq === 0) this.unfinishedBatchSeq = undefined;
    const entries = batch.filter(({ seq }) => seq > publishedSeq);
    const flights: Flight[] = [];
    for (let done = 0, window = settings.inFlight; done < entries.length;) {
      report.released();
      abandoned.throwIfAborted();
      const isSuspect = (entries[done] as Entry).seq <= this.suspectSeq;
      // At the start and after an outage, the exchange may lack its bindings. The first entry then goes
      // alone, because later entries would overtake it if a queue becomes bound while they are in flight.
      const isFirst = this.last === undefined || this.failures > 0;
      const end = done + (isSuspect || isFirst ? 1 : window);
      for (const entry of entries.slice(done + flights.length, end)) flights.push(this.send(entry, link));
      const { entry, routingKey } = flights[0] as Flight;
      const outcome = await this.takeOldest(flights);
      if (outcome === 'routed' || (outcome === 'unroutable' && settings.dropsUnroutable)) {
        const { seq, id } = entry;
        this.unfinishedBatchSeq = batch[0]?.seq;
        this.last = { seq, id };
        this.failures = 0;
        done += 1;
        window = Math.min(window + 1, settings.inFlight);
        report.published(seq, outcome === 'unroutable' ? routingKey : null);
        continue;
      }
      // The entry was refused. The later messages are sent again after it, whatever their outcome. The window
      // restarts at one message, and grows with each confirm.
      await Promise.allSettled(flights.splice(0).map((flight) => flight.outcome));
      window = 1;
      report.refused(entry.seq, outcome === 'unroutable' ? routingKey : null);
      await this.backOff();
      this.interrupt.throwIfAborted();
    }
    this.unfinishedBatchSeq = undefined;
  }

  backOff(): Promise<void> {
    const delayMs = Math.min(RETRY_MS.max, RETRY_MS.first * 2 ** this.failures);
    this.failures += 1;
    return pause(delayMs, this.interrupt);
  }

  private send(entry: Entry, link: ExchangeLink): Flight {
    const publication = publicationOf(entry, this.settings.categorySeparator);
    const outcome = link.publish(publication);
    // When the link breaks, all flights reject, but only the first is awaited. The others would be unhandled
    // rejections.
    outcome.catch(() => undefined);
    return { entry, routingKey: publication.routingKey, outcome };
  }

  /** Removes the oldest flight from the list, and waits for its outcome. */
  private async takeOldest(flights: Flight[]): Promise<Published> {
    const { entry, outcome } = flights.shift() as Flight;
    this.unconfirmed = entry.seq;
    try {
      const published = await outcome;
      this.unconfirmed = null;
      return published;
    } catch (error) {
      this.suspectSeq = Math.max(this.suspectSeq, (flights.at(-1)?.entry ?? entry).seq);
      // The error can be blamed on this entry only if no other entry was in flight.
      throw flights.length > 0 ? error : publishError(error, entry);
    }
  }
}
