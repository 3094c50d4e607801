/**
 * Remembers the nodes that hold another log than this master. Their votes and acks do not count, but their
 * presence matters: the master shows them to an operator, and bootstraps no log beside theirs. If they are
 * members and too few others follow, it also rejects appends (`MasterState.isOutnumbered`).
 */
import type { Identity } from '#protocol/identity';
import type { WireMessage } from '#protocol/wire/messages';

/** A node that holds another log, as its messages say. */
export interface ForeignNode {
  /** The name of the node. */
  readonly id: string;
  /** The node's log, or null if its messages name none. */
  readonly log: Identity | null;
  /** The last seq that the node has reported, or 0 if it has reported no entry. */
  readonly lastSeq: number;
}

/** The time without a message after which a node is forgotten. A running foreign node is heard more often. */
const KEPT_MS = 60_000;
/** A bound above the size of any cluster. Beyond it, the node that was heard longest ago is forgotten. */
const NODES_MAX = 1_024;

/** The foreign nodes that were heard recently. Times are in milliseconds. */
export class ForeignNodes {
  private readonly nodes = new Map<string, ForeignNode & { readonly at: number }>();

  /** Records a message of a foreign node. Returns true if the node was not yet known to hold that log. */
  record(now: number, message: WireMessage & { readonly node: string }): boolean {
    const { node: id, log } = message;
    const known = this.nodes.get(id);
    const lastSeq = seqIn(message) ?? known?.lastSeq ?? 0;
    this.nodes.delete(id);
    this.nodes.set(id, { id, log, lastSeq, at: now });
    for (const oldest of this.nodes.keys()) {
      if (this.nodes.size <= NODES_MAX) break;
      this.nodes.delete(oldest);
    }
    return known?.log !== log;
  }

  /** Forgets a node because it now reports this master's log, or no log. */
  forget(node: string): void {
    this.nodes.delete(node);
  }

  /** A check that is cheap enough for every append. Unlike `all`, it still counts nodes that have expired. */
  get isEmpty(): boolean {
    return this.nodes.size === 0;
  }

  all(now: number): readonly ForeignNode[] {
    for (const [id, { at }] of [...this.nodes]) if (now - at > KEPT_MS) this.nodes.delete(id);
    return [...this.nodes.values()].map(({ id, log, lastSeq }) => ({ id, log, lastSeq }));
  }

  toString(): string {
    return [...this.nodes.keys()].join(' ');
  }
}

function seqIn(message: WireMessage): number | null {
  if (message.type === 'vote' || message.type === 'join') return message.lastSeq;
  return message.type === 'heartbeat' || message.type === 'ack' ? message.applied : null;
}
