/**
 * Asks a queue whether it answers, by a confirmed publish: it is acknowledged when the queue is
 * alive, refused when the queue's broker is down, and returned when there is no queue. (RabbitMQ 4.2
 * and later take up to 70 s to answer a declaration of a queue whose broker is down.)
 *
 * A probe expires at once where no consumer takes it, so that it is no part of a backlog.
 */
import type { QueueState } from '#protocol/exclusive-names';
import { AmqpChannel } from './channel';
import type { AmqpConnection } from './connection';
import { AmqpError } from './error';
import { type AmqpSession, pause } from './session';

/** The AMQP `type` of a probe; a receiver drops messages of this type. */
export const PROBE_TYPE = 'probe';

/**
 * The refusal takes milliseconds if the dead broker's host resets connections. If the host is silent,
 * it comes after `net_ticktime`, and from then on every 7 s (`net_setuptime`).
 */
const ANSWER_MS = 30_000;
/** A broker that has blocked the connection does not answer. */
const BLOCKED_CHECK_MS = 100;
const CLOSE_MS = 1000;

/** The part of a session that is used here, so that tests can supply their own. */
export interface ProbingSession extends Pick<AmqpSession, 'openChannel'> {
  readonly publish: Pick<AmqpSession['publish'], 'isBlocked'>;
}

/**
 * Publishes a probe over the connection that publishes: the broker may block it, while the other
 * connection must stay readable. While the broker blocks it, the state is not known. Rejects with an
 * `AmqpError` when the channel ends.
 */
export async function probeQueue(session: ProbingSession, queue: string): Promise<QueueState> {
  const [state = 'unknown'] = await probeQueues(session, [queue]);
  return state;
}

/** As `probeQueue`, for several queues in one round trip. */
export async function probeQueues(session: ProbingSession, queues: readonly string[]): Promise<readonly QueueState[]> {
  const states = queues.map((): QueueState => 'unknown');
  if (session.publish.isBlocked) return states;
  const channel = await session.openChannel('publish', 'probe', { confirm: true });
  const deadline = performance.now() + ANSWER_MS;
  let check: NodeJS.Timeout | undefined;
  try {
    await new Promise<void>((resolve, reject) => {
      check = setInterval(() => {
        if (session.publish.isBlocked || performance.now() >= deadline) resolve();
      }, BLOCKED_CHECK_MS);
      const returned = new Set<string>();
      channel.onReturn(({ fields }) => returned.add(fields.routingKey));
      const properties = { type: PROBE_TYPE, mandatory: true, expiration: '0' };
      for (const [at, routingKey] of queues.entries()) {
        channel.publishConfirmed({ exchange: '', routingKey }, Buffer.alloc(0), properties, (error) => {
          if (error === null) states[at] = returned.has(routingKey) ? 'none' : 'alive';
          else if (error.code === 'nacked') states[at] = 'dead';
          else reject(error);
          if (!states.includes('unknown')) resolve();
        });
      }
    });
    return states;
  } finally {
    clearInterval(check);
    await channel.close(CLOSE_MS);
  }
}

/** The correlation id of a probe that a node sends to its own queue. */
export const SELF_PROBE = 'self';
/** A delivery takes milliseconds. Leaving a broker in vain costs more than waiting. */
const DELIVERY_MS = 5_000;

/**
 * Sends a probe to `queue` on a new connection.
 * @param arrived aborts when the probe has arrived, or its fate no longer matters
 * @returns true when the broker took it and it did not arrive; an unreachable or blocking broker shows nothing
 */
export async function losesProbe(
  dial: () => Promise<AmqpConnection>,
  queue: string,
  arrived: AbortSignal,
): Promise<boolean> {
  let connection: AmqpConnection | undefined;
  try {
    connection = await dial();
    const channel = await AmqpChannel.open(connection, 'probe');
    channel.publish('', queue, Buffer.alloc(0), { type: PROBE_TYPE, correlationId: SELF_PROBE });
    await pause(DELIVERY_MS, arrived);
    return !arrived.aborted && channel.isOpen && !connection.isBlocked;
  } catch (error) {
    if (error instanceof AmqpError) return false;
    throw error;
  } finally {
    await connection?.close(CLOSE_MS);
  }
}
