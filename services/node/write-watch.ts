/**
 * Notices that a node's disk has stopped completing writes, so that `/health` can say so. Such a node keeps
 * sending heartbeats and answering requests, and would otherwise look healthy while every append waits.
 *
 * Time is counted in ticks, so that a pause of this process is not mistaken for a pause of the disk.
 */
import { TICK_MS } from '#process/node-settings';

/** A disk that makes no progress for this long is reported. A busy disk can pause for a second or two. */
const STALLED_MS = 5_000;

export class WriteWatch {
  private pendingCount = 0;
  /** The time for which writes have been pending without any progress. */
  private waitedMs = 0;
  private syncCount = 0;

  /** Watches a write until it settles, and returns it. */
  during<T>(write: Promise<T>): Promise<T> {
    const end = (): void => {
      this.pendingCount -= 1;
      this.waitedMs = 0;
    };
    this.pendingCount += 1;
    write.then(end, end);
    return write;
  }

  /** @param syncCount the store's count of syncs, which also rises during a long write that makes progress */
  tick(syncCount: number): void {
    this.waitedMs = this.pendingCount > 0 && syncCount === this.syncCount ? this.waitedMs + TICK_MS : 0;
    this.syncCount = syncCount;
  }

  /** The sentence for the `warning` of `/health`. The list is empty while the disk makes progress. */
  get warnings(): readonly string[] {
    if (this.waitedMs < STALLED_MS) return [];
    const seconds = Math.floor(this.waitedMs / 1_000);
    return [`The disk has completed no sync for ${seconds} s, so this node stores no entries: check the disk`];
  }
}
