/**
 * Describes the segments of a log for a checkpoint (indexes/checkpoint.ts), and confirms at open that the
 * files still match that description. The open can then skip the *covered* part of the log.
 *
 * The check compares the names, the sizes, the headers and the last few frames. A header holds the running
 * CRC of all records before its segment. The other frames are not read.
 */
import { join } from 'node:path';
import type { LogPoint } from '../format/base';
import type { StoreLocation } from '../format/files';
import { type ScanPosition, scanFile } from '../format/frame-scan';
import { decodeSegmentHeader, SEGMENT_HEADER_BYTES, Segment, startFault } from '../format/segment';
import { type OpenFile, readRange, withFile } from '../io/file-system';

/** The durable part of the log at the time of a checkpoint. */
export interface CoveredLog {
  /** The segments in ascending order, each with the position after its last record. */
  readonly segments: readonly (ScanPosition & { readonly firstIndex: number })[];
  /** The position in the last segment from which the open verifies the frames. */
  readonly readFrom: ScanPosition;
}

/** Describes the log in these segments. Throws if there is no segment. */
export function coveredLogOf(segments: readonly Segment[]): CoveredLog {
  const last = segments.at(-1);
  if (last === undefined) throw new Error('a log without a segment is not covered');
  return {
    segments: segments.map(({ firstIndex, lastIndex: index, end: offset, running }) => {
      return { firstIndex, index, offset, running };
    }),
    readFrom: last.positionBefore(last.lastIndex),
  };
}

/**
 * Resolves with the covered segments, or with null if the files do not match the checkpoint. The segments are
 * marked as `unread`, because most of their frames are not verified. Segments that were dropped after the
 * checkpoint are skipped. Rejects with the system error of a file operation.
 *
 * @param names the segment files after `base`, in ascending order
 */
export async function confirmedSegments(
  location: StoreLocation & { readonly storeId: string; readonly base: LogPoint; readonly synced: LogPoint },
  names: readonly string[],
  { segments, readFrom }: CoveredLog,
): Promise<Segment[] | null> {
  const confirmed: Segment[] = [];
  const kept = segments.filter(({ firstIndex }) => firstIndex > location.base.index);
  let before = { lastIndex: location.base.index, running: location.base.running };
  for (const [at, { firstIndex, ...end }] of kept.entries()) {
    const segment = new Segment({ firstIndex, running: before.running });
    const isLast = at === kept.length - 1;
    const expected = { ...before, storeId: location.storeId, end, readFrom: isLast ? readFrom : null };
    if (names[at] !== segment.name || firstIndex !== before.lastIndex + 1) return null;
    const opening = location.fileSystem.open(join(location.directory, segment.name), 'read');
    if (!(await withFile(opening, (file) => matches(file, segment, expected)))) return null;
    segment.endAt(end);
    if (isLast) segment.addPoint(readFrom);
    segment.unread = end;
    confirmed.push(segment);
    before = segment;
  }
  // The synced marker (format/sync-marker.ts) names a durable record and its running CRC. If the covered log
  // ends with that record, the two CRCs must agree.
  const contradictsMarker = before.lastIndex === location.synced.index && before.running !== location.synced.running;
  return contradictsMarker ? null : confirmed;
}

/** The expected state of one segment file. `lastIndex` and `running` describe the log before that segment. */
interface Expected {
  readonly storeId: string;
  readonly lastIndex: number;
  readonly running: number;
  readonly end: ScanPosition;
  /**
   * The position from which frames are verified. It is null for all but the last segment: those were
   * complete, so their size must match exactly.
   */
  readonly readFrom: ScanPosition | null;
}

/** Returns whether the file matches. A damaged header is no mismatch, and only sets `segment.lacksHeader`. */
async function matches(file: OpenFile, segment: Segment, expected: Expected): Promise<boolean> {
  const { end, readFrom } = expected;
  const size = await file.size();
  if (size < end.offset || (readFrom === null && size > end.offset)) return false;
  const start = decodeSegmentHeader(await readRange(file, 0, SEGMENT_HEADER_BYTES));
  segment.lacksHeader = start === null;
  segment.isDetached = start?.isDetached === true;
  if (start !== null && startFault(start, expected) !== null) return false;
  if (readFrom === null) return true;
  const { stop, index, running } = await scanFile(file, readFrom, end.offset, () => true);
  return stop === 'end' && index === end.index && running === end.running;
}
