/**
 * Declares what the master owns at the broker: the control exchange, the entries exchange, and a queue for
 * each member. A member's queue thus exists before the member starts. Declaring is idempotent, so the same
 * steps serve the first start, each new session and a repair. The queues are configured by arguments, and
 * need no policy.
 *
 * The entries exchange tells a blank master that a log already exists. A master without a log therefore
 * declares only the control exchange, through which the nodes find each other. A master with a log declares
 * the entries exchange after it has tried to declare each queue. If a first declaration is interrupted before
 * that, the broker still knows of no log.
 *
 * A member's queue is deleted and declared again if it exists with other arguments (another QUEUE_MAX_BYTES
 * or type), or if it is a classic queue whose broker is down. The member then fetches what the queue held.
 * After a partition, a member may still be attached to its old queue. It then fetches until it reconnects.
 *
 * If the broker refuses a queue, that queue is skipped, and its member gets only what it fetches. For
 * example, RabbitMQ can neither delete nor declare a classic queue whose broker is down, unless it uses the
 * metadata store Khepri (the default since 4.2). Each queue is declared on a channel of its own, so that a
 * refusal does not affect the other queues. The member gets no second queue under another name, because that
 * would split its backlog when the broker returns.
 */

import type { AmqpChannel, QueueOptions } from '#amqp/channel';
import { AmqpError } from '#amqp/error';
import { probeQueue } from '#amqp/probe';
import type { AmqpSession } from '#amqp/session';
import type { Trace } from '#amqp/trace';
import { entriesQueueArguments, type QueueType, type Topology } from '#protocol/topology';

/**
 * The size limit of the replies queue, in case the master stops reading it. The queue holds acks and
 * heartbeats, which are repeated, so the oldest may be dropped.
 */
const REPLIES_BYTES_MAX = 64 * 1024 * 1024;

/** The replies queue is exclusive to one connection, which makes it the lock. */
export const REPLIES_QUEUE: QueueOptions = {
  durable: false,
  exclusive: true,
  autoDelete: false,
  arguments: { 'x-max-length-bytes': REPLIES_BYTES_MAX },
};

/** The settings of the members' queues. */
export interface MemberQueueSettings {
  readonly queueType: QueueType;
  /** The size limit of each queue, in bytes. */
  readonly queueMaxBytes: number;
}

export class MasterTopology {
  private readonly refused = new Map<string, string>();

  constructor(
    private readonly names: Topology,
    private readonly settings: MemberQueueSettings,
    private readonly trace: Trace,
  ) {}

  /** The broker's reason for each member's queue that it currently refuses. */
  get warnings(): readonly string[] {
    return [...this.refused.values()];
  }

  /** Returns true if the entries exchange does not exist, which means that the broker knows of no log. */
  async isFresh(session: AmqpSession): Promise<boolean> {
    try {
      await session.onThrowAwayChannel('look', (channel) => channel.checkExchange(this.names.entriesExchange));
      return false;
    } catch (error) {
      if (error instanceof AmqpError && error.code === 'missing') return true;
      throw error;
    }
  }

  /**
   * Declares the members' queues and both exchanges, and binds the queues. The exchanges are declared on
   * `channel`. Rejects with `mismatch` if an exchange exists with other settings.
   */
  async declareAll(session: AmqpSession, channel: AmqpChannel, members: readonly string[]): Promise<void> {
    const declared: string[] = [];
    for (const node of members) {
      if (await this.tryStep(session, node, () => this.declareOrRenew(session, node))) declared.push(node);
    }
    await channel.declareFanout(this.names.controlExchange);
    await channel.declareFanout(this.names.entriesExchange);
    for (const node of declared) {
      await this.tryStep(session, node, () => this.bind(session, node));
    }
  }

  /** Declares the control exchange, by which nodes find each other before there is a log. */
  async declareControl(channel: AmqpChannel): Promise<void> {
    await channel.declareFanout(this.names.controlExchange);
  }

  /** Declares and binds the queue of one member. Rejects when the broker refuses it. */
  async declareMember(session: AmqpSession, node: string): Promise<void> {
    await this.runStep(session, node, async () => {
      await this.declareOrRenew(session, node);
      await this.bind(session, node);
    });
  }

  /** Unbinds and deletes the queue, with its messages. A missing binding or queue is no error. */
  async removeMember(session: AmqpSession, node: string): Promise<void> {
    const queue = this.names.entriesQueue(node);
    this.refused.delete(queue);
    try {
      await session.onThrowAwayChannel('unbind', (channel) => channel.unbindQueue(queue, this.names.entriesExchange));
    } catch (error) {
      if (!(error instanceof AmqpError) || error.code !== 'missing') throw error;
    }
    await session.onThrowAwayChannel('delete', (channel) => channel.deleteQueue(queue));
  }

  /** Deletes a member's queue that accepts no messages. The caller declares it again. */
  async discard(session: AmqpSession, queue: string): Promise<void> {
    this.trace('warn', 'queue.repaired', { queue });
    await this.delete(session, queue);
  }

  private delete(session: AmqpSession, queue: string): Promise<void> {
    return session.onThrowAwayChannel('renew', (channel) => channel.deleteQueue(queue));
  }

  private async declareOrRenew(session: AmqpSession, node: string): Promise<void> {
    const queue = this.names.entriesQueue(node);
    const isClassic = this.settings.queueType === 'classic';
    if (isClassic && (await probeQueue(session, queue)) === 'dead') await this.discard(session, queue);
    const declare = () => session.onThrowAwayChannel('member', (channel) => this.declareQueue(channel, queue));
    try {
      await declare();
    } catch (error) {
      if (!(error instanceof AmqpError) || error.code !== 'mismatch') throw error;
      this.trace('warn', 'queue.replaced', { queue, reason: error.message });
      await this.delete(session, queue);
      await declare();
    }
  }

  /**
   * Runs a step for a member's queue. Returns false if the broker refused the step but the session is still
   * open.
   */
  private async tryStep(session: AmqpSession, node: string, step: () => Promise<void>): Promise<boolean> {
    try {
      await this.runStep(session, node, step);
      return true;
    } catch (error) {
      if (isRefusal(error, session)) return false;
      throw error;
    }
  }

  /**
   * Runs a step for a member's queue. A refusal is rethrown, and remains a warning until the queue is bound
   * or its member is removed.
   */
  private async runStep(session: AmqpSession, node: string, step: () => Promise<void>): Promise<void> {
    try {
      await step();
    } catch (error) {
      if (isRefusal(error, session)) this.noteRefused(this.names.entriesQueue(node), error.message);
      throw error;
    }
  }

  private noteRefused(queue: string, reason: string): void {
    const level = this.refused.get(queue) === reason ? 'debug' : 'error';
    this.refused.set(queue, reason);
    this.trace(level, 'queue.refused', { queue, reason });
  }

  private declareQueue(channel: AmqpChannel, queue: string): Promise<void> {
    return channel.declareQueue(queue, {
      durable: true,
      exclusive: false,
      autoDelete: false,
      arguments: entriesQueueArguments(this.settings.queueType, this.settings.queueMaxBytes),
    });
  }

  private async bind(session: AmqpSession, node: string): Promise<void> {
    const queue = this.names.entriesQueue(node);
    await session.onThrowAwayChannel('bind', (channel) => channel.bindQueue(queue, this.names.entriesExchange));
    this.refused.delete(queue);
  }
}

/** Returns true if the broker has refused a request and closed only its channel. */
function isRefusal(error: unknown, session: AmqpSession): error is AmqpError {
  return session.isOpen && error instanceof AmqpError && error.blastRadius === 'channel';
}
