/**
 * Finds out whether a queue is alive by publishing an empty message, a *probe*, with a confirm. The broker
 * confirms the probe if the queue is alive, nacks it if the queue's broker is down, and returns it if there
 * is no such queue. A declaration would be too slow: if the queue's broker is down, RabbitMQ 4.2 and later
 * take up to 70 s to answer it.
 *
 * Such a probe expires at once unless a consumer takes it, so it does not add to a backlog.
 */
import type { QueueState } from '#protocol/exclusive-names';
import { AmqpChannel } from './channel';
import type { AmqpConnection } from './connection';
import { AmqpError } from './error';
import { type AmqpSession, pause } from './session';

/** The AMQP `type` of a probe; a receiver drops messages of this type. */
export const PROBE_TYPE = 'probe';

/**
 * The timeout of a probe. The nack takes milliseconds if the dead broker's host resets connections. If that
 * host is silent, the first nack comes after `net_ticktime`, and later ones come every 7 s (`net_setuptime`).
 */
const ANSWER_MS = 30_000;
/**
 * The interval for checking whether the broker has blocked the connection, in which case no answer will come.
 */
const BLOCKED_CHECK_MS = 100;
const CLOSE_MS = 1000;

/** The part of a session that is used here, so that tests can supply their own. */
export interface ProbingSession extends Pick<AmqpSession, 'openChannel'> {
  readonly publish: Pick<AmqpSession['publish'], 'isBlocked'>;
}

/**
 * Returns the state of a queue, which is `unknown` after a timeout or while the broker blocks publishers. The
 * probe uses the publishing connection, so that the broker has no reason to block the consuming connection.
 * Rejects with an `AmqpError` if the channel ends.
 */
export async function probeQueue(session: ProbingSession, queue: string): Promise<QueueState> {
  const [state = 'unknown'] = await probeQueues(session, [queue]);
  return state;
}

/** Probes several queues in one round trip, and returns their states in the same order. See `probeQueue`. */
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
/**
 * The timeout of `losesProbe`. A delivery takes milliseconds, but leaving a broker needlessly costs more than
 * waiting.
 */
const DELIVERY_MS = 5_000;

/**
 * Sends a probe to the node's own `queue` over a new connection, to find out whether the dialled broker can
 * reach that queue. Returns true if the probe was sent and did not arrive. Returns false if the broker is
 * unreachable or blocks publishers, because that proves nothing.
 * @param arrived aborts when the probe has arrived, or when the result no longer matters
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
