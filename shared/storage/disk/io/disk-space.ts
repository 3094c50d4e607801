/**
 * Measures the free space of a folder's disk once a second (statfs), and refuses entries while it
 * is below a minimum. The store then acts as on a full disk, before the disk is full. What is left,
 * the *reserve*, is for votes, control records, entries without which the log cannot commit, and the
 * other programs of the machine.
 *
 * Between two measurements what the log writes is subtracted. A file system that does not say how
 * much is free (no blocks at all, as some FUSE and shared folders report, or an error) has no
 * minimum.
 *
 * A disk that refuses a write is *exhausted*: it takes no entry until the ballast is complete and as much
 * again is free. Only the writes of a vote, a trim or a repair spend the ballast, and only when they fail.
 */
import type { StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { BATCH_BYTES_MAX } from '#protocol/limits';
import type { Shortage } from '#storage/log-store';
import { isOutOfSpace, tooLittleSpace } from '#storage/storage-fault';
import { BALLAST_PARTS, type Ballast } from './ballast';

const MEASURE_MS = 1_000;
/** A shortage ends this far above the minimum, so that it does not come and go with each append. */
const RESUME_BYTES = 1024 * 1024;
/** The refused write has to fit as well, if it is a batch that will be offered again. */
const REFUSED_BYTES_MAX = 4 * BATCH_BYTES_MAX;
/** Entries never take the last quarter of the reserve. */
const FLOOR_SHARE = 4;
/** With less, a disk counts as exhausted before a write has failed. */
const EXHAUSTED_BYTES = 64 * 1024;

/** What a store asks of its disk's free space. */
export interface DiskSpace {
  /** The shortage is null while the disk has enough free space. */
  readonly shortage: Shortage | null;
  /** Throws a `StorageError` `full` when entries of so many bytes are not to be written now. */
  take(bytes: number, mayUseReserve?: boolean): void;
  /** Whether background work may write so many bytes: they would not reach the reserve. */
  spares(bytes: number): boolean;
  /** A write has failed. */
  recordFault(fault: unknown): void;
  /**
   * Runs `work`, and again with a further part of the ballast each time that the disk refuses it.
   * @param isLarge it gets all of the ballast of an exhausted disk at once
   */
  spend<T>(work: () => Promise<T>, isLarge?: boolean): Promise<T>;
  /** Ends the measurements. */
  close(): Promise<void>;
}

/** A disk without a minimum. */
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
  /** Bytes; 0 for no minimum. */
  readonly freeBytesMin: number;
  readonly ballast: Ballast;
  /** Called when a shortage begins, and with null when it ends. */
  readonly onChange: (shortage: Shortage | null) => void;
  /** Free bytes for this process; for tests. */
  readonly measure?: (directory: string) => Promise<number>;
}

/** Resolves with the `DiskSpace` of the folder's disk after the first measurement. Never rejects. */
export async function watchDiskSpace(options: DiskSpaceOptions): Promise<DiskSpace> {
  const space = new MeasuredDiskSpace(options);
  await space.start();
  return space;
}

/** Releases a part of the ballast of an exhausted disk, so that the folder can be locked. Never rejects. */
export async function makeSpaceToOpen(directory: string, ballast: Ballast): Promise<void> {
  if ((await usableBytesOf(directory).catch(() => Number.POSITIVE_INFINITY)) < EXHAUSTED_BYTES)
    await ballast.release(2);
}

class MeasuredDiskSpace implements DiskSpace {
  shortage: Shortage | null = null;
  private freeBytes = Number.POSITIVE_INFINITY;
  private refusedBytes = 0;
  private isExhausted = false;
  /** Number of the works that may spend the ballast now. */
  private spending = 0;
  /** The last change of the ballast; they are made one after the other. */
  private balancing: Promise<unknown> = Promise.resolve();
  private timer: NodeJS.Timeout | undefined;
  private isClosed = false;

  constructor(private readonly options: DiskSpaceOptions) {}

  take(bytes: number, mayUseReserve = false): void {
    const { freeBytesMin } = this.options;
    const left = this.freeBytes - bytes;
    if (freeBytesMin > 0 && left < freeBytesMin) {
      this.refusedBytes = Math.min(bytes, REFUSED_BYTES_MAX);
      this.become(this.facts());
    }
    const fitsReserve = mayUseReserve && !this.isExhausted && left >= freeBytesMin / FLOOR_SHARE;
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
    await this.balancing;
  }

  /** Without the ballast, entries would take the space that a trim needs. */
  async start(): Promise<void> {
    this.isExhausted = !(await this.options.ballast.hold(false));
    await this.measure();
  }

  /** Measures now, and again and again until `close`. The timer does not keep the process alive. */
  private async measure(): Promise<void> {
    const { directory, measure = usableBytesOf, freeBytesMin } = this.options;
    if (this.isExhausted && this.spending === 0)
      this.isExhausted = !(await this.inOrder((ballast) => ballast.hold(true)));
    this.freeBytes = await measure(directory).catch(() => Number.POSITIVE_INFINITY);
    if (this.isClosed) return;
    this.isExhausted ||= this.freeBytes < EXHAUSTED_BYTES;
    const needed = freeBytesMin + (this.shortage === null ? 0 : Math.max(RESUME_BYTES, this.refusedBytes));
    this.become(this.isExhausted || (freeBytesMin > 0 && this.freeBytes < needed) ? this.facts() : null);
    this.timer = setTimeout(() => void this.measure(), MEASURE_MS).unref();
  }

  private inOrder(change: (ballast: Ballast) => Promise<boolean>): Promise<boolean> {
    const changed = this.balancing.then(() => change(this.options.ballast));
    this.balancing = changed;
    return changed;
  }

  private exhaust(): void {
    this.isExhausted = true;
    this.freeBytes = 0;
    if (!this.isClosed) this.become(this.facts());
  }

  private facts(): Shortage {
    const freeBytes = Number.isFinite(this.freeBytes) ? this.freeBytes : 0;
    return { freeBytes, freeBytesMin: this.options.freeBytesMin };
  }

  private become(shortage: Shortage | null): void {
    const isChange = (shortage === null) !== (this.shortage === null);
    this.shortage = shortage;
    if (shortage === null) this.refusedBytes = 0;
    if (isChange) this.options.onChange(shortage);
  }
}

/** As `freeBytesOf`, but 0 when no file can be created. */
async function usableBytesOf(directory: string): Promise<number> {
  const { files, ffree } = await statfs(directory);
  return files > 0 && ffree === 0 ? 0 : freeBytesOf(directory);
}

/**
 * Free bytes for this process on the disk of a folder; infinite where the file system has no blocks.
 * Rejects with the system error of statfs(2).
 */
export async function freeBytesOf(directory: string): Promise<number> {
  // Blocks are counted in `frsize`, which older Node.js releases omit. On virtiofs, `bsize` is far larger.
  const { blocks, bavail, bsize, frsize = 0 }: StatsFs & { readonly frsize?: number } = await statfs(directory);
  return blocks === 0 ? Number.POSITIVE_INFINITY : bavail * (frsize > 0 ? frsize : bsize);
}
