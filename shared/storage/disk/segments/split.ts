/**
 * Splits a segment in two. Trimmed records are dropped by deleting whole segments, so a split is needed if
 * the trim point lies in the middle of a file (operations/dropping.ts).
 *
 * The frames after the split point, the *piece*, are copied into a new segment, and the old file is then
 * truncated. A long segment is split repeatedly from its end, so each split needs only the free space for its
 * own piece.
 *
 * Every record is in some segment at every moment. The steps, and what the next open does after a crash, are:
 *
 * 1. split.json is written, and the piece is copied to split.new. After a crash, the open deletes both files.
 * 2. The synced copy is renamed to the new segment, so the piece is in two segments. After a crash, the open
 *    reads split.json and performs the remaining steps.
 * 3. The old file is truncated and synced.
 * 4. split.json is removed.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { changeFault, fatalFault, isOutOfResources, unlessDamaged } from '#storage/storage-fault';
import type { StoreLocation } from '../format/files';
import { DamagedFrame, type ScanPosition, scanBuffer } from '../format/frame-scan';
import { SEGMENT_HEADER_BYTES, Segment } from '../format/segment';
import { onUnreadable } from '../io/bad-sectors';
import { type OpenFile, withFile } from '../io/file-system';
import { openDirectory, readSmallFile, replaceSmallFile } from '../io/small-file';
import { locationOf, nextFolderName } from '../set-aside/folder';
import { type DamagedRange, intactParts } from './damaged-ranges';
import { rewriteFile } from './rewrite';

const NOTE = 'split.json';
/** The temporary name of a segment that is being written. Every open removes this file. */
export const TEMPORARY_SEGMENT = 'split.new';

/** The content of split.json. */
export interface Split {
  /** The name of the segment that is split. `size` is its size after the split. */
  readonly name: string;
  readonly size: number;
  /** The name of the new segment. */
  readonly next: string;
}

/** The frames of a segment after the position `at`. */
export interface Piece {
  readonly segment: Segment;
  readonly at: ScanPosition;
  /** The holes in the piece, in ascending order. Their bytes are copied unchanged and unverified. */
  readonly holes: readonly DamagedRange[];
}

interface SplitLocation extends StoreLocation {
  readonly storeId: string;
}

/**
 * Moves the piece into a new segment. Nothing else may write to the log
 * meanwhile. Rejects with a `StorageError`; after `full` the log is unchanged.
 * @param adopt called when the new segment is durable, just before the old file loses its frames
 */
export async function splitSegment(
  location: SplitLocation,
  piece: Piece,
  adopt: (next: Segment) => Promise<void>,
): Promise<void> {
  const { fileSystem, directory } = location;
  const { segment, at } = piece;
  const what = `${segment.name} could not be split`;
  const next = new Segment({ firstIndex: at.index + 1, running: at.running });
  const folder = await openDirectory(fileSystem, directory, what);
  let file: OpenFile | null = null;
  let isInDoubt = false;
  try {
    try {
      file = await fileSystem.open(join(directory, segment.name), 'write');
      const split: Split = { name: segment.name, size: at.offset, next: next.name };
      await replaceSmallFile(fileSystem, { directory, name: NOTE }, split);
      await writeCopy(location, await readPiece(location, file, piece, next));
      await fileSystem.rename(join(directory, TEMPORARY_SEGMENT), join(directory, next.name)).catch((cause) => {
        // After any other failure the new segment may exist, and the next open then needs split.json.
        isInDoubt = !isOutOfResources(cause);
        throw cause;
      });
    } catch (cause) {
      if (isInDoubt) throw fatalFault(what, cause);
      await removeLeftovers(location, () => folder.sync()).catch((error) => Promise.reject(fatalFault(what, error)));
      throw changeFault(what, cause);
    }
    try {
      await folder.sync();
      await adopt(next);
      await file.truncate(at.offset);
      await file.sync();
      await fileSystem.remove(join(directory, NOTE));
      await folder.sync();
    } catch (cause) {
      throw fatalFault(what, cause);
    }
  } finally {
    await file?.close();
    await folder.close();
  }
}

/**
 * Returns the interrupted split whose new segment exists already, so that the old file may still need to be
 * truncated. Returns null if there is no such split.
 */
export async function readSplit({ fileSystem, directory }: StoreLocation): Promise<Split | null> {
  const names = await fileSystem.list(directory);
  if (!names.includes(NOTE)) return null;
  const split = (await unlessDamaged(readSmallFile(fileSystem, { directory, name: NOTE }))) as Split | null;
  return split !== null && names.includes(split.name) && names.includes(split.next) ? split : null;
}

/** Completes or discards a split that a crash has interrupted. Rejects with the system error. */
export async function finishSplit(location: StoreLocation): Promise<void> {
  const { fileSystem, directory } = location;
  const split = await readSplit(location);
  if (split !== null) {
    // After a kill, the new segment's name may not be durable yet. A power loss after the truncation below
    // could then lose the piece from both files.
    await fileSystem.syncDirectory(directory);
    const folder = locationOf(location, await nextFolderName(location, 'damaged', Date.now()));
    const keepIn = (): Promise<StoreLocation> => fileSystem.makeDirectory(folder.directory).then(() => folder);
    await withFile(fileSystem.open(join(directory, split.name), 'write'), async (file) => {
      // If the truncation would destroy unreadable bytes, the old file is set aside and replaced by a shorter
      // copy.
      if ((await file.size()) > split.size)
        await file.truncate(split.size).catch(onUnreadable(() => rewriteFile(location, file, { ...split, keepIn })));
      await file.sync();
    });
  }
  const names = await fileSystem.list(directory);
  if (names.includes(NOTE) || names.includes(TEMPORARY_SEGMENT))
    await removeLeftovers(location, () => fileSystem.syncDirectory(directory));
}

/**
 * Reads and verifies the piece, and returns the new segment's file content. Sets the read points and end of
 * `next`.
 */
async function readPiece(
  { directory, storeId }: SplitLocation,
  file: OpenFile,
  { segment, at, holes }: Piece,
  next: Segment,
): Promise<Buffer> {
  const content = Buffer.allocUnsafe(SEGMENT_HEADER_BYTES + segment.end - at.offset);
  content.set(next.headerFor(storeId));
  const frames = content.subarray(SEGMENT_HEADER_BYTES);
  const count = await file.read(frames, at.offset, 'strict');
  const shift = at.offset - SEGMENT_HEADER_BYTES;
  for (const [from, to] of intactParts(at, holes, segment.endPosition)) {
    const end = scanBuffer(
      frames.subarray(from.offset - at.offset, Math.min(count, to.offset - at.offset)),
      from,
      (frame) => {
        next.noteFrame(frame, -shift);
        return true;
      },
    );
    if (end.index !== to.index) throw new DamagedFrame(join(directory, segment.name), end);
  }
  next.endAt({ ...segment.endPosition, offset: content.length });
  return content;
}

function writeCopy({ fileSystem, directory }: StoreLocation, content: Buffer): Promise<void> {
  return withFile(fileSystem.open(join(directory, TEMPORARY_SEGMENT), 'create'), async (file) => {
    await file.write(content, 0);
    await file
      .sync()
      .catch((cause: unknown) => Promise.reject(fatalFault(`${TEMPORARY_SEGMENT} could not be synced`, cause)));
  });
}

/**
 * Removes the files of an unfinished split. The removal is synced: if split.json came back after a power
 * loss, its two names might refer to other files by then.
 */
async function removeLeftovers({ fileSystem, directory }: StoreLocation, sync: () => Promise<void>): Promise<void> {
  for (const name of [TEMPORARY_SEGMENT, NOTE, `${NOTE}.new`])
    await fileSystem.remove(join(directory, name)).catch(nullIfMissing);
  await sync();
}
