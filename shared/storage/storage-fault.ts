/**
 * Creates and classifies the errors of a store, which the code also calls *faults*.
 *
 * A lack of disk space or of file descriptors is transient: the write is undone, and later writes can
 * succeed. Any other failed write is fatal, and so is every failed sync. After a failed fsync the kernel may
 * drop the dirty pages and let the next fsync succeed, so the process no longer knows the state of the file
 * ("Can Applications Recover from fsync Failures?", USENIX ATC 2020).
 *
 * The parameter `what` names the operation or finding, and begins the error's message.
 */
import { errorCode } from './disk/io/file-system';
import { type Shortage, StorageError } from './log-store';

const OUT_OF_DESCRIPTORS = new Set(['EMFILE', 'ENFILE']);
const OUT_OF_SPACE = new Set(['ENOSPC', 'EDQUOT']);
const OUT_OF_RESOURCES = new Set([...OUT_OF_SPACE, ...OUT_OF_DESCRIPTORS]);

/** Returns whether a file operation failed for lack of disk space, quota or file descriptors. */
export function isOutOfResources(error: unknown): boolean {
  return OUT_OF_RESOURCES.has(errorCode(error));
}

export function isOutOfDescriptors(error: unknown): boolean {
  return OUT_OF_DESCRIPTORS.has(errorCode(error));
}

/**
 * Returns whether `fault` is a `StorageError` for a write that was refused for lack of disk space or quota.
 */
export function isOutOfSpace(fault: unknown): boolean {
  return isTransient(fault) && OUT_OF_SPACE.has(errorCode(fault.cause));
}

/** Returns a fatal `StorageError` `failed`, or `cause` itself if that is already a fatal `StorageError`. */
export function fatalFault(what: string, cause: unknown): StorageError {
  if (cause instanceof StorageError && cause.fatal) return cause;
  return new StorageError(`${what}: ${messageOf(cause)}`, { cause, code: 'failed', fatal: true });
}

/** Returns a `StorageError` `full` for a system error. Nothing was written, and later writes may succeed. */
export function fullFault(what: string, cause: unknown): StorageError {
  return new StorageError(`${what}: ${whyFull(errorCode(cause))}`, { cause, code: 'full', fatal: false });
}

/**
 * Returns a `StorageError` `full` for a write that the store did not attempt, because of a shortage of space.
 */
export function tooLittleSpace(what: string, { freeBytes, freeBytesMin }: Shortage): StorageError {
  const why =
    freeBytesMin === 0
      ? 'no space, inode or quota is left on the disk'
      : `${freeBytes} bytes are free on the disk, and DISK_FREE_MIN keeps ${freeBytesMin} free`;
  return new StorageError(`${what}: ${why}`, { code: 'full', fatal: false });
}

/** Returns a fatal `StorageError` `damaged`, which means that the disk does not hold what was written. */
export function damagedFault(what: string, cause?: unknown): StorageError {
  return new StorageError(what, { cause, code: 'damaged', fatal: true });
}

export function closedFault(): StorageError {
  return new StorageError('the log store is closed', { code: 'closed', fatal: true });
}

/** Returns whether the store still works after this fault. That holds for `full`, `repairing` and `lost`. */
export function isTransient(fault: unknown): fault is StorageError {
  return fault instanceof StorageError && !fault.fatal;
}

/** Returns whether the fault is corruption that a reopen of the store repairs. */
export function isDamage(fault: unknown): boolean {
  return fault instanceof StorageError && fault.code === 'damaged';
}

/** Resolves with null if `reading` rejects with a `StorageError` `damaged`. */
export function unlessDamaged<T>(reading: Promise<T>): Promise<T | null> {
  return reading.catch((error: unknown) => {
    if (isDamage(error)) return null;
    throw error;
  });
}

/** Returns a `StorageError` `lost`: the answer depends on corrupt data that no repair can restore. */
export function lostFault(what: string): StorageError {
  return new StorageError(what, { code: 'lost', fatal: false });
}

/** Returns a `StorageError` `repairing`: the operation can succeed after a repair, or on another node. */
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

/**
 * Returns whether a system error comes from a sync. A sync can fail with ENOSPC like a write, but must never
 * be retried.
 */
export function isFailedSync(cause: unknown): boolean {
  return (cause as NodeJS.ErrnoException | undefined)?.syscall?.endsWith('sync') === true;
}

/**
 * Converts a thrown value to a `StorageError`, unless it is one already. The code is `full` for a lack of
 * disk space or file descriptors, and otherwise `failed`. If `cause` may come from a sync of data that the
 * store keeps, use `changeFault`.
 */
export function storageFault(what: string, cause: unknown): StorageError {
  if (cause instanceof StorageError) return cause;
  return isOutOfResources(cause) ? fullFault(what, cause) : fatalFault(what, cause);
}

/**
 * Converts the failure of a change to the store's files, like `storageFault`. But a failed sync is fatal,
 * whatever its code. A change that a refusal would leave half done must throw a `fatalFault` itself.
 */
export function changeFault(what: string, cause: unknown): StorageError {
  return isFailedSync(cause) ? fatalFault(what, cause) : storageFault(what, cause);
}

/** Returns a function for `catch`, which throws the `changeFault` of its argument. */
export function throwChangeFault(what: string): (cause: unknown) => never {
  return (cause) => {
    throw changeFault(what, cause);
  };
}

function whyFull(code: string): string {
  if (OUT_OF_DESCRIPTORS.has(code)) return 'no file descriptor is free';
  return code === 'EDQUOT' ? 'the disk quota is exceeded' : 'no space or inode left on the disk';
}

function messageOf(error: unknown): string {
  const hasMessage = typeof error === 'object' && error !== null && 'message' in error;
  return String(hasMessage ? error.message : error);
}

/**
 * Returns a fatal `StorageError` `unknown-format`. Only a later version can read the store, which is left
 * unchanged.
 */
export function laterVersionFault(what: string, cause?: unknown): StorageError {
  const remedy = 'A later version wrote it: start that version, or give the node an empty folder';
  return new StorageError(`${what}. ${remedy}`, { cause, code: 'unknown-format', fatal: true });
}
