/**
 * Discovers the size of the largest message that the broker accepts. RabbitMQ does not advertise its
 * `max_message_size`, but names it when it closes the channel of a larger message. So before a node sends a
 * message of an untested size, it runs a *trial*: it publishes a dummy message to no queue, on a throw-away
 * channel. A refusal then harms neither the session nor an entry.
 *
 * Each successful trial at least doubles the size that is known to be accepted, so ten of them cover all
 * sizes. A limit that the broker has named is trusted for `ASK_AGAIN_MS`. After that, a larger message causes
 * a new trial, in case the limit has been raised.
 */
import { MESSAGE_BYTES_MAX } from '#protocol/limits';
import { transferMs } from '#protocol/slowness';
import { AmqpError } from './error';
import { sizeLimitIn } from './refusal';
import type { AmqpSession } from './session';

/** Every broker is assumed to accept a body of this many bytes. */
const ASSUMED_ACCEPTED_BYTES = 16 * 1024;
const ASK_AGAIN_MS = 10_000;
const ANSWER_MS = 5_000;
const CLOSE_MS = 1_000;

/** The size limit of one node's broker, which is remembered across sessions. */
export class MessageLimit {
  /** The size of the largest body that the broker is known to accept. */
  private acceptedBytes = ASSUMED_ACCEPTED_BYTES;
  /**
   * The limit that the broker has named, or null if it has named none or has since accepted a larger body.
   */
  private namedLimit: number | null = null;
  private askAgainAt = 0;
  private asking: Promise<void> | null = null;

  constructor(private readonly changed: (bytesMax: number) => void) {}

  /**
   * The size limit of a body in bytes: the limit that the broker has named, or else the protocol's maximum.
   */
  get bytesMax(): number {
    return this.namedLimit ?? MESSAGE_BYTES_MAX;
  }

  /** Whether the broker has named a limit. */
  get isLowered(): boolean {
    return this.namedLimit !== null;
  }

  /** The size in bytes up to which the broker is known to accept every body. */
  get knownBytes(): number {
    return Math.max(this.acceptedBytes, this.namedLimit ?? 0);
  }

  /** Returns true if it is known without a trial whether the broker accepts a body of this size. */
  isKnown(bytes: number): boolean {
    if (bytes <= this.knownBytes || bytes > MESSAGE_BYTES_MAX) return true;
    return this.namedLimit !== null && performance.now() < this.askAgainAt;
  }

  /** Records that the broker has confirmed a body of this size. */
  noteAccepted(bytes: number): void {
    this.acceptedBytes = Math.max(this.acceptedBytes, bytes);
    if (bytes > this.bytesMax) this.setLimit(null);
  }

  /** Records the limit if the error names one, and ignores any other error. */
  noteRefusal({ message }: AmqpError): void {
    const limit = sizeLimitIn(message);
    if (limit === null) return;
    this.acceptedBytes = Math.min(this.acceptedBytes, limit);
    this.askAgainAt = performance.now() + ASK_AGAIN_MS;
    this.setLimit(limit);
  }

  /**
   * Runs a trial for a body of this size, unless the answer is known or the session cannot publish. Errors of
   * the broker do not make it reject.
   */
  async learn(session: AmqpSession, bytes: number): Promise<void> {
    while (this.asking !== null) await this.asking;
    if (this.isKnown(bytes) || !session.isOpen || session.publish.isBlocked) return;
    const size = Math.min(Math.max(bytes, 2 * this.acceptedBytes), MESSAGE_BYTES_MAX);
    this.asking = this.ask(session, size);
    await this.asking;
    this.asking = null;
  }

  private async ask(session: AmqpSession, size: number): Promise<void> {
    try {
      if (await runTrial(session, size)) this.noteAccepted(size);
    } catch (error) {
      if (!(error instanceof AmqpError)) throw error;
      this.noteRefusal(error);
    }
  }

  private setLimit(limit: number | null): void {
    if (this.namedLimit === limit) return;
    this.namedLimit = limit;
    this.changed(this.bytesMax);
  }
}

/**
 * Runs a trial. Returns true if the broker confirms it, and false on a timeout. Rejects if the broker
 * refuses.
 */
async function runTrial(session: AmqpSession, size: number): Promise<boolean> {
  const channel = await session.openChannel('publish', 'size', { confirm: true });
  try {
    return await new Promise<boolean>((resolve, reject) => {
      const overdue = setTimeout(() => resolve(false), ANSWER_MS + transferMs(size));
      // No queue can have an empty name, so the broker checks the size and then drops the message.
      channel.publishConfirmed({ exchange: '', routingKey: '' }, Buffer.alloc(size), {}, (error) => {
        clearTimeout(overdue);
        if (error === null) resolve(true);
        else reject(error);
      });
    });
  } finally {
    await channel.close(CLOSE_MS);
  }
}
