/**
 * Keeps the entries that the lanes have asked for, in chunks, so that a pointer that moves over
 * neighbours asks a node once. Only what is looked at is ever fetched, and a chunk once at a time.
 *
 * A node's chunks are forgotten when it truncates its log. An entry that is not committed can be
 * replaced, so such chunks are also forgotten when their node follows another epoch.
 */
import { type ClusterSource, type Entry, Refusal } from '#console/model/source';
import type { NodeView } from '#console/model/view';

const CHUNK = 32;
/** Of all messages that are kept, in characters. */
const SIZE_MAX = 8_000_000;
/** What an entry costs besides its message. */
const ENTRY_SIZE = 200;

interface Chunk {
  readonly entries: readonly Entry[];
  /** The node's state when it was asked. */
  readonly node: Node;
  readonly isCommitted: boolean;
  readonly size: number;
}

type Node = Pick<NodeView, 'id' | 'epoch' | 'commit' | 'applied'> & Partial<Pick<NodeView, 'truncated'>>;

export class EntryCache {
  /** Oldest first. */
  private chunks = new Map<string, Chunk>();
  private asked = new Set<string>();
  private size = 0;

  /** @param onNews entries have come */
  constructor(
    private readonly source: Pick<ClusterSource, 'entries'>,
    private readonly onNews: () => void,
  ) {}

  /** Undefined: the node does not hold it, or it was asked for just now. */
  get(node: Node, seq: number): Entry | undefined {
    if (seq > node.applied) return undefined;
    const from = seq - ((seq - 1) % CHUNK);
    const key = JSON.stringify([node.id, from]);
    const chunk = this.chunks.get(key);
    const isValid =
      chunk !== undefined &&
      isSameTruncation(chunk.node, node) &&
      (chunk.isCommitted || chunk.node.epoch === node.epoch);
    const entry = isValid ? chunk.entries.find((each) => each.seq === seq) : undefined;
    const isAnswered = isValid && chunk.node.applied === node.applied;
    if (entry === undefined && !isAnswered && !this.asked.has(key)) void this.fetch(key, node, from);
    return entry;
  }

  /** Forgets everything: another log, or another time of a simulation, is shown. */
  clear(): void {
    this.chunks = new Map();
    this.asked = new Set();
    this.size = 0;
  }

  private async fetch(key: string, node: Node, from: number): Promise<void> {
    const { asked } = this;
    asked.add(key);
    const entries = await this.source.entries(node.id, from, CHUNK).catch(noneIfRefused);
    // Everything was forgotten meanwhile.
    if (asked !== this.asked) return;
    this.asked.delete(key);
    this.forget(key);
    const last = entries.at(-1)?.seq ?? Number.POSITIVE_INFINITY;
    const size = entries.reduce((sum, { message }) => sum + message.length + ENTRY_SIZE, ENTRY_SIZE);
    this.chunks.set(key, { entries, node, isCommitted: last <= node.commit, size });
    this.size += size;
    for (const oldest of this.chunks.keys()) {
      if (this.size <= SIZE_MAX || oldest === key) break;
      this.forget(oldest);
    }
    this.onNews();
  }

  private forget(key: string): void {
    this.size -= this.chunks.get(key)?.size ?? 0;
    this.chunks.delete(key);
  }
}

function isSameTruncation(a: Node, b: Node): boolean {
  return a.truncated?.from === b.truncated?.from && a.truncated?.to === b.truncated?.to;
}

/** A node that does not answer has no entries to show. It is asked again when its state changes. */
function noneIfRefused(error: unknown): readonly Entry[] {
  if (error instanceof Refusal) return [];
  throw error;
}
