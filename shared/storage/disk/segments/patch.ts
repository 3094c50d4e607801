/**
 * Overwrites damaged bytes of a segment in place. A power loss can tear a sector that is being written,
 * and with it the intact records beside the damage. So the first and the last sector that change are
 * each first made durable in `patch.json`, from which the next open repeats the write.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { fatalFault, repairingFault, storageFault, unlessDamaged } from '#storage/storage-fault';
import { MARKER, type StoreLocation } from '../format/files';
import { readSynced } from '../format/sync-marker';
import { errorCode, type OpenFile, readRange, SECTOR_BYTES, withFile } from '../io/file-system';
import { readSmallFile, removeSmallFile, replaceSmallFile } from '../io/small-file';

const JOURNAL = 'patch.json';

/** Logs what a repair has found or done. */
export type RepairReport = (event: 'store.record-damaged' | 'store.repaired', facts: { readonly what: string }) => void;

interface Patch {
  /** Of the segment. */
  readonly name: string;
  readonly offset: number;
  readonly bytes: Buffer;
  /** The end of the log. */
  readonly lastIndex: number;
  /** Where the segment's frames end. Zeros follow. */
  readonly framesEnd?: number;
}

/** The content of patch.json. An older release ignores it, so `size` and `lastIndex` tell whether it still applies. */
interface Journal extends Omit<Patch, 'bytes' | 'framesEnd'> {
  readonly size: number;
  /** As base64. */
  readonly sectors: string;
}

/**
 * Nothing else may write to the log meanwhile. Rejects with a `StorageError`; after `full`, repeat it.
 * Rejects with `Unreadable`, and changes nothing, if the patch shares a sector with unreadable records.
 * Resolves with false if the disk does not return what was written.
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
    const compare = () => withFile(open('direct'), (disk) => changedSectors(disk, start, sectors));
    const [first, last] = await compare();
    if (first === undefined || last === undefined) return true;
    const write = async (from: number, to: number): Promise<void> => {
      await file.write(sectors.subarray(from, to), start + from).catch(fail);
      await file.sync().catch(fail);
    };
    if (last > first + SECTOR_BYTES) await write(first + SECTOR_BYTES, last);
    for (const at of new Set([first, last])) {
      const edge = sectors.toString('base64', at, at + SECTOR_BYTES);
      const journal: Journal = { name, offset: start + at, size: await file.size(), lastIndex, sectors: edge };
      await replaceSmallFile(fileSystem, { directory, name: JOURNAL }, journal);
      await write(at, at + SECTOR_BYTES);
      await removeSmallFile(fileSystem, { directory, name: JOURNAL }).catch(fail);
    }
    return (await compare())[0] === undefined;
  });
}

/** The new content of the sectors from `start` on that the patch touches. */
async function patchedSectors(file: OpenFile, start: number, { offset, bytes, framesEnd }: Patch): Promise<Buffer> {
  const end = offset + bytes.length;
  const sectorEnd = Math.max(end, Math.min(Math.ceil(end / SECTOR_BYTES) * SECTOR_BYTES, await file.size()));
  const before = await readRange(file, start, offset - start, 'strict');
  const after = await readRange(file, end, Math.min(sectorEnd, framesEnd ?? sectorEnd) - end, 'strict');
  return Buffer.concat([before, bytes, after], sectorEnd - start);
}

/** Offsets in `sectors` of the first and the last one that the disk lacks; undefined if it has all. */
async function changedSectors(disk: OpenFile, start: number, sectors: Buffer): Promise<(number | undefined)[]> {
  const buffer = Buffer.alloc(sectors.length);
  const found = buffer.subarray(0, await disk.read(buffer, start));
  const changed: number[] = [];
  for (let at = 0; at < sectors.length; at += SECTOR_BYTES)
    if (!found.subarray(at, at + SECTOR_BYTES).equals(sectors.subarray(at, at + SECTOR_BYTES))) changed.push(at);
  return [changed[0], changed.at(-1)];
}

/** Not fatal, because the scrub may restore the file from an open descriptor. */
export function missingFault(name: string): Error {
  return repairingFault(`${name} is missing`);
}

/** Repeats a patch that a crash has interrupted. Rejects with the system error. */
export async function finishPatch(location: StoreLocation): Promise<void> {
  const { fileSystem, directory } = location;
  const names = (await fileSystem.list(directory)).filter((name) => name.startsWith(JOURNAL));
  if (names.length === 0) return;
  // After a kill the journal's name may not be durable yet.
  await fileSystem.syncDirectory(directory);
  const journal = (await unlessDamaged(readSmallFile(fileSystem, { directory, name: JOURNAL }))) as Journal | null;
  const synced = await readSynced(fileSystem, join(directory, MARKER));
  if (journal !== null && (synced?.index ?? 0) <= journal.lastIndex) {
    const sectors = Buffer.from(journal.sectors, 'base64');
    await withFile(fileSystem.open(join(directory, journal.name), 'write'), async (file) => {
      const size = await file.size();
      const end = Math.max(journal.size, journal.offset + sectors.length);
      // An unreadable last sector is replaced whole, which extends the file for a moment.
      const isExtended =
        size > end && size === journal.offset + Math.ceil(sectors.length / SECTOR_BYTES) * SECTOR_BYTES;
      if (size < journal.size || (size > end && !isExtended)) return;
      await file.write(isExtended ? Buffer.concat([sectors], size - journal.offset) : sectors, journal.offset);
      if (isExtended) await file.truncate(end);
      await file.sync();
    }).catch(nullIfMissing);
  }
  for (const name of names) await removeSmallFile(fileSystem, { directory, name });
}
