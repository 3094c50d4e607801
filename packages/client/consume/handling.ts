/**
 * Runs a consumer's handler on a batch, with its retries, and commits the output together with the position.
 *
 * A batch consists of *steps*. Each step holds one input entry or the input of one atomic append, and is
 * never divided. The *run* (consumer-run.ts) forms the batches, and acts on the outcome that `handle`
 * returns.
 *
 * If the log refuses the output as invalid or too large, the batch is halved until the step at fault is
 * found. With `retry.park`, a batch is also halved if the handler throws. The input at fault is then
 * *parked*: what `park` returns is committed in place of its output, and the consumer continues.
 *
 * After a version conflict the handler runs again (conflicts.ts). If another run on the whole batch is
 * unlikely to help (`mustDivide`), it gets each step separately. Halving would need fewer commits, but would
 * repeat the handler's outside effects at every level. Under `concurrency` the outputs are cached, so the
 * batch is halved without repeating a call.
 */
import type { Entry } from '../answers';
import { randomName } from '../append/appender';
import { copyOf } from '../append/arguments';
import { type BulkLine, type CheckLine, isCheck } from '../append/check-lines';
import type { NewEntry } from '../append/pending-append';
import { ConflictError, ConsumerError, copyOf as copyOfError, RefusedError, RlogError } from '../errors';
import { checked, checkFunctions, type Names } from '../options';
import { ATTEMPTS, backOff, linesIn, type Output, type StreamLog, type WithoutId } from '../streams/stream-log';
import { whenAborted } from '../transport/shared-aborts';
import { withWriter } from '../writer-header';
import { attempted, IS_ENDING } from './attempts';
import { BACKOFF, type BackoffOptions, checkBackoff } from './backoff';
import type { Checkpoint } from './checkpoint';
import { ConcurrentCalls, type Produced } from './concurrent-calls';
import { areSeveral, type Conflict, isFinal, type Refusal, refusalOf } from './conflicts';
import { type Batch, type Handled, type Signals, STOP_TIMEOUT_MS } from './consumer-run';
import type { FailureWarnings } from './failure-warnings';
import { watched } from './handler-watch';
import { digestOf, isWholeLog } from './input';
import { type RunOptions, warn, warnQuietly } from './run-options';
import type { Step } from './steps';

/**
 * The result of a handler: a list of entries to append, or nothing. The entries take no `id`. Members that
 * are `undefined` are ignored, so a handler may return `Promise.all` of calls that return nothing.
 */
// biome-ignore lint/suspicious/noConfusingVoidType: the results of effects
export type HandlerOutput<Line> = Output<WithoutId<Line> | CheckLine | void>;

/**
 * A consumer's handler. It gets one or more committed entries in log order, and returns the entries to
 * append, if any. It may get an entry more than once, but the output for that entry is stored only once.
 */
export type Handler<Read = Entry, Line = NewEntry> = (
  entries: readonly Read[],
  context: {
    /**
     * Each call gets its own signal. It aborts if the consumer fails or is fenced during the call, or if the
     * call exceeds `handlerTimeoutMs`.
     */
    readonly signal: AbortSignal;
    /**
     * The version conflict because of which the handler runs again. An earlier call has then returned for
     * these entries. A batch's output is refused as a whole, so the conflict may be that of another entry.
     * Undefined does not prove a first run: a restart repeats entries too.
     */
    readonly conflict?: Conflict | undefined;
  },
) => HandlerOutput<Line>;

/** How a consumer retries a handler that throws or exceeds `handlerTimeoutMs`. */
export interface RetryOptions<Read = Entry, Line = NewEntry> extends BackoffOptions {
  /**
   * Sets aside an entry that keeps failing, so that the consumer can continue. It is called with that entry,
   * or the entries of its atomic append, after the last attempt. `error` is the handler's error, or the log's
   * refusal of the output. The entries that it returns are committed in place of the output.
   *
   * If `park` throws, the consumer ends. Without `park`, the consumer ends with the last attempt's error.
   */
  readonly park?: ((entries: readonly Read[], error: unknown) => HandlerOutput<Line | NewEntry>) | undefined;
}

export interface HandlingOptions extends RunOptions {
  readonly name: string;
  readonly handler: Handler;
  /**
   * How often a commit is tried if it meets version conflicts. `retry.attempts` is a separate limit, for a
   * handler that fails.
   */
  readonly attempts?: number | undefined;
  readonly concurrency?: number | undefined;
  readonly retry?: RetryOptions | undefined;
}

/** What `commit` needs to know about the callback whose output it commits. */
interface Committing {
  /** Returns the lines. `conflict` has refused the previous ones. */
  readonly produce: (conflict: Conflict | undefined) => Promise<Produced>;
  readonly attempts: number;
  /** The refusals of the callback's outputs so far. `commit` adds to them. */
  readonly refusals: Refusal[];
  /** The words with which a warning announces another call of `produce`. */
  readonly sequel: string;
}

const RETRY: Names<RetryOptions> = { ...BACKOFF, park: true };
const CALLED_PARK = 'called park';
const RERUNS = 'runs the handler again';

/** @throws TypeError */
export function checkRetry(retry: RetryOptions): void {
  const { park } = checked('retry', retry, RETRY);
  checkBackoff(retry);
  if (park !== undefined) checkFunctions({ park });
}

/**
 * Returns the lines in the result of a handler or of `park`, without null and undefined members.
 * @param callback the callback's name, for the error message
 * @throws TypeError unless the callback returned a list of entries, or nothing
 */
export function outputOf<Line>(
  output: Awaited<HandlerOutput<Line>>,
  callback: string,
): readonly (WithoutId<Line> | CheckLine)[] {
  const given: unknown = Array.isArray(output) ? output.filter((line) => line !== undefined && line !== null) : output;
  const lines = linesIn(given as readonly CheckLine[], callback);
  if (lines.every((line) => 'message' in line || 'value' in line || 'check' in line)) return lines;
  throw new TypeError(
    `${callback} must return a list of entry objects to append, or nothing; it returned another object`,
  );
}

export class Handling {
  /**
   * The handler calls under `concurrency`. Without that option it is null, and the handler gets whole
   * batches.
   */
  private readonly calls: ConcurrentCalls | null;
  /**
   * The steps whose cached output in `calls` came from `park`. If the log refuses it, they are not parked
   * again.
   */
  private readonly parkedSteps = new WeakSet<Step>();
  /** The steps for which a call under `concurrency` has returned. Only a conflict leads to another call. */
  private readonly handledSteps = new WeakSet<Step>();
  private lastConflict: Conflict | undefined;
  /**
   * The refusal of the batch from which a step was separated. An output does not say which entry each line is
   * for, so every step of that batch is told. The refusal ends only the reruns of a step that repeats it.
   */
  private readonly batchRefusals = new WeakMap<Step, Refusal>();

  /**
   * @param checkpoint commits an output together with the consumer's position
   * @param signals the run's signals. `closed` aborts at a stop or a failure, and `failed` aborts when even
   * the current batch must be abandoned.
   * @param warnings rate-limits the warnings about failures. A warning's `sequel` says what the consumer did
   * next.
   */
  constructor(
    private readonly log: StreamLog,
    private readonly checkpoint: Checkpoint,
    private readonly options: HandlingOptions,
    private readonly signals: Signals,
    private readonly warnings: FailureWarnings,
  ) {
    const { concurrency, stopTimeoutMs = STOP_TIMEOUT_MS } = options;
    const { closed, failed } = signals;
    const call = (step: Step, aborted: AbortSignal): Promise<Produced> => this.outputOrParked(step, aborted);
    const onFailure = (error: unknown, { entries }: Step, isFirst: boolean): void => {
      // The first concurrent call that fails ends the consumer with its error, after the run has had time to
      // commit the finished steps. The errors of the other calls can then only be reported as warnings.
      if (isFirst) signals.failAfterBatch(error);
      else warnQuietly(() => warnings.record({ entries, error, sequel: IS_ENDING }));
    };
    this.calls =
      concurrency === undefined ? null : new ConcurrentCalls({ concurrency, stopTimeoutMs }, closed, call, onFailure);
    whenAborted(failed, () => this.calls?.abort(failed.reason));
  }

  /** Resolves when the concurrent handler calls that are still running have returned. */
  async settle(): Promise<void> {
    await this.calls?.settle();
  }

  /**
   * Runs the handler on a batch and commits the output. A batch that cannot be divided and has no usable
   * output is parked, or ends the consumer if there is no `park`. The outcomes are:
   *
   * - `saved`: the output and the position are committed.
   * - `unsaved`: there was no output, so the run has yet to store the position with `save`.
   * - `halve`: there was no usable output, and the run must pass the batch again in two halves.
   * - `separate`: the output has conflicted, and the run must pass each step again as a batch of its own.
   * - `abandoned`: the batch was not handled, because the consumer is closing.
   */
  async handle(batch: Batch): Promise<Handled> {
    const { entries, steps, isDivisible, last } = batch;
    const { name, retry, attempts = ATTEMPTS } = this.options;
    const canPark = retry?.park !== undefined;
    const batchRefusal = this.batchRefusals.get(last);
    const refusals = batchRefusal === undefined ? [] : [batchRefusal];
    const produce = (conflict: Conflict | undefined): Promise<Produced> => this.outputAfter(conflict, batch);
    let failure: unknown;
    try {
      return await this.commit(batch, { produce, attempts, refusals, sequel: RERUNS });
    } catch (error) {
      if (!(error instanceof Unfit)) throw error;
      failure = error.cause;
      if (!canPark && !this.mustDivide(batch, refusals) && failure instanceof ConflictError) throw failure;
      const refusal = refusals.find(({ conflict }) => conflict === failure);
      if (isDivisible && refusal !== undefined && this.calls === null) {
        for (const step of steps) this.batchRefusals.set(step, refusal);
        this.warnings.report({ entries, error: failure, sequel: `${RERUNS} for each of them` });
        return 'separate';
      }
      if (isDivisible) return 'halve';
      if (!canPark) throw error.explained(name, `the output for entry ${entries.at(-1)?.seq}`);
      if (this.parkedSteps.has(last)) throw error.explained(name, `what park returns for entry ${entries.at(-1)?.seq}`);
    }
    this.warnings.report({ entries, error: failure, sequel: CALLED_PARK });
    const park = (): Promise<Produced> => this.parked(entries, failure);
    try {
      return await this.commit(batch, { produce: park, attempts, refusals: [], sequel: 'calls park again' });
    } catch (error) {
      throw error instanceof Unfit
        ? error.explained(name, `what park returns for entry ${entries.at(-1)?.seq}`)
        : error;
    }
  }

  /** Stores the position after `step`, without any output. */
  async save(step: Step): Promise<void> {
    await this.write([], { entries: [], last: step });
  }

  /**
   * Commits what `produce` returns, with the position after the batch. After each version conflict it warns,
   * backs off and calls `produce` again.
   * @throws Unfit if the log refuses the output, or the output conflicts and no further attempt is due
   */
  private async commit(batch: Batch, { produce, attempts, refusals, sequel }: Committing): Promise<Handled> {
    const { failed } = this.signals;
    for (let attempt = 1; ; attempt += 1) {
      const output = await produce(refusals.at(-1)?.conflict);
      failed.throwIfAborted();
      // A string is the batch's outcome, such as `unsaved`, and means that there are no lines to commit.
      if (typeof output === 'string') return output;
      const refusal = await this.write(output, batch);
      if (refusal === null) return 'saved';
      const isLast = attempt >= attempts || isFinal(refusal, refusals);
      refusals.push(refusal);
      if (isLast || this.mustDivide(batch, refusals)) throw new Unfit(refusal.conflict);
      this.warnings.report({ entries: batch.entries, error: refusal.conflict, sequel });
      await backOff(attempt, failed);
    }
  }

  /**
   * Returns whether the batch has to be divided after these refusals, instead of running again as a whole.
   */
  private mustDivide({ isDivisible }: Batch, refusals: readonly Refusal[]): boolean {
    if (!isDivisible) return false;
    // The outputs of concurrent calls can conflict with each other, and then succeed only in separate
    // commits.
    if (this.calls !== null || areSeveral(refusals)) return true;
    // `park` needs the step at fault. But a single conflict with another writer is usually gone in the next
    // run, which saves a commit for each step.
    const persists = refusals.length > 1 || refusals.some(({ isPermanent }) => isPermanent);
    return persists && this.options.retry?.park !== undefined;
  }

  /**
   * Commits the output with the position after the batch. Returns null, or the refusal if the output
   * conflicts. A conflict on the consumer's own stream says nothing about the output, so the same output is
   * sent again.
   * @throws Unfit if the output is invalid or too large
   */
  private async write(
    output: readonly BulkLine[],
    { entries, last }: Pick<Batch, 'entries' | 'last'>,
  ): Promise<Refusal | null> {
    const { failed } = this.signals;
    for (let attempt = 1; ; attempt += 1) {
      const conflict = await this.checkpoint.commit(output, last, failed).catch((error: unknown) => {
        throw output.length > 0 && isAboutOutput(error) ? new Unfit(error) : error;
      });
      if (conflict === null) return null;
      const refusal = await refusalOf(this.log, conflict, { entries, output }, failed);
      if (refusal !== null) return refusal;
      if (attempt >= (this.options.attempts ?? ATTEMPTS)) throw conflict;
      await backOff(attempt, failed);
    }
  }

  /**
   * Returns the handler's lines for a batch. `conflict` has refused its previous lines, if there were any.
   */
  private outputAfter(conflict: Conflict | undefined, batch: Batch): Promise<Produced> {
    if (this.calls === null) return this.outputFor(batch, this.signals.failed, conflict);
    this.lastConflict = conflict ?? this.lastConflict;
    return this.calls.outputFor(batch, conflict !== undefined);
  }

  /**
   * Runs one call under `concurrency`. If the call fails, its entries are parked right here, before the next
   * call for the same stream starts.
   */
  private async outputOrParked(step: Step, aborted: AbortSignal): Promise<Produced> {
    const { name, retry } = this.options;
    const { entries } = step;
    this.parkedSteps.delete(step);
    try {
      const conflict = this.handledSteps.has(step) ? this.lastConflict : undefined;
      const output = this.outputFor({ entries, isDivisible: false }, aborted, conflict).then((lines) => {
        this.handledSteps.add(step);
        return lines;
      });
      return await output.catch((error: unknown) => {
        if (!(error instanceof Unfit) || retry?.park === undefined) throw error;
        this.parkedSteps.add(step);
        this.warnings.report({ entries, error: error.cause, sequel: CALLED_PARK });
        return this.parked(entries, error.cause);
      });
    } catch (error) {
      throw error instanceof Unfit ? error.explained(name, `the output for entry ${entries.at(-1)?.seq}`) : error;
    }
  }

  /**
   * Runs the handler with its retries, and returns its lines.
   * @throws Unfit, or the handler's error if there is no `park`
   */
  private async outputFor(
    batch: Pick<Batch, 'entries' | 'isDivisible'>,
    aborted: AbortSignal,
    conflict: Conflict | undefined,
  ): Promise<Produced> {
    const { options, warnings } = this;
    const { handler } = options;
    const { closed, activity } = this.signals;
    // `closed` also aborts when a concurrent call fails, which is not a stop.
    const isStopping = (): boolean => closed.aborted && this.calls?.hasFailed !== true;
    const parts = { closed, aborted, activity, warnings, isStopping };
    const result = await attempted(
      (signal) => handler([...batch.entries], { signal, conflict }),
      batch,
      options,
      parts,
    );
    if (result === 'abandoned') return result;
    if ('toPark' in result) throw new Unfit(result.toPark);
    return this.linesOf(result.output, 'a handler');
  }

  /**
   * Calls `park`, and returns its lines. Each line gets an id of the form `parked.DIGEST.DIGEST-…`, with a
   * digest of each consumer that has parked the entry so far.
   *
   * The digests prevent a loop, because a parked entry may be input too, and fail again. A consumer of the
   * whole log skips an entry that it has parked before. A consumer with a stream or a filter may read its
   * parked entries on purpose, to retry them. It parks such an entry again if `park` changes it, until the id
   * has `PARKERS_MAX` digests.
   */
  private async parked(entries: readonly Entry[], error: unknown): Promise<Produced> {
    const { name, retry } = this.options;
    const parkers = /^parked\.([\w.]+)-/.exec(entries[0]?.id ?? '')?.[1]?.split('.') ?? [];
    const hasParkedBefore = parkers.includes(digestOf(name));
    const mustSkip = hasParkedBefore && (isWholeLog(this.options) || parkers.length === PARKERS_MAX);
    const call = { name, callback: 'park', failed: this.signals.failed } as const;
    const park = (): HandlerOutput<NewEntry> => retry?.park?.(entries, error);
    const lines = mustSkip ? null : this.linesOf(await watched(park, call, this.options), 'park');
    if (typeof lines === 'string') return lines;
    if (lines === null || (hasParkedBefore && contentOf(lines) === contentOf(entries))) {
      warn(name, this.options, `passes over entry ${entries[0]?.seq}, which it has parked and which has failed again`);
      return 'unsaved';
    }
    const prefix = `parked.${[...parkers, digestOf(name)].slice(-PARKERS_MAX).join('.')}-${randomName()}`;
    return lines.map((line, at) => (isCheck(line) ? line : { ...copyOf(line), id: `${prefix}-${at}` }));
  }

  /** Validates a callback's result. Returns its lines, or `unsaved` if it has none. */
  private linesOf(output: Awaited<HandlerOutput<NewEntry>>, callback: string): Produced {
    const { name } = this.options;
    const lines: readonly BulkLine[] = outputOf<NewEntry>(output, callback);
    const hasInvalidLine = lines.some((line) => line.stream === name || ('id' in line && line.id !== undefined));
    if (!hasInvalidLine) return lines.length === 0 ? 'unsaved' : lines;
    throw new Unfit(
      new TypeError(`the output of consumer "${name}" must have no id, and must not go to its own stream`),
    );
  }
}

/** The number of consumer digests that fit into the id of a parked entry. */
const PARKERS_MAX = 10;

/**
 * Signals within this file that a batch has no usable output, so it must be halved, be parked or end the
 * consumer. The `cause` is the handler's error, or the reason why the output is invalid or was refused.
 */
class Unfit extends Error {
  constructor(cause: unknown) {
    super((Object(cause) as Partial<Error>).message, { cause });
  }

  /** Returns the error for the user: the cause, with a `subject` that names the input that has led to it. */
  explained(name: string, subject: string): unknown {
    const { cause, message } = this;
    if (cause instanceof RefusedError && cause.status === 413) {
      // A node may advise splitting the request, but the output for one entry is committed as a whole.
      const limit = message.replace(/; split .*(?= \(413\)$)/, '');
      const detail = `${subject} does not fit into one append, so return less for it. ${limit}`;
      return new ConsumerError(name, 'too-large', detail, { cause });
    }
    if (cause instanceof RlogError)
      return copyOfError(cause.withStored(cause.stored, []), `${subject} is refused. ${message}`);
    return new TypeError(`${subject} is invalid: ${message}`, { cause });
  }
}

/**
 * Returns a text by which to compare entries. It ignores their ids and the header that names their writer.
 */
function contentOf(lines: readonly Partial<NewEntry>[]): string {
  return JSON.stringify(
    lines.map(({ stream, type, message, headers }) => [stream, type, message, withWriter(headers, null) ?? {}]),
  );
}

/** Returns whether a commit has failed because the handler's output is invalid or too large. */
function isAboutOutput(error: unknown): boolean {
  if (!(error instanceof RefusedError)) return error instanceof TypeError;
  return error.status === 413 || error.kind === 'invalid-request';
}
