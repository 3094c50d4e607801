/**
 * Keeps the holes of an open store: ranges of damaged records that are committed. Reads go around a hole. A
 * hole lasts until a copy fills it (filling.ts), a trim drops it, or an operator abandons it.
 *
 * Holes are known only in memory: the next open, read or scrub finds them again.
 */

import type { Hole } from '#protocol/log/repair';
import type { LogRecord } from '#protocol/record';
import { repairingFault } from '#storage/storage-fault';
import type { LogPoint } from '../format/base';
import { DamagedFrame, type ScanPosition, scanBuffer } from '../format/frame-scan';
import type { Segment } from '../format/segment';
import { errorCode, type OpenFile, readRange } from '../io/file-system';
import { trimmedIndexOf } from '../segments/controls';
import { isHole } from '../segments/damage-policy';
import { type DamagedRange, findDamagedRanges, intactParts } from '../segments/damaged-ranges';
import { missingFault } from '../segments/patch';
import type { Between, Pace, SegmentFiles } from '../segments/verifier';
import type { StoreParts } from '../store-parts';

/** Damage that a second read does not confirm so often in a row needs a reopen. */
export const REREADS_MAX = 8;

export interface OpenHole extends DamagedRange {
  readonly segment: Segment;
  /** The records that have arrived so far, and the point that they follow. */
  copy: LogPoint & { readonly records: readonly LogRecord[] };
  /** As `Hole.keptIndex`; absent until the record before it has been read. */
  keptIndex?: number;
  /** It has frames that look intact, and are misplaced. */
  isWidened?: true;
  /** The two holes of one unreadable sector that it consists of. The first one has its whole copy. */
  joined?: readonly [OpenHole, OpenHole];
  /** What reads wait for, and its early end; absent until one has needed the hole. */
  waiting?: Promise<void>;
  wake?: () => void;
}

interface HoleParts extends StoreParts {
  readonly repairWaitMs: number;
  readonly invalidateReads: () => void;
  readonly onFound: () => void;
}

export class Holes {
  /** Ascending. */
  private known: OpenHole[] = [];
  private isolating: Promise<unknown> = Promise.resolve();

  constructor(private readonly parts: HoleParts) {}

  /** Those that no drop has removed. */
  get open(): readonly OpenHole[] {
    const isKept = ({ after }: OpenHole): boolean => after.index > this.parts.log.base.index;
    if (this.known[0] !== undefined && !isKept(this.known[0])) this.known = this.known.filter(isKept);
    return this.known;
  }

  get all(): readonly Hole[] {
    return this.open.map(({ before, after, copy, keptIndex = before.index }) => ({
      keptIndex,
      next: copy.index + 1 + copy.records.length,
      last: after.index,
      isIndexed: this.parts.indexes.hasPostingsOf(before.index + 1, after.index),
    }));
  }

  get trimmedIndex(): number {
    return trimmedIndexOf(this.parts.outline, this.parts.files.hardState);
  }

  /** As `LogStore.losses`. */
  get losses(): readonly string[] {
    const { outline, indexes } = this.parts;
    if (this.open.length === 0) return [];
    const droppable = Math.min(this.trimmedIndex, indexes.completeTo);
    const holes = this.open.filter(({ after }) => after.index > droppable);
    const [first, last] = [holes[0], holes.at(-1)?.after.index ?? 0];
    if (first === undefined) return [];
    const more = holes.length > 1 ? ` and further records up to entry ${outline.seqAt(last)}` : '';
    const canForce = outline.findConfiguration(first.before.index).members !== null;
    const force = canForce ? ', or give up the entries from the damage on (rlog force)' : '';
    const trim =
      last <= indexes.completeTo
        ? `, or give up the entries up to the damage (rlog trim ${outline.seqAt(last) + 1})`
        : `. A trim helps only if another node's indexes cover the damage: this node's do not`;
    return [
      `this node cannot read ${this.describe(first)}${more}, and waits for an intact copy. If no node has one, restore a backup with its increments${force}${trim}`,
    ];
  }

  /** The records around this one that no hole interrupts. Throws `repairing` if it is in one. */
  intactAround(index: number): { readonly first: number; readonly last: number } {
    const { open } = this;
    const at = open.findLastIndex(({ before }) => before.index < index);
    const [below, above] = [open[at], open[at + 1]];
    if (below !== undefined && below.after.index >= index)
      throw repairingFault(`corruption has damaged ${this.describe(below)}`);
    // Reads begin and end there.
    below?.segment.addPoint(below.after);
    above?.segment.addPoint(above.before);
    return { first: (below?.after.index ?? 0) + 1, last: above?.before.index ?? Number.POSITIVE_INFINITY };
  }

  /** Those of the segment that end after this record. */
  behind(segment: Segment, index = 0): OpenHole[] {
    return this.open.filter((hole) => hole.segment === segment && hole.after.index > index);
  }

  /** Whether a segment with one of these names has a hole. Reads them, unless one is known. */
  readonly areIn = async (names: readonly string[]): Promise<boolean> => {
    for (const segment of this.parts.log.all.filter(({ name }) => names.includes(name))) {
      if (await this.parts.log.isGone(segment)) continue;
      if (this.behind(segment).length === 0) await this.verify(segment, 0, async () => true);
      if (this.behind(segment).length > 0) return true;
    }
    return false;
  };

  bytesOf({ segment, before, after }: Pick<OpenHole, 'segment' | 'before' | 'after'>): Promise<Buffer> {
    return this.parts.openSegments
      .withSegment(segment, (file) => readRange(file, before.offset, after.offset - before.offset))
      .catch((error: Error) => {
        throw errorCode(error.cause) === 'ENOENT' ? missingFault(segment.name) : error;
      });
  }

  /** A split has moved these holes into a new segment, so many bytes nearer to its beginning. */
  move(holes: readonly OpenHole[], bytes: number): void {
    const moved = (position: ScanPosition): ScanPosition => ({ ...position, offset: position.offset - bytes });
    for (const hole of holes) {
      delete hole.joined;
      const segment = this.parts.log.segmentOf(hole.after.index);
      Object.assign(hole, { segment, before: moved(hole.before), after: moved(hole.after) });
      segment.addPoint(hole.after);
    }
    this.parts.invalidateReads();
  }

  /** Returns the position behind the durable record at `index`. Rejects with `repairing` inside a hole. */
  async positionBehind(index: number): Promise<ScanPosition> {
    const hole = this.at(index);
    if (hole?.after.index === index) hole.segment.addPoint(hole.after);
    else this.intactAround(index);
    return this.parts.log.positionBehind(index);
  }

  /** Waits briefly for the repair of the first hole among these records. Resolves with whether it has ended. */
  async awaitRepair(indexes: readonly number[]): Promise<boolean> {
    const hole = this.at(indexes.find((index) => this.at(index) !== undefined) ?? 0);
    if (hole === undefined) return true;
    const { repairWaitMs } = this.parts;
    if (repairWaitMs === 0) return false;
    hole.waiting ??= new Promise((resolve) => {
      const timer = setTimeout(resolve, repairWaitMs);
      hole.wake = () => resolve(clearTimeout(timer));
    });
    await hole.waiting;
    return !this.open.includes(hole);
  }

  /**
   * Reads the segment in which a frame was damaged a second time, and makes holes of what that confirms.
   * Rejects with any other error, and with damage that needs a reopen.
   */
  async isolate(error: unknown, source: SegmentFiles = this.parts.openSegments): Promise<void> {
    const { log, openSegments } = this.parts;
    if (!(error instanceof DamagedFrame)) throw error;
    const segment = log.all.find((each) => openSegments.pathOf(each) === error.path);
    if (segment === undefined) return;
    const { truncations } = segment;
    const done = this.isolating.then(() =>
      segment.truncations === truncations ? this.confirm(segment, source) : undefined,
    );
    this.isolating = done.catch(() => undefined);
    await done;
  }

  /** As `verifyFrames`, for the segment's records after this one. Damage becomes a hole where it can. */
  async verify(
    segment: Segment,
    index: number,
    pace: Pace,
    source: SegmentFiles = this.parts.openSegments,
  ): Promise<boolean> {
    for (let rereads = 0; ; rereads += 1) {
      try {
        const start = index < segment.firstIndex ? segment.positionBefore(index) : await this.positionBehind(index);
        const { truncations } = segment;
        segment.addPoint(start);
        for (const part of this.intactParts(segment, start))
          if (segment.truncations === truncations && !(await this.parts.log.verify(segment, part, pace, source)))
            return false;
        return true;
      } catch (error) {
        if (rereads === REREADS_MAX) throw error;
        await this.isolate(error, source);
      }
    }
  }

  /** The damage in this file of the segment, beside the known holes. */
  async newIn(segment: Segment, file: OpenFile): Promise<DamagedRange[]> {
    const found: DamagedRange[] = [];
    for (const part of this.intactParts(segment)) found.push(...(await findDamagedRanges(file, ...part)));
    return found;
  }

  add(found: readonly DamagedRange[]): void {
    const { log, outline, report, onFound } = this.parts;
    if (found.length === 0) return;
    this.replace([], found);
    for (const range of found) {
      const [index, { offset }] = [range.before.index + 1, range.before];
      const where = `record ${index} (seq ${outline.seqAt(index)}) at byte ${offset} of ${log.segmentOf(index).name}`;
      report('store.record-damaged', { what: `${this.describe(range)}, from ${where}` });
    }
    onFound();
  }

  replace(old: readonly OpenHole[], ranges: readonly DamagedRange[]): OpenHole[] {
    const { log, invalidateReads } = this.parts;
    const added = ranges.map(({ before, after, header }) => {
      return { before, after, header, segment: log.segmentOf(after.index), copy: { ...before, records: [] } };
    });
    const kept = this.known.filter((hole) => !old.includes(hole));
    this.known = [...kept, ...added].sort((a, b) => a.before.index - b.before.index);
    for (const { segment, after } of added) segment.addPoint(after);
    invalidateReads();
    for (const { wake } of old) wake?.();
    return added;
  }

  /** As `Segment.forgetPoints`, but a truncation under way can still begin its scan behind a hole. */
  forgetPoints(segment: Segment): void {
    segment.forgetPoints();
    for (const hole of this.behind(segment)) segment.addPoint(hole.after);
  }

  at(index: number): OpenHole | undefined {
    return this.open.find(({ before, after }) => before.index < index && index <= after.index);
  }

  describe({ before, after }: Pick<DamagedRange, 'before' | 'after'>): string {
    const { outline } = this.parts;
    const [first, last] = [outline.seqAt(before.index) + 1, outline.seqAt(after.index)];
    if (first > last) return `the control record after entry ${last}`;
    return first === last ? `entry ${first}` : `entries ${first} to ${last}`;
  }

  /** A patch changes only known holes, which this leaves out. A truncation, split or drop meanwhile voids it. */
  private async confirm(segment: Segment, source: SegmentFiles): Promise<void> {
    const { log, openSegments, files, invalidateReads } = this.parts;
    const { truncations } = segment;
    const reading = source.withSegment(segment, (file) => this.newIn(segment, file));
    await Promise.allSettled([reading]);
    if ((await log.isGone(segment)) || segment.truncations !== truncations) return;
    const found = await reading;
    this.forgetPoints(segment);
    invalidateReads();
    const { commit } = files.hardState;
    const holes = found.filter((range, at) => isHole(range, { commit, otherHoles: this.open.length + at }));
    const other = found.find((range) => !holes.includes(range));
    this.add(holes);
    if (other === undefined) return;
    // The bytes are read again to name the cause. If the sector is erratic, this read may find no fault.
    const end = scanBuffer(await this.bytesOf({ ...other, segment }), other.before, () => false);
    throw new DamagedFrame(openSegments.pathOf(segment), end.stop === 'bad' ? end : other.before);
  }

  /** The synced frames from `start` on that are in no hole. */
  private intactParts(segment: Segment, start = segment.positionBefore(0)): Between[] {
    return intactParts(start, this.behind(segment, start.index), segment.endPosition);
  }
}
