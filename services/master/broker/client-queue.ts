/**
 * Declares a queue or stream that clients use too, and that may hold what exists nowhere else. So
 * unlike a member's queue it is never deleted: one that exists with other settings is used as it is.
 */
import type { QueueOptions } from '#amqp/channel';
import { AmqpError } from '#amqp/error';
import type { AmqpSession } from '#amqp/session';
import type { Trace } from '#amqp/trace';

/**
 * Rejects with an `AmqpError` when there is no such queue and none can be declared.
 * @returns whether the queue has these settings
 */
export async function declareClientQueue(
  session: Pick<AmqpSession, 'onThrowAwayChannel'>,
  { queue, settings }: { readonly queue: string; readonly settings: QueueOptions['arguments'] },
  trace: Trace,
): Promise<boolean> {
  const options = { durable: true, exclusive: false, autoDelete: false, arguments: settings };
  try {
    await session.onThrowAwayChannel('client queue', (channel) => channel.declareQueue(queue, options));
    return true;
  } catch (error) {
    if (!(error instanceof AmqpError) || error.code !== 'mismatch') throw error;
    trace('info', 'queue.kept', { queue, reason: error.message });
    return false;
  }
}
