/**
 * Reads the records of a disk store: the newest from the cache, which has every record that is not on disk
 * yet, and the others from the files.
 */
import type { LogOutline } from '#protocol/log/outline';
import type { LogRecord } from '#protocol/record';
import { type EntryBytes, type FrameBytes, type ReadLimits, TrimmedError } from '../log-store';
import type { CheckpointKeeper } from './checkpoint';
import { DecodedRecords, JoinedRecords, type RecordSink } from './record-sinks';
import type { Holes } from './repair/holes';
import type { SegmentedLog } from './segments/segmented-log';
import { joinEntries, type TailCache } from './tail-cache';

interface ReadParts {
  readonly cache: TailCache;
  readonly log: SegmentedLog;
  readonly checkpoints: CheckpointKeeper;
  readonly holes: Holes;
  /** Of what was appended. */
  readonly outline: Pick<LogOutline, 'lastIndex'>;
  /** Throws when the store is closed. */
  readonly checkOpen: () => void;
}

/** The reads of one store; as the port says. */
export class StoreReads {
  /**
   * Incremented when records are taken back, moved or dropped, so that a read in progress notices that it
   * may have read them, or that their file is gone.
   */
  private generation = 0;

  constructor(private readonly parts: ReadParts) {}

  /** Records were taken back, moved or dropped: what is being read has to be read again. */
  invalidate(): void {
    this.generation += 1;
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

  async readAt(indexes: readonly number[], maxBytes: number): Promise<readonly LogRecord[]> {
    return (await this.readScattered(indexes, () => new DecodedRecords(maxBytes))).records;
  }

  async readEntriesAt(indexes: readonly number[], maxBytes: number, separator: number): Promise<EntryBytes> {
    return (await this.readScattered(indexes, () => new JoinedRecords(maxBytes, separator))).joined;
  }

  private async readScattered<Sink extends RecordSink>(indexes: readonly number[], newSink: () => Sink): Promise<Sink> {
    const [first] = indexes;
    if (first === undefined) return newSink();
    for (;;) {
      this.checkReadable(first);
      const read = await this.fromDisk(() => this.gather(indexes, newSink()));
      if (read !== null) return read.found;
    }
  }

  private async gather<Sink extends RecordSink>(indexes: readonly number[], sink: Sink): Promise<Sink> {
    const { cache, log, outline, holes } = this.parts;
    for (;;) {
      const index = indexes[sink.count];
      if (index === undefined || index <= log.base.index || index > outline.lastIndex || sink.bytesLeft < 0)
        return sink;
      if (index >= cache.firstIndex) sink.addCached(cache.at(index));
      else {
        const { first, last } = holes.intactAround(index);
        const within = { first: Math.max(first, log.base.index + 1), last: Math.min(last, cache.firstIndex - 1) };
        await log.readScattered(indexes, within, sink);
      }
    }
  }

  async readFrames(from: number, limits: ReadLimits): Promise<FrameBytes> {
    for (;;) {
      this.checkReadable(from);
      const read = await this.fromDisk(() => this.parts.log.readFrames(from, this.beforeHole(from, limits)));
      if (read !== null) return read.found;
    }
  }

  /** Running CRC-32 up to this durable index. */
  async runningAt(index: number): Promise<number> {
    for (;;) {
      this.parts.checkOpen();
      const read = await this.fromDisk(() => this.parts.log.runningAt(index));
      if (read !== null) return read.found;
    }
  }

  /** Reads again when records were taken back or dropped meanwhile. */
  private async readFrom<T>(
    from: number,
    limits: ReadLimits,
    way: {
      readonly cached: (records: readonly LogRecord[]) => T;
      readonly fromDisk: (from: number, limits: ReadLimits) => Promise<T>;
    },
  ): Promise<T> {
    const { cache, outline } = this.parts;
    const first = Math.max(from, 1);
    for (;;) {
      this.checkReadable(first);
      if (first > Math.min(limits.to, outline.lastIndex)) return way.cached([]);
      if (first >= cache.firstIndex) return way.cached(cache.read(first, limits));
      const within = { ...limits, to: Math.min(limits.to, cache.firstIndex - 1) };
      const read = await this.fromDisk(() => way.fromDisk(first, this.beforeHole(first, within)));
      if (read !== null) return read.found;
    }
  }

  private beforeHole(from: number, limits: ReadLimits): ReadLimits {
    const { last } = this.parts.holes.intactAround(from);
    return last < limits.to ? { ...limits, to: last } : limits;
  }

  /** Null when records were taken back or dropped meanwhile, or the read has found a new hole. */
  private async fromDisk<T>(read: () => Promise<T>): Promise<{ readonly found: T } | null> {
    const { checkpoints, holes } = this.parts;
    const { generation } = this;
    const isStale = () => generation !== this.generation;
    const readAroundHoles = (): Promise<T> =>
      read().catch(async (error: unknown) => {
        const hole = isStale() ? null : await holes.isolate(error);
        throw hole === null ? error : holes.faultOf(hole);
      });
    try {
      const found = await checkpoints.watch(readAroundHoles, isStale);
      return isStale() ? null : { found };
    } catch (error) {
      if (isStale()) return null;
      throw error;
    }
  }

  private checkReadable(index: number): void {
    const { checkOpen, log } = this.parts;
    checkOpen();
    if (index <= log.base.index) throw new TrimmedError(index, log.base.index);
  }
}
