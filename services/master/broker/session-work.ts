/**
 * Runs optional work that a master does at the broker beside the log itself. Each work has a connection
 * of its own, so that an input which makes the broker close it stops only that work.
 *
 * A work runs while this process holds the log's lock. It also takes a lock on its own connection:
 * the broker drops the connections of a frozen master one by one, and the next master must not consume
 * appends while earlier ones are still delivered to the former.
 */
import type { QueueOptions } from '#amqp/channel';
import type { AmqpError } from '#amqp/error';
import { takeExclusive } from '#amqp/exclusive';
import { AmqpLink, type LinkOptions } from '#amqp/link';
import type { AmqpSession } from '#amqp/session';
import type { AdapterEvents } from '#node/broker-adapter';
import type { RetryPolicy } from '#protocol/retry-policy';

/** One kind of work; it goes from session to session. */
export interface SessionWork {
  /** The queue or stream that it works on. */
  readonly queue: string;
  /** A session is up. What the work opens on it ends with it at the latest. */
  attach(session: AmqpSession): void;
  /** The session has ended, or ends in order now. Resolves within a second; never rejects. */
  detach(): Promise<void>;
  /** What keeps it from its work, as sentences. */
  readonly warnings: readonly string[];
}

/** Only probes arrive there. */
const LOCK_QUEUE: QueueOptions = { durable: false, exclusive: true, autoDelete: false, arguments: {} };
const LOCK_RETRY: RetryPolicy = { delayMsMin: 50, delayMsMax: 1_000 };
/** A session that has lasted so long shows that the cause of the last failure is gone. */
const STABLE_AFTER_MS = 5_000;

export class WorkLink {
  private readonly link: AmqpLink<void>;
  private trouble: string | null = null;
  /** Monotonic time at which the session came up; null: there is none. */
  private upSinceMs: number | null = null;

  /** @param options their anchor is the link that holds the log's lock */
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

  /** The work stops at once; the connection is closed within three seconds. */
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
      // The broker frees the lock of a connection that was just closed a moment later.
      if (attempt > 3) this.trouble = message;
    };
    await session.persist('lock', { policy: LOCK_RETRY, retriable, onFailure }, () =>
      takeExclusive(session, `${this.work.queue}.lock`, LOCK_QUEUE),
    );
  }
}
