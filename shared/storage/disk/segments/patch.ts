/**
 * Overwrites damaged bytes of a segment in place, to fill a hole or to replace a header.
 *
 * A power loss can tear a sector that is being written. The first and the last sector of a patch may also
 * hold intact records, which would then be lost. So each of those two sectors is written through a journal:
 *
 *     patch.json gets the new sector ─▶ the sector is written and synced ─▶ patch.json is removed
 *
 * A crash before patch.json is durable leaves the sector untouched. Once the file is durable, the next open
 * can repeat the write from it (`finishPatch`). The sectors between the first and the last hold only bytes
 * that are being replaced, so they need no journal.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import {
  fatalFault,
  fullFault,
  isOutOfResources,
  repairingFault,
  storageFault,
  unlessDamaged,
} from '#storage/storage-fault';
import { MARKER, type StoreLocation } from '../format/files';
import { readSynced } from '../format/sync-marker';
import { errorCode, type OpenFile, readRange, SECTOR_BYTES, withFile } from '../io/file-system';
import { readSmallFile, removeSmallFile, replaceSmallFile } from '../io/small-file';

const JOURNAL = 'patch.json';

/** Logs what a repair has found or done. */
export type RepairReport = (event: 'store.record-damaged' | 'store.repaired', facts: { readonly what: string }) => void;

interface Patch {
  /** The file name of the segment. */
  readonly name: string;
  readonly offset: number;
  readonly bytes: Buffer;
  /**
   * The index of the log's last record. `finishPatch` discards the journal if the log has grown beyond it.
   */
  readonly lastIndex: number;
  /** The offset at which the segment's frames end. The bytes after it are not read, but written as zeros. */
  readonly framesEnd?: number;
}

/**
 * The content of patch.json. After a crash, an older release may have ignored the file and changed the log.
 * So `size` (of the segment file) and `lastIndex` tell whether the journal still applies.
 */
interface Journal extends Omit<Patch, 'bytes' | 'framesEnd'> {
  readonly size: number;
  /** The new content of the sector at `offset`, in base64. */
  readonly sectors: string;
}

/**
 * Writes the patch durably, and skips unchanged sectors at both ends. Resolves with false if the disk then
 * does not return what was written. Nothing else may write to the log meanwhile.
 *
 * Rejects with a `StorageError`. If its code is `full`, the caller should repeat the patch. Rejects with
 * `Unreadable`, and changes nothing, if the patch shares a sector with unreadable records.
 */
export async function patchSegment(location: StoreLocation, patch: Patch): Promise<boolean> {
  const { fileSystem, directory } = location;
  const { name, offset, lastIndex } = patch;
  const what = `${name} could not be repaired`;
  const fail = (cause: unknown): Promise<never> => Promise.reject(fatalFault(what, cause));
  const open = (mode: 'write' | 'direct'): Promise<OpenFile> =>
    fileSystem.open(join(directory, name), mode).catch((cause: unknown) => {
      throw errorCode(cause) === 'ENOENT' ? missingFault(name) : storageFault(what, cause);
    });
  const start = offset - (offset % SECTOR_BYTES);
  return withFile(open('write'), async (file) => {
    const sectors = await patchedSectors(file, start, patch);
    // `direct` reads past the page cache where possible, because the cache may differ from the disk.
    const compare = () => withFile(open('direct'), (disk) => changedSectors(disk, start, sectors));
    const changed = await compare();
    const first = changed[0];
    const last = changed.at(-1);
    if (first === undefined || last === undefined) return true;
    // The write needs space if the file has lost its end, or on a copy-on-write file system.
    const write = async (from: number, to: number): Promise<Error | null> => {
      const refusal = await file.write(sectors.subarray(from, to), start + from).then(
        () => null,
        (cause: unknown) => (isOutOfResources(cause) ? fullFault(what, cause) : fail(cause)),
      );
      // A refused write may have written a part. That part is synced too, before its journal is removed.
      await file.sync().catch(fail);
      return refusal;
    };
    const middleRefusal = last > first + SECTOR_BYTES ? await write(first + SECTOR_BYTES, last) : null;
    if (middleRefusal !== null) throw middleRefusal;
    for (const at of new Set([first, last])) {
      const edge = sectors.toString('base64', at, at + SECTOR_BYTES);
      const journal: Journal = { name, offset: start + at, size: await file.size(), lastIndex, sectors: edge };
      await replaceSmallFile(fileSystem, { directory, name: JOURNAL }, journal);
      const refusal = await write(at, at + SECTOR_BYTES);
      await removeSmallFile(fileSystem, { directory, name: JOURNAL }).catch(fail);
      if (refusal !== null) throw refusal;
    }
    return (await compare()).length === 0;
  });
}

/** Returns the new content of all sectors that the patch touches. The first of them begins at `start`. */
async function patchedSectors(file: OpenFile, start: number, { offset, bytes, framesEnd }: Patch): Promise<Buffer> {
  const end = offset + bytes.length;
  const sectorEnd = Math.max(end, Math.min(Math.ceil(end / SECTOR_BYTES) * SECTOR_BYTES, await file.size()));
  // A `strict` read rejects at an unreadable sector. An ordinary read would return filler, which the patch
  // would then write over the neighbouring records.
  const before = await readRange(file, start, offset - start, 'strict');
  const after = await readRange(file, end, Math.min(sectorEnd, framesEnd ?? sectorEnd) - end, 'strict');
  return Buffer.concat([before, bytes, after], sectorEnd - start);
}

/** Returns the offsets in `sectors` of the sectors that differ from the disk, in ascending order. */
async function changedSectors(disk: OpenFile, start: number, sectors: Buffer): Promise<number[]> {
  const buffer = Buffer.alloc(sectors.length);
  const found = buffer.subarray(0, await disk.read(buffer, start));
  const changed: number[] = [];
  for (let at = 0; at < sectors.length; at += SECTOR_BYTES)
    if (!found.subarray(at, at + SECTOR_BYTES).equals(sectors.subarray(at, at + SECTOR_BYTES))) changed.push(at);
  return changed;
}

/**
 * Returns the error for a missing segment. It is not fatal: if this process still has the deleted file open,
 * the scrub can restore it.
 */
export function missingFault(name: string): Error {
  return repairingFault(`${name} is missing`);
}

/**
 * Repeats a journalled write that a crash has interrupted, and removes the journal. Rejects with a system
 * error.
 */
export async function finishPatch(location: StoreLocation): Promise<void> {
  const { fileSystem, directory } = location;
  // The prefix also matches the temporary file that a crash in `replaceSmallFile` leaves behind.
  const names = (await fileSystem.list(directory)).filter((name) => name.startsWith(JOURNAL));
  if (names.length === 0) return;
  // The previous process may have been killed before it synced the folder. A power loss during the write
  // below could then tear the sector and lose the journal too.
  await fileSystem.syncDirectory(directory);
  const journal = (await unlessDamaged(readSmallFile(fileSystem, { directory, name: JOURNAL }))) as Journal | null;
  // The marker file says how far the log is known to be synced. If that is beyond the journal's `lastIndex`,
  // the log has grown since the patch, and the journal is outdated.
  const synced = await readSynced(fileSystem, join(directory, MARKER));
  if (journal !== null && (synced?.index ?? 0) <= journal.lastIndex) {
    const sectors = Buffer.from(journal.sectors, 'base64');
    await withFile(fileSystem.open(join(directory, journal.name), 'write'), async (file) => {
      const size = await file.size();
      const end = Math.max(journal.size, journal.offset + sectors.length);
      // An unreadable last sector is written whole, and the file is then truncated again (io/bad-sectors.ts).
      // A crash between those steps leaves the file extended to the end of that sector.
      const isExtended =
        size > end && size === journal.offset + Math.ceil(sectors.length / SECTOR_BYTES) * SECTOR_BYTES;
      // Any other change of size means that the journal is outdated.
      if (size < journal.size || (size > end && !isExtended)) return;
      await file.write(isExtended ? Buffer.concat([sectors], size - journal.offset) : sectors, journal.offset);
      if (isExtended) await file.truncate(end);
      await file.sync();
    }).catch(nullIfMissing);
  }
  for (const name of names) await removeSmallFile(fileSystem, { directory, name });
}
