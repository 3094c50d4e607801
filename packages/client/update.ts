/**
 * Reads streams, decides, and appends only if they are unchanged; after a conflict it reads what is new
 * and decides again (optimistic concurrency control).
 *
 * All streams are read up to one commit, so a decision never sees half of an atomic append. In every
 * attempt, the first line for a stream that was read carries the update's id. An attempt that was
 * stored without an answer is therefore found by the next read, or makes the next append fail.
 */
import type { BulkReceipt, Entry } from './answers';
import { randomName } from './appender';
import type { CallOptions } from './call';
import { ConflictError, isRefusal, RlogError, TimeoutError } from './errors';
import { checkCounts, checked, checkFunctions, type Names } from './options';
import type { NewEntry } from './pending-append';
import { checkStreamName } from './stream-info';
import { ATTEMPTS, backOff, linesIn, type Output, type StreamLog } from './stream-log';

export interface UpdateOptions<State, Streams extends readonly string[], Read = Entry, Line = NewEntry>
  extends CallOptions {
  readonly streams: Streams;
  /** The state of a stream without entries. */
  readonly initial: (stream: string) => State;
  readonly evolve: (state: State, entry: Read) => State;
  /**
   * Gets the states in the order of `streams`, and must not change them. Returns the entries to append;
   * their `stream` defaults to the only one. It runs again after each conflict.
   */
  readonly decide: (states: { readonly [At in keyof Streams]: State }) => Output<Omit<Line, 'id'>>;
  /** Makes the update idempotent across calls, such as the id of the request that it serves. */
  readonly id?: string | undefined;
  /** How often to decide before a `ConflictError` is thrown; 25 when left out. */
  readonly attempts?: number | undefined;
  /** Allows a decision to write only some of `streams`. The others may have changed meanwhile. */
  readonly allowUnchecked?: boolean | undefined;
}

export interface UpdateResult {
  /** Null when `decide` returned nothing, or the id was found in the streams. */
  readonly receipt: BulkReceipt | null;
  /** An earlier call or attempt had stored this update. */
  readonly repeated: boolean;
  readonly conflicts: number;
}

type Options<State> = UpdateOptions<State, readonly string[]>;

const UPDATE: Names<Options<unknown>> = {
  streams: true,
  initial: true,
  evolve: true,
  decide: true,
  id: true,
  attempts: true,
  allowUnchecked: true,
  signal: true,
  timeoutMs: true,
};

/** A stream as far as it was read. */
interface Fold<State> {
  readonly stream: string;
  state: State;
  last: Entry | undefined;
}

/** One call of `update`. */
export class Update<State> {
  private readonly id: string;
  private readonly folds: readonly Fold<State>[];
  private readonly startedAt = performance.now();
  private isFound = false;
  private mayBeStored: boolean;

  /** @throws TypeError */
  constructor(
    private readonly log: StreamLog,
    private readonly options: Options<State>,
  ) {
    const { streams, initial, evolve, decide, id, attempts } = checked('update', options, UPDATE);
    checkFunctions({ initial, evolve, decide });
    checkCounts({ attempts });
    if (!Array.isArray(streams) || streams.length === 0 || new Set(streams).size < streams.length)
      throw new TypeError('streams must be a list of one or more different names');
    streams.forEach(checkStreamName);
    this.id = id ?? `u_${randomName()}`;
    this.mayBeStored = id !== undefined;
    this.folds = streams.map((stream) => ({ stream, state: initial(stream), last: undefined }));
  }

  async run(): Promise<UpdateResult> {
    try {
      return await this.decideUntilStored();
    } catch (error) {
      if (!(error instanceof RlogError)) throw error;
      throw error.withStored(error.stored === false && this.mayBeStored ? 'unknown' : error.stored, [this.id]);
    }
  }

  private async decideUntilStored(): Promise<UpdateResult> {
    const { decide, attempts = ATTEMPTS, signal } = this.options;
    for (let conflicts = 0; ; conflicts += 1) {
      await this.read();
      if (this.isFound) return { receipt: null, repeated: true, conflicts };
      const lines = linesIn(await decide(this.folds.map(({ state }) => state)), 'decide');
      if (lines.length === 0) return { receipt: null, repeated: false, conflicts };
      try {
        const receipt = await this.log.appendMany(this.conditional(lines), { ...this.call, w: 'majority' });
        return { receipt, repeated: receipt.repeated, conflicts };
      } catch (error) {
        if (['id-conflict', 'ids-known', 'ids-expired'].some((kind) => isRefusal(error, kind))) await this.read();
        if (this.isFound) return { receipt: null, repeated: true, conflicts };
        if (!(error instanceof ConflictError) || conflicts + 1 === attempts) throw error;
        this.mayBeStored ||= error.stored !== false;
      }
      await backOff(conflicts, signal);
    }
  }

  /** The options of a request, with the time that remains. */
  private get call(): CallOptions {
    const { signal, timeoutMs } = this.options;
    if (timeoutMs === undefined) return { signal };
    const leftMs = this.startedAt + timeoutMs - performance.now();
    if (leftMs <= 0) throw new TimeoutError(`the update did not finish within ${timeoutMs} ms`, false, null);
    return { signal, timeoutMs: leftMs };
  }

  private async read(): Promise<void> {
    let end = Number.POSITIVE_INFINITY;
    for (const fold of this.folds) {
      const { stream, last } = fold;
      const from = (last?.seq ?? 0) + 1;
      const range = this.log.range({ ...this.call, stream, from, minSeq: last, linearizable: true });
      for await (const batch of range.batches()) {
        for (const entry of batch.filter(({ seq }) => seq <= end)) {
          this.isFound ||= entry.id === this.id;
          fold.state = this.options.evolve(fold.state, entry);
          fold.last = entry;
        }
      }
      end = Math.min(end, range.end);
    }
  }

  /** Puts the version that was read on the first line of each stream. */
  private conditional(lines: readonly NewEntry[]): NewEntry[] {
    const { streams, allowUnchecked = false } = this.options;
    const unchecked = new Map(this.folds.map(({ stream, last }) => [stream, last?.version ?? 0]));
    const conditional = lines.map((line) => {
      const stream = line.stream ?? (streams.length === 1 ? streams[0] : undefined);
      if (stream === undefined) throw new TypeError('in an update of several streams, each entry must name its stream');
      if (line.id !== undefined) throw new TypeError('give the id to update, not to an entry that decide returns');
      const version = unchecked.get(stream);
      if (version === undefined) return { ...line, stream };
      if ((line.expectedVersion ?? version) !== version)
        throw new TypeError(`update sets the expectedVersion of "${stream}"; leave it out`);
      const id = unchecked.size === streams.length ? this.id : undefined;
      unchecked.delete(stream);
      return { ...line, id, stream, expectedVersion: version };
    });
    const isPartial = unchecked.size < streams.length;
    if (unchecked.size === 0 || (isPartial && allowUnchecked)) return conditional;
    const remedy = isPartial ? 'add one, or pass allowUnchecked' : 'add one';
    const [name] = unchecked.keys();
    throw new TypeError(`decide returned no entry for "${name}", so its version cannot be checked: ${remedy}`);
  }
}
