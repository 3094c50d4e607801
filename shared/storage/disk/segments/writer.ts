/**
 * Batches appends for group commit. While one group is being made durable, later appends collect
 * and become the next group; so the number of syncs follows the speed of the disk and not the
 * number of appends, without a timer. Truncations wait in the same queue, and so follow the appends
 * made before them, and so does other work that changes segments.
 *
 * States: idle (nothing queued), writing (until the queue is empty), failed (after a fatal fault,
 * for good).
 *
 * When the disk is full, the group and every append queued after it are rejected, because they do
 * not follow the log any more; other queued work stays. The owner is told where the log then ends.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { LogRecord } from '#protocol/record';
import type { StorageError } from '#storage/log-store';
import { fatalFault, isTransient } from '#storage/storage-fault';
import { type EncodedGroup, encodeGroup, FrameKind, type KindedRecords } from '../format/frame';

/**
 * Makes groups and truncations durable: the segmented log. `running` is the CRC-32 of the records
 * up to `lastIndex`. Both methods reject with a `StorageError`.
 */
export interface GroupTarget {
  readonly lastIndex: number;
  readonly running: number;
  /** Throws a `StorageError` `full` if entries of this size must not be written now (`DiskSpace.take`). */
  takeSpace(bytes: number, mayUseReserve: boolean): void;
  /** @param isControl the group has only control records */
  appendGroup(group: EncodedGroup, isControl: boolean): Promise<void>;
  truncateAfter(index: number): Promise<void>;
}

interface Waiter {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

interface AppendParams {
  /** What has to be done before the records are written. */
  readonly prepared: readonly Promise<void>[];
  readonly mayUseReserve: boolean;
}

interface Append extends KindedRecords, AppendParams, Waiter {
  readonly bytes: number;
}

interface Truncation extends Waiter {
  readonly after: number;
}

interface Turn extends Waiter {
  readonly work: () => Promise<void>;
}

type Task = Append | Truncation | Turn;

/**
 * A group takes no further append at this size: it is copied once, and one write should not occupy
 * the disk for long.
 */
const GROUP_BYTES_MAX = 8 * 1024 * 1024;
/** A truncation for which no descriptor was free is tried again after this time. */
const TRUNCATE_RETRY_MS = 100;

interface GroupWriterEvents {
  /** The durable log has changed; called before the appends are resolved. */
  onDurable(): void;
  /**
   * Appends were rejected, and the log now ends at `index` at most; called before they are
   * rejected.
   */
  onRefused(index: number): void;
}

/** The queue in front of a `GroupTarget`. */
export class GroupWriter {
  /** When not null, every later write is rejected with it. */
  failure: StorageError | null = null;
  private queue: Task[] = [];
  private writing: Promise<void> | null = null;

  constructor(
    private readonly target: GroupTarget,
    private readonly events: GroupWriterEvents,
  ) {}

  /** Highest index up to which the durable log will not be changed by what is queued. */
  get stableIndex(): number {
    return this.queue.reduce(
      (least, task) => ('after' in task ? Math.min(least, task.after) : least),
      this.target.lastIndex,
    );
  }

  /**
   * Resolves when the records are durable, which they are not before all of `prepared` resolve.
   * Rejects with a `StorageError`.
   */
  append(records: readonly LogRecord[], kinds: readonly number[], params: AppendParams): Promise<void> {
    const bytes = records.reduce((sum, record) => sum + record.bytes.length, 0);
    return this.enqueue((waiter) => ({ records, kinds, bytes, ...params, ...waiter }));
  }

  /** Resolves when the records after `index` are removed durably. Rejects with a `StorageError`. */
  truncateAfter(index: number): Promise<void> {
    return this.enqueue((waiter) => ({ after: index, ...waiter }));
  }

  /** Runs `work` between two groups. If it rejects with a fatal `StorageError`, the writer stops. */
  inTurn(work: () => Promise<void>): Promise<void> {
    return this.enqueue((waiter) => ({ work, ...waiter }));
  }

  /** Resolves when the queue is empty. Never rejects. */
  async drain(): Promise<void> {
    while (this.writing !== null) await this.writing;
  }

  /** Stops the writer for a fault beside the log: everything queued is rejected with it. */
  fail(failure: StorageError): void {
    this.failure ??= failure;
    const tasks = this.queue;
    this.queue = [];
    for (const { reject } of tasks) reject(this.failure);
  }

  private enqueue(taskOf: (waiter: Waiter) => Task): Promise<void> {
    if (this.failure !== null) return Promise.reject(this.failure);
    return new Promise((resolve, reject) => {
      this.queue.push(taskOf({ resolve, reject }));
      this.writing ??= this.writeAll();
    });
  }

  /** Starts in the next microtask, so that appends of one turn make one group. */
  private async writeAll(): Promise<void> {
    await Promise.resolve();
    while (this.queue.length > 0) {
      const first = this.queue[0] as Task;
      if ('after' in first) await this.truncate(first);
      else if ('work' in first) await this.takeTurn(first);
      else await this.commit(this.nextGroup());
    }
    this.writing = null;
  }

  /** Removes from the queue the appends at its head that make one group. */
  private nextGroup(): Append[] {
    const group: Append[] = [];
    let bytes = 0;
    for (const task of this.queue) {
      if (!('records' in task) || (bytes > 0 && bytes + task.bytes > GROUP_BYTES_MAX)) break;
      group.push(task);
      bytes += task.bytes;
    }
    this.queue.splice(0, group.length);
    return group;
  }

  private async commit(group: Append[]): Promise<void> {
    try {
      for (const { prepared } of group) for (const work of prepared) await work;
      const encoded = encodeGroup(group, this.target.running);
      const mayUseReserve = group.every((append) => append.mayUseReserve);
      const isControl = !group.some(hasEntry);
      if (encoded !== null && !isControl) this.target.takeSpace(encoded.bytes.length, mayUseReserve);
      if (encoded !== null) await this.target.appendGroup(encoded, isControl);
    } catch (cause) {
      this.refuse(group, cause);
      return;
    }
    this.events.onDurable();
    for (const { resolve } of group) resolve();
  }

  /** The truncation stays at the head of the queue until it is done: `stableIndex` counts on it. */
  private async truncate(task: Truncation): Promise<void> {
    try {
      await this.target.truncateAfter(task.after);
    } catch (cause) {
      if (isTransient(cause)) return pause(TRUNCATE_RETRY_MS);
      this.fail(fatalFault(`the log could not be truncated after record ${task.after}`, cause));
      return;
    }
    this.queue.shift();
    this.events.onDurable();
    task.resolve();
  }

  private async takeTurn({ work, resolve, reject }: Turn): Promise<void> {
    this.queue.shift();
    try {
      await work();
      resolve();
    } catch (cause) {
      const fault = isTransient(cause) ? cause : fatalFault('the log could not be rearranged', cause);
      if (fault.fatal) this.fail(fault);
      reject(fault);
    }
  }

  private refuse(group: readonly Append[], cause: unknown): void {
    const fault = isTransient(cause) ? cause : fatalFault('the log could not be written', cause);
    if (fault.fatal) this.failure = fault;
    const refused: Task[] = [...group];
    const kept: Task[] = [];
    for (const task of this.queue) (fault.fatal || 'records' in task ? refused : kept).push(task);
    this.queue = kept;
    this.events.onRefused(this.stableIndex);
    for (const { reject } of refused) reject(fault);
  }
}

function hasEntry({ kinds }: KindedRecords): boolean {
  return kinds.some((kind) => kind !== FrameKind.control);
}
