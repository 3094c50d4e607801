/**
 * Appends the input of `rlog append < FILE` and `rlog import` to the log, with many entries in flight.
 *
 * All entries go through one fail-stop writer of the client, so the log gets a prefix of the input, in order.
 * The first failure stops the input, and is reported once, with its line and the number of entries that were
 * stored.
 *
 * An error's `stored` says whether the failed append is in the log: true, false or 'unknown'. Unless it is
 * false for the first failure, some lines are *in doubt*, and the report says that they may be in the log.
 *
 * In this file, a *run* is a series of separate entries that are passed to the writer in one call
 * (`appendEach`), which saves CPU time. A *unit* is one entry, or several entries that are appended
 * atomically.
 */
import { setImmediate } from 'node:timers/promises';
import type { BulkReceipt, Receipt } from '#client/answers';
import type { AppendOptions, EachReceipt, NewEntry } from '#client/append/pending-append';
import type { Writer } from '#client/append/writer';
import { AbortedError, isRefusal, RefusedError, RlogError } from '#client/errors';
import { contentLength, type EntryContent, type EveryField } from '#protocol/entry';
import { Waits } from '../cluster/waits';
import type { Context } from '../command-line/command';
import { interrupted } from '../io/interrupt';
import { EXIT, exitCodeOf, lineOf, messageOf } from '../io/outcome';
import { entryCount, inOneLine } from '../io/output';
import type { Batches } from './batches';
import { AmbiguousInput, InputError } from './input-error';

/**
 * The limits on the entries that await an answer, and on their length in characters. The input pauses at
 * either limit. They leave room for one request in flight and for the next request.
 */
const WINDOW = { entries: 2_000, length: 8 * 2 ** 20 };

export interface InputEntry extends EntryContent {
  /** The number of the input line on which the entry begins. */
  readonly line: number;
  readonly id?: string;
  readonly expectedVersion?: number | undefined;
}

/** One entry, or several that are appended atomically. */
export type InputUnit = readonly [InputEntry, ...InputEntry[]];

/**
 * The number of entries, and their length in characters, at which a run is sent. Several runs can share a
 * request.
 */
const RUN = { entries: 250, length: 2 ** 18 };

type Stored = Receipt | BulkReceipt | EachReceipt;
type Outcome = Stored | Error;

/** A call of the writer whose outcome has not been processed yet. */
interface Sent {
  readonly unit: InputUnit;
  /** If true, `unit` holds the entries of a run, which are not appended atomically. */
  readonly isRun: boolean;
  readonly length: number;
  /** The receipt or the error, or null while the call is pending. */
  outcome: Outcome | null;
}

export interface Job {
  readonly options: Pick<AppendOptions, 'w' | 'timeoutMs'>;
  /** Whether the entries are imported. See `WriterOptions.importing`. */
  readonly importing?: boolean;
  /** Receives the receipts of single entries, in input order. */
  readonly onStored?: (receipts: readonly Receipt[]) => Promise<void>;
  /**
   * Returns the advice on how to continue after a failure.
   * @param line the first line that is not stored, or null if that is unknown
   * @param refused the unit whose append failed, if the failure came from an append
   */
  readonly advice: (line: number | null, error: RlogError, refused?: InputUnit) => string;
}

interface Failure {
  readonly line: number;
  readonly error: RlogError;
  /** The unit whose append failed. It is absent if the failure is not the answer to an append. */
  readonly unit?: InputUnit;
}

export interface Produced {
  /** The exit code. If it is not 0, the failure has already been reported to the user. */
  readonly code: number;
  /** The number of acknowledged entries. */
  readonly entries: number;
  /** The number of acknowledged entries whose id was already in the log. */
  readonly repeated: number;
  /** The highest seq among the receipts, or 0 if there are none. */
  readonly last: number;
}

/**
 * Appends the input, reports any failure on standard error, and resolves with the counts and the exit code.
 * @throws RlogError if the failure occurs before anything is sent, and is not an `InputError`
 */
export function produce(input: Batches<InputUnit>, context: Context, job: Job): Promise<Produced> {
  return context.host.interruptible((signal) => new Producer(context, job, signal).run(input));
}

class Producer {
  private readonly counts = { entries: 0, repeated: 0, last: 0 };
  /** The number and the length of the entries in `sent`, which `WINDOW` limits. */
  private readonly inFlight = { entries: 0, length: 0 };
  private readonly waits: Waits;
  /**
   * The unprocessed calls of the writer, in input order. `accountAll` runs for as long as this list is not
   * empty.
   */
  private readonly sent: Sent[] = [];
  /** Settles once every entry that was sent has been accounted for. */
  private accounted: Promise<void> = Promise.resolve();
  /** Wakes `submit` when it waits for room in the window. */
  private onRoom: () => void = () => undefined;
  /** Wakes `accountAll` when it waits for the outcome of the oldest call. */
  private onAnswer: () => void = () => undefined;
  private readonly stop = new AbortController();
  /** The line of the last entry that was passed to the writer, or 0 if nothing has been sent. */
  private lastSentLine = 0;
  private failure: Failure | null = null;
  /**
   * The end of the range of lines that may or may not be in the log, which begins at the line of `failure`.
   * It is 0 if no line is in doubt.
   */
  private lastDoubtfulLine = 0;

  constructor(
    private readonly context: Context,
    private readonly job: Job,
    private readonly interrupt: AbortSignal,
  ) {
    this.waits = new Waits(context);
  }

  async run(input: Batches<InputUnit>): Promise<Produced> {
    // A failure or an interrupt must not wait for the next line of an idle pipe.
    const stopped = new Promise<never>((_, reject) => {
      this.stop.signal.addEventListener('abort', () => reject(this.stop.signal.reason as Error));
    });
    this.interrupt.addEventListener('abort', () =>
      this.stop.abort(this.lastSentLine === 0 ? interrupted(false) : new AbortedError('interrupted', false)),
    );
    try {
      await Promise.race([this.send(input), stopped]).finally(() => this.accounted);
      this.stop.signal.throwIfAborted();
    } catch (error) {
      if (!(error instanceof RlogError)) throw error;
      const hasLineToReport = this.lastSentLine !== 0 || error instanceof InputError;
      if (!hasLineToReport) throw error;
      this.failure ??= { line: error instanceof InputError ? error.line : this.lastSentLine + 1, error };
    }
    return { ...this.counts, code: this.failure === null ? EXIT.done : this.report(this.failure) };
  }

  private async send(input: Batches<InputUnit>): Promise<void> {
    const { urls, connect, bulkRetryMs } = this.context;
    const writer = connect(urls, bulkRetryMs).writer({ importing: this.job.importing });
    const { onStored, options } = this.job;
    // `appendEach` returns only one receipt for the whole run, and takes no timeout.
    const takesRuns = onStored === undefined && options.timeoutMs === undefined;
    let run: InputEntry[] = [];
    let length = 0;
    const sendRun = async (): Promise<void> => {
      const entries = run;
      run = [];
      length = 0;
      if (entries.length > 0) await this.submit(entries as unknown as InputUnit, true, writer);
    };
    for await (const batch of input) {
      try {
        for (const unit of batch) {
          if (this.stop.signal.aborted) return;
          if (takesRuns && unit.length === 1) {
            length += contentLength(unit[0]);
            if (run.push(unit[0]) === RUN.entries || length >= RUN.length) await sendRun();
          } else {
            if (run.length > 0) await sendRun();
            await this.submit(unit, false, writer);
          }
        }
      } finally {
        // A partial run is sent at the end of each batch, and also when a bad line throws. The entries before
        // a bad line are thus stored, and the entries from a slow pipe do not wait for more input.
        await sendRun();
      }
    }
  }

  /** Passes a unit or a run to the writer, and resolves when the window has room for more. */
  private async submit(unit: InputUnit, isRun: boolean, writer: Writer): Promise<void> {
    const signal = this.interrupt;
    // The writer's long retry time is meant for failovers. A wrong address should fail quickly, so the first
    // contact is made by the client with the short retry time.
    if (this.lastSentLine === 0) await this.context.log.call('GET', '/livez', undefined, { signal });
    if (this.stop.signal.aborted) return;
    const { w } = this.job.options;
    const stored = isRun ? writer.appendEach(unit.map(withoutLine), { w, signal }) : this.append(unit, writer);
    this.track({ unit, isRun, length: lengthOf(unit), outcome: null }, stored);
    while (this.inFlight.entries >= WINDOW.entries || this.inFlight.length >= WINDOW.length)
      await new Promise<void>((resolve) => {
        this.onRoom = resolve;
      });
  }

  private append(unit: InputUnit, writer: Writer): Promise<Receipt | BulkReceipt> {
    const { w, timeoutMs } = this.job.options;
    const signal = this.interrupt;
    if (unit.length > 1) return writer.appendMany(unit.map(withoutLine), { w, timeoutMs, signal });
    const { id, stream, type, headers, position, message, expectedVersion } = unit[0];
    const options = { w, timeoutMs, signal, id, stream, type, headers, position, expectedVersion };
    return writer.append(message, options satisfies EveryField<Omit<AppendOptions, 'expectedSeq'>>);
  }

  /** Adds a call to `sent`, and starts `accountAll` unless it is running. */
  private track(sent: Sent, append: Promise<Stored>): void {
    const { unit } = sent;
    const settle = (outcome: Outcome): void => {
      sent.outcome = outcome;
      if (sent === this.sent[0]) this.onAnswer();
    };
    append.then(settle, settle);
    this.lastSentLine = lastLineOf(unit);
    this.inFlight.entries += unit.length;
    this.inFlight.length += sent.length;
    if (this.sent.push(sent) > 1) return;
    this.accounted = this.accountAll();
    this.accounted.catch((error: unknown) => this.stop.abort(error));
  }

  /**
   * Processes the outcomes in input order until `sent` is empty. Outcomes that arrive together are processed
   * together. Otherwise every line would need its own timer in `waits`, and its own write to standard output.
   */
  private async accountAll(): Promise<void> {
    const { sent } = this;
    while (sent.length > 0) {
      // If the wait takes long, `explained` tells the user which nodes lack the entry.
      if (sent[0]?.outcome === null)
        await this.waits.explained(
          new Promise<void>((resolve) => {
            this.onAnswer = resolve;
          }),
        );
      await setImmediate();
      const end = sent.findIndex(({ outcome }) => outcome === null);
      const answered = sent.slice(0, end < 0 ? sent.length : end);
      await this.account(answered);
      sent.splice(0, answered.length);
      for (const { unit, length } of answered) {
        this.inFlight.entries -= unit.length;
        this.inFlight.length -= length;
      }
      this.onRoom();
    }
  }

  /**
   * Counts the receipts up to the first failure. From that failure on, the outcomes only decide which lines
   * are in doubt.
   */
  private async account(answered: readonly Sent[]): Promise<void> {
    const hasFailedBefore = this.failure !== null;
    const failedAt = hasFailedBefore ? 0 : answered.findIndex(({ outcome }) => !isReceipt(outcome));
    const stored = failedAt < 0 ? answered : answered.slice(0, failedAt);
    if (stored.length > 0) await this.count(stored);
    for (const { unit, isRun, outcome } of answered.slice(stored.length)) {
      if (outcome instanceof RlogError) {
        this.failure ??= isRun ? this.failureIn(unit, outcome) : { line: unit[0].line, error: outcome, unit };
        this.stop.abort(outcome);
      } else if (!isReceipt(outcome)) throw outcome as Error;
      if (this.failure !== null && mayBeStored(outcome, unit, this.failure.error))
        this.lastDoubtfulLine = lastLineOf(unit);
    }
  }

  /**
   * Returns the failure of the first entry of a run that was not acknowledged, and counts the entries before
   * it as stored. The error's `ids` are those of the unacknowledged entries.
   */
  private failureIn(run: InputUnit, error: RlogError): Failure {
    const acknowledged = run.length - (error.ids?.length ?? run.length);
    const entry = run[acknowledged] as InputEntry;
    this.counts.entries += acknowledged;
    return { line: entry.line, error: error.withStored(error.stored, error.ids?.slice(0, 1)), unit: [entry] };
  }

  private async count(stored: readonly Sent[]): Promise<void> {
    const { counts } = this;
    const singles: Receipt[] = [];
    for (const { unit, outcome } of stored) {
      const receipt = outcome as Stored;
      counts.entries += unit.length;
      counts.repeated += repeatedIn(receipt, unit);
      counts.last = Math.max(counts.last, 'last' in receipt ? receipt.last : receipt.seq);
      if ('seq' in receipt) singles.push(receipt);
    }
    // If the receipts cannot be printed, the input stops. The entries in flight are still counted.
    if (singles.length > 0) await this.job.onStored?.(singles).catch((error: unknown) => this.stop.abort(error));
    this.context.host.progress(`${entryCount(counts.entries)} stored`);
  }

  /**
   * Writes the failure, the state of the input and the advice to standard error, and returns the exit code.
   */
  private report({ line, error, unit }: Failure): number {
    const { host, output } = this.context;
    const { entries } = this.counts;
    // `predecessor-lost` means that the log lacks an earlier entry of this writer, as after a failover. The
    // counted entries are then not all in the log, so the line from which to continue is unknown.
    const isLostInFailover = error instanceof RefusedError && error.kind === 'predecessor-lost';
    const isPrefixKnown = !isLostInFailover && this.lastDoubtfulLine === 0;
    const namedLines = linesNamedBy(error, unit);
    const advice = this.job.advice(isPrefixKnown ? line : null, error, unit);
    if (output.isJson) {
      host.printToStderr(
        lineOf(error, true, {
          id: error.id,
          line,
          ...(namedLines.length > 0 && { lines: namedLines }),
          acknowledged: entries,
          unknownUntilLine: this.lastDoubtfulLine || undefined,
          advice,
        }),
      );
    } else {
      const count = entries === 1 ? '1 entry was' : `${entries} entries were`;
      const doubtful = line === this.lastDoubtfulLine ? `line ${line}` : `lines ${line} to ${this.lastDoubtfulLine}`;
      const rest = isPrefixKnown ? 'and the input stopped there' : `and ${doubtful} may be in the log too`;
      const progress = isLostInFailover
        ? `${count} acknowledged, but a failover lost the last of them; --w majority prevents that.`
        : `${count} stored, ${rest}.`;
      // The entries that were counted before an ambiguity are repeats, which may be those of another file.
      const state = error instanceof AmbiguousInput ? 'nothing new was stored.' : progress;
      // The message normally names the line that the master blames. With `ids-known` the master lists the
      // lines that the log already has, so the message names the first line of the atomic append instead.
      const blamedLine = isRefusal(error, 'ids-known') || !isPrefixKnown ? line : (namedLines[0] ?? line);
      const cause = `${error instanceof InputError ? '' : `line ${blamedLine}: `}${inOneLine(messageOf(error))}`;
      const unitNote = blamedLine === line ? '' : ` Nothing of its atomic append, from line ${line}, was added.`;
      host.printToStderr(`rlog: ${cause.replace(/\.$/, '')}; ${state}${unitNote} ${advice}`);
    }
    const code = exitCodeOf(error);
    // `EXIT.unreachable` promises that nothing was stored.
    const isPartlyLoaded = code === EXIT.unreachable && entries > 0;
    return !isPrefixKnown || isPartlyLoaded ? EXIT.unknown : code;
  }
}

/**
 * Returns the input lines that the master blames when it refuses an atomic append. The master's line numbers
 * count within the request, so they are translated.
 */
function linesNamedBy(error: RlogError, unit: InputUnit | undefined): number[] {
  if (!(error instanceof RefusedError) || unit === undefined || unit.length === 1) return [];
  const { line, lines = [line] } = error.problem as { readonly line?: number; readonly lines?: readonly number[] };
  return lines.flatMap((number = 0) => unit[number - 1]?.line ?? []);
}

/**
 * Returns the entry without its line number. The fields are listed because a rest pattern takes several times
 * as long.
 */
export function withoutLine(entry: InputEntry): NewEntry {
  const { id, stream, type, headers, position, message, expectedVersion } = entry;
  return { id, stream, type, headers, position, message, expectedVersion } satisfies EveryField<NewEntry>;
}

function isReceipt(outcome: Outcome | null): outcome is Stored {
  return outcome !== null && 'repeated' in outcome && !(outcome instanceof RlogError);
}

/**
 * Returns how many of the call's entries were already in the log. A receipt has either a count or a flag for
 * all its entries.
 */
function repeatedIn({ repeated }: Stored, { length }: InputUnit): number {
  return typeof repeated === 'number' ? repeated : Number(repeated) * length;
}

function lastLineOf(unit: InputUnit): number {
  return (unit.at(-1) ?? unit[0]).line;
}

function lengthOf(unit: InputUnit): number {
  return unit.reduce((sum, entry) => sum + contentLength(entry), 0);
}

/**
 * Returns whether a call may have stored an entry at or after the command's first failure. The master stores
 * nothing after a definite refusal, so that is possible only if the first failure is in doubt.
 */
function mayBeStored(outcome: Outcome, unit: InputUnit, firstFailure: RlogError): boolean {
  if (firstFailure.stored === false) return false;
  if (!(outcome instanceof RlogError) || outcome.stored !== false) return true;
  // The `ids` of a refused run omit the entries that were acknowledged before the refusal.
  return (outcome.ids?.length ?? unit.length) < unit.length;
}
