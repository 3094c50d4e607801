/**
 * Protects a node against DNS rebinding, by refusing (421) requests whose `Host` header names another host.
 *
 * A node that listens on loopback and has no token trusts everyone who can reach it. That includes a web page
 * in a browser on the same machine, if the page's owner makes its domain resolve to 127.0.0.1. The browser
 * then still sends that domain in `Host`.
 */
import type { Context } from 'koa';
import { isLoopback } from '#process/loopback';
import { PROBLEM_KINDS, type Problem } from './problem';

/** The host on which a node listens, and its PUBLIC_URL if that is set. */
export interface Address {
  readonly host: string;
  readonly publicUrl: string | null;
}

/**
 * Returns whether the value of a `Host` header names loopback. Unlike `isLoopback`, this function accepts a
 * port and brackets, as in `[::1]:8080`.
 */
export function isLoopbackHostHeader(host: string): boolean {
  return isLoopback(nameIn(host));
}

/**
 * Creates a guard that refuses (421) a `Host` that is neither loopback nor the host of the public URL. Any
 * port is accepted, because a tunnel changes the port. A request without the header (HTTP/1.0) is accepted
 * too, because it does not come from a browser.
 */
export function hostGuard({ publicUrl }: Pick<Address, 'publicUrl'>): (ctx: Context) => Problem | null {
  const publicHost = publicUrl === null ? null : new URL(publicUrl).hostname.replace(BRACKETS, '');
  // The last accepted header is cached, because most requests name the same host as the previous request.
  let lastAccepted: string | undefined;
  return (ctx) => {
    const { host } = ctx.req.headers;
    if (host === undefined || host === lastAccepted) return null;
    const name = nameIn(host);
    if (isLoopback(name) || name === publicHost) {
      lastAccepted = host;
      return null;
    }
    const detail = `this node serves localhost, and not ${host}; to reach it by that name set PUBLIC_URL or a token`;
    return { kind: PROBLEM_KINDS.misdirected, detail };
  };
}

const BRACKETS = /[[\]]/g;

/**
 * Returns the name or address in a `Host` header, in lower case and without port, brackets or trailing dot.
 */
function nameIn(host: string): string {
  const name = host.replace(/:[0-9]*$/, '').replace(BRACKETS, '');
  return name.replace(/\.$/, '').toLowerCase();
}
