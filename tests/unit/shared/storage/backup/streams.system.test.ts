/** Backups of a log that was upgraded to format 3. */
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { summaryOf } from '#cli/commands/inspect-summary';
import { NO_HARD_STATE } from '#protocol/hard-state';
import { controlRecord, entryOf, entryRecord } from '#protocol/record';
import { readBackup } from '#storage/backup/file';
import { restoreStore } from '#storage/backup/restore';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { inspectStore } from '#storage/inspect';
import { openLogStore } from '#storage/open';
import { RecordSource } from '#tests/contract/log-records';
import { backupBytes, FakeBackups } from '#tests/support/fakes/backups';
import { CrashingFileSystem } from '../disk/crashing-file-system';
import { DIRECTORY, storeOn } from '../disk/disk-harness';
import { TrimmedLog } from './trimmed-log';

let parent: string;
let disk: CrashingFileSystem;
let log: FakeBackups;
let source: RecordSource;
let beforeUpgrade: Awaited<ReturnType<typeof readBackup>>;

function append(fields) {
  const { index, bytes } = source.entry();
  return log.append(entryRecord(index, { ...entryOf(bytes), ...fields }));
}

function upgrade() {
  source.index += 1;
  return log.append(controlRecord({ ...source }, { control: 'format', format: 3 }), source.epochRecord());
}

async function backUp(name, since = null) {
  await writeFile(join(parent, name), await backupBytes(log, since));
  return readBackup(nodeFileSystem, join(parent, name));
}

/** Entry 1 is plain, 2 and 3 are a consumer's output and position, and 4 to 63 are one unit. */
beforeEach(async () => {
  parent = await mkdtemp(join(tmpdir(), 'rlog-streams-'));
  disk = CrashingFileSystem.empty();
  log = new FakeBackups(await storeOn(disk));
  source = new RecordSource();
  await log.append(source.epochRecord(), source.membersRecord(['a']), source.entry());
  beforeUpgrade = await backUp('old');
  await upgrade();
  await append({ part: [1, 2], stream: 'a', version: 1 });
  await append({ part: [2, 2], stream: 'consumer', version: 1, position: 1 });
  for (let version = 1; version <= 60; version += 1)
    await append({ part: [version, 60], stream: 'b', version, ts: '2026-02-01T00:00:00.000Z' });
});
afterEach(async () => {
  await log.store.close();
  await rm(parent, { recursive: true });
});

async function trimInsideUnit() {
  const { store } = log;
  await log.append(source.trimRecord(50));
  await store.saveHardState({ ...NO_HARD_STATE, identity: store.opened.identity, commit: store.durableIndex });
  await store.dropUpTo(store.opened.indexOf(49));
  expect(store.opened.seqAt(store.baseIndex)).toBeGreaterThan(4);
}

test('every backup has version 3, also one of a log of format 2', async () => {
  const whole = await backUp('whole');
  const backups = [beforeUpgrade, whole, await backUp('across', beforeUpgrade.end), await backUp('empty', whole.end)];
  const texts = await Promise.all(backups.map(({ path }) => readFile(path, 'latin1')));
  expect(texts.map((text) => JSON.parse(text.split('\n')[0]).version)).toEqual([3, 3, 3, 3]);
});

test('inspect reports the format and a unit inside which the log ends', async () => {
  expect(await inspectStore(disk, DIRECTORY)).toMatchObject({ format: 3, incompleteUnit: null });
  await append({ part: [1, 3] });
  const found = await inspectStore(disk, DIRECTORY);
  expect(found.damages).toEqual([]);
  expect(summaryOf(found)).toMatch(/^incomplete +the atomic append of seq 64 to 66/m);
});

describe.each([false, true])('a restore with sameLog %s', (sameLog) => {
  const WHOLE = { format: 3, last: 63, omitted: 0, position: 1, heads: ['1 at 2', '60 at 63'] };

  async function restored(backups, until = null) {
    const directory = join(parent, 'master');
    const { omitted } = await restoreStore({ backups, directory, node: 'master', logName: null, until, sameLog });
    const { format, damages } = await inspectStore(nodeFileSystem, directory);
    expect(damages).toEqual([]);
    const { store } = await openLogStore({ kind: 'disk', dataDir: directory, logName: 'rlog', logId: null });
    try {
      const { lastIndex, lastSeq: last } = store.opened;
      const positions = ['a', 'b'].flatMap((stream) => store.streamAt(stream, lastIndex) ?? []);
      const heads = positions.map(({ version, index }) => `${version} at ${store.opened.seqAt(index)}`);
      return { format, last, omitted, position: store.positionAt('consumer', lastIndex), heads };
    } finally {
      await store.close();
    }
  }

  it('does not upgrade a log', async () => {
    expect(await restored([beforeUpgrade])).toMatchObject({ format: 2, last: 1 });
  });

  it('follows an incremental chain across the upgrade', async () => {
    expect(await restored([beforeUpgrade, await backUp('across', beforeUpgrade.end)])).toEqual(WHOLE);
  });

  it.each([
    [{ seq: 2 }, { last: 1, omitted: 1, position: null, heads: [] }],
    [{ seq: 62 }, { last: 3, omitted: 59, heads: ['1 at 2'] }],
    [{ seq: 63 }, {}],
    [{ time: new Date('2026-01-15') }, { last: 3, heads: ['1 at 2'] }],
  ])('rounds %j down to a whole unit', async (until, expected) => {
    expect(await restored([await backUp('whole')], until)).toEqual({ ...WHOLE, ...expected });
  });

  it('leaves out a unit inside which the backup ends', async () => {
    await append({ part: [1, 2], stream: 'a', version: 2 });
    expect(await restored([await backUp('torn')])).toEqual({ ...WHOLE, omitted: 1 });
  });

  it('keeps the versions and positions of trimmed entries', async () => {
    await trimInsideUnit();
    expect(await restored([await backUp('trimmed')])).toEqual(WHOLE);
    await rm(join(parent, 'master', 'streams'), { recursive: true });
    expect((await inspectStore(nodeFileSystem, join(parent, 'master'))).damages).toMatchObject([{ file: 'streams' }]);
  });

  it('keeps the streams of a log that was trimmed before its upgrade', async () => {
    await log.store.close();
    ({ backups: log, source } = await TrimmedLog.make());
    await upgrade();
    await append({ stream: 'a', version: 1 });
    expect(await restored([await backUp('trimmed')])).toMatchObject({ format: 3, heads: ['1 at 81'] });
  });

  it('refuses to end inside a unit whose beginning was trimmed', async () => {
    await trimInsideUnit();
    await expect(restored([await backUp('trimmed')], { seq: 62 })).rejects.toThrow('atomic append of entries 4 to 63');
    expect(await readdir(join(parent, 'master'))).toEqual([]);
  });
});
