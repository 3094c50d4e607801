/**
 * Turns an unreadable sector into ordinary damage: it reads as filler, which fails every checksum. On btrfs and
 * ZFS each flipped bit is such a sector. Any other failed write, and every failed sync, stays an error.
 */
import { errorCode, type FileSystem, type OpenFile, readWhole, SECTOR_BYTES, withOperations } from './file-system';

/** Not zero, which would pass for a write that never finished. */
const FILLER = 0xee;
/** A direct read reports a medium error as ENODATA, and a failed integrity check as EILSEQ. */
const UNREADABLE: ReadonlySet<string> = new Set(['EIO', 'ENODATA', 'EILSEQ']);

export function toleratingBadSectors(fileSystem: FileSystem): FileSystem {
  const open: FileSystem['open'] = (path, mode) => fileSystem.open(path, mode).then(tolerant);
  const readAll: FileSystem['readAll'] = (path) =>
    fileSystem.readAll(path).catch((error: unknown) => ifUnreadable(error, () => readWhole(open(path, 'read'))));
  return withOperations(fileSystem, { open, readAll });
}

function tolerant(file: OpenFile): OpenFile {
  /** The kernel reads a sector to change a part of it. */
  const retried = (change: () => Promise<void>, start: number, end = start): Promise<void> =>
    change().catch(async (error: unknown) => {
      if (!(await ifUnreadable(error, () => replaceBadSectors(file, [start, end])))) throw error;
      await change();
    });
  return {
    descriptor: file.descriptor,
    read: (into, at) =>
      file.read(into, at).catch((error: unknown) => ifUnreadable(error, () => readSectors(file, into, at))),
    readSync(into, at) {
      try {
        return file.readSync(into, at);
      } catch (error) {
        return ifUnreadable(error, () => into.fill(FILLER).length);
      }
    },
    write: (bytes, at) => retried(() => file.write(bytes, at), at, at + bytes.length),
    truncate: (size) => retried(() => file.truncate(size), size),
    sync: () => file.sync(),
    size: () => file.size(),
    close: () => file.close(),
  };
}

async function readSectors(file: OpenFile, into: Uint8Array, position: number): Promise<number> {
  const count = Math.max(0, Math.min(into.length, (await file.size()) - position));
  for (let at = 0; at < count; ) {
    const part = into.subarray(at, Math.min(count, at + SECTOR_BYTES - ((position + at) % SECTOR_BYTES)));
    await file.read(part, position + at).catch((error: unknown) => ifUnreadable(error, () => part.fill(FILLER)));
    at += part.length;
  }
  return count;
}

/** Overwrites the unreadable sectors that these offsets lie inside. Resolves with whether there was one. */
async function replaceBadSectors(file: OpenFile, offsets: readonly number[]): Promise<boolean> {
  const size = await file.size();
  let isReplaced = false;
  for (const offset of offsets) {
    const start = offset - (offset % SECTOR_BYTES);
    if (start === offset || (await file.read(Buffer.alloc(SECTOR_BYTES), start).catch(() => null)) !== null) continue;
    await file.write(Buffer.alloc(SECTOR_BYTES, FILLER), start);
    if (start + SECTOR_BYTES > size) await file.truncate(size);
    isReplaced = true;
  }
  return isReplaced;
}

function ifUnreadable<T>(error: unknown, instead: () => T): T {
  if (!UNREADABLE.has(errorCode(error))) throw error;
  return instead();
}
