/**
 * Wraps a file system so that an unreadable sector looks like ordinary damage. The sector reads as *filler*,
 * a fixed byte that fails every checksum. On btrfs and ZFS, even one flipped bit makes a sector unreadable.
 *
 * A read error can be transient, so filler must never overwrite records. Callers therefore read in `strict`
 * mode if they intend to write the bytes back or to truncate them. A strict read of a bad sector rejects with
 * `Unreadable`. So does a write that would destroy unreadable bytes of a segment, and the store then
 * continues on a copy (segments/rewrite.ts).
 *
 * A write that fails for any other reason stays an error, and so does every failed sync.
 */
import { basename } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { StorageError } from '#storage/log-store';
import {
  errorCode,
  type FileSystem,
  isSameFile,
  type OpenFile,
  readWhole,
  SECTOR_BYTES,
  withOperations,
} from './file-system';

/** The filler is not zero, because zeros would look like a torn write and be truncated. */
const FILLER = 0xee;
/** A direct read reports a medium error as ENODATA, and a failed integrity check as EILSEQ. */
const UNREADABLE: ReadonlySet<string> = new Set(['EIO', 'ENODATA', 'EILSEQ']);

export class Unreadable extends StorageError {
  constructor(readonly file: string) {
    super(`${file} has an unreadable sector`, { code: 'damaged', fatal: true });
  }
}

/** Returns a `catch` handler that passes an `Unreadable` to `handle`, and rethrows any other error. */
export function onUnreadable<T>(handle: (error: Unreadable) => T): (error: unknown) => T {
  return (error) => {
    if (!(error instanceof Unreadable)) throw error;
    return handle(error);
  };
}

/**
 * Returns whether some of the bytes are, or once were, unreadable. Valid UTF-8 never has three filler bytes
 * in a row.
 */
export function hasFiller(bytes: Buffer): boolean {
  return bytes.includes(Buffer.alloc(3, FILLER));
}

/**
 * Returns whether the last byte is filler. `hasFiller` misses a record that has only its last one or two
 * bytes in an unreadable sector. Valid UTF-8 never ends with the filler byte.
 */
export function endsInFiller(bytes: Buffer): boolean {
  return bytes.at(-1) === FILLER;
}

/**
 * Returns whether a header at this file offset lies partly in an unreadable sector. A header is binary, so it
 * may begin or end with a filler byte by chance. One or two filler bytes therefore count only if a sector
 * boundary separates them from the rest of the header.
 */
export function isUnreadableHeader(header: Buffer, offset: number): boolean {
  const boundary = SECTOR_BYTES - (offset % SECTOR_BYTES);
  const isFiller = (part: Buffer): boolean => part.length > 0 && part.every((byte) => byte === FILLER);
  return hasFiller(header) || isFiller(header.subarray(0, boundary)) || isFiller(header.subarray(boundary));
}

export function toleratingBadSectors(fileSystem: FileSystem): FileSystem {
  const open: FileSystem['open'] = (path, mode) =>
    fileSystem.open(path, mode).then((file) => tolerant(file, basename(path), () => fileSystem.open(path, 'direct')));
  const readAll: FileSystem['readAll'] = (path) =>
    fileSystem.readAll(path).catch((error: unknown) => ifUnreadable(error, () => readWhole(open(path, 'read'))));
  return withOperations(fileSystem, { open, readAll });
}

function tolerant(file: OpenFile, name: string, openDirect: () => Promise<OpenFile>): OpenFile {
  /**
   * Repeats a failed read sector by sector, with filler for the bad sectors. It uses direct I/O if the name
   * still refers to this file, because the page cache fails a whole folio of up to 2 MiB for one bad sector.
   */
  const reread: OpenFile['read'] = async (into, position, mode) => {
    const count = Math.max(0, Math.min(into.length, (await file.size()) - position));
    const direct = await openDirect().catch(nullIfMissing);
    try {
      const source = direct !== null && isSameFile(direct, file) ? direct : file;
      for (let at = 0; at < count;) {
        const part = into.subarray(at, Math.min(count, at + SECTOR_BYTES - ((position + at) % SECTOR_BYTES)));
        const read = await source.read(part, position + at).catch((error: unknown) => ifUnreadable(error, () => null));
        if (read === null && mode === 'strict') throw new Unreadable(name);
        if (read === null) part.fill(FILLER);
        at += part.length;
      }
      return count;
    } finally {
      await direct?.close();
    }
  };
  /**
   * Repeats a failed write as a write of whole sectors. To change a part of a sector, the kernel first reads
   * that sector, so a bad sector fails such a write too.
   */
  const rewrite = async (error: unknown, bytes: Uint8Array, at: number): Promise<void> => {
    if (!UNREADABLE.has(errorCode(error))) throw error;
    const start = at - (at % SECTOR_BYTES);
    const end = at + bytes.length;
    const sectors = Buffer.alloc(Math.ceil(end / SECTOR_BYTES) * SECTOR_BYTES - start);
    const isAligned = sectors.length === bytes.length;
    // If the write had no partial sector, or its sectors are readable, then the write itself has failed.
    if (isAligned || (await file.read(sectors, start).catch(() => null)) !== null) throw error;
    const size = Math.max(await file.size(), end);
    const isSegment = name.includes('.log');
    // In a segment, the rest of the sector may hold records, which filler must not replace.
    const mode = isSegment ? 'strict' : undefined;
    await reread(sectors.subarray(0, at - start), start, mode);
    await reread(sectors.subarray(end - start), end, mode);
    sectors.set(bytes, at - start);
    await file.write(sectors, start);
    if (start + sectors.length > size) await file.truncate(size);
  };
  return {
    descriptor: file.descriptor,
    read: (into, at, mode) =>
      file.read(into, at).catch((error: unknown) => ifUnreadable(error, () => reread(into, at, mode))),
    readSync(into, at) {
      try {
        return file.readSync(into, at);
      } catch (error) {
        return ifUnreadable(error, () => into.fill(FILLER).length);
      }
    },
    write: (bytes, at) => file.write(bytes, at).catch((error: unknown) => rewrite(error, bytes, at)),
    // A truncation within a bad sector fails like a partial write. So that sector is written whole, and the
    // truncation is repeated.
    truncate: (size) =>
      file
        .truncate(size)
        .catch((error: unknown) => rewrite(error, Buffer.alloc(0), size).then(() => file.truncate(size))),
    sync: () => file.sync(),
    size: () => file.size(),
    close: () => file.close(),
  };
}

/** Returns `instead()` if the system error means an unreadable sector, and rethrows any other error. */
export function ifUnreadable<T>(error: unknown, instead: () => T): T {
  if (!UNREADABLE.has(errorCode(error))) throw error;
  return instead();
}
