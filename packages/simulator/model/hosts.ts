/**
 * Models the hosts of a run and the links between them. Each host runs one broker of a RabbitMQ cluster. The
 * times below were measured with RabbitMQ 4.2 and `net_ticktime = 8`.
 *
 * A node always uses the broker on its own host. At most one host has a fault at a time.
 */

/**
 * The time until the other brokers give up on a faulty host. Until then, all declarations stall, and so do
 * the durable queues on that host.
 */
const STALL_MS = 9_000;
/** Messages to a queue that cannot be reached are refused together, at this interval (`net_setuptime`). */
const REFUSAL_MS = 7_000;

interface LinkFault {
  readonly host: number;
  readonly since: number;
  /** Returns whether a packet from one host to another is dropped. */
  readonly drops: (from: number, to: number) => boolean;
}

export class Hosts {
  private fault: LinkFault | null = null;

  /** @param nodes the nodes, which are assigned round-robin: five nodes on three hosts give 2 + 2 + 1 */
  constructor(
    readonly count: number,
    private readonly nodes: readonly string[],
  ) {}

  get hasFault(): boolean {
    return this.fault !== null;
  }

  hostOf(node: string): number {
    return Math.max(0, this.nodes.indexOf(node)) % this.count;
  }

  nodesOn(host: number): readonly string[] {
    return this.nodes.filter((node) => this.hostOf(node) === host);
  }

  setFault(fault: LinkFault | null): void {
    this.fault = fault;
  }

  reaches(from: number, to: number): boolean {
    return from === to || this.fault?.drops(from, to) !== true;
  }

  areLinked(a: number, b: number): boolean {
    return this.reaches(a, b) && this.reaches(b, a);
  }

  /**
   * Returns whether the host has lost its links to all others. Its broker is then a minority, which declares
   * nothing and serves no durable queue.
   */
  isIsolated(host: number): boolean {
    if (this.fault?.host !== host) return false;
    return !Array.from({ length: this.count }).some((_, other) => other !== host && this.areLinked(host, other));
  }

  /** The time from which declarations are answered again, or 0 if no link has a fault. */
  get declaresAt(): number {
    return this.fault === null ? 0 : this.fault.since + STALL_MS;
  }

  /**
   * Returns the time from which this host's durable queues take messages again, or 0 if the host is healthy.
   */
  servesAt(host: number): number {
    return this.fault?.host === host ? this.declaresAt : 0;
  }

  /** Returns the time at which the broker refuses a message that is sent now to an unreachable queue. */
  refusesAt(now: number): number {
    const { declaresAt } = this;
    return now < declaresAt ? declaresAt : now + REFUSAL_MS;
  }
}
