/**
 * Folds the streams of an update into states, all up to one commit, so that a decision never sees half
 * of an atomic append. Every read holds the token of the reads before it, so the states are of one history.
 *
 * The first read is plain: it costs no round through the broker, and may lack entries. `confirm` reads
 * the rest linearizably. Both get all streams with one request, and read them one by one if that fails.
 */
import type { Entry } from '../answers';
import { abortedError, isRefusal, SilenceError } from '../errors';
import type { Position } from '../position';
import type { PageParams, StreamStart } from '../read/stream-pages';
import type { CallOptions } from '../transport/call';
import { type Awaitable, isThenable } from '../values/awaitable';
import { tagOf } from '../values/json-text';
import { aheadError, foreignError, recordFolded, type Snapshot, trimmedError } from './snapshot';
import type { StreamLog } from './stream-log';

/** A stream as far as it was read. */
export interface Fold<State> {
  readonly stream: string;
  state: State;
  version: number;
  /** The last entry that was read. */
  last: Position | undefined;
  /** Names the log up to its last entry: the token of its snapshot, then of its reads. */
  token: string | null;
  /** No node has been found to hold the token of its snapshot yet. */
  isUnproven: boolean;
}

export interface Folding<State> {
  readonly streams: readonly string[];
  readonly snapshots: ReadonlyMap<string, Snapshot<State>>;
  /** The caller works with snapshots, so it wants the states after the update. */
  readonly keepsStates: boolean;
  readonly initial: (stream: string) => Awaitable<State>;
  readonly evolve: (state: State, entry: Entry) => Awaitable<State>;
  /** Makes of an entry what `evolve` gets. */
  readonly decode: (entry: Entry) => Awaitable<Entry>;
}

/** What bounds the waits of an update. */
export interface Bounds {
  signal(): AbortSignal | undefined;
  /** The options of the next request. */
  request(): CallOptions;
  /** Awaits a callback until the update's deadline or signal. */
  callback<T>(pending: PromiseLike<T>): Promise<T>;
}

/** The end of the master's log, committed or not, when it served a plain read. */
interface MasterEnd {
  readonly epoch: number;
  readonly head: number;
}

/** What `confirm` has found. */
export interface News {
  readonly hasChanged: boolean;
  /** The plain read may have lacked an entry that was acknowledged before it. */
  readonly wasStale: boolean;
}

export class Folds<State> {
  /** The states include every entry that was acknowledged before the update began. */
  isConfirmed = false;
  /** The log has an entry with the update's id. */
  hasOwnEntry = false;
  /** `evolve` is known to return promises. */
  isAsync: boolean;
  /** A log that holds this token has everything that was folded. Null if no node has given one. */
  token: string | null = null;
  readonly all: Fold<State>[] = [];
  /** Null unless the node that served the plain read said that it is the master. */
  private masterEnd: MasterEnd | null = null;
  /** Has ended the last shared request, and is left to the ordinary read that follows. */
  private silence: SilenceError | undefined;

  constructor(
    private readonly log: StreamLog,
    readonly folding: Folding<State>,
    private readonly id: string,
    private readonly bounds: Bounds,
  ) {
    this.isAsync = tagOf(folding.evolve) === 'AsyncFunction';
  }

  get states(): State[] {
    return this.all.map(({ state }) => state);
  }

  get versions(): Map<string, number> {
    return new Map(this.all.map(({ stream, version }) => [stream, version]));
  }

  /** Gives each stream its first state. */
  async begin(): Promise<void> {
    const { streams, snapshots, initial } = this.folding;
    for (const stream of streams) {
      const { state, version, token = null } = snapshots.get(stream) ?? { state: initial(stream), version: 0 };
      const first = isThenable(state) ? await this.bounds.callback(state) : state;
      this.all.push({ stream, state: first, version, last: undefined, token, isUnproven: token !== null });
    }
  }

  /** The first read. It is linearizable after all if the node cannot serve it, or is behind. */
  async load(): Promise<void> {
    if (await this.readTogether('master')) return;
    await this.readEach();
    this.isConfirmed = true;
  }

  async confirm(): Promise<News> {
    const { isConfirmed, masterEnd } = this;
    const news = { hasChanged: false, wasStale: false };
    const onEntry = ({ seq, epoch }: Entry): void => {
      news.hasChanged = true;
      // Only what that very master wrote after the read is known to be later.
      const isLater = masterEnd !== null && epoch === masterEnd.epoch && seq > masterEnd.head;
      news.wasStale ||= !isConfirmed && !isLater;
    };
    // One stream needs no common commit, and an ordinary read has the retries.
    if (this.all.length === 1 || !(await this.readTogether('linearizable', onEntry))) await this.readEach(onEntry);
    this.isConfirmed = true;
    return news;
  }

  /** @returns false when only some streams were advanced, or none */
  private async readTogether(source: PageParams['source'], onEntry?: OnEntry): Promise<boolean> {
    const { all } = this;
    let held = this.token;
    for (let done = 0, params: PageParams = { source }; done < all.length; ) {
      const starts = all.slice(done).map((fold, nth): StreamStart => {
        return {
          stream: fold.stream,
          fromVersion: fold.version + 1,
          holds: holdsOf(fold, nth === 0 ? held : null),
        };
      });
      const answer = await this.log.pages(starts, params, this.bounds.request());
      if (answer instanceof SilenceError) this.silence = answer;
      if (answer === null || answer instanceof SilenceError || answer.headers.has('Rlog-Stale')) return false;
      const { headers, pages } = answer;
      const at = Number(headers.get('Rlog-Commit'));
      if (done === 0 && headers.get('Rlog-Role') === 'master')
        this.masterEnd = { epoch: Number(headers.get('Rlog-Epoch')), head: Number(headers.get('Rlog-Head')) };
      params = { source: 'master', at };
      held = headers.get('Rlog-Position');
      // Before any further read, which has to be of the same history as all of these pages.
      for (const page of pages) this.hold(page?.token ?? null);
      for (const page of pages) {
        const fold = all[done++] as Fold<State>;
        if (page === null || page.version < fold.version) return false;
        fold.isUnproven = false;
        fold.token = page.token ?? fold.token;
        await this.foldIn(fold, page.entries, onEntry);
        for (let { length } = page.entries; length > 0 && fold.version < page.version; ) {
          const start = { stream: fold.stream, fromVersion: fold.version + 1, holds: holdsOf(fold, held) };
          const more = await this.log.pages([start], params, this.bounds.request());
          if (more instanceof SilenceError) this.silence = more;
          const entries = more instanceof SilenceError ? [] : (more?.pages[0]?.entries ?? []);
          await this.foldIn(fold, entries, onEntry);
          ({ length } = entries);
        }
        if (fold.version < page.version)
          await this.readStream(fold, page.token === null ? at : seqOf(page.token), onEntry);
      }
    }
    return true;
  }

  private async readEach(onEntry?: OnEntry): Promise<void> {
    let end: number | null = null;
    for (const fold of this.all) {
      const commit: number = await this.readStream(fold, end, onEntry);
      end ??= commit;
    }
  }

  /** Folds the entries up to seq `end`, read linearizably. Returns the commit of the read. */
  private async readStream(fold: Fold<State>, end: number | null, onEntry?: OnEntry): Promise<number> {
    const { stream, last, version } = fold;
    // Nodes of earlier releases lack `fromVersion`, so only a snapshot uses it.
    const start = last === undefined && version > 0 ? { fromVersion: version + 1 } : { from: (last?.seq ?? 0) + 1 };
    const options = { ...this.bounds.request(), stream, ...start, minSeq: last, linearizable: true };
    const range = this.log.range(options, holdsOf(fold, this.token));
    range.silence = this.silence;
    this.silence = undefined;
    try {
      for await (const batch of range.batches())
        await this.foldIn(fold, end === null ? batch : batch.filter(({ seq }) => seq <= end), onEntry);
    } catch (error) {
      if (isRefusal(error, 'other-history') && fold.isUnproven) throw foreignError(error, stream);
      throw isRefusal(error, 'trimmed') ? trimmedError(error, stream, fold.version) : error;
    }
    if (range.version !== null && range.version < version)
      throw aheadError(stream, { snapshot: version, log: range.version });
    fold.isUnproven = false;
    fold.token = range.token ?? fold.token;
    this.hold(range.token);
    return range.end;
  }

  private async foldIn(fold: Fold<State>, entries: readonly Entry[], onEntry?: OnEntry): Promise<void> {
    const signal = this.bounds.signal();
    const { decode, evolve } = this.folding;
    for (const entry of entries) {
      if (signal?.aborted) throw abortedError(signal, false);
      this.hasOwnEntry ||= entry.id === this.id;
      const decoded = decode(entry);
      const next = evolve(fold.state, isThenable(decoded) ? await this.bounds.callback(decoded) : decoded);
      this.isAsync ||= isThenable(next);
      const state = isThenable(next) ? await this.bounds.callback(next) : next;
      fold.version += 1;
      advance(fold, state, fold.version);
      fold.last = entry;
      onEntry?.(entry);
    }
  }

  private hold(token: string | null): void {
    if (token !== null && (this.token === null || seqOf(token) >= seqOf(this.token))) this.token = token;
  }
}

/** Takes what `evolve` has returned for the entry with this version. */
export function advance<State>(fold: Fold<State>, state: State, version: number): void {
  if (state === fold.state) recordFolded(state, version);
  fold.state = state;
}

type OnEntry = (entry: Entry) => void;

/** The tokens that a node must hold to continue a fold, after the reads that `read` names. */
function holdsOf({ isUnproven, token }: Fold<unknown>, read: string | null): string[] {
  return [read, isUnproven && token !== read ? token : null].filter((each) => each !== null);
}

function seqOf(token: string): number {
  return Number.parseInt(token, 10);
}
