/** Opens the successive stores of a process under one folder lock, and logs what each open finds. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import { type NodeSettings, namedLogId } from '#process/node-settings';
import { KeptLock } from '#storage/disk/lock/kept-lock';
import type { LogStore } from '#storage/log-store';
import { logOpened, openLogStore } from '#storage/open';
import { closedFault, isFailedSync, isPassing } from '#storage/storage-fault';

/** Pauses between attempts to reopen without free space or descriptors: half a minute in total. */
const RETRY_DELAYS_MS = [100, 1_000, 4_000, 10_000, 15_000];

export class StoreOpener {
  readonly lock = new KeptLock();
  private former: LogStore | undefined;

  constructor(
    private readonly settings: NodeSettings,
    private readonly stopping: AbortSignal,
    private readonly onLockLost: (error: unknown) => void,
  ) {}

  /** The previous store must be closed. Rejects as `openLogStore`, or with `closed` on shutdown. */
  async open(logger: Logger, onDamage: (error: unknown) => void): Promise<LogStore> {
    for (const retryInMs of this.former === undefined ? [] : RETRY_DELAYS_MS) {
      try {
        return await this.openOnce(logger, onDamage);
      } catch (err) {
        if (!isPassing(err) || isFailedSync(err.cause)) throw err;
        logEvent(logger, 'warn', 'disk.waiting', { err, retryInMs });
      }
      await delay(retryInMs, undefined, { signal: this.stopping }).catch(() => Promise.reject(closedFault()));
    }
    return this.openOnce(logger, onDamage);
  }

  private async openOnce(logger: Logger, onDamage: (error: unknown) => void): Promise<LogStore> {
    const { settings } = this;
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
      onVerified: (facts) => logEvent(logger, 'info', 'log.verified', facts),
      onDamage,
      freeBytesMin: settings.diskFreeBytesMin,
      onShortage: (shortage) =>
        shortage === null ? logEvent(logger, 'info', 'disk.recovered') : logEvent(logger, 'warn', 'disk.low', shortage),
      keptLock: this.lock,
      lock: { onWait: (wait) => logEvent(logger, 'warn', 'disk.lock-watched', { ...wait }), onLost: this.onLockLost },
    });
    logOpened(logger, store, report);
    this.former = store;
    return store;
  }
}
