/**
 * Fills the holes of an open store (holes.ts) with intact copies of their records.
 *
 * A hole lies between two positions, `before` and `after`. Each has the index of the record that ends there,
 * the offset in the segment, and the running checksum. So the hole's records are `before.index + 1` to
 * `after.index`. A *copy* is a list of consecutive records, with the index and the running checksum of the
 * record before them.
 *
 * A copy replaces the damaged bytes only after two checks. Its epochs and seqs must match the outline, and
 * its records must lead from the running checksum before the hole to the checksum after the hole.
 *
 * A node that has applied an erasure supplies blanks, which no checksum of the originals matches. While this
 * store's own erasure is pending, such a copy is kept as the hole's *substitute*, on the first check alone.
 * A slower node supplies originals where this store has blanks. Its copy is blanked, and then checked again.
 *
 * A copy may come from another node (`take`, driven by `#protocol/log/repair`) or from this node (`repair`).
 * This node has several sources:
 *
 * - The segment itself, because a read error may be transient, or only a frame header may be damaged.
 * - The segment's *original*: its earlier file, which was set aside as unreadable (segments/rewrite.ts).
 * - The tail cache, which holds the newest records.
 * - The outline, from which control records can be encoded again.
 *
 * No drop, split or other filling may run meanwhile, so the caller uses `Dropping.exclusively`.
 */

import { nullIfMissing } from '#process/system-error';
import { ErasureSelection, isBlank } from '#protocol/erasure';
import { rebuiltControls } from '#protocol/log/rebuilt-controls';
import { wholeIndexAt } from '#protocol/log/units';
import { decodeRecord, entryOf, type LogRecord, RecordError } from '#protocol/record';
import type { Abandonment } from '#storage/log-store';
import { kindOf } from '#storage/record-kind';
import { isTransient } from '#storage/storage-fault';
import { encodeGroup, FRAME_HEADER_BYTES, Frame, type KindedRecords, readFrameHeader } from '../format/frame';
import { type ScanPosition, scanBuffer } from '../format/frame-scan';
import type { Segment } from '../format/segment';
import { hasFiller } from '../io/bad-sectors';
import { type OpenFile, readRange, withFile } from '../io/file-system';
import { damagedRangesIn, intactParts } from '../segments/damaged-ranges';
import type { TailCache } from '../segments/reading/tail-cache';
import type { StoreParts } from '../store-parts';
import type { Holes, OpenHole } from './holes';

/** The most bytes of holes that have a substitute in memory. Further holes wait until those are written. */
const SUBSTITUTE_BYTES_MAX = 256 * 2 ** 20;

interface FillingParts extends StoreParts {
  readonly holes: Holes;
  readonly cache: TailCache;
  /** Reads one record. Resolves with undefined if the record is damaged or dropped. */
  readonly recordAt: (index: number) => Promise<LogRecord | undefined>;
  /** Overwrites bytes of a segment durably, between two groups of the writer (segments/patch.ts). */
  readonly patch: (segment: Segment, offset: number, bytes: Buffer) => Promise<void>;
  /** Begins a new segment if the log ends with this record. */
  readonly rollAfter: (index: number) => Promise<void>;
  /** Makes the next open set aside the records after `keptIndex`, and then rejects with `damaged`. */
  readonly abandon: (abandonment: Abandonment) => Promise<void>;
  /** Returns whether the segments may still have entries that a committed erasure selects. */
  readonly isErasing: () => boolean;
  /** Returns whether a set-aside folder may still have such entries. */
  readonly isErasurePending: () => boolean;
}

export class Filling {
  constructor(private readonly parts: FillingParts) {}

  /**
   * Fills every hole for which this node has a copy. The other holes may outlast a restart, so this also
   * makes sure that the next open can tell where each of them ends.
   */
  async repair(): Promise<void> {
    const { holes, openSegments, patch, rollAfter } = this.parts;
    // A transient fault, such as a full disk, is thrown only after the loop, so that it delays no other hole.
    let transientFault: Error | undefined;
    for (const hole of holes.open)
      await this.repairHole(hole).catch((error: unknown) => {
        if (!isTransient(error)) throw error;
        transientFault = error;
      });
    for (const hole of holes.open) await this.updateKeptIndex(hole);
    if (transientFault !== undefined) throw transientFault;
    for (const { after, segment } of holes.open.filter(({ header }) => header === null)) {
      // A hole's `header` is the first intact frame header after its damage, and marks where the hole ends.
      // Without that header, the next open takes the hole's end from the size of the file, and its checksum
      // from the next segment's header. So the file must reach that far, and a next segment must exist.
      const size = await openSegments.withSegment(segment, (file) => file.size());
      if (size < after.offset) await patch(segment, after.offset - 1, Buffer.alloc(1));
      await rollAfter(after.index);
    }
  }

  /**
   * Adds records from another node to the copy of the hole that needs them, and fills the hole once the copy
   * is complete. Records that do not continue the copy, or that contradict the outline, are ignored.
   *
   * @param prevChecksum the running CRC before the records, which lets a new copy begin inside the hole
   */
  async take(arrived: readonly LogRecord[], prevChecksum?: number): Promise<void> {
    const { holes } = this.parts;
    const index = (arrived[0]?.index ?? 0) - 1;
    const hole = holes.at(index + 1);
    if (hole === undefined) return;
    const { before, after } = hole;
    const beginsInsideHole = prevChecksum !== undefined && index > before.index;
    const copySoFar = beginsInsideHole ? { index, running: prevChecksum, records: [] } : hole.copy;
    const wanted = arrived.filter((record) => record.index <= after.index);
    if (copySoFar.index + copySoFar.records.length !== index || !wanted.every(this.fits)) return;
    const copy = { ...copySoFar, records: [...copySoFar.records, ...wanted] };
    // A complete copy is not kept. If it fails verification or cannot be written, the next node's copy can
    // then start from the beginning of the hole.
    hole.copy = index + wanted.length === after.index ? { ...before, records: [] } : copy;
    const isFilled = await this.fill(hole, copy, holes.inSegment(hole.segment, after.index)[0]);
    const isComplete = copy.index === before.index && index + wanted.length === after.index;
    if (!isFilled && isComplete && !(await this.fillBlanked(hole, copy))) this.offerSubstitute(hole, copy.records);
  }

  /** Applies one committed erasure after another to a complete copy, until it fits. Resolves like `fill`. */
  private async fillBlanked(hole: OpenHole, copy: OpenHole['copy']): Promise<boolean> {
    const { outline, files, recordAt } = this.parts;
    let { records } = copy;
    for (const index of outline.erasuresBetween(hole.before.index, files.hardState.commit)) {
      const control = (await recordAt(index))?.control;
      if (control?.control !== 'erase') continue;
      const selection = new ErasureSelection([control]);
      if (!records.some((record) => selection.changes(record))) continue;
      records = records.map((record) => selection.blankOf(record) ?? record);
      if (await this.fill(hole, { ...copy, records })) return true;
    }
    return false;
  }

  /** Keeps a complete copy that has failed the checksum, if an erasure explains that. */
  private offerSubstitute(hole: OpenHole, records: readonly LogRecord[]): void {
    const { holes, indexes, outline, files, isErasing } = this.parts;
    const isBeforeErasure = isErasing() && hole.after.index < outline.erasureAt(files.hardState.commit);
    const hasBlank = records.some(({ control, bytes }) => control === null && isBlank(entryOf(bytes)));
    const kept = holes.open.filter(({ substitute }) => substitute !== undefined);
    const bytes = kept.reduce((sum, { before, after }) => sum + after.offset - before.offset, 0);
    if (!isBeforeErasure || !hasBlank || bytes > SUBSTITUTE_BYTES_MAX) return;
    hole.substitute = records;
    holes.substituteCount += 1;
    indexes.fill(this.kinded(records));
  }

  /** Fills or narrows one hole from this node's own sources. */
  private async repairHole(hole: OpenHole): Promise<void> {
    const { holes, location, setAside } = this.parts;
    const { before, after, segment } = hole;
    // The hole may have been filled or replaced since the caller listed it.
    if (holes.at(after.index) !== hole) return;
    const inFile = await holes.bytesOf(hole);
    if ((await this.fillFrom(hole, inFile)) || (await this.narrow(hole, inFile))) return;
    const read = (file: OpenFile): Promise<Buffer> => readRange(file, before.offset, inFile.length);
    for (const path of setAside.originalsOf(segment.name)) {
      const bytes = await withFile(location.fileSystem.open(path, 'read'), read).catch(nullIfMissing);
      if (bytes !== null && (await this.fillFrom(hole, bytes))) return;
      // `narrow` does not check the CRC after the hole, so it would write the frames from before an erasure.
      if (bytes !== null && !this.parts.isErasurePending() && (await this.narrow(hole, bytes, true))) return;
    }
    if (hole.joined === undefined) return;
    // The second of two joined holes has found no copy (see `fill`). They are separated again, so that the
    // copy of the first hole is written.
    const [first, second] = holes.replace([hole], hole.joined) as [OpenHole, OpenHole];
    await this.fill(first, hole.joined[0].copy);
    await this.repairHole(second);
  }

  /**
   * Tries to fill the hole with the intact records at the start of `bytes`, continued from the tail cache and
   * the outline. Resolves like `fill`.
   */
  private async fillFrom(hole: OpenHole, bytes: Buffer): Promise<boolean> {
    const { cache, outline } = this.parts;
    const { before, after } = hole;
    const leading = recordsIn(bytes, before);
    // A control record can have several encodings, and only the checksum tells which is right.
    for (const controls of rebuiltControls(outline, before.index, after.index)) {
      const records = [...leading];
      for (let index = before.index + 1 + records.length; index <= after.index; index += 1) {
        const record = index >= cache.firstIndex ? cache.at(index) : controls.get(index);
        if (record === undefined) break;
        records.push(record);
      }
      if (await this.fill(hole, { ...before, records })) return true;
    }
    return false;
  }

  /**
   * Takes the records that are intact in `bytes` out of the hole, and tries to repair the smaller holes that
   * remain. Resolves with false if the hole cannot be narrowed.
   *
   * @param isOriginal `bytes` come from the segment's original, so the intact frames must be written to the
   * segment
   */
  private async narrow(hole: OpenHole, bytes: Buffer, isOriginal = false): Promise<boolean> {
    const { holes, indexes, patch } = this.parts;
    const { before, after, segment } = hole;
    const stillDamaged = await damagedRangesIn(bytes, before, after);
    const parts = intactParts(before, stillDamaged, after).flatMap(([from, to]) => {
      const frames = bytes.subarray(from.offset - before.offset, to.offset - before.offset);
      return to.index > from.index ? { from, to, frames, records: recordsIn(frames, from) } : [];
    });
    const areIntact = parts.every(({ to, records }) => records.at(-1)?.index === to.index && records.every(this.fits));
    const isPartlyDamaged = stillDamaged.length > 0 && parts.length > 0;
    // The intact frames in a widened hole lie at the wrong offset (see `widen`), so they must stay in the
    // hole.
    if (hole.isWidened || !isPartlyDamaged || !areIntact) return false;
    if (isOriginal) for (const { from, frames } of parts) await patch(segment, from.offset, frames);
    for (const { records } of parts) indexes.fill(this.kinded(records));
    for (const each of holes.replace([hole], stillDamaged)) await this.repairHole(each);
    return true;
  }

  /** Returns whether the record has the epoch and the seq that the outline expects at its index. */
  private readonly fits = ({ index, epoch, seq }: LogRecord): boolean =>
    epoch === this.parts.outline.epochAt(index) && seq === this.parts.outline.seqAt(index);

  private kinded(records: readonly LogRecord[]): KindedRecords {
    return { records, kinds: records.map((record) => kindOf(record, this.parts.outline.reignAt(record.index))) };
  }

  /**
   * Verifies a copy, and writes it over the hole. If the copy begins inside the hole, the part before it
   * remains a hole. The copy may lack the last record, which `lastRecordOnDisk` then supplies.
   *
   * Resolves with false, and changes nothing, unless the copy reaches the checksum after the hole. True may
   * also mean that the hole was widened, or joined with the next hole.
   *
   * @param next the following hole in the same segment
   */
  private async fill(hole: OpenHole, copy: OpenHole['copy'], next?: OpenHole): Promise<boolean> {
    const { holes, indexes, patch, report } = this.parts;
    const { before, after, segment } = hole;
    const lacking = after.index - copy.index - copy.records.length;
    if (lacking > 1) return false;
    const old = await holes.bytesOf(hole);
    const records = copy.records.concat(lacking === 0 ? [] : lastRecordOnDisk(hole, copy, old));
    const kinded = this.kinded(records);
    // Only the checksum tells whether an erasure has restarted the CRC at the beginning of the segment.
    const group = (copy.index < segment.firstIndex ? [false, true] : [false])
      .values()
      .map((restarts) => encodeGroup([kinded], copy.running, restarts))
      .find((each) => each?.lastIndex === after.index && each.running === after.running);
    if (!group) return false;
    const start = { index: copy.index, running: copy.running, offset: after.offset - group.bytes.length };
    const coversWholeHole = copy.index === before.index;
    const hasWrongSize = coversWholeHole ? start.offset !== before.offset : start.offset <= before.offset;
    if (hasWrongSize) return this.widen(hole, copy, records);
    // An unreadable sector reads as a fixed *filler* byte. Two adjacent holes may share such a sector, which
    // can be overwritten in place only as a whole. Filling the first hole alone would need a copy of the
    // entire segment. So the holes are joined, and the write waits for the second hole's records. If they do
    // not come, the next `repair` separates the holes.
    if (next?.before.index === after.index && hasFiller(old)) {
      const [both] = holes.replace([hole, next], [{ ...next, before }]) as [OpenHole];
      both.copy = { ...copy, records };
      both.joined = [{ ...hole, copy: both.copy }, next];
      await this.updateKeptIndex(both);
      return true;
    }
    keepHeaders(group.bytes, old.subarray(start.offset - before.offset), start);
    await patch(segment, start.offset, group.bytes);
    indexes.fill(kinded);
    holes.replace([hole], coversWholeHole ? [] : [{ before, after: start, header: null }]);
    report('store.repaired', { what: holes.describe({ before: start, after }) });
    // The repaired records may reveal where the unit before a later hole begins.
    for (const each of holes.open)
      if (each.before.index >= before.index && (each.keptIndex ?? 0) < after.index) await this.updateKeptIndex(each);
    return true;
  }

  /**
   * Handles a verified copy whose size differs from that of its hole. Either the frames between this hole and
   * a neighbouring hole are *misplaced* (intact, but written to the wrong sector), or the segment's end or
   * the next segment is lost.
   *
   * Merges the hole with its neighbour, including the frames between them, and resolves with true. Resolves
   * with false if the merge is postponed. If the segment has no other hole, this makes the next open set
   * aside the end of the log, and rejects with `damaged`.
   */
  private async widen(hole: OpenHole, copy: OpenHole['copy'], records: readonly LogRecord[]): Promise<boolean> {
    const { holes } = this.parts;
    const { segment, before } = hole;
    const inSegment = holes.inSegment(segment);
    const damage = `${segment.name} has no room for ${holes.describe(hole)}: its end or the next segment is lost`;
    // `abandon` always rejects. At the next open, survey.ts decides how many of the hole's records can stay.
    if (inSegment.length === 1) await this.parts.abandon({ keptIndex: hole.after.index - 1, damage });
    // The neighbour is the next hole, or the previous hole if this is the segment's last.
    const at = Math.min(inSegment.indexOf(hole), inSegment.length - 2);
    const lower = inSegment[at] as OpenHole;
    const upper = inSegment[at + 1] as OpenHole;
    // The holes will be merged when the copy for the lower hole arrives. But no copy is fetched for a trimmed
    // hole, so in that case they are merged now.
    if (hole === upper && lower.after.index > holes.trimmedIndex) return false;
    const between = recordsIn(await holes.bytesOf({ segment, before: lower.after, after: upper.before }), lower.after);
    const [widened] = holes.replace([lower, upper], [{ ...upper, before: lower.before }]) as [OpenHole];
    widened.isWidened = true;
    // The frame offsets that the segment remembers for reads may have come from the misplaced frames.
    holes.forgetPoints(segment);
    await this.updateKeptIndex(widened);
    // The misplaced frames still hold intact records, so they become part of the widened hole's copy.
    if (hole === lower) await this.take([...records, ...between], copy.running);
    else if (copy.index === before.index) await this.take([...between, ...records], lower.after.running);
    return true;
  }

  /**
   * Sets the hole's `keptIndex`, at which the log is truncated if the hole is abandoned instead of filled.
   * That is the end of the last whole unit before the hole.
   */
  private async updateKeptIndex(hole: OpenHole): Promise<void> {
    const { holes, recordAt } = this.parts;
    const { before } = hole;
    const index = wholeIndexAt((await recordAt(before.index)) ?? before);
    // If that record lies in an earlier hole, the log must end before the earlier hole too.
    hole.keptIndex = holes.at(index)?.keptIndex ?? index;
  }
}

/** Decodes the records in `bytes` up to the first damaged frame. */
function recordsIn(bytes: Buffer, start: ScanPosition): LogRecord[] {
  const records: LogRecord[] = [];
  scanBuffer(bytes, start, (frame) => {
    records.push(decodeRecord(frame.index, frame.bytes));
    return true;
  });
  return records;
}

/**
 * Returns the hole's last record as it is on the disk, or an empty array if those bytes are not a record.
 *
 * That record may be intact, and belong to the hole only because the checksum before it is lost. This node
 * may even have its only intact copy.
 */
function lastRecordOnDisk({ after, header }: OpenHole, copy: OpenHole['copy'], old: Buffer): LogRecord[] {
  const copied = copy.records.reduce((sum, { bytes }) => sum + FRAME_HEADER_BYTES + bytes.length, 0);
  // If the last frame's header is intact, it gives the frame's size. Otherwise the frame is expected right
  // after the copied frames.
  const at = header?.index === after.index ? old.length - header.size : copied;
  try {
    return [decodeRecord(after.index, old.subarray(at + FRAME_HEADER_BYTES))];
  } catch (error) {
    if (error instanceof RecordError) return [];
    throw error;
  }
}

/**
 * Copies the intact frame headers of `old` into `frames`. A header states the frame's position in the group
 * that first wrote it, which a copy cannot know. Recovery uses that position to tell damage from a torn write
 * (format/tail-verdict.ts).
 */
function keepHeaders(frames: Buffer, old: Buffer, start: ScanPosition): void {
  const own = new Frame();
  scanBuffer(frames, start, ({ at, index, running, length }) => {
    const isIntact =
      readFrameHeader(old, at, own) && own.index === index && own.running === running && own.length === length;
    if (isIntact) old.copy(frames, at, at, at + FRAME_HEADER_BYTES);
    return true;
  });
}
