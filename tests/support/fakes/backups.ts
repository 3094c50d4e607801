/** A log of which backups are made: all of its records are committed. */
import type { LogRecord } from '#protocol/record';
import { BackupSource } from '#storage/backup/source';
import type { LogStore } from '#storage/log-store';
import { MemoryLogStore } from '#storage/memory';

export class FakeBackups extends BackupSource {
  constructor(
    readonly store: LogStore = new MemoryLogStore(),
    nodeId = 'secondary-1',
    firstVisible = 1,
    logName = 'rlog',
  ) {
    const view = {
      outline: store.opened,
      firstVisible,
      get commitIndex() {
        return store.durableIndex;
      },
    };
    super({ store, view, settings: { nodeId, logName }, restart: () => undefined });
  }

  async append(...records: readonly LogRecord[]): Promise<void> {
    await this.store.append(records);
    for (const record of records) this.store.opened.append(record);
  }

  async truncateAfter({ index }: LogRecord): Promise<void> {
    await this.store.truncateAfter(index);
    this.store.opened.truncateAfter(index);
  }
}

/** All bytes of a backup; `since` null: of the whole log. @throws Error when it is refused */
export async function backupBytes(
  source: BackupSource,
  since: Parameters<BackupSource['begin']>[0] = null,
  madeAt = new Date('2026-05-01T12:00:00Z'),
): Promise<Buffer> {
  const backup = await source.begin(since, madeAt);
  if ('refused' in backup) throw new Error(backup.refused);
  const chunks: Buffer[] = [];
  for await (const chunk of backup.chunks) chunks.push(chunk);
  return Buffer.concat(chunks);
}
