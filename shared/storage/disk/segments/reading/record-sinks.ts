/**
 * Collects the records of a scattered read (scattered-reader.ts), up to a limit in bytes. A *sink* receives
 * them from the files and the caches, and keeps them either as decoded records or as one buffer.
 */
import { decodeRecord, type LogRecord } from '#protocol/record';
import type { EntryBytes } from '#storage/log-store';

export abstract class RecordSink {
  count = 0;
  /**
   * The sink is full when this is negative. It keeps the record that exceeds the limit, and ignores later
   * ones.
   */
  bytesLeft: number;

  constructor(maxBytes: number) {
    this.bytesLeft = maxBytes;
  }

  /** Adds a record from its verified bytes. The caller reuses `buffer`, so the sink copies them. */
  addStored(index: number, buffer: Buffer, start: number, end: number): void {
    if (this.admits(end - start)) this.keepStored(index, buffer, start, end);
  }

  /** Adds a decoded record from the tail cache. */
  addCached(record: LogRecord): void {
    if (this.admits(record.bytes.length)) this.keepCached(record);
  }

  protected abstract keepStored(index: number, buffer: Buffer, start: number, end: number): void;
  protected abstract keepCached(record: LogRecord): void;

  private admits(bytes: number): boolean {
    if (this.bytesLeft < 0) return false;
    this.bytesLeft -= bytes;
    this.count += 1;
    return true;
  }
}

export class DecodedRecords extends RecordSink {
  readonly records: LogRecord[] = [];

  protected keepStored(index: number, buffer: Buffer, start: number, end: number): void {
    this.records.push(decodeRecord(index, Buffer.from(buffer.subarray(start, end))));
  }

  protected keepCached(record: LogRecord): void {
    this.records.push(record);
  }
}

/** The initial size of the buffer, which is enough for a short stream. */
const FIRST_BYTES = 8 * 1024;
/**
 * When the buffer grows, the size of the remaining records is projected from the earlier ones, times this
 * factor. Later records tend to be a little longer, because their seqs and versions have more digits.
 */
const SLACK = 1.1;

/** Joins the records' bytes in one buffer, each followed by the byte `separator`, without decoding them. */
export class JoinedRecords extends RecordSink {
  private buffer = Buffer.allocUnsafe(FIRST_BYTES);
  private end = 0;

  /**
   * @param expected the number of records to come, so that the buffer can grow to its final size in one step
   */
  constructor(
    maxBytes: number,
    private readonly separator: number,
    private readonly expected: number = 0,
  ) {
    super(maxBytes);
  }

  get joined(): EntryBytes {
    const bytes = this.buffer.subarray(0, this.end);
    // Large first records make the projected size too high. A slow reader would hold the whole buffer,
    // so a mostly empty buffer is replaced by an exact copy.
    const isOversized = this.buffer.length > Math.max(FIRST_BYTES, 2 * this.end);
    return { bytes: isOversized ? Buffer.from(bytes) : bytes, count: this.count };
  }

  protected keepStored(_index: number, buffer: Buffer, start: number, end: number): void {
    const at = this.reserve(end - start);
    buffer.copy(this.buffer, at, start, end);
  }

  protected keepCached({ bytes }: LogRecord): void {
    const at = this.reserve(bytes.length);
    this.buffer.set(bytes, at);
  }

  /** Reserves space for a record, writes the separator after that space, and returns the record's offset. */
  private reserve(bytes: number): number {
    const at = this.end;
    this.end += bytes + 1;
    if (this.end > this.buffer.length) {
      const projected = Math.ceil((SLACK * this.end * (this.expected - this.count)) / this.count);
      // The growth is capped at what the sink can still take, plus separators. Otherwise the last growth
      // could double the memory that the reader holds.
      const allowed = Math.max(0, this.bytesLeft) + Math.max(this.count, this.expected);
      const grown = Buffer.allocUnsafe(this.end + Math.min(Math.max(this.end, projected), allowed));
      this.buffer.copy(grown, 0, 0, at);
      this.buffer = grown;
    }
    this.buffer[this.end - 1] = this.separator;
    return at;
  }
}
