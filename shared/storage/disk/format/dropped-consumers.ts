/**
 * Reads and writes `consumers.json`, which keeps the names and inputs of the consumers that have dropped
 * records. The checkpoint has them too, but the store deletes a checkpoint whenever it is in doubt, and could
 * not derive these consumers from the remaining log again.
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
 * Saves the consumers as of the seq `baseSeq`, unless the file is current. A full disk must not block the
 * drop that frees space, so the file is then removed instead: the old file may hold a purged name. Any other
 * failure rejects.
 */
export async function keepDroppedConsumers(
  { fileSystem, directory }: StoreLocation,
  { saved }: ConsumerNames,
  baseSeq: number,
): Promise<void> {
  const dropped = saved.names.filter(([, seq, facts]) => (facts?.since || seq) <= baseSeq);
  const content = checkedLine(dropped.map(([each, seq, facts]) => [each, Math.min(seq, baseSeq), facts]));
  const found = await fileSystem.readAll(join(directory, name));
  if (found === null ? dropped.length === 0 : found.equals(content)) return;
  await replaceSmallFile(fileSystem, { directory, name }, content).catch((error: unknown) => {
    if (!isTransient(error)) throw error;
    return removeSmallFile(fileSystem, { directory, name });
  });
}
