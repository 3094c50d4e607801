/**
 * Bounds what the readers of a node cost it: their number, the work of reading for them (step-queue.ts), and the
 * bytes that they have not taken yet (held-bytes.ts). Every route that sends or lists entries uses a `Read`.
 *
 * Only those routes use these limits. Appends, their receipts, replication and retention use the `LogReader`
 * directly, and so never wait behind readers. A reader that takes nothing is cut off by the app (`stalledMs`).
 */
import type { ServerResponse } from 'node:http';
import type { Context } from 'koa';
import { ConcurrencyLimit, overloaded } from '#http/concurrency-limit';
import { onClose } from '#http/on-close';
import { PROBLEM_KINDS, ProblemError } from '#http/problem';
import { CHUNK_BYTES, SMALL_CHUNK_BYTES } from './chunks';
import { Charge, HeldBytes } from './held-bytes';
import { type Disk, type Step, StepQueue } from './step-queue';

/**
 * A finite read keeps its ticket for so many steps. Requests are thus served in their order of arrival, and a
 * client's hedged copy of a request is usually withdrawn before it has cost anything. A longer read then draws a
 * new ticket, so that it does not starve later requests.
 */
const FINITE_STEPS_PER_TICKET = 16;
/** While this many steps hang, further ones read small chunks, because all of them may resume at once. */
const WRITTEN_OFF_MANY = 32;

interface ReadLimits {
  readonly readersMax: number;
  readonly readBytesMax: number;
}

/**
 * The limits of a node: one set for `finite` responses, and one for the `following` ones of tails and
 * backups. So a consumer's next event does not queue behind a burst of queries, and slow tails cause no 503
 * for queries.
 */
export function createReads(limits: ReadLimits, disk: Disk): { readonly finite: Reads; readonly following: Reads } {
  const arrivals = { count: 0 };
  const readsOf = (stepsPerTicket: number): Reads =>
    new Reads(limits, stepsPerTicket, new StepQueue(arrivals, disk), arrivals);
  return { finite: readsOf(FINITE_STEPS_PER_TICKET), following: readsOf(1) };
}

/** The reads of one kind. */
export class Reads {
  readonly held: HeldBytes;
  readonly concurrency: ConcurrencyLimit;

  constructor(
    readonly limits: ReadLimits,
    readonly stepsPerTicket: number,
    readonly queue: StepQueue,
    private readonly arrivals: { count: number },
  ) {
    this.held = new HeldBytes(limits.readBytesMax);
    this.concurrency = new ConcurrencyLimit(limits.readersMax, 'reads are being sent');
  }

  open(response: ServerResponse): Read {
    if (response.req.socket.bytesWritten === 0) this.arrivals.count += 1;
    return new Read(response, this);
  }

  /** The request's read. A request that has to start again keeps it, and with it its ticket. */
  of(ctx: Context): Read {
    ctx.state.read ??= this.open(ctx.res);
    return ctx.state.read as Read;
  }
}

/** The reading for one response. It does one thing at a time, and releases everything when the response closes. */
export class Read {
  /** A tail sets this when it reaches the end of the log. */
  hasCaughtUp = false;
  private ticket: number;
  /** Steps that have used the ticket. */
  private steps = 0;
  private slots = 0;
  /** Oldest first: the chunk that is being sent, and the one that was read ahead. */
  private readonly charges: Charge[] = [];
  /** Ends the present wait with a rejection. Null unless the read waits. */
  private cancel: (() => void) | null = null;

  constructor(
    private readonly response: ServerResponse,
    private readonly reads: Reads,
  ) {
    this.ticket = reads.queue.drawTicket();
    onClose(response, () => {
      this.cancel?.();
      this.release();
      reads.concurrency.give(this.slots);
    });
  }

  /** Whether the read waits for its turn, for room or for its client, rather than for the disk. */
  get isWaiting(): boolean {
    return this.cancel !== null;
  }

  /** Bytes of entries that a step should read now. */
  get chunkBytes(): number {
    const { held, queue, limits } = this.reads;
    const isShort = held.bytes >= limits.readBytesMax / 2 || queue.writtenOff >= WRITTEN_OFF_MANY;
    return isShort ? SMALL_CHUNK_BYTES : CHUNK_BYTES;
  }

  /**
   * Counts the read among `MAX_READERS`, once. Throws a `ProblemError` (503 `overloaded`) when no slot is
   * free.
   * @param count of the reads that share the response
   */
  admit(count = 1): void {
    const { held, concurrency, limits } = this.reads;
    this.checkWanted();
    if (this.slots > 0) return;
    if (held.bytes >= limits.readBytesMax)
      throw new ProblemError(overloaded(`${held.bytes} bytes wait for slow readers`));
    concurrency.take(count);
    this.slots = count;
  }

  /**
   * Runs `work` when the queue allows. Rejects with a `ProblemError` if the client leaves first.
   * @param work reads a bounded amount, usually one chunk, and takes no other step
   * @param bytesOf how much it has read
   */
  async step<Result>(work: () => Promise<Result>, bytesOf: (result: Result) => number): Promise<Result> {
    const { queue, stepsPerTicket } = this.reads;
    this.checkWanted();
    if (this.steps === stepsPerTicket) {
      this.ticket = queue.drawTicket();
      this.steps = 0;
    }
    this.steps += 1;
    const step = queue.tryStart() ?? (await this.wait<Step>((wake) => queue.enqueue(this.ticket, wake)));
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
   * Produces the next chunk of the response, and charges it to this read. Its size is known only afterwards.
   * So a chunk for which there is no room is dropped, and `produce` is called again when there is. The log
   * may have changed before either call. Rejects like `step`.
   */
  hold<Result>(produce: () => Promise<Result>, chargeOf: (result: Result) => Charge): Promise<Result> {
    // The response to a pipelined request cannot be sent yet. It must not take room that the earlier one
    // needs.
    if (this.response.socket === null) return this.waitFor('socket').then(() => this.hold(produce, chargeOf));
    this.release(1);
    return produce().then((result) => {
      this.checkWanted();
      const charge = chargeOf(result);
      if (!this.reads.held.fits(charge, this.hasCaughtUp)) return this.holdLater(charge.bytes, produce, chargeOf);
      this.keep(charge);
      return result;
    });
  }

  /** Says that the client has taken all chunks, except for the newest `kept`. */
  release(kept = 0): void {
    while (this.charges.length > kept) this.reads.held.release(this.charges.shift() as Charge);
  }

  /**
   * Whether a page that may end early should end now. While other readers wait, its deadline has mostly passed in
   * the queue, and the next page would wait again. So it first scans for half of its ticket's steps, and keeps
   * the others for sending what it has found.
   */
  isPageOver(deadlineMs: number): boolean {
    const { queue, stepsPerTicket } = this.reads;
    return performance.now() >= deadlineMs && (!queue.hasWaiters || this.steps >= stepsPerTicket / 2);
  }

  /** Waits for room for a chunk of this size, and then produces the chunk again. */
  private async holdLater<Result>(
    bytes: number,
    produce: () => Promise<Result>,
    chargeOf: (result: Result) => Charge,
  ): Promise<Result> {
    // Readers that held a chunk while they waited could all wait for each other.
    if (this.response.writableNeedDrain) await this.waitFor('drain');
    this.release();
    await this.reserve(new Charge(bytes));
    const result = await produce();
    this.checkWanted();
    // The chunk replaces its reservation, whatever its size is now.
    this.keep(chargeOf(result));
    this.release(1);
    return result;
  }

  private async reserve(reservation: Charge): Promise<void> {
    const { held } = this.reads;
    if (held.fits(reservation, this.hasCaughtUp)) return this.keep(reservation);
    await this.wait<void>((wake) =>
      held.enqueue(() => {
        this.keep(reservation);
        wake();
      }),
    );
  }

  private keep(charge: Charge): void {
    this.reads.held.hold(charge);
    this.charges.push(charge);
  }

  private async waitFor(event: 'socket' | 'drain'): Promise<unknown> {
    return this.wait((wake) => {
      this.response.once(event, wake);
      return () => void this.response.off(event, wake);
    });
  }

  /** @param join begins the wait, and returns the function that withdraws from it */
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

/** Ends the handler like any refusal. Nobody receives it. */
function clientLeft(): ProblemError {
  return new ProblemError({ kind: PROBLEM_KINDS.overloaded, detail: 'the client has left' });
}
