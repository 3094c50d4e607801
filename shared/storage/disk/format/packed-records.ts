/**
 * Extracts and verifies the records of consecutive frames, in place, for the reads in segments/reading/. A
 * frame is a header followed by a record. The header holds the *running CRC* of all records up to and
 * including its own.
 *
 * zlib checksums 4 bytes per nanosecond, but for a single record the overhead of the call exceeds that work.
 * So the records are *packed*: moved together to the start of the buffer, over the headers. One CRC then
 * verifies all of them, and must equal the running CRC of the last frame. Each header is verified by its own
 * CRC before it is overwritten.
 */
import { crc32 } from 'node:zlib';
import { FRAME_HEADER_BYTES, type Frame } from './frame';
import { bytesFault, type FrameVisitor, type ScanEnd, type ScanPosition, scanHeaders } from './frame-scan';

/** Consecutive records, one directly after the other. */
export interface PackedRecords {
  /** The buffer that held the frames. It now begins with the packed records. */
  readonly buffer: Buffer;
  /** The offset in the buffer at which each record ends. */
  readonly ends: readonly number[];
  /**
   * The end of the scan. If a record does not match its checksum, this is the position before it, and `stop`
   * is `bad`.
   */
  readonly end: ScanEnd;
}

/**
 * Packs the frames in `buffer`, whose first byte lies at `from.offset` of the file, until `visit` returns
 * false. `visit` may rely only on the header's fields: the record's bytes have already moved, and are not
 * verified yet.
 */
export function packRecords(buffer: Buffer, from: ScanPosition, visit: FrameVisitor): PackedRecords {
  const ends: number[] = [];
  const runnings: number[] = [];
  let end = 0;
  let first = from;
  const scanned = scanHeaders(buffer, from, (frame: Frame) => {
    const start = frame.at + FRAME_HEADER_BYTES;
    if (frame.restarts && end === 0) first = { ...from, running: 0 };
    buffer.copyWithin(end, start, start + frame.length);
    end += frame.length;
    ends.push(end);
    runnings.push(frame.running);
    return visit(frame);
  });
  const running = crc32(buffer.subarray(0, end), first.running);
  if (running === scanned.running) return { buffer, ends, end: scanned };
  return { buffer, ends, end: firstDamaged(buffer, first, ends, runnings) };
}

/** Verifies the packed records one by one, and returns the position before the first damaged record. */
function firstDamaged(
  buffer: Buffer,
  from: ScanPosition,
  ends: readonly number[],
  runnings: readonly number[],
): ScanEnd {
  let at = 0;
  let start = 0;
  let { running } = from;
  for (const end of ends) {
    const found = crc32(buffer.subarray(start, end), running);
    if (found !== runnings[at]) break;
    at += 1;
    start = end;
    running = found;
  }
  const offset = from.offset + start + at * FRAME_HEADER_BYTES;
  return {
    offset,
    index: from.index + at,
    running,
    stop: 'bad',
    fault: bytesFault(buffer.subarray(start, ends[at])),
    frameSize: 0,
  };
}

/**
 * Returns the kept records in order, each followed by `separator`. `isKept` describes the last
 * `isKept.length` packed records, and the records before those are left out.
 *
 * The result overwrites the packed records. Each record moves toward the end of the buffer, so the last one
 * moves first. The removed headers have left enough space for the separators.
 */
export function separated(
  { buffer, ends }: PackedRecords,
  isKept: readonly boolean[],
  separator: number,
): { readonly bytes: Buffer; readonly count: number } {
  const count = isKept.filter((kept) => kept).length;
  const end = (ends.at(-1) ?? 0) + count;
  let start = end;
  const skipped = ends.length - isKept.length;
  for (let at = ends.length - 1; at >= skipped; at -= 1) {
    if (isKept[at - skipped] !== true) continue;
    const from = at === 0 ? 0 : (ends[at - 1] as number);
    const to = ends[at] as number;
    buffer[start - 1] = separator;
    start -= to - from + 1;
    buffer.copyWithin(start, from, to);
  }
  return { bytes: buffer.subarray(start, end), count };
}
