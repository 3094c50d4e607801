/**
 * Writes the copy of a segment in which the targets of an erasure are blank, and the running CRC restarts at
 * the first frame.
 *
 * All nodes run this code at once on committed entries, so a bug in it could destroy every copy of them. Each
 * chunk is therefore read back and compared with its source, by rules that do not use the list of targets.
 */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type ErasureSelection, isBlank, isErasable } from '#protocol/erasure';
import { entryOf } from '#protocol/record';
import { kindOf } from '#storage/record-kind';
import { throwChangeFault } from '#storage/storage-fault';
import {
  copyFrame,
  type EncodedGroup,
  encodeGroup,
  FRAME_HEADER_BYTES,
  Frame,
  FrameKind,
  readFrameHeader,
  viewOf,
} from '../format/frame';
import { DamagedFrame, type ScanPosition, scanBuffer, scanFile } from '../format/frame-scan';
import { Segment } from '../format/segment';
import { type OpenFile, withFile } from '../io/file-system';
import type { OpenHole } from '../repair/holes';
import { intactParts } from '../segments/damaged-ranges';
import { TEMPORARY_SEGMENT } from '../segments/split';
import { type ErasureParts, noRoomFault, obstacleFault } from './parts';

/** The bytes that are copied between two pauses. */
const CHUNK_BYTES = 256 * 1024;
/** The copy is synced after this many bytes, because one large sync would delay the syncs of appends. */
const SYNC_BYTES = 2 * 2 ** 20;
/** The free space that the copy leaves above the disk's reserve, for the appends that arrive meanwhile. */
const MARGIN_BYTES = 2 ** 20;

export interface CopyOrder {
  readonly selection: ErasureSelection;
  readonly isTarget: (index: number) => boolean;
  /** Receives the number of the segment's bytes that are copied so far. */
  readonly onProgress: (bytes: number) => void;
}

/**
 * Writes and syncs the copy as `TEMPORARY_SEGMENT`, which the caller removes after a failure. Each hole of
 * the segment must have a substitute. Rejects with a `StorageError`, such as a `DamagedFrame` of the source.
 */
export function copySegment(parts: ErasureParts, segment: Segment, order: CopyOrder): Promise<Segment> {
  const { fileSystem, directory } = parts.location;
  const write = async (source: OpenFile): Promise<Segment> => {
    checkRoom(parts, segment, segment.end);
    const creating = fileSystem.open(join(directory, TEMPORARY_SEGMENT), 'create');
    return withFile(creating, (file) => new SegmentCopy(parts, segment, order, file).writeFrom(source));
  };
  return parts.openSegments.withSegment(segment, (source) =>
    write(source).catch(throwChangeFault(`${segment.name} could not be copied`)),
  );
}

function checkRoom({ space }: ErasureParts, segment: Segment, bytes: number): void {
  if (!space.spares(bytes + MARGIN_BYTES)) throw noRoomFault(segment.name);
}

class SegmentCopy {
  private readonly copy: Segment;
  /** The frames of the current chunk. `at` is where they end. */
  private readonly chunk = { buffer: Buffer.alloc(0), view: viewOf(Buffer.alloc(0)), at: 0 };
  /** The first of the chunk's source frames. The others follow it in its buffer. */
  private source: Pick<Frame, 'buffer' | 'at'> = this.chunk;
  private readBack = Buffer.alloc(0);
  /** The index of the last frame in the chunk, and the running CRC there. Null restarts the CRC. */
  private lastIndex = 0;
  private running: number | null = null;
  private syncedBytes = 0;

  constructor(
    private readonly parts: ErasureParts,
    private readonly segment: Segment,
    private readonly order: CopyOrder,
    private readonly file: OpenFile,
  ) {
    const { firstIndex } = segment;
    this.copy = new Segment({ firstIndex, running: segment.positionBefore(0).running }, parts.log.pointSpacing);
  }

  async writeFrom(source: OpenFile): Promise<Segment> {
    const { segment, copy, file, add, flush } = this;
    const { files, holes, openSegments } = this.parts;
    await file.write(copy.headerFor(files.storeId), 0);
    const damaged = holes.inSegment(segment);
    for (const [at, [from, to]] of intactParts(segment.positionBefore(0), damaged, segment.endPosition).entries()) {
      const end = await scanFile(source, from, to.offset, add, flush, CHUNK_BYTES);
      if (end.stop !== 'end' || end.index !== to.index || end.running !== to.running)
        throw new DamagedFrame(openSegments.pathOf(segment), end);
      const hole = damaged[at];
      if (hole !== undefined) await this.addSubstitute(hole);
    }
    await file.sync();
    if (copy.lastIndex !== segment.lastIndex || (await file.size()) !== copy.end) throw this.mismatch(copy.lastIndex);
    return copy;
  }

  private addSubstitute({ before, after, substitute: records = [] }: OpenHole): Promise<void> {
    const kinds = records.map((record) => kindOf(record, this.parts.outline.reignAt(record.index)));
    scanBuffer((encodeGroup([{ records, kinds }], before.running) as EncodedGroup).bytes, before, this.add);
    return this.flush(after.offset);
  }

  private readonly add = (frame: Frame): boolean => {
    const { chunk, order } = this;
    const record = (order.isTarget(frame.index) ? order.selection.blankOf(frame)?.bytes : undefined) ?? frame.bytes;
    const end = chunk.at + FRAME_HEADER_BYTES + record.length;
    if (end > chunk.buffer.length) {
      chunk.buffer = Buffer.concat([chunk.buffer], end + CHUNK_BYTES);
      chunk.view = viewOf(chunk.buffer);
    }
    if (chunk.at === 0) this.source = { buffer: frame.buffer, at: frame.at };
    this.running = copyFrame(frame, record, this.running, chunk);
    this.lastIndex = frame.index;
    chunk.at = end;
    return true;
  };

  /** Writes and checks the chunk, whose source frames end at `offset` of the segment. */
  private readonly flush = async (offset: number): Promise<void> => {
    const { parts, segment, copy, chunk, file } = this;
    if (chunk.at === 0) return;
    await file.write(chunk.buffer.subarray(0, chunk.at), copy.end);
    if (this.readBack.length < chunk.at) this.readBack = Buffer.allocUnsafeSlow(chunk.buffer.length);
    const count = await file.read(this.readBack.subarray(0, chunk.at), copy.end);
    copy.endAt(this.check(this.readBack.subarray(0, count)));
    chunk.at = 0;
    if (copy.end - this.syncedBytes >= SYNC_BYTES) {
      await file.sync();
      this.syncedBytes = copy.end;
      checkRoom(parts, segment, segment.end - offset);
    }
    this.order.onProgress(offset);
    await parts.pause();
  };

  /** Verifies the written frames and compares them with their source. Returns the position after them. */
  private check(written: Buffer): ScanPosition {
    const { copy, source } = this;
    const original = new Frame();
    let { at } = source;
    const end = scanBuffer(written, copy.endPosition, (frame) => {
      readFrameHeader(source.buffer, at, original, false);
      at += original.size;
      if (!this.mayReplace(original, frame)) throw this.mismatch(frame.index);
      copy.noteFrame(frame);
      return true;
    });
    if (end.stop !== 'end' || end.index !== this.lastIndex) throw this.mismatch(end.index + 1);
    return end;
  }

  /** Whether the frame has the original's record, or is the blank of an original that the erasure selects. */
  private mayReplace(original: Frame, frame: Frame): boolean {
    const hasSameHeader =
      original.index === frame.index &&
      original.epoch === frame.epoch &&
      original.seq === frame.seq &&
      original.kind === frame.kind &&
      original.hasStream === frame.hasStream &&
      frame.restarts === (frame.index === this.copy.firstIndex);
    if (!hasSameHeader) return false;
    if (Buffer.compare(original.bytes, frame.bytes) === 0) return true;
    if (original.kind === FrameKind.control) return false;
    const [entry, blank] = [entryOf(original.bytes), entryOf(frame.bytes)];
    const keepsRest = isDeepStrictEqual({ ...entry, message: '', headers: blank.headers }, blank);
    return this.order.selection.names(entry) && isErasable(entry) && isBlank(blank) && keepsRest;
  }

  private mismatch(index: number): Error {
    return obstacleFault(`the copy of ${this.segment.name} was wrong at record ${index}, so the original stays`);
  }
}
