/**
 * Reads the log in *slices*, and paces the scans that do so. A slice is one chunk of entries with their
 * fields decoded. Filtered reads, `GET /streams` and `GET /consumers` scan whatever the filter index does not
 * narrow (narrowing.ts).
 *
 * While entries are being appended, all scans of a node together get only a small share of its time. A scan
 * that has read a slice waits until a time that all scans share (`readyAtMs`). Each slice *books* a pause: it
 * postpones that time in proportion to how long the slice took to decode. Without appends, a scan only yields
 * to the event loop between slices.
 */
import { setTimeout as sleep, setImmediate as yieldTurn } from 'node:timers/promises';
import { type EntryFields, scanFields } from '#protocol/line/scanner';
import { entryWithoutHeadersOf } from '#protocol/record';
import { CHUNK_BYTES } from '../limits/chunks';
import { Scratch } from '../limits/scratch';
import type { LogReader, ReadRange } from '../log-reader';
import { backwards, type EntryScan, readChunk } from '../scan';

const LINE_FEED = 0x0a;
/**
 * The milliseconds of pause for each millisecond of decoding. Reading a slice is not timed, and costs about
 * as much as decoding it. The ratio of pause to work is therefore about half of this factor.
 */
const PAUSE_FACTOR = 16;
/** The longest pause that one slice can book, even if a garbage collection has prolonged its decoding. */
const PAUSE_MS_MAX = 50;
/** The longest time for which a scan pauses, however many scans have booked pauses. */
const WAIT_MS_MAX = 1_000;
/**
 * A slice books a pause only if the head was seen to move within this time. Rarer appends leave enough time
 * for scans.
 */
const BUSY_MS = 10;
/**
 * The share of a slice that `readBack` aims to fill. The rest is a margin, because entries differ in size.
 */
const FILL = 0.75;
/** The value of `Slices.unbooked` when no slice has a pause left to book. */
const NO_COST = { ms: 0, entries: 0 };

/** An entry's fields, and the offsets of its line in the slice. */
export interface SliceEntry {
  readonly fields: EntryFields;
  readonly start: number;
  readonly end: number;
}

/** The entries that one read has returned. The slice is empty if they were dropped or truncated. */
export interface Slice {
  readonly bytes: Uint8Array;
  readonly entries: readonly SliceEntry[];
}

/**
 * The number of entries and bytes in a slice. A scan keeps this instead of the slice between its steps,
 * because many scans may wait at once.
 */
export interface Density {
  readonly entries: number;
  readonly bytes: number;
}

export function densityOf({ entries, bytes }: Slice): Density {
  return { entries: entries.length, bytes: bytes.length };
}

interface SliceOptions extends Pick<ReadRange, 'allocate'> {
  readonly maxBytes?: number | undefined;
  /** The seqs to read instead of all those of the scan. */
  readonly selected?: readonly number[];
}

/** Reads and decodes the first slice of the scan, and books no pause. Rejects with a `StorageError`. */
export async function readSlice(reader: LogReader, scan: EntryScan, options: SliceOptions = {}): Promise<Slice> {
  const bytes = await linesOf(reader, scan, options);
  return { bytes, entries: entriesIn(bytes) };
}

async function linesOf(reader: LogReader, scan: EntryScan, options: SliceOptions): Promise<Buffer> {
  const { maxBytes = CHUNK_BYTES } = options;
  const { bytes } = await readChunk(reader, scan, { ...options, maxBytes, separator: LINE_FEED });
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** The scans of one node. */
export class Slices {
  private head = 0;
  private appendedAtMs = Number.NEGATIVE_INFINITY;
  /** The decoding time and size of the last slice, until a pause is booked for it. */
  private unbooked = NO_COST;
  /** The time at which all booked pauses are over, on the monotonic clock. */
  private readyAtMs = 0;

  constructor(private readonly reader: LogReader) {}

  /**
   * Calls `use` with a function that reads slices into reused buffers. That is cheaper than `read`, but their
   * bytes are valid only until `use` has resolved.
   */
  async lend<Result>(use: (read: (scan: EntryScan) => Promise<Slice>) => Promise<Result>): Promise<Result> {
    const { allocate, release } = new Scratch();
    const result = await use((scan) => this.read(scan, { allocate }));
    release();
    return result;
  }

  /** Reads and decodes the first slice of the scan. Rejects with a `StorageError`. */
  async read(scan: EntryScan, options: SliceOptions = {}): Promise<Slice> {
    const bytes = await linesOf(this.reader, scan, options);
    const startMs = performance.now();
    const entries = entriesIn(bytes);
    const nowMs = performance.now();
    const { head } = this.reader.position();
    if (head !== this.head) this.appendedAtMs = nowMs;
    this.head = head;
    const isBusy = nowMs - this.appendedAtMs < BUSY_MS;
    this.unbooked = { ms: isBusy ? nowMs - startMs : 0, entries: entries.length };
    return { bytes, entries };
  }

  /**
   * Reads a slice with the newest of the entries `from` to `to`, newest first. Reading forwards takes half
   * the time of reading backwards. So the method estimates from the `previous` slice how many entries fit,
   * and reads that range forwards. It reads backwards if there is no estimate or the range does not fit.
   */
  async readBack({ from, to }: { readonly from: number; readonly to: number }, previous?: Density): Promise<Slice> {
    const all = backwards({ from, to });
    const fitting = previous?.entries ? (FILL * CHUNK_BYTES * previous.entries) / previous.bytes : 0;
    const limit = Math.min(all.limit, Math.floor(fitting));
    const range = limit > 1 ? await this.read({ ...all, from: to - limit + 1, limit, order: 'asc' }) : null;
    if (range?.entries.length === limit) return { bytes: range.bytes, entries: range.entries.toReversed() };
    return this.read(all);
  }

  /** Adds the time that the caller has spent on the last slice's entries to the cost of that slice. */
  charge(ms: number): void {
    if (this.unbooked.ms > 0) this.unbooked = { ...this.unbooked, ms: this.unbooked.ms + ms };
  }

  /**
   * Resolves when the scan that has just read a slice may read the next one.
   * @param sent the number of that slice's entries that were sent to a client. They book no pause, because
   * the client's own pace limits them.
   */
  pause(sent = 0): Promise<void> {
    const ms = this.pauseMs(sent);
    return ms >= 1 ? sleep(ms) : yieldTurn();
  }

  /** Books the pause for the last slice, and returns the time until all booked pauses are over. */
  pauseMs(sent = 0): number {
    const { ms, entries } = this.unbooked;
    this.unbooked = NO_COST;
    const unsentShare = sent < entries ? 1 - sent / entries : 0;
    const ownMs = Math.min(ms * unsentShare * PAUSE_FACTOR, PAUSE_MS_MAX);
    const nowMs = performance.now();
    const leftMs = Math.min(Math.max(this.readyAtMs - nowMs, 0) + ownMs, WAIT_MS_MAX);
    this.readyAtMs = nowMs + leftMs;
    return leftMs;
  }
}

function entriesIn(lines: Buffer): SliceEntry[] {
  const entries: SliceEntry[] = [];
  for (let start = 0; start < lines.length;) {
    const end = lines.indexOf(LINE_FEED, start);
    const fields = scanFields(lines, start) ?? entryWithoutHeadersOf(lines.subarray(start, end));
    entries.push({ fields, start, end });
    start = end + 1;
  }
  return entries;
}
