/**
 * Finds frames in a segment file without scanning it from its beginning. No record contains the magic of a
 * frame, and each header has its own CRC, its index and the running CRC. So any intact header gives the
 * position behind its frame, unless its sector is misplaced (segments/damaged-ranges.ts).
 */
import type { OpenFile } from '../io/file-system';
import { FRAME_HEADER_BYTES, FRAME_MAGIC, Frame, readFrameHeader } from './frame';
import type { ScanPosition } from './frame-scan';
import type { Segment, Span } from './segment';

/** An intact header. Used as a position, it points behind its frame. */
export interface FoundFrame extends ScanPosition, Pick<Frame, 'size' | 'epoch' | 'seq' | 'kind' | 'hasStream'> {}

/** Holds the headers of some small records. */
const WINDOW_BYTES = 2 * 1024;
const WINDOW_BYTES_MAX = 256 * 1024;
/** A probe after a miss. It has a header if it lies among small records. */
const RETRY_BYTES = 384;
/** Among records up to this size, a probe reads on until it has a header. */
const PROBE_BYTES_MAX = 16 * 1024;
/** Interpolation needs no more on records of similar sizes. After these, every other probe bisects. */
const INTERPOLATIONS = 3;
/** Its multiples spread evenly over a span. */
const GOLDEN_RATIO = 0.618_034;

/**
 * The frames of the span in the first window from `offset` on that has a header; none if there is no
 * header within `bytesMax`.
 */
export async function framesFrom(file: OpenFile, span: Span, offset: number, bytesMax: number): Promise<FoundFrame[]> {
  const end = Math.min(span.end, offset + bytesMax);
  for (let at = offset, bytes = WINDOW_BYTES; ; bytes = Math.min(2 * bytes, WINDOW_BYTES_MAX)) {
    const buffer = Buffer.allocUnsafe(Math.max(0, Math.min(bytes, end - at)));
    const count = await file.read(buffer, at);
    const frames = framesIn(buffer.subarray(0, count), at, span);
    if (frames.length > 0 || count < bytes) return frames;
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

/** Null unless the span can have this frame at the offset `start`. */
export function foundIn({ position, end, lastIndex }: Span, frame: Frame, start: number): FoundFrame | null {
  const { index, running, size, epoch, seq, kind, hasStream } = frame;
  const offset = start + size;
  const isInSpan = index > position.index && (index === lastIndex ? offset === end : index < lastIndex && offset < end);
  const fits = isInSpan && (index === position.index + 1) === (start === position.offset);
  return fits ? { index, running, offset, size, epoch, seq, kind, hasStream } : null;
}

/**
 * Adds read points until the record is near one. A *probe* reads where the record should be. A *hop* reads
 * the next header, which is cheaper among large records: a probe that misses every header is followed by hops
 * of the same cost. Resolves with the position behind which the header is damaged or unreadable, or with
 * null.
 */
export async function searchPoint(file: OpenFile, segment: Segment, index: number): Promise<ScanPosition | null> {
  let [hits, misses, hopBytesLeft] = [0, 0, 0];
  while (segment.isFar(index)) {
    const { truncations } = segment;
    const span = segment.spanOf(index);
    const { position, end, lastIndex } = span;
    const [ahead, average] = [
      index - position.index,
      Math.ceil((end - position.offset) / (lastIndex - position.index)),
    ];
    const isHop = hopBytesLeft > 0 || ahead * FRAME_HEADER_BYTES <= Math.min(average, PROBE_BYTES_MAX);
    const probeBytes = misses > 0 || average > PROBE_BYTES_MAX ? RETRY_BYTES : Math.max(WINDOW_BYTES, 1.5 * average);
    const bytes = Math.ceil(isHop ? FRAME_HEADER_BYTES : probeBytes);
    const frames = await framesFrom(file, span, isHop ? position.offset : aimAt(span, index, { hits, misses }), bytes);
    if (segment.truncations !== truncations) continue;
    if (isHop && frames[0]?.index !== position.index + 1) return position;
    if (isHop) hopBytesLeft -= FRAME_HEADER_BYTES;
    else if (frames.length > 0) [hits, misses] = [hits + 1, 0];
    else [misses, hopBytesLeft] = [misses + 1, RETRY_BYTES];
    for (const frame of frames)
      if (frame === frames.at(-1) || frame.index === index - 1 || frame.index === index) segment.addPoint(frame);
  }
  return null;
}

/** The offset of the next probe. Each miss in a row scatters it further, within the span. */
function aimAt({ position, end, lastIndex }: Span, index: number, tries: { hits: number; misses: number }): number {
  const { hits, misses } = tries;
  const bytes = end - position.offset;
  const share =
    hits >= INTERPOLATIONS && hits % 2 === 1 ? 0.5 : (index - 3 - position.index) / (lastIndex - position.index);
  const radius = misses === 0 ? 0 : WINDOW_BYTES * 2 ** misses;
  const [low, high] = [Math.max(0, share * bytes - radius), Math.min(bytes, share * bytes + radius)];
  return position.offset + Math.floor(low + ((misses * GOLDEN_RATIO) % 1) * (high - low));
}
