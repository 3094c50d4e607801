/**
 * Keeps the pipelined requests of a producer in order, like Kafka's idempotent producer.
 *
 * A producer numbers its requests. Each request names its predecessor (`after`), which is the latest request
 * that was still unanswered when this one was sent. The new entries of a request are appended only if all of
 * these hold:
 *
 * - The predecessor was accepted as a whole.
 * - No later request of the producer has been accepted first.
 * - If either request is fail-stop, the predecessor had no *invalid line*. Such a line is rejected by the
 *   HTTP layer, and never reaches the core.
 *
 * The predecessor is a request and not an entry's id, because an id may have been in the log for a long time,
 * and an invalid line never gets there.
 *
 * The table is cleared with each new epoch and each truncation. Forgetting a producer is safe: its next
 * pipelined request is refused, and it resends from its oldest unanswered call.
 */
import type { RequestOrder } from '../append';

/**
 * The number of producers that are remembered, at about 200 bytes each. Only those with a request in flight
 * matter.
 */
const PRODUCERS_MAX = 10_000;

interface Progress {
  /** The number of the latest request that arrived in order. */
  readonly latest: number;
  /** The highest request number that other requests may follow, or 0 if there is none. */
  accepted: number;
  /** The latest request that had an invalid line, if any. */
  readonly invalid?: Pick<RequestOrder, 'request' | 'isFailStop'> | undefined;
}

export class Producers {
  /** The producers, with the least recently used first. */
  private readonly byName = new Map<string, Progress>();
  private history = '';

  /**
   * Records the arrival of a request, and returns whether its new entries may be appended now. A request with
   * many lines may arrive in several parts, with one call for each.
   * @param history A key that changes whenever accepted entries may have left the log.
   */
  admit(order: RequestOrder, history: string): boolean {
    const { producer, request, after, isContinued, isFailStop } = order;
    if (history !== this.history) this.byName.clear();
    this.history = history;
    const { latest, accepted, invalid } = this.byName.get(producer) ?? { latest: 0, accepted: 0 };
    // A further part of the latest request is admitted unless that request was interrupted. Older requests
    // are too late.
    if (request <= latest) return request === latest && request === accepted;
    // `after` is 0 if the request has no predecessor. `isContinued` marks a later part of a request. Its
    // first part is not in the table, so that part was refused or may have left the log.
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

  /**
   * Records that a part of the request was not appended, so that its remaining parts and its successors are
   * refused.
   */
  interrupt({ producer, request, after }: RequestOrder): void {
    const progress = this.byName.get(producer);
    if (progress?.latest === request) progress.accepted = after;
  }
}
