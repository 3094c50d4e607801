/**
 * Finds the frames in a segment that has damaged or missing bytes, whether it is part of the log or was set
 * aside. Unlike frame-scan.ts, this scan continues after damage, at the next intact header. It can search for
 * that header because no record contains the magic of a frame.
 *
 * A frame is a header and a record. The header has a CRC of its own, and also holds the *running CRC* of all
 * records up to this one. A record is verified by continuing the previous frame's running CRC over its bytes.
 * So to verify the first record after the damage, the scan must recover the running CRC of a damaged frame.
 *
 * A frame is *misplaced* if the disk has written its sector to the wrong place. Its header is still intact.
 */
import { crc32 } from 'node:zlib';
import { FRAME_HEADER_BYTES, FRAME_MAGIC, Frame, RUNNING_AT, readFrameHeader } from './frame';
import type { ScanPosition } from './frame-scan';

type Start = Omit<ScanPosition, 'index'>;

/**
 * Yields each frame that has an intact header, in file order, and whether its record matches the checksum.
 * `offset` and `runningBefore` are set, and one `Frame` object is reused. A frame may reach beyond the end of
 * `bytes`.
 * @param start the file offset at which `bytes` begins, and the running CRC there
 */
export function* framesIn(bytes: Buffer, start: Start): Generator<readonly [frame: Frame, isIntact: boolean]> {
  const frame = new Frame();
  let previous = start;
  /**
   * The running CRC of each damaged frame, by the offset in `bytes` at which the frame ends. The next frame
   * is verified with that CRC. `previous` may no longer hold it by then, because the scan may have found a
   * misplaced frame inside the damaged one.
   */
  const damagedCrcs = new Map<number, number>();
  for (let at = 0; at >= 0 && at + FRAME_HEADER_BYTES <= bytes.length;) {
    if (!readFrameHeader(bytes, at, frame)) {
      at = bytes.indexOf(FRAME_MAGIC, at + 1);
      continue;
    }
    frame.offset = start.offset + at;
    const isComplete = at + frame.size <= bytes.length;
    const isAfterGap = isComplete && frame.offset >= previous.offset + FRAME_HEADER_BYTES;
    const gapAndFrame = isAfterGap ? bytes.subarray(previous.offset - start.offset, at + frame.size) : null;
    // The CRC before this frame comes from a damaged frame that ends here, or else from the unreadable frame
    // in the gap, or else from the frame that was found last.
    frame.runningBefore =
      damagedCrcs.get(at) ?? (gapAndFrame && runningAcross(gapAndFrame, previous.running, frame)) ?? previous.running;
    const isIntact = isComplete && frame.isIntact;
    previous = { offset: frame.offset + frame.size, running: frame.running };
    if (isIntact) damagedCrcs.delete(at + frame.size);
    else damagedCrcs.set(at + frame.size, frame.running);
    // The length in a misplaced header may reach over intact frames, so only an intact frame is skipped as a
    // whole.
    at += isIntact ? frame.size : 1;
    yield [frame, isIntact];
  }
}

/**
 * Recovers the running CRC after one damaged frame, which is needed to verify the next record. The
 * candidates are the CRC field in the damaged frame's header, and the CRC computed over its record, with and
 * without a restart. Returns the one with which the `next` record matches its checksum, or undefined.
 * @param bytes the damaged frame, followed by the `next` frame
 * @param before the running CRC before the damaged frame
 */
export function runningAcross(
  bytes: Buffer,
  before: number,
  next: Pick<Frame, 'size' | 'running'>,
): number | undefined {
  const at = bytes.length - next.size;
  const record = bytes.subarray(FRAME_HEADER_BYTES, at);
  return [bytes.readUInt32LE(RUNNING_AT), crc32(record, before), crc32(record)].find(
    (each) => crc32(bytes.subarray(at + FRAME_HEADER_BYTES), each) === next.running,
  );
}
