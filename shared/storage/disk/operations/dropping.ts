/**
 * Drops records from the beginning of a disk store's log, to free the space of trimmed entries.
 *
 * A drop first deletes whole segments, because that needs almost no free space. An *exact* drop, such as a
 * purge, then splits the segment in which the kept records begin (segments/split.ts), and deletes the first
 * part. It also erases the dropped entries from the set-aside folders.
 */

import { isOutOfSpace, isRepairing, repairingFault, storageFault } from '#storage/storage-fault';
import { baseAt, encodeBase, keepSpare, writeBase } from '../format/base';
import { keepDroppedConsumers } from '../format/dropped-consumers';
import { SPACING_BYTES_MAX } from '../format/read-points';
import { SEGMENT_HEADER_BYTES, type Segment } from '../format/segment';
import type { Checkpoint } from '../indexes/checkpoint';
import type { FilterIndex } from '../indexes/filters/filter-index';
import { forgottenIndexOf } from '../indexes/indexes';
import { hasFiller } from '../io/bad-sectors';
import type { Holes } from '../repair/holes';
import type { DamagedRange } from '../segments/damaged-ranges';
import type { StoreParts } from '../store-parts';

/**
 * The most bytes that one step of a split copies. Appends wait meanwhile, so a piece is no larger than a
 * large group.
 */
const PIECE_BYTES = 4 * 1024 * 1024;

interface DroppingParts extends StoreParts {
  readonly holes: Holes;
  readonly filters: FilterIndex;
  /** A replacement for `PIECE_BYTES`, for tests. */
  readonly splitBytes: number | undefined;
  /** Returns the index up to which the indexes may be flushed. */
  readonly flushableIndex: () => number;
  readonly makeCheckpoint: () => Checkpoint | null;
  /** Runs a change of small files after the earlier changes. `fails` begins the error message. */
  readonly changeSmallFiles: (fails: string, change: () => Promise<void>) => Promise<void>;
  /** Runs a change of segments between two groups of the writer. */
  readonly runBetweenGroups: (work: () => Promise<void>) => Promise<void>;
  /** Makes the reads under way start again, because records were moved or dropped. */
  readonly invalidateReads: () => void;
}

/** Runs the drops of one store, one at a time. */
export class Dropping {
  private last: Promise<unknown> = Promise.resolve();
  /** Consumer names were purged from memory, but may still be in consumers.json or the checkpoint. */
  private hasPurgedNames = false;
  /**
   * The last drop that damage has blocked, or null. It is cleared when a later drop gets as far, or when the
   * caller will not retry (`DiskLogStore.tryDrop`).
   */
  blocked: { readonly index: number; readonly isExact: boolean; readonly why: string } | null = null;

  constructor(private readonly parts: DroppingParts) {}

  /** A message for the operator while damage blocks a drop. */
  get losses(): readonly string[] {
    if (this.blocked === null) return [];
    const seq = this.parts.outline.seqAt(this.blocked.index);
    return [
      `damage blocks a purge or retention, so trimmed entries up to ${seq} stay on the disk: ${this.blocked.why}`,
    ];
  }

  /**
   * Drops the records up to `index`, which must be committed. Unless `isExact`, it drops only whole segments.
   * Rejects with `repairing` if damage blocks the drop.
   */
  dropUpTo(index: number, isExact: boolean): Promise<void> {
    return this.exclusively(async () => {
      const { completeTo } = this.parts.indexes;
      // `completeTo` is the last index before the first record whose postings are missing, or infinity. Such
      // records cannot be dropped until they are repaired. The segments before them are dropped first,
      // because that repair may need their space for a snapshot.
      if (completeTo < index) await this.dropSegments(completeTo);
      await (isExact ? this.dropExactly(index) : this.dropSegments(index));
      const { blocked } = this;
      const coversBlocked = blocked !== null && index >= blocked.index && (isExact || !blocked.isExact);
      if (coversBlocked) this.blocked = null;
    }).catch((error: unknown) => {
      if (isRepairing(error)) this.blocked = { index, isExact, why: error.message };
      throw error;
    });
  }

  /** Runs `work` in the queue of the drops, so that no drop moves or removes segments meanwhile. */
  exclusively<T>(work: () => Promise<T>): Promise<T> {
    const done = this.last.then(work);
    this.last = done.catch(() => undefined);
    return done;
  }

  /** Resolves when no drop is under way. Never rejects. */
  async settled(): Promise<void> {
    await this.last;
  }

  private async dropExactly(index: number): Promise<void> {
    const { log, outline, files, indexes, setAside, changeSmallFiles } = this.parts;
    // The filter index goes first, because that frees space. If it fails, the entries are dropped even so.
    const purgingFilters = this.parts.filters.purgeUpTo(outline.seqAt(index));
    await purgingFilters.catch(() => undefined);
    // Only an operator's purge erases the names of consumers.
    this.hasPurgedNames = indexes.consumers.purgeBelow(outline.purgeAt(files.hardState.commit)) || this.hasPurgedNames;
    if (this.hasPurgedNames) {
      await changeSmallFiles('the names of consumers could not be erased', () => this.keepConsumers(log.base.index));
      await this.replaceCheckpoint();
      this.hasPurgedNames = false;
    }
    await this.dropSegments(index);
    // A set-aside folder may hold the original of a segment that had unreadable bytes. If those bytes become
    // readable, they can fill the hole in that segment. So the folder is spared while `holes.areIn` finds
    // such a hole. The purge resolves with the path of a folder that it has spared or could not read, if any.
    const purgeSetAside = () => setAside.purge(outline.seqAt(index), this.parts.holes.areIn);
    let unpurgedFolder = await purgeSetAside();
    if (log.base.index < index) {
      await this.split(index);
      await this.dropSegments(index);
      // The old checkpoint describes the segments before the split. A checkpoint of version 2 also holds ids
      // in clear text.
      await this.replaceCheckpoint();
      // The folders are purged again. A folder that was spared for the repair of a hole can be erased if the
      // drop has removed that hole. The split may also have set aside another file (segments/rewrite.ts).
      unpurgedFolder = await purgeSetAside();
    }
    await purgingFilters;
    if (unpurgedFolder !== undefined) throw repairingFault(`${unpurgedFolder} has an unreadable file`);
  }

  /**
   * Saves the consumers of the records up to `baseIndex` in consumers.json. The caller must be inside
   * `changeSmallFiles`.
   */
  keepConsumers(baseIndex: number, location = this.parts.location): Promise<void> {
    const { indexes, outline } = this.parts;
    return keepDroppedConsumers(location, indexes.consumers, outline.seqAt(baseIndex)).catch((cause) =>
      Promise.reject(storageFault('the consumers could not be saved', cause)),
    );
  }

  /** Removes the checkpoint durably, and starts a new one if the log is large enough. */
  async replaceCheckpoint(): Promise<void> {
    const { log, checkpoints, makeCheckpoint } = this.parts;
    // Every checkpoint covers more than index −1.
    await checkpoints.dropAbove(-1);
    checkpoints.note(log.bytes);
    checkpoints.saveIfDue(makeCheckpoint);
  }

  /**
   * Makes a segment begin right after the record at `index`. The caller must be inside `exclusively`.
   *
   * The later records move to new segments in pieces, from the end backwards, and holes move with them. On a
   * full disk the pieces shrink until they fit. The segment is scanned only from the last read point
   * (format/read-points.ts) before the record, and not from its start. If a step fails with `damaged`,
   * `checkpoints.watch` removes the checkpoint, so that the next open reads the whole log.
   */
  async split(index: number): Promise<void> {
    const { log, holes, checkpoints, runBetweenGroups, splitBytes = PIECE_BYTES } = this.parts;
    // `baseUpTo` returns the last segment boundary at or before `index`.
    if (log.baseUpTo(index).index >= index) return;
    const segment = log.segmentOf(index);
    // This check precedes the verification, so that each retry of a blocked drop does not read the segment
    // again.
    await this.checkMovable(segment, index);
    const withoutPause = async (): Promise<boolean> => true;
    // The records that will move are verified first, so that new damage among them becomes a known hole or
    // stops the split.
    await checkpoints.watch(() => holes.verify(segment, index, withoutPause));
    let bytes = splitBytes;
    while (log.baseUpTo(index).index < index) {
      const bytesMax = bytes;
      try {
        await checkpoints.watch(() => runBetweenGroups(() => this.movePiece(segment, index, bytesMax)));
      } catch (error) {
        // Pieces begin at read points, so they stop shrinking at the spacing of those points.
        if (!isOutOfSpace(error) || bytes <= SPACING_BYTES_MAX) throw error;
        bytes /= 2;
      }
    }
  }

  /** Moves about `bytesMax` from the end of the segment into a new segment, but no record up to `index`. */
  private async movePiece(segment: Segment, index: number, bytesMax: number): Promise<void> {
    const { log, holes } = this.parts;
    await this.checkMovable(segment, index);
    const near = segment.positionNearEnd(bytesMax);
    const point = this.holeAround(segment, near.index)?.before ?? near;
    const at = point.index > index ? point : await holes.positionAfter(index);
    const moving = holes.inSegment(segment, at.index);
    await log.split({ segment, at, holes: moving }, () => holes.move(moving, at.offset - SEGMENT_HEADER_BYTES));
  }

  /**
   * Rejects with `repairing` if a hole hides where this record ends, or if unreadable bytes would have to
   * move.
   */
  private async checkMovable(segment: Segment, index: number): Promise<void> {
    const { holes } = this.parts;
    let obstacle = this.holeAround(segment, index);
    // Unreadable bytes are read as *filler*, a byte value that stands in for them (io/bad-sectors.ts).
    for (const hole of holes.inSegment(segment, index))
      if (obstacle === undefined && hasFiller(await holes.bytesOf(hole))) obstacle = hole;
    if (obstacle !== undefined) throw repairingFault(`corruption has damaged ${holes.describe(obstacle)}`);
  }

  /**
   * Returns undefined if it is certain where this record ends in the file. Otherwise returns the first hole
   * that causes the doubt.
   *
   * A hole is *unsized* if no frame header confirms its size. The frames between two unsized holes may be
   * intact, but written to the wrong sector. So a record's end is in doubt inside or between such holes.
   */
  private holeAround(segment: Segment, index: number): DamagedRange | undefined {
    const unsized = this.parts.holes
      .inSegment(segment)
      .filter(({ before, header }) => header?.index !== before.index + 1);
    const firstBegunBefore = unsized.find(({ before }) => before.index < index);
    const hasLaterEnd = unsized.some(({ after }) => after.index > index);
    return hasLaterEnd ? firstBegunBefore : undefined;
  }

  /**
   * Drops the whole segments up to `index`.
   *
   * Everything that outlives their records is saved first: the postings, the consumers and the new base. A
   * crash before base.json is replaced leaves the old log. After a later crash, the next open removes the
   * remaining files.
   */
  private async dropSegments(index: number): Promise<void> {
    const { location, files, outline, indexes, log, changeSmallFiles, flushableIndex, invalidateReads } = this.parts;
    const base = log.baseUpTo(index);
    if (base.index <= log.base.index) return;
    // The indexes are written outside `changeSmallFiles`, because a large merge would delay saves of the hard
    // state.
    await indexes.flushTo(base.index, flushableIndex);
    // A committed trim may also have expired the ids of old entries. This frees the runs that hold only such
    // ids.
    await indexes.ids.forgetTo(forgottenIndexOf(outline, files.hardState.commit));
    const encoded = await encodeBase(baseAt(base, outline, indexes.ids.salt));
    await changeSmallFiles('the beginning of the log could not be removed', async () => {
      await this.keepConsumers(base.index);
      await writeBase(location, encoded);
      indexes.beginAfter(base.index);
      invalidateReads();
      await log.beginAfter(base);
      // The spare is a second copy of base.json.
      await keepSpare(location);
      // A full disk may have refused consumers.json above, and the drop has now freed space.
      await this.keepConsumers(base.index);
    });
  }
}
