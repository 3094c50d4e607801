/**
 * Erases the entries up to a seq from a set-aside folder, damaged frames included. Files with nothing else
 * are removed. In the others the bytes are overwritten with zeros, which needs no free space:
 *
 *     a stub is synced before the first kept byte ─▶ all before the stub is removed or zeroed
 *
 * Each step can be repeated after a crash, and the kept frames can be verified at every moment.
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

/** An unfinished part has entries, and a checkpoint of version 2 has ids in clear text. */
const LEFTOVERS = [UNFINISHED_PART, CHECKPOINT, `${CHECKPOINT}.new`];
const CHUNK_BYTES = 256 * 1024;

/** Where the kept bytes of a segment begin. */
interface Boundary {
  readonly offset: number;
  readonly running: number;
  /** No kept entry has a lower seq. */
  readonly firstSeq: number;
}

/**
 * Resolves with the lowest seq that the folder may still hold; infinite for none. Rejects with `Unreadable`.
 * @param mustFree zeros are not enough: the kept bytes of a file move to new parts, and the file is removed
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
    firstSeq = boundary.firstSeq;
    break;
  }
  await fileSystem.syncDirectory(directory);
  return firstSeq;
}

/** Null when nothing is kept. A damaged range is kept only if all its entries must be above `seq`. */
function boundaryOf({ name, bytes }: LoadedSegment, seq: number): Boundary | null {
  let before: { readonly offset: number; readonly running: number; readonly seq: number } | null = null;
  for (const [frame] of framesOf(bytes)) {
    if (frame.seq <= seq) {
      before = { offset: frame.offset + frame.size, running: frame.running, seq: frame.seq };
      continue;
    }
    if (before?.seq === seq) return { ...before, firstSeq: seq + 1 };
    const firstSeq = frame.index === 0 ? frame.seq + 1 : frame.seq - (frame.index - (firstIndexOf(name) ?? 0));
    if (before === null && firstSeq > seq) return { offset: SEGMENT_HEADER_BYTES, running: 0, firstSeq };
    return { offset: frame.offset, running: frame.runningBefore, firstSeq: frame.seq };
  }
  return before?.seq === seq && !isZero(bytes.subarray(before.offset)) ? { ...before, firstSeq: seq + 1 } : null;
}

async function eraseBefore(
  folder: StoreLocation,
  segment: LoadedSegment,
  { offset, running, seq, mustFree }: Boundary & { readonly seq: number; readonly mustFree: boolean },
): Promise<void> {
  const stubAt = offset - FRAME_HEADER_BYTES;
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
    // Also when nothing differs: a killed process may have written it without a sync.
    await file.sync();
  });
}
