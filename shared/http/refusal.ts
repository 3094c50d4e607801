/**
 * Answers a request that is refused before it reaches the log. Such a request stores nothing. But an
 * append with an id may be a retry, and only the master's look-up can tell that no earlier attempt
 * stored it. So `stored` is `false` only for an append that has no id, or is invalid in any attempt.
 */
import type { IncomingMessage } from 'node:http';
import type { Context } from 'koa';
import { isAppend, type Problem, sendProblem } from './problem';

/** The members of a refusal that appended nothing, and cannot speak for earlier attempts. */
export const MAYBE_STORED_BEFORE = { stored: 'unknown', appended: false } as const;

/** Statuses that every attempt of the same request gets. */
const INVALID = [400, 404, 413, 415];
/** The member `id`, in any spelling of JSON. Within a string its quotes would be escaped. */
const ID_KEY = /"(?:i|\\u0069)(?:d|\\u0064)"/;
const ID_KEY_LENGTH_MAX = 14;
/** A slow upload does not delay its refusal for longer. */
const SCAN_MS_MAX = 1_000;

export async function sendRefusal(ctx: Context, problem: Problem): Promise<void> {
  if (!isAppend(ctx)) return sendProblem(ctx, problem);
  const mayBeRetry = !INVALID.includes(problem.kind.status) && (await mayHaveId(ctx));
  const fate = mayBeRetry ? MAYBE_STORED_BEFORE : { stored: false };
  sendProblem(ctx, { ...problem, members: { ...problem.members, ...fate } });
}

function mayHaveId({ req, query }: Context): boolean | Promise<boolean> {
  const { 'idempotency-key': key, 'content-encoding': encoding = 'identity' } = req.headers;
  return (
    key !== undefined || query.id !== undefined || encoding !== 'identity' || req.readableDidRead || scanForId(req)
  );
}

/** Discards the body. Resolves with false once all of it has been seen without an id. */
function scanForId(request: IncomingMessage): Promise<boolean> {
  return new Promise((resolve) => {
    let seen = '';
    const end = (mayHave: boolean): void => {
      clearTimeout(timer);
      request.off('data', scan).resume();
      resolve(mayHave);
    };
    const scan = (chunk: Buffer): void => {
      seen = seen.slice(-ID_KEY_LENGTH_MAX) + chunk.toString('latin1');
      if (ID_KEY.test(seen)) end(true);
    };
    const timer = setTimeout(end, SCAN_MS_MAX, true);
    request.on('data', scan).once('end', () => end(false));
  });
}
