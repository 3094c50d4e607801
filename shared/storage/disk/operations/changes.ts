/**
 * Admits and orders the changes to an open store, and decides which of their faults stop the store.
 *
 * There are two queues. Changes of small files, such as the hard state, go through `changeSmallFiles`.
 * Changes of segments go through the writer, between two groups (`runBetweenGroups`).
 */
import {
  changeFault,
  closedFault,
  isDamage,
  isOutOfSpace,
  storageFault,
  throwChangeFault,
} from '#storage/storage-fault';
import type { StoreFiles } from '../format/files';
import type { DiskSpace } from '../io/disk-space';
import type { StoreLock } from '../io/lock/lock';
import type { GroupWriter } from '../segments/writer';
import type { StoreParts } from '../store-parts';
import { aroundUnreadable } from './group-target';

interface ChangeParts extends StoreParts {
  readonly writer: GroupWriter;
  readonly space: DiskSpace;
  readonly lock: Pick<StoreLock, 'check'>;
  readonly isClosing: () => boolean;
  readonly onDamage: (error: unknown) => void;
}

export class StoreChanges {
  /**
   * Whether an operation that `orFault` runs, such as a snapshot or a drop, has failed on a full disk since
   * the last `DiskLogStore.pruneSetAside`. The next call of that method then tries to free space.
   */
  wasRefusedSpace = false;
  /** The end of the queue of small-file changes. */
  private smallFileChanges: Promise<void> = Promise.resolve();

  constructor(private readonly parts: ChangeParts) {}

  get isClosing(): boolean {
    return this.parts.isClosing();
  }

  /** The fault that has stopped all writes, or null while the store works. */
  get failure(): Error | null {
    return this.parts.writer.failure;
  }

  /** Resolves when the small-file changes that were queued so far have ended. Never rejects. */
  settled(): Promise<void> {
    return this.smallFileChanges;
  }

  checkOpen(): void {
    if (this.isClosing) throw closedFault();
  }

  checkWritable(): void {
    this.checkOpen();
    if (this.parts.writer.failure !== null) throw this.parts.writer.failure;
    this.parts.lock.check();
  }

  /**
   * Runs a change of small files after the earlier changes. Any failure stops the store, except a transient
   * one, such as a lack of space (see `changeFault`).
   *
   * The option `check` runs just before the change, and may throw to refuse it without stopping the store. If
   * `isEssential` returns true, the change may spend the ballast (io/ballast.ts) on a full disk.
   *
   * @param what the beginning of the error message
   */
  async changeSmallFiles(
    what: string,
    change: (files: StoreFiles) => Promise<void>,
    { check = (): void => undefined, isEssential = (): boolean => true } = {},
  ): Promise<void> {
    this.checkWritable();
    const { files, space } = this.parts;
    const changed = this.smallFileChanges.then(async () => {
      if (this.parts.writer.failure !== null) throw this.parts.writer.failure;
      check();
      // `spend` recognises a full disk only by a `StorageError`.
      const attempt = (): Promise<void> => change(files).catch(throwChangeFault(what));
      try {
        await (isEssential() ? space.spend(attempt) : attempt());
      } catch (cause) {
        const fault = changeFault(what, cause);
        space.recordFault(fault);
        if (fault.fatal) this.parts.writer.fail(fault);
        throw fault;
      }
    });
    this.smallFileChanges = changed.catch(() => undefined);
    return changed;
  }

  /** Runs a change like `changeSmallFiles`, but does not spend the ballast on it. */
  readonly changeSmallFilesIfSpace = (what: string, change: () => Promise<void>): Promise<void> =>
    this.changeSmallFiles(what, change, { isEssential: () => false });

  /**
   * Runs a change of segments between two groups of the writer. If an unreadable sector is in the way, the
   * change is repeated on a copy of the segment.
   */
  readonly runBetweenGroups = async (work: () => Promise<void>): Promise<void> => {
    this.checkWritable();
    return this.parts.writer.runBetweenGroups(() => aroundUnreadable(this.parts, work));
  };

  /**
   * Stops the store after a failure of background work, and calls `onDamage` if the cause is damage. Work
   * that has only lacked space or descriptors is left to its next run.
   */
  failInBackground(what: string, cause: unknown): void {
    if (isDamage(cause)) this.parts.onDamage(cause);
    const fault = changeFault(what, cause);
    if (fault.code !== 'full') this.parts.writer.fail(fault);
  }

  /** Returns `work`, and calls `onDamage` if it rejects with `damaged`. */
  reporting<T>(work: Promise<T>): Promise<T> {
    return work.catch((error: unknown) => {
      if (isDamage(error)) this.parts.onDamage(error);
      throw error;
    });
  }

  /**
   * Runs `work`, turns its failure into a `StorageError`, and notes a full disk. It does not stop the store.
   */
  async orFault<T>(what: string, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (cause) {
      const fault = storageFault(what, cause);
      this.wasRefusedSpace ||= isOutOfSpace(fault);
      this.parts.space.recordFault(fault);
      throw fault;
    }
  }
}
