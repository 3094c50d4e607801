/** Authenticates requests with a token that may be rotated while the client runs. */
import { RlogError, UnreachableError } from '../errors';
import type { Attempt } from './attempt';
import { builtin } from './builtin';
import type { Sender } from './hedge';
import type { RequestSpec } from './request-spec';

/**
 * A function that returns the current bearer token, so that the token can be rotated while the client runs.
 * The client calls it for each call and each retry, in that call's async context. If it throws or rejects,
 * the client retries as it does after a lost connection. The token must be one line of ASCII text.
 */
export type TokenSource = () => string | Promise<string>;

interface AsyncHooks {
  readonly AsyncResource: new (type: string) => { runInAsyncScope<Result>(run: () => Result): Result };
}

/**
 * Returns a function that runs code in the present async context, such as that of an `AsyncLocalStorage`.
 * Returns null in a runtime without `async_hooks`.
 */
export function currentContext(): (<Result>(run: () => Result) => Result) | null {
  const hooks = builtin('async_hooks') as AsyncHooks | undefined;
  if (hooks === undefined) return null;
  const resource = new hooks.AsyncResource('RlogToken');
  return (run) => resource.runInAsyncScope(run);
}

/**
 * Wraps a sender so that each copy of a hedged request gets the current token. A token function may depend on
 * its caller's async context, which the timer that sends copies lacks, so the wrapper restores that context.
 * In a runtime without `async_hooks`, copies keep the original's token.
 */
export function reauthorizing<Result>(
  sender: Sender<Result>,
  authorize: (copy: Attempt) => Promise<RequestSpec>,
): Sender<Result> {
  const inContext = currentContext();
  if (inContext === null) return sender;
  const copy: Sender<Result>['copy'] = async (spec, attempt) => {
    const current = await inContext(() => authorize(attempt)).catch(() => null);
    return current === null || attempt.signal.aborted
      ? null
      : sender.copy({ ...spec, headers: { ...current.headers } }, attempt);
  };
  return { mayCopy: () => sender.mayCopy(), send: (spec, original) => sender.send(spec, original), copy };
}

/**
 * Calls the token function, and validates its result. Resolves with '' as soon as the signal aborts, and the
 * request then fails like any aborted request.
 */
export async function tokenFrom(source: TokenSource, signal?: AbortSignal): Promise<string> {
  if (signal?.aborted) return '';
  let stop = (): void => undefined;
  const aborted = new Promise<string>((resolve) => {
    stop = () => resolve('');
  });
  signal?.addEventListener('abort', stop);
  let token: unknown;
  try {
    token = await Promise.race([source(), aborted]);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    // The error is retriable, because the token's source may be back in a moment.
    throw new UnreachableError(`the token function failed: ${reason}`, false, { cause });
  } finally {
    signal?.removeEventListener('abort', stop);
  }
  if (typeof token === 'string' && /^[\t\x20-\x7e]*$/.test(token.trim())) return token.trim();
  throw new RlogError('the token function failed: it must return one line of ASCII text', false);
}
