/**
 * One connection of a relay, on which it publishes to a topic exchange with confirms.
 *
 *     usable   the channel ends, the broker blocks the connection, or a confirm is overdue → broken
 *     broken   never usable again; the owner closes it and opens another
 */
import { AmqpChannel } from '#amqp/channel';
import { AmqpConnection } from '#amqp/connection';
import { AmqpError, describeUrl, mismatchedSettingOf } from '#amqp/error';
import { RlogError } from '#client/errors';
import { pause } from '#client/transport/retries';
import { whenAborted } from '#client/transport/shared-aborts';
import type { Publication } from './publication';

const CONNECT_MS = 10_000;
/** A silent broker is noticed after two to three heartbeats. */
const HEARTBEAT_S = 3;
/** A quorum queue may elect a leader before it confirms. */
const CONFIRM_MS = 30_000;
const CLOSE_MS = 1_000;
/** Each attempt at a blocked broker leaves a duplicate in its socket, so attempts are rare. */
const UNBLOCK_MS = 60_000;

export interface LinkOptions {
  readonly url: string;
  readonly ca: Buffer | null;
  readonly name: string;
  readonly exchange: string;
  readonly signal: AbortSignal;
  readonly say: (notice: string) => void;
}

/** `unroutable`: confirmed, but no queue is bound for it. `nacked`: a queue has refused it. */
export type Published = 'routed' | 'unroutable' | 'nacked';

export class ExchangeLink {
  private readonly breaker = new AbortController();
  /** Its reason is an `AmqpError`. */
  readonly broken = this.breaker.signal;
  private readonly unblocked = new AbortController();
  private connection: AmqpConnection | null = null;
  private channel: AmqpChannel | null = null;
  /** Seqs of the messages that were returned, until their confirms arrive. */
  private readonly returned = new Set<unknown>();

  constructor(private readonly options: LinkOptions) {}

  /** Connects, and declares the exchange if it is missing. @throws AmqpError; RlogError for another type */
  async open(): Promise<void> {
    const { url, ca, name, signal } = this.options;
    const connection = await AmqpConnection.open(
      { url, ca, name, signal, heartbeatS: HEARTBEAT_S, timeoutMs: CONNECT_MS },
      (reason) => this.recordBlocked(reason),
    );
    this.connection = connection;
    const unwatch = whenAborted(signal, () => void connection.close(CLOSE_MS));
    try {
      await this.declare(connection);
      this.channel = await AmqpChannel.open(connection, 'relay', { confirm: true });
    } finally {
      unwatch();
    }
    this.channel.onReturn(({ properties }) => this.returned.add(properties.headers?.['rlog-seq']));
    void this.channel.ended.then((error) => this.breaker.abort(error));
  }

  /** Publishes a message whose seq is not in flight. @throws AmqpError once broken */
  async publish({ seq, routingKey, body, properties }: Publication): Promise<Published> {
    this.broken.throwIfAborted();
    const { channel } = this;
    if (channel === null) throw new Error('the link is used before it is open');
    const overdue = setTimeout(() => this.break(`sent no confirm within ${CONFIRM_MS} ms`), CONFIRM_MS);
    let unwatch = (): void => undefined;
    try {
      return await new Promise<Published>((resolve, reject) => {
        unwatch = whenAborted(this.broken, () => reject(this.broken.reason as AmqpError));
        channel.publishConfirmed({ exchange: this.options.exchange, routingKey }, body, properties, (error) => {
          // The broker returns a message before it confirms it.
          const isReturned = this.returned.delete(seq);
          if (error === null) resolve(isReturned ? 'unroutable' : 'routed');
          else if (error.code === 'nacked') resolve('nacked');
          else reject(error);
        });
      });
    } finally {
      clearTimeout(overdue);
      unwatch();
    }
  }

  /** A blocked connection is kept until the alarm ends, which a new one would not be told. Never rejects. */
  async close(): Promise<void> {
    const { connection, options, unblocked } = this;
    if (connection?.isBlocked) {
      const unwatch = whenAborted(options.signal, () => unblocked.abort());
      if (!options.signal.aborted) await pause(UNBLOCK_MS, unblocked.signal);
      unwatch();
    }
    await connection?.close(CLOSE_MS);
  }

  /** An existing topic exchange is used as it is, for example with an alternate exchange. */
  private async declare(connection: AmqpConnection): Promise<void> {
    const { exchange, say } = this.options;
    const refusal = await refusalOf(connection, (channel) => channel.declareTopic(exchange));
    if (refusal === null) return;
    if (mismatchedSettingOf(refusal) === 'type')
      throw new RlogError(`the exchange ${exchange} is not of type topic: name another one, or delete it`, false);
    if (refusal.code === 'mismatch') return;
    if (refusal.code !== 'denied') throw refusal;
    const unseen = await refusalOf(connection, (channel) => channel.checkExchange(exchange));
    if (unseen !== null) throw unseen.code === 'missing' ? refusal : unseen;
    say(`The type of the exchange ${exchange} is not checked, because this user may not configure it.`);
  }

  private recordBlocked(reason: string | null): void {
    if (reason === null) this.unblocked.abort();
    else this.break(`blocks publishers: ${reason}`);
  }

  private break(cause: string): void {
    const message = `${describeUrl(this.options.url)} ${cause}`;
    this.breaker.abort(new AmqpError(message, { code: 'timeout', blastRadius: 'connection' }));
  }
}

/** Makes a request on a channel of its own, because a refusal ends the channel. */
async function refusalOf(
  connection: AmqpConnection,
  request: (channel: AmqpChannel) => Promise<void>,
): Promise<AmqpError | null> {
  const channel = await AmqpChannel.open(connection, 'declare');
  try {
    await request(channel);
    return null;
  } catch (error) {
    if (error instanceof AmqpError) return error;
    throw error;
  } finally {
    await channel.close(CLOSE_MS);
  }
}
