/**
 * Keeps track of the nodes that hold the entry of one append, after the append has ended.
 *
 * A node's position does not say which entry it has at a seq, because a failover can give the seq to another
 * entry. So the entry is read from each node that has reached the seq, and its id is compared. A node is read
 * again only if its log may have changed there.
 */
import { type ClusterSource, Refusal } from '#console/model/source';
import type { ClusterView, NodeView } from '#console/model/view';

interface HoldersOptions {
  readonly source: Pick<ClusterSource, 'entries'>;
  readonly seq: number;
  readonly id: string;
  /** The nodes that the append's outcome names as holders. */
  readonly acks: readonly string[];
  readonly onChange: (holders: readonly string[]) => void;
}

export class Holders {
  private readonly holders: Set<string>;
  /** For each node, the state of its log at the latest check. */
  private readonly checked = new Map<string, string>();

  constructor(private readonly options: HoldersOptions) {
    this.holders = new Set(options.acks);
  }

  /**
   * Checks the nodes whose logs have changed. A node that cannot be read holds the master's entry if it has
   * acknowledged the seq, and otherwise keeps its last known result.
   */
  async observe({ log, master, nodes }: ClusterView): Promise<void> {
    const { seq } = this.options;
    const readable = nodes.filter(({ hasReported, first }) => hasReported !== false && first <= seq);
    const checks = readable.map((node) => this.check(node, log, node.id));
    if (master !== null && readable.some(({ id }) => id === master))
      for (const node of nodes)
        if (node.hasReported === false && (node.acked ?? 0) >= seq) checks.push(this.check(node, log, master));
    await Promise.all(checks);
  }

  /** @param readAt the node from which the entry is read */
  private async check(node: NodeView, log: string | null, readAt: string): Promise<void> {
    const { id, epoch, truncated, applied, foreignLog } = node;
    const hasSeq = applied >= this.options.seq && foreignLog === null;
    const state = JSON.stringify([log, epoch, truncated, hasSeq]);
    const before = this.checked.get(id);
    this.checked.set(id, state);
    // The first report may be older than the node's ack, so it does not overrule that ack.
    const isJustAcked = before === undefined && this.holders.has(id);
    if (state === before || isJustAcked) return;
    const holds = hasSeq && (await this.read(readAt));
    if (this.checked.get(id) !== state) return;
    // No state equals the empty string, so the next view repeats a read that has failed.
    if (holds === null) this.checked.set(id, '');
    else this.record(id, holds);
  }

  /** Resolves with whether the node has this entry at its seq, or with null if the node does not say. */
  private async read(node: string): Promise<boolean | null> {
    const { source, seq, id } = this.options;
    try {
      const [entry] = await source.entries(node, seq, 1);
      return entry === undefined ? null : entry.id === id;
    } catch (error) {
      if (error instanceof Refusal) return null;
      throw error;
    }
  }

  private record(node: string, holds: boolean): void {
    if (holds === this.holders.has(node)) return;
    if (holds) this.holders.add(node);
    else this.holders.delete(node);
    this.options.onChange([...this.holders]);
  }
}
