/**
 * Implements the log store in memory, for LOG_STORE=memory and for tests. The log is lost with the process,
 * so every start creates a new store with a new id.
 *
 * Every change takes effect within the call, and counts as durable at once. Only the result is delivered
 * asynchronously.
 */
import { randomBytes } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { EntryContent } from '#protocol/entry';
import { ErasureSelection, erasureAt } from '#protocol/erasure';
import { type HardState, NO_HARD_STATE } from '#protocol/hard-state';
import { LogOutline } from '#protocol/log/outline';
import { NO_DAMAGE } from '#protocol/log/repair';
import type { LogRecord } from '#protocol/record';
import type { StreamPosting } from '#protocol/stream';
import { StreamIndex, type StreamRange } from '#protocol/stream-index';
import { ConsumerNames } from './consumer-names';
import { type LogBase, NO_BASE } from './disk/format/base';
import { encodeGroup, FrameKind, runningAfter } from './disk/format/frame';
import { FilterIndex } from './disk/indexes/filters/filter-index';
import type { Found } from './disk/indexes/runs/postings';
import { isTextOf, storedHashOf, UNKNOWN_TEXT } from './disk/indexes/text-hash';
import { copyOfPart, joinEntries, withinLimits } from './disk/segments/reading/tail-cache';
import {
  type EntryBytes,
  type ErasureStatus,
  type FinishedErasure,
  type FrameBytes,
  finishedErasureOf,
  type LogStore,
  type ReadLimits,
  type SnapshotPiece,
  type SnapshotProgress,
  TrimmedError,
} from './log-store';
import { seqOfGeneratedId, seqOfNamed, takeRecords } from './record-kind';
import { closedFault } from './storage-fault';
import { checkExtends } from './store-identity';

/** The number of records that an erasure examines in one turn of the event loop. */
const ERASED_PER_TURN = 2_048;

/** The base without the salt for the hashes of ids. This store keeps the ids themselves. */
type MemoryBase = Omit<LogBase, 'salt'>;

/** The state that a closed store passes to its successor in the same process. */
interface Kept {
  readonly storeId: string;
  readonly hardState: HardState;
  readonly base: MemoryBase;
  /** The ids of the records up to the base. */
  readonly baseIds: ReadonlyMap<string, Found>;
  readonly baseStreams: StreamIndex;
  readonly records: readonly LogRecord[];
  readonly erasedIndex?: number;
}

/**
 * The `LogStore` of kind `memory`. After `close`, reads, lookups and changes fail with a `StorageError`
 * `closed`.
 */
export class MemoryLogStore implements LogStore {
  readonly storeId: string;
  readonly kind = 'memory';
  /**
   * The outline of the log when this store was created. The caller takes this copy over and keeps it up to
   * date, while the store uses its own `outline`.
   */
  readonly opened = new LogOutline();
  /** The last record's place in its atomic append, if any, when this store was created. */
  readonly openedPart: LogRecord['part'];
  /** The permission to bootstrap is a file, and this store has no folder. */
  readonly mayBootstrap = false;
  readonly shortage = null;
  readonly losses = [];
  readonly damage = NO_DAMAGE;
  readonly scrubbedAt = null;
  readonly syncs = null;
  readonly dropPoints = [];
  hardState: HardState;

  /**
   * Set by `renew`, which asks for a new store id at the next open. `reopened` then returns an empty store.
   */
  private isRenewalAsked = false;
  private readonly outline = new LogOutline();
  private base: MemoryBase;
  /** The records after the base. */
  private readonly records: LogRecord[] = [];
  /** The running CRC-32 after each element of `records`. */
  private readonly running: number[] = [];
  /**
   * The id index: the entries whose ids were chosen by clients. Each `value` is a hash of the entry's
   * content, which outlives a trim of the entry. An id that the master generated contains its entry's seq,
   * and needs no index.
   */
  private readonly named = new Map<string, Found>();
  private readonly streams: StreamIndex;
  readonly consumers = new ConsumerNames(() => ({
    first: Math.max(this.outline.firstSeqAt(this.hardState.commit), this.outline.seqAt(this.baseIndex) + 1),
    purge: this.outline.purgeAt(this.hardState.commit),
  }));
  readonly filters: FilterIndex = new FilterIndex({
    store: this,
    outline: this.outline,
    stableIndex: () => this.durableIndex,
  });
  rewriteCount = 0;
  /** The index of the newest erase record that has been applied. */
  private erasedIndex: number;
  private erasing: Promise<readonly FinishedErasure[]> | null = null;
  private closed = false;

  /** @param kept the state of a closed store of this process. By default the store is new and empty. */
  constructor(
    kept: Kept = {
      storeId: randomBytes(8).toString('hex'),
      hardState: NO_HARD_STATE,
      base: NO_BASE,
      baseIds: new Map(),
      baseStreams: new StreamIndex(),
      records: [],
    },
  ) {
    this.storeId = kept.storeId;
    this.hardState = kept.hardState;
    this.base = kept.base;
    this.erasedIndex = kept.erasedIndex ?? 0;
    this.streams = kept.baseStreams;
    for (const each of [this.opened, this.outline]) each.restore(kept.base.outline);
    for (const [id, entry] of kept.baseIds) this.named.set(id, entry);
    for (const record of kept.records) this.opened.append(record);
    this.openedPart = kept.records.at(-1)?.part;
    this.take(kept.records);
  }

  get readCount(): number {
    return 0;
  }

  get syncCount(): number {
    return 0;
  }

  /** Does nothing, because there is no disk to time. */
  probe(): Promise<void> {
    return Promise.resolve();
  }

  /** Returns an open store with the contents of this one, for a node that changes its role. */
  reopened(): MemoryLogStore {
    // As after a restart, the node fetches the log again under a new store id.
    if (this.isRenewalAsked) return new MemoryLogStore();
    const { storeId, hardState, base, records, erasedIndex } = this;
    const baseIds = new Map([...this.named].filter(([, { index }]) => index <= this.baseIndex));
    const baseStreams = this.streams.copyUpTo(this.baseIndex);
    return new MemoryLogStore({ storeId, hardState, base, baseIds, baseStreams, records, erasedIndex });
  }

  get durableIndex(): number {
    return this.outline.lastIndex;
  }

  get baseIndex(): number {
    return this.base.outline.lastIndex;
  }

  get checksum(): number {
    return this.running.at(-1) ?? this.base.running;
  }

  get bytes(): number {
    return this.records.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  async append(records: readonly LogRecord[]): Promise<void> {
    this.checkOpen();
    this.take(records);
  }

  private take(records: readonly LogRecord[]): void {
    const kinds = takeRecords(this.outline, records);
    records.forEach((record, at) => {
      this.running.push(runningAfter(record, this.checksum));
      this.records.push(record);
      this.streams.add(record);
      this.consumers.add(record);
      if (kinds[at] === FrameKind.namedEntry && record.id !== null)
        this.named.set(record.id, { index: record.index, value: storedHashOf(record.bytes) });
    });
  }

  async saveHardState(hardState: HardState): Promise<void> {
    this.checkOpen();
    checkExtends(this.hardState.identity, hardState.identity);
    this.hardState = hardState;
  }

  async renew(): Promise<void> {
    this.checkOpen();
    this.isRenewalAsked = true;
  }

  /** Does nothing, because a log in memory has no holes. */
  async patch(): Promise<void> {
    this.checkOpen();
  }

  /** Does nothing, because a log in memory has no holes. */
  async reread(): Promise<void> {
    this.checkOpen();
  }

  async consumePermission(): Promise<void> {
    this.checkOpen();
  }

  async truncateAfter(index: number): Promise<void> {
    this.checkOpen();
    if (index < this.baseIndex) throw new TrimmedError(index, this.baseIndex);
    for (const { id, index: at } of this.records.splice(index - this.baseIndex)) {
      if (id !== null && this.named.get(id)?.index === at) this.named.delete(id);
    }
    this.running.length = this.records.length;
    this.streams.truncateAfter(index);
    this.outline.truncateAfter(index);
    this.filters.truncateAfter(this.outline.lastSeq);
  }

  async dropUpTo(index: number): Promise<void> {
    this.checkOpen();
    if (index > this.hardState.commit)
      throw new Error(`record ${index} is to be dropped, and only ${this.hardState.commit} are known to be committed`);
    const count = index - this.baseIndex;
    if (count <= 0) return;
    const running = this.running[count - 1] ?? this.base.running;
    this.base = { running, outline: this.outline.factsUpTo(index) };
    this.streams.dropUpTo(index);
    this.consumers.purgeBelow(this.outline.purgeAt(this.hardState.commit));
    this.records.splice(0, count);
    this.running.splice(0, count);
    await this.filters.purgeUpTo(this.outline.seqAt(index));
  }

  get erasure(): ErasureStatus {
    const { erasedIndex: finishedIndex } = this;
    const isPending = this.outline.erasureAt(this.hardState.commit) > finishedIndex;
    return { finishedIndex, appliedIndex: finishedIndex, isPending };
  }

  erase(): Promise<readonly FinishedErasure[]> {
    this.erasing ??= this.applyErasures().finally(() => (this.erasing = null));
    return this.erasing;
  }

  private async applyErasures(): Promise<readonly FinishedErasure[]> {
    this.checkOpen();
    const { outline, named } = this;
    const pending = outline.erasuresBetween(this.erasedIndex, this.hardState.commit);
    const last = pending.at(-1);
    if (last === undefined) return [];
    const erasures = pending.map((index) => erasureAt(outline, index, this.records[index - this.baseIndex - 1]));
    const selection = new ErasureSelection(erasures.map(({ control }) => control));
    await this.filters.withdraw({ first: 1, last: outline.seqAt(last) });
    for (let from = 1; from < last; from += ERASED_PER_TURN) {
      this.blank(selection, Math.max(from, this.baseIndex + 1), Math.min(from + ERASED_PER_TURN, last));
      await nextTurn();
      this.checkOpen();
    }
    if (this.baseIndex > 0)
      for (const [id, { index }] of named)
        if (index <= this.baseIndex && selection.mayName(outline.seqAt(index)))
          named.set(id, { index, value: UNKNOWN_TEXT });
    this.erasedIndex = last;
    this.filters.resume();
    return erasures.map(finishedErasureOf);
  }

  /**
   * Blanks the selected entries from the index `from` to just before `end`, and continues the running CRC.
   */
  private blank(selection: ErasureSelection, from: number, end: number): void {
    const { records, running, named, baseIndex } = this;
    for (let at = from - baseIndex - 1; at < end - baseIndex - 1; at += 1) {
      const record = records[at] as LogRecord;
      const blank = selection.changes(record) ? selection.blankOf(record) : null;
      records[at] = blank ?? record;
      running[at] = runningAfter(blank ?? record, running[at - 1] ?? this.base.running);
      if (blank === null) continue;
      this.rewriteCount += 1;
      if (blank.id !== null && named.get(blank.id)?.index === blank.index)
        named.set(blank.id, { index: blank.index, value: UNKNOWN_TEXT });
    }
  }

  /** Does nothing, because this store never sets records aside. */
  pruneSetAside(): Promise<void> {
    return Promise.resolve();
  }

  /**
   * Always returns the base, so that a limit on the log's bytes keeps every record. The master does not trim
   * while any member has a memory store.
   */
  indexKeeping(): number {
    return this.baseIndex;
  }

  async read(from: number, limits: ReadLimits): Promise<readonly LogRecord[]> {
    this.checkOpen();
    const first = Math.max(from, 1);
    if (first <= this.baseIndex) throw new TrimmedError(first, this.baseIndex);
    return withinLimits(this.records, first - this.baseIndex - 1, limits);
  }

  async readAt(indexes: readonly number[], maxBytes: number): Promise<readonly LogRecord[]> {
    this.checkOpen();
    const [first] = indexes;
    if (first !== undefined && first <= this.baseIndex) throw new TrimmedError(first, this.baseIndex);
    const records: LogRecord[] = [];
    let bytes = 0;
    for (const index of indexes) {
      const record = this.records[index - this.baseIndex - 1];
      if (record === undefined || bytes > maxBytes) break;
      records.push(record);
      bytes += record.bytes.length;
    }
    return records;
  }

  async readEntriesAt(indexes: readonly number[], maxBytes: number, separator: number): Promise<EntryBytes> {
    return joinEntries(await this.readAt(indexes, maxBytes), separator);
  }

  async lookUp<T>(find: () => T): Promise<T> {
    return find();
  }

  prefetch(): null {
    return null;
  }

  async readEntries(from: number, limits: ReadLimits, separator: number): Promise<EntryBytes> {
    return joinEntries(await this.read(from, limits), separator);
  }

  async readSlice(index: number, offset: number, length: number): Promise<Buffer | null> {
    const [record] = await this.readAt([index], 0);
    return record === undefined ? null : copyOfPart(record, offset, length);
  }

  async readFrames(from: number, limits: ReadLimits): Promise<FrameBytes> {
    const records = await this.read(from, limits);
    const kinds = records.map(({ id, control }) => {
      if (control !== null) return FrameKind.control;
      return id !== null && this.named.has(id) ? FrameKind.namedEntry : FrameKind.entry;
    });
    const group = encodeGroup([{ records, kinds }], await this.checksumAt(from - 1));
    if (group === null) throw new Error(`record ${from} is not in the log`);
    return group;
  }

  seqOfId(id: string): number | null {
    this.checkOpen();
    const seq = seqOfGeneratedId(this.outline, id);
    if (seq !== null) return seq;
    const found = this.named.get(id);
    return found === undefined ? null : seqOfNamed(this.outline, found.index, this.hardState.commit);
  }

  streamAt(stream: string, upToIndex: number): StreamPosting | null {
    this.checkOpen();
    return this.streams.streamAt(stream, upToIndex);
  }

  positionAt(stream: string, upToIndex: number): number | null {
    this.checkOpen();
    return this.streams.positionAt(stream, upToIndex);
  }

  streamPostings(stream: string, range: StreamRange): StreamPosting[] {
    this.checkOpen();
    return this.streams.streamPostings(stream, range);
  }

  /** Returns whether the entry with this id had this content, or null if the id is generated or unknown. */
  hadText(id: string, content: EntryContent): boolean | null {
    this.checkOpen();
    if (seqOfGeneratedId(this.outline, id) !== null) return null;
    const found = this.named.get(id);
    return found === undefined ? null : isTextOf(found.value, content);
  }

  /**
   * Has no snapshot to offer. A store in memory cannot install a snapshot either, so the master does not trim
   * a log with such a member.
   */
  async readSnapshot(): Promise<SnapshotPiece | null> {
    this.checkOpen();
    return null;
  }

  async takeSnapshot(): Promise<SnapshotProgress> {
    throw new Error('a memory store cannot install a snapshot');
  }

  installSnapshot(): Promise<void> {
    return this.takeSnapshot().then(() => undefined);
  }

  installIndexes(): Promise<boolean> {
    return this.takeSnapshot().then(() => false);
  }

  async checksumAt(index: number): Promise<number> {
    this.checkOpen();
    if (index === 0) return 0;
    if (index < this.baseIndex) throw new TrimmedError(index, this.baseIndex);
    return this.running[index - this.baseIndex - 1] ?? this.base.running;
  }

  async settled(): Promise<void> {
    // The ids stay in memory, so there are no index writes to wait for.
  }

  async close(): Promise<void> {
    this.closed = true;
    await this.filters.close();
  }

  private checkOpen(): void {
    if (this.closed) throw closedFault();
  }
}
