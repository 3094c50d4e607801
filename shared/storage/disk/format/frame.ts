/**
 * Encodes and decodes *frames*. A frame is a record as it is stored in a segment file: a header of 40 bytes,
 * followed by the record's bytes. All numbers are little-endian.
 *
 *      0  u32  magic, FF 52 4C FE: FF and FE never occur in UTF-8, so no text can look like a frame
 *      4  u32  length of the record's bytes
 *      8  u48  index     14  u48  epoch     20  u48  seq     26  u8  kind     27  u8  flags
 *     28  u32  position in its group (one write), 0 for the first; see tail-verdict.ts
 *     32  u32  running CRC-32 of all records' bytes up to and including this one
 *     36  u32  CRC-32 of the 36 bytes before
 *
 * The flags are 1 for an entry of a stream, and 2 if the running CRC *restarts*: it then begins at 0 with
 * this record. An erase record restarts it, and so does the first frame of a segment that an erasure has
 * rewritten (../erasure/). In a segment, only the first frame can have that flag.
 *
 * The running CRC also verifies this record: continuing the previous frame's running CRC over the record's
 * bytes must yield it. A second CRC of the record alone would double the cost and detect nothing more. The
 * header has a CRC of its own, so that a damaged length is not mistaken for a file that ends too early.
 */
import { crc32 } from 'node:zlib';
import { type LogRecord, restartsChecksum } from '#protocol/record';

export const FRAME_HEADER_BYTES = 40;
/** The offset of the running CRC, both in a frame header and in a segment header. */
export const RUNNING_AT = 32;
/** The first four bytes of every frame. */
export const FRAME_MAGIC = Buffer.from([0xff, 0x52, 0x4c, 0xfe]);

/** The kind of a record. The header has it so that the scan at open need not parse most records. */
export const FrameKind = {
  /** An entry whose id is computed from its reign and seq. */
  entry: 1,
  /** An entry whose id was chosen by the client. Only these entries are in the id index. */
  namedEntry: 2,
  control: 3,
} as const;

/**
 * The decoded header of a frame, and the frame's location. A scan reuses one object for all frames, to avoid
 * an allocation per record.
 */
export class Frame {
  /** The size of the record in bytes, without the header. */
  length = 0;
  index = 0;
  epoch = 0;
  seq = 0;
  kind = 0;
  /** The record is an entry of a stream. */
  hasStream = false;
  /** The running CRC begins at 0 with this record, whatever `runningBefore` is. */
  restarts = false;
  groupPosition = 0;
  running = 0;
  buffer: Buffer = FRAME_MAGIC;
  /** A view of the whole `buffer`. */
  view = viewOf(FRAME_MAGIC);
  /** The offset of the frame in `buffer`. */
  at = 0;
  /** The offset of the frame in the file. The scan sets it, not `readFrameHeader`. */
  offset = 0;
  /** The running CRC before this record. The scan sets it, not `readFrameHeader`. */
  runningBefore = 0;

  /** The size of the whole frame in bytes, including the header. */
  get size(): number {
    return FRAME_HEADER_BYTES + this.length;
  }

  /** The record's bytes: a view of the buffer, not a copy. */
  get bytes(): Buffer {
    return this.buffer.subarray(this.at + FRAME_HEADER_BYTES, this.at + this.size);
  }

  /** Whether continuing `runningBefore` over the record's bytes yields `running`. */
  get isIntact(): boolean {
    return crc32(this.bytes, this.restarts ? 0 : this.runningBefore) === this.running;
  }
}

const MAGIC = FRAME_MAGIC.readUInt32LE(0);
const HIGH = 2 ** 32;
const CHECKED_BYTES = 36;
const FLAGS_AT = 27;
const [HAS_STREAM, RESTARTS] = [1, 2];

/** Returns the running CRC after a record that is appended. */
export function runningAfter(record: Pick<LogRecord, 'bytes' | 'control'>, before: number): number {
  return crc32(record.bytes, restartsChecksum(record) ? 0 : before);
}

/**
 * Decodes the header at offset `at` into `into`, and returns false if it is not intact. The buffer must have
 * `FRAME_HEADER_BYTES` bytes there.
 *
 * @param verifiesCrc may be false to step over a frame on the way to one that is verified in full, because a
 *   wrong length or running CRC fails that verification
 */
export function readFrameHeader(buffer: Buffer, at: number, into: Frame, verifiesCrc = true): boolean {
  if (into.buffer !== buffer) {
    into.buffer = buffer;
    into.view = viewOf(buffer);
  }
  const { view } = into;
  if (view.getUint32(at, true) !== MAGIC) return false;
  if (verifiesCrc && view.getUint32(at + CHECKED_BYTES, true) !== headerCrcAt(view, at)) return false;
  into.at = at;
  into.length = view.getUint32(at + 4, true);
  into.index = getUint48(view, at + 8);
  into.epoch = getUint48(view, at + 14);
  into.seq = getUint48(view, at + 20);
  into.kind = view.getUint8(at + 26);
  const flags = view.getUint8(at + FLAGS_AT);
  into.hasStream = (flags & HAS_STREAM) !== 0;
  into.restarts = (flags & RESTARTS) !== 0;
  into.groupPosition = view.getUint32(at + 28, true);
  into.running = view.getUint32(at + 32, true);
  return true;
}

/** A frame from which a reader can start. */
export interface FramePoint {
  readonly index: number;
  /** The offset of the frame from the start of its group or file, in bytes. */
  readonly offset: number;
  readonly runningBefore: number;
  /** The size of the whole frame, in bytes. */
  readonly size: number;
}

/** Records that are written by one write and made durable by one sync. */
export interface EncodedGroup {
  readonly bytes: Buffer;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly runningBefore: number;
  /** The running CRC after the last record. */
  readonly running: number;
  /**
   * The frames that are offered to the segment's sparse index (read-points.ts): the first frame, a frame
   * after every `POINT_SPACING_BYTES`, and every frame of at least that size.
   */
  readonly points: readonly FramePoint[];
}

/** The distance between the frames in a segment's sparse index. A long log uses a larger distance. */
export const POINT_SPACING_BYTES = 2 * 1024;

/** Records and their kinds: `kinds[n]` is the `FrameKind` of `records[n]`. */
export interface KindedRecords {
  readonly records: readonly LogRecord[];
  readonly kinds: readonly number[];
}

/**
 * Encodes the records of several appends, in order, as one group. Returns null if there are no records.
 * @param restartsFirst restarts the running CRC at the first record, whatever its kind
 */
export function encodeGroup(
  appends: readonly KindedRecords[],
  runningBefore: number,
  restartsFirst = false,
): EncodedGroup | null {
  const firstIndex = appends.find(({ records }) => records.length > 0)?.records[0]?.index;
  if (firstIndex === undefined) return null;
  const bytes = Buffer.allocUnsafe(groupBytes(appends));
  const view = viewOf(bytes);
  const points: FramePoint[] = [];
  let at = 0;
  let nextPoint = 0;
  let running = runningBefore;
  let lastIndex = firstIndex;
  for (const { records, kinds } of appends) {
    for (let each = 0; each < records.length; each += 1) {
      const record = records[each] as LogRecord;
      const size = FRAME_HEADER_BYTES + record.bytes.length;
      if (at >= nextPoint || size >= POINT_SPACING_BYTES) {
        points.push({ index: record.index, offset: at, runningBefore: running, size });
        nextPoint = at + POINT_SPACING_BYTES;
      }
      const restarts = restartsChecksum(record) || (restartsFirst && at === 0);
      running = crc32(record.bytes, restarts ? 0 : running);
      writeFrame({ bytes, view }, at, record, {
        kind: kinds[each] ?? 0,
        groupPosition: record.index - firstIndex,
        running,
        restarts,
      });
      at += size;
      lastIndex = record.index;
    }
  }
  return { bytes, firstIndex, lastIndex, runningBefore, running, points };
}

function groupBytes(appends: readonly KindedRecords[]): number {
  let sum = 0;
  for (const { records } of appends) {
    for (const { bytes } of records) sum += FRAME_HEADER_BYTES + bytes.length;
  }
  return sum;
}

/** A DataView reads and writes a number in one instruction; `Buffer`'s methods go byte by byte. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

function writeFrame(
  { bytes, view }: { readonly bytes: Buffer; readonly view: DataView },
  at: number,
  record: LogRecord,
  { kind, groupPosition, running, restarts }: Pick<Frame, 'kind' | 'groupPosition' | 'running' | 'restarts'>,
): void {
  view.setUint32(at, MAGIC, true);
  view.setUint32(at + 4, record.bytes.length, true);
  setUint48(view, at + 8, record.index);
  setUint48(view, at + 14, record.epoch);
  setUint48(view, at + 20, record.seq);
  view.setUint8(at + 26, kind);
  view.setUint8(at + FLAGS_AT, (record.stream === undefined ? 0 : HAS_STREAM) | (restarts ? RESTARTS : 0));
  view.setUint32(at + 28, groupPosition, true);
  view.setUint32(at + 32, running, true);
  view.setUint32(at + CHECKED_BYTES, headerCrcAt(view, at), true);
  bytes.set(record.bytes, at + FRAME_HEADER_BYTES);
}

/**
 * Writes a copy of `frame` that has this record, and returns the running CRC after it.
 * @param before the running CRC before the copy, or null to restart it
 */
export function copyFrame(
  frame: Frame,
  record: Uint8Array,
  before: number | null,
  into: Pick<Frame, 'buffer' | 'view' | 'at'>,
): number {
  const { buffer, view, at } = into;
  const running = crc32(record, before ?? 0);
  for (let word = 0; word < CHECKED_BYTES; word += 4) view.setUint32(at + word, frame.view.getUint32(frame.at + word));
  view.setUint32(at + 4, record.length, true);
  view.setUint8(at + FLAGS_AT, (frame.hasStream ? HAS_STREAM : 0) | (before === null ? RESTARTS : 0));
  view.setUint32(at + RUNNING_AT, running, true);
  view.setUint32(at + CHECKED_BYTES, headerCrcAt(view, at), true);
  buffer.set(record, at + FRAME_HEADER_BYTES);
  return running;
}

function headerCrcAt({ buffer, byteOffset }: DataView, at: number): number {
  return crc32(new Uint8Array(buffer, byteOffset + at, CHECKED_BYTES));
}

function setUint48(view: DataView, at: number, value: number): void {
  view.setUint32(at, value % HIGH, true);
  view.setUint16(at + 4, Math.floor(value / HIGH), true);
}

function getUint48(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint16(at + 4, true) * HIGH;
}
