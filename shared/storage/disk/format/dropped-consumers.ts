/**
 * Reads and writes `consumers.json`, which keeps the consumers' names and inputs
 * (shared/storage/consumer-names.ts) after the store has dropped the entries that stated them. The checkpoint
 * has them too. But the store deletes a checkpoint whenever it is in doubt, and could not derive these
 * consumers from the remaining log again.
 */
import { join } from 'node:path';
import type { ConsumerNames, SavedConsumer } from '#storage/consumer-names';
import { isTransient, unlessDamaged } from '#storage/storage-fault';
import { checkedLine } from '../io/checked-line';
import { readSmallFile, removeSmallFile, replaceSmallFile } from '../io/small-file';
import type { StoreLocation } from './files';

const name = 'consumers.json';

/** Resolves with an empty list if the file is missing or damaged. */
export async function readDroppedConsumers({
  fileSystem,
  directory,
}: StoreLocation): Promise<readonly SavedConsumer[]> {
  return ((await unlessDamaged(readSmallFile(fileSystem, { directory, name }))) as SavedConsumer[] | null) ?? [];
}

/**
 * Saves the consumers as of the seq `baseSeq`, unless the file is current. Rejects if the write fails, except
 * on a full disk, which must not block the drop that frees space.
 */
export async function keepDroppedConsumers(
  { fileSystem, directory }: StoreLocation,
  { saved }: ConsumerNames,
  baseSeq: number,
): Promise<void> {
  // `facts` hold the consumer's input, and `since` is the seq of the entry that stated them. The consumer is
  // saved if that entry is dropped. If no such entry is known, the consumer's last entry (`seq`) counts
  // instead.
  const dropped = saved.names.filter(([, seq, facts]) => (facts?.since || seq) <= baseSeq);
  // The saved seq is capped at the base. An open reads this file before it scans the log, and ignores the
  // facts of any entry below the consumer's saved seq. A seq above the base could thus hide the facts of
  // retained entries.
  const content = checkedLine(dropped.map(([each, seq, facts]) => [each, Math.min(seq, baseSeq), facts]));
  const found = await fileSystem.readAll(join(directory, name));
  if (found === null ? dropped.length === 0 : found.equals(content)) return;
  await replaceSmallFile(fileSystem, { directory, name }, content).catch((error: unknown) => {
    if (!isTransient(error)) throw error;
    // The outdated file must not stay, because it may hold a name that has been purged.
    return removeSmallFile(fileSystem, { directory, name });
  });
}
