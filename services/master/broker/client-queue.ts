/**
 * Declares a queue or stream that clients use too, such as the append queue. It may hold the only copy of a
 * message. So unlike a member's queue, it is never deleted: if it exists with other settings, it is used as
 * it is.
 */
import type { QueueOptions } from '#amqp/channel';
import { AmqpError } from '#amqp/error';
import type { AmqpSession } from '#amqp/session';
import type { Trace } from '#amqp/trace';

/**
 * Returns true if the queue has these settings, and false if it already exists with others. Rejects with an
 * `AmqpError` if the declaration fails for any other reason.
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
