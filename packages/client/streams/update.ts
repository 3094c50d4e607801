/**
 * Implements `update`: it reads streams, calls `decide`, and appends only if the streams are unchanged. After
 * a conflict, it reads the new entries and decides again (optimistic concurrency control).
 *
 * One client's updates of a stream take *turns*, so that they do not conflict with each other
 * (stream-turns.ts). `turn.end()` lets the next update begin. `turn.end(true)` reports an outage, and lets
 * all waiting updates begin at once. Otherwise they would use up their retry budgets one after the other.
 *
 * The first read is not linearizable, because an append that passes its conditions proves that the read was
 * current. That proof is missing if `decide` throws or returns nothing, if the append is refused, or if it
 * does not check every stream. A linearizable read then confirms the states, and the decision is dropped if
 * that read finds more entries.
 *
 * In every attempt, one entry carries the update's id. If an attempt was stored but its response was lost,
 * the next read finds that entry, or the next append fails on the id. However, the reads do not see that
 * entry if a snapshot in `start` already covers it, or if `decide` wrote it to a stream outside `streams`. An
 * update that may already be stored therefore looks up its id before it ends without an append.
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
import { type FoldVersion, type Start, snapshotsIn } from './snapshot';
import { ATTEMPTS, backOff, linesIn, type Output, type StreamLog, type WithoutId } from './stream-log';
import type { StreamTurns, Turn } from './stream-turns';
import { appendedResult, resultOf, type UpdateResult, unfoldedResult } from './update-result';

/**
 * The options of `update`. The callbacks may be async. `timeoutMs` is one deadline for the whole update.
 * Without it, each request gets the client's `retryMs`, but at least 5 s.
 */
export interface UpdateOptions<State, Streams extends readonly string[], Read = Entry, Written = NewEntry>
  extends CallOptions {
  /** The names of the streams to read. The list needs at least one name, and no name twice. */
  readonly streams: Streams;
  /**
   * Snapshots by stream, such as the `snapshots` of an earlier result. A snapshot replaces `initial`, and
   * only the entries after its version are read.
   */
  readonly start?: Start<State> | undefined;
  /**
   * The version of `initial` and `evolve`. Change it whenever they would compute another state from the same
   * entries. The result's snapshots carry it. A snapshot in `start` with another `foldVersion`, or with none,
   * is ignored, and its stream is read from the first entry.
   */
  readonly foldVersion?: FoldVersion | undefined;
  /** Returns the state of a stream before its first entry. */
  readonly initial: (stream: string) => Awaitable<State>;
  /** Returns the state of a stream after one more entry. */
  readonly evolve: (state: State, entry: Read) => Awaitable<State>;
  /**
   * Returns the entries to append, or nothing. It gets the states in the order of `streams`, and must not
   * change them. Give the entries no `id`. They may omit `stream` if the update has only one stream.
   *
   * `decide` runs again after each conflict. It also runs again if the states turn out to be stale, even if
   * it threw.
   */
  readonly decide: (states: { readonly [At in keyof Streams]: State }) => Output<WithoutId<Written> | CheckLine>;
  /**
   * The idempotency key. If an update with this id is already stored, the call appends nothing and its result
   * has `repeated: true`. Ids are unique in the whole log, so combine your service's name with the id of the
   * request that it serves.
   */
  readonly id?: string | undefined;
  /** The number of conflicts after which the update rejects with a `ConflictError`. The default is 25. */
  readonly attempts?: number | undefined;
  /**
   * Whether to skip the version check of the streams to which `decide` appends nothing. Those streams may
   * then have changed by the time of the append. The default is false, so a change to any of `streams` is a
   * conflict.
   */
  readonly allowUnchecked?: boolean | undefined;
}

/** Converts between the log's entries and those of the callbacks. */
export interface Codec {
  /** Whether `evolve` gets the entry. An omitted entry still counts for the stream's version. */
  shows(entry: Entry): boolean;
  decode(entry: Entry): Awaitable<Entry>;
  encode(lines: readonly object[]): Awaitable<readonly BulkLine[]>;
}

const TEXT: Codec = { shows: () => true, decode: (entry) => entry, encode: (lines) => lines as readonly BulkLine[] };

type Options<State> = UpdateOptions<State, readonly string[]>;

const UPDATE: Names<Options<unknown>> = {
  streams: true,
  start: true,
  foldVersion: true,
  initial: true,
  evolve: true,
  decide: true,
  id: true,
  attempts: true,
  allowUnchecked: true,
  signal: true,
  timeoutMs: true,
};

/**
 * If a callback takes longer than this, the update ends its turn. The callback may itself be waiting for an
 * update of the same stream, which would otherwise be a deadlock.
 */
const CALLBACK_MS_MAX = 1_000;

/** The state of one call of `update`. */
export class Update<State> {
  private readonly id: string;
  private readonly folding: Folding<State>;
  /**
   * Reads the streams, and holds their states. `folds.confirm()` is the linearizable read.
   * `folds.hasOwnEntry` becomes true once the update's entry is found in the log, which shows that the update
   * is stored.
   */
  private readonly folds: Folds<State>;
  private readonly startedAt = performance.now();
  /**
   * Whether an earlier call with the caller's id, or an earlier attempt of this call, may have stored the
   * update.
   */
  private mayBeStored: boolean;
  private conflicts = 0;
  /**
   * Remembers a conflict on a condition that `decide` has set itself: `expectedVersion: 0` on a stream
   * outside `streams`, for example to reserve a unique name.
   */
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

  /** @throws TypeError for invalid options */
  constructor(
    private readonly log: StreamLog,
    private readonly options: Options<State>,
    private readonly codec: Codec = TEXT,
  ) {
    const { streams, start, foldVersion, initial, evolve, decide, id, attempts } = checked('update', options, UPDATE);
    checkFunctions({ initial, evolve, decide });
    checkCounts({ attempts });
    if (!Array.isArray(streams) || streams.length === 0 || new Set(streams).size < streams.length)
      throw new TypeError('streams must be a list of one or more different names');
    streams.forEach(checkStreamName);
    this.id = id ?? `u_${randomName()}`;
    this.mayBeStored = id !== undefined;
    this.ownConflicts = new OwnConflicts(log);
    this.folding = {
      streams,
      snapshots: snapshotsIn(start ?? {}, streams, foldVersion),
      foldVersion,
      keepsStates: 'start' in options,
      initial,
      evolve,
      shows: (entry) => codec.shows(entry),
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
      // An update with a long deadline may keep trying throughout an outage, and the updates behind it would
      // have to wait just as long. So it reports an outage once its turn has lasted for the default timeout
      // of a request. The update itself continues.
      if ((timeoutMs ?? 0) > log.requestTimeoutMs) timer = setTimeout(() => turn.end(true), log.requestTimeoutMs);
      await folds.load();
      return await this.attempt();
    } catch (error) {
      if (error instanceof RlogError) {
        // A timeout counts as an outage only if it is the default timeout of a request, and not the caller's
        // own deadline.
        const isOutage = isRetriable(error) || (error instanceof TimeoutError && timeoutMs === undefined);
        turn.end(isOutage);
      }
      // The update is stored, so it succeeds although its states could not be completed.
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

  /**
   * Calls `decide`, and returns its decision. Returns null if the decision is dropped, because the states
   * were stale and have been refreshed, or because the update is already stored.
   */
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
      if ((await this.refreshIfOutdated()) || (this.mayBeStored && (await this.wasStored()))) return null;
      throw error;
    }
    if (!decision.isChecked && (await this.refreshIfOutdated())) return null;
    return decision.lines.length === 0 && this.mayBeStored && (await this.wasStored()) ? null : decision;
  }

  /**
   * Confirms the states with a linearizable read unless that was done before, and returns whether they
   * changed.
   */
  private async refreshIfOutdated(): Promise<boolean> {
    return !this.folds.isConfirmed && (await this.folds.confirm()).hasChanged;
  }

  private async wasStored(): Promise<boolean> {
    return this.isOwn(await this.log.findId(this.id, this.bounds.request()));
  }

  /**
   * Returns whether the entry that was found under the id is this update's. If so, the streams are folded up
   * to it.
   * @param found the entry, `trimmed`, `foreign` if the caller's grant may not read it, or null for an
   * unknown id
   * @param isErasedRetry whether the master's `id-conflict` says that the append repeats an entry which was
   * erased since
   */
  private async isOwn(found: FoundId, isErasedRetry = false): Promise<boolean> {
    const { streams, snapshots } = this.folding;
    // If the entry was trimmed, its stream is unknown. It then counts as this update's only if a snapshot has
    // let the reads skip entries. Otherwise it cannot be in one of `streams`, because the read of that stream
    // would have failed at the trimmed entry.
    const mayBeInSnapshot = [...snapshots.usable.values()].some(({ version }) => version > 0);
    // A generated id cannot belong to another append.
    const isCertain = isErasedRetry || this.options.id === undefined;
    if (found === null || (found === 'foreign' && !isCertain)) return false;
    const isOfThisUpdate = isCertain || (typeof found === 'string' ? mayBeInSnapshot : isUpdateOf(found, streams));
    if (!isOfThisUpdate) return false;
    this.folds.hasOwnEntry = true;
    await this.folds.confirm();
    return true;
  }

  /**
   * Appends a decision, and returns the update's result. Returns null if the append was refused and the
   * streams were read again, so that `attempt` must continue.
   */
  private async append({ lines, entries }: Decision): Promise<UpdateResult<State> | null> {
    const { conflicts, folds, bounds } = this;
    if (lines.length === 0) return resultOf({ receipt: null, repeated: false, conflicts }, folds);
    // If `decide` again claims a stream that is known to exist, no retry can succeed.
    const finalConflict = this.ownConflicts.repeatedBy(lines);
    if (finalConflict !== null) throw finalConflict;
    try {
      // Without a deadline of the caller, the request's timeout stands in for the retry budget. `skipsPauses`
      // then leaves out the time for which the application is suspended or its event loop is blocked.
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
      else if (!isRefusalOfLines(error) || !(await this.refreshIfOutdated())) throw error;
      return null;
    }
  }

  /**
   * Handles an append that was refused because its id is known. Returns if the entry is this update's, or if
   * the update should try again, and otherwise throws `error`.
   *
   * The master also knows the id of an uncommitted entry, which the lookup does not show. The update then
   * retries, because that entry will either be committed and found, or be discarded.
   */
  private async afterKnownId(error: unknown): Promise<void> {
    const { attempts = ATTEMPTS, signal } = this.options;
    const found = await this.log.findId(this.id, this.bounds.request());
    // If an update with a caller's id writes to none of `streams`, it marks its entry with a header, by which
    // `isUpdateOf` recognises it. An erasure removes that header, so for an erased entry the master's verdict
    // decides.
    if (await this.isOwn(found, isRefusal(error, 'id-conflict') && error.problem.erased === true)) return;
    this.conflicts += 1;
    if (found !== null || !isRefusal(error, 'id-conflict') || this.conflicts >= attempts) throw error;
    await backOff(this.conflicts, signal);
    await this.folds.confirm();
  }

  /**
   * Backs off and reads the new entries, or throws `error` after the last attempt.
   *
   * The first read is normally not linearizable, so a conflict may come from an entry that this read missed,
   * and not from a rival writer. `wasStale` reports that possibility, and such a conflict does not count as
   * an attempt. So if the states are unconfirmed, even the last conflict is followed by a read.
   */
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

  /**
   * The caller's signal, and the remaining time if there is a deadline.
   * @throws TimeoutError if the deadline has passed
   */
  private get call(): CallOptions {
    const { signal, timeoutMs } = this.options;
    if (timeoutMs === undefined) return { signal };
    const leftMs = this.startedAt + timeoutMs - performance.now();
    if (leftMs <= 0) throw new TimeoutError(`the update did not finish within ${timeoutMs} ms`, false, null);
    return { signal, timeoutMs: leftMs };
  }
}

const ID_REFUSALS = ['id-conflict', 'ids-known', 'ids-expired'] as const;

/**
 * Returns whether the master has refused the decision's lines for good, for example as invalid or too large.
 */
function isRefusalOfLines(error: unknown): boolean {
  return error instanceof RefusedError && error.stored === false && error.status < 500 && !isRetriable(error);
}
