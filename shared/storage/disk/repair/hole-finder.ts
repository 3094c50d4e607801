/** Leads the scan of a closed store over its holes. The open and the survey of a repair share it, so they agree. */
import { join } from 'node:path';
import type { LogOutline } from '#protocol/log/outline';
import { type OpenFile, readRange, withFile } from '../file-system';
import type { StorePlace } from '../files';
import { FRAME_HEADER_BYTES, Frame, readFrameHeader } from '../segments/frame';
import type { ScanPlace } from '../segments/frame-scan';
import { decodeSegmentHeader, firstIndexOf, SEGMENT_HEADER_BYTES } from '../segments/segment';
import { type FramesEnd, findStretches, type Stretch, seqBefore } from '../segments/stretches';
import type { SyncedUpTo } from '../segments/sync-marker';
import { remedyFor } from './remedy';
import type { KnownControls } from './safeguards';

interface HoleTerms extends StorePlace {
  /** Of the records that the scan has passed. */
  readonly outlines: readonly LogOutline[];
  readonly commit: number;
  readonly controls: KnownControls;
  readonly synced: SyncedUpTo | null;
}

export class HoleFinder {
  /** Ascending. */
  readonly holes: Stretch[] = [];
  /** Those of the segment that is being scanned. */
  private stretches: readonly Stretch[] = [];

  constructor(private readonly terms: HoleTerms) {}

  /**
   * Continues the outlines over the damage behind `before`. Null, and no change, unless that is a hole.
   * @param segment first index of the file's segment
   * @param next name of the following segment
   */
  async skip(file: OpenFile, before: ScanPlace, segment: number, next: string | undefined): Promise<Stretch | null> {
    const { outlines, commit, controls } = this.terms;
    if (before.index >= commit) return null;
    const isHere = (each: Stretch): boolean => each.before.index === before.index;
    const size = await file.size();
    const end = next === undefined ? this.endOfLog(before, segment, size) : await this.endBefore(next, size);
    if (!this.stretches.some(isHere)) this.stretches = await findStretches(file, before, end);
    const stretch = this.stretches.find(isHere);
    if (stretch === undefined) return null;
    const { after, header } = stretch;
    const seq = header === null ? end.seq : header.index === after.index ? header.seq : seqBefore(header);
    const isExplained = outlines.every((outline) => bridge(outline, { index: after.index, seq }, controls));
    const extent = { lastIndex: after.index, bytes: after.offset - before.offset, otherHoles: this.holes.length };
    if (remedyFor({ of: 'records', ...extent, commit, isExplained }) === 'hole') {
      this.holes.push(stretch);
      return stretch;
    }
    for (const outline of outlines) outline.truncateAfter(before.index);
    return null;
  }

  private endOfLog(before: ScanPlace, segment: number, size: number): End {
    const { synced } = this.terms;
    const isMarked = synced?.segment === segment && synced.index > before.index && synced.offset <= size;
    return isMarked ? synced : { index: Number.POSITIVE_INFINITY, offset: size };
  }

  private async endBefore(next: string, offset: number): Promise<End> {
    const { fileSystem, directory } = this.terms;
    const bytes = await withFile(fileSystem.open(join(directory, next), 'read'), (file) =>
      readRange(file, 0, SEGMENT_HEADER_BYTES + FRAME_HEADER_BYTES),
    );
    const [index, start, frame] = [(firstIndexOf(next) as number) - 1, decodeSegmentHeader(bytes), new Frame()];
    if (start?.firstIndex !== index + 1) return { index, offset };
    const isInPlace = readFrameHeader(bytes, SEGMENT_HEADER_BYTES, frame) && frame.index === index + 1;
    return { index, offset, running: start.running, seq: isInPlace ? seqBefore(frame) : undefined };
  }
}

/** `seq`: of the last entry, where a header tells it. */
type End = FramesEnd & { readonly seq?: number | undefined };

/** Continues the outline up to `end`. False unless the known control records are all that lie on the way. */
function bridge(outline: LogOutline, end: Pick<End, 'index' | 'seq'>, known: KnownControls): boolean {
  const controls = new Map(known.controls.map(({ index, control }) => [index, control]));
  const epochs = new Map(known.epochs.map(({ index, epoch }) => [index, epoch]));
  for (let index = outline.lastIndex + 1; index <= end.index; index += 1) {
    const found = controls.get(index);
    const control = found?.control === undefined ? null : found;
    const seq = outline.lastSeq + Number(control === null);
    const record = { index, epoch: epochs.get(index) ?? outline.lastEpoch, seq, control };
    if (!outline.isFollowedBy(record)) return false;
    outline.append(record);
  }
  if (end.seq !== undefined) return outline.lastSeq === end.seq;
  return Math.max(known.count, outline.controlCountAt(end.index)) >= (known.committedCount ?? Number.POSITIVE_INFINITY);
}
