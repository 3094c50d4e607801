/** What grows with a log's size and age: its indexes and its control records. */
import { NO_HARD_STATE } from '#protocol/hard-state';
import { type DiskSpace, UNLIMITED } from '#storage/disk/io/disk-space';
import { verifySnapshot } from '#storage/disk/snapshots/snapshot';
import type { DiskLogStore } from '#storage/disk/store';
import { RecordSource } from '#tests/contract/log-records';
import { CrashingFileSystem } from './crashing-file-system';
import { countReads, DIRECTORY, openOn, type SmallSizes, storeOn } from './disk-harness';

const LOG = '0000000000000001';
const END = Number.MAX_SAFE_INTEGER;
const SIZES = { segmentBytes: 2 ** 20, memtableSize: 1_000 };

const commit = (store: DiskLogStore) =>
  store.saveHardState({ ...NO_HARD_STATE, identity: LOG, commit: store.durableIndex });
const runsOf = (fileSystem: CrashingFileSystem) =>
  fileSystem.paths().filter((path) => path.startsWith(`${DIRECTORY}/ids/`));

/** Entries with ids, in streams of two. */
async function appendTo(store: DiskLogStore, source: RecordSource, thousands: number): Promise<void> {
  for (let left = thousands; left > 0; left -= 1) {
    const next = () => ({ id: `id-${source.seq}`, stream: `s-${source.seq >> 1}`, version: 1 + (source.seq % 2) });
    await store.append(source.entries(1_000, next));
    await store.settled();
  }
}

async function withStreams(thousands: number, sizes: SmallSizes = {}) {
  const [fileSystem, source] = [CrashingFileSystem.empty(), new RecordSource()];
  const counts = countReads(fileSystem);
  const store = await storeOn(fileSystem, { ...SIZES, ...sizes });
  await store.append([source.epochRecord(), source.membersRecord([]), source.formatRecord()]);
  await appendTo(store, source, thousands);
  await commit(store);
  return { fileSystem, source, store, counts };
}

test('after a prefetch, the lookups of an append read no block on the event loop', async () => {
  const { store, counts } = await withStreams(12);
  const entries = Array.from({ length: 1_000 }, (_, at) => ({
    id: at % 2 === 0 ? `id-${11 * at}` : `new-${at}`,
    stream: `s-${7 * at}`,
  }));
  await store.prefetch(entries);
  expect(entries.map(({ id, stream }) => [store.seqOfId(id), store.streamAt(stream, END)?.version])).toEqual(
    entries.map((_, at) => [at % 2 === 0 ? 11 * at + 1 : null, 7 * at < 6_000 ? 2 : undefined]),
  );
  expect([counts.syncBytes, store.prefetch(entries)]).toEqual([0, null]);
});

test.each([
  ['in memory', 0],
  ['flushed to a run', 4],
])('an id that is appended between its prefetch and its lookup is found: %s', async (_, thousands) => {
  const { store, source } = await withStreams(4);
  await store.prefetch([{ id: 'late' }]);
  await store.append(source.entries(1, () => ({ id: 'late' })));
  await appendTo(store, source, thousands);
  expect(store.seqOfId('late')).toBe(4_001);
});

test('ids are indexed under their own hashes when a prefetched one is not appended', async () => {
  const { store, source } = await withStreams(4);
  const ids = ['a', 'refused', 'b', 'c'];
  await store.prefetch(ids.map((id) => ({ id })));
  expect(ids.map((id) => store.seqOfId(id))).toEqual([null, null, null, null]);
  for (const id of 'abc') await store.append(source.entries(1, () => ({ id })));
  expect(ids.map((id) => store.seqOfId(id))).toEqual([4_001, null, 4_002, 4_003]);
});

test('a snapshot is sent from a full disk, stays the same across merges, and is measured once', async () => {
  const { fileSystem, source, store, counts } = await withStreams(30);
  await store.dropUpTo(25_000, true);
  const paths = fileSystem.paths();
  [fileSystem.space, counts.bytes] = [0, 0];
  const [first] = await Promise.all([store.readSnapshot(25_000, 0), store.readSnapshot(25_000, 0)]);
  const measuredBytes = counts.bytes;
  await store.readSnapshot(25_000, 0);
  expect(counts.bytes - measuredBytes).toBeLessThan(measuredBytes / 4);
  expect(fileSystem.paths()).toEqual(paths);
  fileSystem.space = Number.POSITIVE_INFINITY;
  await appendTo(store, source, 40);
  const file = await fileSystem.open('/copy', 'create');
  const size = first?.size ?? 0;
  for (let offset = 0; offset < size; offset = await file.size()) {
    const piece = offset === 0 ? first : await store.readSnapshot(25_000, offset);
    if (piece === null) throw new Error(`no piece at ${offset}`);
    await file.write(piece.bytes, offset);
  }
  expect((await verifySnapshot({ file, from: 0, size })).outline.lastIndex).toBe(25_000);
  expect(Math.round(size / 24 / 100)).toBe(375);
});

describe('a large run after a start', () => {
  const sizes = { ...SIZES, checkpointBytes: 1_000 };
  const BLOCKS = Math.ceil(64_000 / 170);
  const seqsOf = (store: DiskLogStore, step: number) =>
    Array.from({ length: 64_000 / step }, (_, at) => store.seqOfId(`id-${at * step}`));
  const expectedSeqs = (step: number) => Array.from({ length: 64_000 / step }, (_, at) => at * step + 1);
  let written: CrashingFileSystem;

  beforeAll(async () => {
    const { fileSystem, store } = await withStreams(64, sizes);
    await store.close();
    written = fileSystem;
  });

  test('costs its fences, and its filter only once lookups need it', async () => {
    const fileSystem = written.copy();
    const counts = countReads(fileSystem);
    const store = await storeOn(fileSystem, sizes);
    expect([runsOf(fileSystem).length, counts.bytes < 20_000]).toEqual([1, true]);
    expect(seqsOf(store, 1_000)).toEqual(expectedSeqs(1_000));
    await new Promise(setImmediate);
    counts.syncBytes = 0;
    expect([store.seqOfId('unused'), counts.syncBytes]).toEqual([null, 0]);
  });

  test.each([0, 1, 188, BLOCKS - 1].flatMap((fence) => [0, 1].map((byte) => [fence, byte])))(
    'gives no wrong answer when fence %d is damaged in byte %d, and the next open rebuilds it',
    async (fence, byte) => {
      const fileSystem = written.copy();
      fileSystem.flipBit(runsOf(fileSystem)[0] ?? '', BLOCKS * 4_096 + 6 * fence + byte, 7);
      const store = await storeOn(fileSystem, sizes);
      for (let seq = 1; seq <= 64_000; seq += 16) {
        const found = await (async () => store.seqOfId(`id-${seq - 1}`))().catch(({ code }) => code);
        if (found !== 'damaged') expect(found).toBe(seq);
      }
      await expect(store.verify(async () => undefined)).rejects.toMatchObject({ code: 'damaged' });
      await store.close();
      expect(seqsOf(await storeOn(fileSystem, sizes), 16)).toEqual(expectedSeqs(16));
    },
  );
});

test('a merge waits for free space above the reserve, and leaves nothing when the space runs out under it', async () => {
  let spares: DiskSpace['spares'] = () => false;
  const { fileSystem, source, store } = await withStreams(9, {
    space: { ...UNLIMITED, spares: (bytes) => spares(bytes) },
  });
  expect(runsOf(fileSystem)).toHaveLength(9);
  spares = (bytes) => bytes > 0;
  await appendTo(store, source, 1);
  expect(runsOf(fileSystem)).toHaveLength(10);
  spares = () => true;
  await appendTo(store, source, 1);
  expect([runsOf(fileSystem).length, store.seqOfId('id-0')]).toEqual([4, 1]);
});

describe('after 20,000 trims', () => {
  const sizes = { segmentBytes: 2 ** 20, checkpointBytes: 1_000 };

  async function old() {
    const [fileSystem, source] = [CrashingFileSystem.empty(), new RecordSource()];
    const store = await storeOn(fileSystem, sizes);
    await store.append([source.epochRecord(), source.membersRecord([]), ...source.entries(2)]);
    await store.append(
      Array.from({ length: 20_000 }, () => [source.entry(), source.trimRecord(source.seq, source.seq - 1)]).flat(),
    );
    await commit(store);
    await store.dropUpTo(source.index, true);
    await store.append([source.epochRecord(), ...source.entries(200)]);
    await commit(store);
    return { fileSystem, store };
  }

  test('a trim takes 30 bytes of the base and none of a checkpoint, and the log opens the same', async () => {
    const { fileSystem, store } = await old();
    await store.close();
    expect(fileSystem.sizeOf(`${DIRECTORY}/base.json`)).toBeLessThan(30 * 20_000);
    expect(fileSystem.sizeOf(`${DIRECTORY}/checkpoint.json`)).toBeLessThan(1_000);
    const { store: again, unreadBytes } = await openOn(fileSystem, sizes);
    const { opened } = again;
    expect(unreadBytes).toBeGreaterThan(0);
    expect([
      opened.lastSeq,
      opened.lastEpoch,
      opened.indexOf(10_000),
      opened.firstSeqAt(END),
      opened.idsFromAt(END),
    ]).toEqual([20_202, 2, 19_999, 20_002, 20_001]);
  });

  test('the next one needs less space than the base takes', async () => {
    const { fileSystem, store } = await old();
    fileSystem.space = 50_000;
    await store.dropUpTo(store.durableIndex - 10, true);
    expect(store.baseIndex).toBe(store.durableIndex - 10);
  });
});
