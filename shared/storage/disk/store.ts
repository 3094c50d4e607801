/**
 * Implements the log store on disk. docs/internals/storage.md lists its files.
 *
 *     closed ──open-or-salvage.ts──▶ open ──a write or sync fails──▶ failed ──close──▶ closed
 *                                    │  ▲
 *               damage is found ─────┤  └── patched, or dropped ── open with holes (repair/holes.ts)
 *                                    └──▶ if it is no hole: the node closes the store, and the open repairs it
 *
 * An open store may also be short of room (io/room.ts), or have a lossy index (indexes/place-index.ts).
 *
 * Invariants:
 * 1. The *appended* view (outline, tail cache, indexes) changes within the call, except for the indexes
 *    of a large unit (indexes/index-backlog.ts). The *durable* view (segments) follows through the writer's
 *    queue. When the disk refuses a group, the appended view goes back to the durable one.
 * 2. The cache holds every record that is not durable.
 * 3. base ≤ saved commit index ≤ durable index. Nothing up to the commit index is ever truncated, and
 *    only such records are dropped, moved by a split, or patched.
 * 4. The runs reach the base, and hold no place from the first gap on (indexes/indexes.ts).
 *
 * These operations span several files. Each leaves a note, from which the next open resumes it, in this order:
 *
 * | Note | Operation | Can be there beside |
 * | --- | --- | --- |
 * | 1 `restore.json` | A restore. No node opens the folder, and nothing is resumed. | 3, if the restore trims |
 * | 2 `patch.json` | Bytes of a segment are overwritten (segments/patch.ts). | 4, 6, 7 |
 * | 3 `split.json` | A segment is split (segments/split.ts). | 4, 6, 7 |
 * | 4 `salvage.json` | A snapshot replaces the log (repair/salvage.ts). | 2, 3, 5, 6, 7 |
 * | 5 `repair.json` | The end of the log is set aside (repair/plan.ts). It wins over 4, which it follows. | 4, 6, 7 |
 * | 6 `snapshot-indexes` | A snapshot replaces the indexes (repair/adopt-indexes.ts); discarded if 4 or 5 has outdated it. | 2 to 5, 7 |
 * | 7 `renew` | The store gets a new id, by 5. | 2 to 6 |
 *
 * Before 2, the open completes the copy `<segment>.new` of an unreadable segment (segments/rewrite.ts).
 * A patch and a split exclude each other, because both take a turn of the writer and of the drops.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Distribution } from '#process/distribution';
import type { EntryContent } from '#protocol/entry';
import type { LogOutline, OutlineFacts } from '#protocol/log/outline';
import { type Damage, NO_DAMAGE } from '#protocol/log/repair';
import type { Promised } from '#protocol/promised';
import type { LogRecord } from '#protocol/record';
import type { StreamPlace } from '#protocol/stream';
import type { StreamRange } from '#protocol/stream-index';
import type { ConsumerNames } from '../consumer-names';
import {
  type Abandonment,
  type DropPoint,
  type EntryBytes,
  type FrameBytes,
  type LogStore,
  ONE_RECORD,
  type PeerLog,
  type ReadLimits,
  type ScrubSource,
  type Shortage,
  type SnapshotPiece,
  type SnapshotProgress,
  TrimmedError,
} from '../log-store';
import { seqOfGeneratedId, seqOfNamed, takeRecords } from '../record-kind';
import {
  closedFault,
  damagedFault,
  fatalFault,
  isDamage,
  isOutOfSpace,
  isPassing,
  repairingFault,
  storageFault,
} from '../storage-fault';
import { checkExtends } from '../store-identity';
import { STREAMS_FORMAT, type StoreFiles, TRIMMED_FORMAT } from './format/files';
import { probeDisk } from './format/probe';
import { SEGMENT_HEADER_BYTES, type Segment } from './format/segment';
import { type Checkpoint, outlineToSave } from './indexes/checkpoint';
import { IndexBacklog } from './indexes/index-backlog';
import { messageHashOf } from './indexes/text-hash';
import { onUnreadable, Unreadable } from './io/bad-sectors';
import type { Gatherer } from './io/gathering/gatherer';
import type { StoreLock } from './io/lock/lock';
import type { Room } from './io/room';
import type { SyncCount } from './io/sync-count';
import { Dropping } from './operations/dropping';
import { StoreReads } from './operations/store-reads';
import { ADOPTED } from './repair/adopt-indexes';
import { Filling } from './repair/filling';
import { Holes } from './repair/holes';
import { Safeguards } from './repair/safeguards';
import { beginInstallation } from './repair/salvage';
import { Scrub } from './repair/scrub';
import { patchSegment } from './segments/patch';
import { TailCache } from './segments/reading/tail-cache';
import type { Stretch } from './segments/stretches';
import { type GroupTarget, GroupWriter } from './segments/writer';
import { checkRoomToUnpack } from './snapshots/snapshot';
import { Snapshots } from './snapshots/snapshots';
import type { StoreParts } from './store-parts';

export interface DiskLogStoreParts extends StoreParts {
  readonly syncs: SyncCount;
  /** The node has the permission to begin a log, and the store holds no log. */
  readonly mayBegin: boolean;
  /** A copy of the outline, for the store's owner. */
  readonly opened: LogOutline;
  readonly openedPart: LogRecord['part'];
  readonly gatherer: Gatherer;
  readonly onDamage: (error: unknown) => void;
  /** By the open: the holes, and the count of controls.json. */
  readonly found: { readonly holes: readonly Stretch[]; readonly controlCount: number };
  /** Whether the log has another node. */
  readonly hasPeers: () => boolean;
  readonly repairWaitMs: number;
  readonly cacheBytes: number;
  readonly pieceBytes: number | undefined;
  readonly splitBytes: number | undefined;
  readonly room: Room;
  /** Checked before each write; released last. */
  readonly lock: Pick<StoreLock, 'check' | 'release'>;
}

/** The `LogStore` of kind `disk`; made by `openDiskLogStore`. Errors as the port says. */
export class DiskLogStore implements LogStore {
  readonly kind = 'disk';
  readonly storeId: string;
  readonly opened: LogOutline;
  readonly consumers: ConsumerNames;
  mayBegin: boolean;
  scrubbedAt: number | null = null;
  scrubSource?: ScrubSource;

  private readonly outline: LogOutline;
  private readonly cache: TailCache;
  private readonly backlog: IndexBacklog;
  private readonly writer: GroupWriter;
  private readonly reads: StoreReads;
  private readonly snapshots: Snapshots;
  private readonly dropping: Dropping;
  private readonly holes: Holes;
  private readonly filling: Filling;
  private readonly safeguards: Safeguards;
  /** The last write of a small file; they are written one after the other. */
  private keeping: Promise<void> = Promise.resolve();
  private readonly ending = new AbortController();
  /** Aborts when `close` is called. */
  readonly closed = this.ending.signal;
  private closing: Promise<void> | null = null;
  /** Everything that was asked for before `close` is done. */
  private isClosed = false;
  /** A snapshot or a drop has found the disk full since the last `tendSetAside`. */
  private wasRefusedRoom = false;

  constructor(private readonly parts: DiskLogStoreParts) {
    this.storeId = parts.files.storeId;
    this.opened = parts.opened;
    this.mayBegin = parts.mayBegin;
    this.outline = parts.outline;
    this.consumers = parts.indexes.consumers;
    // A checkpoint saves the next start that reading, as it does for appended bytes.
    this.consumers.onSearched = (bytes) => parts.checkpoints.note(bytes);
    this.cache = new TailCache(parts.cacheBytes, parts.outline.lastIndex);
    this.backlog = new IndexBacklog(parts.indexes);
    const { flushableIndex } = this;
    const invalidateReads = (): void => this.reads.invalidate();
    const checksumAt = (index: number): Promise<number> => this.checksumAt(index);
    const holes = new Holes({ ...parts, invalidateReads, onFound: () => this.mend() });
    this.holes = holes;
    this.filling = new Filling({
      ...parts,
      holes,
      cache: this.cache,
      recordAt: async (to) => (await this.read(to, { ...ONE_RECORD, to }).catch(() => []))[0],
      patch: this.patchSegment,
      abandon: (lost) => this.renew(lost).then(() => Promise.reject(damagedFault(lost.damage))),
      rollAfter: (index) => this.inTurn(() => parts.log.rollAfter(index)),
    });
    const fail = (error: unknown): void => this.failBeside('a derived file could not be written', error);
    const damagedIndex = (): number => holes.open.at(-1)?.after.index ?? 0;
    this.safeguards = new Safeguards({ ...parts, flushableIndex, damagedIndex, fail }, parts.found.controlCount);
    this.reads = new StoreReads({
      ...parts,
      holes,
      cache: this.cache,
      checkOpen: () => {
        if (this.closing !== null) throw closedFault();
      },
    });
    this.snapshots = new Snapshots({ ...parts, flushableIndex, checksumAt, isClosing: () => this.closing !== null });
    this.writer = new GroupWriter(groupTargetOf(parts, holes), {
      onDurable: () => this.becomeDurable(),
      onRefused: (index) => this.takeBack(index),
    });
    this.dropping = new Dropping({
      ...parts,
      holes,
      flushableIndex,
      makeCheckpoint: () => this.makeCheckpoint(),
      keep: (fails, change) => this.keep(fails, change),
      inTurn: this.inTurn,
      invalidateReads,
    });
    holes.add(parts.found.holes);
  }

  get openedPart(): LogRecord['part'] {
    return this.parts.openedPart;
  }

  /** The fault that stopped all writes; null while the store works. */
  get failure(): Error | null {
    return this.writer.failure;
  }

  get promised(): Promised {
    return this.parts.files.promised;
  }

  get shortage(): Shortage | null {
    return this.parts.room.shortage;
  }

  get losses(): readonly string[] {
    return [...this.holes.losses, ...this.dropping.losses, ...this.parts.indexes.losses, ...this.parts.setAside.losses];
  }

  /** A repair has set aside records that this store does not hold again. */
  get hasSetAsideLoss(): boolean {
    return this.parts.setAside.losses.length > 0;
  }

  get damage(): Damage {
    const holes = this.holes.all;
    const lacksIndex = this.parts.indexes.isLossy && this.parts.hasPeers();
    return holes.length === 0 && !lacksIndex ? NO_DAMAGE : { holes, lacksIndex };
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

  get syncCount(): number {
    return this.parts.syncs.count + this.backlog.sliceCount;
  }

  /** Of all that was appended. */
  get facts(): OutlineFacts {
    return this.outline.factsUpTo(this.outline.lastIndex);
  }

  async probe(bytes: number): Promise<void> {
    this.checkWritable();
    await probeDisk(this.parts.place, bytes).catch((cause: unknown) => {
      throw storageFault('the disk could not be timed', cause);
    });
  }

  async append(records: readonly LogRecord[], mayUseReserve = false): Promise<void> {
    this.checkWritable();
    const kinds = takeRecords(this.outline, records);
    this.cache.add(records);
    const indexed = this.backlog.add(records, kinds);
    const formatted = this.prepareFor(records);
    const prepared = [indexed, formatted].filter((work) => work !== null);
    return this.writer.append(records, kinds, { prepared, mayUseReserve });
  }

  async savePromise(promised: Promised): Promise<void> {
    const check = () => checkExtends(this.promised.identity, promised.identity);
    const isEssential = () => !differsInEntriesOnly(this.promised, promised, this.outline);
    const save = async (files: StoreFiles): Promise<void> => {
      await files.save(promised, this.outline.controlCountAt(promised.commit));
      this.safeguards.update();
    };
    return this.keep('the hard state could not be made durable', save, { check, isEssential });
  }

  renew(abandonment?: Abandonment): Promise<void> {
    return this.keep('the request for a new store could not be made durable', (files) => files.askRenewal(abandonment));
  }

  async patch(records: readonly LogRecord[], prevChecksum?: number): Promise<void> {
    this.checkWritable();
    await this.orFault('damaged records could not be replaced', () =>
      this.dropping.between(() => this.filling.take(records, prevChecksum)),
    );
  }

  async reread(): Promise<void> {
    this.checkWritable();
    await this.orFault('a hole could not be filled', () => this.dropping.between(() => this.filling.mend()));
  }

  /** No open needs the headers, so after a fault that passes they are left to the next scrub. */
  readonly repairHeaders = async (segments: readonly Segment[]): Promise<void> => {
    const { openSegments, report } = this.parts;
    for (const segment of segments) {
      try {
        await this.dropping.between(() => this.patchSegment(segment, 0, segment.headerFor(this.storeId)));
        report('store.repaired', { what: `the header of ${openSegments.pathOf(segment)}` });
      } catch (error) {
        if (!isPassing(error)) throw error;
      }
    }
  };

  /** Resolves when this node has done what it can for the holes that were found so far. Never rejects. */
  async mended(): Promise<void> {
    await this.dropping.settled();
    await this.safeguards.settled();
  }

  async consumePermission(): Promise<void> {
    await this.keep('the permission to bootstrap a log could not be removed', (files) => files.removePermission());
    this.mayBegin = false;
  }

  async truncateAfter(index: number): Promise<void> {
    this.checkWritable();
    if (index < this.outline.lastIndex) this.takeBack(index);
    return this.writer.truncateAfter(index);
  }

  async dropUpTo(index: number, isExact = false): Promise<void> {
    this.checkWritable();
    const { commit } = this.promised;
    if (index > commit)
      throw new Error(`record ${index} is to be dropped, and only ${commit} are known to be committed`);
    const what = 'the beginning of the log could not be removed';
    const drop = () => this.orFault(what, () => this.dropping.dropUpTo(index, isExact));
    // The ballast is for drops that free something.
    await this.parts.room.spend(drop, isExact && index > this.baseIndex);
  }

  /** An exact drop that is not repeated after a fault that passes. */
  async tryDrop(index: number): Promise<void> {
    await this.dropUpTo(index, true).catch((error: unknown) => {
      if (!isPassing(error)) throw error;
      this.dropping.blocked = null;
    });
  }

  async tendSetAside(peer: PeerLog | null): Promise<void> {
    if (this.closing !== null) throw closedFault();
    this.parts.lock.check();
    const needsRoom = this.shortage !== null || this.wasRefusedRoom;
    this.wasRefusedRoom = false;
    const tend = () => this.reporting(this.parts.setAside.tend(needsRoom, peer, this.holes.areIn));
    await this.orFault('a set-aside folder could not be removed', tend);
    await this.orFault('a snapshot could not be removed', () => this.snapshots.removeUnused());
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

  readFrames(from: number, limits: ReadLimits): Promise<FrameBytes> {
    return this.reads.readFrames(from, limits);
  }

  async readSnapshot(baseIndex: number, offset: number): Promise<SnapshotPiece | null> {
    if (this.closing !== null) throw closedFault();
    const reading = this.snapshots.read(baseIndex, offset).catch((error: unknown) => {
      if (error instanceof TrimmedError) return null;
      throw this.closing === null ? storageFault('the snapshot could not be read', error) : closedFault();
    });
    return this.reporting(reading);
  }

  async takeSnapshot(piece: SnapshotPiece): Promise<SnapshotProgress> {
    this.checkWritable();
    if (piece.offset === 0) this.parts.room.take(piece.size, true);
    return this.orFault('the snapshot could not be stored', () => this.snapshots.take(piece));
  }

  async installSnapshot(): Promise<void> {
    const { place, setAside } = this.parts;
    // Only a running node can tell what it may delete of them, so it has to wait for the room.
    if (!setAside.isEmpty)
      await this.orFault('the snapshot cannot be unpacked', () => checkRoomToUnpack(place, this.bytes));
    return this.keep('the snapshot could not be installed', () => beginInstallation(place, Date.now()));
  }

  async installIndexes(): Promise<boolean> {
    this.checkWritable();
    const what = 'the indexes could not be replaced';
    const install = async (): Promise<boolean> => {
      const base = await this.snapshots.takenBase();
      const index = base?.outline.lastIndex ?? -1;
      if (index < this.baseIndex || index > this.promised.commit) return false;
      if ((await this.checksumAt(index)) !== base?.running) return false;
      await this.dropping.split(index);
      await this.keep(what, async (files) => {
        await files.raiseFormat(TRIMMED_FORMAT);
        await this.snapshots.keepAs(ADOPTED);
      });
      return true;
    };
    return this.orFault(what, () => this.dropping.between(install));
  }

  async checksumAt(index: number): Promise<number> {
    if (this.closing !== null) throw closedFault();
    if (index === this.durableIndex) return this.checksum;
    if (index === 0) return 0;
    return this.reporting(this.reads.runningAt(index));
  }

  /**
   * Scrubs the store once. `pause` is awaited after each chunk, with its bytes. Resolves with false when the
   * store closes or fails before the end. Rejects with a `StorageError`: `damaged`, which the next open repairs;
   * `failed`, or `full` when no descriptor is free.
   */
  async verify(pause: (bytes: number) => Promise<void>): Promise<boolean> {
    if (this.closing !== null) return false;
    const pace = async (bytes: number): Promise<boolean> => {
      await pause(bytes);
      return this.closing === null;
    };
    const { holes, dropping, safeguards, keepIfRoom: keep, inTurn, repairHeaders } = this;
    this.mend();
    try {
      const parts = { ...this.parts, holes, dropping, safeguards, keep, inTurn, repairHeaders };
      const source = await new Scrub(parts, pace).run();
      if (source === null) return false;
      this.scrubSource = source;
    } catch (cause) {
      if (this.closing === null && this.failure === null) throw storageFault('the store could not be scrubbed', cause);
      return false;
    }
    await this.mended();
    this.scrubbedAt = Date.now();
    return true;
  }

  seqOfId(id: string): number | null {
    if (this.isClosed) throw closedFault();
    const seq = seqOfGeneratedId(this.outline, id);
    if (seq !== null) return seq;
    const found = this.parts.indexes.findId(id);
    return found === null ? null : seqOfNamed(this.outline, found.index, this.promised.commit);
  }

  streamAt(stream: string, upToIndex: number): StreamPlace | null {
    if (this.isClosed) throw closedFault();
    return this.parts.indexes.streamAt(stream, upToIndex);
  }

  positionAt(stream: string, upToIndex: number): number | null {
    if (this.isClosed) throw closedFault();
    return this.parts.indexes.positionAt(stream, upToIndex);
  }

  streamPlaces(stream: string, range: StreamRange): StreamPlace[] {
    if (this.isClosed) throw closedFault();
    return this.parts.indexes.streamPlaces(stream, range);
  }

  lookUp<T>(find: () => T): Promise<T> {
    return this.parts.indexes.blocks.lookUp(find);
  }

  prefetch(entries: Parameters<LogStore['prefetch']>[0]): Promise<void> | null {
    return this.closing === null ? this.parts.indexes.prefetch(entries) : null;
  }

  hadText(id: string, content: EntryContent): boolean | null {
    if (this.isClosed) throw closedFault();
    if (seqOfGeneratedId(this.outline, id) !== null) return null;
    const found = this.parts.indexes.findId(id);
    return found === null ? null : found.value === messageHashOf(content);
  }

  settled(): Promise<void> {
    return this.parts.indexes.settled();
  }

  close(): Promise<void> {
    this.closing ??= this.closeAll();
    this.ending.abort();
    return this.closing;
  }

  /** A release that does not know a control record must refuse the store, and not take it for damaged. */
  private prepareFor(records: readonly LogRecord[]): Promise<void> | null {
    const kinds = records.filter(({ control }) => control !== null).map(({ control }) => control?.control);
    if (!kinds.includes('format') && !kinds.includes('trim')) return null;
    const format = kinds.includes('format') ? STREAMS_FORMAT : TRIMMED_FORMAT;
    const prepared = this.keep('the format of the store could not be changed', (files) => files.raiseFormat(format));
    // The writer takes the rejection when it gets there.
    prepared.catch(() => undefined);
    return prepared;
  }

  /**
   * Changes a small file after the changes before it. A failure other than a full disk stops the
   * store.
   */
  private async keep(
    fails: string,
    change: (files: StoreFiles) => Promise<void>,
    { check = (): void => undefined, isEssential = (): boolean => true } = {},
  ): Promise<void> {
    this.checkWritable();
    const { files, room } = this.parts;
    const keeping = this.keeping.then(async () => {
      if (this.writer.failure !== null) throw this.writer.failure;
      check();
      try {
        await (isEssential() ? room.spend(() => change(files)) : change(files));
      } catch (cause) {
        room.recordFault(cause);
        const fault = isPassing(cause) ? cause : fatalFault(fails, cause);
        if (fault.fatal) this.writer.fail(fault);
        throw fault;
      }
    });
    this.keeping = keeping.catch(() => undefined);
    return keeping;
  }

  /** As `keep`, for a change that is not worth the ballast. */
  private readonly keepIfRoom = (fails: string, change: () => Promise<void>): Promise<void> =>
    this.keep(fails, change, { isEssential: () => false });

  /** After a fault that passes, the next scrub tries again. */
  private mend(): void {
    if (this.closing !== null) return;
    this.safeguards.update();
    this.dropping
      .between(() => this.filling.mend())
      .catch((error: unknown) => {
        if (!isPassing(error) && this.closing === null) this.failBeside('a hole could not be filled', error);
      });
  }

  private readonly inTurn = async (work: () => Promise<void>): Promise<void> => {
    this.checkWritable();
    return this.writer.inTurn(() => aroundUnreadable(this.parts, work));
  };

  /** Does nothing to a segment that a drop or a truncation has removed. */
  private readonly patchSegment = async (segment: Segment, offset: number, bytes: Buffer): Promise<void> => {
    const { place, log, room, setAside } = this.parts;
    // An unreadable header is not worth a copy of the segment: it is written with the first records.
    if (offset === SEGMENT_HEADER_BYTES)
      return this.patchSegment(segment, 0, Buffer.concat([segment.headerFor(this.storeId), bytes]));
    const isHeader = offset + bytes.length === SEGMENT_HEADER_BYTES;
    const postpone = onUnreadable((error) => Promise.reject(isHeader ? repairingFault(error.message) : error));
    await this.inTurn(async () => {
      if (await log.isGone(segment)) return;
      const patch = { name: segment.name, offset, bytes, lastIndex: log.lastIndex, framesEnd: segment.end };
      if (await room.spend(() => patchSegment(place, patch)).catch(postpone)) return;
      // A copy lies on other sectors. One attempt is enough, because each takes the room of a segment.
      if (setAside.originalsOf(segment.name).length === 0) throw new Unreadable(segment.name);
      throw repairingFault(`the disk does not keep the repair of ${segment.name}`);
    });
  };

  /** Null while a truncation waits, or the indexes lack a record. */
  private makeCheckpoint(): Checkpoint | null {
    const { log, indexes } = this.parts;
    const { covered, lastIndex } = log;
    if (covered === null || Math.min(this.writer.stableIndex, indexes.completeTo) < lastIndex) return null;
    const { storeId, outline } = this;
    return {
      storeId,
      log: covered,
      ...outlineToSave(outline, lastIndex, log.base.index),
      ...indexes.recentUpTo(lastIndex),
    };
  }

  /** A failed writer has discarded its queued truncations, so the indexes may differ from the files. */
  private readonly flushableIndex = (): number => (this.writer.failure === null ? this.writer.stableIndex : 0);

  private becomeDurable(): void {
    const { indexes, checkpoints } = this.parts;
    checkpoints.saveIfDue(() => this.makeCheckpoint());
    this.cache.evict(this.writer.stableIndex);
    indexes.flushIfLarge(this.flushableIndex).catch((cause) => this.failBeside('an index could not be written', cause));
  }

  /** Work that nobody waits for has failed. */
  private failBeside(what: string, cause: unknown): void {
    if (isDamage(cause)) this.parts.onDamage(cause);
    this.writer.fail(storageFault(what, cause));
  }

  private reporting<T>(work: Promise<T>): Promise<T> {
    return work.catch((error: unknown) => {
      if (isDamage(error)) this.parts.onDamage(error);
      throw error;
    });
  }

  private async orFault<T>(what: string, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (cause) {
      const fault = storageFault(what, cause);
      this.wasRefusedRoom ||= isOutOfSpace(fault);
      this.parts.room.recordFault(fault);
      throw fault;
    }
  }

  /** Makes the appended view end at `index`. */
  private takeBack(index: number): void {
    this.reads.invalidate();
    this.outline.truncateAfter(index);
    this.cache.truncateAfter(index);
    this.backlog.cutAfter(index);
    this.parts.indexes.cutAfter(index);
  }

  private async closeAll(): Promise<void> {
    await this.dropping.settled();
    await this.parts.setAside.settled();
    await this.writer.drain();
    await this.keeping;
    await this.safeguards.settled();
    this.isClosed = true;
    await this.parts.room.close();
    if (this.writer.failure === null) await this.parts.checkpoints.saveLast(() => this.makeCheckpoint());
    try {
      await this.parts.gatherer.close();
      await this.parts.indexes.close();
      await this.parts.log.close();
    } finally {
      await this.parts.lock.release();
    }
  }

  private checkWritable(): void {
    if (this.closing !== null) throw closedFault();
    if (this.writer.failure !== null) throw this.writer.failure;
    this.parts.lock.check();
  }
}

/** Whether the hard state only says that further entries are committed, which can wait for room. */
function differsInEntriesOnly(saved: Promised, next: Promised, outline: LogOutline): boolean {
  const withControls = ({ commit, ...rest }: Promised) => ({ ...rest, controls: commit - outline.seqAt(commit) });
  return isDeepStrictEqual(withControls(saved), withControls(next));
}

/** Repeats the writer's work on a copy of the segment whose unreadable bytes it would have destroyed. */
function aroundUnreadable({ log, setAside }: StoreParts, work: () => Promise<void>): Promise<void> {
  const repeat = onUnreadable(async ({ file: name, message }) => {
    const segment = log.all.find((each) => each.name === name) as Segment;
    await log.rewrite(segment, { keepIn: () => setAside.addFolder(name, message) });
    await work();
  });
  return work().catch(repeat);
}

/**
 * Truncates the indexes before the records, so that a key never answers for a record that took
 * another's place, and removes before both a checkpoint of what is truncated.
 */
function groupTargetOf(parts: DiskLogStoreParts, holes: Holes): GroupTarget {
  const { log, indexes, checkpoints, room } = parts;
  return {
    get lastIndex() {
      return log.lastIndex;
    },
    get running() {
      return log.running;
    },
    takeRoom(bytes, mayUseReserve) {
      indexes.checkRoom();
      room.take(bytes, mayUseReserve);
    },
    async appendGroup(group, isControl) {
      const append = () => aroundUnreadable(parts, () => log.appendGroup(group));
      try {
        await (isControl ? room.spend(append) : append());
      } catch (error) {
        room.recordFault(error);
        throw error;
      }
      checkpoints.note(group.bytes.length);
    },
    async truncateAfter(index) {
      // This makes a hole of any damage on the way. The truncation reports other faults itself.
      if (index > log.base.index && index < log.lastIndex)
        await holes
          .verify(log.segmentOf(index), index, async () => true)
          .catch(() => holes.placeBehind(index))
          .catch(() => undefined);
      await checkpoints.dropAbove(index);
      await indexes.saveCut();
      await checkpoints.watch(() => log.truncateAfter(index));
    },
  };
}
