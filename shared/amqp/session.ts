/**
 * Holds one session with a broker: two connections and their channels, which end together.
 *
 * There are two connections because a broker that runs low on memory or disk stops *reading* from connections
 * that publish. Declarations and settlements use `consume`, which does not publish, so they work even during
 * such an alarm. If only one connection is allowed, it serves as both, and an alarm stops everything.
 *
 * A session ends as soon as a connection or an essential channel ends, or when `end` is called. Once `close`
 * has been called, only its completion or its timeout ends the session. At the end, both sockets are
 * destroyed and `signal` aborts.
 */

import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import { AmqpChannel, type ChannelOptions } from './channel';
import { type AmqpConnection, closedHere } from './connection';
import { AmqpError } from './error';

interface StepRetryOptions {
  readonly policy: RetryPolicy;
  /** Returns true if the error is worth a retry. Any other error is thrown. */
  readonly retriable: (error: AmqpError) => boolean;
  /** Called before each wait; `attempt` counts the failures from 1. */
  readonly onFailure: (error: AmqpError, attempt: number) => void;
}

const CHANNEL_CLOSE_TIMEOUT_MS = 1000;

/** A session, which `AmqpLink` creates. Its methods reject with an `AmqpError`. */
export class AmqpSession {
  private readonly ending = Promise.withResolvers<AmqpError>();
  /** Resolves with the reason when the session has ended; never rejects. */
  readonly ended = this.ending.promise;
  private readonly over = new AbortController();
  private readonly channels = new Map<AmqpChannel, AmqpConnection>();
  private endReason: AmqpError | null = null;
  private closing: Promise<void> | null = null;

  constructor(
    readonly publish: AmqpConnection,
    readonly consume: AmqpConnection,
  ) {
    for (const connection of this.connections) void connection.ended.then((error) => this.end(error));
  }

  get isOpen(): boolean {
    return this.endReason === null && this.closing === null && this.publish.isOpen && this.consume.isOpen;
  }

  /** Aborted when the session has ended. */
  get signal(): AbortSignal {
    return this.over.signal;
  }

  private get connections(): readonly AmqpConnection[] {
    return this.publish === this.consume ? [this.publish] : [this.publish, this.consume];
  }

  /** Opens an *essential* channel, whose end also ends the session. */
  async openEssential(
    side: 'publish' | 'consume',
    purpose: string,
    options: ChannelOptions = {},
  ): Promise<AmqpChannel> {
    const channel = await this.openChannel(side, purpose, options);
    void channel.ended.then((error) => this.end(error));
    return channel;
  }

  /** Opens a channel whose end its owner handles. It is closed with the session. */
  async openChannel(side: 'publish' | 'consume', purpose: string, options: ChannelOptions = {}): Promise<AmqpChannel> {
    const channel = await AmqpChannel.open(this[side], purpose, options);
    this.channels.set(channel, this[side]);
    void channel.ended.then(() => this.channels.delete(channel));
    return channel;
  }

  /**
   * Runs requests that the broker may refuse on a channel of their own, so that a refusal ends only
   * that channel.
   */
  async onThrowAwayChannel<T>(purpose: string, step: (channel: AmqpChannel) => Promise<T>): Promise<T> {
    const channel = await this.openChannel('consume', purpose);
    try {
      return await step(channel);
    } finally {
      await channel.close(CHANNEL_CLOSE_TIMEOUT_MS);
    }
  }

  /**
   * Retries a step with backoff, each time on a new channel, until it succeeds. Rejects if an error is not
   * retriable or the session ends.
   */
  async retry<T>(purpose: string, options: StepRetryOptions, step: (channel: AmqpChannel) => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.onThrowAwayChannel(purpose, step);
      } catch (error) {
        if (!this.isOpen || !(error instanceof AmqpError) || !options.retriable(error)) throw error;
        options.onFailure(error, attempt);
      }
      await pause(retryDelayMs(options.policy, attempt, Math.random()), this.signal);
      if (this.endReason !== null) throw this.endReason;
    }
  }

  /** Ends the session at once, unless it is closing; the first reason is kept. */
  end(error: AmqpError): void {
    if (this.closing === null) this.becomeEnded(error);
  }

  /**
   * Closes gracefully: sends the buffered messages and frees the exclusive queues. Resolves within
   * `timeoutMs`.
   */
  close(timeoutMs: number): Promise<void> {
    this.closing ??= this.closeGracefully(timeoutMs);
    return this.closing;
  }

  private async closeGracefully(timeoutMs: number): Promise<void> {
    if (this.endReason !== null) return;
    const overdue = setTimeout(() => this.becomeEnded(closedHere()), timeoutMs);
    // The connections close concurrently, so that a dead one does not delay the other, which may hold the
    // lock.
    await Promise.all(this.connections.map((connection) => this.closeConnection(connection, timeoutMs)));
    clearTimeout(overdue);
    this.becomeEnded(closedHere());
  }

  private async closeConnection(connection: AmqpConnection, timeoutMs: number): Promise<void> {
    // The broker does not read a blocked connection, so it would not answer the close.
    if (connection.isBlocked) return connection.destroy(closedHere());
    // The channels are closed first, because connection.close would overtake the frames that they have
    // buffered.
    const channels = [...this.channels.keys()].filter((channel) => this.channels.get(channel) === connection);
    await Promise.all(channels.map((channel) => channel.close(timeoutMs)));
    await connection.close(timeoutMs);
  }

  private becomeEnded(error: AmqpError): void {
    if (this.endReason !== null) return;
    this.endReason = error;
    this.ending.resolve(error);
    this.over.abort();
    for (const connection of this.connections) connection.destroy(error);
  }
}

/** Resolves after `delayMs` milliseconds, or at once when the signal aborts. Never rejects. */
export function pause(delayMs: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const done = () => {
      clearTimeout(timer);
      signal.removeEventListener('abort', done);
      resolve();
    };
    const timer = setTimeout(done, delayMs);
    signal.addEventListener('abort', done, { once: true });
  });
}
