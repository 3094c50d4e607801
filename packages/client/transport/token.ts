/** Authenticates requests with a token that may be rotated while the client runs. */
import { RlogError, UnreachableError } from '../errors';
import type { Attempt } from './attempt';
import { builtin } from './builtin';
import type { Sender } from './hedge';
import type { RequestSpec } from './request-spec';

/** Returns the current bearer token. Called before every request. */
export type TokenSource = () => string | Promise<string>;

interface AsyncHooks {
  readonly AsyncResource: new (type: string) => { runInAsyncScope<Result>(run: () => Result): Result };
}

/**
 * Gives each copy the current token. A token function may depend on its caller's async context, which the
 * timer that sends copies lacks. Where that cannot be restored, copies keep the original's token.
 */
export function reauthorizing<Result>(
  sender: Sender<Result>,
  authorize: (copy: Attempt) => Promise<RequestSpec>,
): Sender<Result> {
  const hooks = builtin('async_hooks') as AsyncHooks | undefined;
  if (hooks === undefined) return sender;
  const context = new hooks.AsyncResource('RlogHedge');
  const copy: Sender<Result>['copy'] = async (spec, attempt) => {
    const current = await context.runInAsyncScope(() => authorize(attempt)).catch(() => null);
    return current === null || attempt.signal.aborted
      ? null
      : sender.copy({ ...spec, headers: { ...current.headers } }, attempt);
  };
  return { mayCopy: () => sender.mayCopy(), send: (spec, original) => sender.send(spec, original), copy };
}

/** Stops waiting when the signal aborts; the request then fails as any aborted one does. */
export async function tokenFrom(source: TokenSource, signal: AbortSignal): Promise<string> {
  if (signal.aborted) return '';
  let stop = (): void => undefined;
  const aborted = new Promise<string>((resolve) => {
    stop = () => resolve('');
  });
  signal.addEventListener('abort', stop);
  let token: unknown;
  try {
    token = await Promise.race([source(), aborted]);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    // Its source may be back in a moment, like a node.
    throw new UnreachableError(`the token function failed: ${reason}`, false, { cause });
  } finally {
    signal.removeEventListener('abort', stop);
  }
  if (typeof token === 'string' && /^[\t\x20-\x7e]*$/.test(token.trim())) return token.trim();
  throw new RlogError('the token function failed: it must return one line of ASCII text', false);
}
