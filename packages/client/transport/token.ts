/** Authenticates requests with a token that may be rotated while the client runs. */
import { RefusedError, RlogError, UnreachableError } from '../errors';
import { pause } from './retries';

/** Returns the current bearer token. Called before every request. */
export type TokenSource = () => string | Promise<string>;

/** Client and node do not see a new token at the same instant: a node polls its file every second. */
const ROTATION_MS_MAX = 5_000;
const PAUSE_MS = 250;

/**
 * Calls `send` with the current token, and retries for a short time after a 401, which stores nothing.
 * @throws RlogError
 */
export async function withCurrentToken<Result>(
  source: TokenSource,
  send: (token: string) => Promise<Result>,
  { retryMs, signal }: { readonly retryMs: number; readonly signal: AbortSignal },
): Promise<Result> {
  for (let leftMs = Math.min(retryMs, ROTATION_MS_MAX); ; leftMs -= PAUSE_MS) {
    try {
      return await send(await tokenFrom(source, signal));
    } catch (error) {
      if (!(error instanceof RefusedError) || error.status !== 401 || leftMs < PAUSE_MS) throw error;
      await pause(PAUSE_MS, signal);
    }
  }
}

/** Stops waiting when the signal aborts; `send` then fails as any aborted request does. */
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
