/**
 * Reads the records of a disk store. The newest records come from the tail cache, which has every record that
 * is not durable yet. The others come from the segment files.
 *
 * A *scattered* read (`readAt`, `readEntriesAt`) asks for a list of indexes instead of a range. Only these
 * reads also use the record cache, which keeps recently read records. Repairs, backups and the scrub make no
 * scattered reads, so the record cache cannot hide damage on the disk from them. Until one of them finds such
 * damage, a stream may still be served intact from the cache.
 */
import type { LogRecord } from '#protocol/record';
import { type EntryBytes, type FrameBytes, type ReadLimits, TrimmedError } from '#storage/log-store';
import { isRepairing } from '#storage/storage-fault';
import { type Holes, REREADS_MAX } from '../repair/holes';
import { RecordCache } from '../segments/reading/record-cache';
import { DecodedRecords, JoinedRecords, type RecordSink } from '../segments/reading/record-sinks';
import type { OnRecord } from '../segments/reading/scattered-reader';
import { copyOfPart, joinEntries, type TailCache } from '../segments/reading/tail-cache';
import type { StoreParts } from '../store-parts';

interface ReadParts extends StoreParts {
  readonly cache: TailCache;
  readonly holes: Holes;
  /** Throws if the store is closing or closed. */
  readonly checkOpen: () => void;
}

/** Implements the read methods that `LogStore` documents. */
export class StoreReads {
  /**
   * A counter that rises whenever records are truncated, moved, erased or dropped, or the holes change. A
   * read that spans such a change starts again, because its result may be stale or its file may be gone.
   */
  private generation = 0;
  /** The record cache. It holds only records that were read in the current generation. */
  private readonly recent = new RecordCache();

  constructor(private readonly parts: ReadParts) {}

  /** Makes the reads under way start again, and empties the record cache. */
  invalidate(): void {
    this.generation += 1;
    this.recent.clear();
  }

  read(from: number, limits: ReadLimits): Promise<readonly LogRecord[]> {
    return this.readFrom(from, limits, {
      cached: (records) => records,
      fromDisk: (first, within) => this.parts.log.read(first, within),
    });
  }

  readEntries(from: number, limits: ReadLimits, separator: number): Promise<EntryBytes> {
    return this.readFrom(from, limits, {
      cached: (records) => joinEntries(records, separator),
      fromDisk: (first, within) => this.parts.log.readEntries(first, within, separator),
    });
  }

  readSlice(index: number, offset: number, length: number): Promise<Buffer | null> {
    return this.readFrom(
      index,
      { to: index, maxBytes: 0, maxRecords: 1 },
      {
        cached: ([record]) => (record === undefined ? null : copyOfPart(record, offset, length)),
        fromDisk: () => this.parts.log.readSlice(index, offset, length),
      },
    );
  }

  async readAt(indexes: readonly number[], maxBytes: number): Promise<readonly LogRecord[]> {
    return (await this.readScattered(indexes, () => new DecodedRecords(maxBytes))).records;
  }

  async readEntriesAt(indexes: readonly number[], maxBytes: number, separator: number): Promise<EntryBytes> {
    return (await this.readScattered(indexes, () => new JoinedRecords(maxBytes, separator, indexes.length))).joined;
  }

  private async readScattered<Sink extends RecordSink>(indexes: readonly number[], newSink: () => Sink): Promise<Sink> {
    const [first] = indexes;
    if (first === undefined) return newSink();
    return this.retrying(indexes, () => {
      this.checkReadable(first);
      return this.gather(indexes, newSink());
    });
  }

  /** Adds the records at `indexes` to the sink, until the sink is full or an index lies outside the log. */
  private async gather<Sink extends RecordSink>(indexes: readonly number[], sink: Sink): Promise<Sink> {
    const { cache, log, outline, holes } = this.parts;
    const { generation, recent } = this;
    const remember: OnRecord = (index, buffer, start, end) => {
      if (generation === this.generation) recent.add(index, buffer, start, end);
    };
    for (;;) {
      const index = indexes[sink.count];
      if (index === undefined || index <= log.base.index || index > outline.lastIndex || sink.bytesLeft < 0)
        return sink;
      if (index >= cache.firstIndex) sink.addCached(cache.at(index));
      else if (!recent.passTo(sink, index)) {
        const { first, last } = holes.intactAround(index);
        const within = { first: Math.max(first, log.base.index + 1), last: Math.min(last, cache.firstIndex - 1) };
        await log.readScattered(indexes, within, sink, remember);
      }
    }
  }

  readFrames(from: number, limits: ReadLimits): Promise<FrameBytes> {
    return this.retrying([from], () => {
      this.checkReadable(from);
      return this.parts.log.readFrames(from, this.beforeHole(from, limits));
    });
  }

  /**
   * Resolves with the running CRC-32 up to this durable index. It does not wait for the repair of a hole,
   * because the repair may itself be waiting for the caller.
   */
  runningAt(index: number): Promise<number> {
    const { log, holes, checkOpen } = this.parts;
    return this.retrying(null, async () => {
      checkOpen();
      return (index === log.base.index ? log.base : await holes.positionAfter(index)).running;
    });
  }

  /** Reads consecutive records, either all from the tail cache or all from the disk. */
  private readFrom<T>(
    from: number,
    limits: ReadLimits,
    way: {
      readonly cached: (records: readonly LogRecord[]) => T;
      readonly fromDisk: (from: number, limits: ReadLimits) => Promise<T>;
    },
  ): Promise<T> {
    const { cache, outline } = this.parts;
    const first = Math.max(from, 1);
    return this.retrying(limits.isImmediate === true ? null : [first], () => {
      this.checkReadable(first);
      if (first > Math.min(limits.to, outline.lastIndex)) return way.cached([]);
      if (first >= cache.firstIndex) return way.cached(cache.read(first, limits));
      return way.fromDisk(first, this.beforeHole(first, { ...limits, to: Math.min(limits.to, cache.firstIndex - 1) }));
    });
  }

  /** Returns limits that end the read before the next hole. Throws `repairing` if `from` is in a hole. */
  private beforeHole(from: number, limits: ReadLimits): ReadLimits {
    const { last } = this.parts.holes.intactAround(from);
    return last < limits.to ? { ...limits, to: last } : limits;
  }

  /**
   * Runs `read`, and repeats it if the generation has changed meanwhile. A damaged frame is first turned into
   * a hole (`Holes.isolate`), and the read is then repeated too.
   *
   * @param awaited the records for whose repair the read waits briefly. With null, a read of a hole fails at
   * once.
   */
  private async retrying<T>(awaited: readonly number[] | null, read: () => T | Promise<T>): Promise<T> {
    const { checkpoints, holes, log } = this.parts;
    const pastErrors: string[] = [];
    for (;;) {
      const { generation } = this;
      try {
        const reading = read();
        const found = reading instanceof Promise ? await reading : reading;
        if (reading instanceof Promise && log.replacing !== null) await log.replacing;
        if (generation === this.generation) return found;
      } catch (error) {
        if (log.replacing !== null) await log.replacing;
        if (generation !== this.generation) continue;
        if (isRepairing(error) && awaited !== null && (await holes.awaitRepair(awaited))) continue;
        const hasNoRetryLeft = pastErrors.filter((each) => each === String(error)).length === REREADS_MAX;
        pastErrors.push(String(error));
        // `isolate` rethrows any error that is not a damaged frame. If the read fails with damage, `watch`
        // removes the checkpoint, so that the next open reads the whole log.
        await checkpoints.watch(() => (hasNoRetryLeft ? Promise.reject(error as Error) : holes.isolate(error)));
      }
    }
  }

  private checkReadable(index: number): void {
    const { checkOpen, log } = this.parts;
    checkOpen();
    if (index <= log.base.index) throw new TrimmedError(index, log.base.index);
  }
}
