/**
 * Splits a segment in two, so that records can be dropped from the middle of a file. The frames behind the
 * split are copied into a new segment, and the old file is then truncated. A long segment is split repeatedly
 * from its end, so a step needs only the space of its own piece.
 *
 *     split.json is written ─▶ the copy is synced and renamed ─▶ the old file is truncated ─▶ split.json goes
 *
 * Every record is in a segment at each moment. A crash can leave some in both; the next open reads
 * split.json and truncates the old file. The result is a log that every release opens.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { fatalFault, storageFault, unlessDamaged } from '#storage/storage-fault';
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
/** A segment that is being written. */
export const COPY = 'split.new';

/** The content of split.json. */
export interface Split {
  /** Name of the segment that is split, and its size afterwards. */
  readonly name: string;
  readonly size: number;
  /** Name of the segment that takes the rest. */
  readonly next: string;
}

/** The frames of a segment behind `at`. */
export interface Piece {
  readonly segment: Segment;
  readonly at: ScanPosition;
  /** Ascending. Their bytes move as they are. */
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
  try {
    try {
      file = await fileSystem.open(join(directory, segment.name), 'write');
      const split: Split = { name: segment.name, size: at.offset, next: next.name };
      await replaceSmallFile(fileSystem, { directory, name: NOTE }, split);
      await writeCopy(location, await readPiece(location, file, piece, next));
    } catch (cause) {
      await removeLeftovers(location, () => folder.sync()).catch((error) => Promise.reject(fatalFault(what, error)));
      throw storageFault(what, cause);
    }
    try {
      await fileSystem.rename(join(directory, COPY), join(directory, next.name));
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

/** The split whose copy is a segment already, so that the old file may be too long; null: none. */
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
    // After a kill the new name may not be durable yet.
    await fileSystem.syncDirectory(directory);
    const folder = locationOf(location, await nextFolderName(location, 'damaged', Date.now()));
    const keepIn = (): Promise<StoreLocation> => fileSystem.makeDirectory(folder.directory).then(() => folder);
    await withFile(fileSystem.open(join(directory, split.name), 'write'), async (file) => {
      if ((await file.size()) > split.size)
        await file.truncate(split.size).catch(onUnreadable(() => rewriteFile(location, file, { ...split, keepIn })));
      await file.sync();
    });
  }
  const names = await fileSystem.list(directory);
  if (names.includes(NOTE) || names.includes(COPY))
    await removeLeftovers(location, () => fileSystem.syncDirectory(directory));
}

/** The content of the new segment's file, verified. `next` gets its read points and its end. */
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
  return withFile(fileSystem.open(join(directory, COPY), 'create'), async (file) => {
    await file.write(content, 0);
    await file.sync().catch((cause: unknown) => Promise.reject(fatalFault(`${COPY} could not be synced`, cause)));
  });
}

/** Durably, because the note must not come back when its two names mean other files. */
async function removeLeftovers({ fileSystem, directory }: StoreLocation, sync: () => Promise<void>): Promise<void> {
  for (const name of [COPY, NOTE, `${NOTE}.new`]) await fileSystem.remove(join(directory, name)).catch(nullIfMissing);
  await sync();
}
