/** Turns what can go wrong with files into errors of `rlog`: a line, and exit code 1. */

import { RlogError } from '#client/errors';
import { asFileError, FileError } from '#process/file-error';
import { BackupError } from '#storage/backup/file';
import { StorageError } from '#storage/log-store';

/**
 * Resolves as `work` does. Rejects with an `RlogError` where the cause is a file, and as `work` does otherwise.
 * @param path the file or folder that is meant where the system names none
 */
export async function explained<Result>(path: string, work: Promise<Result>): Promise<Result> {
  try {
    return await work;
  } catch (cause) {
    throw fileFailure(path, cause);
  }
}

/** An `RlogError` if a file is the cause, otherwise `cause` itself. */
export function fileFailure(path: string, cause: unknown): unknown {
  const error = asFileError(Object(cause).path ?? path, cause);
  const isKnown = error instanceof BackupError || error instanceof StorageError || error instanceof FileError;
  return isKnown ? new RlogError(error.message, false, { cause }) : cause;
}
