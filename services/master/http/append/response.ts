/**
 * Collects the outcomes of the units of an append request, and sends them to the client. A unit is a single
 * entry or an atomic bulk append. Its outcome becomes a receipt if it succeeded, and a problem otherwise.
 *
 * `Units` numbers the units from 0. Its map `lines` has the line numbers of each bulk append, and nothing for
 * a single entry. Its map `problems` has the units that were refused before they reached the core, and so get
 * no outcome.
 *
 * If the whole body is one unit, its receipt or problem is the response. If each line is a unit (the framings
 * `separate` and `lines`), the response is NDJSON, with one line and one `status` for each unit. Units can
 * end in any order, so a line is sent once all earlier units have ended. Units that end together are sent
 * together.
 *
 * While a client reads slowly, only the outcomes wait in memory, and not the messages. An entry is read from
 * the store when its line is built, and a line is built only when the connection has taken the earlier ones.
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
/** `takeJoined` stops at this many units, so that little text waits in memory for a slow client. */
const JOINED_LINES_MAX = 128;

/**
 * A problem, which is recognized by its `kind`, or a receipt that may still have to be read from the store.
 */
type UnitResponse = Problem | Promise<TextResponse<Buffer>>;

/** The common outcome of `count` consecutive units. */
interface Ended {
  readonly count: number;
  readonly outcome: Outcome;
  /**
   * The response to a bulk append. It is built as soon as the unit ends, because it is small and describes
   * the log at that moment. It is undefined for single entries, whose receipts are built when they are sent.
   */
  readonly response?: UnitResponse | undefined;
}

export class AppendResponse implements UnitListener {
  /** The outcomes that have not been sent yet, by the number of their first unit. */
  private readonly ended = new Map<number, Ended>();
  /** Whether each unit is answered by a line of an NDJSON response. */
  private readonly isNdjson: boolean;
  /** The number of the first unit that has not been sent. */
  private nextUnit = 0;
  private failure: Error | null = null;
  /**
   * The master's epoch when the first unit ended. In a later epoch other entries may have the same seqs, so a
   * receipt can no longer be read from the log.
   */
  private epoch: number | null = null;
  private wake: (() => void) | null = null;

  constructor(
    private readonly units: Units,
    private readonly master: MasterPort,
  ) {
    this.isNdjson = units.requestHead.framing === 'separate' || units.requestHead.framing === 'lines';
  }

  onOutcome(unit: number, count: number, outcome: Outcome): void {
    const isBulk = this.units.lines.has(unit);
    this.ended.set(unit, { count, outcome, response: isBulk ? this.responseOf(unit, outcome) : undefined });
    if (this.isNdjson) this.epoch ??= this.master.reader.position().epoch;
    if (unit === this.nextUnit) this.wake?.();
  }

  failed(cause: unknown): void {
    this.failure = cause as Error;
    this.wake?.();
  }

  /**
   * Waits for the first unit, and sets the response. Further lines are streamed after the promise resolves.
   * Rejects if the outcome of the first unit cannot be determined, or if an entry for the first receipts
   * cannot be read.
   */
  send(ctx: Context): Promise<void> {
    return this.isNdjson ? this.sendLines(ctx) : this.sendWhole(ctx);
  }

  private responseOf(unit: number, outcome: Outcome): UnitResponse {
    const { units, master, isNdjson } = this;
    const lines = units.lines.get(unit);
    if (!isSuccess(outcome)) return problemOfOutcome(outcome, committedAt(master), lines);
    // `Rlog-Holds` lists resume tokens that the log must hold for the append to be stored. A client that
    // sends this header gets the timestamp and resume token of the last entry in the receipt of a bulk
    // append.
    const isStamped = units.requestHead.holds !== undefined;
    const writer = units.requestHead.writer?.grant.name;
    return receiptOf(outcome, { count: lines?.length, isStamped, writer, isLine: isNdjson }, master.reader);
  }

  private get hasNext(): boolean {
    return this.ended.has(this.nextUnit) || this.units.problems.has(this.nextUnit);
  }

  /** Resolves when the next unit can be sent, or rejects if the master reports a failure first. */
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
    // `answered` is a diagnostics channel, through which the benchmarks time the steps of an append.
    if (answered.hasSubscribers && outcome.outcome === 'acknowledged')
      answered.publish({ response: ctx.res, seq: outcome.seq } satisfies Answered);
  }

  private async sendLines(ctx: Context): Promise<void> {
    const text = await this.nextLines();
    if (this.nextUnit === this.units.count)
      return respondWithText(ctx, { status: 200, headers: ['Content-Type', NDJSON], text });
    ctx.status = 200;
    // Without `X-Accel-Buffering`, nginx would hold back the first receipts until the last unit has ended.
    ctx.set({ 'Content-Type': NDJSON, 'X-Accel-Buffering': 'no' });
    ctx.body = Readable.from(this.linesAfter(text), { objectMode: false, highWaterMark: CHUNK_BYTES });
  }

  private async *linesAfter(first: Buffer): AsyncGenerator<Buffer> {
    yield first;
    while (this.nextUnit < this.units.count) {
      // If the socket accepted every piece at once, this loop would never yield to the event loop.
      await nextTurn();
      yield await this.nextLines();
    }
  }

  /**
   * Waits for the next unit. Returns its line and those of the units after it that have ended, up to about a
   * chunk.
   */
  private async nextLines(): Promise<Buffer> {
    await this.untilNext();
    const texts: Buffer[] = [];
    for (let bytes = 0; this.hasNext && bytes < CHUNK_BYTES;) {
      const unit = this.nextUnit;
      const problem = this.units.problems.get(unit);
      if (problem !== undefined) this.nextUnit += 1;
      const text = problem
        ? Buffer.from(lineOf({ ...problem, members: { stored: false, ...problem.members } }))
        : await this.linesOf(unit, this.takeJoined());
      texts.push(text);
      bytes += text.length;
    }
    return escapeLineBreaks(Buffer.concat(texts));
  }

  /**
   * Removes the next outcome from `ended`, and returns it. Each entry that an earlier attempt had already
   * stored has an outcome of its own. If such entries are consecutive in the log, their outcomes are joined,
   * so that one read of the store serves all their receipts.
   */
  private takeJoined(): Ended {
    let joined = this.takeNext();
    for (;;) {
      const next = this.ended.get(this.nextUnit);
      if (next === undefined || joined.count >= JOINED_LINES_MAX || !isRepeat(joined) || !isRepeat(next)) return joined;
      const { seq, w, acks } = joined.outcome;
      const later = next.outcome;
      if (later.first !== seq + 1 || later.w !== w || later.acks.join() !== acks.join()) return joined;
      joined = { count: joined.count + next.count, outcome: { ...joined.outcome, seq: later.seq } };
      this.takeNext();
    }
  }

  private takeNext(): Ended {
    const next = this.ended.get(this.nextUnit) as Ended;
    this.ended.delete(this.nextUnit);
    this.nextUnit += next.count;
    return next;
  }

  private async linesOf(unit: number, { count, outcome, response: prebuilt }: Ended): Promise<Buffer> {
    if (outcome.outcome === 'unresolved' && count > 1) return Buffer.from(this.unresolvedLines(unit, count, outcome));
    const response = prebuilt ?? this.responseOf(unit, outcome);
    if ('kind' in response) return Buffer.from(lineOf(response).repeat(count));
    const { text } = await response;
    if (!prebuilt && outcome.outcome === 'acknowledged' && this.master.reader.position().epoch !== this.epoch)
      throw new Error(`entry ${outcome.first} was acknowledged in an earlier epoch, and may have been replaced`);
    return text;
  }

  /**
   * Returns a problem line for each entry whose wait ended before its write concern was met. The outcome has
   * only the id of the last entry. The other ids are the client's, or are generated again from the reign and
   * the seq.
   */
  private unresolvedLines(unit: number, count: number, outcome: OutcomeOf<'unresolved'>): string {
    const reign = parseGeneratedId(outcome.id)?.reign ?? '';
    return Array.from({ length: count }, (_, line) => {
      const seq = outcome.first + line;
      const id = this.units.ids[unit + line] ?? generatedId(reign, seq);
      return lineOf(problemOfOutcome({ ...outcome, seq, id }, committedAt(this.master)));
    }).join('');
  }
}

/** Returns whether the outcome acknowledges single entries that an earlier attempt had already stored. */
function isRepeat(ended: Ended): ended is Ended & { readonly outcome: OutcomeOf<'acknowledged'> } {
  return ended.response === undefined && ended.outcome.outcome === 'acknowledged' && ended.outcome.repeated;
}

function lineOf(problem: Problem): string {
  return `${problemBody(problem)}\n`;
}
