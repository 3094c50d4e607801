/**
 * Saves a node's newest hard state (Raft's persistent state), and retries with backoff until it is durable.
 *
 * A node can neither vote nor follow a master until its hard state is saved, so the retries end only if the
 * store is closed or fails fatally. A newer hard state replaces one that is still being retried.
 */

import type { Logger } from 'pino';
import type { HardState } from '#protocol/hard-state';
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import { type LogStore, StorageError } from '#storage/log-store';
import { logEvent } from './logger';

const RETRY: RetryPolicy = { delayMsMin: 100, delayMsMax: 5_000 };

/**
 * Runs one save at a time for a node's store. `save` may be called at any moment, even during another save.
 */
export class HardStateKeeper {
  /** The newest hard state that is not yet durable, or null if there is none. */
  private newest: HardState | null = null;
  private isSaving = false;

  constructor(
    private readonly options: {
      readonly store: Pick<LogStore, 'saveHardState'>;
      readonly logger: Logger;
      /**
       * Is called with each hard state that has become durable. A state that a newer one replaced may be
       * skipped.
       */
      readonly saved: (hardState: HardState) => void;
      /**
       * Is called after a fatal store error or an unexpected exception. No hard state is saved after that.
       */
      readonly fail: (error: unknown) => void;
    },
  ) {}

  /** Starts to save the hard state, and returns without waiting. */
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
        // The node is stopping. Dropping the hard state is safe, because no peer is told of it before it is
        // durable.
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
    // The flag must be cleared in the same turn in which `newest` is found to be null. Otherwise a `save` in
    // between would start no new loop, and its hard state would not be saved.
    this.isSaving = false;
  }
}
