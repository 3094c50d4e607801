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
 * A disk that refuses a write is *exhausted*: its ballast is released, and no entry is taken until
 * the ballast is back.
 */
import type { StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { BATCH_BYTES_MAX } from '#protocol/limits';
import type { Shortage } from '../log-store';
import { isOutOfSpace, tooLittleRoom } from '../storage-fault';
import type { Ballast } from './ballast';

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
export interface Room {
  /** Null while there is room. */
  readonly shortage: Shortage | null;
  /** Throws a `StorageError` `full` when entries of so many bytes are not to be written now. */
  take(bytes: number, mayUseReserve?: boolean): void;
  /** A write has failed. If the disk is full, the ballast is gone when this resolves. */
  recordFault(fault: unknown): Promise<void>;
  /** Ends the measurements. */
  close(): Promise<void>;
}

/** A disk without a minimum. */
export const UNLIMITED: Room = {
  shortage: null,
  take: () => undefined,
  recordFault: async () => undefined,
  close: async () => undefined,
};

interface RoomOptions {
  readonly directory: string;
  /** Bytes; 0 for no minimum. */
  readonly freeBytesMin: number;
  readonly ballast: Ballast;
  /** Called when a shortage begins, and with null when it ends. */
  readonly onChange: (shortage: Shortage | null) => void;
  /** Free bytes for this process; for tests. */
  readonly measure?: (directory: string) => Promise<number>;
}

/** Resolves with the room of the folder's disk, measured once. Never rejects. */
export async function watchRoom(options: RoomOptions): Promise<Room> {
  const room = new MeasuredRoom(options);
  await room.measure();
  return room;
}

/** Releases the ballast of an exhausted disk, so that the folder can be locked. Never rejects. */
export async function makeRoomToOpen(directory: string, ballast: Ballast): Promise<void> {
  if ((await freeBytesOf(directory).catch(() => Number.POSITIVE_INFINITY)) < EXHAUSTED_BYTES) await ballast.release();
}

class MeasuredRoom implements Room {
  shortage: Shortage | null = null;
  private freeBytes = Number.POSITIVE_INFINITY;
  private refusedBytes = 0;
  private hasBallast = false;
  private isExhausted = false;
  /** The last change of the ballast; they are made one after the other. */
  private balancing: Promise<void> = Promise.resolve();
  private timer: NodeJS.Timeout | undefined;
  private isClosed = false;

  constructor(private readonly options: RoomOptions) {}

  take(bytes: number, mayUseReserve = false): void {
    const { freeBytesMin } = this.options;
    const left = this.freeBytes - bytes;
    if (freeBytesMin > 0 && left < freeBytesMin) {
      this.refusedBytes = Math.min(bytes, REFUSED_BYTES_MAX);
      this.become(this.facts());
    }
    const fitsReserve = mayUseReserve && !this.isExhausted && left >= freeBytesMin / FLOOR_SHARE;
    if (this.shortage !== null && !fitsReserve) throw tooLittleRoom('the log was not extended', this.shortage);
    this.freeBytes = left;
  }

  async recordFault(fault: unknown): Promise<void> {
    if (isOutOfSpace(fault) && !this.isClosed) await this.inOrder(() => this.exhaust());
  }

  close(): Promise<void> {
    this.isClosed = true;
    clearTimeout(this.timer);
    return this.balancing;
  }

  /** Measures now, and again and again until `close`. The timer does not keep the process alive. */
  async measure(): Promise<void> {
    const { directory, measure = freeBytesOf, freeBytesMin } = this.options;
    await this.inOrder(() => this.holdBallast());
    this.freeBytes = await measure(directory).catch(() => Number.POSITIVE_INFINITY);
    if (this.isClosed) return;
    if (this.freeBytes < EXHAUSTED_BYTES) await this.inOrder(() => this.exhaust());
    const needed = freeBytesMin + (this.shortage === null ? 0 : Math.max(RESUME_BYTES, this.refusedBytes));
    this.become(this.isExhausted || (freeBytesMin > 0 && this.freeBytes < needed) ? this.facts() : null);
    if (!this.isClosed) this.timer = setTimeout(() => void this.measure(), MEASURE_MS).unref();
  }

  private inOrder(change: () => Promise<void>): Promise<void> {
    this.balancing = this.balancing.then(change);
    return this.balancing;
  }

  private async holdBallast(): Promise<void> {
    if (this.hasBallast || this.isClosed) return;
    this.hasBallast = await this.options.ballast.hold();
    // Without it, entries would take the room that a trim needs.
    this.isExhausted = !this.hasBallast;
  }

  private async exhaust(): Promise<void> {
    this.isExhausted = true;
    this.hasBallast = false;
    this.become(this.facts());
    await this.options.ballast.release();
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

/**
 * Free bytes for this process on the disk of a folder; infinite where the file system has no blocks.
 * Rejects with the system error of statfs(2).
 */
export async function freeBytesOf(directory: string): Promise<number> {
  // Blocks are counted in `frsize`, which older Node.js releases omit. On virtiofs, `bsize` is far larger.
  const { blocks, bavail, bsize, frsize = 0 }: StatsFs & { readonly frsize?: number } = await statfs(directory);
  return blocks === 0 ? Number.POSITIVE_INFINITY : bavail * (frsize > 0 ? frsize : bsize);
}
