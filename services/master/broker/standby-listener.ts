/**
 * Lets a standby master receive the leader's announcements while another process has the lock, so that the
 * standby can name the leader and knows its epoch. The standby binds a queue of its own to the control
 * exchange, and deletes that queue once it has the lock.
 *
 * The standby answers each announcement with a *probe*, an empty message whose `app_id` is the standby's node
 * id. The leader thus learns that it has a successor (`HeardStandbys`).
 *
 * Safety depends on none of this. If the standby cannot listen, it tries again with its next attempt to take
 * the lock.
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

  /** Starts to listen, unless the standby is already listening. Errors of the broker are ignored. */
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
    // During a resource alarm, the broker blocks every connection that publishes. The consuming connection
    // will hold the lock and must not be blocked, so the answers use the publishing connection.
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

  /** @param silenceMs the time after which a standby that has not answered is forgotten */
  constructor(private readonly silenceMs: number) {}

  get names(): readonly string[] {
    this.forgetSilent();
    return [...this.heardAt.keys()];
  }

  /** Records the sender if the delivery is a standby's probe, and ignores any other delivery. */
  record({ properties: { type, appId } }: ConsumeMessage): void {
    if (type !== PROBE_TYPE || typeof appId !== 'string' || !NAME_PATTERN.test(appId)) return;
    this.forgetSilent();
    this.heardAt.set(appId, performance.now());
  }

  private forgetSilent(): void {
    for (const [node, at] of this.heardAt) if (performance.now() - at > this.silenceMs) this.heardAt.delete(node);
  }
}

/**
 * Ignores the broker's failure to delete the queue. The queue is exclusive, so it ends with the connection.
 */
function ignoreBroker(error: unknown): void {
  if (!(error instanceof AmqpError)) throw error;
}
