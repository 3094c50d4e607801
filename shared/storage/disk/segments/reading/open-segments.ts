/**
 * Keeps the most recently read segment files open in an LRU cache, so that a read needs no `open` call. Reads
 * hold a *lease* on their file. A file is closed only after its last lease is released, so neither an
 * eviction nor a truncation closes it under a read.
 */
import { join } from 'node:path';
import type { Segment } from '#storage/disk/format/segment';
import type { FileSystem, OpenFile } from '#storage/disk/io/file-system';
import { storageFault } from '#storage/storage-fault';

/**
 * The most files that are kept open, which is enough for 2 GiB of log. They must fit into the descriptors
 * that the HTTP server reserves for the rest of the process (shared/http/server.ts).
 */
const KEPT_MAX = 32;

/** A segment's file, open for reading until every user has released it. */
export interface Lease {
  readonly segment: Segment;
  /** Rejects with the system error. */
  readonly opening: Promise<OpenFile>;
  /** The open file, or null until `opening` has resolved. */
  file: OpenFile | null;
  users: number;
  /** The value of the counter `uses` at the latest use, which orders the files for eviction. */
  usedAt: number;
}

export class OpenSegments {
  /**
   * The number of completed reads. `withSegment` increments it, but a caller that takes a lease directly must
   * add its own reads.
   */
  readCount = 0;
  private readonly kept = new Map<Segment, Lease>();
  /**
   * Removed segments, whose files are never kept open. A descriptor would hold on to their disk space, and to
   * the bytes of purged entries.
   */
  private readonly removed = new WeakSet<Segment>();
  private uses = 0;
  private isClosed = false;

  constructor(private readonly location: { readonly fileSystem: FileSystem; readonly directory: string }) {}

  pathOf({ name }: Segment): string {
    return join(this.location.directory, name);
  }

  /** Calls `read` with the segment's open file. Rejects with a `StorageError`. */
  async withSegment<T>(segment: Segment, read: (file: OpenFile) => Promise<T>): Promise<T> {
    const lease = this.lease(segment);
    try {
      return await read(lease.file ?? (await lease.opening));
    } catch (cause) {
      throw storageFault(`${this.pathOf(segment)} could not be read`, cause);
    } finally {
      this.readCount += 1;
      this.release(lease);
    }
  }

  /**
   * Leases a cached file if possible, and otherwise opens a descriptor for this caller alone. To bound the
   * descriptors, a read calls this at most once, and uses `leaseKept` for further segments.
   */
  lease(segment: Segment): Lease {
    return this.leaseKept(segment) ?? this.open(segment);
  }

  /**
   * Leases a cached file, and opens it if necessary. Returns null if the cache is full of files in use, or if
   * the segment was removed or the cache is closed.
   */
  leaseKept(segment: Segment): Lease | null {
    this.uses += 1;
    const known = this.kept.get(segment);
    if (known !== undefined) {
      known.users += 1;
      known.usedAt = this.uses;
      return known;
    }
    if (this.isClosed || this.removed.has(segment) || !this.makeRoom()) return null;
    const lease = this.open(segment);
    this.kept.set(segment, lease);
    return lease;
  }

  release(lease: Lease): void {
    lease.users -= 1;
    if (this.kept.get(lease.segment) !== lease) void closeIfUnused(lease);
  }

  /** Closes the file of a segment that is about to be removed, at once or after the reads under way. */
  async forget(segment: Segment): Promise<void> {
    this.removed.add(segment);
    await this.evictFileOf(segment);
  }

  /** Evicts the segment's file, so that the next read opens the file that then has the segment's name. */
  async evictFileOf(segment: Segment): Promise<void> {
    const lease = this.kept.get(segment);
    if (lease !== undefined) await this.evict(lease);
  }

  /** Closes the kept files that no read uses. */
  async closeIdle(): Promise<void> {
    const idle = [...this.kept.values()].filter(({ users }) => users === 0);
    await Promise.all(idle.map((lease) => this.evict(lease)));
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all([...this.kept.values()].map((lease) => this.evict(lease)));
  }

  private open(segment: Segment): Lease {
    const opening = this.location.fileSystem.open(this.pathOf(segment), 'read');
    const lease: Lease = { segment, opening, file: null, users: 1, usedAt: this.uses };
    opening.then(
      (file) => {
        lease.file = file;
      },
      // A failed open is not cached, so that the next read tries again.
      () => this.kept.get(segment) === lease && this.kept.delete(segment),
    );
    return lease;
  }

  /** Evicts the least recently used idle file if the cache is full. Returns whether another file fits. */
  private makeRoom(): boolean {
    if (this.kept.size < KEPT_MAX) return true;
    let oldest: Lease | null = null;
    for (const lease of this.kept.values())
      if (lease.users === 0 && (oldest === null || lease.usedAt < oldest.usedAt)) oldest = lease;
    if (oldest !== null) void this.evict(oldest);
    return oldest !== null;
  }

  private evict(lease: Lease): Promise<void> {
    this.kept.delete(lease.segment);
    return closeIfUnused(lease);
  }
}

/** Never rejects, because a failed close loses nothing of a file that was only read. */
async function closeIfUnused({ users, file, opening }: Lease): Promise<void> {
  // An open file is closed synchronously, so that its descriptor is free before the next file is opened.
  if (users === 0) await (file?.close() ?? opening.then((opened) => opened.close())).catch(() => undefined);
}
