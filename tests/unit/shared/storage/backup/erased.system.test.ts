/** Backups of a log with erase records show it before an erasure or after it, and never in between. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_HARD_STATE } from '#protocol/hard-state';
import { entryOf, type LogRecord } from '#protocol/record';
import { Erasure } from '#storage/backup/erasure';
import { readBackup, readBackups, scanBackup } from '#storage/backup/file';
import { decodeEnd } from '#storage/backup/format';
import { restoreStore } from '#storage/backup/restore';
import { BackupSource } from '#storage/backup/source';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { inspectStore } from '#storage/inspect';
import type { LogStore } from '#storage/log-store';
import { openLogStore } from '#storage/open';
import { RecordSource } from '#tests/contract/log-records';
import { readAll } from '#tests/contract/log-store';
import { backupBytes, FakeBackups } from '#tests/support/fakes/backups';
import { CrashingFileSystem } from '../disk/crashing-file-system';
import { storeOn } from '../disk/disk-harness';

const SECRET = 'secret';
const ENTRIES = 60;
/** Every tenth entry has the secret. */
const isSecret = (seq: number): boolean => seq % 10 === 5;

let parent: string;
let source: RecordSource;
let records: LogRecord[];
let node: FakeBackups;

async function nodeWith(segmentBytes: number, held: readonly LogRecord[]): Promise<FakeBackups> {
  const backups = new FakeBackups(await storeOn(CrashingFileSystem.empty(), { segmentBytes, pieceBytes: 300 }));
  for (const record of held) await backups.append(record);
  return backups;
}

beforeEach(async () => {
  parent = await mkdtemp(join(tmpdir(), 'rlog-erased-'));
  source = new RecordSource();
  records = [source.epochRecord(), source.formatRecord(), source.membersRecord(['a'])];
  for (let seq = 1; seq <= ENTRIES; seq += 1) {
    const content = isSecret(seq) ? { stream: 'gone', version: (seq + 5) / 10, message: SECRET } : {};
    records.push(source.entry({ id: `id-${seq}`, message: `text ${seq}`, ...content }));
  }
  node = await nodeWith(1_500, records);
});
afterEach(async () => {
  await node.store.close();
  await rm(parent, { recursive: true });
});

const commit = ({ store }: FakeBackups): Promise<void> =>
  store.saveHardState({ ...NO_HARD_STATE, identity: store.opened.identity, commit: store.durableIndex });

async function append(record: LogRecord): Promise<LogRecord> {
  records.push(record);
  await node.append(record);
  return record;
}

const appendErasure = (): Promise<LogRecord> => append(source.eraseRecord({ streams: ['gone'] }));

async function erase(): Promise<LogRecord> {
  const record = await appendErasure();
  await commit(node);
  await node.store.erase();
  return record;
}

async function trim(first: number): Promise<void> {
  await append(source.trimRecord(first));
  await commit(node);
  await node.store.dropUpTo((node.store.opened.indexOf(first) as number) - 1, true);
}

async function keep(name: string, bytes: Buffer) {
  await writeFile(join(parent, name), bytes);
  const backup = await readBackup(nodeFileSystem, join(parent, name));
  await scanBackup(nodeFileSystem, backup);
  return backup;
}

/** Restores the kept backups, and checks the folder before and after `use`. */
async function withRestored(
  names: readonly string[],
  options: Partial<Parameters<typeof restoreStore>[0]>,
  use: (store: LogStore, messages: readonly string[]) => unknown,
): Promise<void> {
  const backups = await readBackups(
    nodeFileSystem,
    names.map((name) => join(parent, name)),
  );
  const directory = join(parent, 'master');
  await restoreStore({ backups, directory, node: 'master', logName: null, until: null, sameLog: false, ...options });
  expect(await inspectStore(nodeFileSystem, directory)).toMatchObject({ damages: [] });
  const { store } = await openLogStore({ kind: 'disk', dataDir: directory, logName: 'rlog', logId: null });
  try {
    await store.erase();
    expect(store.erasure.isPending).toBe(false);
    const entries = (await readAll(store, store.baseIndex + 1)).filter(({ control }) => control === null);
    await use(
      store,
      entries.map(({ bytes }) => entryOf(bytes).message),
    );
  } finally {
    await store.close();
  }
  expect(await inspectStore(nodeFileSystem, directory)).toMatchObject({ damages: [] });
}

const erasedMessages = (): string[] =>
  Array.from({ length: ENTRIES }, (_, at) => (isSecret(at + 1) ? '' : `text ${at + 1}`));

test.each([
  ['a whole log', 1],
  ['a trimmed log', 20],
])('%s gives no full backup until it has applied a committed erasure', async (_, first) => {
  if (first > 1) await trim(first);
  expect((await backupBytes(node)).toString()).toMatch(/^\{"format":"rlog-backup","version":3,(?!.*"erasure")/);
  const { index } = await appendErasure();
  await expect(backupBytes(node)).rejects.toThrow('erasing');
  await commit(node);
  await expect(backupBytes(node)).rejects.toThrow('erasing');
  expect((await keep('commit', await backupBytes(node, 'commit'))).header.erasure?.index).toBe(index);

  await node.store.erase();
  const bytes = await backupBytes(node);
  expect(bytes.toString()).toMatch(/^\{"format":"rlog-backup","version":4,/);
  expect(bytes.includes(SECRET)).toBe(false);
  expect((await keep('full', bytes)).header.erasure).toEqual({ index, seq: ENTRIES });
});

test('a node that may have blanks without their erase record gives no backup', async () => {
  const { store } = node;
  const view = { outline: store.opened, commitIndex: store.durableIndex };
  const settings = { nodeId: 'a', logName: 'rlog' };
  const behind = new BackupSource({ store, view, settings, restart: jest.fn(), mayLackErasure: () => true });
  await expect(backupBytes(behind)).rejects.toThrow('catching-up');
});

test('no increment crosses an erasure, and any node continues the chain after it', async () => {
  const before = await keep('before', await backupBytes(node));
  await erase();
  await expect(backupBytes(node, before.end)).rejects.toThrow('erased');
  const full = await keep('full', await backupBytes(node));
  await append(source.entry({ message: 'later' }));
  // This node has other segments, and has not applied the erasure.
  const other = await nodeWith(4_000, records);
  await keep('increment', await backupBytes(other, full.end));
  await other.store.close();
  await withRestored(['full', 'increment'], {}, (_, messages) =>
    expect(messages).toEqual([...erasedMessages(), 'later']),
  );
});

test.each([
  ['before its first record is read', 1, 0, true],
  ['between two of its chunks', 1, 2, true],
  ['while its snapshot is read', 40, 2, true],
  ['while its snapshot is read, and is not applied yet', 40, 2, false],
])('a backup stops visibly if an erasure comes %s', async (_, first, chunksBefore, isApplied) => {
  if (first > 1) await trim(first);
  const begun = await node.begin(null, new Date());
  if ('refused' in begun) throw new Error(begun.refused);
  const chunks: Buffer[] = [];
  while (chunks.length < chunksBefore) chunks.push((await begun.chunks.next()).value);
  await (isApplied ? erase() : appendErasure().then(() => commit(node)));
  const bytes = Buffer.concat([...chunks, ...(await Array.fromAsync(begun.chunks))]);
  expect(decodeEnd(bytes)?.end).toEqual({ stopped: 'erased' });
  await expect(keep('stopped', bytes)).rejects.toThrow('entries were erased while it was copied');
});

test('a running backup completes as the log before an erasure that waits for it', async () => {
  const expected = await backupBytes(node);
  const begun = await node.begin(null, new Date('2026-05-01T12:00:00Z'));
  if ('refused' in begun) throw new Error(begun.refused);
  await appendErasure();
  await commit(node);
  expect(Buffer.concat(await Array.fromAsync(begun.chunks))).toEqual(expected);
});

describe.each([
  ['a whole log', 1],
  ['a log that was trimmed before the erase record', 20],
  ['a log that was trimmed beyond the erase record', ENTRIES + 2],
])('the restore of %s', (_, first) => {
  let erasure: LogRecord;
  let expected: readonly string[];

  beforeEach(async () => {
    erasure = await erase();
    await append(source.entry({ stream: 'gone', version: 7, message: 'again' }));
    await append(source.entry({ message: 'last' }));
    if (first > 1) await trim(first);
    await keep('full', await backupBytes(node));
    expected = [...erasedMessages(), 'again', 'last'].slice(first - 1);
  });

  test('as a new log has the blanks, and nothing left to erase', async () => {
    await withRestored(['full'], {}, (store, messages) => {
      expect(messages).toEqual(expected);
      expect([store.opened.erasureAt(), store.seqOfId('id-5')]).toEqual([0, 5]);
      expect(store.hadText('id-5', { stream: 'gone', message: SECRET })).toBeNull();
    });
  });

  test('as the same log has the checksums of its former members, and finishes the erasure', async () => {
    await withRestored(['full'], { sameLog: true }, (store, messages) => {
      expect(messages).toEqual(expected);
      expect([store.erasure.finishedIndex, store.checksum]).toEqual([erasure.index, node.store.checksum]);
    });
    const found = await inspectStore(nodeFileSystem, join(parent, 'master'));
    expect(found?.erasure).toEqual({ index: erasure.index, isFinished: true });
  });
});

test.each([false, true])(
  'a restore to a moment before the erasure keeps the blanks (same log: %s)',
  async (sameLog) => {
    await erase();
    await keep('full', await backupBytes(node));
    await withRestored(['full'], { until: { seq: 30 }, sameLog }, (_, messages) =>
      expect(messages).toEqual(erasedMessages().slice(0, 30)),
    );
  },
);

test('an old erase record does not blank the mask that a restore writes', async () => {
  await erase();
  await keep('full', await backupBytes(node));
  const erasure = new Erasure(new Map([[5, { line: 1, id: 'id-5', message: 'mask' }]]), new Set());
  await withRestored(['full'], { erasure }, (_, messages) =>
    expect(messages).toEqual(erasedMessages().with(4, 'mask')),
  );
});
