/** One `POST /messages` in flight: gathered appends, each in a line, or one bulk append. */
import type { BulkReceipt, Receipt } from '../answers';
import { cutOffError, errorOf, isRefusal, MovedError, type Problem, RlogError } from '../errors';
import type { Attempt } from '../transport/attempt';
import { ATTEMPT_MS_MIN } from '../transport/call';
import { type CopyAnswer, GRACE_MS, refusedCopy } from '../transport/hedge';
import type { Nodes } from '../transport/nodes';
import type { Reply } from '../transport/reply';
import { type RequestSpec, withTimeout } from '../transport/request-spec';
import { isRetriable } from '../transport/retries';
import { type Held, heldOf } from './holds';
import type { Outcome, PendingAppend } from './pending-append';

/** A refused line has no `Retry-After`. */
const REFUSED_PAUSE_MS = 1_000;

/** The parameter `atomic`. Masters of earlier releases refuse a request with `lines` as a whole. */
export type Form = 'true' | 'false' | 'lines';

export type OrderHeaders = Readonly<Record<string, string>>;

/** What a request needs from its appender. */
export interface Producer {
  /** The headers `Rlog-Order` and `Rlog-Holds`. */
  readonly order: OrderHeaders;
  /** Gets the answer to each append, in order. */
  readonly tell: (append: PendingAppend, outcome: Outcome) => void;
  readonly mayCopy: () => boolean;
  /** @param mayAppend no line of this request forbids the copy to store what the original has not */
  readonly orderOfCopy: (mayAppend: boolean) => OrderHeaders;
}

export class AppendRequest {
  /** Of the body, in UTF-16 units. */
  readonly length: number;
  /** Number of appends that have their answer. */
  answered = 0;
  /** Of the master's head, from the answer to a fail-stop request; null: it has none. */
  head: Held | null = null;
  /** A node has forwarded it to the master. */
  isForwarded = false;
  /** The master has refused a later request, because this one had not arrived. */
  wasOvertaken = false;
  /** It has waited behind another request, and is not hedged before this time. */
  excusedUntil = 0;
  /** When the copy was sent whose answer has won; null: none has. */
  replacedAt: number | null = null;
  /** Of the original's answer. */
  private linesRead = 0;

  constructor(
    /** Position among the requests of its client, from 1. */
    readonly number: number,
    readonly appends: readonly [PendingAppend, ...PendingAppend[]],
    readonly form: Form,
    readonly attempt: Attempt,
    /** When the request was sent, by the client's clock (transport/clock.ts). */
    readonly sentAt: number,
    private readonly isImport: boolean = false,
  ) {
    this.length = appends.reduce((sum, { length }) => sum + length + 1, 0);
  }

  get first(): PendingAppend {
    return this.appends[0];
  }

  /** Whether a smaller request could carry the appends that have no answer. */
  get canShrink(): boolean {
    const unanswered = this.appends.length - this.answered;
    return unanswered > 1 || this.first.lineCount > 1 || (this.form === 'lines' && this.first.content.isBulk);
  }

  /** Whether the error may be due to the token of another append: the master checks all for each line. */
  isRefusedForOthers({ content }: PendingAppend, error: RlogError): boolean {
    if (!isRefusal(error, 'other-history') && !isRefusal(error, 'predecessor-lost')) return false;
    return this.appends.some(({ content: { holds } }) => holds !== undefined && holds.text !== content.holds?.text);
  }

  /** @returns the failure of the request, which applies to the unanswered appends; null: there are none */
  async send(nodes: Nodes, producer: Producer): Promise<RlogError | null> {
    const { order, tell, mayCopy } = producer;
    for (const append of this.appends) append.sent(this.attempt);
    try {
      const baseUrl = await nodes.hedged(this.spec(order), this.attempt, {
        mayCopy,
        send: async (spec, original) => {
          const reply = await nodes.send(spec, original);
          const take = this.takerOf(reply, nodes, tell);
          const takeLine = (line: string): boolean => {
            if (original.signal.aborted) return false;
            this.linesRead += 1;
            return this.skims(line) || take(outcomeOf(reply.parse(line), reply.baseUrl));
          };
          if (this.form === 'true') take(outcomeOf(await bulkAnswerOf(reply), reply.baseUrl));
          else await reply.eachLine(takeLine);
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

  /** The function takes the outcome of the next line, and returns whether it was wanted. */
  private takerOf(
    { baseUrl, headers }: Reply,
    { lastWrite }: Nodes,
    tell: Producer['tell'],
  ): (line: Outcome) => boolean {
    this.head = heldOf(headers.get('Rlog-Token') ?? '') ?? this.head;
    this.isForwarded = headers.has('Rlog-Master');
    return (line) => {
      const append = this.appends[this.answered];
      if (append === undefined || this.attempt.signal.aborted) return false;
      if (!(line instanceof RlogError)) lastWrite.record(baseUrl, line);
      const outcome = append.take(this.receiptIfErased(append, line) ?? line);
      if (outcome === 'more') return true;
      this.answered += 1;
      if (outcome === 'unfinished') append.call.advanced();
      else tell(append, outcome);
      return true;
    };
  }

  /** Only new entries win at once: a repeated one may be the original's, whose receipt is then on its way. */
  private async copy(spec: RequestSpec, copy: Attempt, nodes: Nodes, producer: Producer): Promise<CopyAnswer<string>> {
    // Only the end of the original's answer is missing.
    if (this.answered === this.appends.length) return { graceMs: GRACE_MS.none, take: () => spec.baseUrl ?? '' };
    const sentAt = nodes.clock.now();
    // A line whose condition has failed could meet it now, and be stored behind the lines that follow it.
    const hasSeveral = this.appends.length > 1 || this.first.lineCount > 1;
    const mayAppend = this.linesRead === 0 && !(hasSeveral && this.mayHaveCondition);
    for (const { call } of this.appends) call.hedged();
    const reply = await nodes.send({ ...spec, headers: { ...spec.headers, ...producer.orderOfCopy(mayAppend) } }, copy);
    const lines: Outcome[] = [];
    if (this.form === 'true') lines.push(outcomeOf(await bulkAnswerOf(reply), reply.baseUrl));
    else await reply.eachLine((line) => lines.push(outcomeOf(reply.parse(line), reply.baseUrl)) > 0);
    const open = lines.slice(this.linesRead);
    const [first = cutOffError(reply.baseUrl, new Error('the answer lacks lines'))] = open;
    if (isTransient(first)) throw first;
    const isNew = open.every((line) => !(line instanceof RlogError || line.repeated));
    const doubtMs = open.some(isTransient) ? GRACE_MS.long : GRACE_MS.short;
    return {
      graceMs: isNew ? GRACE_MS.none : doubtMs,
      take: () => {
        const take = this.takerOf(reply, nodes, producer.tell);
        this.replacedAt = sentAt;
        for (const line of lines.slice(this.linesRead)) if (isTransient(line) || !take(line)) break;
        if (this.answered === this.appends.length) return reply.baseUrl;
        return Promise.reject(new MovedError('the master has only a part of the request'));
      },
    };
  }

  /**
   * After `out-of-order`, the master lacks the entry and no copy can store it, so the calls are sent anew.
   * But it also lacks one whose condition it has refused.
   */
  private failedCopy(error: unknown): CopyAnswer<never> | null {
    if (!isRefusal(error, 'out-of-order')) return refusedCopy(error);
    const graceMs = this.mayHaveCondition ? GRACE_MS.long : GRACE_MS.none;
    return { graceMs, take: () => Promise.reject(new MovedError('the master does not know the request')) };
  }

  private get mayHaveCondition(): boolean {
    return this.appends.some((append) => append.mayHaveCondition);
  }

  /** An import skips what an earlier one has stored, also if it was erased since. */
  private receiptIfErased(append: PendingAppend, error: unknown): Receipt | BulkReceipt | null {
    if (!this.isImport || !isRefusal(error, 'id-conflict') || error.problem.erased !== true) return null;
    const { seq, first = seq, last = seq } = error.problem;
    const ids = append.openIds;
    const entries = append.content.isBulk ? { first, last, count: ids.length } : { seq };
    return { ...entries, id: ids[0], acks: [], repeated: true } as Receipt | BulkReceipt;
  }

  private skims(line: string): boolean {
    return this.appends[this.answered]?.skims(line) === true;
  }

  private spec(order: OrderHeaders): RequestSpec {
    const { form } = this;
    const { w, expectedSeq } = this.first.content.options;
    const { leftMs } = this.first.call;
    const hasOneDeadline =
      leftMs > Number.MAX_SAFE_INTEGER / 2 || this.appends.every((append) => this.lagOf(append) === 0);
    // A line that timed out before its deadline would be resent, and all later requests with it.
    const timed = (append: PendingAppend): string =>
      `{"timeoutMs":${Math.max(0, Math.ceil(leftMs) + this.lagOf(append))},${append.line.slice(1)}`;
    const lines = (): string => this.appends.map(hasOneDeadline ? ({ line }) => line : timed).join('\n');
    const spec: RequestSpec = {
      method: 'POST',
      path: '/messages',
      query: form === 'true' ? { w, expectedSeq } : { atomic: form, w },
      headers: {
        'Content-Type': 'application/x-ndjson',
        ...order,
        ...(this.isImport && { 'Rlog-Import': 'true' }),
      },
      isForMaster: true,
      isIdempotent: true,
      body: form === 'true' ? this.first.content.body : lines(),
    };
    return hasOneDeadline ? withTimeout(spec, leftMs) : spec;
  }

  /**
   * How much later than the first append this one times out. Rounded down, because the
   * master decides consecutive lines with one timeout together.
   */
  private lagOf({ deadline }: PendingAppend): number {
    const stepMs = ATTEMPT_MS_MIN / 2;
    return Math.floor((deadline - this.first.deadline) / stepMs) * stepMs;
  }
}

function isTransient(line: Outcome): line is RlogError {
  return line instanceof RlogError && isRetriable(line);
}

/** In the form of a line's answer. */
async function bulkAnswerOf(reply: Reply): Promise<Problem> {
  const epoch = Number(reply.headers.get('Rlog-Position')?.split(':')[1]);
  return { ...(await reply.json<BulkReceipt>()), ...(epoch > 0 && { epoch }), status: reply.status };
}

/** Turns `parsed` itself into the receipt: a copy would cost more than its parsing. */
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
