/**
 * Finds the part of the log that a store keeps when it cannot be opened: the records and holes up to the first
 * damage that is no hole, without an atomic append that this cuts in two. It changes nothing. A segment's header
 * is not needed, because its name and the records before it say the same.
 */
import { join } from 'node:path';
import { type Identity, isForeign } from '#protocol/identity';
import { LogOutline } from '#protocol/log/outline';
import { wholeIndexAt } from '#protocol/log/units';
import { decodeRecord, type LogRecord, RecordError, UnknownControlError } from '#protocol/record';
import { laterVersionFault } from '#storage/storage-fault';
import { identityOfRecords } from '#storage/store-identity';
import { type LogBase, pointOf } from '../base';
import { type OpenFile, withFile } from '../file-system';
import type { StorePlace } from '../files';
import type { Frame } from '../segments/frame';
import { isAtDamage, type ScanEnd, type ScanPlace, scanFile } from '../segments/frame-scan';
import type { RecoveryProgress } from '../segments/recovery';
import { decodeSegmentHeader, firstIndexOf, SEGMENT_HEADER_BYTES, segmentName } from '../segments/segment';
import type { SyncedUpTo } from '../segments/sync-marker';
import { judgeTail } from '../segments/tail-verdict';
import { HoleFinder } from './hole-finder';
import type { KnownControls } from './safeguards';

export interface Prefix {
  readonly outline: LogOutline;
  /** Its segments, each with the running CRC before it. */
  readonly segments: readonly { readonly firstIndex: number; readonly running: number }[];
  readonly end: SyncedUpTo;
  /** Bytes follow it in its last segment. */
  readonly hasTail: boolean;
  /** No later record is in a hole. */
  readonly damagedIndex: number;
  /** It reaches the synced marker and the commit index, and nothing but a torn write follows it. */
  readonly isWhole: boolean;
  /** The records after it are of another log. */
  readonly endsAtForeign: boolean;
  /** Of the segments whose header is intact. */
  readonly storeIds: ReadonlySet<string>;
}

interface SurveyOptions extends StorePlace {
  readonly base: LogBase;
  /** The log that the store belongs to; null: it is not known. */
  readonly log: Identity | null;
  readonly synced: SyncedUpTo;
  readonly commit: number;
  readonly controls: KnownControls;
  /** No later record is kept. */
  readonly keptIndex: number;
  readonly onProgress: (progress: RecoveryProgress) => void;
}

/** Rejects with the system error, or with a `StorageError` `unknown-format`. */
export function findPrefix(options: SurveyOptions): Promise<Prefix> {
  return new Survey(options).run();
}

class Survey {
  private readonly outline = new LogOutline();
  private readonly segments: Prefix['segments'][number][] = [];
  private readonly storeIds = new Set<string>();
  private end: SyncedUpTo;
  /** Where the last whole unit ends. */
  private wholeEnd: SyncedUpTo;
  private readonly finder: HoleFinder;
  private endsAtForeign = false;
  private hasSynced: boolean;
  private bytes = 0;
  private bytesTotal = 0;

  constructor(private readonly options: SurveyOptions) {
    this.outline.restore(options.base.outline);
    this.end = { ...pointOf(options.base), segment: 0, offset: 0 };
    this.wholeEnd = this.end;
    this.finder = new HoleFinder({ ...options, outlines: [this.outline] });
    this.hasSynced = options.synced.index <= this.end.index;
  }

  async run(): Promise<Prefix> {
    const { fileSystem, directory } = this.options;
    const names = (await fileSystem.list(directory))
      .filter((name) => (firstIndexOf(name) ?? 0) > this.end.index)
      .sort();
    for (const name of names) this.bytesTotal += await this.withFile(name, (file) => file.size());
    let isClean = true;
    for (const [at, name] of names.entries()) {
      isClean &&= name === segmentName(this.end.index + 1);
      isClean &&= await this.withFile(name, (file) => this.scan(file, names[at + 1]));
    }
    const { outline, endsAtForeign, storeIds } = this;
    const isWhole = isClean && this.hasSynced && this.end.index >= this.options.commit;
    // An elected master would delete the intact beginning of a unit.
    const end = isWhole ? this.end : this.wholeEnd;
    outline.truncateAfter(end.index);
    const segments = this.segments.filter(({ firstIndex }) => isWhole || firstIndex <= end.index);
    const size = end.segment === 0 ? 0 : await this.withFile(segmentName(end.segment), (file) => file.size());
    const damagedIndex = Math.min(this.finder.holes.at(-1)?.after.index ?? 0, end.index);
    const hasTail = !isWhole && size > end.offset;
    return { outline, segments, end, hasTail, damagedIndex, isWhole, endsAtForeign, storeIds };
  }

  /** Resolves with false when the segment is damaged. */
  private async scan(file: OpenFile, next: string | undefined): Promise<boolean> {
    const { index, running } = this.end;
    const header = Buffer.alloc(SEGMENT_HEADER_BYTES);
    await file.read(header, 0);
    const storeId = decodeSegmentHeader(header)?.storeId;
    if (storeId !== undefined) this.storeIds.add(storeId);
    const size = Math.max(await file.size(), SEGMENT_HEADER_BYTES);
    const from = { offset: SEGMENT_HEADER_BYTES, index, running };
    const report = async (offset: number): Promise<void> =>
      this.options.onProgress({ records: this.end.index, bytes: this.bytes + offset, bytesTotal: this.bytesTotal });
    const scanFrom = (place: ScanPlace) => scanFile(file, place, size, (frame) => this.take(frame, index + 1), report);
    let end = await scanFrom(from);
    while (isAtDamage(end) && (await this.skipHole(file, end, index + 1, next))) end = await scanFrom(this.end);
    this.bytes += size;
    const isClean = end.stop === 'end' || (next === undefined && (await this.isTorn(file, end, size)));
    this.segments.push({ firstIndex: index + 1, running });
    return isClean;
  }

  /** Moves the end behind the damage, if that is a hole. */
  private async skipHole(file: OpenFile, before: ScanPlace, segment: number, next?: string): Promise<boolean> {
    const { synced, commit, keptIndex } = this.options;
    const hole = await this.finder.skip(file, before, segment, next);
    if (hole === null || hole.after.index > keptIndex) return false;
    const { index, offset, running } = hole.after;
    this.hasSynced ||= synced.index > before.index && synced.index <= index;
    this.end = { index, segment, offset, running };
    // A commit index lies between units.
    if (index === commit) this.wholeEnd = this.end;
    return true;
  }

  private async isTorn(file: OpenFile, { stop, offset, index }: ScanEnd, size: number): Promise<boolean> {
    if (stop === 'enough' || index >= this.options.keptIndex) return false;
    const bytes = Buffer.alloc(size - offset);
    await file.read(bytes, offset);
    return judgeTail({ bytes, offset, index: index + 1, syncedIndex: this.options.synced.index }) !== 'damaged';
  }

  /** Returns false when the prefix ends before this frame. */
  private take(frame: Frame, segment: number): boolean {
    const { outline, options } = this;
    const { index, running, offset, size } = frame;
    const record = this.decodeOrNull(frame);
    if (record === null || index > options.keptIndex || !outline.isFollowedBy(record)) return false;
    outline.append(record);
    this.endsAtForeign = isForeign(identityOfRecords(outline), options.log);
    if (this.endsAtForeign) {
      outline.truncateAfter(index - 1);
      return false;
    }
    if (wholeIndexAt(record) === index - 1) this.wholeEnd = this.end;
    this.end = { index, segment, offset: offset + size, running };
    if (wholeIndexAt(record) === index) this.wholeEnd = this.end;
    if (index === options.synced.index) this.hasSynced = running === options.synced.running;
    return true;
  }

  private decodeOrNull({ index, bytes }: Frame): LogRecord | null {
    try {
      return decodeRecord(index, bytes);
    } catch (error) {
      if (error instanceof UnknownControlError)
        throw laterVersionFault(`${this.options.directory}: ${error.message}`, error);
      if (error instanceof RecordError) return null;
      throw error;
    }
  }

  private withFile<T>(name: string, use: (file: OpenFile) => Promise<T>): Promise<T> {
    return withFile(this.options.fileSystem.open(join(this.options.directory, name), 'read'), use);
  }
}
