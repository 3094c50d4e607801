/**
 * Opens a disk store, or creates one in an empty folder. The open scans and verifies the records that no
 * checkpoint covers, truncates a torn tail, and assembles a `DiskLogStore`. If the store needs more repair
 * than that, the open rejects, and its caller open-or-salvage.ts takes over.
 *
 * A folder holds a store if it has `store.json`. That file is written last when a store is created, so after
 * a crash during the creation the next open starts again.
 */

import { join } from 'node:path';
import type { Part } from '#protocol/entry';
import { isForeign } from '#protocol/identity';
import { continuedFacts, LogOutline } from '#protocol/log/outline';
import { wholeIndexAt } from '#protocol/log/units';
import type { Voter } from '#protocol/record';
import { hasBeginPermission } from '../begin-permission';
import { StorageError } from '../log-store';
import { damagedFault } from '../storage-fault';
import { identityOfRecords } from '../store-identity';
import { recoverFinished } from './erasure/finished';
import { keepSpare, type LogBase, type LogPoint, NO_BASE, pointOf, readBase } from './format/base';
import { readDroppedConsumers } from './format/dropped-consumers';
import { createStore, MANIFEST, MARKER, type Manifest, readHardState, readManifest, StoreFiles } from './format/files';
import type { Segment } from './format/segment';
import { NOTHING_SYNCED, SyncMarker } from './format/sync-marker';
import { CheckpointKeeper, readCheckpoint } from './indexes/checkpoint';
import { forgottenIndexOf, StoreIndexes } from './indexes/indexes';
import type { DiskSpace } from './io/disk-space';
import type { FileSystem } from './io/file-system';
import { Gatherer } from './io/gathering/gatherer';
import type { StoreLock } from './io/lock/lock';
import { reclaiming } from './io/reclaiming';
import { countingSyncs, type SyncCount } from './io/sync-count';
import { readControls } from './segments/controls';
import type { ScanProgress } from './segments/log-scan';
import type { RepairReport } from './segments/patch';
import { OpenSegments } from './segments/reading/open-segments';
import { recoverLog } from './segments/recovery';
import { SegmentedLog } from './segments/segmented-log';
import { finishSplit } from './segments/split';
import { SetAsideKeeper } from './set-aside/keeper';
import { DiskLogStore, type DiskLogStoreParts } from './store';

/** The settings of a disk store. Sizes are in bytes. */
export interface DiskOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  /** The node's LOG_NAME. It is saved in a new store, and in a store that has no name yet. */
  readonly logName: string;
  /**
   * The node's NODE_ID. If it is absent and the log has a single voter, the store assumes that this node is
   * that voter.
   */
  readonly nodeId?: string | undefined;
  /** The id for a store that has to be created. The default is a random id. */
  readonly storeId?: string;
  /** A segment of this size or more takes no further group. */
  readonly segmentBytes: number;
  /**
   * The number of zero bytes that are preallocated in a segment for small groups. 0 turns preallocation off.
   */
  readonly aheadBytes: number;
  /** The size of the cache of the newest records. */
  readonly cacheBytes: number;
  /** The growth of the log after which a new checkpoint is written. */
  readonly checkpointBytes: number;
  /**
   * The time for which reads wait for the repair of a hole, counted from the first read that waits. The
   * default is 0.
   */
  readonly repairWaitMs?: number;
  /** The number of postings at which an index writes a run, for tests. */
  readonly memtableSize?: number;
  /** The size of a piece of a snapshot, for tests. */
  readonly pieceBytes?: number;
  /** The bytes that one step of a segment split copies, for tests. */
  readonly splitBytes?: number;
  /** The number of records in a window of an erasure, for tests. */
  readonly windowRecords?: number;
  /** Called between chunks of some MiB while the log is verified. */
  readonly onProgress: (progress: ScanProgress) => void;
  /**
   * Called when background work, or the reading of a snapshot or checksum, finds corruption that needs a
   * reopen.
   */
  readonly onDamage?: ((error: unknown) => void) | undefined;
  /** Called when damaged records are found, and when something was repaired in place. */
  readonly onRepair?: RepairReport | undefined;
  /** The watcher of the disk's free space. The store's `close` closes it. */
  readonly space: DiskSpace;
  /** The folder's lock. The store checks it before each write, and releases it at the very end of `close`. */
  readonly lock: Pick<StoreLock, 'check' | 'release'>;
}

/**
 * The log ends inside an atomic append, because a repair by a release up to 0.5.0 has set aside only the end
 * of that append. An elected master truncates an incomplete append, so the first records of the append would
 * be deleted. This error starts a new repair, which sets those records aside too. `keptIndex` is the last
 * record before the append.
 */
export class TornUnit extends StorageError {
  constructor(readonly keptIndex: number) {
    super('an earlier repair has set aside the rest of their atomic append', { code: 'damaged', fatal: true });
  }
}

/** The open store, and the facts for the log line of the open. */
export interface OpenedDiskStore {
  readonly store: DiskLogStore;
  readonly segments: number;
  /** The bytes that the open has skipped because a checkpoint covers them. The scrub verifies them later. */
  readonly unreadBytes: number;
  /** The bytes of a torn write that were truncated from the end of the log, or 0 if there was none. */
  readonly tornBytes: number;
}

/**
 * Opens the store in the folder. Rejects with a `StorageError` `damaged`, `unknown-format`, or `rolled-back`
 * if the log ends below its own commit index. No file stays open after such a rejection.
 */
export async function openDiskLogStore(given: DiskOptions): Promise<OpenedDiskStore> {
  const { directory } = given;
  const syncs = { count: 0 };
  const fileSystem = countingSyncs(
    reclaiming(given.fileSystem, () => openSegments.closeIdle()),
    syncs,
  );
  const openSegments: OpenSegments = new OpenSegments({ fileSystem, directory });
  const options = { ...given, fileSystem, syncs };
  // A crash during the split of a segment can leave the same records in two files, so the split is completed
  // or discarded before the log is read.
  await finishSplit(options);
  const manifest = (await readManifest(options)) ?? (await createStore(options, options));
  const { storeId } = manifest;
  const files = new StoreFiles({ fileSystem, directory }, manifest, await readHardState(options));
  const marker = await SyncMarker.open(fileSystem, join(directory, MARKER));
  try {
    const base = await readBase(options);
    const outline = new LogOutline();
    // The indexes salt their keys with the log id, unless the base brings a salt. The id is known only once
    // record 1 has been read.
    const salt = () => (base === NO_BASE ? outline.reignAt(1) : base.salt);
    const gatherer = new Gatherer();
    const hasPeers = () => hasOtherNode(outline, { nodeId: options.nodeId, storeId });
    const indexes = await StoreIndexes.open({ ...options, storeId, salt, gatherer, hasPeers }, outline, base);
    try {
      const parts = { manifest, files, marker, base, outline, indexes, gatherer, openSegments, hasPeers };
      return await recoverStore(options, parts);
    } catch (error) {
      await openSegments.close();
      await indexes.close();
      throw error;
    }
  } catch (error) {
    await marker.close();
    throw error;
  }
}

/**
 * Recovers the log and the indexes from the checkpoint and the later records, and assembles the open store.
 */
async function recoverStore(
  options: DiskOptions & { readonly syncs: SyncCount },
  parts: Pick<DiskLogStoreParts, 'files' | 'outline' | 'indexes' | 'gatherer' | 'openSegments' | 'hasPeers'> & {
    readonly manifest: Manifest;
    readonly marker: SyncMarker;
    readonly base: LogBase;
  },
): Promise<OpenedDiskStore> {
  const { fileSystem, directory, logName, cacheBytes, checkpointBytes, segmentBytes, aheadBytes, space, lock } =
    options;
  const { manifest, files, marker, outline, indexes, gatherer, openSegments } = parts;
  const { storeId } = manifest;
  // The store keeps `outline` for itself. `opened` becomes a copy for the store's owner, which updates that
  // copy on its own.
  const opened = new LogOutline();
  const base = pointOf(parts.base);
  outline.restore(parts.base.outline);
  indexes.beginAfter(base.index);
  for (const consumer of await readDroppedConsumers(options)) indexes.consumers.note(...consumer);
  const checkpoint = await readCheckpoint(options, storeId);
  // The checkpoint's outline omits the records up to `after`, so the base has to cover those.
  const isUsable = checkpoint !== null && (checkpoint.after ?? 0) <= base.index && indexes.canRestore(checkpoint);
  // The scan cannot read the records in a hole, so it takes their control records from this saved copy.
  const controls = await readControls(options, storeId);
  // An upper bound of the last index that the checkpoint file covers. A file that this open does not use may
  // cover any index.
  let coveredIndex = Number.POSITIVE_INFINITY;
  const { segments, holes, tornBytes } = await recoverLog({
    ...{ fileSystem, directory, storeId, base, outline, controls },
    synced: marker.found ?? NOTHING_SYNCED,
    commit: files.hardState.commit,
    covered: isUsable ? checkpoint.log : null,
    // This is called only if the segment files match the checkpoint. The scan then skips the covered records.
    onCovered: () => {
      if (checkpoint === null) return;
      outline.restore(continuedFacts(parts.base.outline, checkpoint.outline));
      indexes.restore(checkpoint);
      coveredIndex = outline.lastIndex;
    },
    onFrame: (frame) => indexes.recover(frame),
    onHole: (hole) => indexes.skip(hole),
    onChunk: (progress) => {
      options.onProgress(progress);
      return indexes.flushIfLarge(() => outline.lastIndex);
    },
  });
  opened.restore(outline.factsUpTo(outline.lastIndex));
  checkLog(options, { outline, manifest, commit: files.hardState.commit });
  // Committed trims have expired the ids up to this index, so a damaged run of such ids must not fail a
  // lookup.
  indexes.ids.forgottenTo = forgottenIndexOf(outline, files.hardState.commit);
  indexes.endRecovery();
  // The indexes have files of their own, which must not keep postings of records that the recovered log
  // lacks.
  indexes.truncateAfter(outline.lastIndex);
  await indexes.saveTruncation();
  await markEnd(marker, segments.at(-1), base);
  await files.complete({ logName, log: identityOfRecords(outline) });
  // A snapshot brings erase records without an append.
  if (outline.erasureAt() > 0) await files.allowErasures();
  const erasedIndex = await space.spend(() => recoverFinished(options, outline, files.hardState.commit));
  // The spare is a copy of base.json, from which a repair can restore that file.
  await keepSpare(options);
  const log = new SegmentedLog(
    { fileSystem, directory, storeId, segmentBytes, aheadBytes, marker, base, gatherer, openSegments },
    [...segments],
  );
  const setAside = await SetAsideKeeper.open(options, () => ({ outline, commit: files.hardState.commit }));
  // If the log ends with a hole, its last record cannot be read. But holes have only committed records, so
  // the log then ends at its commit index, which always lies between units.
  const part = holes.at(-1)?.after.index === outline.lastIndex ? undefined : await lastPartOf(log, outline);
  const wholeIndex = wholeIndexAt({ index: outline.lastIndex, part });
  // `wholeIndex` is the end of the last complete unit. An incomplete unit is an error only if the log still
  // ends where a repair has truncated it (see `TornUnit`).
  if (wholeIndex < outline.lastIndex && setAside.endsAtTruncation) throw new TornUnit(wholeIndex);
  const store = new DiskLogStore({
    ...parts,
    location: { fileSystem, directory },
    syncs: options.syncs,
    checkpoints: new CheckpointKeeper(options, checkpointBytes, log.bytes - log.unreadBytes, coveredIndex),
    setAside,
    onDamage: options.onDamage ?? (() => undefined),
    report: options.onRepair ?? (() => undefined),
    found: { holes, controlCount: controls.count, erasedIndex },
    mayBootstrap: outline.newestConfiguration().members === null && (await hasBeginPermission(options)),
    opened,
    openedPart: part,
    log,
    cacheBytes,
    pieceBytes: options.pieceBytes,
    splitBytes: options.splitBytes,
    windowRecords: options.windowRecords,
    repairWaitMs: options.repairWaitMs ?? 0,
    space,
    lock,
  });
  await store.repairHeaders(segments.filter(({ lacksHeader }) => lacksHeader));
  // This waits only for the repairs that need no other node. The store may still have holes afterwards.
  await store.repaired();
  await store.filters.load();
  return { store, segments: segments.length, tornBytes, unreadBytes: log.unreadBytes };
}

/**
 * Reads the last record's place in its atomic append. Recovery may not have seen that record, because it
 * skips what a checkpoint covers.
 */
async function lastPartOf(log: SegmentedLog, outline: LogOutline): Promise<Part | undefined> {
  const { lastIndex } = outline;
  const predatesAtomicAppends = outline.formatAt(lastIndex) === 2;
  if (predatesAtomicAppends || lastIndex === log.base.index) return undefined;
  const [last] = await log.read(lastIndex, { to: lastIndex, maxBytes: 1, maxRecords: 1 });
  return last?.part;
}

/** Throws unless the recovered log is the log that store.json names, and reaches the saved commit index. */
function checkLog(
  { directory }: DiskOptions,
  found: { readonly outline: LogOutline; readonly manifest: Manifest; readonly commit: number },
): void {
  const { outline, manifest, commit } = found;
  const identity = identityOfRecords(outline);
  if (isForeign(identity, manifest.log)) {
    throw damagedFault(`${directory}: its records are of log ${identity}, and ${MANIFEST} says ${manifest.log}`);
  }
  if (outline.lastIndex < commit) {
    throw new StorageError(
      `${directory}: the log ends at record ${outline.lastIndex}, but this store knew record ${commit} to be committed: ` +
        'its tail is lost, for example because older files were restored over it',
      { code: 'rolled-back', fatal: true },
    );
  }
}

/**
 * Returns whether the newest configuration has a node besides this one. A sole voter is this node if either
 * its node id or its store id matches. The store id alone would not do, because a repair may have given the
 * store a new one.
 */
function hasOtherNode(
  outline: LogOutline,
  self: { readonly nodeId: string | undefined; readonly storeId: string },
): boolean {
  const { voters = [], members = [] } = outline.newestConfiguration().members ?? {};
  const isSelf = ({ node, store }: Voter): boolean =>
    self.nodeId === undefined || node === self.nodeId || store === self.storeId;
  return voters.length + members.length > 1 || !voters.every(isSelf);
}

/**
 * Sets the synced marker to the end of the log, all of which is synced after recovery. The marker is a file
 * that says how far the log is synced, so that the next open can tell a damaged last record from a torn
 * write. `lower` overwrites the marker durably whatever its value was, so this also replaces a marker that
 * was lost.
 */
async function markEnd(marker: SyncMarker, last: Segment | undefined, base: LogPoint): Promise<void> {
  await marker.lower({
    index: last?.lastIndex ?? base.index,
    segment: last?.firstIndex ?? 0,
    offset: last?.end ?? 0,
    running: last?.running ?? base.running,
  });
}
