/**
 * Verifies the frames of a segment, and adds their read points.
 *
 * A truncation may change the bytes under a scan. A scan counts only if its segment is there and
 * was not truncated meanwhile; bytes that look damaged are judged after the truncation under way.
 */

import { DamagedFrame, type FrameVisitor, type ScanEnd, type ScanPosition, scanFile } from '../format/frame-scan';
import type { Segment } from '../format/segment';
import type { OpenFile } from '../io/file-system';

/** Bytes that are verified at a time: half a millisecond. */
const CHUNK_BYTES = 256 * 1024;

/** Awaited after so many bytes were verified. The work ends when it resolves with false. */
export type Pace = (bytes: number) => Promise<boolean>;

export type Between = readonly [from: ScanPosition, to: ScanPosition];

/** A way to a segment's file. */
export type SegmentFiles = Pick<VerifiedLog, 'withSegment'>;

export interface VerifiedLog {
  has(segment: Segment): boolean;
  pathOf(segment: Segment): string;
  /** Opens the segment's file for `read`. Rejects with a `StorageError`. */
  withSegment<T>(segment: Segment, read: (file: OpenFile) => Promise<T>): Promise<T>;
  /** Resolves when no truncation is under way. */
  truncationEnds(): Promise<void>;
}

/**
 * Verifies the frames between two positions. Resolves with false when `pace` has ended it. Rejects with a
 * `DamagedFrame`, or with another `StorageError`.
 */
export async function verifyFrames(
  log: VerifiedLog,
  segment: Segment,
  [from, to]: Between,
  pace: Pace,
): Promise<boolean> {
  const { truncations } = segment;
  let [goesOn, isThere, reached] = [true, true, from.offset];
  const visit: FrameVisitor = (frame) => {
    if (segment.truncations !== truncations || !isThere) return false;
    segment.noteFrame(frame);
    return goesOn;
  };
  const onChunk = async (offset: number): Promise<void> => {
    if (!isThere) return;
    goesOn = await pace(offset - reached);
    // An open file keeps its space on the disk, however long ago it was dropped.
    isThere = log.has(segment);
    reached = offset;
  };
  let [end, error]: [ScanEnd | null, unknown] = [null, null];
  try {
    end = await log.withSegment(segment, (file) => scanFile(file, from, to.offset, visit, onChunk, CHUNK_BYTES));
  } catch (cause) {
    error = cause;
  }
  if (!goesOn) return false;
  if (end?.stop === 'end' && end.index === to.index && end.running === to.running) return true;
  await log.truncationEnds();
  if (segment.truncations !== truncations || !log.has(segment)) return true;
  throw end === null ? error : new DamagedFrame(log.pathOf(segment), end);
}
