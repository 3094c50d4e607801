/**
 * Classifies failed file operations. A full disk is temporary, and so is a process or machine that
 * has no file descriptor left: the write is undone, and writes succeed again later. Any other
 * failed write, and every failed sync, is fatal: after a failed fsync the kernel may have dropped
 * the dirty pages and report success for the next fsync, so the process cannot know the state of
 * the file any more ("Can Applications Recover from fsync Failures?", USENIX ATC 2020).
 *
 * `what` is in each function the operation or finding that the error's message begins with.
 */
import { errorCode } from './disk/io/file-system';
import { type Shortage, StorageError } from './log-store';

const OUT_OF_DESCRIPTORS = new Set(['EMFILE', 'ENFILE']);
const OUT_OF_SPACE = new Set(['ENOSPC', 'EDQUOT']);
const OUT_OF_RESOURCES = new Set([...OUT_OF_SPACE, ...OUT_OF_DESCRIPTORS]);

/** Whether a file operation failed because the disk, the quota or the descriptors are used up. */
export function isOutOfResources(error: unknown): boolean {
  return OUT_OF_RESOURCES.has(errorCode(error));
}

export function isOutOfDescriptors(error: unknown): boolean {
  return OUT_OF_DESCRIPTORS.has(errorCode(error));
}

/** Whether the fault is `full` because the disk or the quota has refused a write. */
export function isOutOfSpace(fault: unknown): boolean {
  return isTransient(fault) && OUT_OF_SPACE.has(errorCode(fault.cause));
}

/** A fatal `StorageError` `failed`; `cause` itself when it is fatal already. */
export function fatalFault(what: string, cause: unknown): StorageError {
  if (cause instanceof StorageError && cause.fatal) return cause;
  return new StorageError(`${what}: ${messageOf(cause)}`, { cause, code: 'failed', fatal: true });
}

/** A `StorageError` `full`: nothing was written, and later writes may succeed. */
export function fullFault(what: string, cause: unknown): StorageError {
  return new StorageError(`${what}: ${whyFull(errorCode(cause))}`, { cause, code: 'full', fatal: false });
}

/** A `StorageError` `full`: nothing was written, for the disk has less free than it is to keep. */
export function tooLittleSpace(what: string, { freeBytes, freeBytesMin }: Shortage): StorageError {
  const why =
    freeBytesMin === 0
      ? 'no space, inode or quota is left on the disk'
      : `${freeBytes} bytes are free on the disk, and DISK_FREE_MIN keeps ${freeBytesMin} free`;
  return new StorageError(`${what}: ${why}`, { code: 'full', fatal: false });
}

/** A fatal `StorageError` `damaged`: the disk does not hold what was written. */
export function damagedFault(what: string, cause?: unknown): StorageError {
  return new StorageError(what, { cause, code: 'damaged', fatal: true });
}

/** A fatal `StorageError` `closed`. */
export function closedFault(): StorageError {
  return new StorageError('the log store is closed', { code: 'closed', fatal: true });
}

/** Whether the store still works after this fault. */
export function isTransient(fault: unknown): fault is StorageError {
  return fault instanceof StorageError && !fault.fatal;
}

/** Whether the fault is corruption, which reopening the store repairs. */
export function isDamage(fault: unknown): boolean {
  return fault instanceof StorageError && fault.code === 'damaged';
}

/** Null instead of a `StorageError` `damaged`. */
export function unlessDamaged<T>(reading: Promise<T>): Promise<T | null> {
  return reading.catch((error: unknown) => {
    if (isDamage(error)) return null;
    throw error;
  });
}

/** A `StorageError` `lost`: corruption has destroyed what the answer depends on, and no repair brings it back. */
export function lostFault(what: string): StorageError {
  return new StorageError(what, { code: 'lost', fatal: false });
}

/** A `StorageError` `repairing`: the operation can succeed after a repair, or on another node. */
export function repairingFault(what: string): StorageError {
  return new StorageError(`${what}; this node waits for an intact copy (see /health)`, {
    code: 'repairing',
    fatal: false,
  });
}

export function isRepairing(fault: unknown): fault is StorageError {
  return fault instanceof StorageError && fault.code === 'repairing';
}

export function isLost(fault: unknown): fault is StorageError {
  return fault instanceof StorageError && fault.code === 'lost';
}

/** A sync may fail with ENOSPC too, and is never retried. */
export function isFailedSync(cause: unknown): boolean {
  return (cause as NodeJS.ErrnoException | undefined)?.syscall?.endsWith('sync') === true;
}

/** Any thrown value as a `StorageError`: `full` for a full disk, otherwise `failed`. */
export function storageFault(what: string, cause: unknown): StorageError {
  if (cause instanceof StorageError) return cause;
  return isOutOfResources(cause) ? fullFault(what, cause) : fatalFault(what, cause);
}

function whyFull(code: string): string {
  if (OUT_OF_DESCRIPTORS.has(code)) return 'no file descriptor is free';
  return code === 'EDQUOT' ? 'the disk quota is exceeded' : 'no space or inode left on the disk';
}

function messageOf(error: unknown): string {
  const hasMessage = typeof error === 'object' && error !== null && 'message' in error;
  return String(hasMessage ? error.message : error);
}

/** A fatal `StorageError` `unknown-format`: only a later version can read the store, which stays as it is. */
export function laterVersionFault(what: string, cause?: unknown): StorageError {
  const remedy = 'A later version wrote it: start that version, or give the node an empty folder';
  return new StorageError(`${what}. ${remedy}`, { cause, code: 'unknown-format', fatal: true });
}
