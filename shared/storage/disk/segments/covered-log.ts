/**
 * Describes the segments of a log for a checkpoint (indexes/checkpoint.ts), and confirms at open that the
 * files are still the described ones: names, sizes, headers, which hold the running CRC of
 * everything before them, and the last frames. The frames before those are not read.
 */
import { join } from 'node:path';
import type { LogPoint } from '../format/base';
import type { StoreLocation } from '../format/files';
import { type ScanPosition, scanFile } from '../format/frame-scan';
import { decodeSegmentHeader, SEGMENT_HEADER_BYTES, Segment, startFault } from '../format/segment';
import { type OpenFile, readRange, withFile } from '../io/file-system';

/** A log up to a durable record, the last one of the last segment. */
export interface CoveredLog {
  /** Ascending; each with its last record and the offset of its end. */
  readonly segments: readonly (ScanPosition & { readonly firstIndex: number })[];
  /** A position in the last segment: the frames from there to its end are read at open. */
  readonly readFrom: ScanPosition;
}

/** The log in these segments, of which there is at least one. */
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
 * Resolves with the covered segments, each with its `unread` part, when the files are the ones that
 * were covered; null otherwise. `names` are the segment files after `base`, ascending: what was
 * dropped since is not looked for. Rejects with the system error of a file operation.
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
    if (!(await withFile(opening, (file) => holds(file, segment, expected)))) return null;
    segment.endAt(end);
    if (isLast) segment.addPoint(readFrom);
    segment.unread = end;
    confirmed.push(segment);
    before = segment;
  }
  return before.lastIndex === location.synced.index && before.running !== location.synced.running ? null : confirmed;
}

interface Expected {
  readonly storeId: string;
  readonly lastIndex: number;
  readonly running: number;
  readonly end: ScanPosition;
  /** Null for a segment that is followed by another one: nothing was ever appended to it again. */
  readonly readFrom: ScanPosition | null;
}

async function holds(file: OpenFile, segment: Segment, expected: Expected): Promise<boolean> {
  const { end, readFrom } = expected;
  const size = await file.size();
  if (size < end.offset || (readFrom === null && size > end.offset)) return false;
  const start = decodeSegmentHeader(await readRange(file, 0, SEGMENT_HEADER_BYTES));
  segment.lacksHeader = start === null;
  if (start !== null && startFault(start, expected) !== null) return false;
  if (readFrom === null) return true;
  const { stop, index, running } = await scanFile(file, readFrom, end.offset, () => true);
  return stop === 'end' && index === end.index && running === end.running;
}
