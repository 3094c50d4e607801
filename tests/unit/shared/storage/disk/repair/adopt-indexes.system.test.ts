/** A store takes its indexes from another node's snapshot, and keeps its records and its id. */
import type { DiskLogStore } from '#storage/disk/store';
import { NO_LIMITS } from '#tests/contract/log-records';
import type { CrashingFileSystem } from '../crashing-file-system';
import { CONTROLS, crashesOf, ENTRIES, flipEntry, LOG, repaired, written } from './damaged-store';

const voters = ['a', 'b', 'c'];
const END = Number.MAX_SAFE_INTEGER;

/** A node that has dropped the entries up to `dropped`, and knows that those up to 20 are trimmed. */
async function peerOf(dropped: number, padding = 0): Promise<DiskLogStore> {
  const peer = await repaired((await written({ voters, trimmed: dropped, padding })).fileSystem);
  await peer.saveHardState({ ...peer.hardState, trimmed: { log: LOG, first: 21 } });
  return peer;
}

async function adopt(store: DiskLogStore, peer: DiskLogStore, seq: number): Promise<boolean> {
  const piece = await peer.readSnapshot(CONTROLS + seq, 0);
  if (piece === null) throw new Error('the peer has no snapshot');
  await store.takeSnapshot(piece);
  return store.installIndexes();
}

async function withoutIndex() {
  const made = await written({ voters, trimmed: 10 });
  await made.fileSystem.remove(made.fileSystem.paths().find((path) => path.includes('/streams/')) ?? '');
  await (await repaired(made.fileSystem)).close();
  return made;
}

async function expectWhole(store: DiskLogStore, storeId: string, baseSeq: number): Promise<void> {
  expect([store.storeId, store.baseIndex, store.opened.lastSeq, store.losses]).toEqual([
    storeId,
    CONTROLS + baseSeq,
    ENTRIES,
    [],
  ]);
  expect([3, 15, 30].map((seq) => store.seqOfId(`id-${seq}`))).toEqual([3, 15, 30]);
  expect(['old', 'busy'].map((stream) => store.streamAt(stream, END)?.version)).toEqual([5, 35]);
  expect((await store.read(store.baseIndex + 1, NO_LIMITS))[0]?.seq).toBe(baseSeq + 1);
}

test.each([
  ['no base', 0, 10],
  ['a lower base', 4, 10],
  ['the same base', 10, 10],
  ['a higher base', 17, 17],
])('from a peer with %s, at every crash', async (_, dropped, baseSeq) => {
  const [{ fileSystem, storeId }, peer] = [await withoutIndex(), await peerOf(dropped)];
  const work = async (copy: CrashingFileSystem) => {
    const store = await repaired(copy);
    if (store.damage.lacksIndex) expect(await adopt(store, peer, baseSeq)).toBe(true);
    await store.close();
    return repaired(copy);
  };
  for await (const { left } of crashesOf(fileSystem, 'power loss', work)) {
    await expectWhole(await work(left), storeId, baseSeq);
    expect(left.paths().filter((path) => path.includes('snapshot'))).toEqual([]);
  }
});

test('for a damaged record that the indexes lack and the peer has dropped', async () => {
  const { fileSystem, storeId } = await written({ voters });
  flipEntry(fileSystem, 15);
  const store = await repaired(fileSystem);
  expect(await adopt(store, await peerOf(17), 17)).toBe(true);
  await store.close();
  await expectWhole(await repaired(fileSystem), storeId, 17);
});

test('not from a log with other records, nor from below its own base', async () => {
  const store = await repaired((await withoutIndex()).fileSystem);
  expect([await adopt(store, await peerOf(17, 1), 17), await adopt(store, await peerOf(4), 4)]).toEqual([false, false]);
});

test('a peer sends no snapshot of entries that are not trimmed', async () => {
  expect(await (await peerOf(4)).readSnapshot(CONTROLS + 21, 0)).toBeNull();
});
