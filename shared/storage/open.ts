/**
 * Opens the log store that the settings ask for; the only way for a service's main file. Reports
 * what was found, for the process's log.
 */

import { setTimeout as delay } from 'node:timers/promises';
import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import type { LogEvent } from '#protocol/log-events';
import type { StoreKind } from '#protocol/store-kind';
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
  /** The store that this process has closed and goes on with; left out: it starts. */
  readonly former?: LogStore | undefined;
  /** Folder of a disk store; made when it does not exist. */
  readonly dataDir: string;
  /**
   * LOG_NAME of the node. A store keeps that of its first open, and is refused under another one.
   */
  readonly logName: string;
  /** NODE_ID of the node, by which a repair knows whether another voter has the log. */
  readonly nodeId?: string;
  /** The log id that the store must have, once it has one; null for any. */
  readonly logId: string | null;
  /** A restore makes the store: no node opens the folder before it has finished (restore-note.ts). */
  readonly isRestore?: boolean;
  /** Called between chunks while a long log is verified. */
  readonly onProgress?: (progress: ScanProgress) => void;
  /** Rate of the scrub. Left out or 0: there is none. */
  readonly scrubBytesPerSecond?: number;
  /** The pause between two passes of the scrub. The default is the pause after a pass that found no space. */
  readonly scrubIntervalMs?: number;
  /** Called when the first pass of the scrub is complete. */
  readonly onVerified?: (facts: { readonly bytes: number; readonly elapsedMs: number }) => void;
  /** Called when the scrub cannot read a file, and when background work meets corruption that needs a reopen. */
  readonly onDamage?: (error: unknown) => void;
  readonly onRepair?: RepairReport;
  /** Free bytes of the disk below which no entry is taken; 0 for no such bound. Left out: no ballast either. */
  readonly freeBytesMin?: number;
  /** Called when a shortage of space begins, and with null when it ends. */
  readonly onShortage?: (shortage: Shortage | null) => void;
  /** How the folder's lock reports a wait and its loss. */
  readonly lock?: LockOptions;
  /** A lock that outlives the store. Left out: closing the store unlocks the folder. */
  readonly keptLock?: KeptLock;
  /** Size at which a segment file is full; for tests. */
  readonly segmentBytes?: number;
  /** Bound of the records kept in memory, in bytes. */
  readonly cacheBytes?: number;
  /** Growth of the log after which a checkpoint is written; for tests. */
  readonly checkpointBytes?: number;
  /** How long after the start the scrub begins; for tests. */
  readonly verifyAfterMs?: number;
}

/** The findings of an open, as fields of one log line. */
interface OpenReport {
  readonly records: number;
  readonly segments: number;
  /** Bytes of a torn write that were truncated from the end; 0 when the log ended well. */
  readonly tornBytes: number;
  /** Bytes of the log that a checkpoint covers, and that are verified after the start. */
  readonly unreadBytes: number;
  /** Pid of the process whose abandoned lock was taken over; null for none. */
  readonly lockTakenFrom: number | null;
  /** Null unless the store was repaired, or a snapshot was installed. */
  readonly replaced: Replaced | null;
  readonly elapsedMs: number;
}

interface Opened {
  readonly store: LogStore;
  readonly report: Omit<OpenReport, 'elapsedMs'>;
}

/** How a store of each kind is opened. */
const OPENERS: Readonly<Record<StoreKind, (options: LogStoreOptions) => Promise<Opened>>> = {
  disk: openDisk,
  memory: openMemory,
};

/**
 * Large enough that few files are open and listed, small enough that each can be copied, removed
 * and repaired on its own.
 */
const SEGMENT_BYTES = 64 * 1024 * 1024;

/**
 * This is enough for some hundred small groups, so that the cost of a new file size, a write to the file
 * system's journal, is paid once for all of them.
 */
const AHEAD_BYTES = 256 * 1024;

/**
 * Some thousand small records. Answers and tails find what was just appended here, and older
 * records in the kernel's cache. A larger cache keeps records alive until the garbage collector has
 * moved them twice, which doubles a busy master's full collections at 2 MiB.
 */
const CACHE_BYTES = 1024 * 1024;

/**
 * Half a segment, which a start reads in some 60 ms. A checkpoint costs two syncs, which a full load
 * then pays once a second.
 */
const CHECKPOINT_BYTES = SEGMENT_BYTES / 2;

/** A repair takes milliseconds, and half a second more for each node that does not answer. */
const REPAIR_WAIT_MS = 2_000;

/** The scrub begins when the node has had time to join the others. */
const SCRUB_AFTER_MS = 2_000;
/** The scrub pauses this long after a pass that found no space, or no free descriptor. */
const SCRUB_RETRY_MS = 10_000;

const REPLACED_BECAUSE = {
  damaged: 'store.damaged',
  'rolled-back': 'store.replaced-after-rollback',
  'renewal-asked': 'store.renewed',
  snapshot: 'store.snapshot-installed',
} as const satisfies Record<SalvageReason, LogEvent>;

/** Logs what an open has found: at error level a repair and each loss, at info the open. */
export function logOpened(logger: Logger, store: LogStore, report: OpenReport): void {
  const { replaced } = report;
  const level = replaced?.why === 'snapshot' ? 'info' : 'error';
  if (replaced !== null) logEvent(logger, level, REPLACED_BECAUSE[replaced.why], replaced);
  for (const loss of store.losses) logEvent(logger, 'error', 'store.loss', { loss });
  logEvent(logger, 'info', 'log.opened', { ...report, kind: store.kind, store: store.storeId, log: `${store.opened}` });
}

/**
 * Opens the store, and repairs it as disk/segments/damage-policy.ts decides.
 * Rejects with a `StorageError`: `locked`, `full`, `failed`,
 * `unknown-format`, `unfinished`; or with a `ForeignStoreError`.
 */
export async function openLogStore(options: LogStoreOptions): Promise<{ store: LogStore; report: OpenReport }> {
  const start = performance.now();
  try {
    const { store, report } = await OPENERS[options.kind](options);
    return { store, report: { ...report, elapsedMs: Math.round(performance.now() - start) } };
  } catch (cause) {
    if (cause instanceof ForeignStoreError) throw cause;
    throw storageFault(`the log store in ${options.dataDir} could not be opened${hintOf(cause)}`, cause);
  }
}

const UNUSABLE = new Set(['EACCES', 'EPERM', 'EROFS', 'EEXIST', 'ENOTDIR', 'ENOENT']);

/** What an operator can do when the folder itself is the trouble. */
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
  // A process never continues after a failed write or sync, even one that failed during the close.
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
    const { scrubBytesPerSecond = 0, scrubIntervalMs, verifyAfterMs, onVerified, onDamage } = options;
    if (scrubBytesPerSecond > 0)
      void keepScrubbing(store, scrubBytesPerSecond, { scrubIntervalMs, verifyAfterMs, onVerified, onDamage });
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

/** The scrub holds its options for as long as its store is open, so they must not include the former store. */
type ScrubOptions = {
  readonly [Name in 'scrubIntervalMs' | 'verifyAfterMs' | 'onVerified' | 'onDamage']: LogStoreOptions[Name];
};

/** Scrubs the store until it is closed, or has to be. Never rejects. */
async function keepScrubbing(store: DiskLogStore, bytesPerSecond: number, options: ScrubOptions): Promise<void> {
  await idle(options.verifyAfterMs ?? SCRUB_AFTER_MS, store.closed);
  for (;;) {
    const [start, isFirst] = [performance.now(), store.scrubbedAt === null];
    let bytes = 0;
    const pause = (more: number): Promise<void> => {
      bytes += more;
      return idle((1_000 * more) / bytesPerSecond, store.closed);
    };
    try {
      if (!(await store.verify(pause))) return;
      if (isFirst) options.onVerified?.({ bytes, elapsedMs: Math.round(performance.now() - start) });
      await idle(options.scrubIntervalMs ?? SCRUB_RETRY_MS, store.closed);
    } catch (error) {
      if (!isTransient(error)) return options.onDamage?.(error);
      await idle(SCRUB_RETRY_MS, store.closed);
    }
  }
}

/** Waits without keeping the process alive, or until the signal. */
async function idle(ms: number, signal: AbortSignal): Promise<void> {
  await delay(ms, undefined, { ref: false, signal }).catch(() => undefined);
}
