/**
 * A member's queue: what is ready, in order, and what the one consumer has in its hands. What was
 * not settled comes back in front when the consumer goes; what is given back comes to the front, as
 * in RabbitMQ's classic queues, or to the end, as in its quorum queues after repeated returns.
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
  isBound = true;
  private bytes = 0;

  /**
   * @param host the host of the broker that it was declared on
   * @param nextTag of all queues, so that no two deliveries share one
   * @param isServed whether a connection's broker can reach it now
   */
  constructor(
    readonly host: number,
    private readonly nextTag: () => number,
    private readonly isServed: (connection: Connection) => boolean,
  ) {}

  /** Drops the oldest beyond `bytesMax`; 0: no bound. */
  put(envelope: Envelope, bytesMax: number): void {
    this.ready.push(envelope);
    this.bytes += envelope.bytes;
    while (bytesMax > 0 && this.bytes > bytesMax) {
      const dropped = this.ready.shift();
      if (dropped === undefined) return;
      this.bytes -= dropped.bytes;
    }
  }

  /** Hands over what the consumer may have. */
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

  /** The consumer is gone. */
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
