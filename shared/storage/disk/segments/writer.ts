/**
 * Queues all writes to the segments, and batches appends for group commit.
 *
 * While one group is being made durable, later appends collect and become the next group. The number of syncs
 * thus follows the speed of the disk rather than the number of appends, and no timer is needed. Truncations
 * and other changes to segments wait in the same queue, so they run after the appends that were made before
 * them.
 *
 * An erase record begins a segment, so the records before it and those from it on are written separately.
 *
 * When the disk is full, the group is rejected. So is every append queued after it, because those records
 * would no longer follow the end of the log. Other queued work stays, and `onRefused` reports where the log
 * ends. After a fatal fault, the writer rejects all work permanently.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type LogRecord, restartsChecksum } from '#protocol/record';
import type { StorageError } from '#storage/log-store';
import { changeFault, fatalFault, isTransient } from '#storage/storage-fault';
import { type EncodedGroup, encodeGroup, FrameKind, type KindedRecords } from '../format/frame';

/**
 * The segmented log as the writer sees it (operations/group-target.ts). `running` is the CRC-32 of the
 * records up to `lastIndex`. `appendGroup` and `truncateAfter` resolve when the change is durable, and reject
 * with a `StorageError`.
 */
export interface GroupTarget {
  readonly lastIndex: number;
  readonly running: number;
  /**
   * Throws a `StorageError` if entries of this size must not be written now, such as `full` from
   * `DiskSpace.take`.
   */
  takeSpace(bytes: number, mayUseReserve: boolean): void;
  /**
   * @param isControl the group has only control records
   * @param onWritten as in `LogStore.append`
   */
  appendGroup(group: EncodedGroup, isControl: boolean, onWritten: () => void): Promise<void>;
  truncateAfter(index: number): Promise<void>;
  /** Makes the next group begin a segment. */
  roll(): Promise<void>;
}

interface Waiter {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

interface AppendParams {
  /** Work that must finish before the records are written, such as indexing them. */
  readonly indexed: Promise<void> | null;
  /** The entries may use the free space that the store otherwise keeps in reserve (io/disk-space.ts). */
  readonly mayUseReserve: boolean;
  /** The writer calls this between the write and the end of its sync (`LogStore.append`). */
  readonly onWritten?: (() => void) | undefined;
}

interface Append extends KindedRecords, AppendParams, Waiter {
  readonly bytes: number;
}

interface Truncation extends Waiter {
  readonly after: number;
}

/** Other work that needs the segments to itself, such as a split or a patch. */
interface Turn extends Waiter {
  readonly work: () => Promise<void>;
}

type Task = Append | Truncation | Turn;

/**
 * The size limit of a group, unless a single append is larger. A group is copied into one buffer, and its
 * write should not occupy the disk for long.
 */
const GROUP_BYTES_MAX = 8 * 1024 * 1024;
/** The delay before a truncation is retried after a transient fault, such as a lack of descriptors. */
const TRUNCATE_RETRY_MS = 100;

interface GroupWriterEvents {
  /** Called when the durable log has changed, before the promises of that change resolve. */
  onDurable(): void;
  /**
   * Called just before appends are rejected. Once the queued truncations are done, the log ends at `index`.
   */
  onRefused(index: number): void;
}

/** The queue in front of a `GroupTarget`. */
export class GroupWriter {
  /** The fatal fault that has stopped the writer, or null. Every later write is rejected with it. */
  failure: StorageError | null = null;
  private queue: Task[] = [];
  private writing: Promise<void> | null = null;
  /** The end of the log before the appends that are being written, or infinity if there are none. */
  private beforeGroup = Number.POSITIVE_INFINITY;

  constructor(
    private readonly target: GroupTarget,
    private readonly events: GroupWriterEvents,
  ) {}

  /** The last durable index that no queued truncation will remove. */
  get stableIndex(): number {
    return this.queue.reduce(
      (least, task) => ('after' in task ? Math.min(least, task.after) : least),
      Math.min(this.target.lastIndex, this.beforeGroup),
    );
  }

  /**
   * Queues records, which are written once `params.indexed` has resolved. Resolves when the records
   * are durable. Rejects with a `StorageError`.
   */
  append(records: readonly LogRecord[], kinds: readonly number[], params: AppendParams): Promise<void> {
    const bytes = records.reduce((sum, record) => sum + record.bytes.length, 0);
    return this.enqueue((waiter) => ({ records, kinds, bytes, ...params, ...waiter }));
  }

  /** Resolves when the records after `index` are removed durably. Rejects with a `StorageError`. */
  truncateAfter(index: number): Promise<void> {
    return this.enqueue((waiter) => ({ after: index, ...waiter }));
  }

  /**
   * Runs `work` between two groups. If its failure is not transient (see `changeFault`), the writer
   * stops.
   */
  runBetweenGroups(work: () => Promise<void>): Promise<void> {
    return this.enqueue((waiter) => ({ work, ...waiter }));
  }

  /** Resolves when the queue is empty. Never rejects. */
  async drain(): Promise<void> {
    while (this.writing !== null) await this.writing;
  }

  /**
   * Stops the writer permanently, and rejects all queued work. The store also calls this after a fatal fault
   * outside the segments, such as a failed write of the hard state.
   */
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

  /** Works through the queue until it is empty. */
  private async writeAll(): Promise<void> {
    // Waiting one microtask lets the appends that are made synchronously with the first one join its group.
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
    const before = this.target.lastIndex;
    const mayUseReserve = group.every((append) => append.mayUseReserve);
    const onWritten = (): void => {
      for (const append of group) append.onWritten?.();
    };
    this.beforeGroup = before;
    try {
      for (const { indexed } of group) if (indexed !== null) await indexed;
      const pieces = splitAtErasures(group);
      for (const piece of pieces)
        await this.write(piece, mayUseReserve, piece === pieces.at(-1) ? onWritten : () => undefined);
    } catch (cause) {
      if (isTransient(cause) && this.target.lastIndex > before) await this.undoTo(before);
      this.refuse(group, this.failure ?? cause);
      return;
    } finally {
      this.beforeGroup = Number.POSITIVE_INFINITY;
    }
    this.events.onDurable();
    for (const { resolve } of group) resolve();
  }

  private async write(piece: readonly KindedRecords[], mayUseReserve: boolean, onWritten: () => void): Promise<void> {
    const encoded = encodeGroup(piece, this.target.running);
    if (encoded === null) return;
    // A group with only control records, such as a trim, must be written even on a full disk. It therefore
    // skips `takeSpace`.
    const isControl = !piece.some(hasEntry);
    if (!isControl) this.target.takeSpace(encoded.bytes.length, mayUseReserve);
    const first = piece[0]?.records[0];
    if (first !== undefined && restartsChecksum(first)) await this.target.roll();
    await this.target.appendGroup(encoded, isControl, onWritten);
  }

  /** Removes the pieces that were written before one was refused, because an append is all or nothing. */
  private async undoTo(index: number): Promise<void> {
    const task = { after: index, resolve: () => undefined, reject: () => undefined };
    this.queue.unshift(task);
    while (this.queue[0] === task) await this.truncate(task);
  }

  /**
   * Attempts a truncation. The task stays at the head of the queue until it succeeds, so that `stableIndex`
   * takes it into account and `writeAll` retries it.
   */
  private async truncate(task: Truncation): Promise<void> {
    try {
      await this.target.truncateAfter(task.after);
    } catch (cause) {
      const fault = changeFault(`the log could not be truncated after record ${task.after}`, cause);
      if (!fault.fatal) return pause(TRUNCATE_RETRY_MS);
      this.fail(fault);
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
      const fault = changeFault('the log could not be rearranged', cause);
      if (fault.fatal) this.fail(fault);
      reject(fault);
    }
  }

  /** Rejects a failed group and all queued appends. A fatal fault rejects the other queued work too. */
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

/** Divides appends into pieces in which only the first record can be an erase record. */
function splitAtErasures(appends: readonly KindedRecords[]): (readonly KindedRecords[])[] {
  if (!appends.some(({ records }) => records.some(restartsChecksum))) return [appends];
  const records = appends.flatMap((append) => append.records);
  const kinds = appends.flatMap((append) => append.kinds);
  const starts = records.flatMap((record, at) => (at === 0 || restartsChecksum(record) ? at : []));
  return starts.map((start, at) => [
    { records: records.slice(start, starts[at + 1]), kinds: kinds.slice(start, starts[at + 1]) },
  ]);
}

function hasEntry({ kinds }: KindedRecords): boolean {
  return kinds.some((kind) => kind !== FrameKind.control);
}
