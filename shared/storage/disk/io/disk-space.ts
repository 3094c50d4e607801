/**
 * Watches the free space of the store's disk, and makes the store refuse entries before the disk is really
 * full. It calls statfs once a second, and subtracts the entries written in between.
 *
 * - The *reserve* is the configured minimum of free space. It is kept for votes, control records and the
 *   machine's other programs. A few entries may use it too, such as consumers' positions, and entries that
 *   the master cannot commit unless this node stores them.
 * - A *shortage* is the state in which entries are refused. It begins when they would reach into the reserve,
 *   or when the disk is exhausted.
 * - A disk is *exhausted* once it has refused a write, or has almost nothing free. It then takes no entry
 *   until the ballast (ballast.ts) is restored, and free space of the ballast's size remains. Only essential
 *   writes, such as those of a vote, a trim or a repair, may release the ballast.
 *
 * Some file systems do not report their free space: statfs fails, or reports no blocks at all, as on some
 * FUSE and shared folders. No minimum applies there.
 */
import { statfs } from 'node:fs/promises';
import { BATCH_BYTES_MAX } from '#protocol/limits';
import type { Shortage } from '#storage/log-store';
import { isOutOfSpace, tooLittleSpace } from '#storage/storage-fault';
import { BALLAST_PARTS, type Ballast } from './ballast';
import { blockBytesOf } from './block-size';

const MEASURE_MS = 1_000;
/** A shortage ends only this far above the minimum, so that it does not come and go with each append. */
const RESUME_BYTES = 1024 * 1024;
/**
 * A shortage also lasts until the refused write would fit, because a replicated batch will be offered again.
 * At most this many bytes of that write count.
 */
const REFUSED_BYTES_MAX = 4 * BATCH_BYTES_MAX;
/** Even the entries that may use the reserve never take its last quarter. */
const RESERVE_FLOOR_DIVISOR = 4;
/** A disk with fewer free bytes counts as exhausted even before a write has failed. */
const EXHAUSTED_BYTES = 64 * 1024;

/** The store's view of its disk's free space. */
export interface DiskSpace {
  /** The current shortage, or null while the disk has enough free space. */
  readonly shortage: Shortage | null;
  /** Accounts for entries of this size, or throws a `StorageError` `full` if they must not be written now. */
  take(bytes: number, mayUseReserve?: boolean): void;
  /**
   * Returns whether background work, such as a merge, can write this many bytes without reaching the reserve.
   */
  spares(bytes: number): boolean;
  /** Reports a failed write. If it failed for lack of space, the disk counts as exhausted. */
  recordFault(fault: unknown): void;
  /**
   * Runs an essential write. Each time that `work` fails for lack of space, this releases one part of the
   * ballast and retries, until no part is left.
   *
   * @param isLarge releases the whole ballast at once, and does so before the first attempt if the disk is
   * exhausted
   */
  spend<T>(work: () => Promise<T>, isLarge?: boolean): Promise<T>;
  /** Ends the measurements. */
  close(): Promise<void>;
}

/** A `DiskSpace` that measures nothing and never refuses a write. */
export const UNLIMITED: DiskSpace = {
  shortage: null,
  take: () => undefined,
  spares: () => true,
  recordFault: () => undefined,
  spend: (work) => work(),
  close: async () => undefined,
};

interface DiskSpaceOptions {
  readonly directory: string;
  /** The size of the reserve in bytes, or 0 for no reserve. */
  readonly freeBytesMin: number;
  readonly ballast: Ballast;
  /** Called when a shortage begins, and with null when it ends. */
  readonly onChange: (shortage: Shortage | null) => void;
  /** Replaces the measurement of the free bytes, for tests. */
  readonly measure?: (directory: string) => Promise<number>;
}

/** Resolves with the `DiskSpace` of the folder's disk after the first measurement. Never rejects. */
export async function watchDiskSpace(options: DiskSpaceOptions): Promise<DiskSpace> {
  const space = new MeasuredDiskSpace(options);
  await space.start();
  return space;
}

/**
 * Releases two parts of the ballast if the disk is exhausted, so that the lock file can be created. Never
 * rejects.
 */
export async function makeSpaceToOpen(directory: string, ballast: Ballast): Promise<void> {
  if ((await usableBytesOf(directory).catch(() => Number.POSITIVE_INFINITY)) < EXHAUSTED_BYTES)
    await ballast.release(2);
}

class MeasuredDiskSpace implements DiskSpace {
  shortage: Shortage | null = null;
  private freeBytes = Number.POSITIVE_INFINITY;
  /** The size of the last write that was refused in this shortage, capped at `REFUSED_BYTES_MAX`. */
  private refusedBytes = 0;
  private isExhausted = false;
  /**
   * The number of `spend` calls under way. The ballast is not restored meanwhile, because they need its
   * space.
   */
  private spending = 0;
  /** `inOrder` chains the changes of the ballast, so that they run one at a time. */
  private lastBallastChange: Promise<unknown> = Promise.resolve();
  private timer: NodeJS.Timeout | undefined;
  private isClosed = false;

  constructor(private readonly options: DiskSpaceOptions) {}

  take(bytes: number, mayUseReserve = false): void {
    const { freeBytesMin } = this.options;
    const left = this.freeBytes - bytes;
    if (freeBytesMin > 0 && left < freeBytesMin) {
      this.refusedBytes = Math.min(bytes, REFUSED_BYTES_MAX);
      this.setShortage(this.describeShortage());
    }
    const fitsReserve = mayUseReserve && !this.isExhausted && left >= freeBytesMin / RESERVE_FLOOR_DIVISOR;
    if (this.shortage !== null && !fitsReserve) throw tooLittleSpace('the log was not extended', this.shortage);
    this.freeBytes = left;
  }

  spares(bytes: number): boolean {
    return this.shortage === null && this.freeBytes - bytes >= this.options.freeBytesMin;
  }

  recordFault(fault: unknown): void {
    if (isOutOfSpace(fault)) this.exhaust();
  }

  async spend<T>(work: () => Promise<T>, isLarge = false): Promise<T> {
    const release = (): Promise<boolean> => this.inOrder((ballast) => ballast.release(isLarge ? BALLAST_PARTS : 1));
    this.spending += 1;
    try {
      if (isLarge && this.isExhausted) await release();
      for (;;) {
        try {
          return await work();
        } catch (fault) {
          this.recordFault(fault);
          if (!isOutOfSpace(fault) || !(await release())) throw fault;
        }
      }
    } finally {
      this.spending -= 1;
    }
  }

  async close(): Promise<void> {
    this.isClosed = true;
    clearTimeout(this.timer);
    await this.lastBallastChange;
  }

  /**
   * Creates the ballast and begins to measure. If the ballast does not fit, the disk counts as exhausted,
   * because entries would otherwise take the space that a trim needs.
   */
  async start(): Promise<void> {
    this.isExhausted = !(await this.options.ballast.hold(false));
    await this.measure();
  }

  /**
   * Measures the free space, and schedules the next measurement. The timer does not keep the process alive.
   */
  private async measure(): Promise<void> {
    const { directory, measure = usableBytesOf, freeBytesMin } = this.options;
    // `hold(true)` restores the ballast, and confirms by a test write that as much space again is free.
    if (this.isExhausted && this.spending === 0)
      this.isExhausted = !(await this.inOrder((ballast) => ballast.hold(true)));
    this.freeBytes = await measure(directory).catch(() => Number.POSITIVE_INFINITY);
    if (this.isClosed) return;
    this.isExhausted ||= this.freeBytes < EXHAUSTED_BYTES;
    const needed = freeBytesMin + (this.shortage === null ? 0 : Math.max(RESUME_BYTES, this.refusedBytes));
    const isShort = this.isExhausted || (freeBytesMin > 0 && this.freeBytes < needed);
    this.setShortage(isShort ? this.describeShortage() : null);
    this.timer = setTimeout(() => void this.measure(), MEASURE_MS).unref();
  }

  private inOrder(change: (ballast: Ballast) => Promise<boolean>): Promise<boolean> {
    const changed = this.lastBallastChange.then(() => change(this.options.ballast));
    this.lastBallastChange = changed;
    return changed;
  }

  private exhaust(): void {
    this.isExhausted = true;
    this.freeBytes = 0;
    if (!this.isClosed) this.setShortage(this.describeShortage());
  }

  private describeShortage(): Shortage {
    const freeBytes = Number.isFinite(this.freeBytes) ? this.freeBytes : 0;
    return { freeBytes, freeBytesMin: this.options.freeBytesMin };
  }

  private setShortage(shortage: Shortage | null): void {
    const isChange = (shortage === null) !== (this.shortage === null);
    this.shortage = shortage;
    if (shortage === null) this.refusedBytes = 0;
    if (isChange) this.options.onChange(shortage);
  }
}

/** Returns the free bytes, or 0 if no inode is free and so no file can be created. */
async function usableBytesOf(directory: string): Promise<number> {
  const { files, ffree } = await statfs(directory);
  return files > 0 && ffree === 0 ? 0 : freeBytesOf(directory);
}

/**
 * Returns the bytes that this process can still write to the folder's disk, or infinity if the file system
 * reports no blocks. Rejects with the system error of statfs(2).
 */
export async function freeBytesOf(directory: string): Promise<number> {
  const stats = await statfs(directory);
  return stats.blocks === 0 ? Number.POSITIVE_INFINITY : stats.bavail * blockBytesOf(stats);
}
