/**
 * Takes the master's *lock*, and checks that it is still held. The lock is the exclusive replies queue, which
 * the broker deletes when the consuming connection ends. It merely avoids contested elections; safety comes
 * from epochs.
 */
import { type AmqpError, amqpErrorOf } from '#amqp/error';
import { LockedError, takeExclusive } from '#amqp/exclusive';
import { type AmqpSession, pause } from '#amqp/session';
import type { PromotableLink } from '#node/control/promotable-link';
import { takeLock } from '#protocol/exclusive-names';
import type { RetryPolicy } from '#protocol/retry-policy';
import { REPLIES_QUEUE } from './topology';

const LOCK_RETRY: RetryPolicy = { delayMsMin: 50, delayMsMax: 1000 };
/**
 * The time for which a master leaves a yielded lock free. It exceeds the longest delay of `LOCK_RETRY`, so
 * that a waiting master finds the lock free.
 */
export const YIELD_MS = 1500;
/**
 * The time for which a master leaves the lock free if members hold another log, so that a node of that log
 * can take it. Promotable nodes need this long: they pause before they reconnect, and a node that has met a
 * foreign master delays its campaign (`DISADVANTAGE_MS` in succession.ts).
 */
export const YIELD_TO_OTHERS_MS = 10_000;
/**
 * The timeout of `isLockHeld`. A broker that answers at all does so sooner. The timeout must stay below the
 * time for which `rlog force` waits for the master's answer.
 */
const LOCK_ANSWER_MS = 3000;

/**
 * Tries to take the lock until it succeeds or the session ends, and resolves with the name of its queue.
 * @param onLockedOut is called after each failed attempt. `isUndecided` means that the attempt found no
 * holder, but could not rule out that there is one.
 */
export function acquireLock(
  session: AmqpSession,
  repliesQueue: string,
  onLockedOut: (isUndecided: boolean) => void,
): Promise<string> {
  const retriable = (error: AmqpError) => error.code === 'locked';
  const onFailure = (error: AmqpError) => onLockedOut(error instanceof LockedError && !error.isHeld);
  return session.retry('lock', { policy: LOCK_RETRY, retriable, onFailure }, () =>
    takeExclusive(session, repliesQueue, REPLIES_QUEUE, takeLock),
  );
}

/**
 * Asks the broker whether the session still holds the lock. A process that was cut off from the broker may
 * have lost the lock while its connection still seems alive. A promotable node must also hear its own
 * broadcast, because it could otherwise have missed a master that leads without the lock.
 *
 * Returns false if another process has the lock, nobody has it, or no answer comes in time.
 */
export async function isLockHeld(session: AmqpSession, queue: string, control?: PromotableLink): Promise<boolean> {
  const finished = new AbortController();
  const overdue = pause(LOCK_ANSWER_MS, finished.signal).then(() => false);
  // The queue is exclusive, so the check fails if another connection owns it or if it is gone.
  const answer = session
    .onThrowAwayChannel('lock', (channel) => channel.checkQueue(queue))
    .then(
      () => true,
      (error: unknown) => {
        session.end(amqpErrorOf(error, { what: 'asking for the lock', on: 'channel' }));
        return false;
      },
    );
  const echo = control?.hearsEcho(finished.signal) ?? true;
  const isHeld = await Promise.race([Promise.all([answer, echo]).then((all) => all.every(Boolean)), overdue]);
  finished.abort();
  return isHeld;
}
