/**
 * Indexes a log's entries by the names of their streams, their types and their headers.
 *
 * The index is derived from the log, off the path of appends (keep-indexing.ts). It consists of *parts*
 * (part.ts), each for a range of seqs, and readers scan whatever no part covers. So every trouble has the same
 * remedy: the part is *discarded*, and built again later. That applies to a damaged part, to one whose entries
 * were truncated, purged or erased, and to one whose disk space is needed.
 */
import type { OutlineView } from '#protocol/log/outline';
import type { DiskSpace } from '#storage/disk/io/disk-space';
import type { Pause } from '#storage/disk/io/pacing';
import type { FilterIndexStatus, FilterLookup, Proposal, Search, SeqRange } from '#storage/filter-lookup';
import type { LogStore } from '#storage/log-store';
import { isOutOfDescriptors, isOutOfSpace, storageFault } from '#storage/storage-fault';
import { Batch } from './batch';
import { dueForMerge, type Load, merge } from './merge';
import { Part, type PartFacts, UnusablePart } from './part';
import type { PartFiles } from './part-files';
import { PartWriter } from './part-writer';
import { Proposer } from './proposer';

const LINE_FEED = 0x0a;
/** A new part covers at most this many entries, and about this many bytes of them. */
export const BATCH_ENTRIES = 2 ** 16;
const BATCH_LOG_BYTES = 64 * 2 ** 20;
/** The bytes of the log that are read and indexed between two pauses. */
const READ_BYTES = 512 * 1024;
/** A part stays in memory while it covers less than this. A start indexes those entries again. */
const SAVED = { entries: 4_096, logBytes: 8 * 2 ** 20 };
/** The bytes of a part that are written to its file at a time. */
const WRITE_BYTES = 256 * 1024;
/**
 * The index grows only while the disk has this much space above its reserve. It shrinks once a quarter of that
 * is left, before appends are refused.
 */
const ROOM_BYTES = 64 * 2 ** 20;
/**
 * After the index has given space up, or was refused some, it does not grow for this long. Under a quota the
 * disk seems to have room, and the index would at once take back what appends or a snapshot need.
 */
const HOLD_MS = 5 * 60_000;

export interface FilterIndexParts {
  readonly store: Pick<LogStore, 'storeId' | 'hardState' | 'baseIndex' | 'damage' | 'readEntries'>;
  readonly outline: OutlineView;
  /** Returns the index of the last record that is durable, and that no queued truncation will remove. */
  readonly stableIndex: () => number;
  /** Without files, all parts stay in memory. */
  readonly files?: PartFiles;
  readonly space?: Pick<DiskSpace, 'spares'>;
  /** Called with a sentence when a part is discarded because it is damaged or unreadable. */
  readonly onUnusable?: (what: string) => void;
}

/** Ends the work on a part whose entries may no longer be those of the log, or whose space is needed. */
class Outdated extends Error {}

export class FilterIndex implements FilterLookup {
  /** The message of the error with which the last `advance` has failed, or null if it has not failed. */
  private failure: string | null = null;
  /** The parts ascend, and do not overlap. The list is replaced whenever it changes. */
  private parts: readonly Part[] = [];
  private readonly proposer = new Proposer(() => this.parts);
  /** The entries up to this seq are being purged, and must not be indexed again. */
  private purgedSeq = 0;
  /** The files are known to have no entry up to this seq. */
  private cleanSeq = 0;
  /** An erasure is changing entries up to this seq, so no part is built for them. */
  private withheldSeq = 0;
  private heldUntilMs = 0;
  /** Rises with each truncation, purge and erasure, and so ends the work that is under way. */
  private generation = 0;
  /** Whether there may be a file that belongs to no part. */
  private hasStrayFiles = false;
  /** The end of the queue in which files are written and removed. */
  private fileChanges: Promise<unknown> = Promise.resolve();
  private readonly ending = new AbortController();
  /** Aborts when `close` is called. */
  readonly closed = this.ending.signal;

  constructor(private readonly log: FilterIndexParts) {}

  /** The seq of the last entry that can be indexed. */
  get lastSeq(): number {
    return this.log.outline.seqAt(this.log.stableIndex());
  }

  get status(): FilterIndexStatus {
    const pendingEntries = this.gaps([]).reduce((sum, { first, last }) => sum + last - first + 1, 0);
    const bytes = this.parts.reduce((sum, part) => sum + part.bytes, 0);
    const obstacle = this.failure ?? (this.hasRoom(0) ? null : 'the disk has, or has just had, too little free space');
    return { pendingEntries, bytes, ...(obstacle !== null && pendingEntries > 0 && { obstacle }) };
  }

  /**
   * Takes over the files that match the log, and removes the others. An earlier release may have truncated or
   * purged the log without them. Never rejects.
   */
  async load(): Promise<void> {
    const { files, store, outline } = this.log;
    const found = (await files?.loadAll().catch(() => null)) ?? [];
    const purge = outline.purgeAt(store.hardState.commit);
    const parts: Part[] = [];
    // A crash may have left a merged part beside those that it replaces.
    for (const part of found.sort((a, b) => a.facts.first - b.facts.first || b.facts.last - a.facts.last)) {
      const { storeId, first, position } = part.facts;
      const isOfThisLog = storeId === store.storeId && outline.has(position);
      if (isOfThisLog && first >= purge && first > (parts.at(-1)?.facts.last ?? 0)) parts.push(part);
    }
    this.parts = parts;
    this.hasStrayFiles = true;
    await this.removeStrayFiles().catch(() => undefined);
  }

  async propose(range: SeqRange, search: Search): Promise<Proposal> {
    try {
      return await this.proposer.propose(range, search);
    } catch (error) {
      this.discardUnusable(error);
      return { reached: range.order === 'asc' ? range.to : range.from, seqs: null };
    }
  }

  /**
   * Does the next piece of work: it frees space, merges parts or builds one. Resolves with whether more work
   * can follow at once. Calls must not overlap. Rejects if the log cannot be read, or a file cannot be written.
   */
  async advance(pause: Pause, load: Load = 'busy'): Promise<boolean> {
    const { generation } = this;
    const pauseUnlessOutdated: Pause = async () => {
      await pause();
      if (generation !== this.generation || this.isShortOfSpace) throw new Outdated();
    };
    try {
      const hasWorked = !this.closed.aborted && (await this.work(pauseUnlessOutdated, load));
      this.failure = null;
      return hasWorked;
    } catch (error) {
      if (error instanceof Outdated || generation !== this.generation || this.discardUnusable(error)) return false;
      if (isOutOfSpace(storageFault('', error))) this.heldUntilMs = performance.now() + HOLD_MS;
      this.failure = (error as Error).message;
      throw error;
    }
  }

  /** Forgets the entries after `seq` at once. */
  truncateAfter(seq: number): void {
    this.generation += 1;
    this.discard(({ facts }) => facts.last > seq);
  }

  /** Durably removes the names and hashes of the entries up to `seq`. Rejects with the system error. */
  async purgeUpTo(seq: number): Promise<void> {
    if (seq <= this.cleanSeq) return;
    this.generation += 1;
    this.purgedSeq = Math.max(this.purgedSeq, seq);
    this.discard(({ facts }) => facts.first <= seq);
    this.log.files?.clearCache();
    if (this.hasStrayFiles) await this.changeFiles((files) => files.keepOnly(this.parts, true));
    this.cleanSeq = Math.max(this.cleanSeq, seq);
  }

  /**
   * Durably removes the parts that cover any of these seqs, whose entries are about to change. Until
   * `resume`, only later entries are indexed. Rejects with the system error.
   */
  async withdraw({ first, last }: Pick<PartFacts, 'first' | 'last'>): Promise<void> {
    this.generation += 1;
    this.withheldSeq = Math.max(this.withheldSeq, last);
    this.discard(({ facts }) => facts.first <= last && facts.last >= first);
    this.log.files?.clearCache();
    await this.changeFiles((files) => files.keepOnly(this.parts, true));
  }

  resume(): void {
    this.withheldSeq = 0;
  }

  /** Resolves when no file is being changed any more. */
  async close(): Promise<void> {
    this.generation += 1;
    this.ending.abort();
    await this.fileChanges;
  }

  private async work(pause: Pause, load: Load): Promise<boolean> {
    const { firstSeq, droppedSeq } = this;
    this.discard(({ facts }) => facts.last < firstSeq);
    const [oldest] = this.parts;
    // The names of deleted entries must not outlast them. A part with such names is rewritten if there is room.
    const outdated = oldest !== undefined && oldest.facts.first <= droppedSeq ? oldest : null;
    if (outdated !== null && !this.hasRoom(outdated.bytes)) this.discard((part) => part === outdated);
    // The free space is measured once a second, so only one part goes at a time.
    if (this.isShortOfSpace && oldest !== undefined) {
      this.discard((part) => part === oldest);
      this.heldUntilMs = performance.now() + HOLD_MS;
    }
    await this.removeStrayFiles();
    if (!this.hasRoom(0)) return false;
    if (outdated !== null && outdated === this.parts[0]) {
      await this.merge([outdated], pause).finally(() => {
        this.discard((part) => part === outdated);
        return this.removeStrayFiles();
      });
      return true;
    }
    const due = dueForMerge(this.parts, load);
    if (due.length > 0 && this.hasRoom(due.reduce((sum, { bytes }) => sum + bytes, 0))) {
      await this.merge(due, pause);
      return true;
    }
    const [gap] = this.gaps(this.log.store.damage.holes, this.withheldSeq);
    if (gap === undefined) return false;
    const last = await this.build(gap, pause);
    return last < gap.last || this.parts.at(-1)?.facts.last !== last || dueForMerge(this.parts, load).length > 0;
  }

  /** The seq of the last entry that the store has deleted, or 0 if there is none. */
  private get droppedSeq(): number {
    return this.log.outline.seqAt(this.log.store.baseIndex);
  }

  /** The seq of the first entry that is worth indexing. */
  private get firstSeq(): number {
    const { store, outline } = this.log;
    return Math.max(outline.firstSeqAt(store.hardState.commit), this.droppedSeq + 1, this.purgedSeq + 1);
  }

  /**
   * Returns the ranges of seqs above `after` that neither a part nor one of these holes covers, ascending.
   */
  private gaps(holes: LogStore['damage']['holes'], after = 0): Pick<PartFacts, 'first' | 'last'>[] {
    const { outline } = this.log;
    const covered = [
      ...this.parts.map(({ facts }) => facts),
      ...holes.map(({ keptIndex, last }) => ({ first: outline.seqAt(keptIndex) + 1, last: outline.seqAt(last) })),
      { first: this.lastSeq + 1, last: Number.POSITIVE_INFINITY },
    ];
    const gaps = [];
    let next = Math.max(this.firstSeq, after + 1);
    for (const { first, last } of covered.sort((a, b) => a.first - b.first)) {
      if (first > next) gaps.push({ first: next, last: first - 1 });
      next = Math.max(next, last + 1);
    }
    return gaps;
  }

  /** Indexes the first entries of a gap, and resolves with the seq of the last of them. */
  private async build({ first, last: gapLast }: Pick<PartFacts, 'first' | 'last'>, pause: Pause): Promise<number> {
    const { store, outline } = this.log;
    const batch = new Batch();
    const indexOf = (seq: number): number => outline.indexOf(seq) as number;
    const lastMax = Math.min(gapLast, first + BATCH_ENTRIES - 1);
    let buffer = Buffer.alloc(0);
    const allocate = (bytes: number): Buffer => {
      if (buffer.length < bytes) buffer = Buffer.allocUnsafeSlow(Math.ceil(1.25 * bytes));
      return buffer.subarray(0, bytes);
    };
    const limits = {
      to: indexOf(lastMax),
      maxBytes: READ_BYTES,
      maxRecords: BATCH_ENTRIES,
      isImmediate: true,
      allocate,
    };
    while (first + batch.entries <= lastMax && !batch.isFull && batch.logBytes < BATCH_LOG_BYTES) {
      const { bytes } = await store.readEntries(indexOf(first + batch.entries), limits, LINE_FEED);
      batch.addLines(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
      await pause();
    }
    const last = first + batch.entries - 1;
    const index = indexOf(last);
    const position = { index, epoch: outline.epochAt(index) as number, reign: outline.reignAt(index) };
    const facts = { storeId: store.storeId, first, last, position, logBytes: batch.logBytes };
    await this.add(facts, (writer) => batch.writeTo(writer), pause);
    return last;
  }

  private merge(parts: readonly Part[], pause: Pause): Promise<void> {
    const { facts: newest } = parts.at(-1) as Part;
    // A drop may have passed all of these parts by now. The next piece of work then discards the new one.
    const first = Math.min(Math.max((parts[0] as Part).facts.first, this.droppedSeq + 1), newest.last);
    const logBytes = parts.reduce((sum, { facts }) => sum + facts.logBytes, 0);
    return this.add({ ...newest, first, logBytes }, (writer) => merge(parts, first, writer), pause);
  }

  /** Writes a part, which replaces those that it overlaps. `write` yields wherever it may pause. */
  private async add(
    facts: PartFacts,
    write: (writer: PartWriter) => Iterable<void> | AsyncIterable<void>,
    pause: Pause,
  ): Promise<void> {
    const { generation } = this;
    async function* pieces(): AsyncGenerator<Buffer> {
      const writer = new PartWriter();
      for await (const _ of write(writer)) {
        if (writer.readyBytes >= WRITE_BYTES) yield writer.take();
        await pause();
      }
      yield writer.finish(facts);
    }
    const insert = (part: Part | null): void => {
      if (generation !== this.generation) throw new Outdated();
      if (part === null)
        throw new Error(`the filter index of the entries from ${facts.first} on was not stored intact`);
      const earlier = this.parts.filter((each) => each.facts.last < facts.first);
      this.parts = [...earlier, part, ...this.parts.filter((each) => each.facts.first > facts.last)];
    };
    const isLarge = isSaved(facts);
    const replacesFile = this.parts.some((part) => part.facts.last === facts.last && isSaved(part.facts));
    // The new file counts as stray until it is complete, so that a purge waits for it.
    this.hasStrayFiles ||= isLarge || replacesFile;
    try {
      if (this.log.files === undefined || !isLarge) insert(await partInMemory(pieces()));
      else await this.changeFiles(async (files) => insert(await files.save(facts, pieces())));
    } finally {
      await this.removeStrayFiles();
    }
  }

  private hasRoom(bytes: number): boolean {
    return performance.now() >= this.heldUntilMs && this.log.space?.spares(ROOM_BYTES + bytes) !== false;
  }

  private get isShortOfSpace(): boolean {
    return this.log.space?.spares(ROOM_BYTES / 4) === false;
  }

  private discard(isDiscarded: (part: Part) => boolean): void {
    if (!this.parts.some(isDiscarded)) return;
    this.parts = this.parts.filter((part) => !isDiscarded(part));
    this.hasStrayFiles = true;
  }

  /** Discards the part that the error blames. Returns false if it blames none. */
  private discardUnusable(error: unknown): boolean {
    if (!(error instanceof UnusablePart) || isOutOfDescriptors(error.cause)) return false;
    // A reader may still use a part that a merge has replaced, and whose file is gone.
    if (this.parts.includes(error.part))
      this.log.onUnusable?.(`${error.message}, and is built again: ${(error.cause as Error).message}`);
    this.discard((part) => part === error.part);
    return true;
  }

  private async removeStrayFiles(): Promise<void> {
    if (!this.hasStrayFiles) return;
    await this.changeFiles(async (files) => {
      const { parts } = this;
      await files.keepOnly(parts, false);
      this.hasStrayFiles = parts !== this.parts;
    });
  }

  private async changeFiles(change: (files: PartFiles) => Promise<void>): Promise<void> {
    const { files } = this.log;
    if (files === undefined) return;
    // After `close`, the folder may belong to another store.
    if (this.closed.aborted) throw new Outdated('the store is closed');
    const changed = this.fileChanges.then(() => change(files));
    this.fileChanges = changed.catch(() => undefined);
    return changed;
  }
}

function isSaved({ first, last, logBytes }: PartFacts): boolean {
  return last - first + 1 >= SAVED.entries || logBytes >= SAVED.logBytes;
}

async function partInMemory(pieces: AsyncIterable<Buffer>): Promise<Part | null> {
  const bytes = Buffer.concat(await Array.fromAsync(pieces));
  return Part.load(async (start, end) => bytes.subarray(start, end), bytes.length);
}
