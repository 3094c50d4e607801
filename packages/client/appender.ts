/**
 * Gathers concurrent appends into requests with `atomic=false`, in the order of the calls.
 *
 *     queued     → under way   with all that are due, as soon as the request before it has ended, or
 *                              has been waiting for HELD_MS
 *     under way  → settled     its line was answered for good
 *                → queued      before all later calls: the connection was lost, or no append is taken
 *                              now; the queue rests as long as the node asks for
 *
 * A single append leaves at once. A request has appends with one `w` and one `timeoutMs`: a line
 * that waits holds back the answers behind it. It does not hold back later requests for longer than
 * HELD_MS, so an append that waits for an absent node stops no other.
 */
import type { Receipt } from './answers';
import { cutOffError, errorOf, type Problem, RlogError, refusalOf, TimeoutError } from './errors';
import { linesOf } from './lines';
import type { Nodes } from './nodes';
import { type AppendOptions, PendingAppend } from './pending-append';
import { isPassing } from './retries';

/** Of one request. A node takes 100,000 lines. */
const LINES_MAX = 1_000;
/** Of one request, in UTF-16 units, each at most 3 bytes. A node takes 16 MiB unless set otherwise. */
const LENGTH_MAX = 2 ** 20;
/** Longer than an append to a busy log takes, shorter than a person notices. */
const HELD_MS = 100;
/** A refused line has no `Retry-After`. */
const REFUSED_PAUSE_MS = 1_000;

/** After all that runs in this turn, so that callers who go on together are gathered. */
const soon: (run: () => void) => void = typeof setImmediate === 'function' ? setImmediate : queueMicrotask;

export class Appender {
  private queue: PendingAppend[] = [];
  private calls = 0;
  private isScheduled = false;
  /** The last request holds back the next one. */
  private isHeld = false;
  private restsUntil = 0;

  constructor(private readonly nodes: Nodes) {}

  append(message: string, id: string, options: AppendOptions): Promise<Receipt> {
    this.calls += 1;
    const pending = new PendingAppend({ order: this.calls, message, id, options, retries: this.nodes.retries() });
    if (!pending.isSettled) this.queue.push(pending);
    this.schedule();
    return pending.receipt;
  }

  private schedule(): void {
    if (this.isScheduled || this.isHeld || this.queue.length === 0) return;
    this.isScheduled = true;
    const run = () => {
      this.isScheduled = false;
      // It may have been made longer meanwhile.
      if (this.restsUntil > performance.now()) this.schedule();
      else this.sendNext();
    };
    const restMs = this.restsUntil - performance.now();
    if (restMs > 0) setTimeout(run, restMs);
    else soon(run);
  }

  private sendNext(): void {
    const batch = this.takeBatch();
    if (batch.length === 0) return this.schedule();
    this.isHeld = true;
    let isOver = false;
    const release = () => {
      clearTimeout(timer);
      if (isOver) return;
      isOver = true;
      this.isHeld = false;
      this.schedule();
    };
    const timer = setTimeout(release, HELD_MS);
    void this.send(batch).then(release);
  }

  /** The next appends that may share a request. */
  private takeBatch(): PendingAppend[] {
    this.queue = this.queue.filter(({ isSettled }) => !isSettled);
    const [first] = this.queue;
    let length = 0;
    const end = this.queue.findIndex(({ line, options }, at) => {
      length += line.length;
      const isAlike = options.w === first?.options.w && options.timeoutMs === first?.options.timeoutMs;
      return at > 0 && (!isAlike || at === LINES_MAX || length > LENGTH_MAX);
    });
    return this.queue.splice(0, end < 0 ? this.queue.length : end);
  }

  /** Settles each append of the batch or queues it again; never rejects. */
  private async send(batch: readonly PendingAppend[]): Promise<void> {
    const hangUp = new AbortController();
    for (const pending of batch) {
      pending.sent();
      pending.onLeave = () => {
        if (batch.every(({ isSettled }) => isSettled)) hangUp.abort();
      };
    }
    const { turns } = this.nodes;
    let answered = 0;
    let isRefused = false;
    try {
      for await (const line of this.answers(batch, hangUp.signal)) {
        const answer = JSON.parse(line) as LineAnswer;
        const pending = batch[answered];
        answered += 1;
        isRefused ||= answer.status === 503;
        if (pending !== undefined) this.settle(pending, answer);
      }
      if (answered < batch.length) throw new Error('the answer lacks lines');
    } catch (error) {
      const failure = error instanceof RlogError ? error : cutOffError('the node', error);
      isRefused ||= isPassing(failure);
      for (const pending of batch.slice(answered)) this.failed(pending, failure);
    } finally {
      hangUp.abort();
    }
    if (isRefused) this.nodes.turn(turns);
  }

  private async *answers(batch: readonly PendingAppend[], signal: AbortSignal): AsyncGenerator<string> {
    const body = batch.map(({ line }) => line).join('\n');
    const headers = { 'Content-Type': 'application/x-ndjson' };
    const response = await this.nodes.ask({
      method: 'POST',
      path: pathFor(batch),
      headers,
      body,
      signal,
      isForMaster: true,
      isSlowBody: true,
    });
    if (!response.ok) throw await refusalOf(response);
    yield* linesOf(response);
  }

  private settle(pending: PendingAppend, { status, ...answer }: LineAnswer): void {
    if (status < 300) pending.succeed({ acks: [], ...answer } as Receipt);
    else this.failed(pending, errorOf({ ...answer, status }, status === 503 ? REFUSED_PAUSE_MS : null));
  }

  private failed(pending: PendingAppend, error: RlogError): void {
    if (pending.isSettled) return;
    // A node may have a shorter limit than the caller.
    const mayRepeat = isPassing(error) || error instanceof TimeoutError;
    const pauseMs = mayRepeat ? pending.retries.afterFailure(error) : null;
    if (pauseMs === null || pauseMs >= pending.leftMs) return pending.fail(error);
    pending.attemptFailed(error);
    this.restsUntil = Math.max(this.restsUntil, performance.now() + pauseMs);
    this.queue.push(pending);
    this.queue.sort((a, b) => a.order - b.order);
    this.schedule();
  }
}

/** What a single append would be answered, and its status. */
type LineAnswer = Problem & Partial<Receipt>;

function pathFor(batch: readonly PendingAppend[]): string {
  const { w, timeoutMs } = batch[0]?.options ?? {};
  const leftMs = Math.ceil(Math.min(...batch.map((pending) => pending.leftMs)));
  const limit = timeoutMs === undefined ? '' : `&timeoutMs=${leftMs}`;
  return `/messages?atomic=false${w === undefined ? '' : `&w=${w}`}${limit}`;
}
