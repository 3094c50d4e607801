/** Authenticates requests with a token that may be rotated while the client runs. */
import { RlogError, UnreachableError } from '../errors';

/** Returns the current bearer token. Called before every request. */
export type TokenSource = () => string | Promise<string>;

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
