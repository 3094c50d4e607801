/**
 * Tracks the holes of an open store. A *hole* is a range of committed records that are damaged, and that keep
 * their place in the log. segments/damage-policy.ts decides which damage qualifies. Reads stop before a hole,
 * and a read inside it fails with `repairing`. A hole lasts until a copy fills it (filling.ts), a trim drops
 * it, or an operator abandons it.
 *
 * A read scans a segment from a *read point*: the known offset and checksum of a frame
 * (format/read-points.ts). The end of each hole is made a read point, so that the records after the hole stay
 * readable. A segment's `generation` rises when the segment is truncated or split, or its read points are
 * discarded. Positions that were found before that may be invalid.
 *
 * Holes are known only in memory. After a restart, the open, a read or the scrub finds them again.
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

/**
 * The maximum number of retries of a read that keeps failing. On an erratic disk, a read may meet damage that
 * `isolate` then cannot find, so no hole is recorded. After these retries the read fails with `damaged`, and
 * the store must be reopened.
 */
export const REREADS_MAX = 8;

/**
 * A hole. It lies between two positions of its segment: `before` is the end of the record before the hole,
 * and `after` is the end of the hole's last record. So it covers the indexes `before.index + 1` to
 * `after.index`.
 */
export interface OpenHole extends DamagedRange {
  readonly segment: Segment;
  /** The records that have arrived from other nodes so far, and the point in the log that they follow. */
  copy: LogPoint & { readonly records: readonly LogRecord[] };
  /**
   * A complete copy in which another node has erased entries, so that it cannot match this store's checksum.
   * The pending erasure writes it, together with new checksums (../erasure/segment-copy.ts).
   */
  substitute?: readonly LogRecord[];
  /**
   * The index at which the log is truncated if the hole is abandoned: the end of the last whole unit before
   * the hole. It is absent until the record before the hole has been read.
   */
  keptIndex?: number;
  /**
   * The hole includes intact frames that the disk has written to the wrong offset. A repair normally takes
   * intact frames out of a hole, but must not do so here.
   */
  isWidened?: true;
  /**
   * The two holes from which this hole was joined, because they share an unreadable sector. The copy of the
   * first hole is complete.
   */
  joined?: readonly [OpenHole, OpenHole];
  /**
   * The wait that all reads of this hole share. It is absent until a read needs the hole, and resolves after
   * `repairWaitMs`.
   */
  waiting?: Promise<void>;
  /** Ends `waiting` early, when the hole is filled or replaced. */
  wake?: () => void;
}

interface HoleParts extends StoreParts {
  readonly repairWaitMs: number;
  readonly invalidateReads: () => void;
  readonly onFound: () => void;
}

export class Holes {
  /** A counter that rises whenever a hole gets a substitute. */
  substituteCount = 0;
  /** The holes in ascending order. Dropped holes stay here until `open` removes them. */
  private known: OpenHole[] = [];
  /** The last call of `findNewHoles`. The calls run one at a time. */
  private isolating: Promise<unknown> = Promise.resolve();

  constructor(private readonly parts: HoleParts) {}

  /** The holes that no drop has removed, in ascending order. */
  get open(): readonly OpenHole[] {
    const isKept = ({ after }: OpenHole): boolean => after.index > this.parts.log.base.index;
    if (this.known[0] !== undefined && !isKept(this.known[0])) this.known = this.known.filter(isKept);
    return this.known;
  }

  /** The holes as the repair protocol sees them (`#protocol/log/repair`). */
  get all(): readonly Hole[] {
    return this.open.map(({ before, after, copy, keptIndex = before.index, substitute }) => ({
      keptIndex,
      next: copy.index + 1 + copy.records.length,
      last: after.index,
      isIndexed: this.parts.indexes.hasPostingsOf(before.index + 1, after.index),
      ...(substitute !== undefined && { isCopied: true }),
    }));
  }

  get trimmedIndex(): number {
    return trimmedIndexOf(this.parts.outline, this.parts.files.hardState);
  }

  /**
   * A message for the operator about the holes and their remedies. It omits a hole whose records are trimmed
   * and whose postings are in the indexes, because a drop will remove such a hole.
   */
  get losses(): readonly string[] {
    const { outline, indexes } = this.parts;
    if (this.open.length === 0) return [];
    // The id and stream indexes have all postings up to `completeTo`. A hole whose postings are missing must
    // not be dropped, because the ids and stream versions of its entries could then be used again.
    const droppable = Math.min(this.trimmedIndex, indexes.completeTo);
    const holes = this.open.filter(({ after }) => after.index > droppable);
    const first = holes[0];
    const last = holes.at(-1)?.after.index ?? 0;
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

  /**
   * Returns the longest range of records around `index` that no hole interrupts. Throws `repairing` if the
   * record is in a hole.
   */
  intactAround(index: number): { readonly first: number; readonly last: number } {
    const { open } = this;
    const at = open.findLastIndex(({ before }) => before.index < index);
    const below = open[at];
    const above = open[at + 1];
    if (below !== undefined && below.after.index >= index)
      throw repairingFault(`corruption has damaged ${this.describe(below)}`);
    // The edges of the range become read points, so that a read does not scan through a hole.
    below?.segment.addPoint(below.after);
    above?.segment.addPoint(above.before);
    return { first: (below?.after.index ?? 0) + 1, last: above?.before.index ?? Number.POSITIVE_INFINITY };
  }

  /** Returns the segment's holes that end after the record at `index`. By default, it returns all of them. */
  inSegment(segment: Segment, index = 0): OpenHole[] {
    return this.open.filter((hole) => hole.segment === segment && hole.after.index > index);
  }

  /**
   * Resolves with whether any of the named segments has a hole. A segment without a known hole is verified
   * first.
   */
  readonly areIn = async (names: readonly string[]): Promise<boolean> => {
    for (const segment of this.parts.log.all.filter(({ name }) => names.includes(name))) {
      if (await this.parts.log.isGone(segment)) continue;
      if (this.inSegment(segment).length === 0) await this.verify(segment, 0, async () => true);
      if (this.inSegment(segment).length > 0) return true;
    }
    return false;
  };

  /** Reads the bytes that the segment's file has in this range. */
  bytesOf({ segment, before, after }: Pick<OpenHole, 'segment' | 'before' | 'after'>): Promise<Buffer> {
    return this.parts.openSegments
      .withSegment(segment, (file) => readRange(file, before.offset, after.offset - before.offset))
      .catch((error: Error) => {
        throw errorCode(error.cause) === 'ENOENT' ? missingFault(segment.name) : error;
      });
  }

  /**
   * Updates holes that a split has moved into a new segment, where their offsets are lower by `bytes`. A
   * *split* divides a segment in two, so that its trimmed part can be dropped.
   */
  move(holes: readonly OpenHole[], bytes: number): void {
    const moved = (position: ScanPosition): ScanPosition => ({ ...position, offset: position.offset - bytes });
    for (const hole of holes) {
      // The two holes in `joined` still have the old segment and offsets.
      delete hole.joined;
      const segment = this.parts.log.segmentOf(hole.after.index);
      Object.assign(hole, { segment, before: moved(hole.before), after: moved(hole.after) });
      segment.addPoint(hole.after);
    }
    this.parts.invalidateReads();
  }

  /**
   * Returns the position after the durable record at `index`. Rejects with `repairing` if the record is in a
   * hole, unless it is the hole's last record.
   */
  async positionAfter(index: number): Promise<ScanPosition> {
    const hole = this.at(index);
    // Both branches add the read points that the scan needs. `intactAround` also throws inside a hole.
    if (hole?.after.index === index) hole.segment.addPoint(hole.after);
    else this.intactAround(index);
    return this.parts.log.positionAfter(index);
  }

  /**
   * Waits briefly for the repair of the first hole among these records. Resolves with true if the read is
   * worth repeating, because none of the records is in a hole any more, or that hole is gone or has changed.
   */
  async awaitRepair(indexes: readonly number[]): Promise<boolean> {
    const damagedIndex = indexes.find((index) => this.at(index) !== undefined);
    const hole = damagedIndex === undefined ? undefined : this.at(damagedIndex);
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
   * Handles the error of a read. For a `DamagedFrame`, it reads the segment a second time, and turns the
   * damage that this confirms into holes. The caller can then repeat its read.
   *
   * Rethrows any other error. Rejects with a `DamagedFrame` if some damage does not qualify as a hole, so
   * that the store must be reopened.
   */
  async isolate(error: unknown, source: SegmentFiles = this.parts.openSegments): Promise<void> {
    const { log, openSegments } = this.parts;
    if (!(error instanceof DamagedFrame)) throw error;
    const segment = log.all.find((each) => openSegments.pathOf(each) === error.path);
    if (segment === undefined) return;
    // The call is skipped if the segment's generation changes while it waits in the queue. The segment has
    // then been truncated or split, or an earlier call has already checked it.
    const { generation } = segment;
    const done = this.isolating.then(() =>
      segment.generation === generation ? this.findNewHoles(segment, source) : undefined,
    );
    this.isolating = done.catch(() => undefined);
    await done;
  }

  /**
   * Verifies the segment's records after `index`, and skips known holes. New damage becomes a hole if it
   * qualifies, and otherwise rejects. Resolves with false if `pace` has stopped the work.
   *
   * If the segment's generation changes meanwhile, the remaining parts are skipped, and the result is still
   * true.
   */
  async verify(
    segment: Segment,
    index: number,
    pace: Pace,
    source: SegmentFiles = this.parts.openSegments,
  ): Promise<boolean> {
    for (let rereads = 0; ; rereads += 1) {
      try {
        const start = index < segment.firstIndex ? segment.positionBefore(index) : await this.positionAfter(index);
        const { generation } = segment;
        segment.addPoint(start);
        for (const part of this.intactParts(segment, start))
          if (segment.generation === generation && !(await this.parts.log.verify(segment, part, pace, source)))
            return false;
        return true;
      } catch (error) {
        if (rereads === REREADS_MAX) throw error;
        await this.isolate(error, source);
      }
    }
  }

  /** Returns the damaged ranges in `file`, which holds the segment, apart from the known holes. */
  async newIn(segment: Segment, file: OpenFile): Promise<DamagedRange[]> {
    const found: DamagedRange[] = [];
    for (const part of this.intactParts(segment)) found.push(...(await findDamagedRanges(file, ...part)));
    return found;
  }

  /** Registers newly found holes, logs them, and starts their repair. */
  add(found: readonly DamagedRange[]): void {
    const { log, outline, report, onFound } = this.parts;
    if (found.length === 0) return;
    this.replace([], found);
    for (const range of found) {
      const index = range.before.index + 1;
      const { offset } = range.before;
      const where = `record ${index} (seq ${outline.seqAt(index)}) at byte ${offset} of ${log.segmentOf(index).name}`;
      report('store.record-damaged', { what: `${this.describe(range)}, from ${where}` });
    }
    onFound();
  }

  /**
   * Replaces the `old` holes with new holes for `ranges`, and returns the new holes. Reads under way start
   * again.
   */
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

  /**
   * Discards the segment's read points, which may come from misplaced frames. The end of each hole stays a
   * read point, so that a truncation under way can still begin its scan after the hole.
   */
  forgetPoints(segment: Segment): void {
    segment.forgetPoints();
    for (const hole of this.inSegment(segment)) segment.addPoint(hole.after);
  }

  at(index: number): OpenHole | undefined {
    return this.open.find(({ before, after }) => before.index < index && index <= after.index);
  }

  /** Names the records of a range for the operator, such as "entries 4 to 7". */
  describe({ before, after }: Pick<DamagedRange, 'before' | 'after'>): string {
    const { outline } = this.parts;
    const [first, last] = [outline.seqAt(before.index) + 1, outline.seqAt(after.index)];
    if (first > last) return `the control record after entry ${last}`;
    return first === last ? `entry ${first}` : `entries ${first} to ${last}`;
  }

  /**
   * Searches the segment for new damage, as `isolate` describes. The result is discarded if the segment was
   * truncated, split or dropped meanwhile. A concurrent patch is harmless, because the search skips the known
   * holes.
   */
  private async findNewHoles(segment: Segment, source: SegmentFiles): Promise<void> {
    const { log, openSegments, files, invalidateReads } = this.parts;
    const { generation } = segment;
    const reading = source.withSegment(segment, (file) => this.newIn(segment, file));
    // An error of the read is held back, because it does not matter if the segment is gone or has changed.
    await Promise.allSettled([reading]);
    if ((await log.isGone(segment)) || segment.generation !== generation) return;
    const found = await reading;
    // The read may have failed only because a read point was wrong, so the points are discarded even if no
    // damage was found.
    this.forgetPoints(segment);
    invalidateReads();
    const { commit } = files.hardState;
    const holes = found.filter((range, at) => isHole(range, { commit, otherHoles: this.open.length + at }));
    const nonHole = found.find((range) => !holes.includes(range));
    this.add(holes);
    if (nonHole === undefined) return;
    // The bytes are read again to name the cause. If the sector is erratic, this read may find no fault.
    const end = scanBuffer(await this.bytesOf({ ...nonHole, segment }), nonHole.before, () => false);
    throw new DamagedFrame(openSegments.pathOf(segment), end.stop === 'bad' ? end : nonHole.before);
  }

  /** Returns the ranges of synced frames from `start` on that lie outside the known holes. */
  private intactParts(segment: Segment, start = segment.positionBefore(0)): Between[] {
    return intactParts(start, this.inSegment(segment, start.index), segment.endPosition);
  }
}
