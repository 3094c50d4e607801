/**
 * Locks the folder of a store for one process. The lock is a file, created with O_EXCL, that names its holder
 * (lock-holder.ts). The holder overwrites the file every second as a heartbeat.
 *
 * A process that finds an existing lock decides as follows:
 *
 * - If the holder is in this PID namespace and runs, the start is refused at once.
 * - If the holder was in this PID namespace and has ended, as after a kill -9, the lock is taken over at
 *   once.
 * - Otherwise the process watches the lock for `WATCH_MS`. It gives up if it sees a heartbeat, and takes over
 *   if the file does not change. This covers another container or machine, an earlier boot, a torn lock file,
 *   and a live pid whose start time is unknown.
 *
 * The scheme compares no clocks, and needs only exclusive creation and plain writes from the file system. The
 * alternatives do not work everywhere:
 *
 * - Node has no flock(2).
 * - exFAT, SMB and the shared folders of virtual machines refuse link(2).
 * - Most of those cannot hold a listening socket either. Also, the socket of a live holder on another machine
 *   looks like that of a dead one, so the heartbeat would still be needed.
 *
 * A holder that was suspended for long, as in a paused container, may have lost the lock. So it checks the
 * lock at each heartbeat, and before each write while a heartbeat is overdue. A node that has lost its lock
 * exits.
 *
 * Only the holder of a second lock file, the *guard*, may remove an abandoned lock, and it rereads the lock
 * first. Otherwise a slow process could remove the lock that a faster one has just taken. One race remains: a
 * process is killed during the millisecond in which it holds the guard, while two others start.
 */
import { readFileSync } from 'node:fs';
import { type FileHandle, open, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { nullIfMissing } from '#process/system-error';
import { errorCode, nodeFileSystem } from '#storage/disk/io/file-system';
import { StorageError } from '#storage/log-store';
import { storageFault } from '#storage/storage-fault';
import { encodeHolder, type Holder, isAlive, isIdentified, isVisible, newHolder, parseHolder } from './lock-holder';

/** A lock that is held. */
export interface StoreLock {
  /**
   * The pid of the process whose abandoned lock was taken over, or 0 if that lock named none. Null means that
   * no lock was taken over.
   */
  readonly takenFrom: number | null;
  /**
   * Throws a `StorageError` if another process has taken the lock over (`locked`), or if the lock file cannot
   * be read. The check does no I/O while the heartbeats are on time.
   */
  check(): void;
  release(): Promise<void>;
}

/** The details of a wait for an existing lock, for a log line. */
export interface LockWait {
  /** The pid and host of the lock's holder, or null if the lock file cannot be parsed. */
  readonly holder: { readonly pid: number; readonly host: string } | null;
  readonly waitMs: number;
}

/** The durations are in milliseconds, and only tests set them. */
export interface LockOptions {
  /** The name of the lock file. The default is that of a store's lock. */
  readonly name?: string;
  readonly beatMs?: number;
  /** The time for which an existing lock is watched. It must be longer than three heartbeats. */
  readonly watchMs?: number;
  /** Called when the process begins to watch an existing lock. */
  readonly onWait?: (wait: LockWait) => void;
  /** Called once, when another process has taken the lock over. */
  readonly onLost?: (error: StorageError) => void;
}

/**
 * Two processes that start at the same moment may both have to try again; more attempts than this
 * mean that something else is wrong.
 */
const ATTEMPTS_MAX = 10;
const BEAT_MS = 1_000;
/** The watch lasts five heartbeats, so that a busy disk may delay some of them. */
const WATCH_MS = 5_000;
/** The number of times that a lock is read while it is watched. */
const LOOKS = 20;

/**
 * Takes the folder's lock. If a running process holds it, this rejects with a `StorageError` `locked` that
 * names the process, and nothing in the folder has changed.
 */
export async function takeStoreLock(directory: string, options: LockOptions = {}): Promise<StoreLock> {
  const path = join(directory, options.name ?? 'lock');
  const own = newHolder();
  let takenFrom: number | null = null;
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
    const file = await createLock(path, own);
    if (file !== null) return new HeldLock({ path, own, file, options, takenFrom });
    const abandoned = await abandonedLock(path, options);
    if (abandoned === null || !(await removeAbandoned(path, abandoned, { own, options }))) continue;
    takenFrom = parseHolder(abandoned)?.pid ?? 0;
  }
  throw new StorageError(`${directory}: the lock keeps changing its owner`, { code: 'locked', fatal: true });
}

class HeldLock implements StoreLock {
  readonly takenFrom: number | null;
  /** The start of the last successful heartbeat, in milliseconds of the monotonic clock. */
  private heldAt = performance.now();
  private beats = 0;
  private timer: NodeJS.Timeout | undefined;
  private beating: Promise<void> = Promise.resolve();
  private loss: StorageError | null = null;

  constructor(
    private readonly parts: {
      readonly path: string;
      readonly own: Holder;
      readonly file: FileHandle;
      readonly options: LockOptions;
      readonly takenFrom: number | null;
    },
  ) {
    this.takenFrom = parts.takenFrom;
    this.beatSoon();
  }

  check(): void {
    if (this.loss !== null) throw this.loss;
    if (!this.isLate()) return;
    const { path } = this.parts;
    let text: string | null;
    try {
      text = readFileSync(path, 'utf8');
    } catch (cause) {
      if (errorCode(cause) !== 'ENOENT') throw storageFault(`${path} could not be read`, cause);
      text = null;
    }
    if (!this.isOwn(text)) throw this.lose();
  }

  async release(): Promise<void> {
    clearTimeout(this.timer);
    const { path, file } = this.parts;
    await this.beating;
    // A heartbeat that was under way has scheduled the next one.
    clearTimeout(this.timer);
    await file.close();
    if (this.isOwn(await readIfThere(path))) await nodeFileSystem.remove(path);
  }

  /** Schedules the next heartbeat. The timer does not keep the process alive. */
  private beatSoon(): void {
    this.timer = setTimeout(() => {
      this.beating = this.beat();
    }, this.parts.options.beatMs ?? BEAT_MS).unref();
  }

  /**
   * Checks that this process still holds the lock, and writes a heartbeat. After a system error, the next
   * heartbeat tries again.
   */
  private async beat(): Promise<void> {
    const { path, own, file } = this.parts;
    const now = performance.now();
    try {
      // The read may fail, for example for lack of a descriptor. While the heartbeats are on time, nobody can
      // have taken the lock over, so the heartbeat is written anyway.
      const text = await readIfThere(path).catch((error: unknown) => {
        if (this.isLate()) throw error;
        return encodeHolder(own, this.beats);
      });
      if (!this.isOwn(text)) {
        this.lose();
        return;
      }
      this.beats += 1;
      await file.write(encodeHolder(own, this.beats), 0);
      this.heldAt = now;
    } catch (error) {
      if (errorCode(error) === '') throw error;
    }
    this.beatSoon();
  }

  /**
   * Returns whether the heartbeat is so overdue that another process may soon take the lock over, or already
   * has.
   */
  private isLate(): boolean {
    return performance.now() - this.heldAt > 2 * (this.parts.options.beatMs ?? BEAT_MS);
  }

  private isOwn(text: string | null): boolean {
    return text !== null && parseHolder(text)?.nonce === this.parts.own.nonce;
  }

  private lose(): StorageError {
    const { path, options } = this.parts;
    if (this.loss !== null) return this.loss;
    const what = `${path} is not the lock of this process any more: it was suspended for too long, and another process has the folder`;
    this.loss = new StorageError(what, { code: 'locked', fatal: true });
    options.onLost?.(this.loss);
    return this.loss;
  }
}

/** Creates the lock and resolves with its open file, or with null if a lock exists already. */
async function createLock(path: string, own: Holder): Promise<FileHandle | null> {
  const file = await openNew(path);
  if (file === null) return null;
  try {
    await file.write(encodeHolder(own, 0), 0);
    return file;
  } catch (error) {
    await file.close();
    await nodeFileSystem.remove(path);
    throw error;
  }
}

async function openNew(path: string): Promise<FileHandle | null> {
  try {
    return await open(path, 'wx', 0o640);
  } catch (error) {
    if (errorCode(error) === 'EEXIST') return null;
    throw error;
  }
}

/**
 * Decides whether an existing lock is abandoned, and resolves with its content if so. Resolves with null if
 * the lock has vanished or was replaced, so that the caller tries again. Rejects with `locked` if its holder
 * runs.
 */
async function abandonedLock(path: string, { onWait, watchMs = WATCH_MS }: LockOptions): Promise<string | null> {
  const found = await readIfThere(path);
  if (found === null) return null;
  const holder = parseHolder(found);
  if (holder !== null && isVisible(holder)) {
    if (!isAlive(holder)) return found;
    if (isIdentified(holder)) throw lockedBy(path, holder);
  }
  onWait?.({ holder: holder === null ? null : { pid: holder.pid, host: holder.host }, waitMs: watchMs });
  for (let look = 1; look <= LOOKS; look += 1) {
    await pause(watchMs / LOOKS);
    const current = await readIfThere(path);
    if (current === found) continue;
    const isHeartbeat = current !== null && holder !== null && parseHolder(current)?.nonce === holder.nonce;
    if (isHeartbeat) throw lockedBy(path, holder);
    return null;
  }
  return found;
}

/**
 * Removes the lock under the guard, if it still has the abandoned content `found`. Resolves with false if the
 * caller must examine the lock again. Rejects with `locked` if a running process holds the guard.
 */
async function removeAbandoned(
  path: string,
  found: string,
  { own, options }: { readonly own: Holder; readonly options: LockOptions },
): Promise<boolean> {
  const guard = `${path}.takeover`;
  const file = await createLock(guard, own);
  if (file === null) {
    if ((await abandonedLock(guard, options)) !== null) await nodeFileSystem.remove(guard).catch(nullIfMissing);
    return false;
  }
  await file.close();
  const isSame = (await readIfThere(path)) === found;
  if (isSame) await nodeFileSystem.remove(path);
  await nodeFileSystem.remove(guard);
  return isSame;
}

function readIfThere(path: string): Promise<string | null> {
  return readFile(path, 'utf8').catch(nullIfMissing);
}

function lockedBy(path: string, holder: Holder): StorageError {
  const where = isVisible(holder)
    ? ''
    : ` on ${holder.host}, in another container or on another machine: its heartbeat was seen`;
  const what = `${dirname(path)} is in use by process ${holder.pid}${where}`;
  return new StorageError(what, { code: 'locked', fatal: true });
}
