/**
 * Finds the *home broker* of a promotable node: the broker on its own host, or else the first in AMQP_URL.
 *
 * If every node uses its home broker, a host that fails takes only its own node's connections with it. A node
 * on another host's broker would have to reconnect, and declarations wait for seconds after a broker is lost.
 */
import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { BlockList, isIPv6 } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';

/** A host name that does not resolve within this time counts as unknown until the next search. */
const LOOKUP_MS = 1_000;
const ANY_PORT = 9;

/** Resolves with the addresses of a host name. */
type Resolve = (host: string) => Promise<readonly string[]>;

/**
 * Resolves with the URL of the home broker, and never rejects. `urls` must not be empty.
 * @param former the previous result. It is kept while its host name does not resolve, or a DNS failure would
 * move all nodes to the first broker.
 */
export async function findHomeBroker(
  urls: readonly string[],
  former: string | null,
  resolve: Resolve = resolveHost,
): Promise<string> {
  const [first = ''] = urls;
  if (urls.length === 1) return first;
  const overdue = delay(LOOKUP_MS, null, { ref: false });
  const isOwn = async (url: string): Promise<boolean | null> => {
    const addresses = await resolve(new URL(url).hostname.replace(/^\[|\]$/g, '')).catch(() => null);
    return addresses && (await Promise.all(addresses.map(isOwnAddress))).includes(true);
  };
  // For each URL: whether its host is this one, or null if its name has not resolved.
  const own = await Promise.all(urls.map((url) => Promise.race([isOwn(url), overdue])));
  const keepsFormer = former !== null && own[urls.indexOf(former)] === null;
  return urls[own.indexOf(true)] ?? (keepsFormer ? former : first);
}

async function resolveHost(host: string): Promise<readonly string[]> {
  return (await lookup(host, { all: true })).map(({ address }) => address);
}

/**
 * Resolves with whether `address` belongs to this host. It connects a UDP socket to the address, which
 * consults the routing table and sends nothing:
 *
 * - An IPv4 socket is first bound to `address`. The connect then finds a route only if that address is local.
 * - An IPv6 socket gets `address` as its source only if that address is local.
 *
 * The simpler tests do not work. Listing the interfaces needs netlink, which our systemd unit denies. Binding
 * alone proves nothing, because `ip_nonlocal_bind` lets any address be bound.
 */
function isOwnAddress(address: string): Promise<boolean> {
  const isV6 = isIPv6(address);
  const socket = createSocket(isV6 ? 'udp6' : 'udp4');
  return new Promise<boolean>((resolve) => {
    const same = new BlockList();
    same.addAddress(address, isV6 ? 'ipv6' : 'ipv4');
    socket.once('error', () => resolve(false));
    socket.once('connect', () => resolve(same.check(socket.address().address, isV6 ? 'ipv6' : 'ipv4')));
    socket.bind(0, isV6 ? '::' : address, () => socket.connect(ANY_PORT, address));
  }).finally(() => socket.close());
}
