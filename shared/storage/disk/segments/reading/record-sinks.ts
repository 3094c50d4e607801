/** Collects the records of a scattered read, from the files and the cache, up to a number of bytes. */
import { decodeRecord, type LogRecord } from '#protocol/record';
import type { EntryBytes } from '#storage/log-store';

export abstract class RecordSink {
  count = 0;
  /** The sink is full when this is negative: it keeps the record that passes the limit, and no later one. */
  bytesLeft: number;

  constructor(maxBytes: number) {
    this.bytesLeft = maxBytes;
  }

  /** Takes a record whose verified bytes are a part of a buffer that will be used again. */
  addStored(index: number, buffer: Buffer, start: number, end: number): void {
    if (this.admits(end - start)) this.keepStored(index, buffer, start, end);
  }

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

/** Enough for a short stream. */
const FIRST_BYTES = 8 * 1024;
/** Later records tend to be a little longer, because their seqs and versions have more digits. */
const SLACK = 1.1;

/** The records' bytes in one piece, with `separator` behind each. No record becomes an object. */
export class JoinedRecords extends RecordSink {
  private buffer = Buffer.allocUnsafe(FIRST_BYTES);
  private end = 0;

  /** @param expected the records that will be offered, so that the buffer need not double its way up to them */
  constructor(
    maxBytes: number,
    private readonly separator: number,
    private readonly expected: number = 0,
  ) {
    super(maxBytes);
  }

  get joined(): EntryBytes {
    const bytes = this.buffer.subarray(0, this.end);
    // Large first records make the projection too high, and a reader is charged only for the bytes in use.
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

  /** Returns where the bytes go. The separator is written behind them. */
  private reserve(bytes: number): number {
    const at = this.end;
    this.end += bytes + 1;
    if (this.end > this.buffer.length) {
      const projected = Math.ceil((SLACK * this.end * (this.expected - this.count)) / this.count);
      // A reader is charged for the bytes that it holds, so the last growth must not double them.
      const allowed = Math.max(0, this.bytesLeft) + Math.max(this.count, this.expected);
      const grown = Buffer.allocUnsafe(this.end + Math.min(Math.max(this.end, projected), allowed));
      this.buffer.copy(grown, 0, 0, at);
      this.buffer = grown;
    }
    this.buffer[this.end - 1] = this.separator;
    return at;
  }
}
