/**
 * Verifies the frames of a segment while the store is open. The scrub and the search for holes use it. Along
 * the way, it records frame positions as *read points*, at which later reads can start
 * (format/read-points.ts).
 *
 * A concurrent truncation may change the bytes under the scan. So a failed scan first waits for any
 * truncation under way. The failure counts only if the segment is still in the log and was not truncated
 * meanwhile.
 */

import { DamagedFrame, type FrameVisitor, type ScanEnd, type ScanPosition, scanFile } from '../format/frame-scan';
import type { Segment } from '../format/segment';
import type { OpenFile } from '../io/file-system';

/** The number of bytes that are verified at a time, which takes about half a millisecond. */
const CHUNK_BYTES = 256 * 1024;

/**
 * Throttles a verification. It is called with the size of each verified chunk, and the next chunk waits for
 * its promise. The result false stops the verification.
 */
export type Pace = (bytes: number) => Promise<boolean>;

export type Between = readonly [from: ScanPosition, to: ScanPosition];

/** Access to the file of a segment. */
export type SegmentFiles = Pick<VerifiedLog, 'withSegment'>;

export interface VerifiedLog {
  has(segment: Segment): boolean;
  pathOf(segment: Segment): string;
  /** Calls `read` with the segment's open file. Rejects with a `StorageError`. */
  withSegment<T>(segment: Segment, read: (file: OpenFile) => Promise<T>): Promise<T>;
  /** Resolves when the current truncation or rewrite, if any, has ended. */
  waitForChangeToEnd(): Promise<void>;
}

/**
 * Verifies the frames between two positions. Resolves with false if `pace` has stopped the work, and with
 * true if the frames are intact. It also resolves with true, without a verdict, if the segment has left the
 * log meanwhile, or if its `generation` shows that it was truncated or has discarded its read points. Rejects
 * with a `DamagedFrame`, or with another `StorageError`.
 */
export async function verifyFrames(
  log: VerifiedLog,
  segment: Segment,
  [from, to]: Between,
  pace: Pace,
): Promise<boolean> {
  const { generation } = segment;
  let shouldContinue = true;
  let isInLog = true;
  let reached = from.offset;
  const visit: FrameVisitor = (frame) => {
    if (segment.generation !== generation || !isInLog) return false;
    segment.noteFrame(frame);
    return shouldContinue;
  };
  const onChunk = async (offset: number): Promise<void> => {
    if (!isInLog) return;
    shouldContinue = await pace(offset - reached);
    // The scan of a dropped segment must stop, because a deleted file keeps its disk space while it is open.
    isInLog = log.has(segment);
    reached = offset;
  };
  let end: ScanEnd | null = null;
  let error: unknown = null;
  try {
    end = await log.withSegment(segment, (file) => scanFile(file, from, to.offset, visit, onChunk, CHUNK_BYTES));
  } catch (cause) {
    error = cause;
  }
  if (!shouldContinue) return false;
  // The scan must arrive at the expected record with the expected `running` CRC, which covers all records so
  // far.
  if (end?.stop === 'end' && end.index === to.index && end.running === to.running) return true;
  await log.waitForChangeToEnd();
  if (segment.generation !== generation || !log.has(segment)) return true;
  throw end === null ? error : new DamagedFrame(log.pathOf(segment), end);
}
