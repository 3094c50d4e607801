/** A disk store knows the names of its consumers, or says up to where it does not. */

import { NO_HARD_STATE } from '#protocol/hard-state';
import { controlRecord } from '#protocol/record';
import { CONSUMER_NAMES_MAX, ConsumerNames } from '#storage/consumer-names';
import { readSmallFile, replaceSmallFile } from '#storage/disk/io/small-file';
import { RecordSource } from '#tests/contract/log-records';
import { CrashingFileSystem } from './crashing-file-system';
import { DIRECTORY, storeOn } from './disk-harness';
import { flipEntry, LOG, textOf } from './repair/damaged-store';

const FILE = { directory: DIRECTORY, name: 'checkpoint.json' };
const SIZES = { checkpointBytes: 1, memtableSize: 2 };

/** A closed store whose entries 1 and 21 are positions. */
async function written() {
  const [fileSystem, source] = [CrashingFileSystem.empty(), new RecordSource()];
  const store = await storeOn(fileSystem, SIZES);
  await store.append([source.epochRecord(), source.formatRecord()]);
  for (const name of ['early', 'late']) {
    await store.append(
      source.entries(1, () => ({ stream: name, version: 1, position: 0, message: `{"prefix":"${name}"}` })),
    );
    for (let version = 1; version < 20; version += 1)
      await store.append(source.entries(1, () => ({ stream: `${name}-input`, version })));
  }
  await store.settled();
  await store.close();
  return { fileSystem, source };
}

test('a start takes the names from the checkpoint and from what follows it', async () => {
  const { fileSystem, source } = await written();
  const never = await storeOn(fileSystem, { memtableSize: 1_000 });
  await never.append(source.entries(1, () => ({ stream: 'new', version: 1, position: 0 })));
  await never.close();
  expect((await storeOn(fileSystem)).consumers).toMatchObject({ names: ['early', 'late', 'new'], unknownTo: 0 });
});

test('a start needs no search when the runs reach beyond the checkpoint, as after a kill', async () => {
  const { fileSystem, source } = await written();
  const killed = await storeOn(fileSystem, { memtableSize: 2 });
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
  const names = [...store.consumers.names, 'found'];
  store.consumers.note('found', 21);
  store.consumers.markSearched(10, 1_000);
  await store.close();
  expect((await storeOn(fileSystem)).consumers).toMatchObject({
    names,
    unknownTo: 10,
  });
});

/** Removes the first 20 entries. */
async function trim(store, source, { isExact = true, purge = undefined } = {}) {
  await store.append([controlRecord(source.trimRecord(21), { control: 'trim', first: 21, ...(purge && { purge }) })]);
  await store.saveHardState({ ...NO_HARD_STATE, identity: '0000000000000001', commit: source.index });
  await store.dropUpTo(22, isExact);
}

test.each([false, true])(
  'name and input outlast a drop and the loss of the checkpoint (exact: %p)',
  async (isExact) => {
    const { fileSystem, source } = await written();
    const store = await storeOn(fileSystem, SIZES);
    await trim(store, source, { isExact });
    expect(store.baseIndex).toBeGreaterThan(3);
    await store.close();
    await fileSystem.remove(`${DIRECTORY}/${FILE.name}`);
    const { consumers } = await storeOn(fileSystem);
    expect([consumers.names, consumers.factsOf('early', 1).input]).toEqual([['early', 'late'], { prefix: 'early' }]);
  },
);

test.each([false, true])('a purge erases name and input from every file (trimmed before: %p)', async (isTrimmed) => {
  const { fileSystem, source } = await written();
  const store = await storeOn(fileSystem, SIZES);
  if (isTrimmed) await trim(store, source);
  await trim(store, source, { purge: 21 });
  expect(store.consumers.names).toEqual(['late']);
  expect(fileSystem.paths().filter((path) => fileSystem.contentOf(path).includes('early'))).toEqual([]);
});

test('the facts of a consumer are unknown once it has an entry that the node has never seen', () => {
  const consumers = new ConsumerNames();
  consumers.note('mailer', 5, { input: '{}', isRetired: true, since: 5 });
  expect([5, 9].map((seq) => consumers.factsOf('mailer', seq))).toEqual([
    { input: {}, isRetired: true },
    { input: null, isRetired: false },
  ]);
});

test('at the cap a trimmed name gives way, and a retained one does not', () => {
  const consumers = new ConsumerNames(() => ({ first: 2, purge: 1 }));
  for (let seq = 1; seq <= CONSUMER_NAMES_MAX + 2; seq += 1) consumers.note(`c-${seq}`, seq);
  const { names, omittedTo } = consumers;
  expect([names[0], names.at(-1), omittedTo]).toEqual(['c-2', `c-${CONSUMER_NAMES_MAX + 1}`, CONSUMER_NAMES_MAX + 2]);
});

test('a position in a hole that the start finds is left to the search', async () => {
  const [fileSystem, source] = [CrashingFileSystem.empty(), new RecordSource()];
  const sizes = { memtableSize: 1_000 };
  const store = await storeOn(fileSystem, sizes);
  const voters = ['a', 'b', 'c'].map((node) => ({ node, store: 's1' }));
  await store.append([
    source.epochRecord(),
    controlRecord(source.membersRecord([]), { control: 'members', voters, members: [] }),
    source.formatRecord(),
  ]);
  await store.append([source.entry({ stream: 'mail', version: 1, position: 0, message: textOf(1) })]);
  await store.append(source.entries(3));
  await store.saveHardState({ ...NO_HARD_STATE, epoch: 1, log: LOG, identity: LOG, commit: source.index });
  await store.close();
  flipEntry(fileSystem, 1);
  expect((await storeOn(fileSystem, sizes)).consumers).toMatchObject({ names: [], unknownTo: 1 });
});
