/**
 * Decides whether a batch is published as a persistent message, which the broker has to sync to its disk.
 *
 * No guarantee depends on this. A batch is in the master's log before it is published, and a secondary
 * fetches whatever its queue has lost. Persistence only lets the backlog of an absent secondary survive a
 * broker restart.
 *
 * While all secondaries keep acking a sustained load, there is no backlog, and the broker's syncs would only
 * compete with theirs. Batches are then transient.
 */

/** A member that sends no ack for this long may be absent. Replicating a full batch takes less time. */
const SILENT_MS = 200;
/**
 * The time for which every member must have been acking before batches become transient. A shorter burst
 * would gain little.
 */
const SUSTAINED_MS = 500;

/** The times of the first and the latest ack of a series that has no gap of `SILENT_MS`. */
interface Acking {
  readonly since: number;
  last: number;
}

/** Times are milliseconds of the monotonic clock. */
export class BatchPersistence {
  private readonly acking = new Map<string, Acking>();

  constructor(private readonly members: () => readonly string[]) {}

  recordAck(node: string, now: number): void {
    const known = this.acking.get(node);
    if (known !== undefined && now - known.last < SILENT_MS) known.last = now;
    else {
      this.acking.set(node, { since: now, last: now });
      for (const name of this.acking.keys()) if (!this.members().includes(name)) this.acking.delete(name);
    }
  }

  /** Returns whether a batch that is published now must be persistent. */
  isNeeded(now: number): boolean {
    return this.members().some((node) => {
      const acks = this.acking.get(node);
      return acks === undefined || now - acks.last >= SILENT_MS || acks.last - acks.since < SUSTAINED_MS;
    });
  }
}
