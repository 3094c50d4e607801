/**
 * Overwrites damaged bytes of a segment in place. A power loss can tear a sector that is being written,
 * and with it the intact records beside the damage. So the new content of the affected sectors is
 * first made durable in `patch.json`, from which the next open repeats the write.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { fatalFault, repairingFault, storageFault, unlessDamaged } from '#storage/storage-fault';
import { pointOf, readBase } from '../base';
import { type OpenFile, readRange, SECTOR_BYTES, withFile } from '../file-system';
import { MARKER, readManifest, type StorePlace } from '../files';
import { type ScanPlace, scanFile } from '../segments/frame-scan';
import { decodeSegmentHeader, encodeSegmentHeader, firstIndexOf, SEGMENT_HEADER_BYTES } from '../segments/segment';
import { findStretches } from '../segments/stretches';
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
    await withSegment(place, journal.name, 'write', async (file) => {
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

/**
 * Rewrites the damaged segment headers of a closed store, each at the cost of reading the segment before.
 * A header stays as it is unless its records follow that segment. Rejects like `patchSegment`.
 */
export async function patchHeaders(place: StorePlace, report: RepairReport): Promise<void> {
  const names = (await place.fileSystem.list(place.directory)).filter((name) => firstIndexOf(name) !== null).sort();
  for (const [at, name] of names.entries()) {
    const header = await withSegment(place, name, 'read', (file) => readRange(file, 0, SEGMENT_HEADER_BYTES));
    if (decodeSegmentHeader(header) !== null) continue;
    const manifest = await unlessDamaged(readManifest(place));
    const start = await endBefore(place, names[at - 1]);
    if (manifest === null || start === null || start.index + 1 !== firstIndexOf(name)) continue;
    if (!(await withSegment(place, name, 'read', (file) => follows(file, start)))) continue;
    const bytes = encodeSegmentHeader({
      storeId: manifest.storeId,
      firstIndex: start.index + 1,
      running: start.running,
    });
    await patchHeader(place, name, bytes);
    report('store.repaired', { what: `the header of ${join(place.directory, name)}` });
  }
}

/** A lost sector takes the first frames too. They are a hole, whose repair verifies the checksum behind it. */
async function follows(file: OpenFile, start: ScanPlace): Promise<boolean> {
  const size = await file.size();
  if (size < SEGMENT_HEADER_BYTES) return false;
  const { stop } = await scanFile(file, start, size, () => false);
  if (stop === 'enough' || stop === 'end') return true;
  const [first] = await findStretches(file, start, { index: Number.POSITIVE_INFINITY, offset: size });
  return (first?.header?.index ?? 0) > start.index + 1;
}

/** Where the frames begin that follow this segment, or the base. Null when that is damaged too. */
async function endBefore(place: StorePlace, name: string | undefined): Promise<ScanPlace | null> {
  const offset = SEGMENT_HEADER_BYTES;
  if (name === undefined) {
    const base = await unlessDamaged(readBase(place));
    return base === null ? null : { ...pointOf(base), offset };
  }
  return withSegment(place, name, 'read', async (file) => {
    const start = decodeSegmentHeader(await readRange(file, 0, offset));
    if (start === null) return null;
    const from = { offset, index: start.firstIndex - 1, running: start.running };
    const { stop, index, running } = await scanFile(file, from, await file.size(), () => true);
    return stop === 'end' ? { offset, index, running } : null;
  });
}

function withSegment<T>(
  { fileSystem, directory }: StorePlace,
  name: string,
  mode: 'read' | 'write',
  use: (file: OpenFile) => Promise<T>,
): Promise<T> {
  return withFile(fileSystem.open(join(directory, name), mode), use);
}
