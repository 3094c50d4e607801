/**
 * Sends one `POST /messages` for the appender (appender.ts), and hands each append its part of the response.
 * The request carries either several appends as NDJSON lines, or one bulk append as its whole body.
 *
 * The response to NDJSON lines has one line for each of them, in the same order. An append has one line,
 * except that a call of `appendEach` has a line for each entry and may span several requests.
 *
 * If the request stays silent, the client hedges (transport/hedge.ts): it sends a *copy* while the *original*
 * stays open. This file decides whether the copy may store entries, and when its answer wins.
 */
import type { BulkReceipt, Receipt } from '../answers';
import { cutOffError, errorOf, isRefusal, MovedError, type Problem, RlogError } from '../errors';
import type { Attempt } from '../transport/attempt';
import { ATTEMPT_MS_MIN } from '../transport/call';
import { type CopyAnswer, GRACE_MS, refusedCopy } from '../transport/hedge';
import type { Nodes } from '../transport/nodes';
import type { Reply } from '../transport/reply';
import { type RequestSpec, withTimeout } from '../transport/request-spec';
import { isRetriable } from '../transport/retries';
import { type ParsedToken, parseToken } from './holds';
import type { Outcome, PendingAppend } from './pending-append';

/** The pause before a line that got a 503 is retried. Unlike a response, a line has no `Retry-After`. */
const REFUSED_PAUSE_MS = 1_000;

/**
 * The form of a request, which is the value of its parameter `atomic`:
 *
 * - `true`: the whole body is one bulk append.
 * - `false`: each line is a separate append of one entry.
 * - `lines`: each line is a separate append, and may be a bulk append.
 */
export type Form = 'true' | 'false' | 'lines';

export type OrderHeaders = Readonly<Record<string, string>>;

/** The parts of the appender that a request uses. */
export interface Producer {
  /**
   * The headers `Rlog-Order`, which names the request's number and its predecessor, and `Rlog-Holds`, which
   * lists the resume tokens of entries that the log must hold.
   */
  readonly order: OrderHeaders;
  /** Receives the outcome of each append, in order. */
  readonly tell: (append: PendingAppend, outcome: Outcome) => void;
  /** Returns whether the request may be hedged now. */
  readonly mayCopy: () => boolean;
  /**
   * Returns the order headers for a copy of the request.
   * @param mayAppend false if the copy must not store entries, and may only fetch the receipts of the entries
   * that the original has stored
   */
  readonly orderOfCopy: (mayAppend: boolean) => OrderHeaders;
}

export class AppendRequest {
  /** The length of the appends' text, in UTF-16 code units. */
  readonly length: number;
  /** The bearer token of the appends, or null if the client has no token function. */
  readonly token: string | null;
  /** The number of appends that have been answered. These are the first of `appends`. */
  answered = 0;
  /**
   * The resume token of the master's last entry. It is null unless a response has had `Rlog-Token`, which
   * only fail-stop requests get.
   */
  head: ParsedToken | null = null;
  /** Whether a node has forwarded the request to the master. */
  isForwarded = false;
  /** Whether the master has refused a later request because this request had not arrived. */
  wasOvertaken = false;
  /**
   * The time before which the request is not hedged. The request has waited behind an earlier request, so its
   * silence so far does not suggest that it was lost.
   */
  excusedUntil = 0;
  /** The time at which the winning copy was sent, or null if no copy has won. */
  replacedAt: number | null = null;
  /** The number of lines that were read from the original's response. */
  private linesRead = 0;

  constructor(
    /** The request's number in `Rlog-Order`. Each appender counts from 1. */
    readonly number: number,
    readonly appends: readonly [PendingAppend, ...PendingAppend[]],
    readonly form: Form,
    readonly attempt: Attempt,
    /** The time at which the request was sent, by the client's clock (transport/clock.ts). */
    readonly sentAt: number,
    /** Whether the entries come from an export (`WriterOptions.importing`). */
    private readonly isImport: boolean = false,
  ) {
    this.length = appends.reduce((sum, { length }) => sum + length + 1, 0);
    this.token = appends[0].token?.value ?? null;
  }

  get first(): PendingAppend {
    return this.appends[0];
  }

  /** Whether a smaller request could carry the appends that have no answer. */
  get canShrink(): boolean {
    const unanswered = this.appends.length - this.answered;
    // A single bulk append is shorter in the form `true`, which does not wrap its entries in one line.
    return unanswered > 1 || this.first.lineCount > 1 || (this.form === 'lines' && this.first.content.isBulk);
  }

  /**
   * Returns whether the error may be due to the resume token of another append in this request. The master
   * checks all tokens of `Rlog-Holds` for each line, so one lost entry fails them all.
   */
  isRefusedForOthers({ content }: PendingAppend, error: RlogError): boolean {
    if (!isRefusal(error, 'other-history') && !isRefusal(error, 'predecessor-lost')) return false;
    return this.appends.some(({ content: { holds } }) => holds !== undefined && holds.text !== content.holds?.text);
  }

  /**
   * Sends the request, and passes the outcomes to `producer.tell` as they arrive.
   * @returns the failure of the request, which applies to its unanswered appends, or null if it did not fail
   */
  async send(nodes: Nodes, producer: Producer): Promise<RlogError | null> {
    const { order, tell, mayCopy } = producer;
    for (const append of this.appends) append.sent(this.attempt);
    try {
      const baseUrl = await nodes.hedged(this.spec(order), this.attempt, {
        mayCopy,
        send: async (spec, original) => {
          const reply = await nodes.send(spec, original);
          const deliver = this.beginResponse(reply, tell);
          const onLine = (line: string): boolean => {
            if (original.signal.aborted) return false;
            this.linesRead += 1;
            return this.acknowledgeUnparsed(line) || deliver(outcomeOf(reply.parse(line), reply.baseUrl));
          };
          if (this.form === 'true') deliver(outcomeOf(await bulkAnswerOf(reply), reply.baseUrl));
          else await reply.eachLine(onLine);
          return reply.baseUrl;
        },
        copy: (spec, copy) => this.copy(spec, copy, nodes, producer).catch((error: unknown) => this.failedCopy(error)),
      });
      return this.answered < this.appends.length ? cutOffError(baseUrl, new Error('the answer lacks lines')) : null;
    } catch (error) {
      this.attempt.abort();
      const receipt = this.form === 'true' ? this.receiptIfErased(this.first, error) : null;
      if (receipt === null) return error instanceof RlogError ? error : cutOffError('the node', error);
      tell(this.first, receipt);
      return null;
    }
  }

  /**
   * Records the headers of a response, and returns a function that passes the outcome of the next line to its
   * append. That function returns false if the request is aborted, or if all appends have been answered.
   */
  private beginResponse({ headers }: Reply, tell: Producer['tell']): (line: Outcome) => boolean {
    this.head = parseToken(headers.get('Rlog-Token') ?? '') ?? this.head;
    this.isForwarded = headers.has('Rlog-Master');
    return (line) => {
      const append = this.appends[this.answered];
      if (append === undefined || this.attempt.signal.aborted) return false;
      const outcome = append.take(this.receiptIfErased(append, line) ?? line);
      // `more` means that this response has further lines for the same append. `unfinished` means that all
      // its lines in this request have succeeded, but that a later request must carry the rest.
      if (outcome === 'more') return true;
      this.answered += 1;
      if (outcome === 'unfinished') append.call.advanced();
      else tell(append, outcome);
      return true;
    };
  }

  /**
   * Sends a copy of the request, and returns its answer together with a grace period. The original can still
   * win during that period. Otherwise the hedge aborts the original, and calls the answer's `take`.
   *
   * The copy wins at once only if all its entries are new. A repeated entry may have been stored by the
   * original, whose receipt is then on its way.
   */
  private async copy(spec: RequestSpec, copy: Attempt, nodes: Nodes, producer: Producer): Promise<CopyAnswer<string>> {
    // All appends have been answered, and only the end of the original's response is missing.
    if (this.answered === this.appends.length) return { graceMs: GRACE_MS.none, take: () => spec.baseUrl ?? '' };
    const sentAt = nodes.clock.now();
    // The copy repeats the whole request, and may append only while no line of the original's response has
    // been read. It must not append either if the master may have refused one line of the original for a
    // failed condition, and stored the later lines. If the condition holds by now, the copy would store the
    // refused line after those lines, against the call order.
    const hasSeveral = this.appends.length > 1 || this.first.lineCount > 1;
    const mayAppend = this.linesRead === 0 && !(hasSeveral && this.mayHaveCondition);
    for (const { call } of this.appends) call.hedged();
    const reply = await nodes.send({ ...spec, headers: { ...spec.headers, ...producer.orderOfCopy(mayAppend) } }, copy);
    const lines: Outcome[] = [];
    const collect = (line: string): boolean => {
      lines.push(outcomeOf(reply.parse(line), reply.baseUrl));
      return true;
    };
    if (this.form === 'true') lines.push(outcomeOf(await bulkAnswerOf(reply), reply.baseUrl));
    else await reply.eachLine(collect);
    const unread = lines.slice(this.linesRead);
    const [first = cutOffError(reply.baseUrl, new Error('the answer lacks lines'))] = unread;
    // If the copy's answer to the next line is missing or a retriable error, the copy fails as a whole.
    // `failedCopy` decides whether the original keeps waiting.
    if (isTransient(first)) throw first;
    const isNew = unread.every((line) => !(line instanceof RlogError || line.repeated));
    // A line with a retriable error gives the original more time, because it may still get a different
    // answer.
    const graceIfNotNewMs = unread.some(isTransient) ? GRACE_MS.long : GRACE_MS.short;
    return {
      graceMs: isNew ? GRACE_MS.none : graceIfNotNewMs,
      take: () => {
        const deliver = this.beginResponse(reply, producer.tell);
        this.replacedAt = sentAt;
        // The original may have delivered more lines during the grace period, so `unread` may be outdated.
        for (const line of lines.slice(this.linesRead)) if (isTransient(line) || !deliver(line)) break;
        if (this.answered === this.appends.length) return reply.baseUrl;
        // A `MovedError` makes the client send the unanswered appends again, without using up their retry
        // budget.
        return Promise.reject(new MovedError('the master has only a part of the request'));
      },
    };
  }

  /**
   * Returns the answer of a copy that has failed, or null if that failure is not final.
   *
   * `out-of-order` means that the master lacks the entry and that no copy can store it, so the calls are sent
   * in a new request. However, the master also lacks an entry whose condition it has refused. If the request
   * may have a condition, the original therefore gets time to deliver that refusal.
   */
  private failedCopy(error: unknown): CopyAnswer<never> | null {
    if (!isRefusal(error, 'out-of-order')) return refusedCopy(error);
    const graceMs = this.mayHaveCondition ? GRACE_MS.long : GRACE_MS.none;
    return { graceMs, take: () => Promise.reject(new MovedError('the master does not know the request')) };
  }

  private get mayHaveCondition(): boolean {
    return this.appends.some((append) => append.mayHaveCondition);
  }

  /**
   * Turns an import's `id-conflict` with an erased entry into the receipt of a repeated append, because an
   * import skips what an earlier import has stored, even if it was erased since. Returns null for any other
   * outcome.
   */
  private receiptIfErased(append: PendingAppend, error: unknown): Receipt | BulkReceipt | null {
    if (!this.isImport || !isRefusal(error, 'id-conflict') || error.problem.erased !== true) return null;
    const { seq, first = seq, last = seq } = error.problem;
    const ids = append.openIds;
    const entries = append.content.isBulk ? { first, last, count: ids.length } : { seq };
    return { ...entries, id: ids[0], acks: [], repeated: true } as Receipt | BulkReceipt;
  }

  /**
   * Offers a line of the response to the next append. To save time, `appendEach` counts the receipts of most
   * new entries without parsing them. Returns false if the line must be parsed.
   */
  private acknowledgeUnparsed(line: string): boolean {
    return this.appends[this.answered]?.acknowledgeUnparsed(line) === true;
  }

  private spec(order: OrderHeaders): RequestSpec {
    const { form } = this;
    const { w, expectedSeq } = this.first.content.options;
    const { leftMs } = this.first.call;
    // An infinite or huge `leftMs` means that there is in effect no deadline.
    const hasOneDeadline =
      leftMs > Number.MAX_SAFE_INTEGER / 2 || this.appends.every((append) => this.deadlineOffsetMs(append) === 0);
    // If the deadlines differ, each line gets its own timeout. With a shared timeout, a line could time out
    // before its call's deadline. The appender would then resend that line and all later requests.
    const timed = (append: PendingAppend): string =>
      `{"timeoutMs":${Math.max(0, Math.ceil(leftMs) + this.deadlineOffsetMs(append))},${append.line.slice(1)}`;
    const lines = (): string => this.appends.map(hasOneDeadline ? ({ line }) => line : timed).join('\n');
    const spec: RequestSpec = {
      method: 'POST',
      path: '/messages',
      query: form === 'true' ? { w, expectedSeq } : { atomic: form, w },
      headers: {
        'Content-Type': 'application/x-ndjson',
        ...order,
        ...(this.token !== null && { Authorization: `Bearer ${this.token}` }),
        ...(this.isImport && { 'Rlog-Import': 'true' }),
      },
      isForMaster: true,
      isIdempotent: true,
      body: form === 'true' ? this.first.content.body : lines(),
    };
    return hasOneDeadline ? withTimeout(spec, leftMs) : spec;
  }

  /**
   * Returns how many milliseconds later than the first append this append times out. The result is rounded
   * down to a step, because the master handles consecutive lines together if their timeouts are equal.
   */
  private deadlineOffsetMs({ deadline }: PendingAppend): number {
    const stepMs = ATTEMPT_MS_MIN / 2;
    return Math.floor((deadline - this.first.deadline) / stepMs) * stepMs;
  }
}

function isTransient(line: Outcome): line is RlogError {
  return line instanceof RlogError && isRetriable(line);
}

/** Reads the response to a request of the form `true`, and gives it the shape of one line's answer. */
async function bulkAnswerOf(reply: Reply): Promise<Problem> {
  const epoch = Number(reply.headers.get('Rlog-Position')?.split(':')[1]);
  return { ...(await reply.json<BulkReceipt>()), ...(epoch > 0 && { epoch }), status: reply.status };
}

/**
 * Returns the receipt or the error for one line's answer. The receipt is `parsed` itself, changed in place,
 * because copying it would cost more than parsing it.
 */
function outcomeOf(parsed: unknown, baseUrl: string): Outcome {
  const answer = Object(parsed) as Problem;
  const { status } = answer;
  if (status >= 300) return errorOf(answer, status === 503 ? REFUSED_PAUSE_MS : null);
  if (typeof (answer.seq ?? answer.last) !== 'number')
    return new RlogError(`${baseUrl} is not a node: its answer is not a receipt`, 'unknown');
  const receipt: Record<string, unknown> = answer;
  delete receipt.status;
  receipt.acks ??= [];
  receipt.repeated = status === 200;
  return receipt as unknown as Receipt | BulkReceipt;
}
