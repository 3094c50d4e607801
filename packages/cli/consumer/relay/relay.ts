/**
 * Runs `rlog relay`, which publishes a log's committed entries to an exchange.
 *
 * A relay is a consumer with `standby: true`, so only one of the relays with the same name publishes at a
 * time. It repeats these steps until it is interrupted or meets a permanent failure:
 *
 * 1. Connect to the broker, and wait for the log's master.
 * 2. Consume, as the active instance or as a standby, until the broker or the log has an outage.
 * 3. Stop the consumer, so that a healthy standby can take over, and back off.
 */

import type { BrokerAddresses } from '#amqp/addresses';
import type { Authorities } from '#amqp/authorities';
import { AmqpError, describeUrl } from '#amqp/error';
import type { Context } from '#cli/command-line/command';
import { INSTANCE_ID_PREFIX } from '#client/consume/checkpoint';
import type { ConsumeOptions } from '#client/consume/consumer';
import { otherHistory } from '#client/consume/steps';
import { isRefusal } from '#client/errors';
import { withoutAdvice } from '#client/read/consistency';
import { whenAborted } from '#client/transport/shared-aborts';
import { ExchangeLink } from './exchange-link';
import { fatalError, isOutage } from './faults';
import { Publisher, type PublisherSettings, RETRY_MS } from './publisher';
import type { RelayReport } from './report';

/**
 * The consumer's batch size is the larger of `sizeMin` and `windows` * `inFlight`. This is a compromise. A
 * standby that takes over repeats the unfinished batch, which favours small batches. The pipeline of
 * publishes must drain at the end of each batch, which favours large ones.
 */
const BATCH = { sizeMin: 100, windows: 10 };
/**
 * The time that the consumer gets to finish its batch and store its position, after a signal or an outage.
 */
const STOP_MS = 5_000;

export interface RelaySettings extends PublisherSettings {
  readonly name: string;
  readonly exchange: string;
  readonly input: Pick<ConsumeOptions, 'stream' | 'prefix' | 'types' | 'from' | 'startAt' | 'allowWiderInput'>;
  readonly brokers: BrokerAddresses;
  readonly authorities: Authorities;
}

export class Relay {
  /** The version of the relay's own stream up to which `isRewound` has searched. */
  private checkedVersion = 0;
  private readonly publisher: Publisher;

  constructor(
    private readonly settings: RelaySettings,
    private readonly context: Context,
    private readonly report: RelayReport,
    private readonly interrupt: AbortSignal,
  ) {
    this.publisher = new Publisher(settings, report, interrupt);
  }

  /**
   * Runs the relay, and resolves after the interrupt.
   * @throws RlogError for a failure that no retry can fix
   */
  async run(): Promise<void> {
    const { settings, report, publisher, interrupt: signal } = this;
    const { name, exchange, brokers, authorities } = settings;
    while (!signal.aborted) {
      brokers.reload(report.trace);
      const address = { url: brokers.current, ca: authorities.read(), name: `rlog relay ${name}` };
      const link = new ExchangeLink({ ...address, exchange, signal, say: (notice) => report.say(notice) });
      try {
        await link.open();
        await this.consume(link);
      } catch (error) {
        if (signal.aborted) return;
        if (!isOutage(error)) throw fatalError(error, name);
        const { unconfirmed } = publisher;
        const cause = withoutAdvice(error);
        report.outage(unconfirmed === null ? cause : `entry ${unconfirmed} is not confirmed: ${cause}`);
        if (error instanceof AmqpError) brokers.turn();
      } finally {
        publisher.unconfirmed = null;
        await link.close();
      }
      await publisher.backOff();
    }
  }

  /**
   * Runs a consumer that publishes on `link`. Resolves after the interrupt, and rejects if anything else ends
   * the consumer.
   */
  private async consume(link: ExchangeLink): Promise<void> {
    const { name, exchange, input, brokers, inFlight } = this.settings;
    const { urls, connect, bulkRetryMs } = this.context;
    await this.checkLog();
    this.interrupt.throwIfAborted();
    link.broken.throwIfAborted();
    this.report.connected(`${exchange} at ${describeUrl(brokers.current)}`);
    const startedAt = performance.now();
    const options = {
      ...input,
      standby: true,
      batchSize: Math.max(BATCH.sizeMin, BATCH.windows * inFlight),
      stopTimeoutMs: STOP_MS,
      // The publisher reports its own waits, so the consumer need not time the handler.
      handlerTimeoutMs: Number.POSITIVE_INFINITY,
      onWarning: (warning: string) => this.report.say(`The ${warning}.`),
    };
    const consumer = connect(urls, bulkRetryMs).consume(name, options, (entries, { signal }) =>
      this.publisher.publish(entries, link, signal, () => this.isRewound(signal)),
    );
    const stop = (): void => void consumer.stop().catch(() => undefined);
    const watches = [this.interrupt, link.broken].map((signal) => whenAborted(signal, stop));
    try {
      await consumer.done;
      link.broken.throwIfAborted();
    } catch (error) {
      // After the link breaks, stopping the consumer may time out. The broker's error is then the real cause.
      throw link.broken.aborted && isOutage(error) ? link.broken.reason : error;
    } finally {
      for (const unwatch of watches) unwatch();
      // A connection that has outlasted the longest delay resets the backoff, even if it had nothing to
      // publish.
      if (performance.now() - startedAt > RETRY_MS.max) this.publisher.failures = 0;
    }
  }

  /**
   * Returns whether an operator has rewound the relay since the last call. The publisher then repeats an
   * interrupted batch from its beginning, instead of resuming it.
   *
   * The publisher asks when it gets the interrupted batch again. The position is stored only after a whole
   * batch, so a rewind to the start of that batch leaves the position unchanged. The rewind shows only as an
   * entry that stores the current position, but was not appended by an instance of the consumer. The search
   * goes backwards through the relay's stream, and ends at an entry with another position.
   */
  private async isRewound(signal: AbortSignal): Promise<boolean> {
    const { log } = this.context;
    const stream = this.settings.name;
    const { version, firstVersion, seq: from, position: current } = await log.streamInfo(stream, { signal });
    const limit = version - Math.max(firstVersion - 1, this.checkedVersion);
    const newestFirst = limit > 0 ? log.read({ stream, from, limit, order: 'desc', signal }) : [];
    let isRewound = false;
    for await (const { id, position } of newestFirst) {
      if (position === undefined) continue;
      isRewound = position === current && !id.startsWith(INSTANCE_ID_PREFIX);
      if (isRewound || position !== current) break;
    }
    this.checkedVersion = version;
    return isRewound;
  }

  /**
   * Waits for a master, and throws if the log has another entry, or none, at the seq that was published last.
   * A new consumer would not notice that the log was replaced during an outage. A trimmed entry cannot be
   * checked, and passes.
   */
  private async checkLog(): Promise<void> {
    const { last } = this.publisher;
    const signal = this.interrupt;
    // If nothing was published yet, the read returns no entry and only waits for a master.
    const from = last?.seq ?? Number.MAX_SAFE_INTEGER;
    try {
      // The epoch is not compared, because a restore raises the epochs of the entries that it keeps.
      for await (const { id } of this.context.log.read({ from, limit: 1, signal })) if (id === last?.id) return;
    } catch (error) {
      if (isRefusal(error, 'trimmed')) return;
      throw error;
    }
    if (last !== undefined) throw otherHistory(this.settings.name);
  }
}
