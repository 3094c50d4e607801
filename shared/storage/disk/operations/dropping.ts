/**
 * Drops records from the beginning of a disk store's log. Whole segments go first, because that needs next to
 * no free space. An exact drop then splits the segment in which the kept records begin (segments/split.ts),
 * and drops its first part. It also erases the entries from set-aside folders.
 */

import { isOutOfSpace, isRepairing, repairingFault, storageFault } from '#storage/storage-fault';
import { baseAt, encodeBase, keepSpare, writeBase } from '../format/base';
import { keepDroppedConsumers } from '../format/dropped-consumers';
import { TRIMMED_FORMAT } from '../format/files';
import { SPACING_BYTES_MAX } from '../format/read-points';
import { SEGMENT_HEADER_BYTES, type Segment } from '../format/segment';
import type { Checkpoint } from '../indexes/checkpoint';
import { forgottenIndexOf } from '../indexes/indexes';
import { hasFiller } from '../io/bad-sectors';
import type { Holes } from '../repair/holes';
import type { DamagedRange } from '../segments/damaged-ranges';
import type { StoreParts } from '../store-parts';

/** Appends wait while a piece is copied, so it is no larger than a large group. */
const PIECE_BYTES = 4 * 1024 * 1024;

interface DroppingParts extends StoreParts {
  readonly holes: Holes;
  /** Replaces `PIECE_BYTES`; for tests. */
  readonly splitBytes: number | undefined;
  /** Index up to which the indexes may be flushed. */
  readonly flushableIndex: () => number;
  readonly makeCheckpoint: () => Checkpoint | null;
  /** Changes small files after the changes before it. */
  readonly keep: (fails: string, change: () => Promise<void>) => Promise<void>;
  /** Changes segments between two groups. */
  readonly inTurn: (work: () => Promise<void>) => Promise<void>;
  /** Records were moved or dropped. */
  readonly invalidateReads: () => void;
}

/** The drops of one store, one after the other. */
export class Dropping {
  private last: Promise<unknown> = Promise.resolve();
  /** Names are purged from memory, and not yet from the files. */
  private hasPurgedNames = false;
  /** The last drop that damage has refused, until one gets as far or nobody repeats it. */
  blocked: { readonly index: number; readonly isExact: boolean; readonly why: string } | null = null;

  constructor(private readonly parts: DroppingParts) {}

  /** As `LogStore.losses`. */
  get losses(): readonly string[] {
    if (this.blocked === null) return [];
    const seq = this.parts.outline.seqAt(this.blocked.index);
    return [
      `damage blocks a purge or retention, so trimmed entries up to ${seq} stay on the disk: ${this.blocked.why}`,
    ];
  }

  /** As `LogStore.dropUpTo`; `index` is committed. */
  dropUpTo(index: number, isExact: boolean): Promise<void> {
    return this.between(async () => {
      const { completeTo } = this.parts.indexes;
      // The rest has to wait for a repair, which may need this space for a snapshot.
      if (completeTo < index) await this.dropSegments(completeTo);
      await (isExact ? this.dropExactly(index) : this.dropSegments(index));
      if (this.blocked !== null && index >= this.blocked.index && (isExact || !this.blocked.isExact))
        this.blocked = null;
    }).catch((error: unknown) => {
      if (isRepairing(error)) this.blocked = { index, isExact, why: error.message };
      throw error;
    });
  }

  /** Runs work on segments that no drop may move or remove meanwhile. */
  between<T>(work: () => Promise<T>): Promise<T> {
    const done = this.last.then(work);
    this.last = done.catch(() => undefined);
    return done;
  }

  /** Resolves when no drop is under way. Never rejects. */
  async settled(): Promise<void> {
    await this.last;
  }

  private async dropExactly(index: number): Promise<void> {
    const { log, outline, files, indexes, setAside, keep } = this.parts;
    // Only an operator's purge erases the names of consumers.
    this.hasPurgedNames = indexes.consumers.purgeBelow(outline.purgeAt(files.hardState.commit)) || this.hasPurgedNames;
    if (this.hasPurgedNames) {
      await keep('the names of consumers could not be erased', () => this.keepConsumers(log.base.index));
      await this.replaceCheckpoint();
      this.hasPurgedNames = false;
    }
    await this.dropSegments(index);
    const purgeSetAside = () => setAside.purge(outline.seqAt(index), this.parts.holes.areIn);
    let unreadable = await purgeSetAside();
    if (log.base.index < index) {
      await this.split(index);
      await this.dropSegments(index);
      // The old one describes other files, and one of version 2 has ids in clear text.
      await this.replaceCheckpoint();
      // The split may have ended a hole, or kept an original.
      unreadable = await purgeSetAside();
    }
    if (unreadable !== undefined) throw repairingFault(`${unreadable} has an unreadable file`);
  }

  /** As `keepDroppedConsumers`; to be called in `keep`. */
  keepConsumers(baseIndex: number, location = this.parts.location): Promise<void> {
    const { indexes, outline } = this.parts;
    return keepDroppedConsumers(location, indexes.consumers, outline.seqAt(baseIndex)).catch((cause) =>
      Promise.reject(storageFault('the consumers could not be saved', cause)),
    );
  }

  async replaceCheckpoint(): Promise<void> {
    const { log, checkpoints, makeCheckpoint } = this.parts;
    await checkpoints.dropAbove(-1);
    checkpoints.note(log.bytes);
    checkpoints.saveIfDue(makeCheckpoint);
  }

  /**
   * Makes a segment begin after this record; to be called in `between`. It reads nothing before that record's
   * span. Holes move with their records. Pieces get smaller until they fit on the disk.
   */
  async split(index: number): Promise<void> {
    const { log, holes, checkpoints, inTurn, splitBytes = PIECE_BYTES } = this.parts;
    if (log.baseUpTo(index).index >= index) return;
    const segment = log.segmentOf(index);
    // First, so that a retry does not read the segment again.
    await this.checkMovable(segment, index);
    await checkpoints.watch(() => holes.verify(segment, index, async () => true));
    let bytes = splitBytes;
    while (log.baseUpTo(index).index < index) {
      const bytesMax = bytes;
      try {
        await checkpoints.watch(() => inTurn(() => this.movePiece(segment, index, bytesMax)));
      } catch (error) {
        if (!isOutOfSpace(error) || bytes <= SPACING_BYTES_MAX) throw error;
        bytes /= 2;
      }
    }
  }

  private async movePiece(segment: Segment, index: number, bytesMax: number): Promise<void> {
    const { log, holes } = this.parts;
    await this.checkMovable(segment, index);
    const near = segment.positionNearEnd(bytesMax);
    const point = this.holeAround(segment, near.index)?.before ?? near;
    const at = point.index > index ? point : await holes.positionBehind(index);
    const moving = holes.behind(segment, at.index);
    await log.split({ segment, at, holes: moving }, () => holes.move(moving, at.offset - SEGMENT_HEADER_BYTES));
  }

  /** Throws `repairing` if a hole hides where this record ends, or if unreadable bytes would have to move. */
  private async checkMovable(segment: Segment, index: number): Promise<void> {
    const { holes } = this.parts;
    let obstacle = this.holeAround(segment, index);
    for (const hole of holes.behind(segment, index))
      if (obstacle === undefined && hasFiller(await holes.bytesOf(hole))) obstacle = hole;
    if (obstacle !== undefined) throw repairingFault(`corruption has damaged ${holes.describe(obstacle)}`);
  }

  /**
   * The first hole of those that leave the end of this record in doubt. Between two holes whose size
   * no header confirms, the frames may be misplaced.
   */
  private holeAround(segment: Segment, index: number): DamagedRange | undefined {
    const unsized = this.parts.holes.behind(segment).filter(({ before, header }) => header?.index !== before.index + 1);
    return unsized.some(({ after }) => after.index > index)
      ? unsized.find(({ before }) => before.index < index)
      : undefined;
  }

  private async dropSegments(index: number): Promise<void> {
    const { location, files, outline, indexes, log, keep, flushableIndex, invalidateReads } = this.parts;
    const base = log.baseUpTo(index);
    if (base.index <= log.base.index) return;
    // Merges of many ids take their time, and saves of the hard state should not wait for them.
    await indexes.flushTo(base.index, flushableIndex);
    await indexes.ids.forgetTo(forgottenIndexOf(outline, files.hardState.commit));
    const encoded = await encodeBase(baseAt(base, outline, indexes.ids.salt));
    await keep('the beginning of the log could not be removed', async () => {
      await files.raiseFormat(TRIMMED_FORMAT);
      await this.keepConsumers(base.index);
      await writeBase(location, encoded);
      indexes.beginAfter(base.index);
      invalidateReads();
      await log.beginAfter(base);
      await keepSpare(location);
      // A full disk may have refused the file above.
      await this.keepConsumers(base.index);
    });
  }
}
