/**
 * Finds the broker that a promotable node should use: the one on its own host, or else the first in
 * AMQP_URL. A host that fails then takes only its own node's connections with it. A node on another
 * host's broker would have to reconnect, and declarations wait for seconds after a broker is lost.
 */
import { lookup } from 'node:dns/promises';
import { networkInterfaces } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';

/** A name that does not resolve in this time counts as another host's, until the next search. */
const LOOKUP_MS = 1_000;

/** Resolves with the addresses of a host name. */
type Resolve = (host: string) => Promise<readonly string[]>;

/** Never rejects. `urls` must not be empty. */
export async function findHomeBroker(urls: readonly string[], resolve: Resolve = resolveHost): Promise<string> {
  const [first = ''] = urls;
  if (urls.length === 1) return first;
  const own = new Set(ownAddresses());
  // Debian maps the machine's own name to 127.0.1.1, which no interface lists.
  const isOwn = (address: string): boolean => own.has(address) || address.startsWith('127.');
  const overdue = delay(LOOKUP_MS, [], { ref: false });
  const addressesOf = (url: string): Promise<readonly string[]> =>
    Promise.race([resolve(new URL(url).hostname.replace(/^\[|\]$/g, '')).catch(() => []), overdue]);
  const addresses = await Promise.all(urls.map(addressesOf));
  return urls[addresses.findIndex((some) => some.some(isOwn))] ?? first;
}

async function resolveHost(host: string): Promise<readonly string[]> {
  return (await lookup(host, { all: true })).map(({ address }) => address);
}

function ownAddresses(): readonly string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((addresses = []) => addresses.map(({ address }) => address));
  } catch {
    // A sandbox without netlink sockets hides the interfaces; loopback addresses still count.
    return [];
  }
}
