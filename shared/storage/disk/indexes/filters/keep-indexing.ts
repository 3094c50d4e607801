/** Runs the work of a filter index in the background, at a pace that leaves the node to its appends. */
import { pauseFor, type Resting, rest } from '#storage/disk/io/pacing';
import { TrimmedError } from '#storage/log-store';
import { isDamage, isRepairing } from '#storage/storage-fault';
import { BATCH_ENTRIES, type FilterIndex } from './filter-index';

/** New entries are indexed after this time, so a query has to scan only a few. */
const WAIT_MS = 50;
/** The wait while the log does not grow. */
const IDLE_MS = 200;
/**
 * If the log grows by more entries than this during one wait, the index waits longer for a full batch. Small
 * parts would have to be merged more often.
 */
const BULK_ENTRIES = 200;
/** The longest wait for a full batch. It is also the wait while the disk is short of space. */
const LONG_WAIT_MS = 1_000;
const RETRY_MS = 10_000;
/** Longer rests would let the index fall behind. */
const RESTING: Resting = { factor: 2, msMax: 20 };

/**
 * Keeps the index up to date until it is closed. Never rejects.
 * @param onDamage is called if the log has corruption that only a reopen can repair
 */
export async function keepIndexing(index: FilterIndex, onDamage?: (error: unknown) => void): Promise<void> {
  const sleep = (ms: number) => rest(ms, index.closed);
  let seenSeq = index.lastSeq;
  /** Returns the number of entries by which the log has grown since the last call. */
  const growth = (): number => {
    const before = seenSeq;
    seenSeq = index.lastSeq;
    return seenSeq - before;
  };
  /** The last seq before the latest wait. */
  let waitedAtSeq = 0;
  while (!index.closed.aborted) {
    const startSeq = index.lastSeq;
    const pause = pauseFor(() => growth() > 0, RESTING, index.closed);
    const isIdle = startSeq === waitedAtSeq && index.status.pendingEntries === 0;
    const waitMs = await index.advance(pause, isIdle ? 'idle' : 'busy').then(
      (hasMore) => (hasMore ? 0 : index.status.obstacle === undefined ? WAIT_MS : LONG_WAIT_MS),
      (error: unknown) => {
        if (isDamage(error)) onDamage?.(error);
        // The next attempt leaves out the entries that were dropped, or that have turned out to be a hole.
        return error instanceof TrimmedError || isRepairing(error) ? WAIT_MS : RETRY_MS;
      },
    );
    if (waitMs === 0) continue;
    waitedAtSeq = startSeq;
    const endMs = performance.now() + LONG_WAIT_MS;
    await sleep(waitMs);
    if (index.lastSeq === startSeq) await sleep(IDLE_MS - WAIT_MS);
    while (growth() > BULK_ENTRIES && index.status.pendingEntries < BATCH_ENTRIES && performance.now() < endMs)
      await sleep(WAIT_MS);
  }
}
