/**
 * An exact drop: the dropped records leave every file, with little free space, and a crash costs no other
 * record.
 */
import { NO_HARD_STATE } from '#protocol/hard-state';
import { TrimmedError } from '#storage/log-store';
import { NO_LIMITS, RecordSource } from '#tests/contract/log-records';
import { checksumOf, plain, readAll } from '#tests/contract/log-store';
import { CrashingFileSystem } from './crashing-file-system';
import { openOn, randomOf, type SmallSizes, storeOn } from './disk-harness';

const LOG = '0000000000000001';
const KIB = 1024;
const textOf = (seq: number) => `<text ${seq}>`;

/** 40 committed entries with client ids, behind two control records. */
async function written(sizes: SmallSizes = {}, padding = 0) {
  const fileSystem = CrashingFileSystem.empty();
  const store = await storeOn(fileSystem, sizes);
  const source = new RecordSource();
  const records = [source.epochRecord(), source.membersRecord(['a'])];
  await store.append(records);
  for (let seq = 1; seq <= 40; seq += 1) {
    const entries = source.entries(1, () => ({ id: `id-${seq}`, message: textOf(seq) + 'x'.repeat(padding) }));
    records.push(...entries);
    await store.append(entries);
  }
  await store.saveHardState({ ...NO_HARD_STATE, identity: LOG, commit: records.length });
  return { fileSystem, store, source, records };
}

/** The seqs whose text is in some file. */
function seqsOn(fileSystem: CrashingFileSystem) {
  const contents = fileSystem.paths().map((path) => fileSystem.contentOf(path));
  return seqsFrom(1).filter((seq) => contents.some((content) => content.includes(textOf(seq))));
}

const seqsFrom = (first: number) => Array.from({ length: 41 - first }, (_, at) => first + at);

describe.each([
  ['one segment', { segmentBytes: 2 ** 20, aheadBytes: 4 * KIB }],
  ['many segments', { checkpointBytes: 1_500 }],
])('in %s', (_, sizes) => {
  test.each([3, 4, 20, 41, 42])('exactly the records up to %i leave the disk, and the log goes on', async (index) => {
    const { fileSystem, store, source, records } = await written(sizes);
    await store.dropUpTo(index, true);
    expect(store.baseIndex).toBe(index);
    expect(seqsOn(fileSystem.afterCrash('power loss', randomOf(index)))).toEqual(seqsFrom(index - 1));
    records.push(...source.entries(3));
    await store.append(records.slice(-3));
    expect(plain(await readAll(store, index + 1))).toEqual(plain(records.slice(index)));
    await store.close();
    const again = await storeOn(fileSystem, sizes);
    expect(plain(await readAll(again, index + 1))).toEqual(plain(records.slice(index)));
    expect([again.checksum, again.seqOfId('id-1'), again.seqOfId('id-40')]).toEqual([checksumOf(records), 1, 40]);
  });

  test.each([
    ['kill', 20],
    ['power loss', 20],
    ['power loss', 38],
    ['power loss', 42],
  ] as const)('a %s at any step of a drop to %i loses no later record', async (kind, index) => {
    const before = await written(sizes);
    await before.store.close();
    for (let crashAt = 1, isDone = false; !isDone; crashAt += 1) {
      const fileSystem = before.fileSystem.copy();
      const store = await storeOn(fileSystem, sizes);
      fileSystem.crashAt = fileSystem.operations + crashAt;
      isDone = (await Promise.allSettled([store.dropUpTo(index, true)]))[0].status === 'fulfilled';
      const left = fileSystem.afterCrash(kind, randomOf(crashAt));
      const again = await storeOn(left, sizes);
      expect(again.baseIndex).toBeLessThanOrEqual(index);
      expect(plain(await readAll(again, again.baseIndex + 1))).toEqual(plain(before.records.slice(again.baseIndex)));
      await again.dropUpTo(index, true);
      expect(seqsOn(left)).toEqual(seqsFrom(index - 1));
    }
  });
});

test('a segment far larger than the free space is split piece by piece, also after a checkpoint', async () => {
  const sizes = { segmentBytes: 2 ** 26, checkpointBytes: 64 * KIB };
  const { fileSystem, store: first, records } = await written(sizes, 40 * KIB);
  await first.close();
  const { store, unreadBytes } = await openOn(fileSystem, sizes);
  expect(unreadBytes).toBeGreaterThan(1_000 * KIB);
  fileSystem.space = 200 * KIB;
  await store.dropUpTo(5, true);
  expect(seqsOn(fileSystem)).toEqual(seqsFrom(4));
  await store.close();
  const again = await openOn(fileSystem, sizes);
  expect(again.unreadBytes).toBeGreaterThan(1_000 * KIB);
  expect(plain(await readAll(again.store, 6))).toEqual(plain(records.slice(5)));
});

test('without any free space it fails as full, and works later', async () => {
  const { fileSystem, store, records } = await written({ segmentBytes: 2 ** 20 });
  // A merge would free its inputs.
  await store.settled();
  fileSystem.space = 500;
  await expect(store.dropUpTo(20, true)).rejects.toMatchObject({ code: 'full', fatal: false });
  expect(fileSystem.paths().filter((path) => path.includes('split'))).toEqual([]);
  expect(plain(await readAll(store, 1))).toEqual(plain(records));
  fileSystem.space = Number.POSITIVE_INFINITY;
  await store.dropUpTo(20, true);
  expect(seqsOn(fileSystem)).toEqual(seqsFrom(19));
});

test('reads, appends and a truncation go on beside it, whenever they begin', async () => {
  const sizes = { segmentBytes: 2 ** 20, cacheBytes: 0 };
  const before = await written(sizes);
  const tail = before.source.entries(4);
  await before.store.append(tail);
  await before.store.close();
  before.source.backTo(before.records.at(-1) ?? null);
  const later = [before.source.epochRecord(), ...before.source.entries(2)];
  for (const index of [20, 42]) {
    for (let turns = 0; turns < 150; turns += 3) {
      const fileSystem = before.fileSystem.copy();
      const store = await storeOn(fileSystem, sizes);
      const dropped = store.dropUpTo(index, true);
      for (let turn = 0; turn < turns; turn += 1) await Promise.resolve();
      const read = store.read(30, { ...NO_LIMITS, to: 42 }).catch((error) => error);
      const checksum = store.checksumAt(42);
      await Promise.all([dropped, store.truncateAfter(42), store.append(later)]);
      const found = await read;
      const isGone = index === 42 && found instanceof TrimmedError;
      expect(isGone ? 30 : found[0].index).toBe(30);
      expect(await checksum).toBe(checksumOf(before.records));
      const again = await storeOn(fileSystem.afterCrash('power loss', randomOf(turns)), sizes);
      expect(plain(await readAll(again, index + 1))).toEqual(plain([...before.records, ...later].slice(index)));
    }
  }
});

test('a damaged record is not copied as a good one', async () => {
  const { fileSystem, store } = await written({ segmentBytes: 2 ** 20 }, 10);
  const path = fileSystem.paths().find((name) => name.endsWith('.log')) ?? '';
  fileSystem.flipBit(path, fileSystem.sizeOf(path) - 3, 1);
  await store.dropUpTo(20, true);
  const reopened = await storeOn(fileSystem.copy());
  await expect(reopened.readAt([store.durableIndex], 1)).rejects.toMatchObject({ code: 'repairing' });
});

test('the store finds the record that keeps a number of bytes, inside a segment too', async () => {
  const { store } = await written({ segmentBytes: 2 ** 20 }, 40 * KIB);
  await store.dropUpTo(store.indexKeeping(800 * KIB), true);
  expect(store.bytes).toBeGreaterThanOrEqual(800 * KIB);
  expect(store.bytes).toBeLessThan(900 * KIB);
  expect(store.indexKeeping(2 ** 30)).toBe(store.baseIndex);
});
