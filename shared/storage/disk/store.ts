/**
 * Implements `LogStore` on disk. The class connects the parts of an open store, and delegates most calls to
 * operations/. docs/internals/storage.md describes the store's files and layers. A store has these states:
 *
 *     closed ──open-or-salvage.ts──▶ open ──a write or sync fails──▶ failed ──close──▶ closed
 *                                    │  ▲
 *               damage is found ─────┤  └── patched, or dropped ── open with holes (repair/holes.ts)
 *                                    └──▶ other damage: the node closes the store, and the next open repairs it
 *
 * An open store may also be short of space (io/disk-space.ts), or have an index that has lost postings
 * (indexes/key-index.ts).
 *
 * Invariants:
 * 1. An append or a truncation updates the *appended* view (outline, tail cache, indexes) synchronously. Only
 *    the indexing of a large unit is deferred (indexes/index-backlog.ts). The *durable* view (segments)
 *    follows through the writer's queue. If the disk refuses a group, the appended view is rolled back to the
 *    durable view.
 * 2. The tail cache holds every record that is not durable.
 * 3. base ≤ saved commit index ≤ durable index. Committed records are never truncated, and only committed
 *    records are dropped, patched or erased. A segment is split only to drop committed records, but the split
 *    may move uncommitted records to another file.
 * 4. The runs of the indexes cover all records up to the base. A *gap* is a hole whose records were never
 *    indexed. Postings after the first gap stay in memory, and enter no run (indexes/indexes.ts).
 * 5. An erase record begins a segment, and only the first frame of a segment restarts the running CRC.
 *
 * The following operations change several files, so a crash can leave them half done. Each first writes a
 * *note* file, from which the next open resumes it. The open handles the notes in this order:
 *
 * | Note | Operation | Can coexist with |
 * | --- | --- | --- |
 * | 1 `restore.json` | A restore. Until it has finished, no node opens the folder or resumes anything. | 3, if the restore trims |
 * | 2 `patch.json` | Bytes of a segment are overwritten (segments/patch.ts). | 4, 6, 7 |
 * | 3 `split.json` | A segment is split (segments/split.ts). | 4, 6, 7 |
 * | 4 `salvage.json` | A snapshot replaces the log (repair/salvage.ts). | 2, 3, 5, 6, 7 |
 * | 5 `repair.json` | The end of the log is set aside (repair/plan.ts). If 4 exists too, 5 is newer and wins. | 4, 6, 7 |
 * | 6 `snapshot-indexes` | A snapshot replaces the indexes (repair/adopt-indexes.ts), unless 4 or 5 has outdated it. | 2 to 5, 7 |
 * | 7 `renew` | The store gets a new id, through a repair (5). | 2 to 6 |
 *
 * Before 2, the open completes or discards `<segment>.new`, the copy of a segment with unreadable sectors
 * (segments/rewrite.ts). Notes 2 and 3 never coexist, because a patch and a split both run in the writer's
 * queue and in the queue of drops.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Distribution } from '#process/distribution';
import type { EntryContent } from '#protocol/entry';
import type { HardState } from '#protocol/hard-state';
import type { LogOutline, OutlineFacts } from '#protocol/log/outline';
import { type Damage, NO_DAMAGE } from '#protocol/log/repair';
import type { LogRecord } from '#protocol/record';
import type { StreamPosting } from '#protocol/stream';
import type { StreamRange } from '#protocol/stream-index';
import type { ConsumerNames } from '../consumer-names';
import type {
  Abandonment,
  DropPoint,
  EntryBytes,
  ErasureStatus,
  FinishedErasure,
  FrameBytes,
  LogStore,
  PeerLog,
  ReadLimits,
  ScrubSource,
  Shortage,
  SnapshotPiece,
  SnapshotProgress,
} from '../log-store';
import { seqOfGeneratedId, seqOfNamed } from '../record-kind';
import { closedFault, isTransient, storageFault } from '../storage-fault';
import { checkExtends } from '../store-identity';
import type { StoreFiles } from './format/files';
import { probeDisk } from './format/probe';
import type { Segment } from './format/segment';
import { FilterIndex } from './indexes/filters/filter-index';
import { PartFiles } from './indexes/filters/part-files';
import { isTextOf } from './indexes/text-hash';
import type { DiskSpace } from './io/disk-space';
import type { Gatherer } from './io/gathering/gatherer';
import type { StoreLock } from './io/lock/lock';
import type { SyncCount } from './io/sync-count';
import { Appending } from './operations/appending';
import { StoreChanges } from './operations/changes';
import { Dropping } from './operations/dropping';
import { Erasing } from './operations/erasing';
import { groupTargetOf } from './operations/group-target';
import { Repairing } from './operations/repairing';
import { Snapshotting } from './operations/snapshotting';
import { StoreReads } from './operations/store-reads';
import { Holes } from './repair/holes';
import type { DamagedRange } from './segments/damaged-ranges';
import { TailCache } from './segments/reading/tail-cache';
import { GroupWriter } from './segments/writer';
import { Snapshots } from './snapshots/snapshots';
import type { StoreParts } from './store-parts';

export interface DiskLogStoreParts extends StoreParts {
  readonly syncs: SyncCount;
  /** The node has the permission to bootstrap a log, and the store holds no log. */
  readonly mayBootstrap: boolean;
  /** A copy of the outline, which the store's owner keeps up to date. */
  readonly opened: LogOutline;
  /**
   * The last record's place in its atomic append at the open, or undefined if the record belongs to none or
   * was dropped.
   */
  readonly openedPart: LogRecord['part'];
  /** The reader of many small file ranges, such as index blocks. It uses a thread of its own. */
  readonly gatherer: Gatherer;
  readonly onDamage: (error: unknown) => void;
  /**
   * The findings of the open: the holes in the log, the count of control records in controls.json, and the
   * index of the newest finished erase record.
   */
  readonly found: {
    readonly holes: readonly DamagedRange[];
    readonly controlCount: number;
    readonly erasedIndex: number;
  };
  /** Returns whether the log has another node, which could supply a copy of damaged data. */
  readonly hasPeers: () => boolean;
  /** The time for which reads wait for the repair of a hole. */
  readonly repairWaitMs: number;
  readonly cacheBytes: number;
  /** The size of a piece of a snapshot. Only tests set it. */
  readonly pieceBytes: number | undefined;
  /** The bytes that one step of a segment split copies. Only tests set it. */
  readonly splitBytes: number | undefined;
  /** The number of records in a window of an erasure. Only tests set it. */
  readonly windowRecords: number | undefined;
  readonly space: DiskSpace;
  /** The folder's lock. The store checks it before each write, and releases it at the very end of `close`. */
  readonly lock: Pick<StoreLock, 'check' | 'release'>;
}

/**
 * The `LogStore` of kind `disk`, which `openDiskLogStore` creates. The interface documents the methods and
 * their errors.
 */
export class DiskLogStore implements LogStore {
  readonly kind = 'disk';
  readonly storeId: string;
  readonly opened: LogOutline;
  readonly consumers: ConsumerNames;
  readonly filters: FilterIndex;
  mayBootstrap: boolean;
  scrubbedAt: number | null = null;
  scrubSource?: ScrubSource;
  rewriteCount = 0;

  private readonly outline: LogOutline;
  private readonly writer: GroupWriter;
  private readonly holes: Holes;
  private readonly snapshots: Snapshots;
  private readonly changes: StoreChanges;
  private readonly appending: Appending;
  private readonly reads: StoreReads;
  private readonly dropping: Dropping;
  private readonly snapshotting: Snapshotting;
  private readonly repairing: Repairing;
  private readonly erasing: Erasing;
  private readonly ending = new AbortController();
  /** Aborts when `close` is called. */
  readonly closed = this.ending.signal;
  private closing: Promise<void> | null = null;
  /** True once `close` has finished all earlier changes. Lookups keep working until then. */
  private isClosed = false;

  constructor(private readonly parts: DiskLogStoreParts) {
    this.storeId = parts.files.storeId;
    this.opened = parts.opened;
    this.mayBootstrap = parts.mayBootstrap;
    this.outline = parts.outline;
    this.consumers = parts.indexes.consumers;
    // Searching the log for consumer names is work that a checkpoint spares the next start. So the bytes that
    // the search reads count towards the next checkpoint, like appended bytes.
    this.consumers.onSearched = (bytes) => parts.checkpoints.note(bytes);
    const cache = new TailCache(parts.cacheBytes, parts.outline.lastIndex);
    const isClosing = (): boolean => this.closing !== null;
    const invalidateReads = (): void => this.reads.invalidate();
    const checksumAt = (index: number): Promise<number> => this.checksumAt(index);
    const holes = new Holes({ ...parts, invalidateReads, onFound: () => this.repairing.repair() });
    const writer = new GroupWriter(groupTargetOf(parts, holes), {
      onDurable: () => this.appending.becomeDurable(),
      onRefused: (index) => this.appending.takeBack(index),
    });
    const changes = new StoreChanges({ ...parts, writer, isClosing });
    this.holes = holes;
    this.writer = writer;
    this.changes = changes;
    const filters = new FilterIndex({
      store: this,
      outline: parts.outline,
      stableIndex: () => writer.stableIndex,
      files: new PartFiles(parts.location, parts.lock),
      space: parts.space,
      onUnusable: (what) => parts.report('store.repaired', { what }),
    });
    this.filters = filters;
    this.appending = new Appending({ ...parts, writer, cache, filters, invalidateReads }, changes);
    const { flushableIndex } = this.appending;
    this.reads = new StoreReads({ ...parts, holes, cache, checkOpen: () => changes.checkOpen() });
    this.snapshots = new Snapshots({ ...parts, flushableIndex, checksumAt, isClosing });
    this.dropping = new Dropping({
      ...parts,
      holes,
      filters,
      flushableIndex,
      makeCheckpoint: () => this.appending.makeCheckpoint(),
      changeSmallFiles: (fails, change) => changes.changeSmallFiles(fails, change),
      runBetweenGroups: changes.runBetweenGroups,
      invalidateReads,
    });
    const { snapshots, dropping } = this;
    const isErasing = (): boolean => this.erasing.isErasing;
    const read: LogStore['read'] = (from, limits) => this.read(from, limits);
    this.snapshotting = new Snapshotting({ ...parts, snapshots, dropping, checksumAt, isErasing }, changes);
    this.repairing = new Repairing(
      {
        ...parts,
        holes,
        dropping,
        cache,
        controlCount: parts.found.controlCount,
        flushableIndex,
        read,
        isErasing,
        isErasurePending: () => this.erasure.isPending,
        renew: (abandonment) => this.renew(abandonment),
      },
      changes,
    );
    this.erasing = new Erasing(
      {
        ...parts,
        ...{ holes, filters, snapshots, flushableIndex, read, closed: this.closed },
        readAt: (indexes, maxBytes) => this.readAt(indexes, maxBytes),
        exclusively: (work) => dropping.exclusively(work),
        replaceCheckpoint: () => dropping.replaceCheckpoint(),
        writeHeader: this.repairing.writeHeader,
        onRewritten: (index) => {
          cache.evict(index, 0);
          invalidateReads();
          this.rewriteCount += 1;
        },
      },
      changes,
      parts.found.erasedIndex,
    );
    holes.add(parts.found.holes);
  }

  get openedPart(): LogRecord['part'] {
    return this.parts.openedPart;
  }

  /** The fault that stopped all writes, or null while the store works. */
  get failure(): Error | null {
    return this.writer.failure;
  }

  get hardState(): HardState {
    return this.parts.files.hardState;
  }

  get shortage(): Shortage | null {
    return this.parts.space.shortage;
  }

  get losses(): readonly string[] {
    return [...this.holes.losses, ...this.dropping.losses, ...this.parts.indexes.losses, ...this.parts.setAside.losses];
  }

  /** Whether a repair has set aside records that this store has not regained. */
  get hasSetAsideLoss(): boolean {
    return this.parts.setAside.losses.length > 0;
  }

  get damage(): Damage {
    const holes = this.holes.all;
    // Only another node's snapshot can restore the lost postings, so they count as damage only if there is
    // another node.
    const lacksIndex = this.parts.indexes.isLossy && this.parts.hasPeers();
    return holes.length === 0 && !lacksIndex ? NO_DAMAGE : { holes, lacksIndex };
  }

  get erasure(): ErasureStatus {
    return this.erasing.status;
  }

  get durableIndex(): number {
    return this.parts.log.lastIndex;
  }

  get baseIndex(): number {
    return this.parts.log.base.index;
  }

  get dropPoints(): readonly DropPoint[] {
    return this.parts.log.dropPoints;
  }

  get checksum(): number {
    return this.parts.log.running;
  }

  get bytes(): number {
    return this.parts.log.bytes;
  }

  get syncs(): Distribution {
    return this.parts.log.syncs;
  }

  get readCount(): number {
    return this.parts.openSegments.readCount;
  }

  get syncCount(): number {
    // Callers consider the store stuck if this count stops rising. A large unit is indexed in many slices, so
    // each slice counts as progress too.
    return this.parts.syncs.count + this.appending.backlog.sliceCount;
  }

  /** The outline of all appended records, as plain data. */
  get facts(): OutlineFacts {
    return this.outline.factsUpTo(this.outline.lastIndex);
  }

  async probe(bytes: number): Promise<void> {
    this.changes.checkWritable();
    await probeDisk(this.parts.location, bytes).catch((cause: unknown) => {
      throw storageFault('the disk could not be timed', cause);
    });
  }

  append(records: readonly LogRecord[], mayUseReserve = false, onWritten?: () => void): Promise<void> {
    return this.appending.append(records, mayUseReserve, onWritten);
  }

  async saveHardState(hardState: HardState): Promise<void> {
    const check = () => checkExtends(this.hardState.identity, hardState.identity);
    // A save that only commits further entries can wait for free space, so it must not spend the ballast.
    const isEssential = () => !differsInEntriesOnly(this.hardState, hardState, this.outline);
    const save = async (files: StoreFiles): Promise<void> => {
      await files.save(hardState, this.outline.controlCountAt(hardState.commit));
      // The new commit index may cover further control records and trims. The *safeguards* save copies of
      // those records, and the postings of trimmed entries, in case the log is damaged later.
      this.repairing.safeguards.update();
    };
    return this.changes.changeSmallFiles('the hard state could not be made durable', save, { check, isEssential });
  }

  renew(abandonment?: Abandonment): Promise<void> {
    return this.changes.changeSmallFiles('the request for a new store could not be made durable', (files) =>
      files.askRenewal(abandonment),
    );
  }

  patch(records: readonly LogRecord[], prevChecksum?: number): Promise<void> {
    return this.repairing.patch(records, prevChecksum);
  }

  reread(): Promise<void> {
    return this.repairing.reread();
  }

  /**
   * Rewrites the damaged headers of these segments. After a transient fault, a header is left to the next
   * scrub.
   */
  repairHeaders(segments: readonly Segment[]): Promise<void> {
    return this.repairing.repairHeaders(segments);
  }

  /** Resolves when this node has done what it can on its own for the holes found so far. Never rejects. */
  repaired(): Promise<void> {
    return this.repairing.repaired();
  }

  async consumePermission(): Promise<void> {
    await this.changes.changeSmallFiles('the permission to bootstrap a log could not be removed', (files) =>
      files.removePermission(),
    );
    this.mayBootstrap = false;
  }

  truncateAfter(index: number): Promise<void> {
    return this.appending.truncateAfter(index);
  }

  async dropUpTo(index: number, isExact = false): Promise<void> {
    this.changes.checkWritable();
    const { commit } = this.hardState;
    if (index > commit)
      throw new Error(`record ${index} is to be dropped, and only ${commit} are known to be committed`);
    const what = 'the beginning of the log could not be removed';
    const drop = () => this.changes.orFault(what, () => this.dropping.dropUpTo(index, isExact));
    // On a full disk, a drop normally frees one part of the ballast for each retry. An *exact* drop, which
    // may have to split a segment, frees the whole ballast at once if it has records to remove.
    await this.parts.space.spend(drop, isExact && index > this.baseIndex);
  }

  /** Tries to drop all records up to `index`, and ignores a transient fault. */
  async tryDrop(index: number): Promise<void> {
    await this.dropUpTo(index, true).catch((error: unknown) => {
      if (!isTransient(error)) throw error;
      // The caller does not retry, so the drop must not be reported as blocked in `losses`.
      this.dropping.blocked = null;
    });
  }

  erase(): Promise<readonly FinishedErasure[]> {
    return this.erasing.erase();
  }

  async pruneSetAside(peer: PeerLog | null): Promise<void> {
    this.changes.checkOpen();
    this.parts.lock.check();
    const needsSpace = this.shortage !== null || this.changes.wasRefusedSpace;
    this.changes.wasRefusedSpace = false;
    const prune = () => this.changes.reporting(this.parts.setAside.prune(needsSpace, peer, this.holes.areIn));
    await this.changes.orFault('a set-aside folder could not be removed', prune);
    await this.changes.orFault('a snapshot could not be removed', () => this.snapshots.removeUnused());
  }

  indexKeeping(bytes: number): number {
    return this.parts.log.indexKeeping(bytes);
  }

  read(from: number, limits: ReadLimits): Promise<readonly LogRecord[]> {
    return this.reads.read(from, limits);
  }

  readAt(indexes: readonly number[], maxBytes: number): Promise<readonly LogRecord[]> {
    return this.reads.readAt(indexes, maxBytes);
  }

  readEntriesAt(indexes: readonly number[], maxBytes: number, separator: number): Promise<EntryBytes> {
    return this.reads.readEntriesAt(indexes, maxBytes, separator);
  }

  readEntries(from: number, limits: ReadLimits, separator: number): Promise<EntryBytes> {
    return this.reads.readEntries(from, limits, separator);
  }

  readSlice(index: number, offset: number, length: number): Promise<Buffer | null> {
    return this.reads.readSlice(index, offset, length);
  }

  readFrames(from: number, limits: ReadLimits): Promise<FrameBytes> {
    return this.reads.readFrames(from, limits);
  }

  readSnapshot(baseIndex: number, offset: number): Promise<SnapshotPiece | null> {
    return this.snapshotting.readSnapshot(baseIndex, offset);
  }

  takeSnapshot(piece: SnapshotPiece): Promise<SnapshotProgress> {
    return this.snapshotting.takeSnapshot(piece);
  }

  installSnapshot(): Promise<void> {
    return this.snapshotting.installSnapshot();
  }

  installIndexes(): Promise<boolean> {
    return this.snapshotting.installIndexes();
  }

  async checksumAt(index: number): Promise<number> {
    this.changes.checkOpen();
    if (index === this.durableIndex) return this.checksum;
    if (index === 0) return 0;
    return this.changes.reporting(this.reads.runningAt(index));
  }

  /**
   * Scrubs the store once. `pause` is awaited after each chunk, with the chunk's size. Resolves with false if
   * the store closes or fails before the end. Rejects with a `StorageError`: `damaged` for corruption that
   * the next open repairs, `full` if no file descriptor is free, or `failed`.
   */
  async verify(pause: (bytes: number) => Promise<void>): Promise<boolean> {
    const source = await this.repairing.scrub(pause);
    if (source === null) return false;
    this.scrubSource = source;
    await this.repaired();
    this.scrubbedAt = Date.now();
    return true;
  }

  seqOfId(id: string): number | null {
    if (this.isClosed) throw closedFault();
    const seq = seqOfGeneratedId(this.outline, id);
    if (seq !== null) return seq;
    const found = this.parts.indexes.findId(id);
    // The index may still hold an id that a committed trim has expired. `seqOfNamed` returns null for such an
    // id.
    return found === null ? null : seqOfNamed(this.outline, found.index, this.hardState.commit);
  }

  streamAt(stream: string, upToIndex: number): StreamPosting | null {
    if (this.isClosed) throw closedFault();
    return this.parts.indexes.streamAt(stream, upToIndex);
  }

  positionAt(stream: string, upToIndex: number): number | null {
    if (this.isClosed) throw closedFault();
    return this.parts.indexes.positionAt(stream, upToIndex);
  }

  streamPostings(stream: string, range: StreamRange): StreamPosting[] {
    if (this.isClosed) throw closedFault();
    return this.parts.indexes.streamPostings(stream, range);
  }

  lookUp<T>(find: () => T): Promise<T> {
    return this.parts.indexes.blocks.lookUp(find);
  }

  prefetch(entries: Parameters<LogStore['prefetch']>[0]): Promise<void> | null {
    return this.closing === null ? this.parts.indexes.prefetch(entries) : null;
  }

  hadText(id: string, content: EntryContent): boolean | null {
    if (this.isClosed) throw closedFault();
    // The hash of the content is the value of the id's posting. A generated id names its own seq, and is not
    // looked up in the index.
    if (seqOfGeneratedId(this.outline, id) !== null) return null;
    const found = this.parts.indexes.findId(id);
    return found === null ? null : isTextOf(found.value, content);
  }

  settled(): Promise<void> {
    return this.parts.indexes.settled();
  }

  close(): Promise<void> {
    this.closing ??= this.closeAll();
    this.ending.abort();
    return this.closing;
  }

  private async closeAll(): Promise<void> {
    await this.erasing.settled();
    await this.dropping.settled();
    await this.filters.close();
    await this.parts.setAside.settled();
    await this.writer.drain();
    await this.changes.settled();
    await this.repairing.safeguards.settled();
    this.isClosed = true;
    await this.parts.space.close();
    if (this.writer.failure === null) await this.parts.checkpoints.saveLast(() => this.appending.makeCheckpoint());
    try {
      await this.parts.gatherer.close();
      await this.parts.indexes.close();
      await this.parts.log.close();
    } finally {
      await this.parts.lock.release();
    }
  }
}

/**
 * Returns whether `next` differs from `saved` only in its commit index, and commits no further control
 * record.
 */
function differsInEntriesOnly(saved: HardState, next: HardState, outline: LogOutline): boolean {
  const withControlCount = ({ commit, ...rest }: HardState) => ({ ...rest, controls: commit - outline.seqAt(commit) });
  return isDeepStrictEqual(withControlCount(saved), withControlCount(next));
}
