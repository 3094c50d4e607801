/**
 * Keeps the most recently read segment files open, so that a read needs no `open`. A file is closed
 * only when no read uses it, so neither a rotation nor a truncation closes one under a read.
 */
import { join } from 'node:path';
import type { Segment } from '#storage/disk/format/segment';
import type { FileSystem, OpenFile } from '#storage/disk/io/file-system';
import { storageFault } from '#storage/storage-fault';

/** Of the descriptors that the HTTP server leaves to the process. They reach 2 GiB of log. */
const KEPT_MAX = 32;

/** A segment's file, open for reading until every user has released it. */
export interface Lease {
  readonly segment: Segment;
  /** Rejects with the system error. */
  readonly opening: Promise<OpenFile>;
  /** Null until `opening` has resolved. */
  file: OpenFile | null;
  users: number;
  usedAt: number;
}

export class OpenSegments {
  /** Counts the completed reads of records. A caller that reads through a lease adds its own. */
  readCount = 0;
  private readonly kept = new Map<Segment, Lease>();
  /** A kept descriptor would hold their disk space, and the bytes of purged entries. */
  private readonly removed = new WeakSet<Segment>();
  private uses = 0;
  private isClosed = false;

  constructor(private readonly location: { readonly fileSystem: FileSystem; readonly directory: string }) {}

  pathOf({ name }: Segment): string {
    return join(this.location.directory, name);
  }

  /** Rejects with a `StorageError`. */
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

  /** A kept file, or else one with a descriptor of its own. A read takes at most one of these. */
  lease(segment: Segment): Lease {
    return this.leaseKept(segment) ?? this.open(segment);
  }

  /** Null while all kept files are in use. */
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
    await this.reopen(segment);
  }

  /** The next read opens the file by its name. */
  async reopen(segment: Segment): Promise<void> {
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
      // The next read tries again.
      () => this.kept.get(segment) === lease && this.kept.delete(segment),
    );
    return lease;
  }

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

/** Never rejects: a file that was only read loses nothing if it fails to close. */
async function closeIfUnused({ users, file, opening }: Lease): Promise<void> {
  // Within the call if possible, so that the descriptor is free before the next file is opened.
  if (users === 0) await (file?.close() ?? opening.then((opened) => opened.close())).catch(() => undefined);
}
