/**
 * Runs a master's optional tasks at the broker: the append queue and the committed stream. Each such *work*
 * has a connection of its own, so that a message which makes the broker close the connection stops only that
 * work. If the node may open no further connection, the work shares the master's session instead.
 *
 * A work runs while this process holds the log's lock. It also takes a second lock on its own connection,
 * because the broker drops the connections of a frozen master one by one. Without that lock, the next master
 * could consume appends while the frozen master still holds earlier ones.
 */
import type { QueueOptions } from '#amqp/channel';
import type { AmqpError } from '#amqp/error';
import { takeExclusive } from '#amqp/exclusive';
import { AmqpLink, type LinkOptions } from '#amqp/link';
import type { AmqpSession } from '#amqp/session';
import type { AdapterEvents } from '#node/broker-adapter';
import type { RetryPolicy } from '#protocol/retry-policy';

/** An optional task of the master. It outlives the sessions that it is attached to. */
export interface SessionWork {
  /** The name of the queue or stream that the work uses. */
  readonly queue: string;
  /** Starts the work on a session that is up. Any channel that the work opens ends with the session. */
  attach(session: AmqpSession): void;
  /**
   * Stops the work, because the session has ended or is about to close. Resolves within a second, and never
   * rejects.
   */
  detach(): Promise<void>;
  /** A sentence for each problem that currently hinders the work. */
  readonly warnings: readonly string[];
}

/**
 * The exclusive queue that serves as a work's lock. It needs no size limit, because it receives only the
 * empty messages that test whether its holder is alive (shared/amqp/probe.ts).
 */
const LOCK_QUEUE: QueueOptions = { durable: false, exclusive: true, autoDelete: false, arguments: {} };
const LOCK_RETRY: RetryPolicy = { delayMsMin: 50, delayMsMax: 1_000 };
/** The warning about the last failure is kept until a session has been up for this long. */
const STABLE_AFTER_MS = 5_000;

/** Keeps a session for one work, and attaches the work whenever that session holds the work's lock. */
export class WorkLink {
  private readonly link: AmqpLink<void>;
  private trouble: string | null = null;
  /** The monotonic time at which the session came up, or null if no session is up. */
  private upSinceMs: number | null = null;

  /**
   * @param options must name the link that holds the log's lock as their `anchor`. The work's session then
   * ends whenever that link's session ends.
   */
  constructor(
    private readonly work: SessionWork,
    options: LinkOptions,
    { trace, callbackThrew }: Pick<AdapterEvents, 'trace' | 'callbackThrew'>,
  ) {
    this.link = new AmqpLink<void>(
      { ...options, purpose: work.queue },
      {
        setUp: (session) => this.takeLock(session),
        up: (_, session) => {
          this.upSinceMs = performance.now();
          work.attach(session);
        },
        down: () => {
          this.trouble = this.isStable ? null : this.trouble;
          this.upSinceMs = null;
          void work.detach();
        },
        troubleChanged: (reason) => {
          // The link may clear its reason as soon as a session is up, but the warning stays until the session
          // is stable.
          this.trouble = reason ?? this.trouble;
        },
        blockedChanged: () => undefined,
        trace: (level, event, facts) => trace(level === 'info' ? 'debug' : level, event, facts),
        callbackThrew,
      },
    );
  }

  get warnings(): readonly string[] {
    const { trouble, work } = this;
    const own = trouble === null || this.isStable ? [] : [`the connection for ${work.queue} fails: ${trouble}`];
    return [...own, ...work.warnings];
  }

  start(): void {
    this.link.start();
  }

  /** Stops the work at once, and closes the connection within three seconds. */
  async close(): Promise<void> {
    await this.work.detach();
    await this.link.close();
  }

  private get isStable(): boolean {
    return this.upSinceMs !== null && performance.now() - this.upSinceMs >= STABLE_AFTER_MS;
  }

  private async takeLock(session: AmqpSession): Promise<void> {
    const retriable = ({ code }: AmqpError): boolean => code === 'locked';
    const onFailure = ({ message }: AmqpError, attempt: number): void => {
      // The first few failures are normal: the broker takes a moment to free the lock of a closed connection.
      if (attempt > 3) this.trouble = message;
    };
    await session.retry('lock', { policy: LOCK_RETRY, retriable, onFailure }, () =>
      takeExclusive(session, `${this.work.queue}.lock`, LOCK_QUEUE),
    );
  }
}
