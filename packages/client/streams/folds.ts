/**
 * Reads the streams of an update (update.ts), and folds each into a state. All streams are read up to the
 * same commit, so a decision never sees half of an atomic append. Each read requires the log to hold the
 * resume token of the reads before it, so the states belong to one history.
 *
 * The first read (`load`) is *plain*, which means not linearizable. It saves a round trip through the broker,
 * but may miss entries. `confirm` reads the rest linearizably.
 *
 * Both try to get the streams together from `GET /stream-pages`, and read them one by one if that fails. For
 * a single stream, `confirm` uses the ordinary read at once.
 */
import type { Entry } from '../answers';
import { abortedError, isRefusal, SilenceError } from '../errors';
import type { Position } from '../position';
import type { PageParams, StreamStart } from '../read/stream-pages';
import type { CallOptions } from '../transport/call';
import { type Awaitable, isThenable } from '../values/awaitable';
import { tagOf } from '../values/json-text';
import { aheadError, type FoldVersion, foreignError, recordFolded, type Snapshots, trimmedError } from './snapshot';
import type { StreamLog } from './stream-log';

/** The state of one stream, as far as the stream has been read. */
export interface Fold<State> {
  readonly stream: string;
  state: State;
  version: number;
  /** The last entry that was read, or undefined if none was. */
  last: Position | undefined;
  /**
   * A resume token that covers the stream's last folded entry, or null if none is known. It comes from the
   * snapshot at first, and then from the reads.
   */
  token: string | null;
  /** Whether `token` comes from a snapshot, and no read has yet confirmed that the log holds it. */
  isUnproven: boolean;
}

/** The streams of an update, and the callbacks that fold them. */
export interface Folding<State> {
  readonly streams: readonly string[];
  readonly snapshots: Snapshots<State>;
  readonly foldVersion: FoldVersion | undefined;
  /**
   * Whether the caller has passed the option `start`, which holds the snapshots. Such a caller wants the
   * states after the update, so the appended entries are folded at once, and not when the states are first
   * accessed.
   */
  readonly keepsStates: boolean;
  readonly initial: (stream: string) => Awaitable<State>;
  readonly evolve: (state: State, entry: Entry) => Awaitable<State>;
  /** Whether `evolve` gets the entry. */
  readonly shows: (entry: Entry) => boolean;
  /** Converts an entry of the log into the entry that `evolve` gets. */
  readonly decode: (entry: Entry) => Awaitable<Entry>;
}

/** The signal and the deadline that limit the waits of an update. */
export interface Bounds {
  signal(): AbortSignal | undefined;
  /** Returns the options for the next request. */
  request(): CallOptions;
  /** Awaits a callback until the update's deadline or signal. */
  callback<T>(pending: PromiseLike<T>): Promise<T>;
}

/** The end of the master's log, committed or not, when it served a plain read. */
interface MasterEnd {
  readonly epoch: number;
  readonly head: number;
}

/** The result of `confirm`. */
export interface News {
  /** Whether the read has found further entries. */
  readonly hasChanged: boolean;
  /**
   * Whether the plain read may have missed an entry that was acknowledged before that read. A version
   * conflict may then be due to the stale read instead of a rival writer, so the update does not count it as
   * a failed attempt.
   */
  readonly wasStale: boolean;
}

export class Folds<State> {
  /** Whether the states are known to include every entry that was acknowledged before the update began. */
  isConfirmed = false;
  /** Whether this update's entry has been found in the log, by its id. */
  hasOwnEntry = false;
  /**
   * Whether `evolve` is known to return promises. If so, the appended entries are folded at once, and not
   * when the states of the result are first accessed.
   */
  isAsync: boolean;
  /** A resume token that covers everything that was folded, or null if no node has returned one. */
  token: string | null = null;
  readonly all: Fold<State>[] = [];
  /**
   * The end of the log at the plain read, or null unless the node that served it said that it is the master.
   */
  private masterEnd: MasterEnd | null = null;
  /**
   * The error of the last `GET /stream-pages`, if its node did not answer. The ordinary read that follows
   * counts that wait against its retry budget.
   */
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

  /** Gives each stream its first state, from its snapshot or from `initial`. */
  async begin(): Promise<void> {
    const { streams, snapshots, initial } = this.folding;
    for (const stream of streams) {
      const { state, version, token = null } = snapshots.usable.get(stream) ?? { state: initial(stream), version: 0 };
      const first = isThenable(state) ? await this.bounds.callback(state) : state;
      this.all.push({ stream, state: first, version, last: undefined, token, isUnproven: token !== null });
    }
  }

  /**
   * Does the first read, a plain read at the presumed master. If that read fails, or the node reports that it
   * is behind, the streams are read linearizably instead.
   */
  async load(): Promise<void> {
    if (await this.readTogether('master')) return;
    await this.readEach();
    this.isConfirmed = true;
  }

  /** Reads linearizably what the states lack, and folds it in. */
  async confirm(): Promise<News> {
    const { isConfirmed, masterEnd } = this;
    const news = { hasChanged: false, wasStale: false };
    const onEntry = ({ seq, epoch }: Entry): void => {
      news.hasChanged = true;
      // An entry is known to be newer than the plain read only if the same master wrote it after that read.
      const isLater = masterEnd !== null && epoch === masterEnd.epoch && seq > masterEnd.head;
      news.wasStale ||= !isConfirmed && !isLater;
    };
    // A single stream needs no common commit, and an ordinary read has the advantage that it retries.
    if (this.all.length === 1 || !(await this.readTogether('linearizable', onEntry))) await this.readEach(onEntry);
    this.isConfirmed = true;
    return news;
  }

  /**
   * Reads all streams up to one commit with `GET /stream-pages`. If they need several requests, the later
   * requests ask for the commit of the first.
   * @returns false if some or all streams were not read, so that the caller must read them one by one
   */
  private async readTogether(source: PageParams['source'], onEntry?: OnEntry): Promise<boolean> {
    const { all } = this;
    // A request may take only the first few of `starts`, and its tokens apply to all its streams. So only the
    // first start carries `held`, the token of the earlier reads.
    let held = this.token;
    for (let done = 0, params: PageParams = { source }; done < all.length;) {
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
      // The first response has fixed the commit, so the later requests need not be linearizable.
      params = { source: 'master', at };
      held = headers.get('Rlog-Position');
      // The tokens are recorded first, because any further read must belong to the same history as all these
      // pages.
      for (const page of pages) this.hold(page?.token ?? null);
      for (const page of pages) {
        const fold = all[done++] as Fold<State>;
        // A null page means that the response lacks a valid page for this stream. A lower version means that
        // the fold is ahead of this node's commit, for example because of its snapshot. The linearizable read
        // that follows fails if the log really is behind the fold.
        if (page === null || page.version < fold.version) return false;
        fold.isUnproven = false;
        fold.token = page.token ?? fold.token;
        await this.foldIn(fold, page.entries, onEntry);
        // A page may be incomplete. Further pages are requested while they bring entries, and an ordinary
        // read gets the rest.
        let hasProgressed = page.entries.length > 0;
        while (hasProgressed && fold.version < page.version) {
          const start = { stream: fold.stream, fromVersion: fold.version + 1, holds: holdsOf(fold, held) };
          const more = await this.log.pages([start], params, this.bounds.request());
          if (more instanceof SilenceError) this.silence = more;
          const entries = more instanceof SilenceError ? [] : (more?.pages[0]?.entries ?? []);
          await this.foldIn(fold, entries, onEntry);
          hasProgressed = entries.length > 0;
        }
        // The ordinary read may see a newer commit, so it must stop at the stream's last entry as of the
        // commit `at`. The page's token names that entry.
        if (fold.version < page.version)
          await this.readStream(fold, page.token === null ? at : seqOf(page.token), onEntry);
      }
    }
    return true;
  }

  /** Reads the streams linearizably one by one, all up to the commit of the first read. */
  private async readEach(onEntry?: OnEntry): Promise<void> {
    let end: number | null = null;
    for (const fold of this.all) {
      const commit: number = await this.readStream(fold, end, onEntry);
      end ??= commit;
    }
  }

  /**
   * Reads one stream linearizably, and folds its entries up to seq `end`, or all of them if `end` is null.
   * Returns the commit of the read.
   */
  private async readStream(fold: Fold<State>, end: number | null, onEntry?: OnEntry): Promise<number> {
    const { stream, last, version } = fold;
    const options = { ...this.bounds.request(), stream, fromVersion: version + 1, minSeq: last };
    const range = this.log.range({ ...options, linearizable: true }, holdsOf(fold, this.token));
    range.silence = this.silence;
    this.silence = undefined;
    try {
      for await (const batch of range.batches())
        await this.foldIn(fold, end === null ? batch : batch.filter(({ seq }) => seq <= end), onEntry);
    } catch (error) {
      if (isRefusal(error, 'other-history') && fold.isUnproven) throw foreignError(error, stream);
      throw isRefusal(error, 'trimmed') ? trimmedError(error, fold, this.folding.snapshots.ignored.get(stream)) : error;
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
    const { shows, decode, evolve } = this.folding;
    for (const entry of entries) {
      if (signal?.aborted) throw abortedError(signal, false);
      this.hasOwnEntry ||= entry.id === this.id;
      if (shows(entry)) {
        const decoded = decode(entry);
        const next = evolve(fold.state, isThenable(decoded) ? await this.bounds.callback(decoded) : decoded);
        this.isAsync ||= isThenable(next);
        advance(fold, isThenable(next) ? await this.bounds.callback(next) : next, fold.version + 1);
      }
      fold.version += 1;
      fold.last = entry;
      onEntry?.(entry);
    }
  }

  /** Makes `token` the token that later requests require, unless the current token has a higher seq. */
  private hold(token: string | null): void {
    if (token !== null && (this.token === null || seqOf(token) >= seqOf(this.token))) this.token = token;
  }
}

/** Stores the state that `evolve` has returned for the entry with this version. */
export function advance<State>(fold: Fold<State>, state: State, version: number): void {
  // `evolve` may have changed a snapshot's state in place, which must then not be reused with its old
  // version.
  if (state === fold.state) recordFolded(state, version);
  fold.state = state;
}

type OnEntry = (entry: Entry) => void;

/**
 * Returns the tokens that a node must hold to continue a fold: `read`, which is the token of the earlier
 * reads, and the snapshot's token while that is unproven.
 */
function holdsOf({ isUnproven, token }: Fold<unknown>, read: string | null): string[] {
  return [read, isUnproven && token !== read ? token : null].filter((each) => each !== null);
}

function seqOf(token: string): number {
  return Number.parseInt(token, 10);
}
