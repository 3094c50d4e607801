/**
 * Finds a record's frame in a segment file without scanning the file from its beginning. A read starts at a
 * *read point*, the known position of a frame (read-points.ts). These points exist only in memory, so after a
 * start most segments have none, and reads need this search.
 *
 * No record contains the magic of a frame, and each header has its own CRC, its index and the running CRC. So
 * a read at any offset can recognize a header, and learns from it the position after that frame. The position
 * is wrong only if the disk has written the sector to the wrong place (segments/damaged-ranges.ts).
 *
 * The search takes two kinds of steps:
 *
 * - A *probe* reads where the record is estimated to be. It is a *hit* if it finds a header, and otherwise a
 *   *miss*.
 * - A *hop* reads only the next header after a read point, which is cheaper among large records.
 *
 * A search reads about 5 KiB among small records. The tests allow 128 KiB per entry, for mixes of records up
 * to the largest size.
 */
import type { OpenFile } from '../io/file-system';
import { FRAME_HEADER_BYTES, FRAME_MAGIC, Frame, readFrameHeader } from './frame';
import type { ScanPosition } from './frame-scan';
import type { Segment, Span } from './segment';

/** The facts of an intact header. As a `ScanPosition`, it is the position after its frame. */
export interface FoundFrame extends ScanPosition, Pick<Frame, 'size' | 'epoch' | 'seq' | 'kind' | 'hasStream'> {}

/** The size of the first read in a search for a header. It covers several small records. */
const WINDOW_BYTES = 2 * 1024;
const WINDOW_BYTES_MAX = 256 * 1024;
/**
 * The size of a probe after a miss or among large records. It is enough to find a header among small records.
 * It is also the budget, in bytes, for the hops that follow a miss.
 */
const RETRY_BYTES = 384;
/**
 * The largest average record size for which a probe covers more than one average record, and so is likely to
 * find a header. Among larger records, a probe reads only `RETRY_BYTES`.
 */
const PROBE_BYTES_MAX = 16 * 1024;
/**
 * Interpolation finds a record within this many successful probes if the records have similar sizes. After
 * that, every other probe bisects the span.
 */
const INTERPOLATIONS = 3;
/**
 * The fractional parts of this number's multiples are evenly distributed, which spreads repeated probes over
 * a range.
 */
const GOLDEN_RATIO = 0.618_034;

/**
 * Reads ever larger windows from `offset` on, and returns the span's frames in the first window that has a
 * header. The result is empty if there is no header within `bytesMax`.
 */
export async function framesFrom(file: OpenFile, span: Span, offset: number, bytesMax: number): Promise<FoundFrame[]> {
  const end = Math.min(span.end, offset + bytesMax);
  for (let at = offset, bytes = WINDOW_BYTES; ; bytes = Math.min(2 * bytes, WINDOW_BYTES_MAX)) {
    const buffer = Buffer.allocUnsafe(Math.max(0, Math.min(bytes, end - at)));
    const count = await file.read(buffer, at);
    const frames = framesIn(buffer.subarray(0, count), at, span);
    if (frames.length > 0 || count < bytes) return frames;
    // The windows overlap, because a header may cross the end of a window.
    at += count - FRAME_HEADER_BYTES + 1;
  }
}

function framesIn(buffer: Buffer, start: number, span: Span): FoundFrame[] {
  const frames: FoundFrame[] = [];
  const frame = new Frame();
  for (let at = buffer.indexOf(FRAME_MAGIC); at >= 0; at = buffer.indexOf(FRAME_MAGIC, at + 1)) {
    if (at + FRAME_HEADER_BYTES > buffer.length || !readFrameHeader(buffer, at, frame)) continue;
    const found = foundIn(span, frame, start + at);
    if (found !== null) frames.push(found);
  }
  return frames;
}

/** Returns the frame's facts, or null if its index and its offset `start` are impossible within the span. */
export function foundIn({ position, end, lastIndex }: Span, frame: Frame, start: number): FoundFrame | null {
  const { index, running, size, epoch, seq, kind, hasStream } = frame;
  const offset = start + size;
  const isIndexInSpan = index > position.index && index <= lastIndex;
  const endsInSpan = index === lastIndex ? offset === end : offset < end;
  // The span's first record, and no other, begins at the span's first byte.
  const hasFirstIndex = index === position.index + 1;
  const isAtStart = start === position.offset;
  const fits = isIndexInSpan && endsInSpan && hasFirstIndex === isAtStart;
  return fits ? { index, running, offset, size, epoch, seq, kind, hasStream } : null;
}

/**
 * Probes and hops, and adds read points to the segment until one is near the record `index`. After each miss,
 * the search spends `RETRY_BYTES` on hops before it probes again.
 *
 * Resolves with null on success. If a hop finds a damaged or unreadable header, it resolves with the position
 * before that header.
 */
export async function searchPoint(file: OpenFile, segment: Segment, index: number): Promise<ScanPosition | null> {
  let hits = 0;
  let misses = 0;
  let hopBytesLeft = 0;
  while (segment.isFar(index)) {
    const { generation } = segment;
    // The span is the part of the segment between the two known positions that enclose the record.
    const span = segment.spanOf(index);
    const { position, end, lastIndex } = span;
    const framesAhead = index - position.index;
    const averageBytes = Math.ceil((end - position.offset) / (lastIndex - position.index));
    const areHopsCheaper = framesAhead * FRAME_HEADER_BYTES <= Math.min(averageBytes, PROBE_BYTES_MAX);
    const isHop = hopBytesLeft > 0 || areHopsCheaper;
    const isSmallProbe = misses > 0 || averageBytes > PROBE_BYTES_MAX;
    const probeBytes = isSmallProbe ? RETRY_BYTES : Math.max(WINDOW_BYTES, 1.5 * averageBytes);
    const bytes = Math.ceil(isHop ? FRAME_HEADER_BYTES : probeBytes);
    const frames = await framesFrom(file, span, isHop ? position.offset : aimAt(span, index, { hits, misses }), bytes);
    // The segment was truncated or has discarded its read points during the read, so the result may be stale.
    if (segment.generation !== generation) continue;
    if (isHop && frames[0]?.index !== position.index + 1) return position;
    if (isHop) {
      hopBytesLeft -= FRAME_HEADER_BYTES;
    } else if (frames.length > 0) {
      hits += 1;
      misses = 0;
    } else {
      misses += 1;
      hopBytesLeft = RETRY_BYTES;
    }
    // A found frame gives the position after it. The positions before and after the wanted record become read
    // points, and so does the last one found, which narrows the span.
    for (const frame of frames)
      if (frame === frames.at(-1) || frame.index === index - 1 || frame.index === index) segment.addPoint(frame);
  }
  return null;
}

/**
 * Returns the offset of the next probe. Each consecutive miss doubles the range around the estimate, within
 * the span.
 */
function aimAt({ position, end, lastIndex }: Span, index: number, tries: { hits: number; misses: number }): number {
  const { hits, misses } = tries;
  const bytes = end - position.offset;
  const bisects = hits >= INTERPOLATIONS && hits % 2 === 1;
  // Interpolation aims two records of average size before the start of the wanted frame.
  const share = bisects ? 0.5 : (index - 3 - position.index) / (lastIndex - position.index);
  const radius = misses === 0 ? 0 : WINDOW_BYTES * 2 ** misses;
  const low = Math.max(0, share * bytes - radius);
  const high = Math.min(bytes, share * bytes + radius);
  return position.offset + Math.floor(low + ((misses * GOLDEN_RATIO) % 1) * (high - low));
}
