/**
 * Finds the *prefix* of the log that a repair keeps when the store does not open (plan.ts). The survey
 * changes no file. It scans the log without the checkpoint, so even a damaged promise.json costs a scan of
 * the whole log, before the node's `/livez` answers.
 *
 * The prefix has the records and holes up to the first damage that does not qualify as a hole. Only damage to
 * committed records qualifies, within limits on the size and number of holes (segments/damage-policy.ts). If
 * other damage splits a unit (an atomic append), the prefix ends before the unit.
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
  /** The segments of the prefix, each with the running CRC before its first record. */
  readonly segments: readonly { readonly firstIndex: number; readonly running: number }[];
  readonly end: SyncedUpTo;
  /** The last segment has bytes after the prefix, which must be set aside. */
  readonly hasTail: boolean;
  /** The index up to which the prefix may have holes, or 0 if the scan found none. */
  readonly damagedIndex: number;
  /**
   * The prefix reaches the commit index and the *synced marker*, which records how far the log is known to be
   * durable. At most a torn write follows the prefix.
   */
  readonly isWhole: boolean;
  /** The records after the prefix belong to another log. */
  readonly endsAtForeign: boolean;
  /** The store ids in the intact segment headers. */
  readonly storeIds: ReadonlySet<string>;
}

interface SurveyOptions extends Pick<ScanParams, 'fileSystem' | 'directory' | 'synced' | 'commit' | 'controls'> {
  readonly base: LogBase;
  /** The log that the store belongs to, or null if that is unknown. */
  readonly log: Identity | null;
  /**
   * The last record that the prefix may include, or infinity if only damage limits the prefix. It is finite,
   * for example, when an operator's force has abandoned a hole.
   */
  readonly keptIndex: number;
  readonly onProgress: (progress: ScanProgress) => void;
}

/**
 * Scans the segments after the base. Rejects with the system error, or with a `StorageError`
 * `unknown-format`.
 */
export async function findPrefix(options: SurveyOptions): Promise<Prefix> {
  const { synced, commit, keptIndex } = options;
  const base = pointOf(options.base);
  const outline = new LogOutline();
  outline.restore(options.base.outline);
  const sizes = await segmentSizes(options, base.index);
  let last: SyncedUpTo = { ...base, segment: 0, offset: 0 };
  let lastWholeUnit = last;
  let hasRecordFault = false;
  let endsAtForeign = false;
  const scan = await new LogScan({
    ...{ ...options, sizes, base, outline, storeId: null },
    // The scan accepts holes only up to `commit`. With this cap, no hole extends the prefix beyond
    // `keptIndex`.
    commit: Math.min(commit, keptIndex),
    onFrame({ index, bytes, offset, size, running }, { firstIndex: segment }) {
      // The scan turns an error from this callback into a fault, and ends before the record.
      if (index > keptIndex) throw new Error('it is abandoned');
      // The outline already includes this record, which may have changed the log's identity.
      endsAtForeign = isForeign(identityOfRecords(outline), options.log);
      if (endsAtForeign) throw new Error('it is of another log');
      // `wholeIndex` is the record's own index if the record completes a unit, and otherwise the index before
      // its unit.
      const wholeIndex = wholeIndexAt(decodeRecord(index, bytes));
      const beginsLongerUnit = wholeIndex === index - 1;
      const endsUnit = wholeIndex === index;
      // The start of a unit shows that the previous unit has ended, even if a hole hides that end.
      if (beginsLongerUnit) lastWholeUnit = last;
      last = { index, segment, offset: offset + size, running };
      if (endsUnit) lastWholeUnit = last;
    },
    onHole({ after: { index, offset, running } }, { firstIndex: segment }) {
      last = { index, segment, offset, running };
      // A hole hides where units end, but the commit index is always at the end of a unit.
      if (index === commit) lastWholeUnit = last;
    },
    onFault({ kind }) {
      // A fault in a segment's header does not by itself end the prefix, which can thus still be whole.
      const isHeaderFault = kind === 'damaged-header' || kind === 'wrong-header';
      if (!isHeaderFault) hasRecordFault = true;
      // This asks the scan to continue. A fault of the kind `records` ends the scan regardless.
      return true;
    },
    onChunk: async (progress) => options.onProgress(progress),
  }).run();
  const isWhole = !hasRecordFault && last.index >= Math.max(synced.index, commit);
  // The intact beginning of a split unit is set aside too. If it stayed in the log, this node would delete it
  // when it is elected (`#protocol/log/units`).
  const end = isWhole ? last : lastWholeUnit;
  outline.truncateAfter(end.index);
  const segments = scan.segments
    .filter(({ firstIndex }) => isWhole || firstIndex <= end.index)
    .map((segment) => ({ firstIndex: segment.firstIndex, running: segment.positionBefore(0).running }));
  const damagedIndex = Math.min(scan.holes.at(-1)?.after.index ?? 0, end.index);
  const hasTail = !isWhole && (sizes.get(segmentName(end.segment)) ?? 0) > end.offset;
  return { outline, segments, end, hasTail, damagedIndex, isWhole, endsAtForeign, storeIds: scan.storeIds };
}
