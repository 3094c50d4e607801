/**
 * Decides which queued appends form the next request, in which form, and whether it may overlap the
 * requests in flight.
 *
 * A small bulk append travels as one line (`atomic=lines`), and so does every request that overlaps
 * another. A master of an earlier release refuses that form as a whole. It can therefore neither split a
 * unit nor let a request overtake, and for a while it gets bulk appends alone and no early requests.
 */

import { RefusedError, type RlogError } from '../errors';
import type { AppendRequest, Form } from './append-request';
import { Holds } from './holds';
import type { PendingAppend } from './pending-append';
import { RequestSize } from './request-size';

/** Of one request. */
const LINES_MAX = 1_000;
/** Of one line: the limit of a node. */
const LINE_ENTRIES_MAX = 1_000;
/**
 * While at most so many calls are in flight, the queue leaves at once. More are a sign of a busy log, where a
 * request for each call would lengthen the wait of all. Queued calls do not count: after a burst they would
 * wait for every response, instead of the first.
 */
const OVERLAPPED_CALLS_MAX = 3;
/** Of a new client, in requests. */
const INITIAL_WINDOW = 6;
/** While this many requests are in flight, the next one is held, however far the window has grown. */
const OVERLAPPING_REQUESTS_MAX = 64;
/**
 * An overlapping request, or a unit that travels as one line, has at most the size limit divided by this
 * number. A larger one would be overtaken.
 */
const OVERLAP_SIZE_DIVISOR = 16;
/**
 * Forwarded requests overtake each other. After one of them, at least this many requests must therefore reach
 * the master directly before requests overlap again.
 */
const DIRECT_REQUESTS_MIN = 16;
/**
 * After a master has refused `atomic=lines`, the client avoids that form for this long. It then tries the
 * form again, to notice an upgrade of the master.
 */
const UPGRADE_CHECK_INTERVAL_MS = 10_000;

export class Gathering {
  readonly size: RequestSize = new RequestSize();
  /** So many requests may be in flight in close succession. It grows with each answer, as in slow start. */
  window: number = INITIAL_WINDOW;
  private oldMasterUntil = 0;

  /** Whether the master is not known to refuse `atomic=lines`. */
  get takesLines(): boolean {
    return this.oldMasterUntil <= performance.now();
  }

  /**
   * The number of appends at the start of `queue` that form a request, at least one.
   * @param isEager later requests may overlap this one, so it is kept short
   */
  countOf(queue: readonly PendingAppend[], isEager: boolean): number {
    const first = queue[0] as PendingAppend;
    const { takesLines } = this;
    if (!this.isLine(first, takesLines)) return 1;
    const lengthMax = this.size.lengthMax / (isEager ? OVERLAP_SIZE_DIVISOR : 1);
    if (!first.fitInto(lengthMax, LINES_MAX)) return 1;
    let [length, lines] = [0, 0];
    const holds = new Holds();
    const end = queue.findIndex((append, at) => {
      const isWhole = at === 0 || append.fitInto(lengthMax, LINES_MAX);
      length += append.length + 1;
      lines += append.lineCount;
      const isFull = !holds.add(append.content.holds) || !isWhole || lines > LINES_MAX || length > lengthMax;
      return at > 0 && (isFull || !this.isLine(append, takesLines) || !append.canShareWith(first));
    });
    return end < 0 ? queue.length : end;
  }

  formOf(appends: AppendRequest['appends'], isOverlapping: boolean): Form {
    const [first] = appends;
    const hasUnits = appends.some(({ content }) => content.isBulk);
    if (hasUnits && appends.length > 1) return 'lines';
    if (isOverlapping && this.takesLines && this.isLine(first, true)) return 'lines';
    return hasUnits ? 'true' : 'false';
  }

  /** Whether the next request should leave while `last` is in flight: waiting would add little to it. */
  mayOverlap(queue: readonly PendingAppend[], inFlight: readonly AppendRequest[], last: AppendRequest): boolean {
    if (inFlight.length >= this.window) return false;
    const next = queue[0] as PendingAppend;
    const count = Math.max(OVERLAP_SIZE_DIVISOR, inFlight.length + 1);
    if (count > OVERLAPPING_REQUESTS_MAX || last.length * count > this.size.lengthMax || !this.isLine(next, true))
      return false;
    const sent = inFlight.reduce((sum, { appends }) => sum + appends.length, 0);
    return sent <= OVERLAPPED_CALLS_MAX || !next.canShareWith(last.first) || this.countOf(queue, true) < queue.length;
  }

  /** Forwarded requests take different paths and overtake each other, which resends all later ones. */
  recordWay(isForwarded: boolean, isOvertaken: boolean): void {
    if (isForwarded) this.window = -DIRECT_REQUESTS_MIN;
    else this.window = isOvertaken ? Math.min(this.window, 1) : this.window + 1;
  }

  /** @returns true when the refusal is due to the size or form of the request, and its appends fit another */
  learnFrom(failure: RlogError | null, request: AppendRequest): boolean {
    if (!(failure instanceof RefusedError)) return false;
    if (failure.status === 413 && request.canShrink) this.size.recordRefused(request.length);
    else if (request.form === 'lines' && isOfForm(failure))
      this.oldMasterUntil = performance.now() + UPGRADE_CHECK_INTERVAL_MS;
    else return false;
    return true;
  }

  private isLine({ content }: PendingAppend, takesLines: boolean): boolean {
    if (!content.isBulk) return true;
    return (
      takesLines &&
      content.count <= LINE_ENTRIES_MAX &&
      content.body.length * OVERLAP_SIZE_DIVISOR <= this.size.lengthMax
    );
  }
}

function isOfForm({ status, problem: { errors } }: RefusedError): boolean {
  return status === 400 && Array.isArray(errors) && errors.some((error) => Object(error).path === 'atomic');
}
