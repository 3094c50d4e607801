/**
 * Finds the frames of a segment that has damaged or missing stretches. After such a stretch the scan
 * resumes at the next intact header; no record can contain a frame's magic.
 *
 * A frame is verified with the running CRC of the one before it. Where that one was cut off or erased,
 * a *stub* stands in for it: a frame of index 0 without a record.
 */
import type { StorePlace } from '../files';
import { crcOf } from '../segments/crc';
import {
  encodeGroup,
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  Frame,
  FrameKind,
  RUNNING_AT,
  readFrameHeader,
} from '../segments/frame';
import { SEGMENT_HEADER_BYTES } from '../segments/segment';
import { loadSegment, segmentsAmong } from './parts';

/** Entries that are handed over at once. */
const LINES_MAX = 1024;

type FramePlace = Pick<Frame, 'index' | 'epoch' | 'seq'>;

/** The stub for a log whose entries up to `seq` have this running CRC. */
export function stubOf({ seq, running }: { readonly seq: number; readonly running: number }): Buffer {
  const record = { index: 0, epoch: 0, seq, id: null, control: null, bytes: Buffer.alloc(0) };
  return encodeGroup([{ records: [record], kinds: [FrameKind.control] }], running)?.bytes as Buffer;
}

/**
 * The frames with an intact header, in order; `offset` and `runningBefore` are set, and one object is
 * reused. A frame may reach beyond the end of `bytes`.
 * @param before the running CRC at the end of the previous segment, in case this one's header is damaged
 */
export function* framesIn(bytes: Buffer, before = 0): Generator<Frame> {
  const frame = new Frame();
  let [end, running] = [SEGMENT_HEADER_BYTES, before];
  /** By its end: the running CRC of each damaged frame, inside which misplaced ones may lie. */
  const damaged = new Map<number, number>();
  for (let at = end; at >= 0 && at + FRAME_HEADER_BYTES <= bytes.length; ) {
    if (!readFrameHeader(bytes, at, frame)) {
      at = bytes.indexOf(FRAME_MAGIC, at + 1);
      continue;
    }
    frame.offset = at;
    frame.runningBefore = damaged.get(at) ?? running;
    if (at === SEGMENT_HEADER_BYTES && !isIntact(frame)) frame.runningBefore = bytes.readUInt32LE(RUNNING_AT);
    if (at >= end + FRAME_HEADER_BYTES && !damaged.has(at)) bridge(frame, end, running);
    running = frame.running;
    end = at + frame.size;
    // The length in a misplaced header may reach over intact frames.
    at = isIntact(frame) ? end : at + 1;
    if (at !== end) damaged.set(end, running);
    yield frame;
  }
}

/** Whether the record of a frame from `framesIn` is complete and matches its checksum. */
export function isIntact(frame: Frame): boolean {
  return frame.at + frame.size <= frame.buffer.length && frame.isIntact;
}

/** Hands over the intact entries in the segments of a folder that `isWanted` selects. */
export async function readIntactEntries(
  folder: StorePlace,
  isWanted: (place: FramePlace) => boolean,
  take: (lines: readonly Buffer[]) => Promise<void>,
): Promise<void> {
  let running = 0;
  for (const segment of segmentsAmong(await folder.fileSystem.list(folder.directory))) {
    let lines: Buffer[] = [];
    for (const frame of framesIn((await loadSegment(folder, segment)).bytes, running)) {
      running = frame.running;
      if (frame.kind !== FrameKind.control && isIntact(frame) && isWanted(frame)) lines.push(frame.bytes);
      if (lines.length < LINES_MAX) continue;
      await take(lines);
      lines = [];
    }
    if (lines.length > 0) await take(lines);
  }
}

/** The last frame of a folder whose header is intact; null for none. */
export async function lastFrameIn(folder: StorePlace): Promise<FramePlace | null> {
  for (const segment of segmentsAmong(await folder.fileSystem.list(folder.directory)).reverse()) {
    let last: FramePlace | null = null;
    for (const { index, epoch, seq } of framesIn((await loadSegment(folder, segment)).bytes))
      if (index > 0) last = { index, epoch, seq };
    if (last !== null) return last;
  }
  return null;
}

/** The frame at `damagedAt` has a damaged header. Either its running CRC or its record may be intact. */
function bridge(frame: Frame, damagedAt: number, running: number): void {
  const { buffer, at } = frame;
  frame.runningBefore = buffer.readUInt32LE(damagedAt + RUNNING_AT);
  if (isIntact(frame)) return;
  const before = damagedAt === SEGMENT_HEADER_BYTES ? buffer.readUInt32LE(RUNNING_AT) : running;
  frame.runningBefore = crcOf(buffer, damagedAt + FRAME_HEADER_BYTES, at, before);
}
