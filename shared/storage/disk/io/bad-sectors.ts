/**
 * Turns an unreadable sector into ordinary damage: it reads as filler, which fails every checksum. On btrfs and
 * ZFS each flipped bit is such a sector. Any other failed write, and every failed sync, stays an error.
 *
 * A read error can be transient, so filler must never replace records. Bytes that are to be written back or
 * truncated are read `strict`. Such a read rejects with `Unreadable`, and so does a write that would destroy
 * unreadable bytes of a segment (segments/rewrite.ts).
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

/** Not zero, which would pass for a write that never finished. */
const FILLER = 0xee;
/** A direct read reports a medium error as ENODATA, and a failed integrity check as EILSEQ. */
const UNREADABLE: ReadonlySet<string> = new Set(['EIO', 'ENODATA', 'EILSEQ']);

export class Unreadable extends StorageError {
  constructor(readonly file: string) {
    super(`${file} has an unreadable sector`, { code: 'damaged', fatal: true });
  }
}

/** For `catch`: handles `Unreadable` alone. */
export function onUnreadable<T>(handle: (error: Unreadable) => T): (error: unknown) => T {
  return (error) => {
    if (!(error instanceof Unreadable)) throw error;
    return handle(error);
  };
}

/** Whether some of the bytes are, or once were, unreadable. UTF-8 has no such sequence. */
export function hasFiller(bytes: Buffer): boolean {
  return bytes.includes(Buffer.alloc(3, FILLER));
}

/** For bytes that may reach only just into an unreadable sector. UTF-8 never ends like this. */
export function endsInFiller(bytes: Buffer): boolean {
  return bytes.at(-1) === FILLER;
}

/**
 * Whether a header at this offset of its file lies partly in an unreadable sector. A header is binary and may end
 * like filler by chance, so a short run of filler counts only if it is all that the header has of one sector.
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
  /** The page cache fails a whole folio, of up to 2 MiB, for one bad sector. */
  const reread: OpenFile['read'] = async (into, position, mode) => {
    const count = Math.max(0, Math.min(into.length, (await file.size()) - position));
    const direct = await openDirect().catch(nullIfMissing);
    try {
      const source = direct !== null && isSameFile(direct, file) ? direct : file;
      for (let at = 0; at < count; ) {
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
  /** The kernel reads a sector to change a part of it. If that has failed, whole sectors are written. */
  const rewrite = async (error: unknown, bytes: Uint8Array, at: number): Promise<void> => {
    const [start, end] = [at - (at % SECTOR_BYTES), at + bytes.length];
    const sectors = ifUnreadable(error, () => Buffer.alloc(Math.ceil(end / SECTOR_BYTES) * SECTOR_BYTES - start));
    const isAligned = sectors.length === bytes.length;
    if (isAligned || (await file.read(sectors, start).catch(() => null)) !== null) throw error;
    const size = Math.max(await file.size(), end);
    const mode = name.includes('.log') ? 'strict' : undefined;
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
    truncate: (size) =>
      file
        .truncate(size)
        .catch((error: unknown) => rewrite(error, Buffer.alloc(0), size).then(() => file.truncate(size))),
    sync: () => file.sync(),
    size: () => file.size(),
    close: () => file.close(),
  };
}

export function ifUnreadable<T>(error: unknown, instead: () => T): T {
  if (!UNREADABLE.has(errorCode(error))) throw error;
  return instead();
}
