/**
 * Limits the load that readers put on a node: their number, the work of reading for them (step-queue.ts), and
 * the bytes that they have not taken yet (outlet.ts).
 *
 * Every route that sends or lists entries uses one `Read` for each response. It reads from the store in
 * *steps*, which wait in a queue. The queue is ordered by *tickets*: rising numbers that a `Read` draws when
 * it begins, and again after every `stepsPerTicket` steps.
 *
 * Appends, their receipts, replication and retention bypass these limits, and so never wait in that queue. A
 * client that takes nothing for `stalledMs` is cut off by stalled-reader.ts.
 */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Context } from 'koa';
import { ConcurrencyLimit } from '#http/concurrency-limit';
import { onClose } from '#http/on-close';
import { PROBLEM_KINDS, ProblemError } from '#http/problem';
import { CHUNK_BYTES, SMALL_CHUNK_BYTES } from './chunks';
import { AHEAD_BYTES_MAX, Outlet, type ReadAhead } from './outlet';
import { type Disk, type Step, StepQueue } from './step-queue';

/**
 * A finite read keeps its ticket, and with it its place in the queue, for this many steps. Short requests are
 * thus served in their order of arrival, and a client's hedged copy of a request is usually withdrawn before
 * it has cost anything. A longer read then draws a new ticket, so that it does not starve later requests.
 */
const FINITE_STEPS_PER_TICKET = 16;
/**
 * While at least this many steps hang, for example on a bad sector, new steps read small chunks. The queue no
 * longer reserves bytes for a hanging step (it is *written off*), and all of them may resume at once.
 */
const MANY_HUNG_STEPS = 32;

/**
 * The connections that have had a reader. A socket's `bytesWritten` cannot tell a new one, because a tail has
 * sent its headers before it reads.
 */
const knownSockets = new WeakSet<Socket>();

type Log = Disk & { readonly rewriteCount: number };

interface ReadLimits {
  readonly readersMax: number;
}

/**
 * Creates the limits of a node: one set for `finite` responses, and one (`following`) for tails and backups.
 * A consumer's next event thus does not queue behind a burst of queries.
 */
export function createReads(limits: ReadLimits, log: Log): { readonly finite: Reads; readonly following: Reads } {
  const arrivals = { count: 0 };
  const readsOf = (stepsPerTicket: number): Reads =>
    new Reads(limits, stepsPerTicket, new StepQueue(arrivals, log), arrivals, log);
  return { finite: readsOf(FINITE_STEPS_PER_TICKET), following: readsOf(1) };
}

/** The limits that all reads of one kind, finite or following, share. */
export class Reads {
  readonly ahead: ReadAhead = { bytes: 0, behindCount: 0 };
  readonly concurrency: ConcurrencyLimit;

  constructor(
    limits: ReadLimits,
    readonly stepsPerTicket: number,
    readonly queue: StepQueue,
    private readonly arrivals: { count: number },
    readonly log: Log,
  ) {
    this.concurrency = new ConcurrencyLimit(limits.readersMax, 'reads are being sent');
  }

  open(ctx: Context): Read {
    // The queues count the readers on new connections, and slow their steps during a burst so that Node can
    // accept the other connections (`StepQueue.refillSoon`).
    const { socket } = ctx.req;
    if (!knownSockets.has(socket)) this.arrivals.count += 1;
    knownSockets.add(socket);
    return new Read(ctx, this);
  }

  /**
   * Returns the request's `Read`, and opens it on the first call. A handler starts its read again if the log
   * has changed meanwhile, and then keeps its ticket.
   */
  of(ctx: Context): Read {
    ctx.state.read ??= this.open(ctx);
    return ctx.state.read as Read;
  }
}

/**
 * The share of the limits that one response holds. A `Read` must not run two steps at once. It releases
 * everything when the response closes.
 */
export class Read {
  readonly outlet: Outlet;
  /**
   * The log's `rewriteCount` when the last step began. If it has risen since, an erasure may have replaced
   * the entries that the step has read.
   */
  rewriteCount = 0;
  private readonly response: ServerResponse;
  private ticket: number;
  /** The number of steps that have used the current ticket. */
  private steps = 0;
  /** The number of `MAX_READERS` slots that `admit` has taken. */
  private slots = 0;
  /** Rejects the current wait. It is null while the read does not wait. */
  private cancel: (() => void) | null = null;

  constructor(
    ctx: Context,
    private readonly reads: Reads,
  ) {
    this.response = ctx.res;
    this.outlet = new Outlet(ctx.res, reads.ahead);
    this.ticket = reads.queue.drawTicket();
    onClose(this.response, () => {
      this.cancel?.();
      reads.concurrency.give(this.slots);
    });
  }

  /** Whether the read waits for its turn, rather than for the disk or for its client. */
  get isWaiting(): boolean {
    return this.cancel !== null;
  }

  /** The bytes of entries that a step should read now. Chunks shrink if most of a large one may be dropped. */
  get chunkBytes(): number {
    const { ahead, queue } = this.reads;
    const mayBeDropped = this.outlet.isSlow || ahead.bytes >= AHEAD_BYTES_MAX / 2;
    const hasManyHungSteps = queue.writtenOff >= MANY_HUNG_STEPS;
    return mayBeDropped || hasManyHungSteps ? SMALL_CHUNK_BYTES : CHUNK_BYTES;
  }

  /**
   * Takes `count` of the `MAX_READERS` slots, unless the read has been admitted already. Throws a
   * `ProblemError` (503 `overloaded`) if no slot is free.
   * @param count `GET /stream-pages` takes one slot for each of its streams, because it reads them
   * concurrently
   */
  admit(count = 1): void {
    this.checkWanted();
    if (this.slots > 0) return;
    this.reads.concurrency.take(count);
    this.slots = count;
  }

  /**
   * Runs `work` as a step, when the queue allows it. Rejects with a `ProblemError` if the client leaves
   * first.
   * @param work reads a bounded amount, usually one chunk, and must not start another step
   * @param bytesOf returns the number of bytes that `work` has read
   */
  async step<Result>(work: () => Promise<Result>, bytesOf: (result: Result) => number): Promise<Result> {
    const { queue, stepsPerTicket } = this.reads;
    this.checkWanted();
    // A download yields, or a small read would wait while a crowd fills its sockets' buffers. A tail does
    // not, because its size says nothing about the urgency of its next entry.
    const isDownload = stepsPerTicket > 1 && this.outlet.writtenBytes > CHUNK_BYTES;
    if (isDownload || this.steps >= stepsPerTicket) {
      this.ticket = isDownload ? queue.drawYieldingTicket() : queue.drawTicket();
      this.steps = 0;
    }
    this.steps += 1;
    const step = queue.tryStart() ?? (await this.wait<Step>((wake) => queue.enqueue(this.ticket, wake)));
    this.rewriteCount = this.reads.log.rewriteCount;
    let bytes = 0;
    try {
      const result = await work();
      bytes = bytesOf(result);
      return result;
    } finally {
      queue.end(step, bytes);
    }
  }

  /**
   * Resolves once the client has taken everything before the next chunk, which includes the responses to
   * earlier pipelined requests. A chunk must not be read sooner, because it would wait in memory. Rejects
   * with a `ProblemError` if the client leaves.
   */
  async untilTaken(): Promise<void> {
    if (this.outlet.isBehind) await this.outlet.whenTaken();
    this.checkWanted();
  }

  /**
   * Whether a scan with a deadline (`partial=true`, or `GET /streams`) should stop and send what it has
   * found.
   *
   * On a busy node, a scan spends most of its time in the queue. Stopping at the deadline could give a nearly
   * empty page, and the client would have to queue again for the next. So while other readers wait, the scan
   * continues until it has used half of its ticket's steps. The other half is left for sending the page.
   */
  isPageOver(deadlineMs: number): boolean {
    const { queue, stepsPerTicket } = this.reads;
    return performance.now() >= deadlineMs && (!queue.hasWaiters || this.steps >= stepsPerTicket / 2);
  }

  /**
   * Waits until `wake` is called, or rejects if the client leaves first.
   * @param join begins the wait, and returns the function that withdraws from it
   */
  private wait<Value>(join: (wake: (value: Value) => void) => () => void): Promise<Value> {
    this.checkWanted();
    return new Promise((resolve, reject) => {
      const withdraw = join((value) => {
        this.cancel = null;
        resolve(value);
      });
      this.cancel = () => {
        withdraw();
        reject(clientLeft());
      };
    });
  }

  private checkWanted(): void {
    if (this.response.closed) throw clientLeft();
  }
}

/**
 * Returns the error that ends the handler of a closed response like an ordinary refusal. No client receives
 * it.
 */
function clientLeft(): ProblemError {
  return new ProblemError({ kind: PROBLEM_KINDS.overloaded, detail: 'the client has left' });
}
