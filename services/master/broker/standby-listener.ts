/**
 * Receives the leader's announcements while another process has the lock. So a standby can name the leader
 * and knows its epoch. The announcements come over a queue of the standby at the control exchange; the queue
 * is deleted once the lock is taken.
 *
 * The standby answers each announcement with a probe in its own name, so that the master knows of a
 * successor (`HeardStandbys`). Every release ignores probes otherwise.
 *
 * Safety does not depend on them. If the standby cannot listen, it tries again with its next
 * attempt to take the lock.
 */
import type { ConsumeMessage } from 'amqplib/callback_api';
import type { AmqpChannel } from '#amqp/channel';
import { AmqpError } from '#amqp/error';
import { takeExclusive } from '#amqp/exclusive';
import { PROBE_TYPE } from '#amqp/probe';
import type { AmqpSession } from '#amqp/session';
import { replyToOf } from '#amqp/wire';
import { NAME_PATTERN, type Topology } from '#protocol/topology';

const BYTES_MAX = 1024 * 1024;
const CLOSE_TIMEOUT_MS = 1_000;

/** The listener of one standby. */
export class StandbyListener {
  private channel: AmqpChannel | null = null;
  private queue = '';
  private isOpening = false;

  constructor(
    private readonly topology: Topology,
    private readonly node: string,
    private readonly callbacks: {
      readonly heard: (delivery: ConsumeMessage) => void;
      readonly threw: (error: unknown) => void;
    },
  ) {}

  /** Starts to listen, unless it does already. An error of the broker does not make it reject. */
  async listen(session: AmqpSession): Promise<void> {
    if (this.channel !== null || this.isOpening) return;
    this.isOpening = true;
    try {
      const channel = await session.openChannel('consume', 'standby');
      void channel.ended.then(() => {
        if (this.channel === channel) this.channel = null;
      });
      this.channel = channel;
      await this.consume(session, channel);
    } catch (error) {
      if (!(error instanceof AmqpError)) throw error;
      await this.close();
    } finally {
      this.isOpening = false;
    }
  }

  async close(): Promise<void> {
    const { channel } = this;
    this.channel = null;
    if (channel === null) return;
    if (channel.isOpen && this.queue !== '') await channel.deleteQueue(this.queue).catch(ignoreBroker);
    this.queue = '';
    await channel.close(CLOSE_TIMEOUT_MS);
  }

  private async consume(session: AmqpSession, channel: AmqpChannel): Promise<void> {
    const queue = await takeExclusive(session, this.topology.controlQueue(this.node), {
      durable: false,
      exclusive: true,
      autoDelete: true,
      arguments: { 'x-max-length-bytes': BYTES_MAX },
    });
    this.queue = queue;
    await channel.bindQueue(queue, this.topology.controlExchange);
    // The broker may block a connection that publishes, and the consuming one will hold the lock.
    const answers = await session.openChannel('publish', 'standby');
    void channel.ended.then(() => answers.close(CLOSE_TIMEOUT_MS));
    await channel.consume(queue, {
      noAck: true,
      onMessage: (delivery) => {
        const to = delivery.properties.type === 'announce' ? replyToOf(delivery) : null;
        if (to !== null && answers.isOpen)
          answers.publish('', to, Buffer.alloc(0), { type: PROBE_TYPE, appId: this.node });
        this.callbacks.heard(delivery);
      },
      onCancel: () => undefined,
      onThrow: (error) => this.callbacks.threw(error),
    });
  }
}

/** The standbys that answer a leader's announcements. */
export class HeardStandbys {
  private readonly heardAt = new Map<string, number>();

  /** @param silenceMs a standby that has not answered for so long is forgotten */
  constructor(private readonly silenceMs: number) {}

  get names(): readonly string[] {
    this.forgetSilent();
    return [...this.heardAt.keys()];
  }

  /** Takes any delivery of the lock's queue. */
  record({ properties: { type, appId } }: ConsumeMessage): void {
    if (type !== PROBE_TYPE || typeof appId !== 'string' || !NAME_PATTERN.test(appId)) return;
    this.forgetSilent();
    this.heardAt.set(appId, performance.now());
  }

  private forgetSilent(): void {
    for (const [node, at] of this.heardAt) if (performance.now() - at > this.silenceMs) this.heardAt.delete(node);
  }
}

/** Ignores an error of the broker: the queue is exclusive, and ends with the connection. */
function ignoreBroker(error: unknown): void {
  if (!(error instanceof AmqpError)) throw error;
}
