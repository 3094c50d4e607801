/** Damage to the index of trimmed entries: the log stays, and a lookup is right or refused. */
import { NO_HARD_STATE } from '#protocol/hard-state';
import { inspectStore } from '#storage/inspect';
import type { CrashingFileSystem } from '../crashing-file-system';
import { DIRECTORY } from '../disk-harness';
import { CONTROLS, ENTRIES, LOG, readableSeqs, repaired, seqsFrom, written } from './damaged-store';

const END = Number.MAX_SAFE_INTEGER;
const LOST = expect.objectContaining({ code: 'lost' });

function runOf(fileSystem: CrashingFileSystem, index: string): string {
  return fileSystem.paths().find((path) => path.startsWith(`/log/${index}/`) && path.endsWith('.ids')) ?? '';
}

/** A trimmed store, reopened after a lookup has met a damaged block. */
async function withDamagedBlock(index: 'ids' | 'streams', voters = ['a']) {
  const made = await written({ trimmed: 10, voters });
  const { fileSystem } = made;
  fileSystem.flipBit(runOf(fileSystem, index), 3, 1);
  const damaged = await repaired(fileSystem);
  expect(() => [damaged.streamAt('old', END), damaged.seqOfId('id-3')]).toThrow(
    expect.objectContaining({ code: 'damaged' }),
  );
  await damaged.close();
  return { ...made, store: await repaired(fileSystem) };
}

test('a sole voter keeps its id and its entries, and refuses only what the damaged block held', async () => {
  const { store, storeId, fileSystem } = await withDamagedBlock('streams');
  expect([store.storeId, store.opened.lastSeq, store.hardState.commit]).toEqual([storeId, ENTRIES, CONTROLS + ENTRIES]);
  expect(() => store.streamAt('old', END)).toThrow(/cannot tell the version of the stream "old"/);
  expect([store.streamAt('busy', END)?.version, store.streamAt('busy', store.baseIndex)?.version]).toEqual([35, 5]);
  expect([store.streamAt('new', END), store.seqOfId('id-3')]).toEqual([null, 3]);
  expect(store.losses).toEqual([
    expect.stringContaining('stream versions and positions of the trimmed entries 1 to 8'),
  ]);
  await expect(store.readSnapshot(store.baseIndex, 0)).rejects.toEqual(LOST);
  expect((await inspectStore(fileSystem, DIRECTORY))?.damages).toMatchObject([{ file: 'streams' }]);
});

test('a lossy run outlives merges, trims and a renewal', async () => {
  const { store: first, fileSystem, source } = await withDamagedBlock('ids');
  await first.close();
  const store = await repaired(fileSystem, { memtableSize: 1 });
  for (let count = 0; count < 20; count += 1) {
    await store.append([source.entry({ id: `later-${count}` })]);
    await store.settled();
  }
  await store.saveHardState({ ...store.hardState, commit: source.index });
  await store.dropUpTo(source.index - 5, true);
  await store.renew();
  await store.close();
  const renewed = await repaired(fileSystem);
  expect(() => renewed.seqOfId('id-3')).toThrow(LOST);
  expect([renewed.seqOfId('id-11'), renewed.seqOfId('later-0'), renewed.seqOfId('unused')]).toEqual([11, 41, null]);
});

test('lost ids are no loss once they have expired', async () => {
  const { store, source } = await withDamagedBlock('ids');
  await store.append([source.trimRecord(21, 15)]);
  await store.saveHardState({ ...NO_HARD_STATE, identity: LOG, commit: source.index });
  await store.dropUpTo(CONTROLS + 20, true);
  expect([store.seqOfId('id-3'), store.seqOfId('id-16'), store.losses]).toEqual([null, 16, []]);
  expect(await store.readSnapshot(store.baseIndex, 0)).toMatchObject({ offset: 0 });
});

test.each(['missing', 'cut short'])('a run that is %s makes every key unknown that no later entry has', async (how) => {
  const { fileSystem, storeId } = await written({ trimmed: 10 });
  const path = runOf(fileSystem, 'streams');
  if (how === 'missing') await fileSystem.remove(path);
  else await (await fileSystem.open(path, 'write')).truncate(2_000);
  const store = await repaired(fileSystem);
  expect([store.storeId, store.streamAt('busy', END)?.version, store.losses.length]).toEqual([storeId, 35, 1]);
  for (const stream of ['old', 'new']) expect(() => store.streamAt(stream, END)).toThrow(LOST);
  expect(fileSystem.sizeOf(`${path}.unreadable`)).toBe(how === 'missing' ? 0 : 2_000);
});

test('one of several voters keeps its log and its id, and waits for the index of another', async () => {
  const { store, storeId, fileSystem } = await withDamagedBlock('streams', ['a', 'b', 'c']);
  expect([store.storeId, store.opened.lastSeq, store.damage]).toEqual([
    storeId,
    ENTRIES,
    { holes: [], lacksIndex: true },
  ]);
  expect(() => store.streamAt('old', END)).toThrow(expect.objectContaining({ code: 'repairing' }));
  expect(await readableSeqs(fileSystem)).toEqual(seqsFrom(11));
});

test.each([
  ['a', false],
  ['b', true],
])('where only "a" votes, node %p asks for an index: %p', async (nodeId, lacksIndex) => {
  const { store, fileSystem } = await withDamagedBlock('streams');
  await store.close();
  expect((await repaired(fileSystem, { nodeId })).damage.lacksIndex).toBe(lacksIndex);
});

test('a snapshot that meets corruption reports it', async () => {
  const { fileSystem } = await written({ trimmed: 10 });
  fileSystem.flipBit(runOf(fileSystem, 'ids'), 3, 1);
  const onDamage = jest.fn();
  const store = await repaired(fileSystem, { onDamage });
  await expect(store.readSnapshot(store.baseIndex, 0)).rejects.toMatchObject({ code: 'damaged' });
  expect(onDamage).toHaveBeenCalledTimes(1);
});
