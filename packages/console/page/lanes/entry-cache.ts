/**
 * Caches the entries that the lanes show. Entries are fetched on demand and in chunks, so that moving the
 * pointer over neighbouring cells costs one request. At most one request per chunk is in flight.
 *
 * A node's chunks become invalid when the node truncates its log or erases entries. An uncommitted entry can
 * be replaced, so a chunk with such entries also becomes invalid when the node's epoch changes.
 */
import { type ClusterSource, type Entry, Refusal } from '#console/model/source';
import type { NodeView } from '#console/model/view';

/** The number of seqs in a chunk. */
const CHUNK = 32;
/** The limit on the size of the cache, in characters. The oldest chunks are evicted first. */
const SIZE_MAX = 8_000_000;
/** The size that is counted for each entry in addition to its message, and once more for each chunk. */
const ENTRY_SIZE = 200;

interface Chunk {
  readonly entries: readonly Entry[];
  /** The node's state at the time of the request. */
  readonly node: Node;
  readonly isCommitted: boolean;
  readonly size: number;
}

type Node = Pick<NodeView, 'id' | 'epoch' | 'commit' | 'applied'> & Partial<Pick<NodeView, 'truncated' | 'storage'>>;

export class EntryCache {
  /** The chunks by node and first seq, oldest first. */
  private chunks = new Map<string, Chunk>();
  /** The keys of the chunks that are being fetched. */
  private pending = new Set<string>();
  private size = 0;

  /** @param onFetched called whenever a fetch has completed */
  constructor(
    private readonly source: Pick<ClusterSource, 'entries'>,
    private readonly onFetched: () => void,
  ) {}

  /**
   * Returns the entry if it is cached. Otherwise returns undefined, and starts a fetch if that may find the
   * entry.
   */
  get(node: Node, seq: number): Entry | undefined {
    if (seq > node.applied) return undefined;
    const from = seq - ((seq - 1) % CHUNK);
    const key = JSON.stringify([node.id, from]);
    const chunk = this.chunks.get(key);
    const isValid =
      chunk !== undefined &&
      isSameTruncation(chunk.node, node) &&
      chunk.node.storage?.rewrites === node.storage?.rewrites &&
      (chunk.isCommitted || chunk.node.epoch === node.epoch);
    const entry = isValid ? chunk.entries.find((each) => each.seq === seq) : undefined;
    // If a valid chunk lacks the entry, another fetch is useless until the node's log has changed.
    const isUpToDate = isValid && chunk.node.applied === node.applied;
    if (entry === undefined && !isUpToDate && !this.pending.has(key)) void this.fetch(key, node, from);
    return entry;
  }

  /** Empties the cache. Called when the page shows another log, or a simulation has been rewound. */
  clear(): void {
    this.chunks = new Map();
    this.pending = new Set();
    this.size = 0;
  }

  private async fetch(key: string, node: Node, from: number): Promise<void> {
    const pendingAtStart = this.pending;
    pendingAtStart.add(key);
    const entries = await this.source.entries(node.id, from, CHUNK).catch(noneIfRefused);
    // `clear` has replaced the set during the fetch, so the entries may belong to another history.
    if (pendingAtStart !== this.pending) return;
    this.pending.delete(key);
    this.forget(key);
    const last = entries.at(-1);
    const isCommitted = last !== undefined && last.seq <= node.commit;
    const size = entries.reduce((sum, { message }) => sum + message.length + ENTRY_SIZE, ENTRY_SIZE);
    this.chunks.set(key, { entries, node, isCommitted, size });
    this.size += size;
    for (const oldest of this.chunks.keys()) {
      if (this.size <= SIZE_MAX || oldest === key) break;
      this.forget(oldest);
    }
    this.onFetched();
  }

  private forget(key: string): void {
    this.size -= this.chunks.get(key)?.size ?? 0;
    this.chunks.delete(key);
  }
}

function isSameTruncation(a: Node, b: Node): boolean {
  return a.truncated?.from === b.truncated?.from && a.truncated?.to === b.truncated?.to;
}

/** Turns a refused read into an empty chunk, which is fetched again when the node's log or epoch changes. */
function noneIfRefused(error: unknown): readonly Entry[] {
  if (error instanceof Refusal) return [];
  throw error;
}
