/**
 * Finds the intact prefix of a store that cannot be opened: the records up to the first that does not
 * match its checksum or does not follow the log. It changes nothing. A segment's header is not needed,
 * because its name and the records before it say the same. If asked to, it skips holes (holes.ts).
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
import { type ScanEnd, type ScanPlace, scanFile } from '../segments/frame-scan';
import { findSkippable, frameBefore } from '../segments/frame-search';
import type { RecoveryProgress } from '../segments/recovery';
import { decodeSegmentHeader, firstIndexOf, SEGMENT_HEADER_BYTES, segmentName } from '../segments/segment';
import type { SyncedUpTo } from '../segments/sync-marker';
import { judgeTail } from '../segments/tail-verdict';
import { bridge, type SavedControls } from './safeguards';

export interface Prefix {
  readonly outline: LogOutline;
  /** End of its last whole unit; at most the base while it has none. */
  readonly wholeIndex: number;
  /** Its segments, each with the running CRC before it. */
  readonly segments: readonly { readonly firstIndex: number; readonly running: number }[];
  readonly end: SyncedUpTo;
  /** Damaged bytes follow it in its last segment. */
  readonly hasTail: boolean;
  readonly hasHoles: boolean;
  /** It has the record that the synced marker names, and nothing but a torn write follows it. */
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
  /** Damaged records up to this index are skipped, if the controls explain them. */
  readonly holes: { readonly upTo: number; readonly controls: SavedControls };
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
  private wholeIndex = 0;
  private hasTail = false;
  private hasHoles = false;
  private endsAtForeign = false;
  private hasSynced: boolean;
  private bytes = 0;
  private bytesTotal = 0;

  constructor(private readonly options: SurveyOptions) {
    this.outline.restore(options.base.outline);
    this.end = { ...pointOf(options.base), segment: 0, offset: 0 };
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
    const { outline, wholeIndex, segments, end, hasTail, hasHoles, endsAtForeign, storeIds } = this;
    const isWhole = isClean && this.hasSynced;
    return { outline, wholeIndex, segments, end, hasTail, hasHoles, isWhole, endsAtForeign, storeIds };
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
    while (end.stop === 'bad' && (await this.skipHole(file, end, { segment: index + 1, next })))
      end = await scanFrom(this.end);
    this.bytes += size;
    const isClean = end.stop === 'end' || (next === undefined && (await this.isTorn(file, end, size)));
    if (!isClean && this.end.index === index) return false;
    this.segments.push({ firstIndex: index + 1, running });
    this.hasTail = !isClean;
    return isClean;
  }

  /** Moves the end behind the damage, if that is a hole. */
  private async skipHole(
    file: OpenFile,
    before: ScanPlace,
    { segment, next }: { readonly segment: number; readonly next: string | undefined },
  ): Promise<boolean> {
    const { outline, options } = this;
    const { upTo, controls } = options.holes;
    if (before.index >= upTo) return false;
    const found = await findSkippable(file, before, next === undefined ? null : await this.withFile(next, frameBefore));
    if (found === null || found.last.index > upTo) return false;
    if (!bridge(outline, found.last, controls)) {
      outline.truncateAfter(before.index);
      return false;
    }
    const { index, offset, running } = found.stretch.after;
    this.hasHoles = true;
    this.hasSynced ||= options.synced.index > before.index && options.synced.index <= index;
    // A commit index lies between units.
    if (index === upTo) this.wholeIndex = index;
    this.end = { index, segment, offset, running };
    return true;
  }

  private async isTorn(file: OpenFile, { stop, offset, index }: ScanEnd, size: number): Promise<boolean> {
    if (stop === 'enough') return false;
    const bytes = Buffer.alloc(size - offset);
    await file.read(bytes, offset);
    return judgeTail({ bytes, offset, index: index + 1, syncedIndex: this.options.synced.index }) !== 'damaged';
  }

  /** Returns false when the prefix ends before this frame. */
  private take(frame: Frame, segment: number): boolean {
    const { outline, options } = this;
    const { index, running, offset, size } = frame;
    const record = this.decodeOrNull(frame);
    if (record === null || !outline.isFollowedBy(record)) return false;
    outline.append(record);
    this.endsAtForeign = isForeign(identityOfRecords(outline), options.log);
    if (this.endsAtForeign) {
      outline.truncateAfter(index - 1);
      return false;
    }
    this.wholeIndex = wholeIndexAt(record);
    this.end = { index, segment, offset: offset + size, running };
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
