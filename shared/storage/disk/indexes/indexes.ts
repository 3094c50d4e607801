/**
 * Keeps the two indexes of a disk store in step with its log, and defines their keys and values:
 *
 *     ids/*       a client's id     →  the hash of the entry's content (text-hash.ts)
 *     streams/*   a stream's name   →  the entry's version
 *                 "#" and the name  →  the entry's position, if it has one
 *
 * They are separate because ids may expire, while the head of a stream never does. The folder `streams`
 * is created with its first run, so a store of format 2 never has it.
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
import { RUN_IDS } from './runs/runs';
import { textHashOf } from './text-hash';

/** No stream name contains it. */
const POSITION_PREFIX = '#';
/** About 6 MB. The cache is cleared when it is full. */
const HEADS_MAX = 32_768;
/** Postings that each index keeps in memory behind a gap: 3 MB. */
const UNFLUSHED_MAX = 8 * RUN_IDS;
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

/** Methods without a comment do for both indexes what `KeyIndex` documents. */
export class StoreIndexes implements StreamLookups {
  readonly consumers = new ConsumerNames(() => {
    const { outline, streams } = this;
    const first = Math.max(outline.firstSeqAt(outline.lastIndex), outline.seqAt(streams.compactTo) + 1);
    return { first, purge: outline.purgeAt(outline.lastIndex) };
  });
  /** The last record that the open has not decoded, and that may have a consumer's name. */
  private undecodedIndex = 0;
  /** A checkpoint had the names. Decoding the few records after it then saves a search of the whole log. */
  private hasRestoredNames = false;
  /** The newest postings of recently used streams, which each flush would otherwise move to disk. */
  private readonly heads = new Map<string, { index: number; version: number; readonly hash: KeyHash }>();
  /** Ascending. Nothing from the first one on may be written to a run or a checkpoint. */
  private gaps: Gap[] = [];

  private constructor(
    private readonly directory: string,
    private readonly outline: OutlineView,
    readonly ids: KeyIndex,
    readonly streams: KeyIndex,
    readonly blocks: BlockCache,
    /** Whether another voter may have what is lost. */
    private readonly hasPeers: () => boolean,
  ) {}

  /** `options.directory` is the store's folder; the store keeps `outline` current. */
  static async open(
    options: KeyIndexOptions & { readonly gatherer: Gatherer; readonly hasPeers: () => boolean },
    outline: OutlineView,
    base: LogBase,
  ): Promise<StoreIndexes> {
    const { fileSystem, directory } = options;
    const { lastIndex } = base.outline;
    await fileSystem.makeDirectory(join(directory, IDS));
    const blocks = new BlockCache(options.gatherer);
    const ids = await KeyIndex.open({ ...options, directory: join(directory, IDS), neededTo: lastIndex, blocks });
    try {
      const neededTo = isUpgraded(base) ? lastIndex : 0;
      const streams = await KeyIndex.open({ ...options, directory: join(directory, STREAMS), neededTo, blocks });
      return new StoreIndexes(directory, outline, ids, streams, blocks, options.hasPeers);
    } catch (error) {
      await ids.close();
      throw error;
    }
  }

  /** Notes the log's durable base, which the runs reach. */
  beginAfter(baseIndex: number): void {
    this.streams.compactTo = baseIndex;
  }

  /** As `LogStore.losses`. */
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

  /** Every record up to this index has its postings. */
  get completeTo(): number {
    return (this.gaps[0]?.first ?? Number.POSITIVE_INFINITY) - 1;
  }

  /** Whether all these records have their postings. */
  hasPostingsOf(first: number, last: number): boolean {
    return !this.gaps.some((gap) => gap.first <= last && gap.last >= first);
  }

  /** Throws `repairing` while a gap keeps too many postings in memory. */
  checkBacklog(): void {
    const [gap] = this.gaps;
    if (gap !== undefined && Math.max(this.ids.recentCount, this.streams.recentCount) > UNFLUSHED_MAX)
      throw repairingFault(`the indexes cannot be saved beyond ${this.nameOf(gap)}, which is damaged, and are full`);
  }

  /** Notes records that recovery cannot read. The outline has them already. */
  skip({ before, after: { index: last }, header }: DamagedRange): void {
    const first = before.index + 1;
    if (this.outline.seqAt(last) === this.outline.seqAt(before.index)) return;
    const only = header?.index === first ? header : null;
    const lacksIds = last > this.ids.completeTo && only?.kind !== FrameKind.entry;
    const mayHaveStream = only?.hasStream ?? this.outline.formatAt(last) === 3;
    const lacksStreams = last > this.streams.completeTo && mayHaveStream;
    // Also for a gap: its names are unknown until the repair, and `fill` skips the records that the runs have.
    if (mayHaveStream) this.undecodedIndex = last;
    if (lacksIds || lacksStreams) this.gaps.push({ first, last, lacksIds, lacksStreams });
  }

  /** Indexes those of the repaired records that lie in gaps. */
  fill({ records, kinds }: KindedRecords): void {
    const { ids, streams } = this;
    const from = records[0]?.index ?? 0;
    const to = from + records.length - 1;
    for (const gap of this.gaps.filter(({ first, last }) => last >= from && first <= to)) {
      const lacking = records.slice(Math.max(gap.first - from, 0), gap.last - from + 1);
      this.heads.clear();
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

  /** As `LogStore.prefetch`. */
  prefetch(entries: Parameters<LogStore['prefetch']>[0]): Promise<void> | null {
    const [ids, streams]: [string[], string[]] = [[], []];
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

  /** The entry with this id. Throws like `KeyIndex.find`, or `repairing` if it may be in a gap. */
  findId(id: string): Found | null {
    try {
      const found = this.ids.find(id);
      const gap = this.gaps.find(({ lacksIds, last }) => lacksIds && last > (found?.index ?? 0));
      // An id that has expired may have been used again.
      if (gap !== undefined && (found?.index ?? 0) <= forgottenIndexOf(this.outline, this.outline.lastIndex))
        throw this.gapFault(gap);
      return found;
    } catch (error) {
      throw this.unknown(error, `whether the id ${JSON.stringify(id)} was used`);
    }
  }

  /** Indexes appended records; `kinds` has the `FrameKind` of each. */
  add(records: readonly LogRecord[], kinds: readonly number[]): void {
    records.forEach((record, at) => {
      if (kinds[at] === FrameKind.namedEntry) this.addId(record);
      this.addStream(record);
    });
  }

  /** Indexes a frame that recovery has read. It is decoded only if an index or the restored names lack it. */
  recover(frame: Frame): void {
    const lacksId = frame.kind === FrameKind.namedEntry && frame.index > this.ids.completeTo;
    const lacksStream = frame.hasStream && frame.index > this.streams.completeTo;
    const lacksName = frame.hasStream && (this.hasRestoredNames || mayBeBookkeeping(frame.bytes));
    if (frame.hasStream && !lacksStream && !lacksName) this.undecodedIndex = frame.index;
    if (!lacksId && !lacksStream && !lacksName) return;
    const record = decodeRecord(frame.index, frame.bytes);
    if (lacksId) this.addId(record);
    if (lacksStream) this.addStream(record);
    else if (lacksName) this.consumers.add(record);
  }

  /** Notes what recovery has left unknown of the consumers. */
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
      throw this.unknown(error, `the position of the stream ${JSON.stringify(stream)}`);
    }
  }

  streamPostings(stream: string, range: StreamRange): StreamPosting[] {
    this.checkGaps(stream, range.from, range.to);
    return this.streams.range(stream, range).map(streamPostingOf);
  }

  recentUpTo(index: number): SavedIndexes {
    const { ids, streams, consumers } = this;
    return { ids: ids.recentUpTo(index), streams: streams.recentUpTo(index), consumers: consumers.saved };
  }

  /** Whether the runs that a checkpoint relies on are still there. */
  canRestore({ ids, streams }: SavedIndexes): boolean {
    return ids.completeTo <= this.ids.completeTo && (streams?.completeTo ?? 0) <= this.streams.completeTo;
  }

  /** The outline must end where the checkpoint does. */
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

  /** Rejects with `repairing` if a gap begins at or below the index. */
  async flushTo(index: number, stableIndex: () => number): Promise<void> {
    if (index > this.completeTo) throw this.gapFault(this.gaps[0] as Gap);
    await this.ids.flushTo(index, this.beforeGaps(stableIndex));
    if (this.outline.formatAt(index) === 3) await this.streams.flushTo(index, this.beforeGaps(stableIndex));
  }

  /** The fault of an operation that needs lost postings. */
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

  /** Throws if an entry of the stream between two indexes may be in a gap. Consecutive versions around it rule that out. */
  private checkGaps(stream: string, from: number, to: number): void {
    for (const gap of this.gaps) {
      if (!gap.lacksStreams || gap.last < from || gap.first > to) continue;
      const [next] = this.streams.range(stream, {
        from: gap.last + 1,
        to: this.outline.lastIndex,
        limit: 1,
        order: 'asc',
      });
      if (next?.value !== (this.findVersion(stream, gap.last)?.value ?? 0) + 1) throw this.gapFault(gap);
    }
  }

  /** Adds to a `lost` fault what cannot be answered; any other error stays as it is. */
  private unknown(error: unknown, what: string): unknown {
    if (!isLost(error)) return error;
    return this.lossFault(
      `this node cannot tell ${what}: corruption destroyed that part of the index of trimmed entries (${error.message})`,
    );
  }

  /** Versions have no gaps, so a later entry tells a lost one. Its index is then the highest that it can have. */
  private findVersion(stream: string, upToIndex: number): Found | null {
    const { streams } = this;
    try {
      return streams.find(stream, upToIndex);
    } catch (error) {
      const later = { from: streams.compactTo + 1, to: this.outline.lastIndex, limit: 1, order: 'asc' } as const;
      const [next] = isLost(error) && this.gaps.length === 0 ? streams.range(stream, later) : [];
      if (next === undefined) throw this.unknown(error, `the version of the stream ${JSON.stringify(stream)}`);
      return next.value === 1 ? null : { index: streams.compactTo, value: next.value - 1 };
    }
  }

  private addId({ id, index, bytes }: LogRecord): void {
    if (id !== null) this.ids.add(id, { index, value: textHashOf(bytes) });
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

/** Index up to which the committed trims have expired the ids. */
export function forgottenIndexOf(outline: OutlineView, commit: number): number {
  return (outline.indexOf(outline.idsFromAt(commit)) ?? 1) - 1;
}

/** Far cheaper than decoding. A trim could otherwise take a consumer's last entry before any search. */
function mayBeBookkeeping(line: Buffer): boolean {
  return line.includes('"position":') || line.includes(FENCE_TYPE);
}

function streamPostingOf({ index, value }: Found): StreamPosting {
  return { index, version: value };
}
