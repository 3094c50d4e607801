/**
 * Sends formatted entries in slices (../limits/outlet.ts).
 *
 * A slice ends with an entry if it can. An entry that is larger than a slice is split. If its client falls
 * behind within the entry, only the entry's *remainder* is kept: the place at which it continues, and the
 * checksum of the unsent bytes. Those bytes are then read from the store one slice at a time.
 */
import { crc32 } from 'node:zlib';
import { escapeLineBreaks } from '#http/line-breaks';
import { partitionPoint } from '#protocol/partition-point';
import { SLICE_BYTES } from '../limits/chunks';
import type { Read } from '../limits/reads';
import type { LogReader } from '../log-reader';

/** Escaping a line break at most triples its bytes. */
const ESCAPE_GROWTH = 3;
/** A slice of a remainder leaves this much room for the bytes that follow the entry. */
const TRAILER_BYTES_MAX = 2;

/** Whole entries, with the bytes that the response has before and after each of them. */
export interface EntryText {
  readonly bytes: Buffer;
  /** The offset in `bytes` at which each entry's JSON begins. */
  readonly starts: readonly number[];
  /** The offset in `bytes` at which each entry's trailer ends. */
  readonly ends: readonly number[];
  /** The size of the *trailer*, which follows each entry's JSON: a separator, or the end of an event. */
  readonly trailerBytes: number;
  /** Whether Unicode line breaks are to be escaped. `bytes` has them as they are stored. */
  readonly escapes: boolean;
  /** Returns the seq of the entry with this number, which counts from 0. */
  readonly seqAt: (at: number) => number;
  /** Returns `bytes` to the reused buffers (../limits/scratch.ts). Only a text of several slices may have it. */
  readonly release?: (() => void) | undefined;
}

/** The part of an entry that has not been sent. */
export interface Remainder extends Pick<EntryText, 'escapes'> {
  readonly seq: number;
  /** The number of the entry's stored bytes that were sent. */
  readonly offset: number;
  /** The size of the whole entry, in bytes. */
  readonly length: number;
  /** The CRC-32 of the bytes from `offset` on, taken from the entry that the store had verified. */
  readonly checksum: number;
  readonly trailer: string;
  /** The log's `rewriteCount` before the entry was read. */
  readonly rewriteCount: number;
}

export interface Sending {
  readonly reader: LogReader;
  readonly read: Read;
  /** Returns false if what was read must no longer be sent. It is called between slices. */
  readonly mayContinue: () => boolean;
}

export interface Sent {
  /** The number of entries of which anything was sent. */
  readonly count: number;
  /** The unsent part of the last of those entries, or null if that entry was sent whole. */
  readonly remainder: Remainder | null;
}

interface TextOptions {
  /** All memory that the caller keeps during the call. The default is the size of the text. */
  readonly aheadBytes?: number;
  /** Called with each slice, in the same turn. `isSplit` says that the slice ends within entry `count`. */
  readonly onSlice?: (count: number, isSplit: boolean) => void;
}

/** Returns the text as it is sent, or null if it needs more than one slice. */
export function asOneSlice({ bytes, escapes }: EntryText): Buffer | null {
  if (bytes.length > SLICE_BYTES) return null;
  const slice = escapes ? escapeLineBreaks(bytes) : bytes;
  return slice.length > SLICE_BYTES ? null : slice;
}

/**
 * Sends the first slice of the text, and further slices for as long as the client is prompt. The caller must
 * then drop the text, and pass any remainder to `sendRemainder`.
 */
export async function sendText(text: EntryText, sending: Sending, options: TextOptions = {}): Promise<Sent> {
  const { bytes, ends } = text;
  const { aheadBytes = bytes.length, onSlice } = options;
  const { outlet, rewriteCount } = sending.read;
  const whole = asOneSlice(text);
  if (whole !== null) {
    outlet.write(whole);
    onSlice?.(ends.length, false);
    return { count: ends.length, remainder: null };
  }
  // The slices are copied, because a view that waits for the client would keep the whole text in memory.
  const copy = Buffer.allocUnsafeSlow(outlet.sliceBytes);
  for (let sent = 0; ;) {
    const from = sent;
    const { slice, end } = cutSlice(bytes, { from, sliceBytes: copy.length }, text.escapes, (limit) =>
      sliceEnd(text, from, limit),
    );
    outlet.write(copy.subarray(0, slice.copy(copy)));
    sent = end;
    const last = partitionPoint(0, ends.length, (at) => (ends[at] as number) < end);
    const isSplit = ends[last] !== sent;
    onSlice?.(last + 1, isSplit);
    if (sent < bytes.length && (await outlet.isPrompt(aheadBytes)) && sending.mayContinue()) continue;
    const remainder = isSplit ? { ...remainderOf(text, last, sent), rewriteCount } : null;
    text.release?.();
    return { count: last + 1, remainder };
  }
}

/**
 * Sends the remainder of an entry. Rejects, without sending the last slice, if the entry is gone, may have
 * been erased, or does not match its checksum. The caller must then break the response, so that the entry
 * does not look complete.
 */
export async function sendRemainder(remainder: Remainder, sending: Sending): Promise<void> {
  const progress = { offset: remainder.offset, checksum: 0 };
  while (progress.offset < remainder.length) {
    await sending.read.untilTaken();
    await sendNextSlice(remainder, progress, sending);
  }
}

async function sendNextSlice(
  { seq, length, checksum, trailer, escapes, rewriteCount }: Remainder,
  progress: { offset: number; checksum: number },
  { reader, read, mayContinue }: Sending,
): Promise<void> {
  const { offset } = progress;
  const { sliceBytes } = read.outlet;
  const wanted = Math.min(sliceBytes - TRAILER_BYTES_MAX, length - offset);
  // A blank is shorter than its original, so the offset could lie in the entries that follow it.
  const isRewritten = (): boolean => reader.rewriteCount !== rewriteCount;
  const bytes = await read.step(
    async () => (isRewritten() ? null : reader.readSlice(seq, offset, wanted)),
    () => wanted,
  );
  if (isRewritten()) throw new Error(`entry ${seq} may have been erased while it was sent`);
  if (bytes === null || !mayContinue()) throw new Error(`entry ${seq} was trimmed or truncated while it was sent`);
  const isLastRead = offset + bytes.length === length;
  const { slice, end } = cutSlice(bytes, { from: 0, sliceBytes }, escapes, (limit) =>
    isLastRead && limit >= bytes.length ? bytes.length : characterStart(bytes, Math.min(limit, bytes.length - 1)),
  );
  progress.offset += end;
  progress.checksum = crc32(bytes.subarray(0, end), progress.checksum);
  const isLast = progress.offset === length;
  if (bytes.length < wanted || (isLast && progress.checksum !== checksum)) {
    // A read of the whole entry lets the store find the damage, and have it repaired.
    await read.step(
      () => reader.read({ from: seq, to: seq, maxBytes: 1 }),
      () => length,
    );
    throw new Error(`entry ${seq} did not match its checksum while it was sent`);
  }
  read.outlet.write(isLast ? Buffer.concat([slice, Buffer.from(trailer)]) : slice);
}

/**
 * Returns the slice that begins at `from`, as it is sent, and the offset in `bytes` at which it ends.
 * @param endBy returns the last offset up to `limit` at which a slice may end
 */
function cutSlice(
  bytes: Buffer,
  { from, sliceBytes }: { readonly from: number; readonly sliceBytes: number },
  escapes: boolean,
  endBy: (limit: number) => number,
): { readonly slice: Buffer; readonly end: number } {
  const cut = (size: number) => {
    const end = endBy(from + size);
    const stored = bytes.subarray(from, end);
    return { slice: escapes ? escapeLineBreaks(stored) : stored, end };
  };
  const room = sliceBytes - TRAILER_BYTES_MAX;
  const full = cut(room);
  return full.slice.length <= room ? full : cut(Math.floor(room / ESCAPE_GROWTH));
}

/** Returns the end of the last entry up to `limit`. If none ends there, it splits the entry's JSON. */
function sliceEnd({ bytes, ends, trailerBytes }: EntryText, from: number, limit: number): number {
  const count = partitionPoint(0, ends.length, (at) => (ends[at] as number) <= limit);
  const lastEnd = ends[count - 1] ?? 0;
  // At least one byte of the JSON stays unsent, so that the trailer always leaves with a checked slice.
  return lastEnd > from ? lastEnd : characterStart(bytes, Math.min(limit, (ends[count] as number) - trailerBytes - 1));
}

/**
 * Returns the offset at which the UTF-8 character at `at` begins. A line break that was split between two
 * slices would be escaped in neither.
 */
function characterStart(bytes: Buffer, at: number): number {
  let start = at;
  // A character has at most three continuation bytes, but damaged bytes may have more.
  while (start > at - 3 && ((bytes[start] as number) & 0xc0) === 0x80) start -= 1;
  return start;
}

function remainderOf(text: EntryText, at: number, sent: number): Omit<Remainder, 'rewriteCount'> {
  const { bytes, trailerBytes, escapes } = text;
  const start = text.starts[at] as number;
  const end = (text.ends[at] as number) - trailerBytes;
  return {
    seq: text.seqAt(at),
    offset: sent - start,
    length: end - start,
    checksum: crc32(bytes.subarray(sent, end)),
    trailer: bytes.toString('latin1', end, end + trailerBytes),
    escapes,
  };
}
