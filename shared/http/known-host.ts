/**
 * Protects a node against DNS rebinding, by refusing (421) requests whose `Host` header names another site.
 *
 * A node without a credential trusts everyone who can reach it. That includes a web page in a browser on the
 * node's machine or network, if the page's owner makes its domain resolve to the node's address. The browser
 * then still sends that domain in `Host`. The attack needs a name that a stranger can register, so the guard
 * accepts every name that the public DNS does not have.
 */
import { isIP } from 'node:net';
import type { Context } from 'koa';
import { isLoopback } from '#process/loopback';
import { PROBLEM_KINDS, type Problem } from './problem';

/** The names under which a node expects to be called. */
export interface Address {
  /** The host on which the node listens. */
  readonly host: string;
  readonly publicUrl: string | null;
  /** Further host names. A name with a leading dot stands for that domain and all names below it. */
  readonly allowedHosts?: readonly string[] | undefined;
}

/** The domains that are reserved for loopback (RFC 6761) and for private networks, such as Docker's. */
const PRIVATE_DOMAINS = ['.localhost', '.internal'];

/**
 * Returns whether the value of a `Host` header names loopback. Unlike `isLoopback`, this function accepts a
 * port and brackets, as in `[::1]:8080`.
 */
export function isLoopbackHostHeader(host: string): boolean {
  return isLoopback(nameIn(host));
}

/**
 * Creates a guard that refuses (421) a `Host` which is a public name and not one of this node's. Any port is
 * accepted, because a tunnel changes the port. A request without the header (HTTP/1.0) is accepted too,
 * because it does not come from a browser.
 */
export function hostGuard(address: Address): (ctx: Context) => Problem | null {
  const { publicUrl, allowedHosts = [] } = address;
  const own = publicUrl === null ? [address.host] : [address.host, new URL(publicUrl).host];
  const patterns = [...PRIVATE_DOMAINS, ...own, ...allowedHosts].map(nameIn);
  // The last accepted header is cached, because most requests name the same host as the previous request.
  let lastAccepted: string | undefined;
  return (ctx) => {
    const { host } = ctx.req.headers;
    if (host === undefined || host === lastAccepted) return null;
    const name = nameIn(host);
    if (!name.includes('.') || isIP(name) !== 0 || patterns.some((pattern) => matches(name, pattern))) {
      lastAccepted = host;
      return null;
    }
    const detail = `this node does not serve ${name}; to reach it by that name set PUBLIC_URL or a token, or add the name to ALLOWED_HOSTS`;
    return { kind: PROBLEM_KINDS.misdirected, detail };
  };
}

function matches(name: string, pattern: string): boolean {
  return pattern.startsWith('.') ? `.${name}`.endsWith(pattern) : name === pattern;
}

const BRACKETS = /[[\]]/g;

/**
 * Returns the name or address in a `Host` header, in lower case and without port, brackets or trailing dot.
 */
function nameIn(host: string): string {
  const name = host.replace(/:[0-9]*$/, '').replace(BRACKETS, '');
  return name.replace(/\.$/, '').toLowerCase();
}
