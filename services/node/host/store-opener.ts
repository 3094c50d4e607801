/**
 * Opens the successive stores of a process under one lock on the data folder, and logs what each open finds.
 * At a role change, an intact disk store stays open and is passed on instead (store-lease.ts).
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import { type NodeSettings, namedLogId } from '#process/node-settings';
import { KeptLock } from '#storage/disk/io/lock/kept-lock';
import { DiskLogStore } from '#storage/disk/store';
import type { LogStore } from '#storage/log-store';
import { logOpened, openLogStore } from '#storage/open';
import { closedFault, isFailedSync, isTransient } from '#storage/storage-fault';
import { StoreLease } from './store-lease';

/**
 * The backoff between attempts to reopen the store while free space or file descriptors are lacking. It adds
 * up to half a minute. The first open of a process is not retried.
 */
const RETRY_DELAYS_MS = [100, 1_000, 4_000, 10_000, 15_000];

/** The role that uses the store. */
interface User {
  readonly logger: Logger;
  readonly onDamage: (error: unknown) => void;
}

export class StoreOpener {
  readonly lock = new KeptLock();
  /** Whether the store should stay open for the next role when the present role closes it. */
  isPassedOn = false;
  /**
   * Whether a role has asked for a repair. A store is repaired only while it is being opened, so with this
   * flag it is closed and reopened even if `isPassedOn` is set.
   */
  needsOpen = false;
  private newestStore: LogStore | undefined;
  private lease: StoreLease | null = null;
  private user: User | null = null;
  private opens = 0;

  constructor(
    private readonly settings: NodeSettings,
    private readonly stopping: AbortSignal,
    private readonly onLockLost: (error: unknown) => void,
  ) {}

  /** The newest store's `syncCount`, which rises for as long as the disk makes progress. */
  get syncCount(): number {
    return this.newestStore?.syncCount ?? 0;
  }

  /**
   * Returns the store for the next role. The previous role must have called `close` on the store that it got.
   * For a disk store, that ends the role's lease, and may leave the underlying store open. Rejects with the
   * errors of `openLogStore`, or with `closed` on shutdown.
   */
  async open(logger: Logger, onDamage: (error: unknown) => void): Promise<LogStore> {
    this.user = { logger, onDamage };
    this.isPassedOn = false;
    // The previous role's lease has a `next` only if the store has stayed open.
    this.lease = this.lease?.next ?? null;
    if (this.lease !== null) return this.lease.store;
    this.needsOpen = false;
    const store = await this.openAnew();
    if (!(store instanceof DiskLogStore)) return store;
    this.lease = new StoreLease(store, () => this.isPassedOn && !this.needsOpen);
    return this.lease.store;
  }

  /** The present role's logger. `open` sets `user` before this getter is first read. */
  private get logger(): Logger {
    return (this.user as User).logger;
  }

  private async openAnew(): Promise<LogStore> {
    const isFirstOpen = this.newestStore === undefined;
    for (const retryInMs of isFirstOpen ? [] : RETRY_DELAYS_MS) {
      try {
        return await this.openOnce();
      } catch (err) {
        if (!isTransient(err) || isFailedSync(err.cause)) throw err;
        logEvent(this.logger, 'warn', 'disk.waiting', { err, retryInMs });
      }
      await delay(retryInMs, undefined, { signal: this.stopping }).catch(() => Promise.reject(closedFault()));
    }
    return this.openOnce();
  }

  /**
   * Makes one attempt to open the store. A store can outlive the role that opens it, so its callbacks look up
   * the present role instead of capturing one.
   */
  private async openOnce(): Promise<LogStore> {
    const { settings } = this;
    this.opens += 1;
    const attempt = this.opens;
    const { store, report } = await openLogStore({
      kind: settings.store.kind,
      former: this.newestStore,
      dataDir: settings.store.directory,
      logName: settings.logName,
      nodeId: settings.nodeId,
      logId: namedLogId(settings),
      onProgress: (progress) => {
        this.lock.check();
        logEvent(this.logger, 'info', 'log.checking', progress);
      },
      onVerified: (facts) => logEvent(this.logger, 'info', 'log.verified', facts),
      onDamage: (error) => {
        const isReplaced = this.opens !== attempt;
        // Damage in a store that has been replaced is no reason to end the role that runs on its successor.
        if (!isReplaced) this.user?.onDamage(error);
      },
      onRepair: (event, facts) => logEvent(this.logger, event === 'store.repaired' ? 'warn' : 'error', event, facts),
      keepsFilterIndex: true,
      scrubBytesPerSecond: settings.scrubBytesPerSecond,
      scrubIntervalMs: settings.scrubIntervalMs,
      freeBytesMin: settings.diskFreeBytesMin,
      onShortage: (shortage) =>
        shortage === null
          ? logEvent(this.logger, 'info', 'disk.recovered')
          : logEvent(this.logger, 'warn', 'disk.low', shortage),
      keptLock: this.lock,
      lock: {
        onWait: (wait) => logEvent(this.logger, 'warn', 'disk.lock-watched', { ...wait }),
        onLost: this.onLockLost,
      },
    });
    logOpened(this.logger, store, report);
    this.newestStore = store;
    return store;
  }
}
