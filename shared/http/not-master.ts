/** Redirects (307) a request that only the master can serve to the same path at the master. */
import type { Context } from 'koa';
import { isLoopbackHostHeader } from './known-host';
import { PROBLEM_KINDS, type Problem } from './problem';

/**
 * Returns the redirect to the master, whose URL is `master`. This node has done nothing for the request.
 *
 * A master that listens on all addresses and has no PUBLIC_URL advertises a loopback URL. That URL would send
 * a remote client to its own machine, where another log may answer. Such a client gets 503 instead.
 */
export function onlyAtMaster(master: string, { url, req }: Pick<Context, 'url' | 'req'>): Problem {
  if (isOutOfReach(master, { req })) {
    const detail = `only the master serves this request. It advertises ${master}, which only its own machine can reach: ask the master itself, and set PUBLIC_URL on every node`;
    return { kind: PROBLEM_KINDS.noMaster, detail, members: { stored: false } };
  }
  const detail = `only the master serves this request: ${master}`;
  const headers = { Location: `${master.replace(/\/$/, '')}${url}` };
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
