/**
 * Opens the log store that the settings ask for, on disk or in memory. Nodes and `rlog restore` get their
 * store here. For a disk store, this file also takes the folder's lock, watches the free space and runs the
 * scrub. It starts the work of the filter index for both kinds.
 */

import { setTimeout as delay } from 'node:timers/promises';
import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import type { LogEvent } from '#protocol/log-events';
import type { StoreKind } from '#protocol/store-kind';
import { keepIndexing } from './disk/indexes/filters/keep-indexing';
import { ballastIn } from './disk/io/ballast';
import { makeSpaceToOpen, UNLIMITED, watchDiskSpace } from './disk/io/disk-space';
import { errorCode, nodeFileSystem } from './disk/io/file-system';
import type { KeptLock } from './disk/io/lock/kept-lock';
import { type LockOptions, takeStoreLock } from './disk/io/lock/lock';
import { openOrSalvage, type Replaced } from './disk/open-or-salvage';
import { explainUnreadableLock } from './disk/repair/failing-disk';
import type { SalvageReason } from './disk/repair/salvage';
import type { ScanProgress } from './disk/segments/log-scan';
import type { RepairReport } from './disk/segments/patch';
import { DiskLogStore } from './disk/store';
import type { LogStore, Shortage } from './log-store';
import { MemoryLogStore } from './memory';
import { checkRestored } from './restore-note';
import { isDamage, isTransient, storageFault } from './storage-fault';
import { ForeignStoreError } from './store-identity';

interface LogStoreOptions {
  readonly kind: StoreKind;
  /** The store that this process has just closed, if this is a reopen. */
  readonly former?: LogStore | undefined;
  /** The folder of a disk store. It is created if it does not exist. */
  readonly dataDir: string;
  /**
   * The node's LOG_NAME. A store saves the name at its first open, and refuses to open under another name.
   */
  readonly logName: string;
  /** The node's NODE_ID. A repair uses it to tell whether another node has the log. */
  readonly nodeId?: string;
  /** The id that the store's log must have, or null to accept any log. A blank store is always accepted. */
  readonly logId: string | null;
  /**
   * True if a restore is opening the store. Only the restore may open a folder that is marked as unfinished
   * (restore-note.ts).
   */
  readonly isRestore?: boolean;
  /** Called between chunks while a long log is verified. */
  readonly onProgress?: (progress: ScanProgress) => void;
  /** If true, the store keeps its filter index up to date, in the background. */
  readonly keepsFilterIndex?: boolean;
  /** The rate at which the scrub reads. If it is 0 or absent, there is no scrub. */
  readonly scrubBytesPerSecond?: number;
  /** The pause between two passes of the scrub. The default is `SCRUB_RETRY_MS`. */
  readonly scrubIntervalMs?: number;
  /** Called when the first pass of the scrub is complete. */
  readonly onVerified?: (facts: { readonly bytes: number; readonly elapsedMs: number }) => void;
  /**
   * Called when the scrub cannot read a file, or when background work finds corruption that only a reopen can
   * repair.
   */
  readonly onDamage?: (error: unknown) => void;
  readonly onRepair?: RepairReport;
  /**
   * The store refuses entries while the disk has fewer free bytes than this; 0 sets no minimum. Without this
   * option the store does not watch the free space, and keeps no ballast (disk/io/ballast.ts).
   */
  readonly freeBytesMin?: number;
  /** Called when a shortage of space begins, and with null when it ends. */
  readonly onShortage?: (shortage: Shortage | null) => void;
  /** The callbacks that report a wait for the folder's lock, and the loss of that lock. */
  readonly lock?: LockOptions;
  /** A lock that outlives the store. Without it, closing the store unlocks the folder. */
  readonly keptLock?: KeptLock;
  /** Overrides `SEGMENT_BYTES`, for tests. */
  readonly segmentBytes?: number;
  /** Overrides `CACHE_BYTES`. */
  readonly cacheBytes?: number;
  /** Overrides `CHECKPOINT_BYTES`, for tests. */
  readonly checkpointBytes?: number;
  /** Overrides `SCRUB_AFTER_MS`, for tests. */
  readonly scrubAfterMs?: number;
}

/** The findings of an open, as fields of one log line. */
interface OpenReport {
  readonly records: number;
  readonly segments: number;
  /** The bytes of a torn write that were truncated from the end of the log, or 0 if there was none. */
  readonly tornBytes: number;
  /**
   * The bytes of the log that the open has skipped because a checkpoint covers them. The scrub verifies them
   * later.
   */
  readonly unreadBytes: number;
  /** The pid of the process whose abandoned lock was taken over, or null if there was no such lock. */
  readonly lockTakenFrom: number | null;
  /** The repair or snapshot installation that this open has carried out, or null if there was none. */
  readonly replaced: Replaced | null;
  readonly elapsedMs: number;
}

interface Opened {
  readonly store: DiskLogStore | MemoryLogStore;
  readonly report: Omit<OpenReport, 'elapsedMs'>;
}

const OPENERS: Readonly<Record<StoreKind, (options: LogStoreOptions) => Promise<Opened>>> = {
  disk: openDisk,
  memory: openMemory,
};

/**
 * The size at which a segment is full. It is large enough that a store has few files to open and list, and
 * small enough that one file can be copied, removed or repaired on its own.
 */
const SEGMENT_BYTES = 64 * 1024 * 1024;

/**
 * The number of zero bytes that are preallocated at the end of a segment when the group commits are small.
 * Each change of a file's size costs a write to the file system's journal, and this way some hundred small
 * groups share that cost.
 */
const AHEAD_BYTES = 256 * 1024;

/**
 * The size of the cache of the newest records, which holds a few thousand small ones. Reads find recent
 * appends in this cache, and older records in the page cache. In a larger cache, records would survive two
 * minor garbage collections and reach V8's old generation. At 2 MiB, that doubles the full collections of a
 * busy master.
 */
const CACHE_BYTES = 1024 * 1024;

/**
 * The growth of the log after which a checkpoint is written. A start reads this much in about 60 ms. A
 * checkpoint costs two syncs, and is due about once a second under full load.
 */
const CHECKPOINT_BYTES = SEGMENT_BYTES / 2;

/**
 * The time for which reads wait for the repair of a hole. A repair takes milliseconds, plus half a second for
 * each node that does not answer.
 */
const REPAIR_WAIT_MS = 2_000;

/** The delay before the first scrub, which gives the node time to join the others. */
const SCRUB_AFTER_MS = 2_000;
/**
 * The pause after a scrub that failed transiently, for example for lack of disk space or file descriptors.
 */
const SCRUB_RETRY_MS = 10_000;

const REPLACED_BECAUSE = {
  damaged: 'store.damaged',
  'rolled-back': 'store.replaced-after-rollback',
  'renewal-asked': 'store.renewed',
  snapshot: 'store.snapshot-installed',
} as const satisfies Record<SalvageReason, LogEvent>;

/**
 * Logs the findings of an open. A repair and each loss are errors; an installed snapshot and the open itself
 * are info.
 */
export function logOpened(logger: Logger, store: LogStore, report: OpenReport): void {
  const { replaced } = report;
  const level = replaced?.why === 'snapshot' ? 'info' : 'error';
  if (replaced !== null) logEvent(logger, level, REPLACED_BECAUSE[replaced.why], replaced);
  for (const loss of store.losses) logEvent(logger, 'error', 'store.loss', { loss });
  logEvent(logger, 'info', 'log.opened', { ...report, kind: store.kind, store: store.storeId, log: `${store.opened}` });
}

/**
 * Opens the store, and repairs it as disk/segments/damage-policy.ts decides. Rejects with a
 * `ForeignStoreError`, or with a `StorageError`: `locked`, `full`, `failed`, `unknown-format`, `unfinished`,
 * or `damaged` if the repairs did not help.
 */
export async function openLogStore(options: LogStoreOptions): Promise<{ store: LogStore; report: OpenReport }> {
  const start = performance.now();
  try {
    const { store, report } = await OPENERS[options.kind](options);
    if (options.keepsFilterIndex) void keepIndexing(store.filters, options.onDamage);
    return { store, report: { ...report, elapsedMs: Math.round(performance.now() - start) } };
  } catch (cause) {
    if (cause instanceof ForeignStoreError) throw cause;
    throw storageFault(`the log store in ${options.dataDir} could not be opened${hintOf(cause)}`, cause);
  }
}

const UNUSABLE = new Set(['EACCES', 'EPERM', 'EROFS', 'EEXIST', 'ENOTDIR', 'ENOENT']);

/** Returns advice for the operator if the folder itself is unusable, and '' otherwise. */
function hintOf(cause: unknown): string {
  if (!UNUSABLE.has(errorCode(cause))) return '';
  const user = process.getuid === undefined ? 'this user' : `user ${process.getuid()}`;
  return ` (DATA_DIR must be a folder that ${user} can read and write)`;
}

async function openMemory({ former }: LogStoreOptions): Promise<Opened> {
  const store = former instanceof MemoryLogStore ? former.reopened() : new MemoryLogStore();
  const report = {
    records: store.durableIndex,
    segments: 0,
    tornBytes: 0,
    unreadBytes: 0,
    lockTakenFrom: null,
    replaced: null,
  };
  return { store, report };
}

async function openDisk(options: LogStoreOptions): Promise<Opened> {
  const { dataDir: directory, former, keptLock, freeBytesMin, onShortage: onChange = () => undefined } = options;
  const failure = former instanceof DiskLogStore ? former.failure : null;
  // A process never reopens a store after a failed write or sync, even if the failure occurred during the
  // close. The state of the disk is unknown then (storage-fault.ts).
  if (failure !== null && !isDamage(failure) && !isTransient(failure)) throw failure;
  await nodeFileSystem.makeDirectory(directory);
  const ballast = ballastIn(directory);
  await makeSpaceToOpen(directory, ballast);
  const locking = keptLock?.lend(directory, options.lock) ?? takeStoreLock(directory, options.lock);
  const lock = await locking.catch((error: unknown) => explainUnreadableLock(directory, error));
  const space =
    freeBytesMin === undefined ? UNLIMITED : await watchDiskSpace({ directory, freeBytesMin, ballast, onChange });
  try {
    if (options.isRestore !== true) await checkRestored({ fileSystem: nodeFileSystem, directory });
    const { opened, replaced } = await openOrSalvage({
      fileSystem: nodeFileSystem,
      directory,
      logName: options.logName,
      logId: options.logId,
      nodeId: options.nodeId,
      segmentBytes: options.segmentBytes ?? SEGMENT_BYTES,
      aheadBytes: AHEAD_BYTES,
      repairWaitMs: REPAIR_WAIT_MS,
      cacheBytes: options.cacheBytes ?? CACHE_BYTES,
      checkpointBytes: options.checkpointBytes ?? CHECKPOINT_BYTES,
      onProgress: options.onProgress ?? (() => undefined),
      onDamage: options.onDamage,
      onRepair: options.onRepair,
      space,
      lock,
      now: Date.now(),
    });
    const { store, segments, tornBytes, unreadBytes } = opened;
    const { scrubBytesPerSecond = 0, scrubIntervalMs, scrubAfterMs, onVerified, onDamage } = options;
    if (scrubBytesPerSecond > 0)
      void keepScrubbing(store, scrubBytesPerSecond, { scrubIntervalMs, scrubAfterMs, onVerified, onDamage });
    const { takenFrom: lockTakenFrom } = lock;
    const records = store.opened.lastIndex;
    return { store, report: { records, segments, tornBytes, unreadBytes, lockTakenFrom, replaced } };
  } catch (error) {
    await space.close();
    // On a failing disk the release fails too, and would hide the cause.
    await lock.release().catch(() => undefined);
    throw error;
  }
}

/**
 * The scrub holds its options for as long as its store is open. They must not include `former`, which would
 * keep the closed store in memory.
 */
type ScrubOptions = {
  readonly [Name in 'scrubIntervalMs' | 'scrubAfterMs' | 'onVerified' | 'onDamage']: LogStoreOptions[Name];
};

/** Scrubs the store again and again, until it is closed or a pass meets a fatal fault. Never rejects. */
async function keepScrubbing(store: DiskLogStore, bytesPerSecond: number, options: ScrubOptions): Promise<void> {
  await idle(options.scrubAfterMs ?? SCRUB_AFTER_MS, store.closed);
  for (;;) {
    const start = performance.now();
    const isFirst = store.scrubbedAt === null;
    let bytes = 0;
    const pause = (more: number): Promise<void> => {
      bytes += more;
      return idle((1_000 * more) / bytesPerSecond, store.closed);
    };
    try {
      const isPassComplete = await store.verify(pause);
      if (!isPassComplete) return;
      if (isFirst) options.onVerified?.({ bytes, elapsedMs: Math.round(performance.now() - start) });
      await idle(options.scrubIntervalMs ?? SCRUB_RETRY_MS, store.closed);
    } catch (error) {
      if (!isTransient(error)) return options.onDamage?.(error);
      await idle(SCRUB_RETRY_MS, store.closed);
    }
  }
}

/** Waits for `ms`, or until `signal` aborts. The timer does not keep the process alive. */
async function idle(ms: number, signal: AbortSignal): Promise<void> {
  await delay(ms, undefined, { ref: false, signal }).catch(() => undefined);
}
