/** Admits and orders the changes to an open store, and decides which of their faults stop it. */
import { closedFault, fatalFault, isDamage, isOutOfSpace, isTransient, storageFault } from '#storage/storage-fault';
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
  /** A snapshot or a drop has found the disk full since the last `pruneSetAside`. */
  wasRefusedSpace = false;
  /** The last write of a small file; they are written one after the other. */
  private keeping: Promise<void> = Promise.resolve();

  constructor(private readonly parts: ChangeParts) {}

  get isClosing(): boolean {
    return this.parts.isClosing();
  }

  /** The fault that stopped all writes; null while the store works. */
  get failure(): Error | null {
    return this.parts.writer.failure;
  }

  /** Resolves after the changes of small files that were asked for so far. Never rejects. */
  settled(): Promise<void> {
    return this.keeping;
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
   * Changes a small file after the changes before it. A failure other than a full disk stops the
   * store.
   */
  async keep(
    fails: string,
    change: (files: StoreFiles) => Promise<void>,
    { check = (): void => undefined, isEssential = (): boolean => true } = {},
  ): Promise<void> {
    this.checkWritable();
    const { files, space } = this.parts;
    const keeping = this.keeping.then(async () => {
      if (this.parts.writer.failure !== null) throw this.parts.writer.failure;
      check();
      try {
        await (isEssential() ? space.spend(() => change(files)) : change(files));
      } catch (cause) {
        space.recordFault(cause);
        const fault = isTransient(cause) ? cause : fatalFault(fails, cause);
        if (fault.fatal) this.parts.writer.fail(fault);
        throw fault;
      }
    });
    this.keeping = keeping.catch(() => undefined);
    return keeping;
  }

  /** As `keep`, for a change that is not worth the ballast. */
  readonly keepIfSpace = (fails: string, change: () => Promise<void>): Promise<void> =>
    this.keep(fails, change, { isEssential: () => false });

  /** Changes segments between two groups. */
  readonly inTurn = async (work: () => Promise<void>): Promise<void> => {
    this.checkWritable();
    return this.parts.writer.inTurn(() => aroundUnreadable(this.parts, work));
  };

  /** Work that nobody waits for has failed. */
  failBeside(what: string, cause: unknown): void {
    if (isDamage(cause)) this.parts.onDamage(cause);
    this.parts.writer.fail(storageFault(what, cause));
  }

  reporting<T>(work: Promise<T>): Promise<T> {
    return work.catch((error: unknown) => {
      if (isDamage(error)) this.parts.onDamage(error);
      throw error;
    });
  }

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
