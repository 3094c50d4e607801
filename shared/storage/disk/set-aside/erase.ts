/**
 * Erases the entries up to a seq from a set-aside folder, including damaged frames. A purge needs that, and
 * so does a node that is short of space.
 *
 * The folder holds each segment in one or more files, its *parts* (parts.ts). A file that holds only entries
 * to erase is removed. In a file that also holds later entries, the erased bytes are overwritten with zeros,
 * which needs no free space.
 *
 * A frame is verified with the running CRC of the previous frame. So the last erased bytes are replaced by a
 * *stub*: an empty frame that carries this CRC (frames.ts). The stub is synced before the bytes in front of
 * it are erased, so that the kept frames can still be verified after a crash. Each step can be repeated.
 */
import { join } from 'node:path';
import type { StoreLocation } from '../format/files';
import { CHECKPOINT } from '../format/files';
import { FRAME_HEADER_BYTES } from '../format/frame';
import { firstIndexOf, SEGMENT_HEADER_BYTES } from '../format/segment';
import { isZero } from '../format/tail-verdict';
import { withFile } from '../io/file-system';
import { framesOf, stubOf } from './frames';
import { type LoadedSegment, loadSegment, moveTail, segmentsAmong, UNFINISHED_PART } from './parts';

/**
 * Files that are removed whole. The temporary file of a part (parts.ts) holds entries, and a checkpoint of
 * version 2 holds ids in clear text.
 */
const LEFTOVERS = [UNFINISHED_PART, CHECKPOINT, `${CHECKPOINT}.new`];
const CHUNK_BYTES = 256 * 1024;

/** The offset at which the kept bytes of a segment begin, and the running CRC before them. */
interface Boundary {
  readonly offset: number;
  readonly running: number;
  /** A lower bound for the seqs of the kept entries. */
  readonly firstSeq: number;
}

/**
 * Erases the entries up to `seq` durably. Resolves with the lowest seq that the folder may still hold, or
 * with infinity if it holds no entry. Rejects with `Unreadable` if it meets an unreadable sector.
 *
 * @param mustFree also frees the erased space, which zeros do not. The kept bytes of a file move to new
 * parts, and the file is removed.
 */
export async function eraseUpTo(folder: StoreLocation, seq: number, mustFree = false): Promise<number> {
  const { fileSystem, directory } = folder;
  const names = await fileSystem.list(directory);
  for (const name of LEFTOVERS) if (names.includes(name)) await fileSystem.remove(join(directory, name));
  let firstSeq = Number.POSITIVE_INFINITY;
  for (const parted of segmentsAmong(names)) {
    const segment = await loadSegment(folder, parted, 'strict');
    const boundary = boundaryOf(segment, seq);
    if (boundary === null) {
      for (const { name } of segment.parts) await fileSystem.remove(join(directory, name));
      continue;
    }
    await eraseBefore(folder, segment, { ...boundary, seq, mustFree });
    // The segments are in log order, so the remaining ones hold only later entries.
    firstSeq = boundary.firstSeq;
    break;
  }
  await fileSystem.syncDirectory(directory);
  return firstSeq;
}

/**
 * Returns where the bytes after the entry `seq` begin, or null if the segment keeps nothing. Damaged bytes
 * are erased too, unless it is certain that they hold only entries above `seq`.
 */
function boundaryOf({ name, bytes }: LoadedSegment, seq: number): Boundary | null {
  let erasedEnd: { readonly offset: number; readonly running: number; readonly seq: number } | null = null;
  for (const [frame] of framesOf(bytes)) {
    if (frame.seq <= seq) {
      erasedEnd = { offset: frame.offset + frame.size, running: frame.running, seq: frame.seq };
      continue;
    }
    // This is the first frame to keep. Any damage between the entry `seq` and this frame is kept too.
    if (erasedEnd?.seq === seq) return { ...erasedEnd, firstSeq: seq + 1 };
    // This is a lower bound for the segment's first seq: it assumes that every record before the frame was an
    // entry. A frame with index 0 is a stub, which carries the seq before the kept entries.
    const firstSeq = frame.index === 0 ? frame.seq + 1 : frame.seq - (frame.index - (firstIndexOf(name) ?? 0));
    // If the whole segment lies after `seq`, nothing in it is erased. Otherwise damaged bytes before this
    // frame may hold entries up to `seq`, so the kept bytes begin with the frame.
    if (erasedEnd === null && firstSeq > seq) return { offset: SEGMENT_HEADER_BYTES, running: 0, firstSeq };
    return { offset: frame.offset, running: frame.runningBefore, firstSeq: frame.seq };
  }
  // No readable frame is kept. Damaged bytes at the end are kept only if they follow the entry `seq`, because
  // only then are they certain to hold later entries.
  if (erasedEnd?.seq !== seq) return null;
  const isFollowedByDamage = !isZero(bytes.subarray(erasedEnd.offset));
  return isFollowedByDamage ? { ...erasedEnd, firstSeq: seq + 1 } : null;
}

/** Writes a stub in front of the boundary, and erases the segment's bytes before the stub. */
async function eraseBefore(
  folder: StoreLocation,
  segment: LoadedSegment,
  { offset, running, seq, mustFree }: Boundary & { readonly seq: number; readonly mustFree: boolean },
): Promise<void> {
  const stubAt = offset - FRAME_HEADER_BYTES;
  // If no frame fits before the boundary, there is no entry to erase.
  if (stubAt < SEGMENT_HEADER_BYTES) return;
  const stub = stubOf({ seq, running });
  for (const part of segment.parts) await overwrite(folder, part, { at: stubAt, bytes: stub });
  for (const part of segment.parts.filter((each) => each.offset < stubAt)) {
    const path = join(folder.directory, part.name);
    const isEmptied = part.offset + part.bytes.length <= stubAt;
    if (!isEmptied) await overwrite(folder, part, { at: part.offset, bytes: Buffer.alloc(stubAt - part.offset) });
    if (!isEmptied && mustFree)
      await moveTail(folder, { path, offset: part.offset, segment: segment.name, from: stubAt });
    if (isEmptied || mustFree) await folder.fileSystem.remove(path);
  }
}

/** Makes the part agree with `bytes`, which begin at offset `at` of the segment. Writes only what differs. */
async function overwrite(
  { fileSystem, directory }: StoreLocation,
  part: LoadedSegment['parts'][number],
  { at, bytes }: { readonly at: number; readonly bytes: Buffer },
): Promise<void> {
  const end = Math.min(at + bytes.length, part.offset + part.bytes.length);
  if (Math.max(at, part.offset) >= end) return;
  await withFile(fileSystem.open(join(directory, part.name), 'write'), async (file) => {
    for (let from = Math.max(at, part.offset); from < end; from += CHUNK_BYTES) {
      const wanted = bytes.subarray(from - at, Math.min(from + CHUNK_BYTES, end) - at);
      const position = from - part.offset;
      if (!wanted.equals(part.bytes.subarray(position, position + wanted.length))) await file.write(wanted, position);
    }
    // The sync is needed even if nothing differs, because a killed process may have written the bytes without
    // it.
    await file.sync();
  });
}
