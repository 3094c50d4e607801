/**
 * Finds the usable runs (sorted-run.ts) in the folder of an index, and defines the sizes of the LSM tree's
 * levels.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import type { StoreLocation } from '#storage/disk/format/files';
import { TEMPORARY_RUN } from './run-writer';
import { rangeOf, SortedRun } from './sorted-run';

/**
 * The number of postings at which the memtable is flushed to a run. They take 400 kB, and an open without a
 * checkpoint has to parse up to as many entries to rebuild them.
 */
export const MEMTABLE_POSTINGS = 16_384;

/**
 * The number of runs of one level that are merged into one run of the next level. A lookup then normally
 * tests at most 7 Bloom filters per level, and a posting is rewritten once per level.
 */
export const MERGE_RUNS = 8;

/** The runs of a folder. The caller must close the opened runs. */
interface FoundRuns {
  /** The opened runs in log order. They cover the records from 1 on without a gap. */
  readonly runs: SortedRun[];
  /**
   * The names of the files that are damaged, from another store, left over by a crash, or after a missing
   * run.
   */
  readonly unusable: readonly string[];
}

/**
 * Opens the runs of the store `storeId`, or of any store if it is null. Changes no file. Rejects with the
 * system error of a file operation.
 * @param lazyFrom a run with at least this many postings is opened without reading its Bloom filter
 */
export async function openRuns(
  { fileSystem, directory }: StoreLocation,
  storeId: string | null,
  lazyFrom?: number,
): Promise<FoundRuns> {
  const all = (await fileSystem.list(directory).catch(nullIfMissing)) ?? [];
  const names = all.filter((name) => rangeOf(name) !== null || TEMPORARY_RUN.test(name));
  const runs: SortedRun[] = [];
  const unusable: string[] = [];
  // A crash during a merge can leave the merged run beside its inputs. Among runs with the same start the
  // longest sorts first, so the merged run wins.
  for (const name of names.sort((a, b) => fromOf(a) - fromOf(b) || (a < b ? 1 : -1))) {
    const isNext = fromOf(name) === (runs.at(-1)?.visibleTo ?? 0) + 1;
    const run = isNext
      ? await SortedRun.open(await fileSystem.open(join(directory, name), 'read'), name, storeId, lazyFrom)
      : null;
    if (run === null) unusable.push(name);
    else runs.push(run);
  }
  return { runs, unusable };
}

/**
 * Returns the last record that the runs in the folder cover, or 0 if there is no usable run. It works for the
 * stream index as well as for the id index. Changes no file. Rejects with the system error of a file
 * operation.
 */
export async function lastIndexInRuns(location: StoreLocation, storeId: string | null): Promise<number> {
  const { runs } = await openRuns(location, storeId);
  for (const run of runs) await run.close();
  return runs.at(-1)?.visibleTo ?? 0;
}

/** Returns the first index of the run's range, or −1 for a temporary file. */
function fromOf(name: string): number {
  return rangeOf(name)?.from ?? -1;
}

/** Returns the level that a run with this many postings would have reached through merges. */
export function levelOf(postingCount: number): number {
  return Math.max(0, Math.ceil(Math.log(postingCount / MEMTABLE_POSTINGS) / Math.log(MERGE_RUNS)));
}
