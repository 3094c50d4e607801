/**
 * Converts file, backup and storage errors into an `RlogError`, which `rlog` prints as one line with exit
 * code 1.
 */

import { RlogError } from '#client/errors';
import { asFileError, FileError } from '#process/file-error';
import { BackupError } from '#storage/backup/file';
import { StorageError } from '#storage/log-store';

/**
 * Awaits `work`, and converts its failure with `fileFailure`.
 * @param path the file or folder to name in the message if the system error names none
 */
export async function explained<Result>(path: string, work: Promise<Result>): Promise<Result> {
  try {
    return await work;
  } catch (cause) {
    throw fileFailure(path, cause);
  }
}

/** Returns an `RlogError` if `cause` is a file, backup or storage error, and otherwise `cause` itself. */
export function fileFailure(path: string, cause: unknown): unknown {
  const error = asFileError(Object(cause).path ?? path, cause);
  const isKnown = error instanceof BackupError || error instanceof StorageError || error instanceof FileError;
  return isKnown ? new RlogError(error.message, false, { cause }) : cause;
}
