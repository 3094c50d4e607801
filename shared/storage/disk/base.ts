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
 *
 * No record can be understood without the base, so a spare copy lies beside it.
 */
import type { OutlineFacts } from '#protocol/log/outline';
import { isPassing, unlessDamaged } from '../storage-fault';
import { BASE, type StorePlace } from './files';
import { firstIndexOf, segmentName } from './segments/segment';
import { readSmallFile, replaceSmallFile } from './small-file';

/** File name of the copy. Older releases neither read nor update it. */
export const SPARE_BASE = 'base.spare.json';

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

/** Makes the spare equal to the base, if the disk has room for it. Rejects like `writeBase` otherwise. */
export async function keepSpare(place: StorePlace, base: LogBase): Promise<void> {
  if (base === NO_BASE || JSON.stringify(await readSpare(place)) === JSON.stringify(base)) return;
  try {
    await replaceSmallFile(place.fileSystem, { directory: place.directory, name: SPARE_BASE }, base);
  } catch (error) {
    if (!isPassing(error)) throw error;
  }
}

/**
 * The base of a store that is being repaired. One that is damaged or missing is restored from the spare,
 * if a segment begins there. Null when it is lost.
 */
export async function recoverBase(place: StorePlace): Promise<LogBase | null> {
  const base = await unlessDamaged(readBase(place));
  if (base !== null && base !== NO_BASE) return base;
  const segments = (await place.fileSystem.list(place.directory)).filter((name) => firstIndexOf(name) !== null);
  if (base !== null && segments.includes(segmentName(1))) return base;
  const spare = await readSpare(place);
  if (spare === null || !segments.includes(segmentName(spare.outline.lastIndex + 1))) return null;
  await writeBase(place, spare);
  return spare;
}

async function readSpare({ fileSystem, directory }: StorePlace): Promise<LogBase | null> {
  return (await unlessDamaged(readSmallFile(fileSystem, { directory, name: SPARE_BASE }))) as LogBase | null;
}
