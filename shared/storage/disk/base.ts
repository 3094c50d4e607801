/**
 * Keeps the base of a log that has lost its beginning: the last record that was dropped, and what
 * the store still has to know of the records up to it. These are the epochs, the control records
 * and the running checksum, so a log with a base tells an epoch, a seq, the newest configuration
 * and where two logs part as if it were whole.
 *
 * A base is the end of a segment. It is durable before the files of the segments up to it are
 * removed; what a crash leaves of them is removed by the next open (segments/recovery.ts). The
 * records up to a base are committed, and the promise says so before the base is written. So no
 * truncation can reach it.
 */
import type { OutlineFacts } from '#protocol/log/outline';
import { BASE, type StorePlace } from './files';
import { readSmallFile, replaceSmallFile } from './small-file';

/** A point between two records. */
export interface LogPoint {
  /** The record before it; 0 for the beginning of the log. */
  readonly index: number;
  /** Running CRC-32 of the records' bytes up to `index`. */
  readonly running: number;
}

/** The content of base.json. */
export interface LogBase {
  readonly running: number;
  /** Of the records that were dropped. */
  readonly outline: OutlineFacts;
  /**
   * Of the hashes of ids, in all runs of the store (ids/hash.ts): the log id, or that of the log from
   * which this one was restored.
   */
  readonly salt: string;
}

/** The base of a log that has its first record. */
export const NO_BASE: LogBase = { running: 0, outline: { lastIndex: 0, epochs: [], controls: [] }, salt: '' };

/** Where the log begins: behind the last record that was dropped. */
export function pointOf({ running, outline }: LogBase): LogPoint {
  return { index: outline.lastIndex, running };
}

/**
 * The base of the log in the folder. Rejects with a `StorageError` `damaged` when it does not match
 * its checksum: the records after it cannot be understood then.
 */
export async function readBase({ fileSystem, directory }: StorePlace): Promise<LogBase> {
  return ((await readSmallFile(fileSystem, { directory, name: BASE })) as LogBase | null) ?? NO_BASE;
}

/** Makes the base durable. Rejects with a `StorageError`, as `replaceSmallFile`. */
export function writeBase({ fileSystem, directory }: StorePlace, base: LogBase): Promise<void> {
  return replaceSmallFile(fileSystem, { directory, name: BASE }, base);
}
