/**
 * Keeps the base of a log that has lost its beginning: the last record that was dropped, and what
 * the store still has to know of the records up to it. These are the epochs, the control records
 * and the running checksum, so a log with a base tells an epoch, a seq, the newest configuration
 * and where two logs part as if it were whole.
 *
 * A base is the end of a segment. It is durable before the files of the segments up to it are removed; what a
 * crash leaves of them is removed by the next open (segments/recovery.ts). The records up to a base are
 * committed, and the hard state says so before the base is written. So no truncation can reach it.
 *
 * No record can be understood without the base, so a spare copy lies beside it.
 */
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type OutlineFacts, type OutlineView, withoutSupersededTrims } from '#protocol/log/outline';
import { isOutOfResources, isOutOfSpace, isTransient, unlessDamaged } from '#storage/storage-fault';
import { withCheck } from '../io/checked-line';
import { readSmallFile, replaceSmallFile } from '../io/small-file';
import { BASE, type StoreLocation } from './files';
import { firstIndexOf, segmentName } from './segment';

/** File name of the copy. Older releases neither read nor update it. */
export const SPARE_BASE = 'base.spare.json';
/** About a millisecond of encoding. */
const SLICE_ELEMENTS = 2_048;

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
   * Of the hashes of ids, in all runs of the store (runs/hash.ts): the log id, or that of the log from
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
export async function readBase({ fileSystem, directory }: StoreLocation): Promise<LogBase> {
  return ((await readSmallFile(fileSystem, { directory, name: BASE })) as LogBase | null) ?? NO_BASE;
}

/** Whether base.json is there and matches its checksum. It is not parsed. */
export async function isBaseIntact({ fileSystem, directory }: StoreLocation): Promise<boolean> {
  return isChecked(await fileSystem.readAll(join(directory, BASE)));
}

function isChecked(content: Buffer | null): content is Buffer {
  return content?.equals(withCheck(content.subarray(0, content.indexOf('\n')))) === true;
}

/** The base of a log that would begin at this point. */
export function baseAt({ index, running }: LogPoint, outline: OutlineView, salt: string): LogBase {
  return { running, outline: withoutSupersededTrims(outline.factsUpTo(index)), salt };
}

/** The base as JSON. That of an old log is encoded over several turns of the event loop. */
export async function encodeBase({ running, outline, salt }: LogBase): Promise<Buffer> {
  const parts = [Buffer.from(`{"running":${running},"outline":{"lastIndex":${outline.lastIndex}`)];
  for (const name of ['epochs', 'controls'] as const) {
    parts.push(Buffer.from(`,"${name}":[`));
    for (let at = 0; at < outline[name].length; at += SLICE_ELEMENTS) {
      if (at > 0) await nextTurn();
      const json = JSON.stringify(outline[name].slice(at, at + SLICE_ELEMENTS));
      parts.push(Buffer.from((at > 0 ? ',' : '') + json.slice(1, -1)));
    }
    parts.push(Buffer.from(']'));
  }
  return Buffer.concat([...parts, Buffer.from(`},"salt":${JSON.stringify(salt)}}`)]);
}

/**
 * Makes the base durable. On a full disk the base takes the space of the spare, which is about as large.
 * Rejects with a `StorageError`, as `replaceSmallFile`.
 * @param base or the result of `encodeBase`
 */
export async function writeBase({ fileSystem, directory }: StoreLocation, base: LogBase | Buffer): Promise<void> {
  const content = withCheck(Buffer.isBuffer(base) ? base : await encodeBase(base));
  const write = (): Promise<void> => replaceSmallFile(fileSystem, { directory, name: BASE }, content);
  await write().catch(async (error: unknown) => {
    if (!isOutOfSpace(error)) throw error;
    await fileSystem.remove(join(directory, SPARE_BASE)).catch(() => {
      throw error;
    });
    await write();
  });
}

/**
 * Makes the spare equal to the base, which was just read or written, if the disk has space for it. Rejects
 * like `writeBase` otherwise.
 */
export async function keepSpare({ fileSystem, directory }: StoreLocation): Promise<void> {
  try {
    const content = await fileSystem.readAll(join(directory, BASE));
    if (!isChecked(content) || (await fileSystem.readAll(join(directory, SPARE_BASE)))?.equals(content)) return;
    await replaceSmallFile(fileSystem, { directory, name: SPARE_BASE }, content);
  } catch (error) {
    if (!isTransient(error) && !isOutOfResources(error)) throw error;
  }
}

/**
 * The base of a store that is being repaired. One that is damaged or missing is restored from the spare,
 * if a segment begins there. Null when it is lost.
 */
export async function recoverBase(location: StoreLocation): Promise<LogBase | null> {
  const base = await unlessDamaged(readBase(location));
  if (base !== null && base !== NO_BASE) return base;
  const segments = (await location.fileSystem.list(location.directory)).filter((name) => firstIndexOf(name) !== null);
  if (base !== null && segments.includes(segmentName(1))) return base;
  const spare = await readSpare(location);
  if (spare === null || !segments.includes(segmentName(spare.outline.lastIndex + 1))) return null;
  // Not `writeBase`, which deletes the spare on a full disk.
  await replaceSmallFile(location.fileSystem, { directory: location.directory, name: BASE }, spare);
  return spare;
}

async function readSpare({ fileSystem, directory }: StoreLocation): Promise<LogBase | null> {
  return (await unlessDamaged(readSmallFile(fileSystem, { directory, name: SPARE_BASE }))) as LogBase | null;
}
