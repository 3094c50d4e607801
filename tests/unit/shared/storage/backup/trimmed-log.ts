/** A log on a small disk that has lost its beginning, of which backups are made. */
import { NO_HARD_STATE } from '#protocol/hard-state';
import type { LogRecord } from '#protocol/record';
import { RecordSource } from '#tests/contract/log-records';
import { FakeBackups } from '#tests/support/fakes/backups';
import { CrashingFileSystem } from '../disk/crashing-file-system';
import { storeOn } from '../disk/disk-harness';

/** The number of entries in each of the two epochs. */
export const REIGN_ENTRIES = 40;

export class TrimmedLog {
  readonly source = new RecordSource();
  readonly records: LogRecord[] = [];

  private constructor(readonly backups: FakeBackups) {}

  /**
   * The first epoch is trimmed, and some of the second.
   * @param nodes all nodes of a cluster in which all nodes are promotable
   */
  static async make(nodes?: readonly string[]): Promise<TrimmedLog> {
    const log = new TrimmedLog(new FakeBackups(await storeOn(CrashingFileSystem.empty(), { pieceBytes: 300 })));
    const { source } = log;
    await log.append(source.epochRecord(), source.membersRecord(['a'], nodes));
    await log.appendEntries(REIGN_ENTRIES);
    await log.beginReign();
    await log.appendEntries(REIGN_ENTRIES);
    await log.trim(REIGN_ENTRIES + 20);
    return log;
  }

  /** Seq of the last entry that was dropped. */
  get droppedSeq(): number {
    const { store } = this.backups;
    return store.opened.seqAt(store.baseIndex);
  }

  beginReign(): Promise<void> {
    return this.append(this.source.epochRecord());
  }

  /** Every second one has an id of a client. */
  async appendEntries(count: number): Promise<void> {
    for (let each = 0; each < count; each += 1) {
      const seq = this.source.seq + 1;
      await this.append(this.source.entry(seq % 2 === 0 ? { id: `id-${seq}`, message: `text ${seq}` } : {}));
    }
  }

  /** Gives up the entries before `first`; the files that have others, too, stay. */
  async trim(first: number, idsFrom?: number): Promise<void> {
    const { store } = this.backups;
    await this.append(this.source.trimRecord(first, idsFrom));
    const identity = store.opened.identity;
    await store.saveHardState({ ...NO_HARD_STATE, identity, commit: store.durableIndex });
    await store.dropUpTo((store.opened.indexOf(first) ?? 0) - 1);
  }

  /** The ids of all entries that there ever were, by seq. */
  get ids(): readonly string[] {
    return this.records.flatMap(({ id }) => (id === null ? [] : [id]));
  }

  private async append(...records: readonly LogRecord[]): Promise<void> {
    this.records.push(...records);
    await this.backups.append(...records);
  }
}
