/**
 * Keeps the consumers of dropped records in `consumers.json`. The checkpoint has them too, but it is derived from
 * the log, and is deleted whenever it is in doubt.
 */
import { join } from 'node:path';
import type { ConsumerNames, SavedConsumer } from '#storage/consumer-names';
import { isTransient, unlessDamaged } from '#storage/storage-fault';
import { checkedLine } from '../io/checked-line';
import { readSmallFile, removeSmallFile, replaceSmallFile } from '../io/small-file';
import type { StoreLocation } from './files';

const name = 'consumers.json';

/** None if the file is damaged. */
export async function readDroppedConsumers({
  fileSystem,
  directory,
}: StoreLocation): Promise<readonly SavedConsumer[]> {
  return ((await unlessDamaged(readSmallFile(fileSystem, { directory, name }))) as SavedConsumer[] | null) ?? [];
}

/**
 * Writes the file, unless it is current. A full disk must not block the drop that frees it, so the file is then
 * removed, with any purged name in it. Rejects like `removeSmallFile`.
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
