/** A disk store knows the names of its consumers, or says up to where it does not. */
import { NO_PROMISE } from '#protocol/promised';
import { controlRecord } from '#protocol/record';
import { readSmallFile, replaceSmallFile } from '#storage/disk/small-file';
import { RecordSource } from '#tests/contract/log-records';
import { CrashingFileSystem } from './crashing-file-system';
import { DIRECTORY, storeOn } from './disk-harness';
import { flipEntry, LOG, textOf } from './repair/damaged-store';

const FILE = { directory: DIRECTORY, name: 'checkpoint.json' };
const SIZES = { checkpointBytes: 1, runIds: 2 };

/** A closed store whose entries 1 and 21 are positions. */
async function written() {
  const [fileSystem, source] = [CrashingFileSystem.empty(), new RecordSource()];
  const store = await storeOn(fileSystem, SIZES);
  await store.append([source.epochRecord(), source.formatRecord()]);
  for (const name of ['early', 'late']) {
    await store.append(source.entries(1, () => ({ stream: name, version: 1, position: 0 })));
    for (let version = 1; version < 20; version += 1)
      await store.append(source.entries(1, () => ({ stream: `${name}-input`, version })));
  }
  await store.settled();
  await store.close();
  return { fileSystem, source };
}

test('a start takes the names from the checkpoint and from what follows it', async () => {
  const { fileSystem, source } = await written();
  const never = await storeOn(fileSystem, { runIds: 1_000 });
  await never.append(source.entries(1, () => ({ stream: 'new', version: 1, position: 0 })));
  await never.close();
  expect((await storeOn(fileSystem)).consumers).toMatchObject({ names: ['early', 'late', 'new'], unknownTo: 0 });
});

test('a start needs no search when the runs reach beyond the checkpoint, as after a kill', async () => {
  const { fileSystem, source } = await written();
  const killed = await storeOn(fileSystem, { runIds: 2 });
  await killed.append(source.entries(1, () => ({ stream: 'new', version: 1, position: 0 })));
  for (let version = 1; version < 9; version += 1) await killed.append([source.entry({ stream: 'input', version })]);
  await killed.settled();
  const { consumers } = await storeOn(fileSystem.copy());
  expect(consumers).toMatchObject({ names: ['early', 'late', 'new'], unknownTo: 0 });
});

test.each([
  ['no checkpoint', (fileSystem) => fileSystem.remove(`${DIRECTORY}/${FILE.name}`)],
  [
    'the checkpoint of an earlier release',
    async (fileSystem) => {
      const { consumers: _, ...rest } = await readSmallFile(fileSystem, FILE);
      await replaceSmallFile(fileSystem, FILE, rest);
    },
  ],
])('with %s the names are unknown, and a search of them outlasts a restart', async (_, change) => {
  const { fileSystem } = await written();
  await change(fileSystem);
  const store = await storeOn(fileSystem, SIZES);
  expect(store.consumers.unknownTo).toBeGreaterThanOrEqual(21);
  store.consumers.note('late', 21);
  store.consumers.markSearched(10, 1_000);
  await store.close();
  expect((await storeOn(fileSystem)).consumers).toMatchObject({ names: ['late'], unknownTo: 10 });
});

test.each([false, true])('a drop erases a name from the checkpoint (exact: %p)', async (isExact) => {
  const { fileSystem } = await written();
  const store = await storeOn(fileSystem, { runIds: 2 });
  await store.savePromise({ ...NO_PROMISE, identity: '0000000000000001', commit: 42 });
  await store.dropUpTo(20, isExact);
  expect(store.consumers.names).toEqual(['late']);
  expect(JSON.stringify(await readSmallFile(fileSystem, FILE))).not.toContain('early');
});

test('a position in a hole that the start finds is left to the search', async () => {
  const [fileSystem, source] = [CrashingFileSystem.empty(), new RecordSource()];
  const sizes = { runIds: 1_000 };
  const store = await storeOn(fileSystem, sizes);
  const voters = ['a', 'b', 'c'].map((node) => ({ node, store: 's1' }));
  await store.append([
    source.epochRecord(),
    controlRecord(source.membersRecord([]), { control: 'members', voters, members: [] }),
    source.formatRecord(),
  ]);
  await store.append([source.entry({ stream: 'mail', version: 1, position: 0, message: textOf(1) })]);
  await store.append(source.entries(3));
  await store.savePromise({ ...NO_PROMISE, epoch: 1, log: LOG, identity: LOG, commit: source.index });
  await store.close();
  flipEntry(fileSystem, 1);
  expect((await storeOn(fileSystem, sizes)).consumers).toMatchObject({ names: [], unknownTo: 1 });
});
