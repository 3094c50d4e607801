/** Restores into real folders, which are then opened and inspected as those of any other node. */
import { mkdtemp, readdir, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Entry, generatedId } from '#protocol/entry';
import { controlRecord, entryOf, type LogRecord } from '#protocol/record';
import { BackupError, readBackups } from '#storage/backup/file';
import { RestoreRefused, restoreStore } from '#storage/backup/restore';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { inspectStore } from '#storage/inspect';
import type { LogStore } from '#storage/log-store';
import { openLogStore } from '#storage/open';
import { writeRestoreNote } from '#storage/restore-note';
import { RecordSource } from '#tests/contract/log-records';
import { readAll } from '#tests/contract/log-store';
import { backupBytes, FakeBackups } from '#tests/support/fakes/backups';

let parent: string;
let directory: string;
let source: RecordSource;
let backups: FakeBackups;
let records: LogRecord[];

beforeEach(async () => {
  parent = await mkdtemp(join(tmpdir(), 'rlog-restore-'));
  directory = join(parent, 'master');
  source = new RecordSource();
  backups = new FakeBackups();
  records = [
    source.epochRecord(),
    source.membersRecord(['secondary-1']),
    ...source.entries(3),
    source.epochRecord(),
    source.entry({ id: 'order-1', message: 'paid: 3 €\u2028' }),
  ];
  await backups.append(...records);
});
afterEach(() => rm(parent, { recursive: true }));

async function keep(name: string, since: Parameters<typeof backupBytes>[1] = null): Promise<string> {
  const path = join(parent, name);
  await writeFile(path, await backupBytes(backups, since));
  return path;
}

async function restore(paths: readonly string[], options: Partial<Parameters<typeof restoreStore>[0]> = {}) {
  const read = await readBackups(nodeFileSystem, paths);
  return restoreStore({
    backups: read,
    directory,
    node: 'master',
    logName: null,
    until: null,
    sameLog: false,
    ...options,
  });
}

/** Opens the folder as its node does. */
async function opened<T>(use: (store: LogStore) => Promise<T>): Promise<T> {
  const { store, report } = await openLogStore({ kind: 'disk', dataDir: directory, logName: 'rlog', logId: null });
  try {
    expect(report).toMatchObject({ tornBytes: 0, replaced: null });
    return await use(store);
  } finally {
    await store.close();
  }
}

const entriesOf = (all: readonly LogRecord[]): Entry[] =>
  all.filter(({ control }) => control === null).map(({ bytes }) => entryOf(bytes));
const withoutEpoch = (all: readonly LogRecord[]) => entriesOf(all).map(({ epoch: _, ...entry }) => entry);

test('a new log has the seqs, ids, times and messages, and this node as its only voter', async () => {
  const startedAt = new Date().toISOString();
  const restored = await restore([await keep('all')]);
  expect(restored).toMatchObject({ logName: 'rlog', first: 1, last: 4, formerMembers: ['secondary-1'] });
  expect(restored.log).not.toBe(backups.store.opened.identity);
  await opened(async (store) => {
    const all = await readAll(store);
    expect(withoutEpoch(all)).toEqual(withoutEpoch(records));
    expect(entriesOf(all).map(({ epoch }) => epoch)).toEqual([2, 2, 2, 3]);
    expect(store.opened.identity).toBe(restored.log);
    expect((store.opened.restoredAt ?? '') >= startedAt).toBe(true);
    const self = { node: 'master', store: store.storeId };
    // As a master has it that has just written these records.
    const { log: identity } = restored;
    const votedFor = `master/${store.storeId}`;
    const reign = backups.store.opened.lastReign;
    expect(store.hardState).toEqual({ epoch: 3, reign, votedFor, log: identity, identity, commit: 9 });
    const configuration = { control: 'members', voters: [self], members: [], formerMembers: ['secondary-1'] };
    expect(store.opened.newestConfiguration().members).toEqual(configuration);
    // Ids that the former masters gave are known as well as those of clients.
    expect([generatedId(`${'0'.repeat(15)}1`, 2), 'order-1'].map((id) => store.seqOfId(id))).toEqual([2, 4]);
  });
  const found = await inspectStore(nodeFileSystem, directory);
  expect(found).toMatchObject({ damages: [], node: 'master', lastSeq: 4, commit: { seq: 4 }, identity: restored.log });
});

test('where any node may lead, the new configuration names this node among all of them', async () => {
  const control = { control: 'members', voters: [], members: ['a'], nodes: ['a', 'b'] } as const;
  source.index += 1;
  await backups.append(controlRecord({ index: source.index, epoch: source.epoch, seq: source.seq }, control));
  expect(await restore([await keep('equal')])).toMatchObject({ formerMembers: ['a', 'b'] });
  await opened(async (store) => {
    expect(store.opened.newestConfiguration().members).toMatchObject({ nodes: ['master'] });
    expect(store.opened.lastSeq).toBe(4);
  });
});

test('the same log has the records as they were, in a store that no one has counted on', async () => {
  const restored = await restore([await keep('all')], { sameLog: true });
  expect(restored.log).toBe(backups.store.opened.identity);
  await opened(async (store) => {
    expect((await readAll(store)).map(({ bytes }) => Buffer.from(bytes))).toEqual(
      records.map(({ bytes }) => Buffer.from(bytes)),
    );
    expect(store.checksum).toBe(backups.store.checksum);
    expect(store.hardState).toMatchObject({ epoch: 2, votedFor: 'master/s1', commit: 7 });
    expect(store.opened.newestConfiguration().members?.voters).not.toContainEqual(
      expect.objectContaining({ store: store.storeId }),
    );
  });
});

test('a backup and its increments are one log, up to a seq or a time', async () => {
  const first = await keep('first');
  const [{ end } = { end: null }] = await readBackups(nodeFileSystem, [first]);
  const later = source.entries(2);
  const ts = '2026-02-01T00:00:00.000Z';
  const last = source.entry();
  await backups.append(...later, { ...last, bytes: Buffer.from(JSON.stringify({ ...entryOf(last.bytes), ts })) });
  const second = await keep('second', end);
  await expect(restore([second])).rejects.toThrow('name the backups before it');
  const restoredUntil = async (until: Parameters<typeof restoreStore>[0]['until']) => {
    const { last } = await restore([first, second], { until });
    await rm(directory, { recursive: true });
    return last;
  };
  expect(await restoredUntil(null)).toBe(7);
  expect(await restoredUntil({ seq: 2 })).toBe(2);
  expect(await restoredUntil({ seq: 5 })).toBe(5);
  expect(await restoredUntil({ time: new Date('2026-01-15') })).toBe(6);
});

test('a trim directly after the seq is undone', async () => {
  await backups.append(source.trimRecord(5));
  expect(await restore([await keep('all')], { until: { seq: 4 } })).toMatchObject({ first: 1, last: 4 });
});

test('a folder that is not empty is left as it is', async () => {
  const file = await keep('all');
  await restore([file]);
  const before = await inspectStore(nodeFileSystem, directory);
  await expect(restore([file])).rejects.toThrow(RestoreRefused);
  expect(await inspectStore(nodeFileSystem, directory)).toEqual(before);
});

test('a restore that fails leaves an empty folder, and one that was killed a folder that no node opens', async () => {
  const file = await keep('all');
  const read = await readBackups(nodeFileSystem, [file]);
  await truncate(file, (read[0]?.framesTo ?? 0) - 1);
  await expect(
    restoreStore({ backups: read, directory, node: 'master', logName: null, until: null, sameLog: false }),
  ).rejects.toThrow(BackupError);
  expect(await readdir(directory)).toEqual([]);

  await restore([await keep('all')]);
  await writeRestoreNote({ fileSystem: nodeFileSystem, directory }, { log: null });
  await expect(opened(async () => undefined)).rejects.toMatchObject({ code: 'unfinished', exitCode: 74 });
  expect((await inspectStore(nodeFileSystem, directory))?.damages).toHaveLength(1);
});
