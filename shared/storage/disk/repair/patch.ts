/**
 * Overwrites damaged bytes of a segment in place. A power loss can tear a sector that is being written,
 * and with it the intact records beside the damage. So the new content of the affected sectors is
 * first made durable in `patch.json`, from which the next open repeats the write.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { fatalFault, repairingFault, storageFault, unlessDamaged } from '#storage/storage-fault';
import { readRange, SECTOR_BYTES, withFile } from '../file-system';
import { MARKER, type StorePlace } from '../files';
import { readSynced } from '../segments/sync-marker';
import { readSmallFile, removeSmallFile, replaceSmallFile } from '../small-file';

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

/** Nothing else may write to the log meanwhile. Rejects with a `StorageError`; after `full` nothing has changed. */
export async function patchSegment(
  place: StorePlace,
  { name, offset, bytes, lastIndex, framesEnd = Number.POSITIVE_INFINITY }: Patch,
): Promise<void> {
  const { fileSystem, directory } = place;
  const what = `${name} could not be repaired`;
  const file = await fileSystem
    .open(join(directory, name), 'write')
    .catch(nullIfMissing)
    .catch((cause) => Promise.reject(storageFault(what, cause)));
  if (file === null) throw missingFault(name);
  try {
    const size = await file.size();
    const [start, end] = [offset - (offset % SECTOR_BYTES), offset + bytes.length];
    const sectorEnd = Math.ceil(end / SECTOR_BYTES) * SECTOR_BYTES;
    const sectors = await readRange(file, start, Math.max(end, Math.min(sectorEnd, size)) - start);
    sectors.set(bytes, offset - start);
    sectors.subarray(framesEnd - start).fill(0);
    const journal: Journal = { name, offset: start, size, lastIndex, sectors: sectors.toString('base64') };
    await replaceSmallFile(fileSystem, { directory, name: JOURNAL }, journal);
    try {
      await file.write(sectors, start);
      await file.sync();
      await removeSmallFile(fileSystem, { directory, name: JOURNAL });
    } catch (cause) {
      throw fatalFault(what, cause);
    }
  } finally {
    await file.close();
  }
}

/** As `patchSegment`, in a closed store. */
export function patchHeader(place: StorePlace, name: string, bytes: Buffer): Promise<void> {
  return patchSegment(place, { name, offset: 0, bytes, lastIndex: Number.MAX_SAFE_INTEGER });
}

/** Not fatal, because the scrub may restore the file from an open descriptor. */
export function missingFault(name: string): Error {
  return repairingFault(`${name} is missing`);
}

/** Repeats a patch that a crash has interrupted. Rejects with the system error. */
export async function finishPatch(place: StorePlace): Promise<void> {
  const { fileSystem, directory } = place;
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
      const isExtended = size > end && size === Math.ceil(end / SECTOR_BYTES) * SECTOR_BYTES;
      if (size < journal.size || (size > end && !isExtended)) return;
      await file.write(sectors, journal.offset);
      if (isExtended) await file.truncate(end);
      await file.sync();
    }).catch(nullIfMissing);
  }
  for (const name of names) await removeSmallFile(fileSystem, { directory, name });
}
