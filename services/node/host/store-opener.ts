/**
 * Opens the successive stores of a process under one folder lock, and logs what each open finds. A role
 * change passes an intact disk store on instead.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import { type NodeSettings, namedLogId } from '#process/node-settings';
import { KeptLock } from '#storage/disk/io/lock/kept-lock';
import { DiskLogStore } from '#storage/disk/store';
import type { LogStore } from '#storage/log-store';
import { logOpened, openLogStore } from '#storage/open';
import { closedFault, isFailedSync, isPassing } from '#storage/storage-fault';
import { StoreLease } from './store-lease';

/** Pauses between attempts to reopen without free space or descriptors: half a minute in total. */
const RETRY_DELAYS_MS = [100, 1_000, 4_000, 10_000, 15_000];

/** The role that has the store. */
interface User {
  readonly logger: Logger;
  readonly onDamage: (error: unknown) => void;
}

export class StoreOpener {
  readonly lock = new KeptLock();
  /** The store is to stay open when its role closes it. */
  isPassedOn = false;
  /** A role has asked for a repair, which only an open carries out. */
  needsOpen = false;
  private former: LogStore | undefined;
  private lease: StoreLease | null = null;
  private user: User | null = null;
  private opens = 0;

  constructor(
    private readonly settings: NodeSettings,
    private readonly stopping: AbortSignal,
    private readonly onLockLost: (error: unknown) => void,
  ) {}

  /** As `LogStore.syncCount`, of the newest store. */
  get syncCount(): number {
    return this.former?.syncCount ?? 0;
  }

  /** The previous store must be closed. Rejects as `openLogStore`, or with `closed` on shutdown. */
  async open(logger: Logger, onDamage: (error: unknown) => void): Promise<LogStore> {
    this.user = { logger, onDamage };
    this.isPassedOn = false;
    this.lease = this.lease?.next ?? null;
    if (this.lease !== null) return this.lease.store;
    this.needsOpen = false;
    const store = await this.openAnew(this.user);
    if (!(store instanceof DiskLogStore)) return store;
    this.lease = new StoreLease(store, () => this.isPassedOn && !this.needsOpen);
    return this.lease.store;
  }

  private async openAnew(user: User): Promise<LogStore> {
    const { logger } = user;
    for (const retryInMs of this.former === undefined ? [] : RETRY_DELAYS_MS) {
      try {
        return await this.openOnce(user);
      } catch (err) {
        if (!isPassing(err) || isFailedSync(err.cause)) throw err;
        logEvent(logger, 'warn', 'disk.waiting', { err, retryInMs });
      }
      await delay(retryInMs, undefined, { signal: this.stopping }).catch(() => Promise.reject(closedFault()));
    }
    return this.openOnce(user);
  }

  private async openOnce(first: User): Promise<LogStore> {
    const { settings } = this;
    const { logger } = first;
    // A store that was passed on reports to its present role; a closed one to none that is running.
    const user = (): User => (this.opens === open ? (this.user ?? first) : first);
    this.opens += 1;
    const open = this.opens;
    const { store, report } = await openLogStore({
      kind: settings.store.kind,
      former: this.former,
      dataDir: settings.store.directory,
      logName: settings.logName,
      nodeId: settings.nodeId,
      logId: namedLogId(settings),
      onProgress: (progress) => {
        this.lock.check();
        logEvent(logger, 'info', 'log.checking', progress);
      },
      onVerified: (facts) => logEvent(user().logger, 'info', 'log.verified', facts),
      onDamage: (error) => user().onDamage(error),
      onRepair: (event, facts) => logEvent(user().logger, event === 'store.repaired' ? 'warn' : 'error', event, facts),
      scrubBytesPerSecond: settings.scrubBytesPerSecond,
      scrubIntervalMs: settings.scrubIntervalMs,
      freeBytesMin: settings.diskFreeBytesMin,
      onShortage: (shortage) =>
        shortage === null
          ? logEvent(user().logger, 'info', 'disk.recovered')
          : logEvent(user().logger, 'warn', 'disk.low', shortage),
      keptLock: this.lock,
      lock: { onWait: (wait) => logEvent(logger, 'warn', 'disk.lock-watched', { ...wait }), onLost: this.onLockLost },
    });
    logOpened(logger, store, report);
    this.former = store;
    return store;
  }
}
