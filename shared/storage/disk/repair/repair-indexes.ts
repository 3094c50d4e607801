/**
 * Repairs the id and stream indexes of a store that is too damaged to open. plan.ts calls this file while it
 * plans the repair of the whole store.
 *
 * The next open indexes all readable records from the log again. But the log cannot rebuild the postings of
 * records that were dropped or lie in a hole. So only the runs up to the base or the last hole are kept.
 * Damage in those runs is handled as follows:
 *
 * | Damage | Remedy |
 * | --- | --- |
 * | A block | The run is marked (indexes/runs/damage-marks.ts). Only lookups that need the block fail. |
 * | Fences, filter or trailer | They are derived from the blocks (repair-run.ts). |
 * | An unusable or missing run | Up to the base, a placeholder fails every lookup in the run's range. |
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import type { LogBase } from '../format/base';
import { IDS, isUpgraded, STREAMS, type StoreLocation } from '../format/files';
import { markDamaged } from '../indexes/runs/damage-marks';
import { TEMPORARY_RUN } from '../indexes/runs/run-writer';
import { encodeTrailer, type RecordRange, rangeOf, runName, SALT_LENGTH, SortedRun } from '../indexes/runs/sorted-run';
import { locationOf } from '../set-aside/folder';
import { type RunOwner, repairRun, writePlaceholder } from './repair-run';

/** A run that stays, and its new trailer with the repaired store's id. carry-out.ts writes the trailer. */
export interface RunStamp {
  /** The path of the run, relative to the store's folder. */
  readonly path: string;
  /** The offset of the trailer in the run's file. */
  readonly offset: number;
  /** The new trailer, in base64. */
  readonly trailer: string;
}

/**
 * Repairs both indexes, and resolves with the runs that stay. `damagedIndex` is the end of the last hole, or
 * 0 if there is none. The caller must have removed the checkpoint. The work can be repeated after a crash.
 * Rejects with the system error.
 */
export async function repairIndexes(
  location: StoreLocation,
  base: LogBase,
  { storeId, damagedIndex }: { readonly storeId: string; readonly damagedIndex: number },
): Promise<RunStamp[]> {
  const owner = { storeId, salt: base.salt.slice(0, SALT_LENGTH) };
  const stamps: RunStamp[] = [];
  for (const name of [IDS, STREAMS]) {
    // The dropped records have stream postings only if the log was upgraded to streams before the base.
    const neededTo = name === IDS || isUpgraded(base) ? base.outline.lastIndex : 0;
    const kept = await repairIndex(locationOf(location, name), owner, {
      neededTo,
      keptTo: Math.max(neededTo, damagedIndex),
    });
    stamps.push(...kept.map((stamp) => ({ ...stamp, path: join(name, stamp.path) })));
  }
  return stamps;
}

/**
 * Keeps consecutive runs from record 1 up to `keptTo`, as far as they exist, and removes all other runs. The
 * records up to `neededTo` have left the log, so a placeholder stands in for any run that is missing there.
 */
async function repairIndex(
  folder: StoreLocation,
  owner: RunOwner,
  { neededTo, keptTo }: { readonly neededTo: number; readonly keptTo: number },
): Promise<RunStamp[]> {
  const { fileSystem, directory } = folder;
  if (neededTo > 0) await fileSystem.makeDirectory(directory);
  const names = await fileSystem.list(directory).catch(nullIfMissing);
  if (names === null) return [];
  const ranges = names.flatMap((name) => rangeOf(name) ?? []).sort((a, b) => a.from - b.from || b.to - a.to);
  const stamps: RunStamp[] = [];
  for (let from = 1; from <= keptTo;) {
    const run = await runFrom(folder, owner, { ranges, from, neededTo });
    if (run === null) break;
    try {
      const block = await run.firstDamagedBlock();
      if (block !== null) await markDamaged(folder, from, block);
      // Lookups ignore a run's postings outside the range in its file name. So a rename is enough to shorten
      // a run that reaches beyond `keptTo`.
      const path = runName({ from, to: Math.min(run.savedTo, keptTo) });
      if (path !== run.name) await fileSystem.rename(join(directory, run.name), join(directory, path));
      const trailer = encodeTrailer({ ...run.trailer, storeId: owner.storeId }).toString('base64');
      stamps.push({ path, offset: run.trailerOffset, trailer });
      from = run.savedTo + 1;
    } finally {
      await run.close();
    }
  }
  for (const name of await fileSystem.list(directory)) {
    const isUnused = (rangeOf(name) !== null || TEMPORARY_RUN.test(name)) && !stamps.some(({ path }) => path === name);
    if (isUnused) await fileSystem.remove(join(directory, name));
  }
  await fileSystem.syncDirectory(directory);
  return stamps;
}

/**
 * Opens the longest usable run that begins at record `from`. Unusable runs are renamed to `*.unreadable`. If
 * no run is usable, it writes a placeholder, or resolves with null if `from` is beyond `neededTo`.
 */
async function runFrom(
  folder: StoreLocation,
  owner: RunOwner,
  {
    ranges,
    from,
    neededTo,
  }: { readonly ranges: readonly RecordRange[]; readonly from: number; readonly neededTo: number },
): Promise<SortedRun | null> {
  const { fileSystem, directory } = folder;
  for (const range of ranges.filter((each) => each.from === from)) {
    const path = join(directory, runName(range));
    const run =
      (await openRun(folder, range)) ?? ((await repairRun(folder, range, owner)) ? await openRun(folder, range) : null);
    if (run?.trailer.salt === owner.salt) return run;
    await run?.close();
    await fileSystem.rename(path, `${path}.unreadable`);
  }
  if (from > neededTo) return null;
  const nextRunFrom = ranges.find((each) => each.from > from)?.from ?? Number.POSITIVE_INFINITY;
  const range = { from, to: Math.min(neededTo, nextRunFrom - 1) };
  await writePlaceholder(folder, range, owner);
  const placeholder = await openRun(folder, range);
  if (placeholder === null) throw new Error(`${runName(range)} failed verification after writing`);
  return placeholder;
}

async function openRun({ fileSystem, directory }: StoreLocation, range: RecordRange): Promise<SortedRun | null> {
  const name = runName(range);
  return SortedRun.open(await fileSystem.open(join(directory, name), 'read'), name, null);
}
