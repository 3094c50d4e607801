/**
 * Reads and writes `erased.json`, which names the newest erase record that the store has finished. Without
 * the file, the store applies all erasures again, which changes no entry that is blank already.
 */
import type { OutlineView } from '#protocol/log/outline';
import { unlessDamaged } from '#storage/storage-fault';
import { ERASED, type StoreLocation } from '../format/files';
import { readSmallFile, replaceSmallFile } from '../io/small-file';

/**
 * Resolves with the index of the newest finished erase record, or 0. If a repair has set that record aside,
 * the file is lowered first, because the store may then fetch originals from a slower node.
 */
export async function recoverFinished(location: StoreLocation, outline: OutlineView, commit: number): Promise<number> {
  const index = await readFinished(location);
  const finished = outline.erasureAt(Math.min(index, commit));
  if (finished < index) await saveFinished(location, finished);
  return finished;
}

/** Resolves with the index in the file, or with 0 if the file is missing or damaged. */
export async function readFinished({ fileSystem, directory }: StoreLocation): Promise<number> {
  const saved = await unlessDamaged(readSmallFile(fileSystem, { directory, name: ERASED }));
  return (saved as { readonly index?: number } | null)?.index ?? 0;
}

export function saveFinished({ fileSystem, directory }: StoreLocation, index: number): Promise<void> {
  return replaceSmallFile(fileSystem, { directory, name: ERASED }, { index });
}
