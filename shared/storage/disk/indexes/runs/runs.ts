/** Finds the runs of a folder that can be used. */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import type { StoreLocation } from '#storage/disk/format/files';
import { TEMPORARY_RUN } from './run-writer';
import { rangeOf, SortedRun } from './sorted-run';

/** This many postings in memory become a run: 400 kB, and as many entries to parse at open. */
export const RUN_IDS = 16_384;

/**
 * Runs of a level that are merged into one: a look-up asks at most 7 filters a level, and an id is
 * written once more for each level.
 */
export const MERGE_RUNS = 8;

/** The runs of a folder. Those that are opened have to be closed. */
interface FoundRuns {
  /** Ascending, from record 1 on without a gap. */
  readonly runs: SortedRun[];
  /** Files that are damaged, of another store or left over. */
  readonly unusable: readonly string[];
}

/**
 * Opens the runs of this store, or of any with null. Changes nothing. Rejects with the system error
 * of a file operation.
 * @param lazyFrom as for `SortedRun.open`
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
  // Of several runs with the same start, the longest is the merged one.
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
 * The last record up to which the folder of a store has the ids of all entries; 0 for none. Changes
 * nothing. Rejects with the system error of a file operation.
 */
export async function idsUpTo(location: StoreLocation, storeId: string | null): Promise<number> {
  const { runs } = await openRuns(location, storeId);
  for (const run of runs) await run.close();
  return runs.at(-1)?.visibleTo ?? 0;
}

/** First index of the run's range; −1 for a leftover file. */
function fromOf(name: string): number {
  return rangeOf(name)?.from ?? -1;
}

/** The level that a run of so many ids has by merges. */
export function levelOf(ids: number): number {
  return Math.max(0, Math.ceil(Math.log(ids / RUN_IDS) / Math.log(MERGE_RUNS)));
}
