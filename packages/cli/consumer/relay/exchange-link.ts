/**
 * Holds one broker connection of a relay, and publishes on it to a topic exchange with confirms.
 *
 * The link *breaks* when its channel ends, the broker blocks the connection, or a confirm is overdue. A
 * broken link is never usable again: relay.ts closes it and opens another.
 */
import { AmqpChannel } from '#amqp/channel';
import { AmqpConnection } from '#amqp/connection';
import { AmqpError, describeUrl, mismatchedSettingOf } from '#amqp/error';
import { RlogError } from '#client/errors';
import { pause } from '#client/transport/retries';
import { whenAborted } from '#client/transport/shared-aborts';
import type { Publication } from './publication';

const CONNECT_MS = 10_000;
/** The AMQP heartbeat interval. A silent broker is noticed after two to three intervals. */
const HEARTBEAT_S = 3;
/**
 * The timeout of a confirm. It is long because a quorum queue may have to elect a leader before it confirms.
 */
const CONFIRM_MS = 30_000;
const CLOSE_MS = 1_000;
/**
 * The longest time for which `close` waits for a blocked connection to be unblocked. A message that was sent
 * to a blocked broker stays in the socket, and can still be delivered when the alarm ends. Each retry on a
 * new connection can thus cause a duplicate, and a long wait keeps the retries rare.
 */
const UNBLOCK_MS = 60_000;

export interface LinkOptions {
  readonly url: string;
  readonly ca: Buffer | null;
  readonly name: string;
  readonly exchange: string;
  readonly signal: AbortSignal;
  readonly say: (notice: string) => void;
}

/**
 * The outcome of a publish. `unroutable` means that the broker confirmed the message, but no queue is bound
 * for it. `nacked` means that a queue refused it.
 */
export type Published = 'routed' | 'unroutable' | 'nacked';

export class ExchangeLink {
  private readonly breaker = new AbortController();
  /** Aborts when the link breaks, with an `AmqpError` as the reason. */
  readonly broken = this.breaker.signal;
  private readonly unblocked = new AbortController();
  private connection: AmqpConnection | null = null;
  private channel: AmqpChannel | null = null;
  /**
   * The seqs of the messages that the broker has returned as unroutable. Each is kept until its confirm
   * arrives.
   */
  private readonly returned = new Set<unknown>();

  constructor(private readonly options: LinkOptions) {}

  /**
   * Connects, and declares the exchange if it is missing.
   * @throws AmqpError, or RlogError if the exchange exists with another type
   */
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

  /**
   * Publishes a message, and resolves when the broker confirms or nacks it. No other message with the same
   * seq may be in flight, because returned messages are identified by their seq.
   * @throws AmqpError once the link is broken
   */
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

  /**
   * Closes the connection, and never rejects. A blocked connection is first kept until the broker's alarm
   * ends, `UNBLOCK_MS` passes or the relay is interrupted. A new connection would not be told when the alarm
   * ends.
   */
  async close(): Promise<void> {
    const { connection, options, unblocked } = this;
    if (connection?.isBlocked) {
      const unwatch = whenAborted(options.signal, () => unblocked.abort());
      if (!options.signal.aborted) await pause(UNBLOCK_MS, unblocked.signal);
      unwatch();
    }
    await connection?.close(CLOSE_MS);
  }

  /**
   * Declares the exchange. An existing topic exchange is used even if its other settings differ, for example
   * if it has an alternate exchange. If the user may not declare the exchange, only its existence is checked.
   */
  private async declare(connection: AmqpConnection): Promise<void> {
    const { exchange, say } = this.options;
    const refusal = await refusalOf(connection, (channel) => channel.declareTopic(exchange));
    if (refusal === null) return;
    if (mismatchedSettingOf(refusal) === 'type')
      throw new RlogError(`the exchange ${exchange} is not of type topic: name another one, or delete it`, false);
    if (refusal.code === 'mismatch') return;
    if (refusal.code !== 'denied') throw refusal;
    const checkError = await refusalOf(connection, (channel) => channel.checkExchange(exchange));
    // If the exchange is missing, the error to report is the denied declaration.
    if (checkError !== null) throw checkError.code === 'missing' ? refusal : checkError;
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

/**
 * Makes a request, and returns its `AmqpError`, or null if it succeeds. The request gets a channel of its
 * own, because the broker closes the channel when it refuses a request.
 */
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
