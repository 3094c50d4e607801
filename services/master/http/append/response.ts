/**
 * Sends the outcomes of a request's units. A body that is one unit gets its receipt or problem as the
 * response. Otherwise each unit gets a line of JSON with its `status`, as soon as all units before it have
 * ended; those that end together are sent together.
 *
 * What waits for a slow client are outcomes, not entries: an entry is read when its line is formed,
 * and a line is formed when the connection has taken those before it.
 */
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Context } from 'koa';
import { escapeLineBreaks } from '#http/line-breaks';
import { type Problem, problemBody, sendProblem } from '#http/problem';
import { CHUNK_BYTES } from '#http/reading/limits/chunks';
import { respondWithText, type TextResponse } from '#http/text-response';
import { committedAt, problemOfOutcome } from '#master/appends/answer';
import { isSuccess, receiptOf } from '#master/appends/receipt';
import type { Outcome, OutcomeOf, UnitListener } from '#master/core/append';
import type { MasterPort } from '#master/ports';
import { type Answered, answered } from '#process/steps';
import { generatedId, parseGeneratedId } from '#protocol/entry';
import type { Units } from './units';

const NDJSON = 'application/x-ndjson';
/** Keeps the piece of a response that waits for a slow client small. */
const JOINED_LINES_MAX = 128;

type UnitResponse = Problem | Promise<TextResponse<Buffer>>;

interface Ended {
  readonly count: number;
  readonly outcome: Outcome;
  /** Of a bulk append, formed at once: it is small, and describes the log of that moment. */
  readonly response?: UnitResponse | undefined;
}

export class AppendResponse implements UnitListener {
  /** By the number of the first unit; units that were told together are one item. */
  private readonly ended = new Map<number, Ended>();
  private readonly isLine: boolean;
  /** The first unit that has not been sent. */
  private at = 0;
  private failure: Error | null = null;
  /** Of the master when the first unit ended. In a later one, other entries may have the same seqs. */
  private epoch: number | null = null;
  private wake: (() => void) | null = null;

  constructor(
    private readonly units: Units,
    private readonly master: MasterPort,
  ) {
    this.isLine = units.requestHead.framing === 'separate' || units.requestHead.framing === 'lines';
  }

  onOutcome(at: number, count: number, outcome: Outcome): void {
    this.ended.set(at, {
      count,
      outcome,
      response: this.units.lines.has(at) ? this.responseOf(at, outcome) : undefined,
    });
    if (this.isLine) this.epoch ??= this.master.reader.position().epoch;
    if (at === this.at) this.wake?.();
  }

  failed(cause: unknown): void {
    this.failure = cause as Error;
    this.wake?.();
  }

  /** Rejects when what became of the first unit cannot be told. */
  send(ctx: Context): Promise<void> {
    return this.isLine ? this.sendLines(ctx) : this.sendWhole(ctx);
  }

  private responseOf(at: number, outcome: Outcome): UnitResponse {
    const { units, master, isLine } = this;
    const lines = units.lines.get(at);
    if (!isSuccess(outcome)) return problemOfOutcome(outcome, committedAt(master), lines);
    const isStamped = units.requestHead.holds !== undefined;
    const writer = units.requestHead.writer?.grant.name;
    return receiptOf(outcome, { count: lines?.length, isStamped, writer, isLine }, master.reader);
  }

  private get hasNext(): boolean {
    return this.ended.has(this.at) || this.units.problems.has(this.at);
  }

  private untilNext(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.wake = () => (this.hasNext ? resolve() : reject(this.failure as Error));
      if (this.hasNext || this.failure !== null) this.wake();
    });
  }

  private async sendWhole(ctx: Context): Promise<void> {
    await this.untilNext();
    const { outcome, response = this.responseOf(0, outcome) } = this.ended.get(0) as Ended;
    if ('kind' in response) return sendProblem(ctx, response);
    respondWithText(ctx, await response);
    if (answered.hasSubscribers && outcome.outcome === 'acknowledged')
      answered.publish({ response: ctx.res, seq: outcome.seq } satisfies Answered);
  }

  private async sendLines(ctx: Context): Promise<void> {
    const text = await this.nextLines();
    if (this.at === this.units.count)
      return respondWithText(ctx, { status: 200, headers: ['Content-Type', NDJSON], text });
    ctx.status = 200;
    // nginx would hold the first receipts back until the last line has ended.
    ctx.set({ 'Content-Type': NDJSON, 'X-Accel-Buffering': 'no' });
    ctx.body = Readable.from(this.linesAfter(text), { objectMode: false, highWaterMark: CHUNK_BYTES });
  }

  private async *linesAfter(first: Buffer): AsyncGenerator<Buffer> {
    yield first;
    while (this.at < this.units.count) {
      // A socket that takes every piece at once would not end the turn.
      await nextTurn();
      yield await this.nextLines();
    }
  }

  /** The lines of the next units, at least one, once they have ended. */
  private async nextLines(): Promise<Buffer> {
    await this.untilNext();
    const texts: Buffer[] = [];
    for (let bytes = 0; this.hasNext && bytes < CHUNK_BYTES; ) {
      const problem = this.units.problems.get(this.at);
      if (problem !== undefined) this.at += 1;
      const text = problem
        ? Buffer.from(lineOf({ ...problem, members: { stored: false, ...problem.members } }))
        : await this.linesOf(this.at, this.takeJoined());
      texts.push(text);
      bytes += text.length;
    }
    return escapeLineBreaks(Buffer.concat(texts));
  }

  /** Takes the next units. Repeats end one by one; consecutive entries are joined, to be read once. */
  private takeJoined(): Ended {
    let joined = this.ended.get(this.at) as Ended;
    for (let next: Ended | undefined = joined; ; ) {
      this.ended.delete(this.at);
      this.at += next.count;
      next = this.ended.get(this.at);
      if (next === undefined || joined.count >= JOINED_LINES_MAX || !isRepeat(joined) || !isRepeat(next)) return joined;
      const [{ seq, w, acks }, later] = [joined.outcome, next.outcome];
      if (later.first !== seq + 1 || later.w !== w || later.acks.join() !== acks.join()) return joined;
      joined = { count: joined.count + next.count, outcome: { ...joined.outcome, seq: later.seq } };
    }
  }

  private async linesOf(at: number, { count, outcome, response: formed }: Ended): Promise<Buffer> {
    if (outcome.outcome === 'unresolved' && count > 1) return Buffer.from(this.unresolvedLines(at, count, outcome));
    const response = formed ?? this.responseOf(at, outcome);
    if ('kind' in response) return Buffer.from(lineOf(response).repeat(count));
    const { text } = await response;
    if (!formed && outcome.outcome === 'acknowledged' && this.master.reader.position().epoch !== this.epoch)
      throw new Error(`entry ${outcome.first} was acknowledged in an earlier epoch, and may have been replaced`);
    return text;
  }

  /** The outcome names only the last entry. Each other one has its client's id, or a generated one. */
  private unresolvedLines(at: number, count: number, outcome: OutcomeOf<'unresolved'>): string {
    const reign = parseGeneratedId(outcome.id)?.reign ?? '';
    return Array.from({ length: count }, (_, line) => {
      const seq = outcome.first + line;
      const id = this.units.ids[at + line] ?? generatedId(reign, seq);
      return lineOf(problemOfOutcome({ ...outcome, seq, id }, committedAt(this.master)));
    }).join('');
  }
}

function isRepeat(ended: Ended): ended is Ended & { readonly outcome: OutcomeOf<'acknowledged'> } {
  return ended.response === undefined && ended.outcome.outcome === 'acknowledged' && ended.outcome.repeated;
}

function lineOf(problem: Problem): string {
  return `${problemBody(problem)}\n`;
}
