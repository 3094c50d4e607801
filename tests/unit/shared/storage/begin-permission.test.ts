import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_HARD_STATE } from '#protocol/hard-state';
import { createBeginPermission } from '#storage/begin-permission';
import { openLogStore } from '#storage/open';
import { writeBeginPermission } from '#storage/write-begin-permission';
import { RecordSource } from '#tests/contract/log-records';
import { CrashingFileSystem } from './disk/crashing-file-system';
import { DIRECTORY, randomOf, storeOn } from './disk/disk-harness';

let parent: string;
let dataDir: string;

beforeEach(async () => {
  parent = await mkdtemp(join(tmpdir(), 'rlog-begin-'));
  dataDir = join(parent, 'made', 'log');
});
afterEach(() => rm(parent, { recursive: true }));

const open = async () => (await openLogStore({ kind: 'disk', dataDir, logName: 'rlog', logId: null })).store;

test('the permission is there for a new folder until it is consumed, through restarts', async () => {
  await writeBeginPermission(dataDir);
  await writeBeginPermission(dataDir);
  for (let start = 0; start < 2; start += 1) {
    const store = await open();
    expect(store.mayBootstrap).toBe(true);
    await store.close();
  }
  const store = await open();
  await store.consumePermission();
  await store.consumePermission();
  expect(store.mayBootstrap).toBe(false);
  await store.close();
  expect(await readdir(dataDir)).not.toContain('begin');
  const again = await open();
  expect(again.mayBootstrap).toBe(false);
  await again.close();
});

test('a store that is still blank takes the permission too', async () => {
  await (await open()).close();
  await writeBeginPermission(dataDir);
  const store = await open();
  expect(store.mayBootstrap).toBe(true);
  await store.close();
});

test.each([
  ['a log', async (store: Awaited<ReturnType<typeof open>>) => store.append([new RecordSource().epochRecord()])],
  [
    'an identity and no record',
    async (store: Awaited<ReturnType<typeof open>>) => store.saveHardState({ ...NO_HARD_STATE, identity: 'aa' }),
  ],
])('a folder whose store has %s is refused the permission', async (_, fill) => {
  const store = await open();
  await fill(store);
  await store.close();
  const names = await readdir(dataDir);
  await expect(writeBeginPermission(dataDir)).rejects.toThrow(/already holds a log.*Nothing was written/);
  expect(await readdir(dataDir)).toEqual(names);
});

test('a folder that cannot be read is refused the permission, until its node has rebuilt the store', async () => {
  await (await open()).close();
  await rm(join(dataDir, 'promise.json'));
  await expect(writeBeginPermission(dataDir)).rejects.toThrow(/damaged.*Start its node, .* or use another folder/);
  expect(await readdir(dataDir)).not.toContain('begin');
  // A node opens its store when it starts.
  await (await open()).close();
  for (const folder of [dataDir, join(parent, 'other')]) {
    await writeBeginPermission(folder);
    expect(await readdir(folder)).toContain('begin');
  }
});

test('a store with a configuration may not bootstrap a log, whatever lies beside it', async () => {
  const fileSystem = CrashingFileSystem.empty();
  const source = new RecordSource();
  const store = await storeOn(fileSystem);
  await store.append([source.epochRecord()]);
  await createBeginPermission({ fileSystem, directory: DIRECTORY });
  expect((await storeOn(fileSystem)).mayBootstrap).toBe(true);
  await store.append([source.membersRecord(['a'])]);
  expect((await storeOn(fileSystem)).mayBootstrap).toBe(false);
});

test('a permission that was consumed does not come back after a power loss', async () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const fileSystem = CrashingFileSystem.empty();
    await createBeginPermission({ fileSystem, directory: DIRECTORY });
    const store = await storeOn(fileSystem);
    await store.consumePermission();
    expect((await storeOn(fileSystem.afterCrash('power loss', randomOf(seed)))).mayBootstrap).toBe(false);
  }
});
