/**
 * Reads the frames of set-aside segments.
 *
 * A frame is verified with the running CRC of the previous frame. If that frame has stayed in the store or
 * was erased, a *stub* stands in for it: a frame with index 0 and an empty record, which carries the running
 * CRC and the seq.
 */
import type { StoreLocation } from '../format/files';
import { encodeGroup, type Frame, FrameKind, RUNNING_AT } from '../format/frame';
import { framesIn } from '../format/resync';
import { SEGMENT_HEADER_BYTES } from '../format/segment';
import { loadSegment, segmentsAmong } from './parts';

type FramePosition = Pick<Frame, 'index' | 'epoch' | 'seq'>;

/** Encodes the stub that stands in for the records up to the entry `seq`, whose running CRC is `running`. */
export function stubOf({ seq, running }: { readonly seq: number; readonly running: number }): Buffer {
  const record = { index: 0, epoch: 0, seq, id: null, control: null, bytes: Buffer.alloc(0) };
  return encodeGroup([{ records: [record], kinds: [FrameKind.control] }], running)?.bytes as Buffer;
}

/**
 * Yields each frame of a whole segment that has an intact header, and whether its record is intact too.
 *
 * @param before the running CRC at the end of the previous segment, in case this segment's header is damaged
 */
export function framesOf(bytes: Buffer, before = 0): ReturnType<typeof framesIn> {
  const offset = SEGMENT_HEADER_BYTES;
  const framesVerifiedFrom = (running: number) => framesIn(bytes.subarray(offset), { offset, running });
  const [first] = framesVerifiedFrom(before);
  const [, isFirstIntact = true] = first ?? [];
  // If `before` does not verify the first record, the CRC in the segment's header is used instead.
  return framesVerifiedFrom(isFirstIntact ? before : bytes.readUInt32LE(RUNNING_AT));
}

/**
 * Finds the folder's last frame that has an intact header and is not a stub. Resolves with null if there is
 * none.
 */
export async function lastFrameIn(folder: StoreLocation): Promise<FramePosition | null> {
  for (const segment of segmentsAmong(await folder.fileSystem.list(folder.directory)).reverse()) {
    let last: FramePosition | null = null;
    for (const [{ index, epoch, seq }] of framesOf((await loadSegment(folder, segment)).bytes))
      if (index > 0) last = { index, epoch, seq };
    if (last !== null) return last;
  }
  return null;
}
