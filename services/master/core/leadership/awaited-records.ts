/**
 * Tracks the records whose replication a client, an operator or a linearizable read is waiting for.
 *
 * The publisher holds other records back until the next tick, in order to batch them. An awaited record ends
 * that delay as soon as it may be published, and takes all earlier records along. The earlier records are not
 * sent ahead of it, because the awaited record would then have to wait for their batch.
 */
export class AwaitedRecords {
  /** The highest index of an awaited record that may be published, or 0 if there is none. */
  lastPublishable = 0;
  /** The indexes of the awaited records that may not be published yet. */
  private readonly unwritten = new Set<number>();

  add(index: number, publishableIndex: number): void {
    if (index > publishableIndex) this.unwritten.add(index);
    else this.lastPublishable = Math.max(this.lastPublishable, index);
  }

  recordPublishable(publishableIndex: number): void {
    for (const index of this.unwritten) {
      if (index > publishableIndex) continue;
      this.unwritten.delete(index);
      this.lastPublishable = Math.max(this.lastPublishable, index);
    }
  }
}
