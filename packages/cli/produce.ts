/**
 * Appends a stream of entries for `rlog append` and `rlog import`, through one fail-stop writer of the
 * client: the log gets a prefix of the input, in order. The first failure stops the input, and is
 * reported once, with its line and with the number of entries that were stored.
 */
import { setImmediate } from 'node:timers/promises';
import type { BulkReceipt, Receipt } from '#client/answers';
import type { AppendOptions, EachReceipt, NewEntry } from '#client/append/pending-append';
import type { Writer } from '#client/append/writer';
import { AbortedError, isRefusal, RefusedError, RlogError } from '#client/errors';
import { isRetriable } from '#client/transport/retries';
import { contentLength, type EntryContent, type EveryField } from '#protocol/entry';
import type { Context } from './command';
import type { Batches } from './input/batches';
import { InputError } from './input/lines';
import { EXIT, exitCodeOf, lineOf, messageOf } from './outcome';
import { entryCount, inOneLine } from './output';
import { Waits } from './waits';

/** Entries without an answer, and their characters: one request in flight and the next one. */
const WINDOW = { entries: 2_000, length: 8 * 2 ** 20 };

export interface InputEntry extends EntryContent {
  readonly line: number;
  readonly id?: string;
  readonly expectedVersion?: number | undefined;
}

/** One entry, or several that are appended atomically. */
export type InputUnit = readonly [InputEntry, ...InputEntry[]];

/** Of one call that appends separate entries. Several share a request. */
const RUN = { entries: 250, length: 2 ** 18 };

type Stored = Receipt | BulkReceipt | EachReceipt;
type Outcome = Stored | Error;

/** A call of the writer that is not accounted for yet. */
interface Sent {
  readonly unit: InputUnit;
  /** The entries are separate appends, not one unit. */
  readonly isRun: boolean;
  readonly length: number;
  /** Null: it has no answer yet. */
  outcome: Outcome | null;
}

interface Job {
  readonly options: Pick<AppendOptions, 'w' | 'timeoutMs'>;
  /** The entries come from an export. */
  readonly importing?: boolean;
  /** Called before each unit is sent. Null: nothing to wait for; a rejection stops the input. */
  readonly check?: (unit: InputUnit) => Promise<void> | null;
  /** Called in input order, with the receipts that have arrived for units of one entry. */
  readonly onStored?: (receipts: readonly Receipt[]) => Promise<void>;
  /** How to continue. @param line the first one that is not stored; null: unknown */
  readonly advice: (line: number | null, error: RlogError, refused?: InputUnit) => string;
}

interface Failure {
  readonly line: number;
  readonly error: RlogError;
  /** Absent if the failure is not the answer to an append. */
  readonly unit?: InputUnit;
}

export interface Produced {
  /** The exit code. A failure has been reported. */
  readonly code: number;
  /** Acknowledged entries, and those among them whose id was already in the log. */
  readonly entries: number;
  readonly repeated: number;
  /** Their highest seq; 0: none. */
  readonly last: number;
}

/** @throws RlogError when it fails before the first entry is read or sent */
export function produce(input: Batches<InputUnit>, context: Context, job: Job): Promise<Produced> {
  return context.host.interruptible((signal) => new Producer(context, job, signal).run(input));
}

class Producer {
  private readonly counts = { entries: 0, repeated: 0, last: 0 };
  private readonly open = { entries: 0, length: 0 };
  private readonly waits: Waits;
  /** In input order. `accountAll` runs while there is one. */
  private readonly sent: Sent[] = [];
  /** Settles once every entry that was sent has been accounted for. */
  private accounted: Promise<void> = Promise.resolve();
  private onRoom: () => void = () => undefined;
  private onAnswer: () => void = () => undefined;
  private readonly stop = new AbortController();
  private lastSentLine = 0;
  private failure: Failure | null = null;
  /** The last line from the failure on that may be in the log; 0: none. */
  private doubtfulLine = 0;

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
    this.interrupt.addEventListener('abort', () => this.stop.abort(new AbortedError('interrupted', false)));
    try {
      await Promise.race([this.send(input), stopped]).finally(() => this.accounted);
      this.stop.signal.throwIfAborted();
    } catch (error) {
      if (!(error instanceof RlogError) || (this.lastSentLine === 0 && !(error instanceof InputError))) throw error;
      this.failure ??= { line: error instanceof InputError ? error.line : this.lastSentLine + 1, error };
    }
    return { ...this.counts, code: this.failure === null ? EXIT.done : this.report(this.failure) };
  }

  private async send(input: Batches<InputUnit>): Promise<void> {
    const { urls, connect, bulkRetryMs } = this.context;
    const writer = connect(urls, bulkRetryMs).writer({ importing: this.job.importing });
    const { check, onStored, options } = this.job;
    const takesRuns = onStored === undefined && options.timeoutMs === undefined;
    let run: InputEntry[] = [];
    let length = 0;
    const sendRun = async (): Promise<void> => {
      const entries = run;
      [run, length] = [[], 0];
      if (entries.length > 0) await this.submit(entries as unknown as InputUnit, true, writer);
    };
    for await (const batch of input) {
      try {
        for (const unit of batch) {
          const checked = check?.(unit) ?? null;
          if (checked !== null) await checked;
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
        // The entries before a bad line are stored, and those of a slow pipe do not wait for more.
        await sendRun();
      }
    }
  }

  /** Resolves when there is room for more. */
  private async submit(unit: InputUnit, isRun: boolean, writer: Writer): Promise<void> {
    const signal = this.interrupt;
    // The long retry budget is for failovers; a wrong address should fail quickly.
    if (this.lastSentLine === 0) await this.context.log.call('GET', '/livez', undefined, { signal });
    if (this.stop.signal.aborted) return;
    const { w } = this.job.options;
    const stored = isRun ? writer.appendEach(unit.map(withoutLine), { w, signal }) : this.append(unit, writer);
    this.track({ unit, isRun, length: lengthOf(unit), outcome: null }, stored);
    while (this.open.entries >= WINDOW.entries || this.open.length >= WINDOW.length)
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

  private track(sent: Sent, append: Promise<Stored>): void {
    const { unit } = sent;
    const settle = (outcome: Outcome): void => {
      sent.outcome = outcome;
      if (sent === this.sent[0]) this.onAnswer();
    };
    append.then(settle, settle);
    this.lastSentLine = lastLineOf(unit);
    this.open.entries += unit.length;
    this.open.length += sent.length;
    if (this.sent.push(sent) > 1) return;
    this.accounted = this.accountAll();
    this.accounted.catch((error: unknown) => this.stop.abort(error));
  }

  /** Takes the answers that arrive together in one go, so that a line costs no timer and no write. */
  private async accountAll(): Promise<void> {
    const { sent } = this;
    while (sent.length > 0) {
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
        this.open.entries -= unit.length;
        this.open.length -= length;
      }
      this.onRoom();
    }
  }

  private async account(answered: readonly Sent[]): Promise<void> {
    const end = this.failure === null ? answered.findIndex(({ outcome }) => !isReceipt(outcome)) : 0;
    const stored = end < 0 ? answered : answered.slice(0, end);
    if (stored.length > 0) await this.count(stored);
    for (const { unit, isRun, outcome } of answered.slice(stored.length)) {
      if (outcome instanceof RlogError) {
        if (this.failure !== null && isRun && isPartlyStored(unit, outcome)) this.doubtfulLine = lastLineOf(unit);
        this.failure ??= isRun ? this.failureIn(unit, outcome) : { line: unit[0].line, error: outcome, unit };
        this.stop.abort(outcome);
      } else if (!isReceipt(outcome)) throw outcome as Error;
      if (this.failure !== null && mayBeStored(outcome, unit, this.failure.error)) this.doubtfulLine = lastLineOf(unit);
    }
  }

  /** The failure of a run's first entry without a receipt. Those before it are counted. */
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
    // A receipt that cannot be printed stops the input; the entries in flight still count.
    if (singles.length > 0) await this.job.onStored?.(singles).catch((error: unknown) => this.stop.abort(error));
    this.context.host.progress(`${entryCount(counts.entries)} stored`);
  }

  /** @returns the exit code */
  private report({ line, error, unit }: Failure): number {
    const { host, output } = this.context;
    const { entries } = this.counts;
    const isLost = error instanceof RefusedError && error.kind === 'predecessor-lost';
    const isExact = !isLost && this.doubtfulLine === 0;
    const named = linesNamedBy(error, unit);
    const advice = this.job.advice(isExact ? line : null, error, unit);
    if (output.isJson) {
      host.complain(
        lineOf(error, true, {
          id: error.id,
          line,
          ...(named.length > 0 && { lines: named }),
          acknowledged: entries,
          unknownUntilLine: this.doubtfulLine || undefined,
          advice,
        }),
      );
    } else {
      const count = entries === 1 ? '1 entry was' : `${entries} entries were`;
      const doubtful = line === this.doubtfulLine ? `line ${line}` : `lines ${line} to ${this.doubtfulLine}`;
      const rest = isExact ? 'and the input stopped there' : `and ${doubtful} may be in the log too`;
      const state = isLost
        ? `${count} acknowledged, but a failover lost the last of them; --w majority prevents that.`
        : `${count} stored, ${rest}.`;
      const blamed = isRefusal(error, 'ids-known') || !isExact ? line : (named[0] ?? line);
      const cause = `${error instanceof InputError ? '' : `line ${blamed}: `}${inOneLine(messageOf(error))}`;
      const unitNote = blamed === line ? '' : ` Nothing of its atomic append, from line ${line}, was added.`;
      host.complain(`rlog: ${cause.replace(/\.$/, '')}; ${state}${unitNote} ${advice}`);
    }
    const code = exitCodeOf(error);
    // Exit code 4 promises that nothing was stored.
    return !isExact || (code === EXIT.unreachable && entries > 0) ? EXIT.unknown : code;
  }
}

/** The input lines that a refusal of an atomic append names. The master counts within the request. */
function linesNamedBy(error: RlogError, unit: InputUnit | undefined): number[] {
  if (!(error instanceof RefusedError) || unit === undefined || unit.length === 1) return [];
  const { line, lines = [line] } = error.problem as { readonly line?: number; readonly lines?: readonly number[] };
  return lines.flatMap((number = 0) => unit[number - 1]?.line ?? []);
}

/** Lists the fields, because a rest pattern takes several times as long. */
export function withoutLine(entry: InputEntry): NewEntry {
  const { id, stream, type, headers, position, message, expectedVersion } = entry;
  return { id, stream, type, headers, position, message, expectedVersion } satisfies EveryField<NewEntry>;
}

function isReceipt(outcome: Outcome | null): outcome is Stored {
  return outcome !== null && 'repeated' in outcome && !(outcome instanceof RlogError);
}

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
 * Whether this run may have stored an entry at or after its first failure. After a definite refusal
 * only an older master, which does not stop there, stores more, and it sends receipts for them.
 */
function mayBeStored(outcome: Outcome, unit: InputUnit, first: RlogError): boolean {
  if (outcome instanceof RlogError) return first.stored !== false && outcome.stored !== false;
  return first.stored !== false || !isReceipt(outcome) || repeatedIn(outcome, unit) < unit.length;
}

/** Whether a failed run has receipts, before its refused entry or after it. */
function isPartlyStored(run: InputUnit, error: RlogError): boolean {
  if ((error.ids?.length ?? run.length) < run.length) return true;
  return error instanceof RefusedError && !isRetriable(error) && error.stored !== false;
}
