/**
 * Turns an unreadable sector into ordinary damage: it reads as filler, which fails every checksum. On btrfs and
 * ZFS each flipped bit is such a sector. Any other failed write, and every failed sync, stays an error.
 */
import { nullIfMissing } from '#process/system-error';
import {
  errorCode,
  type FileSystem,
  isSameFile,
  type OpenFile,
  readWhole,
  SECTOR_BYTES,
  withOperations,
} from './file-system';

/** Not zero, which would pass for a write that never finished. */
const FILLER = 0xee;
/** A direct read reports a medium error as ENODATA, and a failed integrity check as EILSEQ. */
const UNREADABLE: ReadonlySet<string> = new Set(['EIO', 'ENODATA', 'EILSEQ']);

export function toleratingBadSectors(fileSystem: FileSystem): FileSystem {
  const open: FileSystem['open'] = (path, mode) =>
    fileSystem.open(path, mode).then((file) => tolerant(file, () => fileSystem.open(path, 'direct')));
  const readAll: FileSystem['readAll'] = (path) =>
    fileSystem.readAll(path).catch((error: unknown) => ifUnreadable(error, () => readWhole(open(path, 'read'))));
  return withOperations(fileSystem, { open, readAll });
}

function tolerant(file: OpenFile, openDirect: () => Promise<OpenFile>): OpenFile {
  /** The page cache fails a whole folio, of up to 2 MiB, for one bad sector. */
  const reread = async (into: Uint8Array, at: number): Promise<number> => {
    const direct = await openDirect().catch(nullIfMissing);
    return readSectors(direct !== null && isSameFile(direct, file) ? direct : file, into, at).finally(() =>
      direct?.close(),
    );
  };
  /** The kernel reads a sector to change a part of it. If that has failed, whole sectors are written. */
  const rewrite = async (error: unknown, bytes: Uint8Array, at: number): Promise<void> => {
    const [start, end] = [at - (at % SECTOR_BYTES), at + bytes.length];
    const sectors = ifUnreadable(error, () => Buffer.alloc(Math.ceil(end / SECTOR_BYTES) * SECTOR_BYTES - start));
    const isAligned = sectors.length === bytes.length;
    if (isAligned || (await file.read(sectors, start).catch(() => null)) !== null) throw error;
    const size = Math.max(await file.size(), end);
    await reread(sectors, start);
    sectors.set(bytes, at - start);
    await file.write(sectors, start);
    if (start + sectors.length > size) await file.truncate(size);
  };
  return {
    descriptor: file.descriptor,
    read: (into, at) => file.read(into, at).catch((error: unknown) => ifUnreadable(error, () => reread(into, at))),
    readSync(into, at) {
      try {
        return file.readSync(into, at);
      } catch (error) {
        return ifUnreadable(error, () => into.fill(FILLER).length);
      }
    },
    write: (bytes, at) => file.write(bytes, at).catch((error: unknown) => rewrite(error, bytes, at)),
    truncate: (size) =>
      file
        .truncate(size)
        .catch((error: unknown) => rewrite(error, Buffer.alloc(0), size).then(() => file.truncate(size))),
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

function ifUnreadable<T>(error: unknown, instead: () => T): T {
  if (!UNREADABLE.has(errorCode(error))) throw error;
  return instead();
}
