/**
 * Recovers the log from the segment files at open. It scans the part that no checkpoint covers (log-scan.ts),
 * and truncates a torn tail. It tolerates holes and damaged segment headers, and rejects on any other fault.
 *
 * The *synced marker* (format/sync-marker.ts) says how far the log is known to be durable. Later records may
 * read as intact and yet not be on the disk: after a failed fsync, the kernel may mark unwritten pages as
 * clean, and those pages outlive the process. So recovery writes these records again and syncs them before
 * they count as durable.
 */
import { join } from 'node:path';
import { damagedFault } from '#storage/storage-fault';
import { firstIndexOf, SEGMENT_HEADER_BYTES, segmentName } from '../format/segment';
import { readRange, withFile } from '../io/file-system';
import { type CoveredLog, confirmedSegments } from './covered-log';
import { type LogFault, LogScan, type ScanParams, segmentSizes } from './log-scan';

interface RecoveryOptions extends Omit<ScanParams, 'sizes' | 'covered' | 'onFault'> {
  readonly storeId: string;
  /** The part of the log that a checkpoint covers, or null if there is no usable checkpoint. */
  readonly covered: CoveredLog | null;
  /**
   * Called before the scan if the files match `covered`. The scan then reports only the records after that
   * part.
   */
  readonly onCovered: () => void;
}

/**
 * Recovers the log in the folder. Rejects with a `StorageError` `damaged` that names file, byte and
 * record, or with the system error of a file operation.
 */
export async function recoverLog(options: RecoveryOptions): Promise<LogScan> {
  const { directory, base, outline, synced } = options;
  await removeDropped(options);
  const sizes = await segmentSizes(options, base.index);
  const covered = (options.covered && (await confirmedSegments(options, [...sizes.keys()], options.covered))) ?? [];
  if (covered.length > 0) options.onCovered();
  const onFault = ({ kind, file, offset, record, what }: LogFault): boolean => {
    // The result true lets the scan continue. The segment is marked with `lacksHeader`, and the store repairs
    // the header later in the open.
    if (kind === 'damaged-header') return true;
    const where = offset ? ` at byte ${offset}: record ${record} (seq ${outline.lastSeq + 1}, if it is an entry)` : '';
    throw damagedFault(`${join(directory, file)}${where}: ${what}`);
  };
  const scan = await new LogScan({ ...options, sizes, covered, onFault }).run();
  if (outline.lastIndex < synced.index) {
    throw damagedFault(
      `${directory}: the log ends at record ${outline.lastIndex}, but up to record ${synced.index} was durable`,
    );
  }
  await syncEnd(options, scan);
  return scan;
}

/**
 * Removes any segments up to the base. They remain after a crash during a *drop*, which saves a new base and
 * then deletes the trimmed segments. If the segment after the base is missing, this removes nothing and
 * throws `damaged`.
 */
async function removeDropped({ fileSystem, directory, base }: RecoveryOptions): Promise<void> {
  const names = await fileSystem.list(directory);
  const dropped = names.filter((name) => (firstIndexOf(name) ?? Number.POSITIVE_INFINITY) <= base.index);
  if (dropped.length === 0) return;
  if (!names.includes(segmentName(base.index + 1))) {
    throw damagedFault(
      `${directory}: the log begins after record ${base.index}, and record ${base.index + 1} is missing`,
    );
  }
  for (const name of dropped) await fileSystem.remove(join(directory, name));
  await fileSystem.syncDirectory(directory);
}

/**
 * Truncates the last segment after its last frame, and rewrites and syncs the frames that may not be durable.
 */
async function syncEnd({ fileSystem, directory, synced }: RecoveryOptions, scan: LogScan): Promise<void> {
  const last = scan.segments.at(-1);
  const holeEnd = scan.holes.at(-1)?.after;
  if (last === undefined) return;
  // The rewrite skips the part that is known to be synced. It also skips a damaged header and everything up
  // to the end of the last hole, which are repaired separately.
  const from = Math.max(
    last.lacksHeader ? SEGMENT_HEADER_BYTES : 0,
    synced.segment === last.firstIndex ? synced.offset : 0,
    holeEnd !== undefined && holeEnd.index >= last.firstIndex ? holeEnd.offset : 0,
  );
  await withFile(fileSystem.open(join(directory, last.name), 'write'), async (file) => {
    if ((await file.size()) > last.end) await file.truncate(last.end);
    // A `strict` read rejects at an unreadable sector. An ordinary read would return filler, which would then
    // be written over the records.
    if (from < last.end) await file.write(await readRange(file, from, last.end - from, 'strict'), from);
    await file.sync();
  });
  await fileSystem.syncDirectory(directory);
}
