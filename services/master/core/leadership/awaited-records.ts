/**
 * Tracks the records whose replication a client, an operator or a linearizable read is waiting for.
 *
 * The publisher holds other records back until the next tick, in order to batch them. An awaited record ends
 * that delay as soon as it is durable, and takes all earlier records along. The earlier records are not sent
 * ahead of it, because the awaited record would then have to wait for their batch.
 */
export class AwaitedRecords {
  /** The highest index of an awaited record that is durable, or 0 if there is none. */
  lastDurable = 0;
  /** The indexes of the awaited records that are not durable yet. */
  private readonly unstored = new Set<number>();

  add(index: number, durableIndex: number): void {
    if (index > durableIndex) this.unstored.add(index);
    else this.lastDurable = Math.max(this.lastDurable, index);
  }

  recordStored(durableIndex: number): void {
    for (const index of this.unstored) {
      if (index > durableIndex) continue;
      this.unstored.delete(index);
      this.lastDurable = Math.max(this.lastDurable, index);
    }
  }
}
