/**
 * Waits for a master with a quorum before a command reads, and tells the user about the wait as soon as it
 * begins.
 *
 * The client retries silently, and a long scan looks just like a wait to its caller. So a command first sends
 * a request that reads nothing, and that a healthy master confirms at once.
 */
import { copyOf, isRefusal, RlogError, TimeoutError } from '#client/errors';
import { isRetriable } from '#client/transport/retries';
import type { Context } from '../command-line/command';
import { notifyOfWait } from '../io/output';

/**
 * A read that is answered once a quorum has confirmed the master. It returns no entry, so every grant permits
 * it.
 */
export const CONFIRMING_READ = `/messages?linearizable=true&from=${Number.MAX_SAFE_INTEGER}`;

/**
 * A confirmation that takes this long counts as a wait. A master that is frozen, or has just lost its quorum,
 * causes no error until much later.
 */
const PROMPT_MS_MAX = 1_000;
/** A busy master gets this long to confirm a read, however short `--retry` is. */
const CONFIRM_MS_MIN = 5_000;

/** Asks the master what is committed, and retries transient failures for `retryMs`. */
export type Confirm<Result> = (retryMs: number) => Promise<Result>;

/** Returns whether the failure may pass once a master with a quorum is back. */
export function isTransient(error: unknown): error is RlogError {
  return error instanceof TimeoutError || (error instanceof RlogError && isRetriable(error));
}

/** Returns whether the node has refused for its load, which says nothing about the quorum. */
export function isOverload(error: unknown): boolean {
  return isRefusal(error, 'overloaded');
}

/**
 * Runs `confirm` with retries for `--retry`. If the first try at each address fails or is slow, prints one
 * notice.
 * @param advice says how to do without a master
 */
export async function awaitMaster<Result>(confirm: Confirm<Result>, advice: string, context: Context): Promise<Result> {
  let isTold = false;
  const tell = (reason = `no master with a quorum answers yet; ${advice}`): void => {
    if (!isTold) notifyOfWait(context, reason);
    isTold = true;
  };
  const startedAt = performance.now();
  const timer = setTimeout(tell, PROMPT_MS_MAX);
  try {
    return await confirm(0);
  } catch (error) {
    if (!isTransient(error) || context.retryMs === 0) throw error;
    tell(isOverload(error) ? error.message : undefined);
    const leftMs = Math.floor(context.retryMs - (performance.now() - startedAt));
    if (leftMs <= 0) throw error;
    return await confirm(leftMs);
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Resolves once a quorum has confirmed the master.
 * @param advice says how to do without a master
 * @throws RlogError with the advice if that does not happen within `--retry`
 */
export async function requireMaster(advice: string, context: Context): Promise<void> {
  const { urls, connect } = context;
  const timeoutMs = Math.max(context.retryMs, CONFIRM_MS_MIN);
  const confirm = (retryMs: number) => connect(urls, retryMs).call('GET', CONFIRMING_READ, undefined, { timeoutMs });
  try {
    await awaitMaster(confirm, advice, context);
  } catch (error) {
    if (!isTransient(error) || isOverload(error)) throw error;
    throw copyOf(error, `no master with a quorum answers: ${error.message}; ${advice}`);
  }
}
