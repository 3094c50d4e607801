/**
 * Keeps the overlapping requests of a producer in order (Kafka: the idempotent producer). A producer
 * numbers its requests, and each names the last one that has no answer yet. New entries are appended
 * only if that one was accepted whole, and no later one has arrived first.
 *
 * The predecessor is a request, not an entry id: an id may be in the log from long before, and an
 * invalid line never gets there. The table is valid for one reign and until a truncation. Forgetting a
 * producer is safe: its next overlapping request is refused, and it resends from its first open call.
 */
import type { RequestOrder } from '../append';

/** Some 200 bytes each. Only producers with a request in flight are needed. */
const PRODUCERS_MAX = 10_000;

interface Progress {
  /** Highest request that arrived in order. */
  readonly latest: number;
  /** Highest request that others may follow; 0: none. */
  accepted: number;
}

export class Producers {
  /** Least recently used first. */
  private readonly byName = new Map<string, Progress>();
  private history = '';

  /**
   * Records the arrival of a request, or of a further section of it.
   * @param history differs whenever accepted entries may have left the log
   * @returns whether its new entries may be appended now
   */
  admit({ producer, request, after, isContinued }: RequestOrder, history: string): boolean {
    if (history !== this.history) this.byName.clear();
    this.history = history;
    const { latest, accepted } = this.byName.get(producer) ?? { latest: 0, accepted: 0 };
    if (request <= latest) return request === latest && request === accepted;
    // The earlier lines of a continued request were refused, or may have left the log.
    if (after > accepted || isContinued === true) return false;
    this.byName.delete(producer);
    this.byName.set(producer, { latest: request, accepted: request });
    if (this.byName.size > PRODUCERS_MAX) this.byName.delete(this.byName.keys().next().value as string);
    return true;
  }

  /** A part of this request was not appended, so neither its rest nor its successors may be. */
  interrupt({ producer, request, after }: RequestOrder): void {
    const progress = this.byName.get(producer);
    if (progress?.latest === request) progress.accepted = after;
  }
}
