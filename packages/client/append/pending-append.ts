/**
 * One call that appends and has not settled. It has one line in a request, or for `appendEach` one for each
 * entry. Lines are acknowledged in order, and an attempt sends only those that remain. Their ids stay the
 * same over all attempts, so that they are appended at most once.
 */
import type { BulkReceipt, Receipt, WriteConcern } from '../answers';
import { RlogError } from '../errors';
import type { Attempt } from '../transport/attempt';
import type { Call, CallOptions } from '../transport/call';
import type { Held } from './holds';

/** The optional fields of a new entry. All but `id` need a log of format 3. */
export interface EntryFields {
  /** Left out: a unique one. Give your own to be able to repeat the append after a crash. */
  readonly id?: string | undefined;
  readonly stream?: string | undefined;
  readonly type?: string | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** Append only if `stream` has this version, counting earlier lines; 0: never written. */
  readonly expectedVersion?: number | undefined;
  /** The last seq that the consumer named by `stream` has processed; needs `expectedVersion`. */
  readonly position?: number | undefined;
}

/** A line of a bulk append. */
export interface NewEntry extends EntryFields {
  readonly message: string;
}

export interface AppendOptions extends BulkOptions, EntryFields {}

/** What a caller may ask of any append. */
export interface BulkOptions extends CallOptions {
  /** Left out: the DEFAULT_W of the master. */
  readonly w?: WriteConcern | undefined;
  /** Append only if the head of the log is this seq. */
  readonly expectedSeq?: number | undefined;
}

export interface AppendContent {
  /** NDJSON: a line for each entry or check. */
  readonly body: string;
  readonly isBulk: boolean;
  /** Number of lines. */
  readonly count: number;
  readonly options: AppendOptions;
  /** Of a bulk append: it is refused unless the log holds this token. */
  readonly holds?: Held | undefined;
}

/** The separate appends of one call, all done. */
export interface EachReceipt {
  readonly count: number;
  /** Entries whose id was in the log already. */
  readonly repeated: number;
  /** The highest seq of the entries. */
  readonly last: number;
}

export type Outcome = Receipt | BulkReceipt | RlogError;

/** A bulk append shares the request of another whose deadline is at most so far from its own. */
const DEADLINES_APART_MS_MAX = 50;
/** How the receipt of a new entry ends. A cut answer cannot end so, because quotes in a text are escaped. */
const CREATED = ',"status":201}';

export class PendingAppend {
  readonly receipt: Promise<Receipt | BulkReceipt>;
  readonly calledAt: number = performance.now();
  isSettled = false;
  /** It was refused for a token that may be another call's, so it shares a request only with its own. */
  isSuspect = false;
  /** The part of the body that the next request carries, and its number of lines there. */
  private offered: string;
  lineCount: number;
  private acknowledged = 0;
  private repeated = 0;
  /** Where the first line without a receipt begins in the body. */
  private start = 0;
  /** A string is a receipt that was not parsed yet. */
  private highest: Receipt | string | null = null;
  private attempt = { answers: 0, acknowledgedBefore: 0, error: null as RlogError | null };
  private resolve!: (receipt: Receipt | BulkReceipt) => void;
  private reject!: (error: RlogError) => void;

  constructor(
    /** Position among the calls of its client. */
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

  /** On the clock of `calledAt`; infinite without a timeout. */
  get deadline(): number {
    return this.calledAt + (this.content.options.timeoutMs ?? Number.POSITIVE_INFINITY);
  }

  /** The call as one line of a request. */
  get line(): string {
    const { body, isBulk, options } = this.content;
    if (!isBulk) return this.offered;
    const condition = options.expectedSeq === undefined ? '' : `,"expectedSeq":${JSON.stringify(options.expectedSeq)}`;
    return `{"entries":[${body.replaceAll('\n', ',')}]${condition}}`;
  }

  /** Of the entries that the next request carries, in UTF-16 units. */
  get length(): number {
    return this.offered.length;
  }

  /** Also true of a header with such a name. */
  get mayHaveCondition(): boolean {
    return /"expected(Seq|Version)":/.test(this.line);
  }

  /** Of separate appends: the receipt with the highest seq so far. */
  get newest(): Receipt | null {
    if (typeof this.highest === 'string') this.highest = JSON.parse(this.highest) as Receipt;
    return this.highest;
  }

  /** Whether the attempt under way has acknowledged a part of the call. */
  get hasAdvanced(): boolean {
    return this.acknowledged > this.attempt.acknowledgedBefore;
  }

  get summary(): EachReceipt {
    return { count: this.content.count, repeated: this.repeated, last: this.newest?.seq ?? 0 };
  }

  /** Of the entries that have no receipt. */
  get openIds(): readonly string[] {
    return this.ids.slice(this.acknowledged);
  }

  private get linesLeft(): number {
    return (this.content.isBulk ? 1 : this.content.count) - this.acknowledged;
  }

  /** Prepares the next attempt. Returns false if it leaves a part of the call for a later request. */
  fitInto(lengthMax: number, linesMax: number): boolean {
    const rest = this.content.body.slice(this.start);
    [this.offered, this.lineCount] = [rest, this.linesLeft];
    if (this.lineCount === 1 || (rest.length < lengthMax && this.lineCount <= linesMax)) return true;
    let [end, count] = [rest.indexOf('\n'), 1];
    for (let next = rest.indexOf('\n', end + 1); next >= 0 && next < lengthMax && count < linesMax; count += 1)
      [end, next] = [next, rest.indexOf('\n', next + 1)];
    [this.offered, this.lineCount] = [rest.slice(0, end), count];
    return false;
  }

  sent(attempt: Attempt): void {
    this.attempt = { answers: 0, acknowledgedBefore: this.acknowledged, error: null };
    this.call.sent(attempt);
  }

  /**
   * Takes a receipt unparsed, unless it is the last one: parsing all would cost as much as sending the
   * lines.
   */
  skims(answer: string): boolean {
    const { attempt } = this;
    if (attempt.error !== null || attempt.answers + 1 >= this.lineCount || !answer.endsWith(CREATED)) return false;
    attempt.answers += 1;
    this.acknowledge(answer);
    return true;
  }

  /** Takes the answer to a line. `more`: the request has more of them; `unfinished`: a later one has. */
  take(outcome: Outcome): Outcome | 'more' | 'unfinished' {
    const { attempt } = this;
    if (this.content.isBulk) return outcome;
    attempt.answers += 1;
    if (outcome instanceof RlogError) attempt.error ??= outcome;
    else if (attempt.error === null) this.acknowledge(outcome as Receipt);
    // A master of an earlier release continues after a refused line.
    else if (!outcome.repeated) this.call.returned(null);
    if (attempt.answers < this.lineCount) return 'more';
    return attempt.error ?? (this.linesLeft > 0 ? 'unfinished' : outcome);
  }

  /**
   * A line that waits delays the answers behind it, so only lines that wait alike share a request. Each
   * update has a timeout of its own: the time that its reads have left.
   */
  canShareWith(other: PendingAppend): boolean {
    const { isBulk, options, holds } = this.content;
    if (!this.waitsLike(other.content.options)) return false;
    if ((this.isSuspect || other.isSuspect) && holds?.text !== other.content.holds?.text) return false;
    if (options.timeoutMs === other.content.options.timeoutMs) return true;
    return isBulk && Math.abs(this.deadline - other.deadline) <= DEADLINES_APART_MS_MAX;
  }

  waitsLike({ w }: AppendOptions): boolean {
    return this.content.options.w === w;
  }

  succeed(receipt: Receipt | BulkReceipt): void {
    this.settle();
    this.resolve(receipt);
  }

  fail(error: RlogError): void {
    const whole = this.call.errorFor(error);
    this.settle();
    this.reject(whole.withStored(whole.stored, whole.ids?.slice(this.acknowledged)));
  }

  private acknowledge(receipt: Receipt | string): void {
    const isRepeated = typeof receipt !== 'string' && receipt.repeated;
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
