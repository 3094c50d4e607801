/**
 * Reads many small ranges of open files, for scattered reads of records and for index blocks. The ranges of
 * all concurrent callers go in batches to one reading thread (reading-thread.ts).
 *
 * If the thread does not read a range, for whatever reason, the range is read with `OpenFile.read` instead.
 * That read also reports any error.
 */
import type { OpenFile } from '#storage/disk/io/file-system';
import { BATCH_BYTES, BATCH_RANGES, ReadingThread } from './reading-thread';

export interface FileRange {
  readonly file: OpenFile;
  readonly position: number;
  readonly length: number;
}

/**
 * Receives the ranges in order, each as a part of a buffer that is valid only during the call. The part
 * is short at the end of a file.
 */
export type TakeRange<Range> = (range: Range, buffer: Buffer, start: number, end: number) => void;

/** The ranges of one `read` call. They always go into the same batch. */
interface Job {
  readonly ranges: readonly FileRange[];
  readonly bytes: number;
  readonly take: TakeRange<FileRange>;
  /** Receives the number of ranges that were passed to `take`. `read` reads the remaining ranges itself. */
  readonly resolve: (count: number) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * The minimum time between two attempts to start the thread. A start may fail for lack of descriptors or
 * memory, which can be transient.
 */
const RESTART_MS = 10_000;

/** A single range up to this size is read without the thread. A larger one would leave too much garbage. */
const OWN_BUFFER_BYTES_MAX = 64 * 1024;

export class Gatherer {
  private thread: ReadingThread | null = null;
  private startedAt = Number.NEGATIVE_INFINITY;
  private waiting: Job[] = [];
  /** The jobs that the thread is reading. */
  private batch: readonly Job[] = [];
  /** `wake` has scheduled the start of a batch. */
  private isDue = false;
  private isClosed = false;

  /**
   * Reads the ranges, and passes each to `take`. The files must stay open until the promise settles. Rejects
   * with a system error, or with what `take` throws.
   */
  async read<Range extends FileRange>(ranges: readonly Range[], take: TakeRange<Range>): Promise<void> {
    const bytes = ranges.reduce((sum, { length }) => sum + length, 0);
    const suitsThread =
      (ranges.length > 1 || bytes > OWN_BUFFER_BYTES_MAX) &&
      ranges.length <= BATCH_RANGES &&
      bytes <= BATCH_BYTES &&
      ranges.every(({ file }) => file.descriptor !== undefined);
    const taken = suitsThread ? await this.enqueue(ranges, bytes, take as TakeRange<FileRange>) : 0;
    for (let at = taken; at < ranges.length; at += 1) {
      const range = ranges[at] as Range;
      const buffer = Buffer.allocUnsafe(range.length);
      take(range, buffer, 0, await range.file.read(buffer, range.position));
    }
  }

  /** Ends the thread. Reads continue without it. */
  async close(): Promise<void> {
    this.isClosed = true;
    await this.thread?.end();
  }

  private enqueue(ranges: readonly FileRange[], bytes: number, take: Job['take']): Promise<number> {
    return new Promise((resolve, reject) => {
      this.waiting.push({ ranges, bytes, take, resolve, reject });
      this.wake();
    });
  }

  /**
   * Schedules a batch, unless one is scheduled or running. The start waits for the other requests of this
   * turn of the event loop, so that they share the batch.
   */
  private wake(): void {
    if (this.isDue || this.batch.length > 0 || this.waiting.length === 0) return;
    this.isDue = true;
    setImmediate(() => {
      this.isDue = false;
      this.startBatch();
    });
  }

  private startBatch(): void {
    const thread = this.runningThread();
    if (thread === null) {
      for (const { resolve } of this.waiting.splice(0)) resolve(0);
      return;
    }
    let bytes = 0;
    let count = 0;
    const end = this.waiting.findIndex((job) => {
      bytes += job.bytes;
      count += job.ranges.length;
      return bytes > BATCH_BYTES || count > BATCH_RANGES;
    });
    this.batch = this.waiting.splice(0, end < 0 ? this.waiting.length : end);
    for (const { ranges } of this.batch)
      for (const { file, position, length } of ranges) thread.add(file.descriptor as number, position, length);
    thread.start();
  }

  /**
   * Delivers the first `count` ranges of the batch, which the thread has read into `bytes`, and starts the
   * next batch.
   */
  private finishBatch(bytes: Buffer, count: number): void {
    let start = 0;
    let left = count;
    for (const job of this.batch) {
      deliver(job, bytes, start, Math.min(left, job.ranges.length));
      start += job.bytes;
      left = Math.max(0, left - job.ranges.length);
    }
    this.batch = [];
    if (this.waiting.length > 0 && !this.isDue) this.startBatch();
  }

  /** Returns the thread, and starts it if necessary. Returns null if reads must do without it for now. */
  private runningThread(): ReadingThread | null {
    if (this.isClosed) return null;
    if (this.thread?.hasEnded === false) return this.thread;
    if (performance.now() - this.startedAt < RESTART_MS) return null;
    this.startedAt = performance.now();
    try {
      const thread: ReadingThread = new ReadingThread((count) => this.finishBatch(thread.bytes, count));
      this.thread = thread;
      return thread;
    } catch {
      return null;
    }
  }
}

function deliver({ ranges, take, resolve, reject }: Job, bytes: Buffer, first: number, count: number): void {
  try {
    for (let at = 0, start = first; at < count; at += 1) {
      const range = ranges[at] as FileRange;
      take(range, bytes, start, start + range.length);
      start += range.length;
    }
    resolve(count);
  } catch (error) {
    reject(error);
  }
}
