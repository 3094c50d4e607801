/**
 * Reads and writes `base.json`, which summarizes the records that a store has dropped from the start of its
 * log.
 *
 * The *base* is the last dropped record, like Raft's last included index. The file keeps the epochs, the
 * control records and the running checksum up to that record. With these, a trimmed log can look up an epoch,
 * a seq, the newest configuration, and the point where two logs diverge, as if it were whole.
 *
 * A base lies at the end of a segment, and is durable before the segments up to it are removed. A crash in
 * between leaves those segment files, which the next open removes (segments/recovery.ts). The records up to a
 * base are committed, and the hard state says so before the base is written, so no truncation can reach the
 * base.
 *
 * The remaining records cannot be interpreted without the base, so the store keeps a spare copy of the file.
 */
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type OutlineFacts, type OutlineView, withoutSupersededTrims } from '#protocol/log/outline';
import { isOutOfResources, isOutOfSpace, isTransient, unlessDamaged } from '#storage/storage-fault';
import { withCheck } from '../io/checked-line';
import { readSmallFile, replaceSmallFile } from '../io/small-file';
import { BASE, type StoreLocation } from './files';
import { firstIndexOf, segmentName } from './segment';

/** The file name of the spare copy. */
export const SPARE_BASE = 'base.spare.json';
/**
 * The number of epochs or control records that are encoded in one turn of the event loop: about a millisecond
 * of work.
 */
const SLICE_ELEMENTS = 2_048;

/** A point between two records. */
export interface LogPoint {
  /** The index of the record before the point, or 0 at the beginning of the log. */
  readonly index: number;
  /** The running CRC-32 of the records' bytes up to `index`. */
  readonly running: number;
}

/** The content of base.json. */
export interface LogBase {
  /** The running CRC-32 of the dropped records. */
  readonly running: number;
  /** The epochs and control records among the dropped records. `lastIndex` is the index of the base. */
  readonly outline: OutlineFacts;
  /**
   * The salt of the key hashes in both indexes (indexes/runs/hash.ts). It is the log id or, in a restored
   * log, the salt of the original log.
   */
  readonly salt: string;
}

/** The base of a log from which no record has been dropped. */
export const NO_BASE: LogBase = { running: 0, outline: { lastIndex: 0, epochs: [], controls: [] }, salt: '' };

/** Returns the point at which the log begins, directly after the last dropped record. */
export function pointOf({ running, outline }: LogBase): LogPoint {
  return { index: outline.lastIndex, running };
}

/**
 * Reads base.json, and resolves with `NO_BASE` if there is none. Rejects with a `StorageError` `damaged` if
 * the file does not match its checksum.
 */
export async function readBase({ fileSystem, directory }: StoreLocation): Promise<LogBase> {
  return ((await readSmallFile(fileSystem, { directory, name: BASE })) as LogBase | null) ?? NO_BASE;
}

/** Checks that base.json exists and matches its checksum, without parsing the JSON. */
export async function isBaseIntact({ fileSystem, directory }: StoreLocation): Promise<boolean> {
  return isChecked(await fileSystem.readAll(join(directory, BASE)));
}

function isChecked(content: Buffer | null): content is Buffer {
  return content?.equals(withCheck(content.subarray(0, content.indexOf('\n')))) === true;
}

/** Returns the base that the log would have if it began at this point. */
export function baseAt({ index, running }: LogPoint, outline: OutlineView, salt: string): LogBase {
  return { running, outline: withoutSupersededTrims(outline.factsUpTo(index)), salt };
}

/**
 * Encodes the base as JSON. An old log has many control records, so the work is spread over turns of the
 * event loop.
 */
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
 * Replaces base.json durably. If the disk is full, it deletes the spare, which is about as large, and tries
 * again. A crash in between leaves the old base without a spare, which the next open writes again. Rejects
 * with a `StorageError` `full` or `failed`.
 * @param base the base, or the result of `encodeBase`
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
 * Copies base.json to the spare, unless the spare is current or base.json is missing or damaged. A lack of
 * free space or file descriptors only makes it resolve with false. Any other failure rejects.
 */
export async function keepSpare({ fileSystem, directory }: StoreLocation): Promise<boolean> {
  try {
    const content = await fileSystem.readAll(join(directory, BASE));
    if (isChecked(content) && (await fileSystem.readAll(join(directory, SPARE_BASE)))?.equals(content) !== true)
      await replaceSmallFile(fileSystem, { directory, name: SPARE_BASE }, content);
    return true;
  } catch (error) {
    if (!isTransient(error) && !isOutOfResources(error)) throw error;
    return false;
  }
}

/**
 * Reads the base for a repair. If base.json is damaged, or is missing although the first segment is gone, it
 * is restored from the spare. Resolves with null if the base is lost.
 */
export async function recoverBase(location: StoreLocation): Promise<LogBase | null> {
  const base = await unlessDamaged(readBase(location));
  const isDamaged = base === null;
  const isMissing = base === NO_BASE;
  if (!isDamaged && !isMissing) return base;
  const segments = (await location.fileSystem.list(location.directory)).filter((name) => firstIndexOf(name) !== null);
  if (isMissing && segments.includes(segmentName(1))) return NO_BASE;
  const spare = await readSpare(location);
  // The spare may be older than the lost base. It is usable only if a segment still begins directly after it.
  if (spare === null || !segments.includes(segmentName(spare.outline.lastIndex + 1))) return null;
  // `writeBase` would delete the spare on a full disk, and the spare is the only copy left.
  await replaceSmallFile(location.fileSystem, { directory: location.directory, name: BASE }, spare);
  return spare;
}

async function readSpare({ fileSystem, directory }: StoreLocation): Promise<LogBase | null> {
  return (await unlessDamaged(readSmallFile(fileSystem, { directory, name: SPARE_BASE }))) as LogBase | null;
}
