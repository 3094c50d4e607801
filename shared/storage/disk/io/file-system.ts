/**
 * Defines the few file operations that the disk store uses, as a port, and implements them with
 * Node's fs. A test double can stop at each operation, forget what was not synced and tear a write
 * in progress (tests/support of the crash tests). This file makes no decisions.
 *
 * Positions are always explicit, so there is no hidden file offset. A write either writes all its
 * bytes or rejects, possibly with a part of them written; the caller knows its last good end and
 * truncates back to it. Every operation rejects with the system error of the operating system.
 */

import fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { nullIfMissing, systemErrorCode } from '#process/system-error';
import { openDirect, readDirect } from './direct-read';

/** A page of the kernel, and the largest common sector. */
export const SECTOR_BYTES = 4096;

/** An open file. Sizes and positions are in bytes from the start of the file. */
export interface OpenFile {
  /** The system's descriptor, which another thread can read; absent in a test double. */
  readonly descriptor?: number | undefined;
  write(bytes: Uint8Array, position: number): Promise<void>;
  /** Fills `into` as far as the file goes; resolves with the number of bytes read. `strict`: bad-sectors.ts. */
  read(into: Uint8Array, position: number, mode?: 'strict'): Promise<number>;
  /** Like `read`, for a look-up that has to answer synchronously. */
  readSync(into: Uint8Array, position: number): number;
  /** fdatasync(2): the bytes, and the file size needed to read them, survive a power loss. */
  sync(): Promise<void>;
  truncate(size: number): Promise<void>;
  size(): Promise<number>;
  close(): Promise<void>;
}

/**
 * An open folder. It is opened before names in it are changed, so that no descriptor is needed when
 * the change is to be made durable.
 */
export interface OpenDirectory {
  /**
   * Makes creations, renames and removals in the folder durable, as far as its file system can.
   */
  sync(): Promise<void>;
  close(): Promise<void>;
}

/** The operations on names. `nodeFileSystem` is the real implementation. */
export interface FileSystem {
  /** Makes the folder and its missing parents, durably. */
  makeDirectory(path: string): Promise<void>;
  /** Names in a folder, in no particular order. */
  list(path: string): Promise<readonly string[]>;
  /**
   * `create` truncates a file that exists; `read` and `write` reject with ENOENT when there is
   * none. `direct` is `read` past the page cache, where the platform allows that.
   */
  open(path: string, mode: 'create' | 'read' | 'direct' | 'write'): Promise<OpenFile>;
  /** The content of the whole file; null when it does not exist. */
  readAll(path: string): Promise<Buffer | null>;
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
  /** Removes an empty folder. */
  removeDirectory(path: string): Promise<void>;
  openDirectory(path: string): Promise<OpenDirectory>;
  /** Opens the folder, syncs it and closes it. */
  syncDirectory(path: string): Promise<void>;
}

const FLAGS = { create: 'w+', read: 'r', write: 'r+' } as const;

/**
 * Writes of at most this size are made synchronously. They only reach the kernel's page cache,
 * which takes a few microseconds; the round trip to a thread of libuv's pool costs thirty. A sync,
 * which waits for the disk, is never synchronous.
 */
const SMALL_WRITE_BYTES = 64 * 1024;

/**
 * Uses raw descriptors and callbacks: `FileHandle` costs several times as much for a small write.
 */
class NodeFile implements OpenFile {
  constructor(protected readonly fd: number) {}

  get descriptor(): number {
    return this.fd;
  }

  async write(bytes: Uint8Array, position: number): Promise<void> {
    if (bytes.length <= SMALL_WRITE_BYTES) return this.writeSync(bytes, position);
    for (let done = 0; done < bytes.length; ) {
      const from = done;
      done += await call<number>((cb) => fs.write(this.fd, bytes, from, bytes.length - from, position + from, cb));
    }
  }

  private writeSync(bytes: Uint8Array, position: number): void {
    for (let done = 0; done < bytes.length; )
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
 * A file that is only read. Opening and closing it takes a few microseconds in place, and a round
 * trip to the thread pool thirty.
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
 * Codes with which fsync(2) of a folder, or its opening, is refused by file systems that know no
 * such thing: CIFS, some FUSE and shared folders, NetBSD. PostgreSQL (fd.c) passes over four of
 * them: EBADF and EINVAL of the sync, EISDIR and EACCES of the opening.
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

/** Codes with which Windows refuses a change while a reader, such as a virus scanner, has a file open. */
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
    const first = await fs.promises.mkdir(path, { recursive: true }).catch(async (error: unknown) => {
      if (errorCode(error) !== 'ENOENT') throw error;
      await fs.promises.mkdir(path);
      return path;
    });
    if (first === undefined) return;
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

  rename: (from, to) => retryWhileInUse(() => fs.promises.rename(from, to)),

  remove: (path) => retryWhileInUse(() => fs.promises.unlink(path)),

  removeDirectory: (path) => retryWhileInUse(() => fs.promises.rmdir(path)),

  /**
   * Opens nothing on Windows, which can neither open a folder nor needs to: NTFS journals its
   * renames.
   */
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

/** The file system with some operations replaced. */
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

/** False when a name has come to mean another file since the first one was opened. */
export function isSameFile(a: OpenFile, b: OpenFile): boolean {
  const inodeOf = ({ descriptor }: OpenFile) => descriptor && fs.fstatSync(descriptor, { bigint: true }).ino;
  return inodeOf(a) === inodeOf(b);
}

/** Closes the file or folder after `use`. */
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

/** Writes a file under a temporary name, and renames it durably. A failed write leaves no file. */
export async function writeFileAs(
  fileSystem: FileSystem,
  { directory, temporary, name }: Readonly<Record<'directory' | 'temporary' | 'name', string>>,
  write: (file: OpenFile) => Promise<void>,
): Promise<void> {
  const path = join(directory, temporary);
  try {
    await withFile(fileSystem.open(path, 'create'), (file) => write(file).then(() => file.sync()));
  } catch (error) {
    await fileSystem.remove(path).catch(nullIfMissing);
    throw error;
  }
  await fileSystem.rename(path, join(directory, name));
  await fileSystem.syncDirectory(directory);
}

/** As `FileSystem.readAll`. */
export function readWhole(opening: Promise<OpenFile>, mode?: 'strict'): Promise<Buffer | null> {
  return withFile(opening, async (file) => readRange(file, 0, await file.size(), mode)).catch(nullIfMissing);
}

/** `length` bytes of a file, with zeros beyond its end. */
export async function readRange(file: OpenFile, position: number, length: number, mode?: 'strict'): Promise<Buffer> {
  const bytes = Buffer.alloc(length);
  await file.read(bytes, position, mode);
  return bytes;
}

/** The system's name of an error, such as `ENOSPC`; '' when the error has none. */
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
