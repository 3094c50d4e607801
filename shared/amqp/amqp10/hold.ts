/**
 * Holds the first messages of a queue over AMQP 1.0, which RabbitMQ 4 serves on its AMQP port. That is the
 * only way to read a message that the broker cannot convert to AMQP 0-9-1.
 *
 * A *hold* is one short-lived connection with one receiver. Only the messages that are accepted leave the
 * queue. All others return to it in their order when the hold ends, in whatever way.
 */
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Connection, EventContext, Receiver } from 'rhea';
import { AmqpError, amqpErrorOf, describeUrl } from '../error';
import { credentialsOf } from './credentials';
import { loadRhea } from './rhea';

/** The broker must deliver the messages within this time, which includes the opening of the connection. */
const TAKE_TIMEOUT_MS = 30_000;
const CLOSE_TIMEOUT_MS = 5_000;
/** rhea decodes only the message format 0, and passes any other on as bytes. */
const UNDECODED_FORMAT = 1;

export interface BrokerAccess {
  readonly url: string;
  /** The CA certificates for verifying the broker, or null for Node's default CAs. */
  readonly ca: Buffer | null;
  /** The name that the broker's tools show. It consists of the node id and the connection's purpose. */
  readonly name: string;
}

export interface HoldRequest {
  readonly queue: string;
  /** The most messages to hold. */
  readonly count: number;
  /** Ends the hold at once. */
  readonly signal: AbortSignal;
}

export interface HeldMessage {
  /** The message's sections, in the encoding of AMQP 1.0. */
  readonly bytes: Buffer;
  /** Removes the message from its queue. Does nothing once the hold has ended. */
  readonly accept: () => void;
}

/** The private method of rhea's connection that gets each frame of a message. */
interface Transferring {
  on_transfer(frame: { readonly performative: { message_format: number } }): void;
}

export class Hold {
  /** The messages in the order of their queue. */
  readonly messages: HeldMessage[] = [];
  private readonly ending = Promise.withResolvers<AmqpError>();
  /** Resolves with the reason when the hold has ended; never rejects. */
  readonly ended = this.ending.promise;
  /** Resolves when the hold has `count` messages, or the queue has no more. */
  private readonly filling = Promise.withResolvers<null>();
  private readonly socketAbort = new AbortController();
  private readonly receiver: Receiver;

  private constructor(
    private readonly access: BrokerAccess,
    { queue, count, signal }: HoldRequest,
  ) {
    const connection = this.dial();
    const source = `/queues/${encodeURIComponent(queue)}`;
    this.receiver = connection.open_receiver({ source, credit_window: 0, autoaccept: false });
    this.receiver.on('receiver_open', () => {
      this.receiver.add_credit(count);
      this.receiver.drain_credit();
    });
    this.receiver.on('message', ({ message, delivery }: EventContext) => {
      this.messages.push({ bytes: message as unknown as Buffer, accept: () => delivery?.accept() });
      if (this.messages.length === count) this.filling.resolve(null);
    });
    this.receiver.on('receiver_drained', () => this.filling.resolve(null));
    this.receiver.on('receiver_close', () => {
      if (this.receiver.error) this.end(reasonOf(this.receiver.error));
      else connection.close();
    });
    const abort = () => this.end('closed on this side');
    signal.addEventListener('abort', abort, { signal: this.socketAbort.signal });
    if (signal.aborted) abort();
  }

  /** Resolves once the messages have arrived. Rejects with an `AmqpError`. */
  static async take(access: BrokerAccess, request: HoldRequest): Promise<Hold> {
    const hold = new Hold(access, request);
    const failure = await hold.within(TAKE_TIMEOUT_MS, hold.filling.promise);
    if (failure instanceof AmqpError) throw failure;
    return hold;
  }

  /**
   * Resolves when the broker has removed the accepted messages and taken back the others, or the hold has
   * ended in another way. Never rejects.
   */
  async close(): Promise<void> {
    this.receiver.close();
    await this.within(CLOSE_TIMEOUT_MS, this.ended);
  }

  /** Waits for `step` or the end of the hold, and ends the hold after `timeoutMs`. */
  private async within<T>(timeoutMs: number, step: Promise<T>): Promise<T | AmqpError> {
    const timer = setTimeout(() => this.end(`no answer within ${timeoutMs} ms`), timeoutMs);
    return await Promise.race([this.ended, step]).finally(() => clearTimeout(timer));
  }

  private dial(): Connection {
    const { url, name } = this.access;
    // rhea's own mechanism cuts off a user or password that is not ASCII.
    const plain = {
      start: (send: (error: undefined, login: Buffer) => void) => send(undefined, credentialsOf(url).response()),
    };
    const login = { sasl_mechanisms: { PLAIN: () => plain } };
    const { hostname, port, protocol, pathname } = new URL(url);
    const address = {
      host: hostname.replace(/^\[|\]$/g, ''),
      port: Number(port || (protocol === 'amqps:' ? 5671 : 5672)),
    };
    const connection = loadRhea()
      .create_container({ id: name })
      .connect({
        ...address,
        ...login,
        hostname: `vhost:${decodeURIComponent(pathname.slice(1)) || '/'}`,
        properties: { connection_name: name },
        reconnect: false,
        connection_details: () => ({
          ...address,
          connect: (_port: number, _host: string, _options: unknown, connected: () => void) =>
            this.openSocket(address, connected),
        }),
      });
    // rhea prints or throws every failure that has no listener.
    for (const event of ['connection_error', 'connection_close', 'session_close', 'disconnected'])
      connection.on(event, ({ error, session }: EventContext) => this.end(reasonOf(error ?? session?.error)));
    for (const event of ['error', 'protocol_error']) connection.on(event, (error: Error) => this.end(reasonOf(error)));
    keepUndecoded(connection as unknown as Transferring);
    return connection;
  }

  private openSocket({ host, port }: { readonly host: string; readonly port: number }, connected: () => void): Socket {
    const { url, ca } = this.access;
    const options = { host, port, noDelay: true, signal: this.socketAbort.signal };
    if (new URL(url).protocol !== 'amqps:') return connect(options, connected);
    const identity = { ...(ca !== null && { ca }), ...(isIP(host) === 0 && { servername: host }) };
    return connectTls({ ...options, ...identity }, connected);
  }

  private end(reason: string): void {
    const what = `AMQP 1.0 connection to ${describeUrl(this.access.url)}`;
    this.ending.resolve(amqpErrorOf(reason, { what, on: 'connection' }));
    this.socketAbort.abort();
  }
}

/**
 * Makes rhea deliver bytes instead of decoded messages. Its decoding drops the types of the values, and ends
 * the connection at a malformed body.
 */
function keepUndecoded(connection: Transferring): void {
  const transfer = connection.on_transfer.bind(connection);
  connection.on_transfer = (frame) => {
    frame.performative.message_format = UNDECODED_FORMAT;
    transfer(frame);
  };
}

/** Returns the first line of an error of the broker or the socket. RabbitMQ may add a stack trace. */
function reasonOf(error: { readonly description?: string | undefined; readonly message?: string } | undefined): string {
  return (error?.description ?? error?.message ?? 'closed').replace(/\n.*/s, '');
}
