/**
 * Appends a stream of entries for `rlog append` and `rlog import`, through one fail-stop writer of the
 * client: the log gets a prefix of the input, in order. The first failure stops the input, and is
 * reported once, with its line and with the number of entries that were stored.
 */
import type { BulkReceipt, Receipt } from '#client/answers';
import { AbortedError, RefusedError, RlogError } from '#client/errors';
import type { AppendOptions } from '#client/pending-append';
import { contentLength, type EntryContent } from '#protocol/entry';
import type { Context } from './command';
import { InputError } from './input/lines';
import { EXIT, exitCodeOf, lineOf, messageOf } from './outcome';
import { inOneLine } from './output';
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

type Outcome = Receipt | BulkReceipt | Error;

interface Job {
  readonly options: Pick<AppendOptions, 'w' | 'timeoutMs'>;
  /** The entries come from an export. */
  readonly importing?: boolean;
  /** Called in input order, for units of one entry. */
  readonly onStored?: (receipt: Receipt) => Promise<void>;
  /** How to continue. @param line the first one that is not stored; null: unknown */
  readonly advice: (line: number | null, error: RlogError, refused?: InputUnit) => string;
}

interface Failure {
  readonly line: number;
  readonly error: RlogError;
  /** Absent if the failure is not the answer to an append. */
  readonly unit?: InputUnit;
}

interface Produced {
  /** The exit code. A failure has been reported. */
  readonly code: number;
  /** Acknowledged entries, and those among them whose id was already in the log. */
  readonly entries: number;
  readonly repeated: number;
  /** Their highest seq; 0: none. */
  readonly last: number;
}

/** @throws RlogError when it fails before the first entry is read or sent */
export function produce(input: AsyncIterable<InputUnit>, context: Context, job: Job): Promise<Produced> {
  return context.host.interruptible((signal) => new Producer(context, job, signal).run(input));
}

class Producer {
  private readonly counts = { entries: 0, repeated: 0, last: 0 };
  private readonly open = { entries: 0, length: 0 };
  private readonly waits: Waits;
  /** Settles once every entry that was sent has been accounted for. */
  private accounted: Promise<void> = Promise.resolve();
  private onRoom: () => void = () => undefined;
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

  async run(input: AsyncIterable<InputUnit>): Promise<Produced> {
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

  private async send(input: AsyncIterable<InputUnit>): Promise<void> {
    const { log, urls, connect, bulkRetryMs } = this.context;
    const options = { ...this.job.options, signal: this.interrupt };
    const writer = connect(urls, bulkRetryMs).writer({ importing: this.job.importing });
    for await (const unit of input) {
      // The long retry budget is for failovers; a wrong address should fail quickly.
      if (this.lastSentLine === 0) await log.call('GET', '/livez', undefined, { signal: this.interrupt });
      if (this.stop.signal.aborted) return;
      const { line: _, message, ...fields } = unit[0];
      const append =
        unit.length === 1
          ? writer.append(message, { ...options, ...fields })
          : writer.appendMany(
              unit.map(({ line: _, ...entry }) => entry),
              options,
            );
      const outcome: Promise<Outcome> = append.catch((error: unknown) => error as Error);
      this.lastSentLine = lastLineOf(unit);
      this.open.entries += unit.length;
      this.open.length += lengthOf(unit);
      this.accounted = this.accounted.then(async () => this.account(unit, await this.waits.explained(outcome)));
      this.accounted.catch((error: unknown) => this.stop.abort(error));
      while (this.open.entries >= WINDOW.entries || this.open.length >= WINDOW.length)
        await new Promise<void>((resolve) => {
          this.onRoom = resolve;
        });
    }
  }

  private async account(unit: InputUnit, outcome: Outcome): Promise<void> {
    if (outcome instanceof RlogError) {
      this.failure ??= { line: unit[0].line, error: outcome, unit };
      this.stop.abort(outcome);
    } else if (!('acks' in outcome)) throw outcome;
    else if (this.failure === null) await this.count(outcome, unit.length);
    if (this.failure !== null && mayBeStored(outcome, this.failure.error)) this.doubtfulLine = lastLineOf(unit);
    this.open.entries -= unit.length;
    this.open.length -= lengthOf(unit);
    this.onRoom();
  }

  private async count(receipt: Receipt | BulkReceipt, entries: number): Promise<void> {
    const { counts } = this;
    counts.entries += entries;
    if (receipt.repeated === true) counts.repeated += entries;
    counts.last = Math.max(counts.last, 'last' in receipt ? receipt.last : receipt.seq);
    // A receipt that cannot be printed stops the input; the entries in flight still count.
    if ('seq' in receipt) await this.job.onStored?.(receipt).catch((error: unknown) => this.stop.abort(error));
    this.context.host.progress(`${counts.entries} entries stored`);
  }

  /** @returns the exit code */
  private report({ line, error, unit }: Failure): number {
    const { host, output } = this.context;
    const { entries } = this.counts;
    const isLost = error instanceof RefusedError && error.kind === 'predecessor-lost';
    const isExact = !isLost && this.doubtfulLine === 0;
    if (output.isJson) {
      host.complain(
        lineOf(error, true, {
          id: error.id,
          line,
          acknowledged: entries,
          unknownUntilLine: this.doubtfulLine || undefined,
        }),
      );
    } else {
      const count = entries === 1 ? '1 entry was' : `${entries} entries were`;
      const rest = isExact
        ? 'and the input stopped there'
        : `and lines ${line} to ${this.doubtfulLine} may be in the log too`;
      const state = isLost
        ? `${count} acknowledged, but a failover lost the last of them; --w majority prevents that.`
        : `${count} stored, ${rest}.`;
      const cause = `${error instanceof InputError ? '' : `line ${line}: `}${inOneLine(messageOf(error))}`;
      host.complain(
        `rlog: ${cause.replace(/\.$/, '')}; ${state} ${this.job.advice(isExact ? line : null, error, unit)}`,
      );
    }
    const code = exitCodeOf(error);
    // Exit code 4 promises that nothing was stored.
    return !isExact || (code === EXIT.unreachable && entries > 0) ? EXIT.unknown : code;
  }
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
function mayBeStored(outcome: Outcome, first: RlogError): boolean {
  if (outcome instanceof RlogError) return first.stored !== false && outcome.stored !== false;
  return first.stored !== false || !('repeated' in outcome && outcome.repeated);
}
