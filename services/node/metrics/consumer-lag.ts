/**
 * Reports how far the consumers in WATCHED_CONSUMERS are behind the committed log.
 *
 * A consumer's *backlog* is its input after its position. The log also holds entries that the consumer
 * filters out, so the entries may have to be read to count the backlog. `count` is the input that has been
 * found so far, and `unread` is the number of further entries that may be input. The reported lag is their
 * sum, so it can be too high until the reading has caught up.
 */
import { ProblemError } from '#http/problem';
import { type Backlog, backlogOf, readMoreBacklog } from '#http/reading/lists/backlog';
import { type LogReader, windowOf } from '#http/reading/log-reader';
import type { WatchedConsumer } from '#process/node-settings';
import { StorageError } from '#storage/log-store';
import type { Readings } from './catalogue';

/**
 * The limit on the reads for one consumer in one scrape, which amounts to about 2 MiB. The next scrape
 * continues from there.
 */
const READS_MAX = 8;

interface Lag {
  readonly consumer: string;
  readonly entries: number;
  /**
   * The age of the oldest unprocessed input entry, or 0 if none has been found. It is Infinity if that entry
   * was trimmed before this node could read its time.
   */
  readonly seconds: number;
}

type LagReadings = Pick<Readings, 'rlog_consumer_lag_entries' | 'rlog_consumer_lag_seconds'>;

/** The lag of the watched consumers, as one process sees it. */
export class ConsumerLag {
  /** The last measurement of each consumer, from which the next scrape continues. */
  private readonly backlogs = new Map<string, Backlog>();

  constructor(private readonly consumers: readonly WatchedConsumer[]) {}

  /**
   * Measures each consumer's lag. A node that may lack committed entries reports no series, because the
   * positions that it knows may be outdated.
   */
  async readings(reader: LogReader, nowMs: number): Promise<LagReadings> {
    const lags: Lag[] = [];
    for (const consumer of this.consumers) {
      if (reader.staleness() !== null || reader.foreign() !== null) break;
      try {
        lags.push(await this.measure(consumer, reader, nowMs));
      } catch (error) {
        // The scrape continues without this consumer, because the other metrics matter most when the store is
        // in trouble. The reader itself reports any damage.
        if (!(error instanceof StorageError || error instanceof ProblemError)) throw error;
      }
    }
    return {
      rlog_consumer_lag_entries: lags.map(({ consumer, entries }) => ({ labels: { consumer }, value: entries })),
      rlog_consumer_lag_seconds: lags.map(({ consumer, seconds }) => ({ labels: { consumer }, value: seconds })),
    };
  }

  private async measure({ name, stream }: WatchedConsumer, reader: LogReader, nowMs: number): Promise<Lag> {
    const window = windowOf(reader.position(), { committed: true });
    const summary = await reader.lookUp(() => reader.streams.summary(name, window));
    let backlog = await backlogOf(reader, window, { summary, stream, known: this.backlogs.get(name) });
    for (let reads = 0; reads < READS_MAX && backlog.unread > 0; reads += 1)
      ({ backlog } = await readMoreBacklog(backlog, reader, window));
    this.backlogs.set(name, backlog);
    const seconds = Math.max(0, nowMs - (backlog.oldestMs ?? nowMs)) / 1000;
    return { consumer: name, entries: backlog.count + backlog.unread, seconds };
  }
}
