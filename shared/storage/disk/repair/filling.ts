/**
 * Fills holes. A copy replaces the damaged bytes once it fits the outline, and leads from the checksum before
 * the hole to the one behind it. It comes from another node (`#protocol/log/repair`) or from this one: a read
 * error may have been transient, a cache or the outline may have the records, and a damaged header leaves its
 * record intact.
 *
 * No drop, split or other filling may be under way.
 */

import { nullIfMissing } from '#process/system-error';
import { rebuiltControls } from '#protocol/log/rebuilt-controls';
import { wholeIndexAt } from '#protocol/log/units';
import { decodeRecord, type LogRecord, RecordError } from '#protocol/record';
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

interface FillingParts extends StoreParts {
  readonly holes: Holes;
  readonly cache: TailCache;
  /** Undefined when it is damaged or dropped. */
  readonly recordAt: (index: number) => Promise<LogRecord | undefined>;
  /** As `patchSegment`, between two groups. */
  readonly patch: (segment: Segment, offset: number, bytes: Buffer) => Promise<void>;
  /** Begins a new segment, if the log ends with this record. */
  readonly rollAfter: (index: number) => Promise<void>;
  /** As `LogStore.renew`; then rejects with `damaged`. */
  readonly abandon: (abandonment: Abandonment) => Promise<void>;
}

export class Filling {
  constructor(private readonly parts: FillingParts) {}

  /** Fills what this node can by itself, and prepares the other holes to last. */
  async repair(): Promise<void> {
    const { holes, openSegments, patch, rollAfter } = this.parts;
    // A hole that waits for free space delays no other.
    let refusal: Error | undefined;
    for (const hole of holes.open)
      await this.repairHole(hole).catch((error: unknown) => {
        if (!isTransient(error)) throw error;
        refusal = error;
      });
    for (const hole of holes.open) await this.findUnit(hole);
    if (refusal !== undefined) throw refusal;
    for (const { after, segment } of holes.open.filter(({ header }) => header === null)) {
      // The next open finds the hole's end by the size of the file, and its checksum in the next segment's header.
      const size = await openSegments.withSegment(segment, (file) => file.size());
      if (size < after.offset) await patch(segment, after.offset - 1, Buffer.alloc(1));
      await rollAfter(after.index);
    }
  }

  /** As `LogStore.patch`. */
  async take(arrived: readonly LogRecord[], prevChecksum?: number): Promise<void> {
    const { holes } = this.parts;
    const index = (arrived[0]?.index ?? 0) - 1;
    const hole = holes.at(index + 1);
    if (hole === undefined) return;
    const { before, after } = hole;
    const isInside = prevChecksum !== undefined && index > before.index;
    const begun = isInside ? { index, running: prevChecksum, records: [] } : hole.copy;
    const wanted = arrived.filter((record) => record.index <= after.index);
    if (begun.index + begun.records.length !== index || !wanted.every(this.fits)) return;
    const copy = { ...begun, records: [...begun.records, ...wanted] };
    // A complete copy that is not written makes way for that of the next node.
    hole.copy = index + wanted.length === after.index ? { ...before, records: [] } : copy;
    await this.fill(hole, copy, holes.behind(hole.segment, after.index)[0]);
  }

  private async repairHole(hole: OpenHole): Promise<void> {
    const { holes, location, setAside } = this.parts;
    const { before, after, segment } = hole;
    if (holes.at(after.index) !== hole) return;
    const own = await holes.bytesOf(hole);
    if ((await this.fillFrom(hole, own)) || (await this.narrow(hole, own))) return;
    const read = (file: OpenFile): Promise<Buffer> => readRange(file, before.offset, own.length);
    for (const path of setAside.originalsOf(segment.name)) {
      const bytes = await withFile(location.fileSystem.open(path, 'read'), read).catch(nullIfMissing);
      if (bytes !== null && ((await this.fillFrom(hole, bytes)) || (await this.narrow(hole, bytes, true)))) return;
    }
    if (hole.joined === undefined) return;
    const [first, second] = holes.replace([hole], hole.joined) as [OpenHole, OpenHole];
    await this.fill(first, hole.joined[0].copy);
    await this.repairHole(second);
  }

  /** As `fill`, with the leading records of `bytes`, and then those that are in memory. */
  private async fillFrom(hole: OpenHole, bytes: Buffer): Promise<boolean> {
    const { cache, outline } = this.parts;
    const { before, after } = hole;
    const leading = recordsIn(bytes, before);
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

  /** Takes the records that are intact in `bytes` out of the hole. Resolves with false if there are none. */
  private async narrow(hole: OpenHole, bytes: Buffer, isOriginal = false): Promise<boolean> {
    const { holes, indexes, patch } = this.parts;
    const { before, after, segment } = hole;
    const rest = await damagedRangesIn(bytes, before, after);
    const parts = intactParts(before, rest, after).flatMap(([from, to]) => {
      const frames = bytes.subarray(from.offset - before.offset, to.offset - before.offset);
      return to.index > from.index ? { from, to, frames, records: recordsIn(frames, from) } : [];
    });
    const areIntact = parts.every(({ to, records }) => records.at(-1)?.index === to.index && records.every(this.fits));
    if (hole.isWidened || rest.length === 0 || parts.length === 0 || !areIntact) return false;
    if (isOriginal) for (const { from, frames } of parts) await patch(segment, from.offset, frames);
    for (const { records } of parts) indexes.fill(this.kinded(records));
    for (const each of holes.replace([hole], rest)) await this.repairHole(each);
    return true;
  }

  private readonly fits = ({ index, epoch, seq }: LogRecord): boolean =>
    epoch === this.parts.outline.epochAt(index) && seq === this.parts.outline.seqAt(index);

  private kinded(records: readonly LogRecord[]): KindedRecords {
    return { records, kinds: records.map((record) => kindOf(record, this.parts.outline.reignAt(record.index))) };
  }

  /** Resolves with false, and changes nothing, unless the copy reaches the checksum behind the hole. */
  private async fill(hole: OpenHole, copy: OpenHole['copy'], next?: OpenHole): Promise<boolean> {
    const { holes, indexes, patch, report } = this.parts;
    const { before, after, segment } = hole;
    const lacking = after.index - copy.index - copy.records.length;
    if (lacking > 1) return false;
    const old = await holes.bytesOf(hole);
    const records = copy.records.concat(lacking === 0 ? [] : ownLast(hole, copy, old));
    const kinded = this.kinded(records);
    const group = encodeGroup([kinded], copy.running);
    if (group?.lastIndex !== after.index || group.running !== after.running) return false;
    const start = { index: copy.index, running: copy.running, offset: after.offset - group.bytes.length };
    const isWhole = copy.index === before.index;
    if (isWhole ? start.offset !== before.offset : start.offset <= before.offset)
      return this.widen(hole, copy, records);
    // An unreadable sector is replaced in place only whole, so its next hole gets one round to find a copy.
    if (next?.before.index === after.index && hasFiller(old)) {
      const [both] = holes.replace([hole, next], [{ ...next, before }]) as [OpenHole];
      both.copy = { ...copy, records };
      both.joined = [{ ...hole, copy: both.copy }, next];
      await this.findUnit(both);
      return true;
    }
    keepHeaders(group.bytes, old.subarray(start.offset - before.offset), start);
    await patch(segment, start.offset, group.bytes);
    indexes.fill(kinded);
    holes.replace([hole], isWhole ? [] : [{ before, after: start, header: null }]);
    report('store.repaired', { what: holes.describe({ before: start, after }) });
    for (const each of holes.open)
      if (each.before.index >= before.index && (each.keptIndex ?? 0) < after.index) await this.findUnit(each);
    return true;
  }

  /** The right records have another size than the hole, so the frames up to a neighbour are misplaced, or a file is lost. */
  private async widen(hole: OpenHole, copy: OpenHole['copy'], records: readonly LogRecord[]): Promise<boolean> {
    const { holes } = this.parts;
    const { segment, before } = hole;
    const own = holes.behind(segment);
    const damage = `${segment.name} has no room for ${holes.describe(hole)}: its end or the next segment is lost`;
    // The survey finds how much of the hole can stay.
    if (own.length === 1) await this.parts.abandon({ keptIndex: hole.after.index - 1, damage });
    const at = Math.min(own.indexOf(hole), own.length - 2);
    const [lower, upper] = [own[at], own[at + 1]] as [OpenHole, OpenHole];
    // The copy for the lower one will settle it, but none is fetched for a trimmed hole.
    if (hole === upper && lower.after.index > holes.trimmedIndex) return false;
    const between = recordsIn(await holes.bytesOf({ segment, before: lower.after, after: upper.before }), lower.after);
    const [widened] = holes.replace([lower, upper], [{ ...upper, before: lower.before }]) as [OpenHole];
    widened.isWidened = true;
    holes.forgetPoints(segment);
    await this.findUnit(widened);
    if (hole === lower) await this.take([...records, ...between], copy.running);
    else if (copy.index === before.index) await this.take([...between, ...records], lower.after.running);
    return true;
  }

  private async findUnit(hole: OpenHole): Promise<void> {
    const { holes, recordAt } = this.parts;
    const { before } = hole;
    const index = wholeIndexAt((await recordAt(before.index)) ?? before);
    hole.keptIndex = holes.at(index)?.keptIndex ?? index;
  }
}

/** Those before the first damage. */
function recordsIn(bytes: Buffer, start: ScanPosition): LogRecord[] {
  const records: LogRecord[] = [];
  scanBuffer(bytes, start, (frame) => records.push(decodeRecord(frame.index, frame.bytes)) > 0);
  return records;
}

/** The hole's last record may lack only a checksum, and be the only intact copy. Empty when it is no record. */
function ownLast({ after, header }: OpenHole, copy: OpenHole['copy'], old: Buffer): LogRecord[] {
  const copied = copy.records.reduce((sum, { bytes }) => sum + FRAME_HEADER_BYTES + bytes.length, 0);
  const at = header?.index === after.index ? old.length - header.size : copied;
  try {
    return [decodeRecord(after.index, old.subarray(at + FRAME_HEADER_BYTES))];
  } catch (error) {
    if (error instanceof RecordError) return [];
    throw error;
  }
}

/** An intact header stays, because only it knows the frame's position in its group. */
function keepHeaders(frames: Buffer, old: Buffer, start: ScanPosition): void {
  const own = new Frame();
  scanBuffer(frames, start, ({ at, index, running, length }) => {
    const isIntact =
      readFrameHeader(old, at, own) && own.index === index && own.running === running && own.length === length;
    if (isIntact) old.copy(frames, at, at, at + FRAME_HEADER_BYTES);
    return true;
  });
}
