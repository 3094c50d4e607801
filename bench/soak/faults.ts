/** Causes the faults of each interval of the soak, and throws if one of them has not taken effect. */
import { setTimeout as pause } from 'node:timers/promises';
import type { TcpProxy } from '#tests/support/real/tcp-proxy';
import { type BenchCluster, type BenchNode, eventually } from '../cluster';
import { libraryClient } from '../load/library';
import { untilWell } from '../rows/failover';

/** The time for the readers to get going before a fault. */
const LEAD_MS = 500;

export class Faults {
  private strikes = 0;
  private closed = 0;

  /** @param proxies lie between each node and the broker, in the order of the nodes */
  constructor(
    private readonly cluster: BenchCluster,
    private readonly proxies: readonly TcpProxy[],
  ) {}

  /**
   * Closes the broker connections of the next node, and transfers the leadership. Ends when all nodes are
   * well.
   */
  async strike(): Promise<void> {
    await pause(LEAD_MS);
    await this.cut(this.strikes % this.proxies.length);
    await this.transfer(await untilWell(this.cluster));
    this.strikes += 1;
  }

  get summary(): string {
    return `${this.strikes} transfers, ${this.closed} closed broker connections`;
  }

  private async cut(at: number): Promise<void> {
    const proxy = this.proxies[at] as TcpProxy;
    const { id } = this.cluster.nodes[at] as BenchNode;
    const { connections, accepted } = proxy;
    if (connections === 0) throw new Error(`${id} has no broker connection that could be closed`);
    proxy.cut(this.strikes % 2 === 0 ? 'RST' : 'FIN');
    await eventually(`${id} replaces its broker connections`, async () => proxy.accepted >= accepted + connections);
    this.closed += connections;
  }

  /**
   * Moves the leadership between the first two nodes. The third keeps its role unless it wins an election, so
   * that a slow leak of that role can add up. It leads once at the start, because a node's first term as
   * master loads more modules into its heap, which would later look like a leak.
   */
  private async transfer(leader: BenchNode): Promise<void> {
    const { cluster } = this;
    const others = cluster.nodes.filter((node) => node !== leader);
    const successor = others.at(this.strikes === 0 ? -1 : 0) as BenchNode;
    await libraryClient(cluster.dist, ...cluster.nodes.map(({ url }) => url)).transfer(successor.id);
    const { id } = await untilWell(cluster);
    if (id !== successor.id) throw new Error(`${id} leads after the transfer to ${successor.id}`);
  }
}
