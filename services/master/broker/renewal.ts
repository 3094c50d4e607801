/**
 * Recreates (*renews*) a member's queue that has stopped accepting messages. The queue's backlog is lost, and
 * the member fetches it from the log.
 *
 * RabbitMQ can leave such a queue behind. If a broker is killed within about three seconds after a quorum
 * queue was declared, the queue comes back without its Raft server (seen on 3.10.8). Declaring the queue
 * still succeeds, but it nacks or ignores publishes and serves no consumer. Only deleting it helps. The
 * broker confirms a batch only when all queues have accepted it, so no batch would be confirmed again.
 *
 * A renewal starts after `REFUSED_MS_MAX` of nacks without a confirm, or after `SILENT_MS_MAX` without any
 * answer. A *trial* then publishes the batch to each queue separately, and each queue that fails is
 * recreated. The members drop the duplicate.
 */
import type { AmqpChannel } from '#amqp/channel';
import { AmqpError } from '#amqp/error';
import type { AmqpSession } from '#amqp/session';
import { propertiesOf } from '#amqp/wire';
import { transferMs } from '#protocol/slowness';
import type { PublishBatch } from './publisher';

/** A queue that is merely moving or restarting accepts messages again within this time. */
const REFUSED_MS_MAX = 3000;
/**
 * The longest wait for an answer from a broker that does not block publishers. Even a slow disk takes less.
 * The batch's transfer time is added.
 */
const SILENT_MS_MAX = 10_000;
/** The timeout of one queue's trial. The batch's transfer time is added. */
const TRIAL_MS_MAX = 5000;
const CLOSE_TIMEOUT_MS = 1000;

/** Renews the queues of one session. */
export class QueueRenewal {
  /** The monotonic time of the first nack since the last confirm or renewal, or null if there was none. */
  private refusedSinceMs: number | null = null;
  private running: Promise<void> | null = null;

  /** The timer that fires if the broker answers no pending batch in time. */
  private silence: NodeJS.Timeout | null = null;

  constructor(
    private readonly session: AmqpSession,
    private readonly queues: () => readonly string[],
    private readonly renew: (queue: string) => Promise<void>,
  ) {}

  /**
   * Updates the silence timer, and must be called after each publish and each answer. A publish starts the
   * timer unless it is running, and an answer restarts it.
   * @param oldest the oldest pending batch, or null if none is pending
   */
  noteWaiting(oldest: PublishBatch | null, { answered }: { readonly answered: boolean }): void {
    if (this.silence !== null && !answered) return;
    if (this.silence !== null) clearTimeout(this.silence);
    this.silence = oldest === null ? null : setTimeout(() => void this.becomeSilent(oldest), silentMsMax(oldest));
    this.silence?.unref();
  }

  noteConfirmed(): void {
    this.refusedSinceMs = null;
  }

  /**
   * Records a nack. If the nacks have lasted too long, resolves only when the failing queues have been
   * renewed. Rejects if the session ends meanwhile.
   */
  noteRefused(batch: PublishBatch): Promise<void> {
    this.refusedSinceMs ??= performance.now();
    if (performance.now() - this.refusedSinceMs < REFUSED_MS_MAX) return Promise.resolve();
    return this.ensureRenewal(batch);
  }

  /**
   * Renews the failing queues, and then ends the session, because an unanswered batch cannot be withdrawn in
   * any other way. While the broker blocks publishers, the timer is only restarted.
   */
  private async becomeSilent(oldest: PublishBatch): Promise<void> {
    this.silence = null;
    if (!this.session.isOpen) return;
    if (this.session.publish.isBlocked) return this.noteWaiting(oldest, { answered: false });
    await Promise.allSettled([this.ensureRenewal(oldest)]);
    this.session.end(silenceError(oldest));
  }

  /** Starts a renewal, or joins the renewal that is running. */
  private ensureRenewal(batch: PublishBatch): Promise<void> {
    this.running ??= this.renewRefusing(batch).finally(() => {
      this.running = null;
      this.refusedSinceMs = null;
    });
    return this.running;
  }

  private async renewRefusing(batch: PublishBatch): Promise<void> {
    const channel = await this.session.openChannel('publish', 'trial', { confirm: true });
    try {
      for (const queue of this.queues()) {
        if (await refuses(channel, queue, batch)) await this.renew(queue);
      }
    } finally {
      await channel.close(CLOSE_TIMEOUT_MS);
    }
  }
}

/** Runs the trial of one queue. Returns true if the queue nacks the batch or does not answer in time. */
function refuses(channel: AmqpChannel, queue: string, { message, body, envelope }: PublishBatch): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const to = { exchange: '', routingKey: queue };
    const overdue = setTimeout(() => resolve(true), TRIAL_MS_MAX + transferMs(body.length));
    channel.publishConfirmed(to, body, propertiesOf(message, envelope), (error: AmqpError | null) => {
      clearTimeout(overdue);
      if (error === null) resolve(false);
      else if (error.code === 'nacked') resolve(true);
      else reject(error);
    });
  });
}

function silentMsMax({ body }: PublishBatch): number {
  return SILENT_MS_MAX + transferMs(body.length);
}

function silenceError(oldest: PublishBatch): AmqpError {
  const message = `the broker confirmed nothing for ${silentMsMax(oldest)} ms`;
  return new AmqpError(message, { code: 'timeout', blastRadius: 'connection' });
}
