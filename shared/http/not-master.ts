/** Redirects (307) a request that only the master can serve to the same path at the master. */
import type { Context } from 'koa';
import { addressIn } from './expected-log';
import { isLoopbackHostHeader } from './known-host';
import { PROBLEM_KINDS, type Problem } from './problem';

/** Marks a request that a node has passed on. */
export const FORWARDED_HEADER = 'rlog-forwarded';

/**
 * Returns the redirect to the master, below `base` (see `redirectBaseOf`). This node has done nothing for the
 * request.
 *
 * A master that listens on all addresses and has no PUBLIC_URL advertises a loopback URL. That URL would send
 * a remote client to its own machine, where another log may answer. Such a client gets 503 instead.
 */
export function onlyAtMaster(base: string, { url, req }: Pick<Context, 'url' | 'req'>): Problem {
  const master = addressIn(base);
  if (isOutOfReach(master, { req })) {
    const detail = `only the master serves this request. It advertises ${master}, which only its own machine can reach: ask the master itself, and set PUBLIC_URL on every node`;
    return { kind: PROBLEM_KINDS.noMaster, detail, members: { stored: false } };
  }
  const detail = `only the master serves this request: ${master}`;
  // A node that has passed the request on rewrites this link, and names the log itself at the next hop.
  const target = req.headers[FORWARDED_HEADER] === undefined ? base : master;
  const headers = { Location: `${target.replace(/\/$/, '')}${url}` };
  return { kind: PROBLEM_KINDS.notMaster, detail, members: { master, stored: false }, headers };
}

/**
 * Returns whether the master advertises a loopback address although the client seems to be on another
 * machine. A client counts as remote if its `Host` header does not name loopback.
 */
export function isOutOfReach(master: string, { req }: Pick<Context, 'req'>): boolean {
  const { host } = req.headers;
  return host !== undefined && !isLoopbackHostHeader(host) && isLoopbackHostHeader(new URL(master).host);
}
