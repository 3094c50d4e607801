/**
 * Models a member's durable queue, with its ready messages and the unsettled deliveries of its one consumer.
 *
 * When the consumer goes away, its unsettled messages return to the front. A message that the consumer
 * requeues returns either to the front, as in RabbitMQ's classic queues, or to the back, as in its quorum
 * queues after repeated returns.
 */
import type { Connection } from './connection';
import type { Envelope } from './envelope';

export type Deliver = (envelope: Envelope, tag: number) => void;

interface Consumer {
  readonly connection: Connection;
  readonly deliver: Deliver;
}

export class EntriesQueue {
  ready: Envelope[] = [];
  readonly unsettled = new Map<number, Envelope>();
  consumer: Consumer | null = null;
  /** Whether the broker routes published batches to this queue. */
  isBound = true;
  /** The size of the ready messages. Unsettled messages do not count. */
  private bytes = 0;

  /**
   * @param host the host of the broker on which the queue was declared
   * @param nextTag returns a delivery tag that is unique across all queues
   * @param isServed returns whether a connection's broker can reach the queue now
   */
  constructor(
    readonly host: number,
    private readonly nextTag: () => number,
    private readonly isServed: (connection: Connection) => boolean,
  ) {}

  /** Enqueues a message, and drops the oldest ready messages beyond `bytesMax`. 0 means no limit. */
  put(envelope: Envelope, bytesMax: number): void {
    this.ready.push(envelope);
    this.bytes += envelope.bytes;
    while (bytesMax > 0 && this.bytes > bytesMax) {
      const dropped = this.ready.shift();
      if (dropped === undefined) return;
      this.bytes -= dropped.bytes;
    }
  }

  /**
   * Delivers ready messages until the consumer has `prefetch` unsettled ones.
   *
   * A user of the lab can drop or duplicate a delivery on its way. The queue settles a dropped delivery
   * itself, because the consumer never will. A duplicate is enqueued again, and so gets a tag of its own.
   */
  pump(prefetch: number): void {
    const { consumer } = this;
    if (consumer === null || !this.isServed(consumer.connection)) return;
    while (this.unsettled.size < prefetch) {
      const envelope = this.ready.shift();
      if (envelope === undefined) return;
      this.bytes -= envelope.bytes;
      const tag = this.nextTag();
      this.unsettled.set(tag, envelope);
      const deliver = () => {
        if (this.consumer === consumer) consumer.deliver(envelope, tag);
      };
      consumer.connection.down(deliver, {
        envelope,
        via: 'entries',
        onDropped: () => {
          this.settle(tag);
          this.pump(prefetch);
        },
        duplicate: () => {
          this.put(envelope, 0);
          this.pump(prefetch);
        },
      });
    }
  }

  settle(tag: number): void {
    this.unsettled.delete(tag);
  }

  giveBack(tag: number, toBack: boolean): void {
    const envelope = this.unsettled.get(tag);
    if (envelope === undefined) return;
    this.unsettled.delete(tag);
    this.bytes += envelope.bytes;
    if (toBack) this.ready.push(envelope);
    else this.ready.unshift(envelope);
  }

  /** Removes the consumer, and returns its unsettled messages to the front of the queue. */
  release(): void {
    this.consumer = null;
    this.ready = [...this.unsettled.values(), ...this.ready];
    for (const { bytes } of this.unsettled.values()) this.bytes += bytes;
    this.unsettled.clear();
  }

  purge(): void {
    this.ready = [];
    this.bytes = 0;
  }
}
