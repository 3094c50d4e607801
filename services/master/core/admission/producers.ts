/**
 * Keeps the overlapping requests of a producer in order (Kafka: the idempotent producer). A producer
 * numbers its requests, and each names the last one that has no answer yet. New entries are appended
 * only if that one was accepted whole, and no later one has arrived first. If either
 * request is fail-stop, that one must not have had an invalid line.
 *
 * The predecessor is a request, not an entry id: an id may be in the log from long before, and an invalid
 * line never gets there. The table is valid for one leadership and until a truncation. Forgetting a producer
 * is safe: its next overlapping request is refused, and it resends from its first open call.
 */
import type { RequestOrder } from '../append';

/** Some 200 bytes each. Only producers with a request in flight are needed. */
const PRODUCERS_MAX = 10_000;

interface Progress {
  /** Highest request that arrived in order. */
  readonly latest: number;
  /** Highest request that others may follow; 0: none. */
  accepted: number;
  /** Highest request with an invalid line, and whether that one was fail-stop. Left out: none. */
  readonly invalid?: Pick<RequestOrder, 'request' | 'isFailStop'> | undefined;
}

export class Producers {
  /** Least recently used first. */
  private readonly byName = new Map<string, Progress>();
  private history = '';

  /**
   * Records the arrival of a request, or of a further run of it.
   * @param history differs whenever accepted entries may have left the log
   * @returns whether its new entries may be appended now
   */
  admit(order: RequestOrder, history: string): boolean {
    const { producer, request, after, isContinued, isFailStop } = order;
    if (history !== this.history) this.byName.clear();
    this.history = history;
    const { latest, accepted, invalid } = this.byName.get(producer) ?? { latest: 0, accepted: 0 };
    if (request <= latest) return request === latest && request === accepted;
    // The earlier lines of a continued request were refused, or may have left the log.
    if (after > accepted || isContinued === true) return false;
    if (invalid?.request === after && (invalid.isFailStop || isFailStop)) return false;
    this.byName.delete(producer);
    this.byName.set(producer, {
      latest: request,
      accepted: request,
      invalid: order.hasInvalidLine ? { request, isFailStop } : invalid,
    });
    if (this.byName.size > PRODUCERS_MAX) this.byName.delete(this.byName.keys().next().value as string);
    return true;
  }

  /** A part of this request was not appended, so neither its rest nor its successors may be. */
  interrupt({ producer, request, after }: RequestOrder): void {
    const progress = this.byName.get(producer);
    if (progress?.latest === request) progress.accepted = after;
  }
}
