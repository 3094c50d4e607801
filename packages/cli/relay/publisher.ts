/**
 * Publishes a relay's batches in seq order, with up to `inFlight` confirms outstanding, and starts again
 * at an entry that is refused. With more than one in flight, a full queue can refuse one message and
 * accept the next, and no retry repairs that order.
 */
import type { Entry } from '#client/answers';
import type { Position } from '#client/position';
import { pause } from '#client/transport/retries';
import type { ExchangeLink, Published } from './exchange-link';
import { publishError } from './faults';
import { publicationOf } from './publication';
import type { RelayReport } from './report';

export const RETRY_MS = { first: 250, last: 5_000 };

export interface PublisherSettings {
  readonly inFlight: number;
  /** An unroutable entry counts as refused. */
  readonly waitsForBinding: boolean;
  readonly categorySeparator: string;
}

interface Flight {
  readonly entry: Entry;
  readonly routingKey: string;
  readonly outcome: Promise<Published>;
}

export class Publisher {
  /** Failures since the last success. */
  failures = 0;
  /** The last entry that was published. It identifies the log after an outage. */
  last: Position | undefined;
  /** The first entry whose confirm is awaited; null: there is none. */
  unconfirmed: number | null = null;
  /** The first seq of a batch that an outage has interrupted. It is continued after `last`. */
  private unfinished: number | undefined;
  /** Up to this seq, entries travel alone: one of them has broken a link, and must be identified. */
  private suspectSeq = 0;

  constructor(
    private readonly settings: PublisherSettings,
    private readonly report: RelayReport,
    private readonly interrupt: AbortSignal,
  ) {}

  /**
   * A refusal comes from a queue, which would refuse a standby too. So this instance stays active and
   * retries.
   * @param isRewound whether an operator wants an interrupted batch from its beginning
   */
  async publish(
    batch: readonly Entry[],
    link: ExchangeLink,
    abandoned: AbortSignal,
    isRewound: () => Promise<boolean>,
  ): Promise<void> {
    const { settings, report } = this;
    const publishedSeq = batch[0]?.seq === this.unfinished && !(await isRewound()) ? (this.last?.seq ?? 0) : 0;
    if (publishedSeq === 0) this.unfinished = undefined;
    const entries = batch.filter(({ seq }) => seq > publishedSeq);
    const flights: Flight[] = [];
    for (let done = 0, window = settings.inFlight; done < entries.length; ) {
      abandoned.throwIfAborted();
      const end = done + ((entries[done] as Entry).seq > this.suspectSeq ? window : 1);
      for (const entry of entries.slice(done + flights.length, end)) flights.push(this.send(entry, link));
      const { entry, routingKey } = flights[0] as Flight;
      const outcome = await this.first(flights);
      if (outcome === 'routed' || (outcome === 'unroutable' && !settings.waitsForBinding)) {
        const { seq, epoch, id } = entry;
        this.unfinished = batch[0]?.seq;
        this.last = { seq, epoch, id };
        this.failures = 0;
        done += 1;
        window = Math.min(window + 1, settings.inFlight);
        report.published(seq, outcome === 'unroutable' ? routingKey : null);
        continue;
      }
      await Promise.allSettled(flights.splice(0).map((flight) => flight.outcome));
      window = 1;
      const unbound = `entry ${entry.seq} is unroutable: no queue is bound for ${routingKey}`;
      report.outage(
        outcome === 'nacked' ? `a queue refuses entry ${entry.seq}, because it is full or unavailable` : unbound,
      );
      await this.backOff();
      this.interrupt.throwIfAborted();
    }
    this.unfinished = undefined;
  }

  backOff(): Promise<void> {
    const delayMs = Math.min(RETRY_MS.last, RETRY_MS.first * 2 ** this.failures);
    this.failures += 1;
    return pause(delayMs, this.interrupt);
  }

  private send(entry: Entry, link: ExchangeLink): Flight {
    const publication = publicationOf(entry, this.settings.categorySeparator);
    const outcome = link.publish(publication);
    // All flights fail together, and only the first is awaited then.
    outcome.catch(() => undefined);
    return { entry, routingKey: publication.routingKey, outcome };
  }

  /** Takes the first flight when it has ended. */
  private async first(flights: Flight[]): Promise<Published> {
    const { entry, outcome } = flights.shift() as Flight;
    this.unconfirmed = entry.seq;
    try {
      const published = await outcome;
      this.unconfirmed = null;
      return published;
    } catch (error) {
      this.suspectSeq = Math.max(this.suspectSeq, (flights.at(-1)?.entry ?? entry).seq);
      throw flights.length > 0 ? error : publishError(error, entry);
    }
  }
}
