/** One `POST /messages` in flight: gathered appends, each in a line, or one bulk append. */
import type { BulkReceipt, Receipt } from '../answers';
import { cutOffError, errorOf, isRefusal, type Problem, RlogError } from '../errors';
import { type Ask, withTimeout } from '../transport/ask';
import { Attempt } from '../transport/attempt';
import { ATTEMPT_MS_MIN } from '../transport/call';
import type { Nodes } from '../transport/nodes';
import type { Reply } from '../transport/reply';
import { type Held, heldOf } from './holds';
import type { Outcome, PendingAppend } from './pending-append';

/** A refused line has no `Retry-After`. */
const REFUSED_PAUSE_MS = 1_000;

/** The parameter `atomic`. Masters of earlier releases refuse a request with `lines` as a whole. */
export type Form = 'true' | 'false' | 'lines';

export type OrderHeaders = Readonly<Record<string, string>>;

export class AppendRequest {
  readonly sentAt: number = performance.now();
  /** Of the body, in UTF-16 units. */
  readonly length: number;
  readonly hangUp: Attempt = new Attempt();
  /** Number of appends that have their answer. */
  answered = 0;
  /** Of the master's head, from the answer to a fail-stop request; null: it has none. */
  head: Held | null = null;

  constructor(
    /** Position among the requests of its client, from 1. */
    readonly number: number,
    readonly appends: readonly [PendingAppend, ...PendingAppend[]],
    readonly form: Form,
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

  /**
   * Calls `tell` with the answer to each append, in order.
   * @param order the headers `Rlog-Order` and `Rlog-Holds`
   * @returns the failure of the request, which applies to the unanswered appends; null: there are none
   */
  async send(
    nodes: Nodes,
    order: OrderHeaders,
    tell: (append: PendingAppend, outcome: Outcome) => void,
  ): Promise<RlogError | null> {
    for (const append of this.appends) append.sent();
    try {
      const reply = await nodes.exchange(this.ask(order), this.hangUp);
      this.head = heldOf(reply.headers.get('Rlog-Token') ?? '');
      const take = (answer: unknown): boolean => {
        const append = this.appends[this.answered];
        if (append === undefined || this.hangUp.signal.aborted) return false;
        const answered = outcomeOf(Object(answer) as Problem, reply.base);
        if (!(answered instanceof RlogError)) nodes.lastWrite.record(reply.base, answered);
        const outcome = append.take(this.receiptIfErased(append, answered) ?? answered);
        if (outcome === 'more') return true;
        this.answered += 1;
        if (outcome === 'unfinished') append.call.advanced();
        else tell(append, outcome);
        return true;
      };
      if (this.form === 'true') take(await bulkAnswerOf(reply));
      else await reply.eachLine((line) => this.skims(line) || take(reply.parse(line)));
      return this.answered < this.appends.length ? cutOffError(reply.base, new Error('the answer lacks lines')) : null;
    } catch (error) {
      this.hangUp.abort();
      const receipt = this.form === 'true' ? this.receiptIfErased(this.first, error) : null;
      if (receipt === null) return error instanceof RlogError ? error : cutOffError('the node', error);
      tell(this.first, receipt);
      return null;
    }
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

  private ask(order: OrderHeaders): Ask {
    const { form } = this;
    const { w, expectedSeq } = this.first.content.options;
    const { leftMs } = this.first.call;
    const hasOneDeadline =
      leftMs > Number.MAX_SAFE_INTEGER / 2 || this.appends.every((append) => this.lagOf(append) === 0);
    // A line that timed out before its deadline would be resent, and all later requests with it.
    const timed = (append: PendingAppend): string =>
      `{"timeoutMs":${Math.max(0, Math.ceil(leftMs) + this.lagOf(append))},${append.line.slice(1)}`;
    const lines = (): string => this.appends.map(hasOneDeadline ? ({ line }) => line : timed).join('\n');
    const ask: Ask = {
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
    return hasOneDeadline ? withTimeout(ask, leftMs) : ask;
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

/** In the form of a line's answer. */
async function bulkAnswerOf(reply: Reply): Promise<Problem> {
  const epoch = Number(reply.headers.get('Rlog-Position')?.split(':')[1]);
  return { ...(await reply.json<BulkReceipt>()), ...(epoch > 0 && { epoch }), status: reply.status };
}

/** Turns `answer` itself into the receipt: a copy would cost more than its parsing. */
function outcomeOf(answer: Problem, base: string): Outcome {
  const { status } = answer;
  if (status >= 300) return errorOf(answer, status === 503 ? REFUSED_PAUSE_MS : null);
  if (typeof (answer.seq ?? answer.last) !== 'number')
    return new RlogError(`${base} is not a node: its answer is not a receipt`, 'unknown');
  const receipt: Record<string, unknown> = answer;
  delete receipt.status;
  receipt.acks ??= [];
  receipt.repeated = status === 200;
  return receipt as unknown as Receipt | BulkReceipt;
}
