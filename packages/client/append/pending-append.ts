/**
 * Defines the options of an append, and `PendingAppend`, which tracks one call until it settles.
 *
 * A call has one line in a request, except that `appendEach` has a line for each entry. Lines are
 * acknowledged in order, and an attempt sends only the lines that remain. The ids stay the same over all
 * attempts, so each entry is appended at most once.
 */
import type { BulkReceipt, Receipt, WriteConcern } from '../answers';
import { RlogError } from '../errors';
import type { Attempt } from '../transport/attempt';
import type { Call, CallOptions } from '../transport/call';
import type { CallToken } from './call-token';
import type { ParsedToken } from './holds';

/** The optional fields of a new entry. */
export interface EntryFields {
  /**
   * The idempotency key, of up to 128 characters. By default the client generates a unique id. Pass your own
   * id if you want to repeat the append safely after your process restarts.
   *
   * If the id belongs to an entry with another message, stream or type, the append fails with `id-conflict`.
   * Headers are not compared, and the first ones stay.
   */
  readonly id?: string | undefined;
  /** The name of the stream to which the entry belongs. */
  readonly stream?: string | undefined;
  /** The kind of event, in up to 128 printable characters. */
  readonly type?: string | undefined;
  /** Up to 32 headers with lower-case names, and 8 KiB in all. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /**
   * The version that `stream` must have, or else the append fails with a `ConflictError`. Pass 0 to require a
   * stream that was never written. In `appendMany`, the version includes the earlier entries of the same
   * call.
   */
  readonly expectedVersion?: number | undefined;
  /** The last seq that the consumer named by `stream` has processed. It requires `expectedVersion`. */
  readonly position?: number | undefined;
}

/** An entry to append, as `appendMany` takes it. */
export interface NewEntry extends EntryFields {
  readonly message: string;
}

/** The options of `append`. */
export interface AppendOptions extends BulkOptions, EntryFields {}

/** The options of `appendMany`, which `append` takes too. */
export interface BulkOptions extends CallOptions {
  /**
   * How many nodes, including the master, must hold an entry before the call resolves. The default is the
   * master's setting DEFAULT_W, which is `'all'` unless it was changed. In `waitFor`, the default is
   * `'majority'`.
   */
  readonly w?: WriteConcern | undefined;
  /**
   * The seq that the log's last entry must have, or 0 for an empty log. Otherwise the append fails with
   * `wrong-expected-seq`.
   */
  readonly expectedSeq?: number | undefined;
}

export interface AppendContent {
  /** The NDJSON text, with a line for each entry or check. */
  readonly body: string;
  /** Whether the lines form one atomic append. Otherwise each line is a separate append. */
  readonly isBulk: boolean;
  /** The number of lines in `body`. */
  readonly count: number;
  readonly options: AppendOptions;
  /** A resume token that the log must hold, or else the master refuses. Only a bulk append can have one. */
  readonly holds?: ParsedToken | undefined;
}

/** The result of a successful `appendEach`. */
export interface EachReceipt {
  /** The number of entries, including the repeated ones. */
  readonly count: number;
  /** The number of entries whose id was already in the log. */
  readonly repeated: number;
  /** The highest seq of the entries. */
  readonly last: number;
}

export type Outcome = Receipt | BulkReceipt | RlogError;

/**
 * A bulk append can join a request whose first call has a different `timeoutMs`, if their deadlines are at
 * most this far apart.
 */
const DEADLINES_APART_MS_MAX = 50;
/**
 * The last characters of a new entry's receipt. A truncated line cannot end like this by chance, because
 * quotes inside a JSON string are escaped.
 */
const CREATED = ',"status":201}';

export class PendingAppend {
  readonly receipt: Promise<Receipt | BulkReceipt>;
  readonly calledAt: number = performance.now();
  isSettled = false;
  /**
   * Whether the call was refused for a resume token that may be another call's. The master checks all tokens
   * of a request for each line, so one token that the log does not hold fails all calls. A suspect call
   * shares a request only with calls that have the same token.
   */
  isSuspect = false;
  /** The call's own bearer token, or null if the client has no token function. */
  token: CallToken | null = null;
  /** The part of the body that the next request carries. */
  private offered: string;
  /** The number of lines that the call has in the next request. A bulk append counts as one line. */
  lineCount: number;
  private acknowledged = 0;
  private repeated = 0;
  /** The offset in the body at which the first line without a receipt begins. */
  private start = 0;
  /** The receipt with the highest seq so far. A string is a receipt that has not been parsed yet. */
  private highest: Receipt | string | null = null;
  /**
   * The progress of the current attempt: its answered lines, `acknowledged` at its start, and its first
   * error.
   */
  private attempt = { answers: 0, acknowledgedBefore: 0, error: null as RlogError | null };
  private resolve!: (receipt: Receipt | BulkReceipt) => void;
  private reject!: (error: RlogError) => void;

  constructor(
    /** The call's number among the calls of its appender, counted from 1. */
    readonly order: number,
    readonly content: AppendContent,
    readonly call: Call,
    private readonly ids: readonly string[],
  ) {
    this.offered = content.body;
    this.lineCount = this.linesLeft;
    this.receipt = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  /** The time at which the call times out, by `performance.now()`. It is infinite without `timeoutMs`. */
  get deadline(): number {
    return this.calledAt + (this.content.options.timeoutMs ?? Number.POSITIVE_INFINITY);
  }

  /** The call's text in a request of separate appends. It is one line, except for `appendEach`. */
  get line(): string {
    const { body, isBulk, options } = this.content;
    if (!isBulk) return this.offered;
    const condition = options.expectedSeq === undefined ? '' : `,"expectedSeq":${JSON.stringify(options.expectedSeq)}`;
    return `{"entries":[${body.replaceAll('\n', ',')}]${condition}}`;
  }

  /** The length of the text that the next request carries, in UTF-16 code units. */
  get length(): number {
    return this.offered.length;
  }

  /**
   * Whether the text has `expectedSeq` or `expectedVersion`. A header with such a name is a false positive.
   */
  get mayHaveCondition(): boolean {
    return /"expected(Seq|Version)":/.test(this.line);
  }

  /** The receipt with the highest seq so far. It is null before the first receipt, and for a bulk append. */
  get newest(): Receipt | null {
    if (typeof this.highest === 'string') this.highest = JSON.parse(this.highest) as Receipt;
    return this.highest;
  }

  /** Whether a part of the call has been acknowledged in the current attempt. */
  get hasAdvanced(): boolean {
    return this.acknowledged > this.attempt.acknowledgedBefore;
  }

  get summary(): EachReceipt {
    return { count: this.content.count, repeated: this.repeated, last: this.newest?.seq ?? 0 };
  }

  /** The ids of the entries that have no receipt yet. */
  get openIds(): readonly string[] {
    return this.ids.slice(this.acknowledged);
  }

  private get linesLeft(): number {
    return (this.content.isBulk ? 1 : this.content.count) - this.acknowledged;
  }

  /**
   * Chooses the lines for the next attempt: as many as fit into the limits, and at least one. Returns false
   * if a part of the call is left for a later request.
   */
  fitInto(lengthMax: number, linesMax: number): boolean {
    const rest = this.content.body.slice(this.start);
    this.offered = rest;
    this.lineCount = this.linesLeft;
    if (this.lineCount === 1 || (rest.length < lengthMax && this.lineCount <= linesMax)) return true;
    let end = rest.indexOf('\n');
    let count = 1;
    let nextEnd = rest.indexOf('\n', end + 1);
    while (nextEnd >= 0 && nextEnd < lengthMax && count < linesMax) {
      end = nextEnd;
      count += 1;
      nextEnd = rest.indexOf('\n', end + 1);
    }
    this.offered = rest.slice(0, end);
    this.lineCount = count;
    return false;
  }

  sent(attempt: Attempt): void {
    this.attempt = { answers: 0, acknowledgedBefore: this.acknowledged, error: null };
    this.call.sent(attempt);
  }

  /**
   * Acknowledges a new entry without parsing its receipt, because parsing all receipts would cost as much as
   * sending the lines. Returns false if the answer must be parsed and passed to `take`: it is the call's last
   * answer in this request, it is not a new entry's receipt, or an earlier line has failed.
   */
  acknowledgeUnparsed(answer: string): boolean {
    const { attempt } = this;
    if (attempt.error !== null || attempt.answers + 1 >= this.lineCount || !answer.endsWith(CREATED)) return false;
    attempt.answers += 1;
    this.acknowledge(answer);
    return true;
  }

  /**
   * Records the answer to the call's next line.
   * @returns `more` if this request has further lines of the call, `unfinished` if a later request must carry
   * the rest, and otherwise the outcome of the attempt
   */
  take(outcome: Outcome): Outcome | 'more' | 'unfinished' {
    const { attempt } = this;
    if (this.content.isBulk) return outcome;
    attempt.answers += 1;
    if (outcome instanceof RlogError) attempt.error ??= outcome;
    else if (attempt.error === null) this.acknowledge(outcome as Receipt);
    // If a proxy drops `Rlog-Order`, the master stores further lines after a refused line. `returned(null)`
    // records that the call may have stored entries, so that its error does not say `stored: false`.
    else if (!outcome.repeated) this.call.returned(null);
    if (attempt.answers < this.lineCount) return 'more';
    return attempt.error ?? (this.linesLeft > 0 ? 'unfinished' : outcome);
  }

  /**
   * Returns whether the two calls may share a request. A line that waits delays the answers behind it, so the
   * calls need the same `w` and the same timeout. A request has one bearer token, so they need that too.
   *
   * For a bulk append, a similar deadline is enough. Otherwise calls of `update()` could not share a request.
   * Each of them first reads its stream, and then appends with whatever is left of its timeout.
   */
  canShareWith(other: PendingAppend): boolean {
    const { isBulk, options, holds } = this.content;
    if (!this.waitsLike(other.content.options) || this.token?.value !== other.token?.value) return false;
    if ((this.isSuspect || other.isSuspect) && holds?.text !== other.content.holds?.text) return false;
    if (options.timeoutMs === other.content.options.timeoutMs) return true;
    return isBulk && Math.abs(this.deadline - other.deadline) <= DEADLINES_APART_MS_MAX;
  }

  /** Returns whether the options have the same write concern as this call. */
  waitsLike({ w }: AppendOptions): boolean {
    return this.content.options.w === w;
  }

  succeed(receipt: Receipt | BulkReceipt): void {
    this.settle();
    this.resolve(receipt);
  }

  /** Rejects the call. The error's `ids` are only those of the entries that were not acknowledged. */
  fail(error: RlogError): void {
    const whole = this.call.errorFor(error);
    this.settle();
    this.reject(whole.withStored(whole.stored, whole.ids?.slice(this.acknowledged)));
  }

  private acknowledge(receipt: Receipt | string): void {
    const isRepeated = typeof receipt !== 'string' && receipt.repeated;
    // A new entry is appended at the end of the log, so only a repeated entry can have a lower seq than
    // `highest`.
    if (!isRepeated || receipt.seq > (this.newest?.seq ?? 0)) this.highest = receipt;
    if (isRepeated) this.repeated += 1;
    this.acknowledged += 1;
    if (this.linesLeft > 0) this.start = this.content.body.indexOf('\n', this.start) + 1;
    this.call.retries.reset();
  }

  private settle(): void {
    this.isSettled = true;
    this.call.end();
  }
}
