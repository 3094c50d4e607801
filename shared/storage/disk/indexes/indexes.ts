/**
 * Keeps the two indexes of a disk store in step with its log, and defines their keys and values. Each index
 * is a `KeyIndex`, which stores one *posting* (the key's hash, the record index and a value) for each key of
 * an entry:
 *
 *     ids/*       a client's id     →  the hash of the entry's content (text-hash.ts)
 *     streams/*   a stream's name   →  the entry's version
 *                 "#" and the name  →  the consumer's position (last processed seq), if the entry has one
 *
 * The indexes are separate because ids may expire, while the newest version of a stream never does. The
 * folder `streams` is created with its first run, so a store of format 2 never has it.
 *
 * If the open meets a hole (damaged records) whose postings are in no run, the indexes have a *gap*. Until a
 * repair fills it, later postings stay in memory, and a lookup whose answer may lie in the gap throws
 * `repairing`.
 */

import { join } from 'node:path';
import { FENCE_TYPE } from '#protocol/bookkeeping';
import type { OutlineView } from '#protocol/log/outline';
import { decodeRecord, type LogRecord } from '#protocol/record';
import type { StreamPosting } from '#protocol/stream';
import type { StreamLookups, StreamRange } from '#protocol/stream-index';
import { ConsumerNames, type SavedConsumers } from '#storage/consumer-names';
import type { LogStore, StorageError } from '#storage/log-store';
import { isLost, lostFault, repairingFault } from '#storage/storage-fault';
import type { LogBase } from '../format/base';
import { IDS, isUpgraded, STREAMS } from '../format/files';
import { type Frame, FrameKind, type KindedRecords } from '../format/frame';
import type { Gatherer } from '../io/gathering/gatherer';
import type { DamagedRange } from '../segments/damaged-ranges';
import { KeyIndex, type KeyIndexOptions, type SavedPostings } from './key-index';
import { BlockCache } from './runs/block-cache';
import type { KeyHash } from './runs/hash';
import type { Found } from './runs/postings';
import { MEMTABLE_POSTINGS } from './runs/runs';
import { storedHashOf } from './text-hash';

/** The prefix of the keys for positions. No stream name contains this character. */
const POSITION_PREFIX = '#';
/** The capacity of the `heads` cache, which then takes about 6 MB. The cache is cleared when it is full. */
const HEADS_MAX = 32_768;
/** The number of postings (3 MB) that each index may hold in memory while a gap prevents flushes. */
const UNFLUSHED_MAX = 8 * MEMTABLE_POSTINGS;
/** The contents of each index, as messages to the operator name them. */
const KEYS = { [IDS]: 'ids', [STREAMS]: 'stream versions and positions' } as const;

/** The part of a checkpoint that restores the indexes. */
export interface SavedIndexes {
  readonly ids: SavedPostings;
  /** Absent in a checkpoint of version 2. */
  readonly streams?: SavedPostings;
  /** Absent in a checkpoint of 0.4.0 or earlier. */
  readonly consumers?: SavedConsumers;
}

/** Consecutive records that the open could not read, so that an index may lack their postings. */
interface Gap {
  readonly first: number;
  readonly last: number;
  readonly lacksIds: boolean;
  readonly lacksStreams: boolean;
}

/**
 * The id index, the stream index and the consumers' names of one store. A method without a comment implements
 * `StreamLookups`, or applies the `KeyIndex` method of the same name to both indexes.
 *
 * The runs of a `KeyIndex` hold every posting up to `KeyIndex.completeTo`, so `recover` and `fill` add only
 * later postings. A parameter `stableIndex` returns the record index up to which postings may be flushed:
 * those records are durable, and no pending truncation removes them.
 */
export class StoreIndexes implements StreamLookups {
  /**
   * The consumers' names. The callback returns the first seq that is neither trimmed nor dropped, and the
   * first that is not purged. `streams.compactTo` is the index of the log's base.
   */
  readonly consumers = new ConsumerNames(() => {
    const { outline, streams } = this;
    const first = Math.max(outline.firstSeqAt(outline.lastIndex), outline.seqAt(streams.compactTo) + 1);
    return { first, purge: outline.purgeAt(outline.lastIndex) };
  });
  /**
   * The index of the last record that may name a consumer and that the open has not decoded, or 0 if there is
   * none. The first request for the list of consumers searches the log up to this record for names.
   */
  private undecodedIndex = 0;
  /**
   * True if the checkpoint had the consumers' names. The open then decodes the few stream entries after the
   * checkpoint, which saves a later search of the whole log.
   */
  private hasRestoredNames = false;
  /**
   * A cache of the newest posting of recently used streams. Without it, a stream's next lookup after each
   * flush would have to read a run.
   */
  private readonly heads = new Map<string, { index: number; version: number; readonly hash: KeyHash }>();
  /**
   * The gaps, in ascending order. No posting from the first gap on may be written to a run or a checkpoint,
   * because the next open would take that file for complete.
   */
  private gaps: Gap[] = [];

  private constructor(
    private readonly directory: string,
    private readonly outline: OutlineView,
    readonly ids: KeyIndex,
    readonly streams: KeyIndex,
    readonly blocks: BlockCache,
    /** Whether the log has another node, which may still have the postings that this store has lost. */
    private readonly hasPeers: () => boolean,
  ) {}

  /** Opens both indexes. `options.directory` is the store's folder, and the store keeps `outline` current. */
  static async open(
    options: KeyIndexOptions & { readonly gatherer: Gatherer; readonly hasPeers: () => boolean },
    outline: OutlineView,
    base: LogBase,
  ): Promise<StoreIndexes> {
    const { fileSystem, directory } = options;
    // The log has dropped the records up to this index, so the runs must reach it (`neededTo`).
    const { lastIndex } = base.outline;
    await fileSystem.makeDirectory(join(directory, IDS));
    const blocks = new BlockCache(options.gatherer);
    const ids = await KeyIndex.open({ ...options, directory: join(directory, IDS), neededTo: lastIndex, blocks });
    try {
      // The dropped entries can belong to streams only if the log was upgraded to format 3 at or before its
      // base.
      const neededTo = isUpgraded(base) ? lastIndex : 0;
      const streams = await KeyIndex.open({ ...options, directory: join(directory, STREAMS), neededTo, blocks });
      return new StoreIndexes(directory, outline, ids, streams, blocks, options.hasPeers);
    } catch (error) {
      await ids.close();
      throw error;
    }
  }

  /**
   * Notes the log's new base, which must be durable and covered by the runs. Merges may then discard all but
   * the newest posting of each stream up to the base.
   */
  beginAfter(baseIndex: number): void {
    this.streams.compactTo = baseIndex;
  }

  /**
   * A message to the operator for each *lossy* run. Such a run has a damaged block that the log cannot
   * rebuild, because the entries were trimmed.
   */
  get losses(): readonly string[] {
    return ([IDS, STREAMS] as const).flatMap((name) =>
      this[name].lossyRuns.map(({ name: file, from, visibleTo }) => {
        const entries = `entries ${this.outline.seqAt(from - 1) + 1} to ${this.outline.seqAt(visibleTo)}`;
        return `this node lost ${KEYS[name]} of the trimmed ${entries} (${join(this.directory, name, file)} is damaged). Requests that depend on them are refused, as are full backups and snapshots. Another node's index replaces it, if one is intact. If the cause was a read error that has passed, restart this node; if that folder has a file *.unreadable, first stop the node and rename the file back. Otherwise restore a backup with its increments, or import an export into a new log`;
      }),
    );
  }

  get isLossy(): boolean {
    return this.ids.lossyRuns.length + this.streams.lossyRuns.length > 0;
  }

  /**
   * The index before the first gap, or infinity if there is no gap. Unlike `KeyIndex.completeTo`, it also
   * counts the postings in memory.
   */
  get completeTo(): number {
    return (this.gaps[0]?.first ?? Number.POSITIVE_INFINITY) - 1;
  }

  /** Whether no record from `first` to `last` lies in a gap. */
  hasPostingsOf(first: number, last: number): boolean {
    return !this.gaps.some((gap) => gap.first <= last && gap.last >= first);
  }

  /**
   * Throws `repairing` if a gap prevents flushes and too many postings are in memory. The writer then refuses
   * entries.
   */
  checkBacklog(): void {
    const [gap] = this.gaps;
    if (gap !== undefined && Math.max(this.ids.memtableCount, this.streams.memtableCount) > UNFLUSHED_MAX)
      throw repairingFault(`the indexes cannot be saved beyond ${this.nameOf(gap)}, which is damaged, and are full`);
  }

  /**
   * Notes a hole that recovery cannot read, and records a gap if an index may lack its postings. The outline
   * must already include the hole's records.
   */
  skip({ before, after: { index: last }, header }: DamagedRange): void {
    const first = before.index + 1;
    // The hole has only control records, which are not indexed.
    if (this.outline.seqAt(last) === this.outline.seqAt(before.index)) return;
    // If the hole is a single record with an intact header, that header says which indexes the record belongs
    // in. A plain `entry` has no client's id.
    const soleHeader = header?.index === first ? header : null;
    const lacksIds = last > this.ids.completeTo && soleHeader?.kind !== FrameKind.entry;
    const mayHaveStream = soleHeader?.hasStream ?? this.outline.formatAt(last) === 3;
    const lacksStreams = last > this.streams.completeTo && mayHaveStream;
    // The hole may name consumers, so it must be searched later. `fill` does not replace that search: it runs
    // only after the repair, and skips the records that the runs already have.
    if (mayHaveStream) this.undecodedIndex = last;
    if (lacksIds || lacksStreams) this.gaps.push({ first, last, lacksIds, lacksStreams });
  }

  /** Indexes the repaired records that lie in gaps, and shrinks or removes those gaps. */
  fill({ records, kinds }: KindedRecords): void {
    const { ids, streams } = this;
    const from = records[0]?.index ?? 0;
    const to = from + records.length - 1;
    for (const gap of this.gaps.filter(({ first, last }) => last >= from && first <= to)) {
      const lacking = records.slice(Math.max(gap.first - from, 0), gap.last - from + 1);
      this.heads.clear();
      // The memtable must stay in log order. `insertAfter` therefore takes out the postings after the gap
      // while the callback adds the missing ones.
      ids.insertAfter(gap.last, () => {
        for (const record of lacking)
          if (kinds[record.index - from] === FrameKind.namedEntry && record.index > ids.completeTo) this.addId(record);
      });
      streams.insertAfter(gap.last, () => {
        for (const record of lacking) if (record.index > streams.completeTo) this.addStream(record);
      });
      const rest = gap.first < from ? [{ ...gap, last: from - 1 }] : [];
      if (gap.last > to) rest.push({ ...gap, first: to + 1 });
      this.gaps = this.gaps.flatMap((each) => (each === gap ? rest : each));
    }
  }

  /**
   * Fetches the index blocks that lookups of these ids and streams will need. Returns null if no block has to
   * be read. The promise never rejects.
   */
  prefetch(entries: Parameters<LogStore['prefetch']>[0]): Promise<void> | null {
    const ids: string[] = [];
    const streams: string[] = [];
    for (const { id, stream } of entries) {
      if (typeof id === 'string') ids.push(id);
      if (stream !== undefined && stream !== streams.at(-1) && !this.heads.has(stream)) streams.push(stream);
    }
    const findHead = (stream: string): unknown => this.streamAt(stream, Number.MAX_SAFE_INTEGER);
    const isOnDisk = streams.length > 0 && this.streams.completeTo > 0;
    const fetching = [this.ids.prefetch(ids), isOnDisk ? this.blocks.prefetch(streams, findHead) : null];
    const waits = fetching.filter((wait) => wait !== null);
    return waits.length === 0 ? null : Promise.all(waits).then(() => undefined);
  }

  /**
   * Returns the newest posting of the id, or null if there is none. Throws `damaged` if a block is damaged,
   * the `lossFault` if a lossy run may have had the id, and `repairing` if the id may be in a gap.
   */
  findId(id: string): Found | null {
    try {
      const found = this.ids.find(id);
      const foundIndex = found?.index ?? 0;
      const laterGap = this.gaps.find(({ lacksIds, last }) => lacksIds && last > foundIndex);
      // An id is unique until it expires. So a later gap matters only if no posting was found, or if the id
      // has expired since and may have been used again.
      if (laterGap !== undefined && foundIndex <= forgottenIndexOf(this.outline, this.outline.lastIndex))
        throw this.gapFault(laterGap);
      return found;
    } catch (error) {
      throw this.explainLoss(error, `whether the id ${JSON.stringify(id)} was used`);
    }
  }

  /**
   * Indexes appended records. `kinds` has the `FrameKind` of each record. The kind `namedEntry` marks an
   * entry whose id the client chose, and only such ids are indexed.
   */
  add(records: readonly LogRecord[], kinds: readonly number[]): void {
    records.forEach((record, at) => {
      if (kinds[at] === FrameKind.namedEntry) this.addId(record);
      this.addStream(record);
    });
  }

  /**
   * Indexes a frame that recovery has read. The record is decoded only if an index lacks it, or if it is
   * needed for the consumers' names.
   */
  recover(frame: Frame): void {
    const lacksId = frame.kind === FrameKind.namedEntry && frame.index > this.ids.completeTo;
    const lacksStream = frame.hasStream && frame.index > this.streams.completeTo;
    const needsName = frame.hasStream && (this.hasRestoredNames || mayBeBookkeeping(frame.bytes));
    if (frame.hasStream && !lacksStream && !needsName) this.undecodedIndex = frame.index;
    if (!lacksId && !lacksStream && !needsName) return;
    const record = decodeRecord(frame.index, frame.bytes);
    if (lacksId) this.addId(record);
    if (lacksStream) this.addStream(record);
    else if (needsName) this.consumers.add(record);
  }

  /**
   * Tells `consumers` up to which seq the log still has to be searched for names. Recovery has not decoded
   * all of those entries.
   */
  endRecovery(): void {
    const { consumers, outline } = this;
    consumers.unknownTo = Math.max(
      consumers.unknownTo,
      outline.seqAt(Math.min(this.undecodedIndex, outline.lastIndex)),
    );
  }

  streamAt(stream: string, upToIndex: number): StreamPosting | null {
    const head = this.heads.get(stream);
    if (head !== undefined && head.index <= upToIndex) return { index: head.index, version: head.version };
    const found = this.findVersion(stream, upToIndex);
    this.checkGaps(stream, found?.index ?? 0, upToIndex);
    if (found === null) return null;
    if (this.heads.size >= HEADS_MAX) this.heads.clear();
    if (upToIndex >= this.outline.lastIndex)
      this.heads.set(stream, { index: found.index, version: found.value, hash: this.streams.hashOf(stream) });
    return streamPostingOf(found);
  }

  positionAt(stream: string, upToIndex: number): number | null {
    try {
      const found = this.streams.find(POSITION_PREFIX + stream, upToIndex);
      this.checkGaps(stream, found?.index ?? 0, upToIndex);
      return found?.value ?? null;
    } catch (error) {
      throw this.explainLoss(error, `the position of the stream ${JSON.stringify(stream)}`);
    }
  }

  streamPostings(stream: string, range: StreamRange): StreamPosting[] {
    this.checkGaps(stream, range.from, range.to);
    return this.streams.range(stream, range).map(streamPostingOf);
  }

  memtableUpTo(index: number): SavedIndexes {
    const { ids, streams, consumers } = this;
    return { ids: ids.memtableUpTo(index), streams: streams.memtableUpTo(index), consumers: consumers.saved };
  }

  /** Whether the runs still reach as far as they did when the checkpoint was written. */
  canRestore({ ids, streams }: SavedIndexes): boolean {
    return ids.completeTo <= this.ids.completeTo && (streams?.completeTo ?? 0) <= this.streams.completeTo;
  }

  /**
   * Restores the postings in memory and the consumers' names from a checkpoint. The outline must end where
   * the checkpoint does.
   */
  restore({ ids, streams, consumers }: SavedIndexes): void {
    this.ids.restore(ids);
    if (streams !== undefined) this.streams.restore(streams);
    this.hasRestoredNames = consumers !== undefined;
    if (consumers !== undefined) this.consumers.restore(consumers);
    else if (this.outline.formatAt(this.outline.lastIndex) === 3) this.undecodedIndex = this.outline.lastIndex;
  }

  truncateAfter(index: number): void {
    this.heads.clear();
    this.ids.truncateAfter(index);
    this.streams.truncateAfter(index);
    this.consumers.truncateAfter(this.outline.seqAt(index));
  }

  async saveTruncation(): Promise<void> {
    await this.ids.saveTruncation();
    await this.streams.saveTruncation();
  }

  async flushIfLarge(stableIndex: () => number): Promise<void> {
    const flushable = this.beforeGaps(stableIndex);
    await Promise.all([this.ids.flushIfLarge(flushable), this.streams.flushIfLarge(flushable)]);
  }

  /**
   * Makes the postings of both indexes durable up to `index`. Rejects with `repairing` if a gap begins at or
   * below it.
   */
  async flushTo(index: number, stableIndex: () => number): Promise<void> {
    if (index > this.completeTo) throw this.gapFault(this.gaps[0] as Gap);
    await this.ids.flushTo(index, this.beforeGaps(stableIndex));
    if (this.outline.formatAt(index) === 3) await this.streams.flushTo(index, this.beforeGaps(stableIndex));
  }

  /**
   * Returns the error for an operation that needs lost postings: `repairing` if another node may have them,
   * and otherwise `lost`.
   */
  lossFault(what: string): StorageError {
    return this.hasPeers() ? repairingFault(what) : lostFault(what);
  }

  async settled(): Promise<void> {
    await Promise.all([this.ids.settled(), this.streams.settled()]);
  }

  async close(): Promise<void> {
    try {
      await this.ids.close();
    } finally {
      await this.streams.close();
    }
  }

  private nameOf({ first }: Gap): string {
    return `entry ${this.outline.seqAt(first - 1) + 1}`;
  }

  private gapFault(gap: Gap): StorageError {
    return repairingFault(`the answer may depend on ${this.nameOf(gap)}, which is damaged`);
  }

  private beforeGaps(stableIndex: () => number): () => number {
    return () => Math.min(stableIndex(), this.completeTo);
  }

  /**
   * Throws `repairing` if a gap between the indexes `from` and `to` may hold an entry of the stream. A gap is
   * harmless if the stream's versions before and after it are consecutive.
   */
  private checkGaps(stream: string, from: number, to: number): void {
    for (const gap of this.gaps) {
      if (!gap.lacksStreams || gap.last < from || gap.first > to) continue;
      const [next] = this.streams.range(stream, {
        from: gap.last + 1,
        to: this.outline.lastIndex,
        limit: 1,
        order: 'asc',
      });
      const versionAfter = next?.value;
      const versionBefore = this.findVersion(stream, gap.last)?.value ?? 0;
      if (versionAfter !== versionBefore + 1) throw this.gapFault(gap);
    }
  }

  /**
   * Turns a `lost` error into a `lossFault` that names the unanswered question. Any other error is returned
   * unchanged.
   */
  private explainLoss(error: unknown, what: string): unknown {
    if (!isLost(error)) return error;
    return this.lossFault(
      `this node cannot tell ${what}: corruption destroyed that part of the index of trimmed entries (${error.message})`,
    );
  }

  /**
   * Returns the stream's newest posting at or below `upToIndex`. If that posting is lost, the version is
   * derived from the stream's first entry after the base, because versions are consecutive. The returned
   * index is then the base, which is the highest index that the lost entry can have.
   */
  private findVersion(stream: string, upToIndex: number): Found | null {
    const { streams } = this;
    try {
      return streams.find(stream, upToIndex);
    } catch (error) {
      const later = { from: streams.compactTo + 1, to: this.outline.lastIndex, limit: 1, order: 'asc' } as const;
      const [next] = isLost(error) && this.gaps.length === 0 ? streams.range(stream, later) : [];
      if (next === undefined) throw this.explainLoss(error, `the version of the stream ${JSON.stringify(stream)}`);
      return next.value === 1 ? null : { index: streams.compactTo, value: next.value - 1 };
    }
  }

  private addId({ id, index, bytes }: LogRecord): void {
    if (id !== null) this.ids.add(id, { index, value: storedHashOf(bytes) });
  }

  private addStream(record: LogRecord): void {
    const { index, stream, version, position } = record;
    if (stream === undefined || version === undefined) return;
    this.consumers.add(record);
    const head = this.heads.size === 0 ? undefined : this.heads.get(stream);
    this.streams.add(stream, { index, value: version }, head?.hash);
    if (position !== undefined) this.streams.add(POSITION_PREFIX + stream, { index, value: position });
    if (head === undefined) return;
    head.index = index;
    head.version = version;
  }
}

/** Returns the record index up to which ids have expired, according to the committed trims. */
export function forgottenIndexOf(outline: OutlineView, commit: number): number {
  return (outline.indexOf(outline.idsFromAt(commit)) ?? 1) - 1;
}

/**
 * Whether a record may be a consumer's position or fence. This test is far cheaper than decoding. Recovery
 * decodes the matches at once, because a trim could remove a consumer's last entry before any search has
 * found its name.
 */
function mayBeBookkeeping(line: Buffer): boolean {
  return line.includes('"position":') || line.includes(FENCE_TYPE);
}

function streamPostingOf({ index, value }: Found): StreamPosting {
  return { index, version: value };
}
