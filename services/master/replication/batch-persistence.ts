/**
 * Decides whether the broker has to sync a batch to its disk.
 *
 * No guarantee depends on it: a batch is durable on the master before it is published, and a secondary
 * fetches what its queue has lost. Persistence lets the backlog of an absent secondary survive a broker
 * restart. While all secondaries acknowledge a sustained load there is no backlog, and the broker's
 * syncs would only compete with theirs, so batches are then transient.
 */

/** A member without an ack for this long may be absent. Longer than a full batch takes. */
const SILENT_MS = 200;
/** Shorter bursts would gain little, and stay persistent. */
const SUSTAINED_MS = 500;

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

  isNeeded(now: number): boolean {
    return this.members().some((node) => {
      const acks = this.acking.get(node);
      return acks === undefined || now - acks.last >= SILENT_MS || acks.last - acks.since < SUSTAINED_MS;
    });
  }
}
