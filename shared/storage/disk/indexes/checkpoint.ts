/**
 * Reads, writes and removes the *checkpoint*: a file with everything that an open derives from the log up to
 * some durable record. With it, a start reads only the later records, and the scrub verifies the rest
 * afterwards.
 *
 * - The checkpoint is written whenever the log has grown by `everyBytes`, and when the store closes. No
 *   append waits for it. A failed write only makes the next start slower.
 * - It is used only by the store that wrote it, and only if the segment files match its description
 *   (segments/covered-log.ts). Otherwise the open reads the whole log.
 * - It is removed durably before records that it covers are truncated. A crash in between leaves the whole
 *   log without a checkpoint, rather than a checkpoint of records that are gone.
 * - It is removed before an erasure replaces a segment, which changes the sizes and CRCs that it describes.
 * - It is also removed when damage is found that cannot be patched. The next open then reads the whole log,
 *   and repairs the store.
 *
 * The content is JSON rather than a binary format, because it is small: a few numbers for each segment, the
 * control records, the postings in the memtables of the indexes, and the consumers' names.
 */
import type { OutlineFacts } from '#protocol/log/outline';
import { isDamage, unlessDamaged } from '#storage/storage-fault';
import { CHECKPOINT, type StoreLocation } from '../format/files';
import { readSmallFile, removeSmallFile, replaceSmallFile } from '../io/small-file';
import type { CoveredLog } from '../segments/covered-log';
import type { SavedIndexes } from './indexes';

/** A checkpoint of an unknown version is ignored, and the open reads the whole log once. */
const VERSION = 4;
const READABLE_VERSIONS: readonly unknown[] = [2, 3, VERSION];

/**
 * A close writes a checkpoint only if the log has grown by at least `everyBytes / CLOSE_DIVISOR` since the
 * previous one. Fewer bytes are read so quickly that a checkpoint is not worth writing.
 */
const CLOSE_DIVISOR = 32;

/** The content of checkpoint.json. */
export interface Checkpoint extends SavedIndexes {
  readonly storeId: string;
  readonly log: CoveredLog;
  /** The outline of the records that `log` covers. */
  readonly outline: OutlineFacts;
  /**
   * `outline` omits the records up to this index, which base.json has. The field is absent before version 4,
   * and the outline is then complete.
   */
  readonly after?: number;
}

/** Resolves with null if the checkpoint is missing, damaged, of an unknown version, or from another store. */
export async function readCheckpoint(
  { fileSystem, directory }: StoreLocation,
  storeId: string,
): Promise<Checkpoint | null> {
  const value = await unlessDamaged(readSmallFile(fileSystem, { directory, name: CHECKPOINT }));
  const { format, ...checkpoint } = (value ?? {}) as { readonly format?: unknown } & Checkpoint;
  return READABLE_VERSIONS.includes(format) && checkpoint.storeId === storeId ? checkpoint : null;
}

/** Writes and removes the checkpoint of an open store. */
export class CheckpointKeeper {
  private writing: Promise<void> = Promise.resolve();
  private isWriting = false;
  private isForbidden = false;
  private isSuspended = false;

  constructor(
    private readonly location: StoreLocation,
    private readonly everyBytes: number,
    /** The number of bytes in the log after the checkpoint. */
    private uncoveredBytes: number,
    /**
     * An upper bound of the last index that the file covers. It is infinite if the open has not used a
     * checkpoint, because an unused file may cover any index.
     */
    private coveredIndex = Number.POSITIVE_INFINITY,
  ) {}

  /** Notes that the log has grown by this many durable bytes. */
  note(bytes: number): void {
    this.uncoveredBytes += bytes;
  }

  /**
   * Starts to write a checkpoint if the log has grown enough. `make` returns null if no checkpoint is
   * possible now.
   */
  saveIfDue(make: () => Checkpoint | null): void {
    if (this.uncoveredBytes >= this.everyBytes && !this.isWriting) this.save(make());
  }

  /**
   * Writes a checkpoint when the store closes, if the log has grown enough (see `CLOSE_DIVISOR`). A failed
   * write is ignored.
   */
  async saveLast(make: () => Checkpoint | null): Promise<void> {
    await this.writing;
    if (this.uncoveredBytes >= this.everyBytes / CLOSE_DIVISOR) this.save(make());
    await this.writing;
  }

  /**
   * Removes the checkpoint durably if it may cover records after `index`; −1 removes any checkpoint. Rejects
   * with a `StorageError` `full` if no file descriptor is free, and otherwise with the system error.
   */
  async dropAbove(index: number): Promise<void> {
    await this.writing;
    if (this.coveredIndex <= index) return;
    const { fileSystem, directory } = this.location;
    await removeSmallFile(fileSystem, { directory, name: CHECKPOINT });
    this.coveredIndex = 0;
  }

  /** Removes the checkpoint durably, and writes none until `work` has ended. Rejects like `dropAbove`. */
  async without(work: () => Promise<void>): Promise<void> {
    this.isSuspended = true;
    try {
      await this.dropAbove(-1);
      await work();
    } finally {
      this.isSuspended = false;
    }
  }

  /**
   * Runs a read of the log. If the read finds damage, this method removes the checkpoint and stops writing
   * new ones before it rejects, so that the next open reads the whole log.
   */
  async watch<T>(read: () => Promise<T>): Promise<T> {
    try {
      return await read();
    } catch (error) {
      if (isDamage(error)) await this.forbid();
      throw error;
    }
  }

  private async forbid(): Promise<void> {
    this.isForbidden = true;
    // If the removal fails, a read or the scrub finds the damage again after the next open.
    await this.dropAbove(-1).catch(() => undefined);
  }

  private save(checkpoint: Checkpoint | null): void {
    if (checkpoint === null || this.isForbidden || this.isSuspended) return;
    const { fileSystem, directory } = this.location;
    this.uncoveredBytes = 0;
    this.coveredIndex = checkpoint.outline.lastIndex;
    this.isWriting = true;
    this.writing = replaceSmallFile(fileSystem, { directory, name: CHECKPOINT }, { format: VERSION, ...checkpoint })
      .catch(() => undefined)
      .finally(() => {
        this.isWriting = false;
      });
  }
}
