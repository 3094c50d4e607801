/**
 * Finds the broker that a promotable node should use: the one on its own host, or else the first in
 * AMQP_URL. A host that fails then takes only its own node's connections with it. A node on another
 * host's broker would have to reconnect, and declarations wait for seconds after a broker is lost.
 */
import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { BlockList, isIPv6 } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';

/** A name that does not resolve in this time is unknown, until the next search. */
const LOOKUP_MS = 1_000;
const ANY_PORT = 9;

/** Resolves with the addresses of a host name. */
type Resolve = (host: string) => Promise<readonly string[]>;

/**
 * Never rejects. `urls` must not be empty.
 * @param former the last result; it stays while its name is unknown, or all nodes would move to the first broker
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
  const own = await Promise.all(urls.map((url) => Promise.race([isOwn(url), overdue])));
  const keepsFormer = former !== null && own[urls.indexOf(former)] === null;
  return urls[own.indexOf(true)] ?? (keepsFormer ? former : first);
}

async function resolveHost(host: string): Promise<readonly string[]> {
  return (await lookup(host, { all: true })).map(({ address }) => address);
}

/**
 * Asks the routing table, and sends nothing. Listing the interfaces needs netlink, which our systemd unit
 * denies, and `ip_nonlocal_bind` lets any address be bound. Even then, IPv4 routes only from an own address.
 * IPv6 chooses the destination as the source if it is an own one.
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
