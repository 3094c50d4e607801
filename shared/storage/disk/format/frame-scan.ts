/**
 * Scans the frames (frame.ts) of a segment file, and verifies the header, the index and the running CRC of
 * each. Recovery at open, reads and truncation all use this scan, so they agree on what a good frame is.
 *
 * The scan only reports where and why it ended. Its caller decides what a bad frame means (see
 * tail-verdict.ts).
 */
import { StorageError } from '#storage/log-store';
import { endsInFiller, hasFiller, isUnreadableHeader } from '../io/bad-sectors';
import type { OpenFile } from '../io/file-system';
import { FRAME_HEADER_BYTES, Frame, readFrameHeader } from './frame';

/**
 * A position between two frames: directly after the record `index`, whose frame ends at byte `offset` of the
 * file. `running` is the CRC-32 up to and including that record.
 */
export interface ScanPosition {
  readonly offset: number;
  readonly index: number;
  readonly running: number;
}

/**
 * The reason why a scan ended:
 *
 * - `end`: the input ends after a whole frame.
 * - `short`: the input ends within a frame or its header.
 * - `bad`: there is no good frame at this position.
 * - `enough`: the visitor returned false.
 */
type ScanStop = 'end' | 'short' | 'bad' | 'enough';

/** The position after the last good frame of a scan, and the reason why the scan ended there. */
export interface ScanEnd extends ScanPosition {
  readonly stop: ScanStop;
  /** If `stop` is `bad`, the fault as the end of a sentence that begins with "record 5:". Otherwise empty. */
  readonly fault: string;
  /** If `stop` is `short` and the header is good, the size of the whole frame in bytes. Otherwise 0. */
  readonly frameSize: number;
}

/**
 * Receives each good frame, and returns false to end the scan after it. The scan reuses the frame object and
 * its buffer, so a visitor must copy whatever it keeps.
 */
export type FrameVisitor = (frame: Frame) => boolean;

/** Scans the frames in `buffer`, whose first byte lies at `from.offset` of the file. */
export function scanBuffer(buffer: Buffer, from: ScanPosition, visit: FrameVisitor): ScanEnd {
  return scanFrames(buffer, from, visit, true);
}

/**
 * Scans the frames in `buffer`, but verifies only their headers. The caller must verify the records' bytes.
 */
export function scanHeaders(buffer: Buffer, from: ScanPosition, visit: FrameVisitor): ScanEnd {
  return scanFrames(buffer, from, visit, false);
}

/**
 * Describes the damage to a record's bytes, for `ScanEnd.fault`. *Filler* is the fixed byte that a read
 * returns in place of an unreadable sector (io/bad-sectors.ts).
 */
export function bytesFault(bytes: Buffer): string {
  return hasFiller(bytes) || endsInFiller(bytes)
    ? 'its bytes give a read error'
    : 'its bytes do not match their checksum';
}

/** Describes the damage to a frame header or segment header that lies at this offset of the file. */
export function headerFault(header: Buffer, offset: number): string {
  return isUnreadableHeader(header, offset) ? 'its header gives a read error' : 'its header is damaged';
}

function scanFrames(buffer: Buffer, from: ScanPosition, visit: FrameVisitor, verifiesBytes: boolean): ScanEnd {
  const frame = new Frame();
  let { index, running } = from;
  let at = 0;
  const ended = (stop: ScanStop, fault = '', frameSize = 0): ScanEnd => {
    return { offset: from.offset + at, index, running, stop, fault, frameSize };
  };
  for (;;) {
    if (at === buffer.length) return ended('end');
    if (buffer.length - at < FRAME_HEADER_BYTES) return ended('short');
    if (!readFrameHeader(buffer, at, frame))
      return ended('bad', headerFault(buffer.subarray(at, at + FRAME_HEADER_BYTES), from.offset + at));
    if (frame.index !== index + 1) return ended('bad', `record ${frame.index} is in its place`);
    if (buffer.length - at < frame.size) return ended('short', '', frame.size);
    frame.offset = from.offset + at;
    frame.runningBefore = running;
    if (verifiesBytes && !frame.isIntact) return ended('bad', bytesFault(buffer.subarray(at, at + frame.size)));
    const more = visit(frame);
    at += frame.size;
    index = frame.index;
    running = frame.running;
    if (!more) return ended('enough');
  }
}

const CHUNK_BYTES = 4 * 1024 * 1024;

/**
 * Scans the frames of a file from `from` up to byte `size`. It reads `chunkBytes` at a time, or more if a
 * frame is larger. `onChunk` is awaited after each chunk. Rejects with the system error of a read.
 */
export async function scanFile(
  file: Pick<OpenFile, 'read'>,
  from: ScanPosition,
  size: number,
  visit: FrameVisitor,
  onChunk: (offset: number) => Promise<void> = async () => undefined,
  chunkBytes = CHUNK_BYTES,
): Promise<ScanEnd> {
  let position: ScanPosition = from;
  let buffer = Buffer.allocUnsafe(Math.min(chunkBytes, size - from.offset));
  for (;;) {
    const wanted = Math.min(buffer.length, size - position.offset);
    const count = await file.read(buffer.subarray(0, wanted), position.offset);
    const end = scanBuffer(buffer.subarray(0, count), position, visit);
    await onChunk(end.offset);
    if (end.stop === 'bad' || end.stop === 'enough' || position.offset + count >= size || count < wanted) return end;
    // The next frame does not fit into the buffer.
    if (end.offset === position.offset) buffer = Buffer.allocUnsafe(Math.max(end.frameSize, 2 * buffer.length));
    position = end;
  }
}

/** The error for a damaged frame. Its message names the file, the offset and the record. */
export class DamagedFrame extends StorageError {
  /** @param end the end of the scan that met the frame. A bare position means that the cause is unknown. */
  constructor(
    readonly path: string,
    { offset, index, stop = 'bad', fault = 'it is corrupt, or gives a read error' }: ScanPosition & Partial<ScanEnd>,
  ) {
    const what = stop === 'bad' ? fault : 'the file ends inside it';
    super(`${path} at byte ${offset}: record ${index + 1}: ${what}`, { code: 'damaged', fatal: true });
  }
}
