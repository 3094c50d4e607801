/**
 * Warns if a majority of the nodes has the same *home broker*, the broker that a node prefers to connect to
 * (home-broker.ts). The loss of that broker would stop appends until those nodes have reconnected. While a
 * node is connected to its home broker, it names that broker in a header of its heartbeats. The master counts
 * the names.
 */
import { hostname } from 'node:os';
import type { ConsumeMessage } from 'amqplib/callback_api';
import { majority } from '#protocol/write-concern';

export const HOME_HEADER = 'rlog-home';

/**
 * With fewer brokers or fewer nodes than this, the loss of one broker can stop appends wherever the nodes
 * connect, so there is no warning.
 */
const BROKERS_MIN = 3;

/**
 * Returns a name for the broker at `url` that other hosts can compare, so loopback becomes this host's name.
 * Returns null if there are too few brokers to spread the nodes.
 */
export function homeNameOf(url: string, brokers: number): string | null {
  if (brokers < BROKERS_MIN) return null;
  const { hostname: host, port } = new URL(url);
  const name = /^(localhost$|127\.|\[::1\]$)/.test(host) ? hostname() : host;
  return port === '' ? name : `${name}:${port}`;
}

/** Tracks the home brokers of a master's members. */
export class SharedHomes {
  private readonly homes = new Map<string, string>();

  constructor(private readonly members: () => readonly string[]) {}

  record({ properties: { type, appId, headers } }: Pick<ConsumeMessage, 'properties'>): void {
    if (type !== 'heartbeat' || typeof appId !== 'string') return;
    const home: unknown = headers?.[HOME_HEADER];
    if (typeof home === 'string' && this.members().includes(appId)) this.homes.set(appId, home.slice(0, 300));
    else this.homes.delete(appId);
  }

  /** @param own the master's home broker, or null while the master uses another broker */
  warningsWith(own: string | null): readonly string[] {
    const homes = [own, ...this.members().map((node) => this.homes.get(node) ?? null)];
    const countOf = (home: string): number => homes.filter((each) => each === home).length;
    const shared = homes.find((home) => home !== null && countOf(home) >= majority(homes.length)) ?? null;
    if (shared === null || homes.length < BROKERS_MIN) return [];
    return [
      `${countOf(shared)} of ${homes.length} nodes have the home broker ${shared}, so its loss would stop appends for up to 30 s: list a different broker first in each node's AMQP_URL`,
    ];
  }
}
