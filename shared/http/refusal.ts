/**
 * Answers a request that is refused before it reaches the log, for example with 401. For an append, the
 * problem also gets the field `stored`, which tells the client whether its entry is in the log.
 *
 * The refused request itself stores nothing. But an append with an id may be a retry, and an earlier attempt
 * may have stored the entry. Only the master can rule that out, by looking up the id. So `stored` is
 * "unknown", unless the append has no id or is invalid. In those two cases it is `false`.
 */
import type { IncomingMessage } from 'node:http';
import type { Context } from 'koa';
import { isAppend, type Problem, sendProblem } from './problem';

/**
 * The fields of a problem whose request appended nothing, although an earlier attempt may have stored the
 * entry.
 */
export const MAYBE_STORED_BEFORE = { stored: 'unknown', appended: false } as const;

/** The statuses of invalid requests. An earlier attempt of the same request would have been refused too. */
const INVALID_STATUSES = [400, 404, 413, 415];
/**
 * Matches the key `"id"`, also if its letters are written as JSON escapes. The same text inside a JSON string
 * does not match, because its quotes are escaped there.
 */
const ID_KEY = /"(?:i|\\u0069)(?:d|\\u0064)"/;
/**
 * The length of the longest match of `ID_KEY`. The scan keeps this overlap, since a key can span two chunks.
 */
const ID_KEY_LENGTH_MAX = 14;
/** The time limit for scanning a body, so that a slow upload does not delay its refusal any longer. */
const SCAN_MS_MAX = 1_000;

/** Answers the request with `problem`, and adds the field `stored` if the request is an append. */
export async function sendRefusal(ctx: Context, problem: Problem): Promise<void> {
  if (!isAppend(ctx)) return sendProblem(ctx, problem);
  const mayBeRetry = !INVALID_STATUSES.includes(problem.kind.status) && (await mayHaveId(ctx));
  const storedFields = mayBeRetry ? MAYBE_STORED_BEFORE : { stored: false };
  sendProblem(ctx, { ...problem, members: { ...problem.members, ...storedFields } });
}

/**
 * Returns whether the append may have an id, in a header, the query or the body. A body that is compressed or
 * already partly read cannot be scanned, so it is assumed to have an id.
 */
function mayHaveId({ req, query }: Context): boolean | Promise<boolean> {
  const { 'idempotency-key': key, 'content-encoding': encoding = 'identity' } = req.headers;
  return (
    key !== undefined || query.id !== undefined || encoding !== 'identity' || req.readableDidRead || scanForId(req)
  );
}

/**
 * Scans the body for an id, and discards the body. Resolves with false if the whole body has no id, and with
 * true if an id is found or the scan times out.
 */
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
