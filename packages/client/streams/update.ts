/**
 * Reads streams, decides, and appends only if they are unchanged; after a conflict it reads what is new
 * and decides again (optimistic concurrency control).
 *
 * The first read is plain, because an append that passes its conditions proves that read. Every other
 * outcome of a decision is confirmed by a linearizable read first, and is dropped if that finds more.
 *
 * In every attempt, one entry carries the update's id. An attempt that was stored without an answer is
 * therefore found by the next read, or makes the next append fail. The reads miss that entry if a
 * snapshot covers it or its stream is not read, so an update that appends nothing also looks up its id.
 */
import type { Entry } from '../answers';
import { randomName } from '../append/appender';
import type { BulkLine, CheckLine } from '../append/check-lines';
import type { NewEntry } from '../append/pending-append';
import { ConflictError, isRefusal, RefusedError, RlogError, TimeoutError } from '../errors';
import { checkCounts, checked, checkFunctions, type Names } from '../options';
import type { FoundId } from '../read/find-id';
import { checkStreamName } from '../read/stream-info';
import type { CallOptions } from '../transport/call';
import { isRetriable } from '../transport/retries';
import { type Awaitable, isThenable } from '../values/awaitable';
import { type Decision, decisionOf, isUpdateOf } from './decision';
import { type Bounds, type Folding, Folds } from './folds';
import { OwnConflicts } from './own-conflicts';
import { type Start, snapshotsIn } from './snapshot';
import { ATTEMPTS, backOff, linesIn, type Output, type StreamLog, type WithoutId } from './stream-log';
import type { StreamTurns, Turn } from './stream-turns';
import { appendedResult, resultOf, type UpdateResult, unfoldedResult } from './update-result';

export interface UpdateOptions<State, Streams extends readonly string[], Read = Entry, Written = NewEntry>
  extends CallOptions {
  readonly streams: Streams;
  /** Snapshots by stream, such as the `snapshots` of an earlier result. Only later entries are read. */
  readonly start?: Start<State> | undefined;
  /** The state of a stream without entries. */
  readonly initial: (stream: string) => Awaitable<State>;
  readonly evolve: (state: State, entry: Read) => Awaitable<State>;
  /**
   * Gets the states in the order of `streams`, and must not change them. Returns the entries to append;
   * their `stream` defaults to the only one. It runs again after each conflict, and when the states
   * turn out to be outdated.
   */
  readonly decide: (states: { readonly [At in keyof Streams]: State }) => Output<WithoutId<Written> | CheckLine>;
  /**
   * Makes the update idempotent across calls. Ids are unique in the whole log, so combine the service's name
   * with the id of the request that it serves.
   */
  readonly id?: string | undefined;
  /** How often to decide before a `ConflictError` is thrown; 25 when left out. */
  readonly attempts?: number | undefined;
  /** Does not check the streams that a decision does not write. They may have changed meanwhile. */
  readonly allowUnchecked?: boolean | undefined;
}

/** Converts between the log's entries and those of the callbacks. */
export interface Codec {
  decode(entry: Entry): Awaitable<Entry>;
  encode(lines: readonly object[]): Awaitable<readonly BulkLine[]>;
}

const TEXT: Codec = { decode: (entry) => entry, encode: (lines) => lines as readonly BulkLine[] };

type Options<State> = UpdateOptions<State, readonly string[]>;

const UPDATE: Names<Options<unknown>> = {
  streams: true,
  start: true,
  initial: true,
  evolve: true,
  decide: true,
  id: true,
  attempts: true,
  allowUnchecked: true,
  signal: true,
  timeoutMs: true,
};

/** A callback that takes longer loses its turn. It may itself wait for an update of the same stream. */
const CALLBACK_MS_MAX = 1_000;

/** One call of `update`. */
export class Update<State> {
  private readonly id: string;
  private readonly folding: Folding<State>;
  private readonly folds: Folds<State>;
  private readonly startedAt = performance.now();
  private mayBeStored: boolean;
  private conflicts = 0;
  private readonly ownConflicts: OwnConflicts;
  private turn: Turn | undefined;
  private readonly bounds: Bounds = {
    signal: () => this.options.signal,
    request: () => ({ timeoutMs: this.log.requestTimeoutMs, ...this.call }),
    callback: async (pending) => {
      const { signal, timeoutMs } = this.options;
      const settled = Promise.allSettled([pending]);
      const timer = setTimeout(() => this.turn?.end(), CALLBACK_MS_MAX);
      try {
        await (signal === undefined && timeoutMs === undefined ? settled : this.log.wait(settled, this.call));
        return await pending;
      } finally {
        clearTimeout(timer);
      }
    },
  };

  /** @throws TypeError */
  constructor(
    private readonly log: StreamLog,
    private readonly options: Options<State>,
    private readonly codec: Codec = TEXT,
  ) {
    const { streams, start, initial, evolve, decide, id, attempts } = checked('update', options, UPDATE);
    checkFunctions({ initial, evolve, decide });
    checkCounts({ attempts });
    if (!Array.isArray(streams) || streams.length === 0 || new Set(streams).size < streams.length)
      throw new TypeError('streams must be a list of one or more different names');
    streams.forEach(checkStreamName);
    this.id = id ?? `u_${randomName()}`;
    this.mayBeStored = id !== undefined;
    this.ownConflicts = new OwnConflicts(log);
    const snapshots = snapshotsIn(start ?? {}, streams);
    this.folding = {
      streams,
      snapshots,
      keepsStates: 'start' in options,
      initial,
      evolve,
      decode: (entry) => codec.decode(entry),
    };
    this.folds = new Folds(log, this.folding, this.id, this.bounds);
  }

  async run(turns: StreamTurns): Promise<UpdateResult<State>> {
    const { streams, timeoutMs } = this.options;
    const { folds, log } = this;
    const turn = turns.take(streams);
    this.turn = turn;
    let timer: ReturnType<typeof setTimeout> | undefined;
    try {
      await folds.begin();
      if (turn.begun !== null) await log.wait(turn.begun, this.call);
      // Later updates do not wait out this one's longer deadline.
      if ((timeoutMs ?? 0) > log.requestTimeoutMs) timer = setTimeout(() => turn.end(true), log.requestTimeoutMs);
      await folds.load();
      return await this.attempt();
    } catch (error) {
      if (error instanceof RlogError)
        turn.end(isRetriable(error) || (error instanceof TimeoutError && timeoutMs === undefined));
      if (folds.hasOwnEntry) return unfoldedResult({ receipt: null, repeated: true, conflicts: this.conflicts }, error);
      if (!(error instanceof RlogError)) throw error;
      throw error.withStored(error.stored === false && this.mayBeStored ? 'unknown' : error.stored, [this.id]);
    } finally {
      clearTimeout(timer);
      turn.end();
    }
  }

  private async attempt(): Promise<UpdateResult<State>> {
    const { folds } = this;
    while (!folds.hasOwnEntry) {
      const decision = await this.decide();
      const result = decision === null ? null : await this.append(decision);
      if (result !== null) return result;
    }
    return resultOf({ receipt: null, repeated: true, conflicts: this.conflicts }, folds);
  }

  /** Null: the states were outdated and are current now, or the update is stored already. */
  private async decide(): Promise<Decision | null> {
    const { id, decide, allowUnchecked = false } = this.options;
    let decision: Decision;
    try {
      const deciding = decide(this.folds.states);
      const output = isThenable(deciding) ? await this.bounds.callback(deciding) : deciding;
      const encoding = this.codec.encode(linesIn(output, 'decide'));
      const lines = isThenable(encoding) ? await this.bounds.callback(encoding) : encoding;
      decision = decisionOf(lines, {
        id: this.id,
        isIdGiven: id !== undefined,
        versions: this.folds.versions,
        allowUnchecked,
      });
    } catch (error) {
      if ((await this.wasOutdated()) || (this.mayBeStored && (await this.wasStored()))) return null;
      throw error;
    }
    if (!decision.isChecked && (await this.wasOutdated())) return null;
    return decision.lines.length === 0 && this.mayBeStored && (await this.wasStored()) ? null : decision;
  }

  private async wasOutdated(): Promise<boolean> {
    return !this.folds.isConfirmed && (await this.folds.confirm()).hasChanged;
  }

  private async wasStored(): Promise<boolean> {
    return this.isOwn(await this.log.findId(this.id, this.bounds.request()));
  }

  /** Whether the entry with the id is this update's. If so, the streams are folded up to it. */
  private async isOwn(found: FoundId, isErasedRetry = false): Promise<boolean> {
    const { streams, snapshots } = this.folding;
    // Without a snapshot, the reads would have failed for a trimmed entry of these streams.
    const mayBeCovered = [...snapshots.values()].some(({ version }) => version > 0);
    const isCertain = isErasedRetry || this.options.id === undefined;
    if (found === null || (found === 'foreign' && !isCertain)) return false;
    if (!(isCertain || (typeof found === 'string' ? mayBeCovered : isUpdateOf(found, streams)))) return false;
    this.folds.hasOwnEntry = true;
    await this.folds.confirm();
    return true;
  }

  /** Null: the streams were read again, for another decision. */
  private async append({ lines, entries }: Decision): Promise<UpdateResult<State> | null> {
    const { conflicts, folds, bounds } = this;
    if (lines.length === 0) return resultOf({ receipt: null, repeated: false, conflicts }, folds);
    const lasting = this.ownConflicts.repeatedBy(lines);
    if (lasting !== null) throw lasting;
    try {
      const receipt = await this.log.appendMany(
        lines,
        { ...bounds.request(), w: 'majority', skipsPauses: this.options.timeoutMs === undefined },
        folds.token ?? undefined,
      );
      const summary = { receipt, repeated: receipt.repeated, conflicts };
      if (!receipt.repeated) return await appendedResult(summary, { entries, folds, bounds });
      // The entries may be those of an earlier call, and the states may include them already.
      return await folds.confirm().then(
        () => resultOf(summary, folds),
        (error: unknown) => unfoldedResult<State>(summary, error),
      );
    } catch (error) {
      this.mayBeStored ||= error instanceof RlogError && error.stored !== false;
      if (error instanceof ConflictError) await this.afterConflict(error, lines);
      else if (ID_REFUSALS.some((kind) => isRefusal(error, kind))) await this.afterKnownId(error);
      else if (!isAboutLines(error) || !(await this.wasOutdated())) throw error;
      return null;
    }
  }

  /** The master also knows an id whose entry is not committed. That entry will be found, or be gone. */
  private async afterKnownId(error: unknown): Promise<void> {
    const { attempts = ATTEMPTS, signal } = this.options;
    const found = await this.log.findId(this.id, this.bounds.request());
    // An erasure also removes the header by which `isUpdateOf` knows an entry of another stream.
    if (await this.isOwn(found, isRefusal(error, 'id-conflict') && error.problem.erased === true)) return;
    this.conflicts += 1;
    if (found !== null || !isRefusal(error, 'id-conflict') || this.conflicts >= attempts) throw error;
    await backOff(this.conflicts, signal);
    await this.folds.confirm();
  }

  /** A conflict that is due to a stale plain read does not count. */
  private async afterConflict(error: ConflictError, lines: readonly BulkLine[]): Promise<void> {
    const { attempts = ATTEMPTS, signal, streams } = this.options;
    const { folds } = this;
    const isLast = this.conflicts + 1 === attempts;
    if (isLast && folds.isConfirmed) throw error;
    if (!isLast) await backOff(this.conflicts, signal);
    if (!streams.includes(error.stream)) await this.ownConflicts.record(error, lines, this.call);
    if ((await folds.confirm()).wasStale) return;
    if (isLast && !folds.hasOwnEntry) throw error;
    this.conflicts += 1;
  }

  /** The signal, and the time that remains if there is a deadline. */
  private get call(): CallOptions {
    const { signal, timeoutMs } = this.options;
    if (timeoutMs === undefined) return { signal };
    const leftMs = this.startedAt + timeoutMs - performance.now();
    if (leftMs <= 0) throw new TimeoutError(`the update did not finish within ${timeoutMs} ms`, false, null);
    return { signal, timeoutMs: leftMs };
  }
}

const ID_REFUSALS = ['id-conflict', 'ids-known', 'ids-expired'] as const;

/** The master has refused what was decided, as invalid or too large. */
function isAboutLines(error: unknown): boolean {
  return error instanceof RefusedError && error.stored === false && error.status < 500 && !isRetriable(error);
}
