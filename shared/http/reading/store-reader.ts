/**
 * Implements `LogReader` over the store. It translates seqs to the store's record indexes, and hides the
 * entries above the head that the node's state machine reports.
 */
import type { OutlineView } from '#protocol/log/outline';
import { entryOf, type LogRecord } from '#protocol/record';
import { StreamLookup, type StreamSource } from '#protocol/stream-lookup';
import type { ConsumerNames } from '#storage/consumer-names';
import type { FilterLookup } from '#storage/filter-lookup';
import { type EntryBytes, type LogStore, StorageError, TrimmedError } from '#storage/log-store';
import { ProblemError } from '../problem';
import type { ForeignLog, LogReader, ReaderPosition, ReadRange } from './log-reader';
import { type Staleness, staleNode } from './staleness';

/**
 * The maximum number of records in one read. With small entries, a read reaches this limit before `maxBytes`.
 */
const RECORDS_MAX = 16_384;

const NO_ENTRIES: EntryBytes = { bytes: new Uint8Array(0), count: 0 };

/** A pending call of `whenVisible`. */
interface Waiter {
  readonly seq: number;
  readonly committed: boolean;
  readonly wake: () => void;
}

/** The reader of one node. `currentPosition` asks the node's state machine. */
export class StoreReader implements LogReader {
  readonly streams: StreamLookup;
  private readonly waiters = new Set<Waiter>();
  /**
   * A lower bound of the seqs in `waiters`, or infinity. While the head is below it, `moved` need not go
   * through the waiters.
   */
  private lowestAwaited = Number.POSITIVE_INFINITY;
  private readonly watchers: (() => void)[] = [];

  constructor(
    private readonly store: LogStore,
    readonly outline: OutlineView,
    private readonly currentPosition: () => ReaderPosition,
    /** Called for each read that meets a damaged record. */
    private readonly onDamage: (error: StorageError) => void = () => undefined,
    /**
     * Describes this node's log if its master has another log, and returns null otherwise. The owner must
     * call `moved` when the result changes.
     */
    readonly foreign: () => ForeignLog | null = () => null,
    readonly staleness: () => Staleness | null = () => null,
  ) {
    this.streams = new StreamLookup(this.streamIndex(), outline);
  }

  get consumers(): ConsumerNames {
    return this.store.consumers;
  }

  get filters(): FilterLookup {
    return this.store.filters;
  }

  get readCount(): number {
    return this.store.readCount;
  }

  get rewriteCount(): number {
    return this.store.rewriteCount;
  }

  position(): ReaderPosition {
    return this.currentPosition();
  }

  async read({ from, to, maxBytes }: ReadRange): Promise<readonly Uint8Array[]> {
    const range = this.visible(from, to);
    if (range === null) return [];
    const limits = { to: range.last, maxBytes, maxRecords: RECORDS_MAX };
    const records = await this.awaitRead(this.store.read(range.first, limits), []);
    return records.filter(({ control }) => control === null).map(({ bytes }) => bytes);
  }

  async readJoined(asked: ReadRange & { readonly separator: number }): Promise<EntryBytes> {
    const { from, to, maxBytes, separator, allocate } = asked;
    const range = this.visible(from, to);
    if (range === null) return NO_ENTRIES;
    const limits = { to: range.last, maxBytes, maxRecords: RECORDS_MAX, allocate };
    return this.awaitRead(this.store.readEntries(range.first, limits, separator), NO_ENTRIES);
  }

  async readAt(seqs: readonly number[], maxBytes: number): Promise<readonly LogRecord[]> {
    return this.awaitRead(this.store.readAt(this.indexesOf(seqs), maxBytes), []);
  }

  async readJoinedAt(seqs: readonly number[], maxBytes: number, separator: number): Promise<EntryBytes> {
    return this.awaitRead(this.store.readEntriesAt(this.indexesOf(seqs), maxBytes, separator), NO_ENTRIES);
  }

  async readSlice(seq: number, offset: number, length: number): Promise<Buffer | null> {
    const [index] = this.indexesOf([seq]);
    if (index === undefined) return null;
    const bytes = await this.awaitRead(this.store.readSlice(index, offset, length), null);
    const { first, head } = this.currentPosition();
    return seq < first || seq > head ? null : bytes;
  }

  /**
   * Returns the record indexes of the seqs, or an empty list if any seq is above the head or not in the
   * outline.
   */
  private indexesOf(seqs: readonly number[]): readonly number[] {
    const { head } = this.currentPosition();
    const indexes = seqs.map((seq) => (seq > head ? null : this.outline.indexOf(seq)));
    return indexes.every((index) => index !== null) ? indexes : [];
  }

  lookUp<T>(find: () => T): Promise<T> {
    return this.store.lookUp(find);
  }

  private streamIndex(): StreamSource {
    const { store } = this;
    return {
      get baseIndex() {
        return store.baseIndex;
      },
      streamAt: (stream, index) => this.unlessInstallingSnapshot(() => store.streamAt(stream, index)),
      positionAt: (stream, index) => this.unlessInstallingSnapshot(() => store.positionAt(stream, index)),
      streamPostings: (stream, scan) => this.unlessInstallingSnapshot(() => store.streamPostings(stream, scan)),
    };
  }

  /**
   * Runs a lookup of the stream index, or throws a `ProblemError` (503) while a snapshot is being installed.
   * The store installs a snapshot before the state machine learns of it. In between, the store's index and
   * the outline describe different logs.
   */
  private unlessInstallingSnapshot<T>(find: () => T): T {
    const { baseIndex } = this.store;
    // In a normal trim, the state machine raises `first` before the store drops any records. So a base beyond
    // the outline's end, or at a seq that is still retained, comes from a snapshot.
    const isStoreAhead =
      baseIndex > this.outline.lastIndex || this.outline.seqAt(baseIndex) >= this.currentPosition().first;
    if (isStoreAhead) throw new ProblemError(staleNode('catching-up'));
    return this.reportingDamage(find);
  }

  private reportingDamage<T>(find: () => T): T {
    try {
      return find();
    } catch (error) {
      this.reportDamage(error);
      throw error;
    }
  }

  /**
   * Returns the record indexes of the seqs `from` and `to`, with `to` capped at the head, or null for an
   * empty range.
   */
  private visible(from: number, to: number): { readonly first: number; readonly last: number } | null {
    const first = this.outline.indexOf(from);
    const last = this.outline.indexOf(Math.min(to, this.currentPosition().head));
    return first === null || last === null || last < first ? null : { first, last };
  }

  /**
   * Awaits a read, and reports damage that it meets. If the store has dropped the first record, returns the
   * fallback value `trimmed` instead of rejecting.
   */
  private async awaitRead<T>(reading: Promise<T>, trimmed: T): Promise<T> {
    try {
      return await reading;
    } catch (error) {
      if (error instanceof TrimmedError) return trimmed;
      this.reportDamage(error);
      throw error;
    }
  }

  private reportDamage(error: unknown): void {
    if (error instanceof StorageError && error.code === 'damaged') this.onDamage(error);
  }

  async findId(id: string): Promise<number | null> {
    const seq = this.reportingDamage(() => this.store.seqOfId(id));
    // For an id in the generated format, the store only derives the seq from the id. The entry at that seq
    // may have another id, so it is read and compared. A trimmed entry cannot be compared.
    if (seq === null || seq < this.currentPosition().first) return seq;
    const [entry] = await this.read({ from: seq, to: seq, maxBytes: 1 });
    return entry !== undefined && entryOf(entry).id === id ? seq : null;
  }

  whenVisible(
    seq: number,
    {
      timeoutMs,
      signal,
      committed = false,
    }: { readonly timeoutMs: number | null; readonly signal: AbortSignal; readonly committed?: boolean },
  ): Promise<boolean> {
    if (isReached({ seq, committed }, this.currentPosition())) return Promise.resolve(true);
    if (signal.aborted) return Promise.resolve(false);
    return new Promise((resolve) => {
      const end = (visible: boolean) => {
        this.waiters.delete(waiter);
        clearTimeout(timer);
        signal.removeEventListener('abort', abort);
        resolve(visible);
      };
      const abort = () => end(false);
      const waiter = { seq, committed, wake: () => end(true) };
      const timer = timeoutMs === null ? undefined : setTimeout(abort, timeoutMs);
      signal.addEventListener('abort', abort, { once: true });
      this.waiters.add(waiter);
      this.lowestAwaited = Math.min(this.lowestAwaited, seq);
    });
  }

  watch(moved: () => void): void {
    this.watchers.push(moved);
  }

  /**
   * Calls the callbacks of `watch`, and resolves the calls of `whenVisible` whose seq has been reached. The
   * owner calls this whenever a position may have changed.
   */
  moved(): void {
    for (const watcher of this.watchers) watcher();
    const position = this.currentPosition();
    if (position.head < this.lowestAwaited) return;
    for (const waiter of [...this.waiters]) if (isReached(waiter, position)) waiter.wake();
    this.lowestAwaited = Number.POSITIVE_INFINITY;
    for (const { seq } of this.waiters) this.lowestAwaited = Math.min(this.lowestAwaited, seq);
  }
}

function isReached({ seq, committed }: Omit<Waiter, 'wake'>, { head, commit }: ReaderPosition): boolean {
  return seq <= (committed ? commit : head);
}
