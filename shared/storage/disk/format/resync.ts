/**
 * Finds the frames among damaged or missing bytes, in a segment and in a set-aside folder alike. After damage
 * it resumes at the next intact header; no record can contain a frame's magic.
 */
import { crcOf } from './crc';
import { FRAME_HEADER_BYTES, FRAME_MAGIC, Frame, RUNNING_AT, readFrameHeader } from './frame';
import type { ScanPosition } from './frame-scan';

type Start = Omit<ScanPosition, 'index'>;

/**
 * The frames with an intact header, in order, and whether each record matches its checksum. `offset` and
 * `runningBefore` are set, and one object is reused. A frame may reach beyond the end of `bytes`.
 * @param start where `bytes` begin in their file
 */
export function* framesIn(bytes: Buffer, start: Start): Generator<readonly [frame: Frame, isIntact: boolean]> {
  const frame = new Frame();
  let previous = start;
  /** By its end: the running CRC of each damaged frame, inside which misplaced ones may lie. */
  const damaged = new Map<number, number>();
  for (let at = 0; at >= 0 && at + FRAME_HEADER_BYTES <= bytes.length; ) {
    if (!readFrameHeader(bytes, at, frame)) {
      at = bytes.indexOf(FRAME_MAGIC, at + 1);
      continue;
    }
    frame.offset = start.offset + at;
    const isComplete = at + frame.size <= bytes.length;
    const isAfterGap = isComplete && frame.offset >= previous.offset + FRAME_HEADER_BYTES;
    const gap = isAfterGap ? bytes.subarray(previous.offset - start.offset, at + frame.size) : null;
    frame.runningBefore = damaged.get(at) ?? (gap && runningAcross(gap, previous.running, frame)) ?? previous.running;
    const isIntact = isComplete && frame.isIntact;
    previous = { offset: frame.offset + frame.size, running: frame.running };
    if (isIntact) damaged.delete(at + frame.size);
    else damaged.set(at + frame.size, frame.running);
    // The length in a misplaced header may reach over intact frames.
    at += isIntact ? frame.size : 1;
    yield [frame, isIntact];
  }
}

/**
 * A record is verified with the checksum before it. One damaged frame may still tell that, by its header or
 * its record. Undefined if it does not.
 * @param bytes the damaged frame, which follows the checksum `before`, and the `next` one
 */
export function runningAcross(
  bytes: Buffer,
  before: number,
  next: Pick<Frame, 'size' | 'running'>,
): number | undefined {
  const at = bytes.length - next.size;
  return [bytes.readUInt32LE(RUNNING_AT), crcOf(bytes, FRAME_HEADER_BYTES, at, before)].find(
    (each) => crcOf(bytes, at + FRAME_HEADER_BYTES, bytes.length, each) === next.running,
  );
}
