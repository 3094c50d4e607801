/**
 * Writes a file that has its name only once it is complete and durable. Until then it has another
 * name in the same folder, and is removed when the work fails or the process is ended by a signal.
 */
import { randomBytes } from 'node:crypto';
import { type FileHandle, open, readlink, realpath, rename, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { RlogError } from '#client/errors';
import { FileError } from '#process/file-error';
import { errorCode, nodeFileSystem } from '#storage/disk/io/file-system';
import { removedAfter } from '../files/temporary';

/** Only its user may read it: it has every message of the log. */
const MODE = 0o600;

export interface NewFile {
  readonly path: string;
  /** A file of this name may be replaced. */
  readonly overwrite: boolean;
}

/** The temporary file. It is open for appending, so a writer can truncate it and start again. */
export interface Unfinished {
  readonly path: string;
  readonly file: FileHandle;
}

/**
 * Resolves with what `write` does, once the file is durable under its name. Rejects as `write` does,
 * with an `RlogError` when the name is taken, with a `FileError` or a system error.
 */
export async function writeNewFile<Result>(
  wanted: NewFile,
  write: (unfinished: Unfinished) => Promise<Result>,
): Promise<Result> {
  const path = await targetOf(wanted);
  const beside = `${path}.${randomBytes(4).toString('hex')}.part`;
  const file = await open(beside, 'ax', MODE).catch((error: unknown) => {
    throw new FileError(dirname(path), error);
  });
  return removedAfter(beside, async () => {
    const result = await write({ path: beside, file });
    await file.sync();
    if (!wanted.overwrite) await take(path);
    await rename(beside, path).catch((error: unknown) => {
      throw new FileError(path, error);
    });
    await nodeFileSystem.syncDirectory(dirname(path));
    return result;
  }).finally(() => file.close());
}

/** Follows symbolic links, also to a file that does not exist yet. */
async function targetOf({ path, overwrite }: NewFile): Promise<string> {
  const found = await stat(path).catch((error: unknown) => {
    if (errorCode(error) === 'ELOOP') throw error;
    return null;
  });
  if (found === null) {
    const link = await readlink(path).catch(() => null);
    return link === null ? path : targetOf({ path: resolve(await realpath(dirname(path)), link), overwrite });
  }
  const kind = found.isDirectory() ? 'a folder' : 'not a regular file';
  if (!found.isFile()) throw new RlogError(`${path} cannot be used: it is ${kind}`, false);
  if (!overwrite) throw nameTaken(path);
  return realpath(path);
}

/** Makes an empty file of this name, which no other process can then do. */
async function take(path: string): Promise<void> {
  try {
    await (await open(path, 'wx', MODE)).close();
  } catch (error) {
    if (errorCode(error) === 'EEXIST') throw nameTaken(path);
    throw error;
  }
}

function nameTaken(path: string): RlogError {
  return new RlogError(`${path} exists: name another file, or replace it with --overwrite`, false);
}
