/**
 * Recovers the log from the segment files at open. It scans what no checkpoint covers (log-scan.ts),
 * truncates a torn tail, passes holes and damaged segment headers, and refuses any other fault.
 *
 * Records after the synced marker are good but perhaps not on disk: after a failed fsync and a crash, the
 * kernel may hold pages that it calls clean. So they are written once more and synced before they count as
 * durable.
 */
import { join } from 'node:path';
import { damagedFault } from '#storage/storage-fault';
import { firstIndexOf, SEGMENT_HEADER_BYTES, segmentName } from '../format/segment';
import { readRange, withFile } from '../io/file-system';
import { type CoveredLog, confirmedSegments } from './covered-log';
import { type LogFault, LogScan, type ScanParams, segmentSizes } from './log-scan';

interface RecoveryOptions extends Omit<ScanParams, 'sizes' | 'covered' | 'onFault'> {
  readonly storeId: string;
  /** The part of the log that a checkpoint covers; null for none. */
  readonly covered: CoveredLog | null;
  /** Called first, when the files confirm `covered`: what follows is what comes after it. */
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
 * Segments before the base were being removed when the process ended. They go now, unless the log after
 * them is missing too.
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

/** Truncates what follows the last frame, and makes the frames durable. */
async function syncEnd({ fileSystem, directory, synced }: RecoveryOptions, scan: LogScan): Promise<void> {
  const [last, hole] = [scan.segments.at(-1), scan.holes.at(-1)?.after];
  if (last === undefined) return;
  const from = Math.max(
    last.lacksHeader ? SEGMENT_HEADER_BYTES : 0,
    synced.segment === last.firstIndex ? synced.offset : 0,
    hole !== undefined && hole.index >= last.firstIndex ? hole.offset : 0,
  );
  await withFile(fileSystem.open(join(directory, last.name), 'write'), async (file) => {
    if ((await file.size()) > last.end) await file.truncate(last.end);
    if (from < last.end) await file.write(await readRange(file, from, last.end - from, 'strict'), from);
    await file.sync();
  });
  await fileSystem.syncDirectory(directory);
}
