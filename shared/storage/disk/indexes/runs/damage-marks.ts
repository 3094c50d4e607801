/**
 * Records which runs have a damaged block. The open does not verify a run's blocks, so it would not notice
 * the damage without a mark.
 *
 * A mark is a file named `<from>.<block>.damaged`. It is empty, so that it can be created on a full disk.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import type { StoreLocation } from '#storage/disk/format/files';
import type { SortedRun } from './sorted-run';

const MARK = /^([0-9]+)\.([0-9]+)\.damaged$/;

interface Mark {
  readonly name: string;
  /** The index of the run's first record. */
  readonly from: number;
  readonly block: number;
}

/** Durably marks a block of the run that begins at the record `from`. Rejects with the system error. */
export async function markDamaged(
  { fileSystem, directory }: StoreLocation,
  from: number,
  block: number,
): Promise<void> {
  await (await fileSystem.open(join(directory, `${from}.${block}.damaged`), 'create')).close();
  await fileSystem.syncDirectory(directory);
}

export async function readMarks({ fileSystem, directory }: StoreLocation): Promise<Mark[]> {
  return ((await fileSystem.list(directory).catch(nullIfMissing)) ?? []).flatMap((name) => {
    const [, from, block] = MARK.exec(name) ?? [];
    return from === undefined ? [] : [{ name, from: Number(from), block: Number(block) }];
  });
}

/** Sets `isLossy` on the runs whose marked block is still damaged, and removes all other marks. */
export async function applyMarks(location: StoreLocation, runs: readonly SortedRun[]): Promise<void> {
  for (const { name, from, block } of await readMarks(location)) {
    const run = runs.find((each) => each.from === from);
    if (run !== undefined && (await run.isBlockDamaged(block))) run.isLossy = true;
    else await location.fileSystem.remove(join(location.directory, name));
  }
}
