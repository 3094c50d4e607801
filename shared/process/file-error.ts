/** Turns the error codes of file operations, such as `ENOENT`, into messages that an operator can read. */
import { readFileSync } from 'node:fs';
import { systemErrorCode } from './system-error';

const FILE_REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file or folder',
  ENOTDIR: 'a file is where a folder must be',
  EISDIR: 'it is a folder',
  EACCES: 'this user has no permission',
  EPERM: 'this user has no permission',
  EROFS: 'its file system is read-only',
  ENOSPC: 'the disk is full',
  EPIPE: 'its reader has closed the pipe',
  EDQUOT: 'the disk quota is exceeded',
};

/**
 * Returns the reason why a file operation failed. For a code that is not listed, it is the error's own
 * message.
 */
export function fileReason(error: unknown): string {
  return FILE_REASONS[systemErrorCode(error) ?? ''] ?? (error instanceof Error ? error.message : String(error));
}

/** A file or folder cannot be used: the message names it and says why. */
export class FileError extends Error {
  constructor(path: string, cause: unknown) {
    super(`${path} cannot be used: ${fileReason(cause)}`, { cause });
  }
}

/** Wraps the error of a system call in a `FileError`. Returns any other error unchanged. */
export function asFileError(path: string, error: unknown): unknown {
  return systemErrorCode(error) !== undefined && Object(error).syscall !== undefined
    ? new FileError(path, error)
    : error;
}

/** Reads a file that a setting names. Throws an `Error` with the path and the reason if that fails. */
export function readNamedFile(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (cause) {
    throw new Error(`${path}: ${fileReason(cause)}`, { cause });
  }
}
