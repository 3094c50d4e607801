/**
 * Keeps the holes of an open store: stretches of damaged records that are committed, so that another node
 * has the same ones. Reads go around a hole. Its records arrive from `#protocol/log/repair`, and replace
 * the damaged bytes once they lead from the checksum before the hole to the one behind it.
 *
 * Holes are known only in memory: the next open, read or scrub finds them again.
 */
import type { OutlineView } from '#protocol/log/outline';
import type { Hole } from '#protocol/log/repair';
import { decodeRecord, type LogRecord, RecordError } from '#protocol/record';
import type { StorageError } from '#storage/log-store';
import { kindOf } from '#storage/record-kind';
import { repairingFault } from '#storage/storage-fault';
import { readRange } from '../file-system';
import type { StoreIndexes } from '../indexes';
import { encodeGroup, FRAME_HEADER_BYTES, Frame, type KindedRecords, readFrameHeader } from '../segments/frame';
import { DamagedFrame, type ScanPlace, scanBuffer } from '../segments/frame-scan';
import { findStretch, type Stretch } from '../segments/frame-search';
import type { OpenSegments } from '../segments/open-segments';
import type { Segment } from '../segments/segment';
import type { SegmentedLog } from '../segments/segmented-log';
import type { Pace } from '../segments/verifier';
import type { RepairReport } from './patch';

/** A disk with more is failing, and gets the repair that counts towards giving up on it. */
export const HOLES_MAX = 1_024;

interface OpenHole extends Stretch {
  /** Its first records, from other nodes. */
  fetched: LogRecord[];
  mismatches: number;
}

interface HoleParts {
  readonly log: SegmentedLog;
  readonly openSegments: OpenSegments;
  readonly outline: OutlineView;
  readonly indexes: StoreIndexes;
  /** Whether the records up to this one can be fetched, or dropped. */
  readonly isRepairable: (last: number) => boolean;
  /** As `patchSegment`, between two groups. */
  readonly patch: (segment: Segment, offset: number, bytes: Buffer) => Promise<void>;
  readonly invalidateReads: () => void;
  readonly report: RepairReport;
}

export class Holes {
  /** Ascending. */
  private known: OpenHole[] = [];

  /** @param found by the open */
  constructor(
    private readonly parts: HoleParts,
    found: readonly Stretch[],
  ) {
    for (const stretch of found) this.add(stretch);
  }

  get all(): readonly Hole[] {
    return this.retained.map(({ before, after, fetched, mismatches }) => ({
      next: before.index + 1 + fetched.length,
      last: after.index,
      isIndexed: this.parts.indexes.hasPlacesOf(before.index + 1, after.index),
      mismatches,
    }));
  }

  /** As `LogStore.losses`. */
  get losses(): readonly string[] {
    const [first, ...others] = this.retained;
    if (first === undefined) return [];
    const more = others.length > 0 ? `, and ${others.length} more stretches` : '';
    // A trim keeps the ids and versions of its entries, so it needs their places.
    const remedy = this.all.every(({ isIndexed }) => isIndexed)
      ? 'trim beyond the damage'
      : 'stop the other nodes and force the log,';
    return [
      `this node cannot read ${this.describe(first)}${more}, and waits for an intact copy from another voter. If none has one, ${remedy} or restore a backup`,
    ];
  }

  /** The records around this one that no hole interrupts. Throws `repairing` if it is in one. */
  intactAround(index: number): { readonly first: number; readonly last: number } {
    const at = this.known.findLastIndex(({ before }) => before.index < index);
    const [below, above] = [this.known[at], this.known[at + 1]];
    if (below !== undefined && below.after.index >= index) throw this.faultOf(below);
    return { first: (below?.after.index ?? 0) + 1, last: above?.before.index ?? Number.POSITIVE_INFINITY };
  }

  /** Throws `repairing` if one of these records is in a hole. */
  checkIntact(first: number, last: number): void {
    const next = this.intactAround(first).last + 1;
    if (next <= last) this.intactAround(next);
  }

  /** Makes a hole of the damage that a read has met. Null for any other error, and for damage that needs a reopen. */
  async isolate(error: unknown): Promise<Stretch | null> {
    const { log, openSegments, isRepairable } = this.parts;
    if (!(error instanceof DamagedFrame) || this.retained.length >= HOLES_MAX) return null;
    const { place } = error;
    if (place.index < log.base.index || place.index >= log.lastIndex) return null;
    const segment = log.segmentOf(place.index + 1);
    const { cuts, lastIndex: index, end: offset, running } = segment;
    if (openSegments.pathOf(segment) !== error.path) return null;
    const stretch = await openSegments.withSegment(segment, (file) =>
      findStretch(file, place, { index, offset, running }),
    );
    if (stretch === null || !isRepairable(stretch.after.index)) return null;
    // After a split or a drop, the caller's next attempt finds the damage where it is now.
    return segment.cuts === cuts && place.index >= log.base.index ? this.add(stretch) : stretch;
  }

  /** As `verifyFrames`, but damage becomes a hole where it can. */
  async verify(segment: Segment, start: ScanPlace, pace: Pace): Promise<boolean> {
    const { cuts } = segment;
    for (let from = start; segment.cuts === cuts; ) {
      try {
        return await this.parts.log.verify(segment, from, pace);
      } catch (error) {
        const hole = await this.isolate(error);
        if (hole === null) throw error;
        from = hole.after;
      }
    }
    return true;
  }

  /** As `LogStore.patch`. No drop or other patch may be under way. */
  async take(records: readonly LogRecord[]): Promise<void> {
    const { log, openSegments, indexes, patch, invalidateReads, report } = this.parts;
    const hole = this.retained.find(({ before, fetched }) => before.index + 1 + fetched.length === records[0]?.index);
    if (hole === undefined) return;
    const { before, after } = hole;
    hole.fetched = hole.fetched.concat(records.filter(({ index }) => index <= after.index));
    const lacking = after.index - before.index - hole.fetched.length;
    if (lacking > 1) return;
    const segment = log.segmentOf(after.index);
    const { fetched } = hole;
    hole.fetched = [];
    const old = await openSegments.withSegment(segment, (file) =>
      readRange(file, before.offset, after.offset - before.offset),
    );
    // The last frame only ends the hole, and this node may have its only intact copy.
    const kinded = this.withKinds(lacking === 0 ? fetched : fetched.concat(ownLast(hole, old) ?? []));
    const bytes = rebuilt(hole, kinded, old);
    if (bytes === null) {
      if (lacking === 0) hole.mismatches += 1;
      else hole.fetched = fetched;
      return;
    }
    await patch(segment, before.offset, bytes);
    indexes.fill(kinded);
    this.known = this.known.filter((each) => each !== hole);
    invalidateReads();
    report('store.repaired', { what: this.describe(hole) });
  }

  faultOf(hole: Stretch): StorageError {
    return repairingFault(`corruption has damaged ${this.describe(hole)}`);
  }

  private get retained(): readonly OpenHole[] {
    const { index } = this.parts.log.base;
    while ((this.known[0]?.after.index ?? Number.POSITIVE_INFINITY) <= index) this.known.shift();
    return this.known;
  }

  /** A read that began inside the damage has found only its end, which the new hole replaces. */
  private add(stretch: Stretch): Stretch {
    const { log, outline, invalidateReads, report } = this.parts;
    const { before, after } = stretch;
    const segment = log.segmentOf(after.index);
    // Reads end and begin there.
    for (const place of [before, after]) segment.addPoint(place);
    const contains = (a: Stretch, b: Stretch) => a.before.index <= b.before.index && a.after.index >= b.after.index;
    const known = this.known.find((hole) => contains(hole, stretch));
    if (known !== undefined) return known;
    const hole = { ...stretch, fetched: [], mismatches: 0 };
    this.known = [...this.known.filter((each) => !contains(hole, each)), hole].sort(
      (a, b) => a.before.index - b.before.index,
    );
    invalidateReads();
    const where = `record ${before.index + 1} (seq ${outline.seqAt(before.index + 1)}) at byte ${before.offset}`;
    report('store.record-damaged', { what: `${this.describe(hole)}, from ${where} of ${segment.name}` });
    return hole;
  }

  private withKinds(records: readonly LogRecord[]): KindedRecords {
    return { records, kinds: records.map((record) => kindOf(record, this.parts.outline.reignAt(record.index))) };
  }

  private describe({ before, after }: Stretch): string {
    const { outline } = this.parts;
    const [first, last] = [outline.seqAt(before.index) + 1, outline.seqAt(after.index)];
    if (first > last) return `control record ${before.index + 1}`;
    return first === last ? `entry ${first}` : `entries ${first} to ${last}`;
  }
}

/** Null when its bytes are no record. */
function ownLast({ last }: Stretch, old: Buffer): LogRecord | null {
  try {
    return last === null ? null : decodeRecord(last.index, old.subarray(FRAME_HEADER_BYTES - last.size));
  } catch (error) {
    if (error instanceof RecordError) return null;
    throw error;
  }
}

/** The frames of the hole; null unless they fill it exactly and reach its checksum. Intact headers stay. */
function rebuilt({ before, after }: Stretch, records: KindedRecords, old: Buffer): Buffer | null {
  const group = encodeGroup([records], before.running);
  if (group?.lastIndex !== after.index || group.running !== after.running || group.bytes.length !== old.length)
    return null;
  const own = new Frame();
  scanBuffer(group.bytes, before, ({ at, index, running, length }) => {
    const isIntact =
      readFrameHeader(old, at, own) && own.index === index && own.running === running && own.length === length;
    if (isIntact) old.copy(group.bytes, at, at, at + FRAME_HEADER_BYTES);
    return true;
  });
  return group.bytes;
}
