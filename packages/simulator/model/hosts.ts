/**
 * The hosts of a run, each with one broker of a RabbitMQ cluster, and the links between them. The times
 * were measured with RabbitMQ 4.2 and `net_ticktime = 8`.
 *
 * A node always uses the broker on its own host. At most one host has a fault at a time.
 */

/** Declarations, and the durable queues on the faulty host, wait this long for the others to give it up. */
const STALL_MS = 9_000;
/** Messages to a queue that cannot be reached are refused together, at this interval (`net_setuptime`). */
const REFUSAL_MS = 7_000;

interface LinkFault {
  readonly host: number;
  readonly since: number;
  /** Whether a packet from one host to another is dropped. */
  readonly drops: (from: number, to: number) => boolean;
}

export class Hosts {
  private fault: LinkFault | null = null;

  /** @param nodes they are placed in turn: five of them 2 + 2 + 1 */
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

  /** Its broker is a minority: it declares nothing, and serves no durable queue. */
  isIsolated(host: number): boolean {
    if (this.fault?.host !== host) return false;
    return !Array.from({ length: this.count }).some((_, other) => other !== host && this.areLinked(host, other));
  }

  /** When declarations are answered again; 0: they are. */
  get declaresAt(): number {
    return this.fault === null ? 0 : this.fault.since + STALL_MS;
  }

  /** When a durable queue that lives on this host takes messages again; 0: it does. */
  servesAt(host: number): number {
    return this.fault?.host === host ? this.declaresAt : 0;
  }

  /** When a message that is sent now to a queue that cannot be reached is refused. */
  refusesAt(now: number): number {
    const { declaresAt } = this;
    return now < declaresAt ? declaresAt : now + REFUSAL_MS;
  }
}
