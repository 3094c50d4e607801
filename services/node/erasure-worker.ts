/**
 * Makes a node's store apply its committed erase records (shared/protocol/erasure.ts), in any role and phase.
 * The cores only commit those records and report the progress, so nothing here needs their state.
 */
import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import { type ErasureReport, OBSTACLE_LENGTH_MAX } from '#protocol/wire/messages';
import type { LogStore } from '#storage/log-store';
import { isTransient } from '#storage/storage-fault';

/** The limit is low, because nothing tells of free space or a finished repair. */
const RETRY: RetryPolicy = { delayMsMin: 500, delayMsMax: 5_000 };

const BACKUP_OBSTACLE = 'It waits for a running backup.';

interface ErasureWorkerParts {
  readonly store: Pick<LogStore, 'erase' | 'erasure'>;
  readonly logger: Logger;
  /** The monotonic clock, in milliseconds. */
  readonly now: () => number;
  /** Resolves once the running backups have ended, or have had their time. A rewrite makes them fail. */
  readonly untilBackedUp: () => Promise<void>;
  /** Runs work in the background, and handles its failure. */
  readonly run: (work: Promise<unknown>) => void;
}

export class ErasureWorker {
  /**
   * An error that is not transient leaves the state at `erasing`, because the role or the process then ends.
   */
  private state: 'idle' | 'awaiting-backup' | 'erasing' = 'idle';
  /** The number of attempts in a row that have finished no erase record. */
  private failures = 0;
  private nextAttemptAt = 0;
  private loggedObstacle: string | undefined;

  constructor(private readonly parts: ErasureWorkerParts) {}

  /** The store's progress, as the core reports it to the master. */
  get report(): ErasureReport {
    const { finishedIndex, bytesLeft, obstacle: ofStore } = this.parts.store.erasure;
    const obstacle = this.state === 'awaiting-backup' ? BACKUP_OBSTACLE : ofStore?.slice(0, OBSTACLE_LENGTH_MAX);
    return {
      finishedIndex,
      ...(bytesLeft !== undefined && { bytesLeft }),
      ...(obstacle !== undefined && { obstacle }),
    };
  }

  /** The field of `/health`, which is absent unless an erasure is pending. */
  get health(): { readonly erasing?: Omit<ErasureReport, 'finishedIndex'> } {
    const { finishedIndex: _, ...erasing } = this.report;
    return this.parts.store.erasure.isPending ? { erasing } : {};
  }

  tick(): void {
    const { store, logger, now, run } = this.parts;
    if (!store.erasure.isPending) return;
    const { obstacle } = this.report;
    if (obstacle !== undefined && obstacle !== this.loggedObstacle) {
      this.loggedObstacle = obstacle;
      logEvent(logger, 'warn', 'erasure.waiting', { obstacle });
    }
    if (this.state === 'idle' && now() >= this.nextAttemptAt) run(this.attempt());
  }

  private async attempt(): Promise<void> {
    const { store, logger, now, untilBackedUp } = this.parts;
    this.state = 'awaiting-backup';
    await untilBackedUp();
    this.state = 'erasing';
    const finished = await store.erase().catch((error: unknown) => {
      if (isTransient(error)) return [];
      throw error;
    });
    for (const erasure of finished) logEvent(logger, 'info', 'erasure.finished', { ...erasure });
    this.state = 'idle';
    if (finished.length > 0) {
      this.failures = 0;
      this.loggedObstacle = undefined;
    } else {
      this.failures += 1;
      this.nextAttemptAt = now() + retryDelayMs(RETRY, this.failures, Math.random());
    }
  }
}
