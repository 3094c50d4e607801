/**
 * Reads the frames of set-aside segments.
 *
 * A frame is verified with the running CRC of the one before it. Where that one was cut off or erased,
 * a *stub* stands in for it: a frame of index 0 without a record.
 */
import type { StorePlace } from '../files';
import { encodeGroup, type Frame, FrameKind, RUNNING_AT } from '../segments/frame';
import { framesIn } from '../segments/resync';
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
 * As `framesIn`, for a whole segment.
 * @param before the running CRC at the end of the previous segment, in case this one's header is damaged
 */
export function framesOf(bytes: Buffer, before = 0): ReturnType<typeof framesIn> {
  const offset = SEGMENT_HEADER_BYTES;
  const from = (running: number) => framesIn(bytes.subarray(offset), { offset, running });
  const [first] = from(before);
  return from(first === undefined || first[1] ? before : bytes.readUInt32LE(RUNNING_AT));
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
    for (const [frame, isIntact] of framesOf((await loadSegment(folder, segment)).bytes, running)) {
      running = frame.running;
      if (frame.kind !== FrameKind.control && isIntact && isWanted(frame)) lines.push(frame.bytes);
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
    for (const [{ index, epoch, seq }] of framesOf((await loadSegment(folder, segment)).bytes))
      if (index > 0) last = { index, epoch, seq };
    if (last !== null) return last;
  }
  return null;
}
