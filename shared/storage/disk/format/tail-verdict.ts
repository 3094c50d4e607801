/**
 * Decides what the bytes after the last good frame of the log are, when a store is opened: unused space by
 * which the file was extended in advance, a torn write, or damage. A torn write was never acked, so
 * truncating it loses nothing. Truncating a synced record with a flipped bit would silently lose an acked
 * record.
 *
 * Only the last group can be torn, because a group is written only after the sync of the previous group has
 * returned. The first of these rules that applies decides. No frame ends with zeros, so rules 2 to 5 ignore
 * the zeros at the end of the file.
 *
 * 1. The bad frame is at or below the synced marker (sync-marker.ts): damage. The marker is written after
 *    each sync, but that write is not synced. So the marker may lag, above all after a power loss.
 * 2. No bytes are left: unused.
 * 3. An intact header of a *later* group follows: damage, because the bad frame's group was synced.
 * 4. The file ends inside the frame, or a disk sector from there on is all zeros: torn. An unfinished write
 *    leaves a short file or unwritten sectors, and no frame has a whole sector of zeros. The frame's length
 *    counts only if its header matches its CRC.
 * 5. All bytes are there, but they are wrong: damage.
 *
 * One risk remains: a power loss sets the marker back, *and* corruption in exactly the last group makes a
 * sector look unwritten. The rules follow "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018,
 * §3.3.3) and the torn-entry test of etcd's WAL.
 */
import { FRAME_HEADER_BYTES, FRAME_MAGIC, Frame, readFrameHeader } from './frame';

/** The unit in which disks write. The kernel's page size is a multiple of it. */
const SECTOR_BYTES = 512;

type TailVerdict = 'unused' | 'torn' | 'damaged';

interface BadTail {
  /** The bytes from the bad frame to the end of the file. */
  readonly bytes: Buffer;
  /** The offset of the bad frame in the file. */
  readonly offset: number;
  /** The index that the bad frame should have. */
  readonly index: number;
  /** The last index that is synced according to the marker, or 0 if the marker is lost. */
  readonly syncedIndex: number;
}

/** Applies the rules at the top of this file. The caller may truncate a tail that is `unused` or `torn`. */
export function judgeTail({ bytes, offset, index, syncedIndex }: BadTail): TailVerdict {
  if (index <= syncedIndex) return 'damaged';
  const written = withoutZeros(bytes);
  if (written.length === 0) return 'unused';
  if (hasLaterGroup(written, index)) return 'damaged';
  return endsInside(written) || hasUnwrittenSector(written, offset) ? 'torn' : 'damaged';
}

function withoutZeros(bytes: Buffer): Buffer {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end -= 1;
  return bytes.subarray(0, end);
}

function hasLaterGroup(bytes: Buffer, badIndex: number): boolean {
  const frame = new Frame();
  for (let at = bytes.indexOf(FRAME_MAGIC, 1); at >= 0; at = bytes.indexOf(FRAME_MAGIC, at + 1)) {
    if (bytes.length - at < FRAME_HEADER_BYTES) return false;
    if (readFrameHeader(bytes, at, frame) && frame.index - frame.groupPosition > badIndex) return true;
  }
  return false;
}

function endsInside(bytes: Buffer): boolean {
  if (bytes.length < FRAME_HEADER_BYTES) return true;
  const frame = new Frame();
  return readFrameHeader(bytes, 0, frame) && frame.size > bytes.length;
}

/**
 * Whether `bytes`, which begins at `offset` of the file, has only zeros within some sector. The partial
 * sectors at its two ends count too.
 */
export function hasUnwrittenSector(bytes: Buffer, offset: number): boolean {
  let start = 0;
  while (start < bytes.length) {
    const end = Math.min(bytes.length, start + SECTOR_BYTES - ((offset + start) % SECTOR_BYTES));
    if (isZero(bytes.subarray(start, end))) return true;
    start = end;
  }
  return false;
}

export function isZero(bytes: Buffer): boolean {
  return withoutZeros(bytes).length === 0;
}
