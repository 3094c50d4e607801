/** Backups of a log that has lost its beginning: no id is lost with it. */
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { entryOf, type LogRecord } from '#protocol/record';
import { BackupError, readBackup, readBackups, scanBackup } from '#storage/backup/file';
import { decodeHeader } from '#storage/backup/format';
import { RestoreRefused, restoreStore } from '#storage/backup/restore';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { inspectStore } from '#storage/inspect';
import type { LogStore, SnapshotPiece } from '#storage/log-store';
import { openLogStore } from '#storage/open';
import { RecordSource } from '#tests/contract/log-records';
import { readAll } from '#tests/contract/log-store';
import { backupBytes, FakeBackups } from '#tests/support/fakes/backups';
import { TrimmedLog } from './trimmed-log';

const SMALL_FILES = 1_500;

let parent: string;
let log: TrimmedLog;

beforeEach(async () => {
  parent = await mkdtemp(join(tmpdir(), 'rlog-trimmed-'));
  log = await TrimmedLog.make();
  expect(log.droppedSeq).toBeGreaterThan(45);
});
afterEach(() => rm(parent, { recursive: true }));

async function keep(name: string, bytes: Buffer): Promise<string> {
  const path = join(parent, name);
  await writeFile(path, bytes);
  return path;
}

async function restore(paths: readonly string[], options: Partial<Parameters<typeof restoreStore>[0]> = {}) {
  const backups = await readBackups(nodeFileSystem, paths);
  const directory = join(parent, 'master');
  return restoreStore({ backups, directory, node: 'master', logName: null, until: null, sameLog: false, ...options });
}

async function opened<T>(use: (store: LogStore) => Promise<T>, name = 'master'): Promise<T> {
  const dataDir = join(parent, name);
  const options = { kind: 'disk', dataDir, logName: 'rlog', logId: null, segmentBytes: SMALL_FILES } as const;
  const { store, report } = await openLogStore(options);
  try {
    expect(report.tornBytes).toBe(0);
    return await use(store);
  } finally {
    await store.close();
  }
}

const withoutEpoch = (records: readonly LogRecord[]) =>
  records.flatMap(({ control, bytes }) => {
    if (control !== null) return [];
    const { epoch: _, ...entry } = entryOf(bytes);
    return [entry];
  });
const keptEntries = () => withoutEpoch(log.records).slice(log.droppedSeq);
const seqsOfIds = (store: LogStore) => log.ids.map((id) => store.seqOfId(id));
const allSeqs = () => log.ids.map((_, at) => at + 1);

/** Another node begins with the snapshot of this store, as one does that has just been added. */
async function snapshotInto(name: string, from: LogStore): Promise<void> {
  await opened(async (store) => {
    for (let next = 0, isWhole = false; !isWhole;) {
      const progress = await store.takeSnapshot((await from.readSnapshot(from.baseIndex, next)) as SnapshotPiece);
      next = progress.next;
      isWhole = progress.outline !== null;
    }
    await store.installSnapshot();
  }, name);
}

test('a new log begins where the backup does, and knows the ids of all entries before', async () => {
  const restored = await restore([await keep('all', await backupBytes(log.backups))]);
  expect(restored).toMatchObject({ first: 60, last: 80 });
  expect(restored.log).not.toBe(log.backups.store.opened.identity);
  await opened(async (store) => {
    expect(store.opened.seqAt(store.baseIndex)).toBe(log.droppedSeq);
    expect(withoutEpoch(await readAll(store, store.baseIndex + 1))).toEqual(keptEntries());
    expect(seqsOfIds(store)).toEqual(allSeqs());
    expect([store.hadText('id-2', { message: 'text 2' }), store.hadText('id-2', { message: 'another' })]).toEqual([
      true,
      false,
    ]);
    expect(store.opened.identity).toBe(restored.log);
    expect(store.hardState).toMatchObject({ identity: restored.log, commit: store.durableIndex, epoch: 3 });
    const voters = [{ node: 'master', store: store.storeId }];
    const configuration = { control: 'members', voters, members: [], formerMembers: ['a'] };
    expect(store.opened.newestConfiguration().members).toEqual(configuration);
  });
  const found = await inspectStore(nodeFileSystem, join(parent, 'master'));
  expect(found).toMatchObject({ damages: [], node: 'master', firstSeq: log.droppedSeq + 1, lastSeq: 80 });
});

test('an epoch that had no entry yet where the backup begins is known by its reign, too', async () => {
  const lastBefore = new Set<string>();
  for (let extra = 0; extra < 20; extra += 1) {
    log = await TrimmedLog.make();
    await log.appendEntries(extra);
    await log.beginReign();
    await log.appendEntries(3);
    await log.trim(log.ids.length);
    const { store } = log.backups;
    lastBefore.add(log.records[store.baseIndex - 1]?.control?.control ?? 'entry');
    await restore([await keep('all', await backupBytes(log.backups))]);
    await opened(async ({ opened: outline, hardState }) => {
      expect(outline.factsUpTo(outline.lastIndex).epochs.map(({ reign }) => reign)).not.toContain('');
      expect(hardState.reign).toBe(store.opened.lastReign);
    });
    await opened(async (restored) => expect(seqsOfIds(restored)).toEqual(allSeqs()));
    await rm(join(parent, 'master'), { recursive: true });
  }
  expect(lastBefore).toContain('epoch');
});

test('the restored log is trimmed, copied by other nodes and backed up again, and no id is lost', async () => {
  await restore([await keep('all', await backupBytes(log.backups))]);
  await opened(async (store) => {
    const { opened: outline } = store;
    const source = Object.assign(new RecordSource(), { index: outline.lastIndex, seq: 80, epoch: outline.lastEpoch });
    for (const later of [1, 2]) {
      const records = source.entries(20, (at) => ({ id: `later-${later}-${at}` }));
      await store.append(records);
      for (const record of records) outline.append(record);
    }
    await store.saveHardState({ ...store.hardState, commit: store.durableIndex });
    await store.dropUpTo(store.durableIndex);
    expect(outline.seqAt(store.baseIndex)).toBe(100);
    await snapshotInto('another', store);
    await keep('again', await backupBytes(new FakeBackups(store)));
  });
  await opened(async (store) => expect(seqsOfIds(store)).toEqual(allSeqs()), 'another');
  await rm(join(parent, 'master'), { recursive: true });
  expect(await restore([join(parent, 'again')])).toMatchObject({ first: 101, last: 120 });
  await opened(async (store) => expect([...seqsOfIds(store), store.seqOfId('later-2-0')]).toEqual([...allSeqs(), 101]));
});

test('the same log has its records, epochs and checksums as they were', async () => {
  const { store: former } = log.backups;
  const restored = await restore([await keep('all', await backupBytes(log.backups))], { sameLog: true });
  expect(restored).toMatchObject({ log: former.opened.identity, first: 60, last: 80 });
  await opened(async (store) => {
    const { lastIndex } = former.opened;
    expect(store.opened.factsUpTo(lastIndex)).toEqual(former.opened.factsUpTo(lastIndex));
    expect([store.baseIndex, store.checksum]).toEqual([former.baseIndex, former.checksum]);
    expect(store.hardState).toMatchObject({ epoch: 2, votedFor: 'master/s1', commit: lastIndex });
    expect(seqsOfIds(store)).toEqual(allSeqs());
  });
});

test('where any node may lead, the configuration names this node among all of them', async () => {
  log = await TrimmedLog.make(['a', 'b']);
  await restore([await keep('equal', await backupBytes(log.backups))]);
  await opened(async (store) =>
    expect(store.opened.newestConfiguration().members).toMatchObject({ nodes: ['master'], members: [] }),
  );
});

test('ids that the log has forgotten stay forgotten, also when the last trim is left out', async () => {
  await log.trim(70, 21);
  await log.appendEntries(60);
  await log.trim(130, 21);
  expect(log.droppedSeq).toBeGreaterThan(80);
  const file = await keep('all', await backupBytes(log.backups));
  for (const until of [null, { seq: 139 }]) {
    await restore([file], { until });
    await opened(async (store) => expect(['id-2', 'id-22'].map((id) => store.seqOfId(id))).toEqual([null, 22]));
    await rm(join(parent, 'master'), { recursive: true });
  }
});

test('an increment goes on after it, and one across the trim is refused', async () => {
  const first = await keep('first', await backupBytes(log.backups));
  const { end } = await readBackup(nodeFileSystem, first);
  await log.appendEntries(30);
  const second = await keep('second', await backupBytes(log.backups, end));
  expect(decodeHeader(await backupBytes(log.backups, end))).not.toHaveProperty('header.snapshotBytes');
  expect(await restore([first, second])).toMatchObject({ first: 60, last: 110 });
  await opened(async (store) => expect(seqsOfIds(store)).toEqual(allSeqs()));
  await log.trim(105);
  expect(await log.backups.begin(end, new Date())).toEqual({ refused: 'trimmed' });
});

test('nothing is restored up to an entry that was trimmed', async () => {
  const file = await keep('all', await backupBytes(log.backups));
  const { droppedSeq: seq } = log;
  await expect(restore([file], { until: { seq } })).rejects.toThrow(RestoreRefused);
  await expect(restore([file], { until: { time: new Date(0) } })).rejects.toThrow(`begins with entry ${seq + 1}`);
  expect(await readdir(join(parent, 'master'))).toEqual([]);
  expect(await restore([file], { until: { seq: 70 } })).toMatchObject({ first: seq + 1, last: 70 });
});

test('whatever byte of it is changed, it is noticed', async () => {
  const bytes = await backupBytes(log.backups);
  const files = { ...nodeFileSystem, open: nodeFileSystem.open.bind(nodeFileSystem) };
  const missed: number[] = [];
  for (let at = 0; at < bytes.length; at += 13) {
    const changed = Buffer.from(bytes);
    changed[at] = (changed[at] as number) ^ (1 << (at % 8));
    const path = await keep('changed', changed);
    const fault = await readBackup(files, path)
      .then((backup) => scanBackup(files, backup))
      .catch((error: unknown) => error);
    if (!(fault instanceof BackupError)) missed.push(at);
  }
  expect(missed).toEqual([]);
});

test.each([1, 4])(
  'a trim that overtakes a backup ends it after chunk %i, and the file says why',
  async (chunksBefore) => {
    await log.appendEntries(100);
    const backup = await log.backups.begin(null, new Date());
    if ('refused' in backup) throw new Error(backup.refused);
    const chunks: Buffer[] = [];
    for await (const chunk of backup.chunks) {
      chunks.push(chunk);
      if (chunks.length === chunksBefore) await log.trim(170);
    }
    const file = await keep('stopped', Buffer.concat(chunks));
    await expect(readBackup(nodeFileSystem, file)).rejects.toThrow('the log was trimmed while it was copied');
  },
);
