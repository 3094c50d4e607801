/**
 * Finds the part of the log that a store keeps when it cannot be opened: the records and holes up to the
 * first damage that is no hole, without an atomic append that the damage splits in two. It changes nothing.
 */
import { type Identity, isForeign } from '#protocol/identity';
import { LogOutline } from '#protocol/log/outline';
import { wholeIndexAt } from '#protocol/log/units';
import { decodeRecord } from '#protocol/record';
import { identityOfRecords } from '#storage/store-identity';
import { type LogBase, pointOf } from '../format/base';
import { segmentName } from '../format/segment';
import type { SyncedUpTo } from '../format/sync-marker';
import { LogScan, type ScanParams, type ScanProgress, segmentSizes } from '../segments/log-scan';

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

interface SurveyOptions extends Pick<ScanParams, 'fileSystem' | 'directory' | 'synced' | 'commit' | 'controls'> {
  readonly base: LogBase;
  /** The log that the store belongs to; null: it is not known. */
  readonly log: Identity | null;
  /** No later record is kept. */
  readonly keptIndex: number;
  readonly onProgress: (progress: ScanProgress) => void;
}

/** Rejects with the system error, or with a `StorageError` `unknown-format`. */
export async function findPrefix(options: SurveyOptions): Promise<Prefix> {
  const { synced, commit, keptIndex } = options;
  const [base, outline] = [pointOf(options.base), new LogOutline()];
  outline.restore(options.base.outline);
  const sizes = await segmentSizes(options, base.index);
  let last: SyncedUpTo = { ...base, segment: 0, offset: 0 };
  let [lastWholeUnit, isClean, endsAtForeign] = [last, true, false];
  const scan = await new LogScan({
    ...{ ...options, sizes, base, outline, storeId: null },
    commit: Math.min(commit, keptIndex),
    onFrame({ index, bytes, offset, size, running }, { firstIndex: segment }) {
      if (index > keptIndex) throw new Error('it is abandoned');
      endsAtForeign = isForeign(identityOfRecords(outline), options.log);
      if (endsAtForeign) throw new Error('it is of another log');
      const wholeIndex = wholeIndexAt(decodeRecord(index, bytes));
      if (wholeIndex === index - 1) lastWholeUnit = last;
      last = { index, segment, offset: offset + size, running };
      if (wholeIndex === index) lastWholeUnit = last;
    },
    onHole({ after: { index, offset, running } }, { firstIndex: segment }) {
      last = { index, segment, offset, running };
      // A commit index lies between units.
      if (index === commit) lastWholeUnit = last;
    },
    onFault({ kind }) {
      isClean &&= kind !== 'records' && kind !== 'marker';
      return true;
    },
    onChunk: async (progress) => options.onProgress(progress),
  }).run();
  const isWhole = isClean && last.index >= Math.max(synced.index, commit);
  // An elected master would delete the intact beginning of a unit.
  const end = isWhole ? last : lastWholeUnit;
  outline.truncateAfter(end.index);
  const segments = scan.segments
    .filter(({ firstIndex }) => isWhole || firstIndex <= end.index)
    .map((segment) => ({ firstIndex: segment.firstIndex, running: segment.positionBefore(0).running }));
  const damagedIndex = Math.min(scan.holes.at(-1)?.after.index ?? 0, end.index);
  const hasTail = !isWhole && (sizes.get(segmentName(end.segment)) ?? 0) > end.offset;
  return { outline, segments, end, hasTail, damagedIndex, isWhole, endsAtForeign, storeIds: scan.storeIds };
}
