/**
 * Writes the file of a backup or export atomically. The data goes to a temporary file in the same folder,
 * which gets the final name once it is complete and synced. The temporary file is removed if the work fails,
 * or if a signal that signals.ts lists ends the process.
 */
import { randomBytes } from 'node:crypto';
import { type FileHandle, open, readlink, realpath, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { RlogError } from '#client/errors';
import { FileError } from '#process/file-error';
import { errorCode, nodeFileSystem } from '#storage/disk/io/file-system';
import { moveIfFree } from './move-if-free';
import { removedAfter } from './temporary';

/** Only the owner may read the file, because it can hold every message of the log. */
const MODE = 0o600;

export interface NewFile {
  readonly path: string;
  /** An existing file of this name may be replaced. */
  readonly overwrite: boolean;
}

/** The temporary file. It is open for appending, so a writer can truncate it and start again. */
export interface Unfinished {
  readonly path: string;
  readonly file: FileHandle;
}

/**
 * Calls `write` to fill the file, and resolves with its result once the file is durable under its final name.
 * @throws RlogError if the name is taken; otherwise a `FileError`, a system error, or whatever `write` throws
 */
export async function writeNewFile<Result>(
  wanted: NewFile,
  write: (unfinished: Unfinished) => Promise<Result>,
): Promise<Result> {
  const path = await targetOf(wanted);
  return writeThenName(path, write, () => ({ path, overwrite: wanted.overwrite }));
}

/**
 * Works like `writeNewFile`, for a file whose name depends on its content.
 * @param stem the beginning of the temporary file's path, in the folder of the final file
 */
export async function writeThenName<Result>(
  stem: string,
  write: (unfinished: Unfinished) => Promise<Result>,
  nameOf: (result: Result) => NewFile,
): Promise<Result> {
  const temporaryPath = `${stem}.${randomBytes(4).toString('hex')}.part`;
  const file = await open(temporaryPath, 'ax', MODE).catch((error: unknown) => {
    throw new FileError(dirname(stem), error);
  });
  return removedAfter(temporaryPath, async () => {
    const result = await write({ path: temporaryPath, file });
    await file.sync();
    const { path, overwrite } = nameOf(result);
    // Another process may have created the file meanwhile.
    const moving = overwrite
      ? nodeFileSystem.rename(temporaryPath, path).then(() => true)
      : moveIfFree(temporaryPath, path);
    const isMoved = await moving.catch((error: unknown) => {
      throw new FileError(path, error);
    });
    if (!isMoved) throw nameTaken(path);
    // Windows cannot sync a folder. A sync of the file makes its new link durable there.
    await file.sync();
    await nodeFileSystem.syncDirectory(dirname(path));
    return result;
  }).finally(() => file.close());
}

/**
 * Returns the path to write, and rejects an existing file that must not be replaced. It follows symbolic
 * links, even to a file that does not exist yet.
 */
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

function nameTaken(path: string): RlogError {
  return new RlogError(`${path} exists: name another file, or replace it with --overwrite`, false);
}
