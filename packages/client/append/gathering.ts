/**
 * Decides for the appender (appender.ts) which queued appends form the next request, which `Form` that
 * request has, and whether it may overlap the requests in flight. A request that may not overlap is *held*:
 * it waits for a short time for those requests to end.
 *
 * The form is the value of the query parameter `atomic`. With `true`, the whole body is one bulk append. With
 * `false`, each line is an append of one entry. With `lines`, each line is an append that may be a bulk
 * append. Two kinds of request have the form `atomic=lines`:
 *
 * - A request in which a small bulk append travels as one line, beside other appends.
 * - A request that overlaps another, unless it is one large bulk append.
 */

import { RefusedError, type RlogError } from '../errors';
import type { AppendRequest, Form } from './append-request';
import { Holds } from './holds';
import type { PendingAppend } from './pending-append';

/** The maximum number of lines in a gathered request. */
const LINES_MAX = 1_000;
/** The maximum number of entries in one line, which is a limit of the nodes. */
const LINE_ENTRIES_MAX = 1_000;
/**
 * While at most this many calls are in flight, the queued calls leave at once. More calls are a sign of a
 * busy log, where a request for each call would lengthen everybody's wait.
 *
 * Only calls in flight count. If queued calls counted too, the calls of a burst would wait for all requests
 * in flight, instead of leaving at the first response.
 */
const OVERLAPPED_CALLS_MAX = 3;
/** The `window` of a new client, in requests. */
const INITIAL_WINDOW = 6;
/** While this many requests are in flight, the next one is held, however far the window has grown. */
const OVERLAPPING_REQUESTS_MAX = 64;
/**
 * An overlapping request, or a bulk append that travels as one line, has at most the size limit divided by
 * this number. A larger request would be overtaken by the next.
 */
const OVERLAP_SIZE_DIVISOR = 16;
/**
 * Requests overtake each other if another node forwards them to the master. After a forwarded request, at
 * least this many requests must therefore reach the master directly before requests overlap again.
 */
const DIRECT_REQUESTS_MIN = 16;

export class Gathering {
  /** `size.lengthMax` is the *size limit* of a request with several appends, in UTF-16 code units. */
  readonly size: RequestSize = new RequestSize();
  /**
   * The number of requests that may be in flight before the next request is held. It grows with each
   * response, as in TCP's slow start. A forwarded request makes it negative, so that it takes many responses
   * to recover.
   */
  window: number = INITIAL_WINDOW;

  /**
   * Returns how many appends at the start of `queue` form the next request, which is at least one. If only a
   * part of an `appendEach` fits, that part forms the request alone.
   * @param mayBeOverlapped whether later requests may overlap this request, which is then kept short
   */
  countOf(queue: readonly PendingAppend[], mayBeOverlapped: boolean): number {
    const first = queue[0] as PendingAppend;
    if (!this.canTravelAsLine(first)) return 1;
    const lengthMax = this.size.lengthMax / (mayBeOverlapped ? OVERLAP_SIZE_DIVISOR : 1);
    // `fitInto` chooses the lines that the append will send, and so sets its `length` and `lineCount`. It
    // returns false if some lines are left for a later request.
    if (!first.fitInto(lengthMax, LINES_MAX)) return 1;
    let length = 0;
    let lines = 0;
    // An append may carry a resume token (`content.holds`), whose entry the master's log must contain. The
    // tokens of a request share one header, and `add` returns false if that header has no room.
    const holds = new Holds();
    const end = queue.findIndex((append, at) => {
      const isWhole = at === 0 || append.fitInto(lengthMax, LINES_MAX);
      length += append.length + 1;
      lines += append.lineCount;
      const isFull = !holds.add(append.content.holds) || !isWhole || lines > LINES_MAX || length > lengthMax;
      return at > 0 && (isFull || !this.canTravelAsLine(append) || !append.canShareWith(first));
    });
    return end < 0 ? queue.length : end;
  }

  formOf(appends: AppendRequest['appends'], isOverlapping: boolean): Form {
    const [first] = appends;
    const hasBulk = appends.some(({ content }) => content.isBulk);
    if (hasBulk && appends.length > 1) return 'lines';
    if (isOverlapping && this.canTravelAsLine(first)) return 'lines';
    return hasBulk ? 'true' : 'false';
  }

  /**
   * Returns whether the next request should leave while `last` is in flight. It should if the window and the
   * size limit allow it, and if waiting gains little: few calls are in flight, the next call cannot share a
   * request with those of `last`, or the next request is already full.
   */
  mayOverlap(queue: readonly PendingAppend[], inFlight: readonly AppendRequest[], last: AppendRequest): boolean {
    if (inFlight.length >= this.window) return false;
    const next = queue[0] as PendingAppend;
    // The overlapping requests share the size limit equally, and `last` must fit into its share.
    const shares = Math.max(OVERLAP_SIZE_DIVISOR, inFlight.length + 1);
    const isLastTooLarge = last.length * shares > this.size.lengthMax;
    if (shares > OVERLAPPING_REQUESTS_MAX || isLastTooLarge || !this.canTravelAsLine(next)) return false;
    const callsInFlight = inFlight.reduce((sum, { appends }) => sum + appends.length, 0);
    return (
      callsInFlight <= OVERLAPPED_CALLS_MAX ||
      !next.canShareWith(last.first) ||
      this.countOf(queue, true) < queue.length
    );
  }

  /**
   * Adapts the window to how a request has reached the master. Forwarded requests take different paths and
   * overtake each other, and each overtaking makes the appender resend all later requests.
   */
  recordRoute(isForwarded: boolean, isOvertaken: boolean): void {
    if (isForwarded) this.window = -DIRECT_REQUESTS_MIN;
    else this.window = isOvertaken ? Math.min(this.window, 1) : this.window + 1;
  }

  /**
   * Adapts later requests if the failure is a refusal of the request's size.
   * @returns true if it is such a refusal, and the appends can be sent again in another request
   */
  learnFrom(failure: RlogError | null, request: AppendRequest): boolean {
    if (!(failure instanceof RefusedError && failure.status === 413 && request.canShrink)) return false;
    this.size.recordRefused(request.length);
    return true;
  }

  /**
   * Returns whether the append can travel in lines beside other appends, instead of needing a whole request.
   */
  private canTravelAsLine({ content }: PendingAppend): boolean {
    if (!content.isBulk) return true;
    return content.count <= LINE_ENTRIES_MAX && content.body.length * OVERLAP_SIZE_DIVISOR <= this.size.lengthMax;
  }
}

/**
 * The largest size of a gathered request, in UTF-16 code units. Each unit takes at most 3 bytes in UTF-8, and
 * a node accepts 16 MiB by default.
 */
const LENGTH_MAX = 2 ** 20;
/** A request of this size does not congest a link. */
const LENGTH_MIN = 2 ** 14;

/**
 * Adapts the size of *gathered* requests, which carry several concurrent appends, to what the nodes, a proxy
 * and the link can carry.
 */
class RequestSize {
  /** The limit that 413 responses have set. It never grows again. */
  private ceiling = LENGTH_MAX;
  /** The limit that lost connections have set. It grows again with each delivered request. */
  private window = LENGTH_MAX;

  /** The maximum length of a body with several appends, in UTF-16 code units. */
  get lengthMax(): number {
    return Math.min(this.window, this.ceiling);
  }

  /** Lowers the limit for good, after a body of this length got 413. */
  recordRefused(length: number): void {
    this.ceiling = Math.min(this.ceiling, length / 2);
  }

  /**
   * Lowers the limit after the connection of a request was lost. A proxy may reset the connection for a body
   * that is too large, and a large upload may starve the probes.
   */
  recordLost(length: number): void {
    if (length > LENGTH_MIN) this.window = length / 2;
  }

  recordDelivered(): void {
    this.window = Math.min(this.window * 1.25, LENGTH_MAX);
  }
}
