/**
 * Keeps batches of records within the broker's limit for one message (`max_message_size`).
 *
 * A record may exceed that limit by itself. Neither that record nor any later one can then reach a node that
 * lacks it, so this file warns the operator.
 */

import { MessageLimit } from '#amqp/message-limit';
import type { AmqpSession } from '#amqp/session';
import type { Trace } from '#amqp/trace';
import type { LogRecord } from '#protocol/record';
import { fittingRecords, messageBytesOf } from '#protocol/wire/batch-size';
import type { EntriesMessage } from '#protocol/wire/messages';

export interface SizeEvents {
  /** The broker's limit for one message has changed to `bytesMax`. */
  messageLimitChanged(bytesMax: number): void;
  trace: Trace;
}

export class BatchSizes {
  readonly limit: MessageLimit;
  private session: AmqpSession | null = null;
  private bulk: AmqpSession | null = null;
  private tooLargeWarning: string | null = null;

  constructor(private readonly events: SizeEvents) {
    this.limit = new MessageLimit((bytesMax) => {
      events.trace('warn', 'broker.message-limit', { bytesMax });
      events.messageLimitChanged(bytesMax);
    });
  }

  /**
   * A sentence that names the record that is too large and the remedy, or null if no such record is known.
   */
  get warning(): string | null {
    return this.tooLargeWarning;
  }

  attach(session: AmqpSession): void {
    this.session = session;
  }

  /**
   * Makes `learn` use `bulk`, the session that carries records, while that session is open. A trial message
   * is as large as a batch, so it should stay off the control connection.
   */
  prefer(bulk: AmqpSession): void {
    this.bulk = bulk;
  }

  /**
   * Finds out whether the broker accepts a message of this size, by a trial message if necessary. It also
   * resolves if there is no session or the broker does not answer, and never rejects.
   */
  async learn(bytes: number): Promise<void> {
    const session = this.bulk?.isOpen === true ? this.bulk : this.session;
    if (session !== null) await this.limit.learn(session, bytes);
  }

  /**
   * Shortens the batch to the records that fit into one message. Returns null if even its first record is too
   * large.
   */
  fitted(message: EntriesMessage): EntriesMessage | null {
    const records = fittingRecords(message.records, this.limit.bytesMax);
    const [first] = message.records;
    if (records.length > 0 || first === undefined) return { ...message, records };
    this.noteTooLarge(first);
    // The operator may have raised the limit. A trial finds that out, so that a later fetch can succeed.
    const bytes = messageBytesOf(first.bytes.length);
    void this.learn(bytes).then(() => {
      if (bytes <= this.limit.bytesMax) this.tooLargeWarning = null;
    });
    return null;
  }

  /** Notes that the broker has confirmed a batch of this size. */
  noteAccepted(bytes: number): void {
    this.limit.noteAccepted(bytes);
    this.tooLargeWarning = null;
  }

  noteTooLarge({ index, seq, control, bytes: { length } }: LogRecord): void {
    const bytes = messageBytesOf(length);
    const { bytesMax } = this.limit;
    const what = control === null ? `entry ${seq}` : `record ${index}`;
    const sentence =
      `${what} makes a message of ${bytes} bytes, and the broker accepts ${bytesMax}: set max_message_size in ` +
      `rabbitmq.conf to ${bytes} or more. Until then ${what} and later records cannot be replicated`;
    if (this.tooLargeWarning === sentence) return;
    this.tooLargeWarning = sentence;
    this.events.trace('error', 'broker.record-too-large', { index, bytes, bytesMax });
  }
}
