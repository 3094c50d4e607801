/**
 * Keeps a folder locked while its store is closed and reopened, so that no other process can take
 * the folder in between.
 */
import { closedFault } from '#storage/storage-fault';
import { type LockOptions, type StoreLock, takeStoreLock } from './lock';

export class KeptLock {
  private held: StoreLock | null = null;
  private isRevoked = false;

  /** Takes the lock on the first call. Releasing the returned lock leaves the folder locked. */
  async lend(directory: string, options?: LockOptions): Promise<StoreLock> {
    const held = this.held ?? (await takeStoreLock(directory, options));
    // `takenFrom` is the pid of a process whose abandoned lock was taken over. Only the first call reports
    // it.
    const takenFrom = this.held === null ? held.takenFrom : null;
    this.held = held;
    this.check();
    return { takenFrom, check: () => this.check(), release: async () => undefined };
  }

  /**
   * Throws a `StorageError` if the lock is lost (see `StoreLock.check`). After `revoke`, its code is
   * `closed`.
   */
  check(): void {
    if (this.isRevoked) throw closedFault();
    this.held?.check();
  }

  /**
   * Makes all further writes of the store fail. A node that is stopping calls this to interrupt a repair of
   * its store, which may take minutes. The next start resumes the repair.
   */
  revoke(): void {
    this.isRevoked = true;
  }

  async release(): Promise<void> {
    const { held } = this;
    this.revoke();
    this.held = null;
    await held?.release();
  }
}
