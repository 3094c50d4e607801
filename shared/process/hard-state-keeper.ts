/**
 * Saves a node's newest hard state (Raft's persistent state) and retries until it is durable. Without it the
 * node can neither vote nor follow, so it never gives up. A newer hard state replaces one that is being
 * retried.
 */

import type { Logger } from 'pino';
import type { HardState } from '#protocol/hard-state';
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import { type LogStore, StorageError } from '#storage/log-store';
import { logEvent } from './logger';

const RETRY: RetryPolicy = { delayMsMin: 100, delayMsMax: 5_000 };

/** One for each node; `save` may be called at any moment. */
export class HardStateKeeper {
  private newest: HardState | null = null;
  private isSaving = false;

  constructor(
    private readonly options: {
      readonly store: LogStore;
      readonly logger: Logger;
      /** Called with each hard state that has become durable; a replaced one may be skipped. */
      readonly saved: (hardState: HardState) => void;
      /** Called when the store has failed for good; no hard state is saved after that. */
      readonly fail: (error: unknown) => void;
    },
  ) {}

  /** Starts to save the hard state; returns at once. */
  save(hardState: HardState): void {
    this.newest = hardState;
    if (this.isSaving) return;
    this.isSaving = true;
    this.keepSaving().catch((error: unknown) => this.options.fail(error));
  }

  private async keepSaving(): Promise<void> {
    for (let attempt = 1; this.newest !== null; attempt += 1) {
      const hardState = this.newest;
      try {
        await this.options.store.saveHardState(hardState);
      } catch (err) {
        // This node is stopping, and no peer was told of a hard state that is not durable.
        if (err instanceof StorageError && err.code === 'closed') return;
        if (!(err instanceof StorageError) || err.fatal) throw err;
        if (attempt === 1) logEvent(this.options.logger, 'error', 'promise.failed', { err });
        await new Promise((resolve) => setTimeout(resolve, retryDelayMs(RETRY, attempt, Math.random())));
        continue;
      }
      attempt = 0;
      if (this.newest === hardState) this.newest = null;
      this.options.saved(hardState);
    }
    // Cleared in the same turn in which the queue is found empty, so that a hard state passed in a moment
    // later starts a new loop.
    this.isSaving = false;
  }
}
