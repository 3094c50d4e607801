/** Causes the faults of each interval of the soak, and throws if one of them has not taken effect. */
import { setTimeout as pause } from 'node:timers/promises';
import type { TcpProxy } from '#tests/support/real/tcp-proxy';
import { type BenchCluster, type BenchNode, eventually } from '../cluster';
import { libraryClient } from '../load/library';
import { untilWell } from '../rows/failover';

/** The time for the readers to get going before a fault. */
const LEAD_MS = 500;

export class Faults {
  private cuts = 0;
  private closed = 0;
  private transfers = 0;

  /** @param proxies lie between each node and the broker, in the order of the nodes */
  constructor(
    private readonly cluster: BenchCluster,
    private readonly proxies: readonly TcpProxy[],
  ) {}

  /**
   * Closes the broker connections of the next node, and transfers the leadership. Ends when all nodes are
   * well.
   */
  async changeMaster(): Promise<void> {
    await pause(LEAD_MS);
    await this.cutNext(this.cluster.nodes);
    await this.transfer(await untilWell(this.cluster));
  }

  /** Closes the broker connections of the next secondary. Ends when all nodes are well. */
  async spareMaster(): Promise<void> {
    await pause(LEAD_MS);
    const leader = await untilWell(this.cluster);
    await this.cutNext(this.cluster.nodes.filter((node) => node !== leader));
    await untilWell(this.cluster);
  }

  get summary(): string {
    return `${this.transfers} transfers, ${this.closed} closed broker connections`;
  }

  private async cutNext(candidates: readonly BenchNode[]): Promise<void> {
    const node = candidates[this.cuts % candidates.length] as BenchNode;
    const proxy = this.proxies[this.cluster.nodes.indexOf(node)] as TcpProxy;
    const { id } = node;
    const { connections, accepted } = proxy;
    if (connections === 0) throw new Error(`${id} has no broker connection that could be closed`);
    proxy.cut(this.cuts % 2 === 0 ? 'RST' : 'FIN');
    await eventually(`${id} replaces its broker connections`, async () => proxy.accepted >= accepted + connections);
    this.cuts += 1;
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
    const successor = others.at(this.transfers === 0 ? -1 : 0) as BenchNode;
    await libraryClient(cluster.dist, ...cluster.nodes.map(({ url }) => url)).transfer(successor.id);
    const { id } = await untilWell(cluster);
    if (id !== successor.id) throw new Error(`${id} leads after the transfer to ${successor.id}`);
    this.transfers += 1;
  }
}
