/** Tells the failures that a relay outlasts from those that need a person, and words the latter. */
import { AmqpError } from '#amqp/error';
import { isConnectionLimit, sizeLimitIn } from '#amqp/refusal';
import type { Entry } from '#client/answers';
import { ConsumerError, isRefusal, RefusedError, RlogError, TimeoutError, UnreachableError } from '#client/errors';
import { isRetriable } from '#client/transport/retries';

/** Whether the same relay may succeed later. */
export function isOutage(error: unknown): error is Error {
  if (error instanceof AmqpError) return error.code !== 'denied' || isConnectionLimit(error.message);
  if (error instanceof ConsumerError) return error.reason === 'fenced' || error.reason === 'stop-timeout';
  if (error instanceof RefusedError)
    return error.status >= 500 || isRetriable(error) || isRefusal(error, 'wrong-expected-version');
  return error instanceof UnreachableError || error instanceof TimeoutError;
}

/** The error that ends the command. A relay resumes from any stored position, so nothing is in doubt. */
export function fatalError(error: unknown, name: string): unknown {
  if (isRefusal(error, 'other-history') || (error instanceof ConsumerError && error.reason === 'other-history')) {
    const remedy = `check the queues against it, then start the relay again; see rlog consumer ${name}`;
    return new RlogError(`the log was replaced, restored or forced: ${remedy}`, false, { cause: error });
  }
  // A node that refuses a token answers "may be stored" to any append with an id. But a relay appends only
  // its position, and no entry of the user.
  if (!(error instanceof AmqpError || error instanceof ConsumerError || isRefusal(error, 'position-ahead')))
    return error instanceof RlogError ? error.withStored(false) : error;
  const message = error.message
    .replace(/\{ from: (\d+) \}/, '--from $1')
    .replace(/\{ startAt: '(\w+)' \}/, '--start-at $1')
    .replace('{ allowWiderInput: true }', '--allow-wider-input');
  return new RlogError(message, false, { cause: error });
}

/** The error for a publish that failed: permanent if the broker will never take this entry. */
export function publishError(error: unknown, { seq }: Entry): unknown {
  if (!(error instanceof AmqpError)) return error;
  const skip = `or skip the entry with --from ${seq + 1}`;
  const limit = sizeLimitIn(error.message);
  if (limit !== null)
    return new RlogError(
      `entry ${seq} exceeds the broker's max_message_size of ${limit} bytes: raise it, ${skip}`,
      false,
    );
  if (error.message.includes('frame_too_large'))
    return new RlogError(`the headers of entry ${seq} exceed the broker's frame_max: raise it, ${skip}`, false);
  return error;
}
