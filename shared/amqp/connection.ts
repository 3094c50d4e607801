/**
 * Wraps one AMQP connection of amqplib. The connection opens within a timeout, has error listeners from its
 * first moment, and ends exactly once. It ends when the broker closes it, the socket fails, heartbeats are
 * missed, or `close` or `destroy` is called. An ended connection is never reopened.
 *
 * This file uses amqplib's callback API, which hands over the connection in the same turn of the event loop
 * in which it opens. With the promise API, an error event could arrive before it has a listener, and would
 * crash the process. One gap remains inside amqplib: a fatal close in the same packet as open-ok.
 *
 * The socket is destroyed through an abort signal, because amqplib only half-closes it. A dead peer would
 * otherwise keep the socket, and thus this process, alive for minutes.
 */
import { type Connection, connect } from 'amqplib/callback_api';
import { type BrokerAccess, Hold, type HoldRequest } from './amqp10/hold';
import { AmqpError, amqpErrorOf, describeUrl } from './error';
import { limitHeaderDepth } from './header-depth';

// This call patches amqplib for the whole process. The patch replaces headers that are undecodable or nested
// too deeply with a marker.
limitHeaderDepth();

interface ConnectOptions extends BrokerAccess {
  /**
   * The AMQP heartbeat in seconds, 1 or more, which overrides any value in the URL. A dead peer is detected
   * after two to three heartbeats.
   */
  readonly heartbeatS: number;
  /** The timeout in milliseconds for the name lookup, the socket, TLS and the AMQP handshake together. */
  readonly timeoutMs: number;
  /** Aborts opening. */
  readonly signal: AbortSignal;
}

/** The time that the last frames (close-ok, a last publish) get to leave before the socket is destroyed. */
const LINGER_MS = 500;

export class AmqpConnection {
  private readonly ending = Promise.withResolvers<AmqpError>();
  /** Resolves with the reason when the connection has ended; never rejects. */
  readonly ended = this.ending.promise;
  /** amqplib's own connection object, on which channels are opened. */
  readonly model: Connection;
  /**
   * Called with a request's description when it has waited for seconds, and with null when it is answered.
   */
  onSlowRequest: (what: string | null) => void = () => undefined;
  private endReason: AmqpError | null = null;
  private blockedReason: string | null = null;

  private constructor(
    model: Connection,
    private readonly socketAbort: AbortController,
    private readonly access: BrokerAccess,
    private readonly onBlockedChange: (reason: string | null) => void,
  ) {
    this.model = model;
    model.on('error', (cause: unknown) => this.becomeEnded(cause));
    model.on('close', (cause: unknown) => this.becomeEnded(cause ?? new Error('closed')));
    model.on('blocked', (reason: string) => this.becomeBlocked(reason));
    model.on('unblocked', () => this.becomeBlocked(null));
  }

  get name(): string {
    return this.access.name;
  }

  get brokerVersion(): string {
    return String(this.model.connection.serverProperties.version);
  }

  /**
   * Opens a connection. `onBlockedChange` is called with the broker's reason when it blocks
   * publishes (connection.blocked), and with null when it unblocks them. Rejects with an
   * `AmqpError`: `unreachable`, `denied`, `timeout`, or `closed` when the signal aborted.
   */
  static open(
    options: ConnectOptions,
    onBlockedChange: (reason: string | null) => void = () => undefined,
  ): Promise<AmqpConnection> {
    const socketAbort = new AbortController();
    const what = `cannot connect to ${describeUrl(options.url)}`;
    return new Promise((resolve, reject) => {
      const fail = (cause: unknown) => {
        stopWatching();
        socketAbort.abort();
        reject(amqpErrorOf(cause, { what, on: 'connecting' }));
      };
      const timer = setTimeout(() => fail(timeoutError(what, options.timeoutMs)), options.timeoutMs);
      const giveUp = () =>
        fail(new AmqpError('closed while connecting', { code: 'closed', blastRadius: 'connection' }));
      const stopWatching = () => {
        clearTimeout(timer);
        options.signal.removeEventListener('abort', giveUp);
      };
      options.signal.addEventListener('abort', giveUp, { once: true });
      if (options.signal.aborted) return giveUp();
      const onDialed = (error: Error | null, model?: Connection) => {
        if (model === undefined || error !== null) return fail(error ?? new Error('no connection'));
        const connection = new AmqpConnection(model, socketAbort, options, onBlockedChange);
        stopWatching();
        resolve(connection);
      };
      try {
        dial(options, socketAbort.signal, onDialed);
      } catch (cause) {
        fail(cause);
      }
    });
  }

  get isOpen(): boolean {
    return this.endReason === null;
  }

  get isBlocked(): boolean {
    return this.blockedReason !== null;
  }

  /** The reason why the connection has ended, or null while it is open. */
  get reason(): AmqpError | null {
    return this.endReason;
  }

  /**
   * Holds the first messages of a queue over AMQP 1.0, on another connection with this one's broker and
   * login. Rejects with an `AmqpError`.
   */
  hold(request: HoldRequest): Promise<Hold> {
    return Hold.take({ ...this.access, name: `${this.name} (AMQP 1.0)` }, request);
  }

  /**
   * Closes gracefully (connection.close), so that the broker frees exclusive queues at once. Resolves when
   * the broker has confirmed the close or `timeoutMs` has passed. Never rejects.
   */
  async close(timeoutMs: number): Promise<void> {
    if (!this.isOpen) return;
    const timer = setTimeout(() => this.destroy(closedHere()), timeoutMs);
    try {
      this.model.close();
      await this.ended;
    } catch (cause) {
      this.destroy(amqpErrorOf(cause, { what: 'closing', on: 'connection' }));
    } finally {
      clearTimeout(timer);
    }
  }

  /** Ends the connection at once, without connection.close. */
  destroy(error: AmqpError): void {
    this.becomeEnded(error);
    this.socketAbort.abort();
  }

  private becomeEnded(cause: unknown): void {
    if (this.endReason !== null) return;
    this.endReason = amqpErrorOf(cause, { what: `${this.name}: connection ended`, on: 'connection' });
    setTimeout(() => this.socketAbort.abort(), LINGER_MS).unref();
    if (this.blockedReason !== null) this.becomeBlocked(null);
    this.ending.resolve(this.endReason);
  }

  private becomeBlocked(reason: string | null): void {
    if (reason === this.blockedReason) return;
    this.blockedReason = reason;
    this.onBlockedChange(reason);
  }
}

/** Returns the reason for an end that this side has asked for. */
export function closedHere(): AmqpError {
  return new AmqpError('closed on this side', { code: 'closed', blastRadius: 'connection' });
}

function timeoutError(what: string, timeoutMs: number): AmqpError {
  return new AmqpError(`${what}: no answer within ${timeoutMs} ms`, { code: 'timeout', blastRadius: 'connection' });
}

/**
 * Connects through amqplib, which passes `signal` on to the net or tls socket although its types omit that
 * option.
 */
function dial(
  options: ConnectOptions,
  signal: AbortSignal,
  onDialed: (error: Error | null, model?: Connection) => void,
): void {
  const socketOptions = {
    timeout: options.timeoutMs,
    noDelay: true,
    clientProperties: { connection_name: options.name },
    signal,
    ...(options.ca === null ? {} : { ca: options.ca }),
  };
  connect(withHeartbeat(options.url, options.heartbeatS), socketOptions, onDialed);
}

function withHeartbeat(address: string, heartbeatS: number): string {
  const url = new URL(address);
  url.searchParams.set('heartbeat', String(heartbeatS));
  return url.href;
}
