/**
 * Finds the consumers that are *stalled*: an entry has long waited for them, and their position has not moved
 * for as long. A consumer that works off an old backlog is not stalled.
 *
 * The time of a consumer's last move comes from its own stream, so it does not depend on how long the page
 * has been watching.
 */
import type { ConsumerInfo, LogReader } from '#console/model/log-reader';
import { Refusal } from '#console/model/source';

/** A standby's takeover or a master's failover takes only a fraction of this time. */
const STALLED_MS = 30_000;
/** The most consumers that are examined, because each costs a request. The table shows no more either. */
export const CONSUMERS_MAX = 200;
/** The most entries of a consumer's stream that are read. Each restart stores the same position again. */
const ENTRIES_MAX = 50;

export interface Consumer extends ConsumerInfo {
  readonly isStalled: boolean;
}

export class ConsumerProgress {
  /** The time at which each examined consumer reached its position, by name and position. */
  private reachedAt = new Map<string, number>();

  /** @param nowMs the present time in milliseconds since 1970, by the master's clock */
  async of(consumers: readonly ConsumerInfo[], reader: LogReader, nowMs: number): Promise<readonly Consumer[]> {
    const keyOf = ({ name, position }: ConsumerInfo): string => `${name} ${position}`;
    const late = consumers.filter(({ waitingMs }) => (waitingMs ?? 0) >= STALLED_MS).sort((a, b) => b.lag - a.lag);
    const reachedAt = new Map<string, number>();
    for (const consumer of late.slice(0, CONSUMERS_MAX))
      reachedAt.set(keyOf(consumer), this.reachedAt.get(keyOf(consumer)) ?? (await timeOfPosition(consumer, reader)));
    this.reachedAt = reachedAt;
    return consumers.map((each) => ({
      ...each,
      isStalled: nowMs - (reachedAt.get(keyOf(each)) ?? nowMs) >= STALLED_MS,
    }));
  }
}

/**
 * Returns the time at which the consumer last moved to its position, forwards or by a rewind. Returns 0 if
 * that entry was trimmed.
 */
async function timeOfPosition({ name, position }: ConsumerInfo, reader: LogReader): Promise<number> {
  try {
    const entries = await Array.fromAsync(reader.read({ stream: name, order: 'desc', limit: ENTRIES_MAX }));
    const earlier = entries.findIndex((entry) => entry.position !== undefined && entry.position !== position);
    const since = earlier < 0 ? entries : entries.slice(0, earlier);
    return since.findLast((entry) => entry.position !== undefined)?.ts ?? 0;
  } catch (error) {
    if (error instanceof Refusal && error.kind === 'trimmed') return 0;
    throw error;
  }
}
