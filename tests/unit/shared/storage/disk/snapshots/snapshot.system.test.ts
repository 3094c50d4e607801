/** A store that ends before another one's base: it takes a snapshot, and goes on from there. */
import { type HardState, NO_HARD_STATE } from '#protocol/hard-state';
import { openOrSalvage } from '#storage/disk/open-or-salvage';
import type { DiskLogStore } from '#storage/disk/store';
import type { SnapshotPiece } from '#storage/log-store';
import { RecordSource } from '#tests/contract/log-records';
import { checksumOf, plain, readAll } from '#tests/contract/log-store';
import { Crashed, CrashingFileSystem } from '../crashing-file-system';
import { DIRECTORY, openOrSalvageOptions, randomOf, storeOn } from '../disk-harness';

const LOG = '0000000000000001';

/** A store without its first records, and all that it ever had. */
async function trimmed(count = 60) {
  const fileSystem = CrashingFileSystem.empty();
  const store = await storeOn(fileSystem, { pieceBytes: 300 });
  const source = new RecordSource();
  const records = [source.epochRecord(), source.membersRecord(['a'])];
  await store.append(records);
  for (let at = 0; at < count; at += 5) {
    const entries = source.entries(5, (each) => (each === 0 ? {} : { id: `id-${at + each}`, message: `${at}` }));
    records.push(...entries);
    await store.append(entries);
  }
  await store.saveHardState({ ...NO_HARD_STATE, identity: LOG, commit: records.length });
  await store.dropUpTo(records.length - 10);
  return { fileSystem, store, source, records };
}

/** A follower that has the first records alone, and has saved a hard state. */
async function behind(records: Awaited<ReturnType<typeof trimmed>>['records']) {
  const fileSystem = CrashingFileSystem.empty();
  const store = await storeOn(fileSystem);
  await store.append(records.slice(0, 8));
  const hardState: HardState = { epoch: 3, reign: 'r', votedFor: 'a/s', log: LOG, identity: LOG, commit: 4 };
  await store.saveHardState(hardState);
  return { fileSystem, store, hardState };
}

async function transfer(from: DiskLogStore, to: DiskLogStore) {
  let progress = await to.takeSnapshot((await from.readSnapshot(from.baseIndex, 0)) as SnapshotPiece);
  while (progress.outline === null)
    progress = await to.takeSnapshot((await from.readSnapshot(from.baseIndex, progress.next)) as SnapshotPiece);
  return progress.outline;
}

test('the follower has the log from the base on, the ids before it, its store id and its hard state', async () => {
  const { store: master, records } = await trimmed();
  const { fileSystem, store, hardState } = await behind(records);
  const outline = await transfer(master, store);
  const { baseIndex } = master;
  expect(outline.last).toEqual({ index: baseIndex, epoch: 1, reign: LOG, log: LOG });
  await store.installSnapshot();
  await store.close();
  const { opened, replaced } = await openOrSalvage(openOrSalvageOptions(fileSystem));
  const after = opened.store;
  expect(replaced).toMatchObject({ why: 'snapshot', keptIndex: baseIndex });
  expect(after.storeId).toBe(store.storeId);
  expect(after.hardState).toEqual({ ...hardState, commit: baseIndex });
  expect([after.baseIndex, after.durableIndex, after.checksum]).toEqual([
    baseIndex,
    baseIndex,
    checksumOf(records.slice(0, baseIndex)),
  ]);
  await after.append(records.slice(baseIndex));
  expect(after.checksum).toBe(master.checksum);
  for (const { id, seq, control } of records) if (control === null) expect(after.seqOfId(id ?? '')).toBe(seq);
  expect([after.hadText('id-1', { message: '0' }), after.hadText('id-1', { message: '1' })]).toEqual([true, false]);
  await after.close();
  const again = (await openOrSalvage(openOrSalvageOptions(fileSystem))).opened.store;
  expect(plain(await readAll(again, baseIndex + 1))).toEqual(plain(records.slice(baseIndex)));
  expect(fileSystem.paths().filter((path) => /snapshot|salvage/.test(path))).toEqual([]);
});

test('a store that lacks what it has acknowledged gets a new id first', async () => {
  const { store: master, records } = await trimmed();
  const { fileSystem, store } = await behind(records);
  await store.renew();
  await transfer(master, store);
  await store.installSnapshot();
  await store.close();
  const { opened, replaced } = await openOrSalvage(openOrSalvageOptions(fileSystem));
  expect(replaced).toMatchObject({ why: 'renewal-asked', keptIndex: 8 });
  expect(opened.store.storeId).not.toBe(store.storeId);
});

test('a snapshot that is damaged before it is installed leaves the log as it was', async () => {
  const { store: master, records } = await trimmed();
  for (const byte of [0, 20, 400]) {
    const { fileSystem, store, hardState } = await behind(records);
    await transfer(master, store);
    await store.installSnapshot();
    await store.close();
    fileSystem.flipBit(`${DIRECTORY}/snapshot-in`, byte, 1);
    const { store: after } = (await openOrSalvage(openOrSalvageOptions(fileSystem))).opened;
    expect([after.baseIndex, after.hardState]).toEqual([0, hardState]);
    expect(plain(await readAll(after))).toEqual(plain(records.slice(0, 8)));
  }
});

test('a snapshot that is damaged on the disk of its sender is written again', async () => {
  const { store: master, fileSystem, records } = await trimmed();
  await master.readSnapshot(master.baseIndex, 0);
  fileSystem.flipBit(`${DIRECTORY}/snapshot-out`, 400, 1);
  expect((await transfer(master, (await behind(records)).store)).lastIndex).toBe(master.baseIndex);
});

test('a snapshot is sent from a full disk, and leaves no file', async () => {
  const { store: master, fileSystem } = await trimmed();
  fileSystem.space = 0;
  expect(await master.readSnapshot(master.baseIndex, 0)).toMatchObject({ offset: 0 });
  expect(fileSystem.paths().filter((path) => path.includes('snapshot'))).toEqual([]);
});

test('pieces that are lost, repeated, damaged or of another snapshot do no harm', async () => {
  const { store: master, source, records } = await trimmed(200);
  const { store } = await behind(records);
  const piece = async (offset: number) => (await master.readSnapshot(master.baseIndex, offset)) as SnapshotPiece;
  const first = await piece(0);
  expect(first.size).toBeGreaterThan(4 * first.bytes.length);
  expect(await store.takeSnapshot(await piece(first.bytes.length))).toEqual({ next: 0, outline: null });
  const { next } = await store.takeSnapshot(first);
  expect(next).toBe(first.bytes.length);
  expect(await store.takeSnapshot(first)).toEqual({ next, outline: null });
  const second = await piece(next);
  expect(await store.takeSnapshot({ ...second, crc: second.crc + 1 })).toEqual({ next, outline: null });
  expect(await master.readSnapshot(master.baseIndex - 1, next)).toBeNull();
  for (let group = 0; group < 2; group += 1) await master.append(source.entries(20));
  const commit = master.durableIndex;
  await master.saveHardState({ ...master.hardState, commit });
  await master.dropUpTo(commit);
  expect(await master.readSnapshot(second.baseIndex, next)).toBeNull();
  expect((await transfer(master, store)).lastIndex).toBe(master.baseIndex);
});

test('a node that was started again sends the rest of a snapshot', async () => {
  const { fileSystem, store: master, records } = await trimmed(200);
  const { store } = await behind(records);
  const { baseIndex } = master;
  const { next: offset } = await store.takeSnapshot((await master.readSnapshot(baseIndex, 0)) as SnapshotPiece);
  await master.close();
  const { store: again } = (await openOrSalvage(openOrSalvageOptions(fileSystem))).opened;
  const rest = (await again.readSnapshot(baseIndex, offset)) as SnapshotPiece;
  expect(rest).toMatchObject({ offset, size: offset + rest.bytes.length });
  expect((await store.takeSnapshot(rest)).outline?.lastIndex).toBe(baseIndex);
});

test.each(['power loss', 'kill'] as const)(
  'after a crash at any operation (%s) it has the old log or the snapshot, and goes on',
  async (kind) => {
    const { store: master, records } = await trimmed();
    const { baseIndex } = master;
    const seen = new Set<number>();
    for (let crashAt = 1; ; crashAt += 1) {
      const { fileSystem, store, hardState } = await behind(records);
      fileSystem.crashAt = fileSystem.operations + crashAt;
      const isDone = await installed(master, store, fileSystem).then(
        () => true,
        (error: unknown) => {
          if (!isCrash(error)) throw error;
          return false;
        },
      );
      const left = fileSystem.afterCrash(kind, randomOf(crashAt));
      const { opened } = await openOrSalvage({ ...openOrSalvageOptions(left), now: 2_000 });
      const after = opened.store;
      seen.add(after.baseIndex);
      expect(after.storeId).toBe(store.storeId);
      const isInstalled = after.baseIndex === baseIndex;
      expect(after.hardState).toEqual({ ...hardState, commit: isInstalled ? baseIndex : 4 });
      expect(after.durableIndex).toBe(isInstalled ? baseIndex : 8);
      expect(after.seqOfId('id-1')).toBe(2);
      if (isDone) break;
    }
    expect([...seen]).toEqual([0, baseIndex]);
  },
);

async function installed(master: DiskLogStore, store: DiskLogStore, fileSystem: CrashingFileSystem): Promise<void> {
  await transfer(master, store);
  await store.installSnapshot();
  await store.close();
  await openOrSalvage(openOrSalvageOptions(fileSystem));
}

function isCrash(error: unknown): boolean {
  return error instanceof Crashed || (error instanceof Error && isCrash(error.cause));
}
