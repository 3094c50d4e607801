/**
 * Defines an interface for the file operations of the disk store, and implements it with Node's fs. The crash
 * tests substitute a test double, which can stop at each operation, forget what was not synced, and tear a
 * write in progress.
 *
 * Positions are always explicit, so there is no hidden file offset. A write either writes all its bytes or
 * rejects. A rejected write may have written a part, so the caller must truncate back to its last good end.
 * Every operation rejects with the plain system error; the callers classify it.
 */

import fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { nullIfMissing, systemErrorCode } from '#process/system-error';
import { openDirect, readDirect } from './direct-read';

/** The size of a kernel page, which is also the largest common sector size. */
export const SECTOR_BYTES = 4096;

/** An open file. Sizes and positions are in bytes from the start of the file. */
export interface OpenFile {
  /** The file descriptor, through which another thread can read. A test double has none. */
  readonly descriptor?: number | undefined;
  write(bytes: Uint8Array, position: number): Promise<void>;
  /**
   * Fills `into` as far as the file goes, and resolves with the number of bytes read. `mode` matters only
   * under the wrapper in bad-sectors.ts, which returns filler bytes for an unreadable sector. In `strict`
   * mode, the read rejects instead.
   */
  read(into: Uint8Array, position: number, mode?: 'strict'): Promise<number>;
  /** Like `read`, for a look-up that has to answer synchronously. */
  readSync(into: Uint8Array, position: number): number;
  /**
   * Calls fdatasync(2), so that the bytes and the file size survive a power loss. It does not sync the file's
   * name.
   */
  sync(): Promise<void>;
  truncate(size: number): Promise<void>;
  size(): Promise<number>;
  close(): Promise<void>;
}

/**
 * An open folder. Callers open it before they change names in it, so that the sync afterwards cannot fail for
 * lack of a descriptor.
 */
export interface OpenDirectory {
  /**
   * Makes creations, renames and removals in the folder durable, as far as its file system can.
   */
  sync(): Promise<void>;
  close(): Promise<void>;
}

/** The operations that take a path. `nodeFileSystem` is the real implementation. */
export interface FileSystem {
  /** Makes the folder and its missing parents, durably. An existing folder keeps its mode. */
  makeDirectory(path: string): Promise<void>;
  /** Returns the names in a folder, in no particular order. */
  list(path: string): Promise<readonly string[]>;
  /**
   * Opens a file. The mode `create` truncates an existing file, and the other modes reject with ENOENT if
   * there is none. `direct` reads past the page cache where the platform allows that, and otherwise acts like
   * `read`.
   */
  open(path: string, mode: 'create' | 'read' | 'direct' | 'write'): Promise<OpenFile>;
  /** Returns the content of the whole file, or null if the file does not exist. */
  readAll(path: string): Promise<Buffer | null>;
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
  /** Removes an empty folder. */
  removeDirectory(path: string): Promise<void>;
  openDirectory(path: string): Promise<OpenDirectory>;
  /** Opens the folder, syncs it and closes it. */
  syncDirectory(path: string): Promise<void>;
}

/** The mode of every folder that is created for data. Other local users must not read the log. */
export const PRIVATE_FOLDER_MODE = 0o700;

const FLAGS = { create: 'w+', read: 'r', write: 'r+' } as const;

/**
 * Writes of at most this size are made synchronously. They only reach the kernel's page cache, which takes a
 * few microseconds, whereas the round trip to libuv's thread pool takes 30 µs. A sync waits for the disk, so
 * it always runs in the pool.
 */
const SMALL_WRITE_BYTES = 64 * 1024;

/**
 * Uses raw descriptors and callbacks, because a `FileHandle` costs several times as much for a small write.
 */
class NodeFile implements OpenFile {
  constructor(protected readonly fd: number) {}

  get descriptor(): number {
    return this.fd;
  }

  async write(bytes: Uint8Array, position: number): Promise<void> {
    if (bytes.length <= SMALL_WRITE_BYTES) return this.writeSync(bytes, position);
    for (let done = 0; done < bytes.length;) {
      const from = done;
      done += await call<number>((cb) => fs.write(this.fd, bytes, from, bytes.length - from, position + from, cb));
    }
  }

  private writeSync(bytes: Uint8Array, position: number): void {
    for (let done = 0; done < bytes.length;)
      done += fs.writeSync(this.fd, bytes, done, bytes.length - done, position + done);
  }

  async read(into: Uint8Array, position: number): Promise<number> {
    let done = 0;
    while (done < into.length) {
      const from = done;
      const count = await call<number>((cb) =>
        fs.read(this.fd, into, from, into.length - from, position + from, (error, n) => cb(error, n)),
      );
      if (count === 0) break;
      done += count;
    }
    return done;
  }

  readSync(into: Uint8Array, position: number): number {
    let done = 0;
    while (done < into.length) {
      const count = fs.readSync(this.fd, into, done, into.length - done, position + done);
      if (count === 0) break;
      done += count;
    }
    return done;
  }

  sync(): Promise<void> {
    return call<void>((cb) => fs.fdatasync(this.fd, (error) => cb(error, undefined)));
  }

  truncate(size: number): Promise<void> {
    return call<void>((cb) => fs.ftruncate(this.fd, size, (error) => cb(error, undefined)));
  }

  async size(): Promise<number> {
    return (await call<fs.Stats>((cb) => fs.fstat(this.fd, cb))).size;
  }

  close(): Promise<void> {
    return call<void>((cb) => fs.close(this.fd, (error) => cb(error ?? null, undefined)));
  }
}

/**
 * A file that is only read. It is opened and closed synchronously, which takes a few microseconds. A round
 * trip to the thread pool would take 30 µs.
 */
class ReadFile extends NodeFile {
  override async close(): Promise<void> {
    fs.closeSync(this.fd);
  }
}

class DirectFile extends ReadFile {
  override read(into: Uint8Array, position: number): Promise<number> {
    return readDirect(this.fd, into, position);
  }
}

/**
 * The error codes with which a file system refuses to open or fsync a folder, because it does not support
 * that. Examples are CIFS, some FUSE and shared folders, and NetBSD. These errors are ignored. PostgreSQL
 * (fd.c) ignores four of them: EBADF and EINVAL from the sync, and EISDIR and EACCES from the open.
 */
const UNSYNCABLE = new Set([
  'EINVAL',
  'EPERM',
  'EACCES',
  'EISDIR',
  'EBADF',
  'ENOTSUP',
  'EOPNOTSUPP',
  'ENOSYS',
  'ENOTTY',
]);

/**
 * The error codes with which Windows refuses a change while a reader, such as a virus scanner, has the file
 * open.
 */
const IN_USE: ReadonlySet<string> = new Set(['EPERM', 'EACCES', 'EBUSY']);
const IN_USE_PAUSES_MS: readonly number[] = [10, 20, 40, 80, 150, 300, 600, 800];

const NO_DIRECTORY: OpenDirectory = { sync: async () => undefined, close: async () => undefined };

class NodeDirectory implements OpenDirectory {
  constructor(private readonly handle: fs.promises.FileHandle) {}

  async sync(): Promise<void> {
    try {
      await this.handle.sync();
    } catch (error) {
      if (!UNSYNCABLE.has(errorCode(error))) throw error;
    }
  }

  close(): Promise<void> {
    return this.handle.close();
  }
}

/** The file system of the machine, through node:fs. Files are created with mode 0640. */
export const nodeFileSystem: FileSystem = {
  async makeDirectory(path) {
    // A recursive mkdir reports a full disk as ENOENT; a plain one has the real error.
    const first = await fs.promises
      .mkdir(path, { recursive: true, mode: PRIVATE_FOLDER_MODE })
      .catch(async (error: unknown) => {
        if (errorCode(error) !== 'ENOENT') throw error;
        await fs.promises.mkdir(path, PRIVATE_FOLDER_MODE);
        return path;
      });
    if (first === undefined) return;
    // `first` is the topmost new folder. The name of each new folder is made durable by a sync of its parent.
    for (let at = resolve(path); at.length >= resolve(first).length; at = dirname(at)) {
      await nodeFileSystem.syncDirectory(dirname(at));
    }
  },

  list: (path) => fs.promises.readdir(path),

  async open(path, mode) {
    const direct = mode === 'direct' ? await openDirect(path) : null;
    if (direct !== null) return new DirectFile(direct);
    if (mode === 'read' || mode === 'direct') return new ReadFile(fs.openSync(path, FLAGS.read));
    return new NodeFile(await retryWhileInUse(() => call<number>((cb) => fs.open(path, FLAGS[mode], 0o640, cb))));
  },

  readAll: (path) => fs.promises.readFile(path).catch(nullIfMissing),

  async rename(from, to) {
    await retryWhileInUse(() => fs.promises.rename(from, to));
    if (process.platform === 'win32') await syncRenamed(to);
  },

  remove: (path) => retryWhileInUse(() => fs.promises.unlink(path)),

  removeDirectory: (path) => retryWhileInUse(() => fs.promises.rmdir(path)),

  /** Opens nothing on Windows, where a folder cannot be synced. `rename` syncs the renamed file instead. */
  async openDirectory(path) {
    if (process.platform === 'win32') return NO_DIRECTORY;
    try {
      return new NodeDirectory(await fs.promises.open(path, 'r'));
    } catch (error) {
      if (UNSYNCABLE.has(errorCode(error))) return NO_DIRECTORY;
      throw error;
    }
  },

  syncDirectory: (path) => withFile(nodeFileSystem.openDirectory(path), (directory) => directory.sync()),
};

/**
 * Makes a rename durable on Windows. NTFS journals a rename, but writes its journal later. A sync of the
 * renamed file forces that write, as in PostgreSQL's `durable_rename`. Without it, a power loss could bring
 * back the former vote of a node, which could then vote twice.
 */
async function syncRenamed(path: string): Promise<void> {
  if ((await fs.promises.stat(path)).isDirectory()) return;
  await withFile(
    retryWhileInUse(() => fs.promises.open(path, 'r+')),
    (file) => file.sync(),
  );
}

async function retryWhileInUse<T>(operation: () => Promise<T>): Promise<T> {
  for (const pauseMs of process.platform === 'win32' ? IN_USE_PAUSES_MS : []) {
    try {
      return await operation();
    } catch (error) {
      if (!IN_USE.has(errorCode(error))) throw error;
      await pause(pauseMs);
    }
  }
  return operation();
}

/** Returns a file system that delegates to `fileSystem`, except for the `replaced` operations. */
export function withOperations(fileSystem: FileSystem, replaced: Partial<FileSystem>): FileSystem {
  return {
    makeDirectory: (path) => fileSystem.makeDirectory(path),
    list: (path) => fileSystem.list(path),
    open: (path, mode) => fileSystem.open(path, mode),
    readAll: (path) => fileSystem.readAll(path),
    rename: (from, to) => fileSystem.rename(from, to),
    remove: (path) => fileSystem.remove(path),
    removeDirectory: (path) => fileSystem.removeDirectory(path),
    openDirectory: (path) => fileSystem.openDirectory(path),
    syncDirectory: (path) => fileSystem.syncDirectory(path),
    ...replaced,
  };
}

/**
 * Returns whether both refer to the same inode. They do not if the file was replaced between the two opens.
 */
export function isSameFile(a: OpenFile, b: OpenFile): boolean {
  const inodeOf = ({ descriptor }: OpenFile) => descriptor && fs.fstatSync(descriptor, { bigint: true }).ino;
  return inodeOf(a) === inodeOf(b);
}

/** Calls `use` with the opened file or folder, and closes it afterwards, even if `use` rejects. */
export async function withFile<F extends Pick<OpenFile, 'close'>, T>(
  opening: Promise<F>,
  use: (file: F) => Promise<T>,
): Promise<T> {
  const file = await opening;
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

/**
 * Writes and syncs a file under a temporary name, and renames it durably. A failed write or rename
 * removes the temporary file. A crash may leave that file, but never an incomplete file under `name`.
 */
export async function writeFileAs(
  fileSystem: FileSystem,
  { directory, temporary, name }: Readonly<Record<'directory' | 'temporary' | 'name', string>>,
  write: (file: OpenFile) => Promise<void>,
  beforeRename?: () => Promise<void>,
): Promise<void> {
  const path = join(directory, temporary);
  try {
    await withFile(fileSystem.open(path, 'create'), (file) => write(file).then(() => file.sync()));
    await beforeRename?.();
    await fileSystem.rename(path, join(directory, name));
  } catch (error) {
    await fileSystem.remove(path).catch(nullIfMissing);
    throw error;
  }
  await fileSystem.syncDirectory(directory);
}

/** Reads a whole file and closes it. Resolves with null if the file does not exist. */
export function readWhole(opening: Promise<OpenFile>, mode?: 'strict'): Promise<Buffer | null> {
  return withFile(opening, async (file) => readRange(file, 0, await file.size(), mode)).catch(nullIfMissing);
}

/** Reads exactly `length` bytes, padded with zeros beyond the end of the file. */
export async function readRange(file: OpenFile, position: number, length: number, mode?: 'strict'): Promise<Buffer> {
  const bytes = Buffer.alloc(length);
  await file.read(bytes, position, mode);
  return bytes;
}

/** Returns the code of a system error, such as `ENOSPC`, or '' if the error has none. */
export function errorCode(error: unknown): string {
  return systemErrorCode(error) ?? '';
}

type Callback<T> = (error: Error | null, value: T) => void;

function call<T>(start: (callback: Callback<T>) => void): Promise<T> {
  return new Promise((done, fail) => {
    start((error, value) => {
      if (error) fail(error);
      else done(value);
    });
  });
}
