/**
 * Classifies a relay's failures as transient, which the relay retries, or as permanent, which need an
 * operator. It also builds the error messages for permanent failures.
 */
import { AmqpError } from '#amqp/error';
import { isConnectionLimit, sizeLimitIn } from '#amqp/refusal';
import type { Entry } from '#client/answers';
import { ConsumerError, isRefusal, RefusedError, RlogError, TimeoutError, UnreachableError } from '#client/errors';
import { isRetriable } from '#client/transport/retries';

/** Returns whether the failure is transient, so that the relay should reconnect and retry. */
export function isOutage(error: unknown): error is Error {
  if (error instanceof AmqpError) return error.code !== 'denied' || isConnectionLimit(error.message);
  // The relay starts a new consumer for each retry. If another relay has taken over (`fenced`), the new
  // consumer waits as a standby. A batch that did not finish during a stop (`stop-timeout`) may be handled
  // again.
  if (error instanceof ConsumerError) return error.reason === 'fenced' || error.reason === 'stop-timeout';
  // The relay appends only to the stream that holds its position, so `wrong-expected-version` means that
  // another instance or an operator wrote there first.
  if (error instanceof RefusedError)
    return error.status >= 500 || isRetriable(error) || isRefusal(error, 'wrong-expected-version');
  return error instanceof UnreachableError || error instanceof TimeoutError;
}

/** Converts a permanent failure into the error that ends the command. */
export function fatalError(error: unknown, name: string): unknown {
  if (isRefusal(error, 'other-history') || (error instanceof ConsumerError && error.reason === 'other-history')) {
    const remedy = `check the queues against it, then start the relay again; see rlog consumer ${name}`;
    return new RlogError(`the log was replaced, restored or forced: ${remedy}`, false, { cause: error });
  }
  const needsRewording =
    error instanceof AmqpError || error instanceof ConsumerError || isRefusal(error, 'position-ahead');
  // A failed append of the relay's position can be marked "may be stored", for example if a node refuses the
  // token. The mark is cleared because it would mislead: a relay appends no entry of the user, and can resume
  // from any stored position.
  if (!needsRewording) return error instanceof RlogError ? error.withStored(false) : error;
  // The client's messages name options of its API, which are replaced with those of the command.
  const message = error.message
    .replace(/\{ from: (\d+) \}/, '--from $1')
    .replace(/\{ startAt: '(\w+)' \}/, '--start-at $1')
    .replace('{ allowWiderInput: true }', '--allow-wider-input');
  return new RlogError(message, false, { cause: error });
}

/**
 * Converts the failure of a publish into a permanent `RlogError` if the entry exceeds a limit of the broker.
 * Any other error is returned unchanged.
 */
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
