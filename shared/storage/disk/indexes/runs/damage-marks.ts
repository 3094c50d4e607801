/**
 * Remembers the runs in which a block is damaged, because an open reads no block. A mark is an empty
 * file, `<from>.<block>.damaged`, so that a full disk takes it. Older releases ignore it.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import type { StoreLocation } from '#storage/disk/format/files';
import type { SortedRun } from './sorted-run';

const MARK = /^([0-9]+)\.([0-9]+)\.damaged$/;

interface Mark {
  readonly name: string;
  /** First record of the run. */
  readonly from: number;
  readonly block: number;
}

/** Marks the run that begins at record `from`, durably. Rejects with the system error. */
export async function markDamaged(
  { fileSystem, directory }: StoreLocation,
  from: number,
  block: number,
): Promise<void> {
  await (await fileSystem.open(join(directory, `${from}.${block}.damaged`), 'create')).close();
  await fileSystem.syncDirectory(directory);
}

/** The marks in a folder. */
export async function readMarks({ fileSystem, directory }: StoreLocation): Promise<Mark[]> {
  return ((await fileSystem.list(directory).catch(nullIfMissing)) ?? []).flatMap((name) => {
    const [, from, block] = MARK.exec(name) ?? [];
    return from === undefined ? [] : [{ name, from: Number(from), block: Number(block) }];
  });
}

/** Sets `isLossy` of the runs whose marked block is still damaged, and removes the other marks. */
export async function applyMarks(location: StoreLocation, runs: readonly SortedRun[]): Promise<void> {
  for (const { name, from, block } of await readMarks(location)) {
    const run = runs.find((each) => each.from === from);
    if (run !== undefined && (await run.isBlockDamaged(block))) run.isLossy = true;
    else await location.fileSystem.remove(join(location.directory, name));
  }
}
