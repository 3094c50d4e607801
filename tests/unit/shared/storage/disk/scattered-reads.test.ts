/** Reads of records that lie apart, and lookups of streams that must not block the event loop. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_HARD_STATE } from '#protocol/hard-state';
import type { LogRecord } from '#protocol/record';
import { spacingFor } from '#storage/disk/format/read-points';
import { Segment } from '#storage/disk/format/segment';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { SegmentReader } from '#storage/disk/segments/reading/segment-reader';
import { RecordSource } from '#tests/contract/log-records';
import { plain } from '#tests/contract/log-store';
import { checkStreams, streamEntries } from '#tests/contract/stream-oracle';
import { CrashingFileSystem } from './crashing-file-system';
import { randomOf, storeOn } from './disk-harness';

const cleanUps = [];
afterEach(async () => {
  jest.restoreAllMocks();
  for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp();
});

/** Opens a store on real files, again and again. */
function realStores(sizes) {
  const directory = fs.mkdtempSync(join(tmpdir(), 'scattered-'));
  cleanUps.push(() => fs.rmSync(directory, { recursive: true }));
  return async () => {
    const store = await storeOn(nodeFileSystem, { directory, ...sizes });
    cleanUps.push(() => store.close());
    return store;
  };
}

async function drop(store, index: number, isExact = false) {
  await store.saveHardState({ ...NO_HARD_STATE, identity: '0000000000000001', commit: index });
  await store.dropUpTo(index, isExact);
}

test('concurrent reads equal the log after a restart, a truncation and a purge', async () => {
  const open = realStores({ segmentBytes: 1_500_000, checkpointBytes: 100_000, memtableSize: 1_000 });
  const [source, random] = [new RecordSource(), randomOf(7)];
  const log: LogRecord[] = [];
  let store = await open();
  const append = (count: number) => {
    const records = source.entries(count, () => ({ message: 'é'.repeat(Math.floor(8_000 * random() ** 20)) }));
    log.push(...records);
    return store.append(records);
  };
  const check = async () => {
    const [share, maxBytes] = [random() ** 4, 400_000 * random() ** 2];
    const wanted = log.filter(({ index }) => index > store.baseIndex && random() < share);
    if (random() < 0.5) wanted.reverse();
    const read = await store.readAt(
      wanted.map(({ index }) => index),
      maxBytes,
    );
    let bytes = 0;
    const beyond = wanted.findIndex((record) => {
      bytes += record.bytes.length;
      return bytes > maxBytes;
    });
    const linesOf = (records) => records.map(({ index, bytes }) => `${index} ${Buffer.from(bytes)}`).join('\n');
    expect(linesOf(read)).toBe(linesOf(beyond < 0 ? wanted : wanted.slice(0, beyond + 1)));
  };
  const checkMany = () => Promise.all(Array.from({ length: 12 }, check));

  for (let group = 0; group < 8; group += 1) await append(500);
  await checkMany();
  await store.close();
  store = await open();
  await checkMany();
  await store.truncateAfter(1_200);
  log.length = 1_200;
  source.backTo(log[1_199]);
  for (let group = 0; group < 4; group += 1) await append(500);
  await checkMany();
  await drop(store, 777, true);
  await checkMany();
});

test('a read takes little more of the file than its records, also beside large ones', async () => {
  const [fileSystem, source] = [CrashingFileSystem.empty(), new RecordSource()];
  const store = await storeOn(fileSystem, { segmentBytes: 1e9 });
  const log = source.entries(600, (at) => ({ message: 'x'.repeat(at % 100 === 50 ? 50_000 : 100) }));
  await store.append(log);
  const lengths: number[] = [];
  const open = fileSystem.open.bind(fileSystem);
  fileSystem.open = async (...given) => {
    const file = await open(...given);
    return { ...file, read: (into, at) => lengths.push(into.length) && file.read(into, at) };
  };
  const indexes = [1, 50, 152, 300, 450];
  expect(plain(await store.readAt(indexes, 1e9))).toEqual(plain(indexes.map((index) => log[index - 1])));
  expect(lengths).toHaveLength(indexes.length);
  expect(Math.max(...lengths)).toBeLessThan(2_500);
});

test('damage in a header that a read steps over fails the read only if it hides the wanted record', async () => {
  const log = new RecordSource().entries(3);
  const failingBytesOf = async (damaged: number) => {
    const failing: number[] = [];
    for (let byte = 0; byte < 40; byte += 1) {
      const fileSystem = CrashingFileSystem.empty();
      const store = await storeOn(fileSystem, { segmentBytes: 1e9, cacheBytes: 0 });
      await store.append(log);
      const header = log.slice(0, damaged - 1).reduce((at, { bytes }) => at + 40 + bytes.length, 40);
      fileSystem.flipBit(fileSystem.paths().find((path) => path.endsWith('.log')) ?? '', header + byte, 1);
      const read = await store.readAt([2], 1e9).then(plain, ({ code }) => code);
      if (read === 'damaged') failing.push(byte);
      else expect(read).toEqual(plain([log[1]]));
    }
    return failing;
  };
  const range = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at);
  // The magic, the length and the index, and then the running CRC.
  expect(await failingBytesOf(1)).toEqual([...range(0, 14), ...range(32, 36)]);
  expect(await failingBytesOf(2)).toEqual(range(0, 40));
});

test('reads of many segments keep 32 descriptors, and none of a dropped segment', async () => {
  const [fileSystem, source] = [CrashingFileSystem.empty(), new RecordSource()];
  fileSystem.descriptors = 1_000;
  const store = await storeOn(fileSystem, { segmentBytes: 100, cacheBytes: 0, memtableSize: 1_000 });
  const log = source.entries(100);
  for (const record of log) await store.append([record]);
  const free = fileSystem.descriptors;
  const indexes = log.map(({ index }) => index);
  const readers = 5;
  fileSystem.descriptors = 32 + readers;
  const reads = await Promise.all(Array.from({ length: readers }, () => store.readAt(indexes, 1e9)));
  expect(reads.map(plain)).toEqual(Array(readers).fill(plain(log)));
  await store.settled();
  expect(fileSystem.descriptors).toBe(readers);

  fileSystem.descriptors = free - 32;
  await drop(store, 100, true);
  const runs = fileSystem.paths().filter((path) => path.endsWith('.ids'));
  expect(fileSystem.descriptors).toBe(free - runs.length);
  await store.close();
  expect(fileSystem.descriptors).toBe(1_000);
});

test.each([
  ['a read of another segment', (store) => store.readAt([9], 1e9)],
  ['an append that needs a new segment', (store, source) => store.append(source.entries(1))],
  ['a vote', (store) => store.saveHardState({ ...NO_HARD_STATE, epoch: 2 })],
])('kept descriptors are released when %s finds none free', async (_, work) => {
  const [fileSystem, source] = [CrashingFileSystem.empty(), new RecordSource()];
  const store = await storeOn(fileSystem, { segmentBytes: 100, cacheBytes: 0, memtableSize: 1_000 });
  for (const record of source.entries(10)) await store.append([record]);
  fileSystem.descriptors = 4;
  await store.readAt([1, 2, 3, 4], 1e9);
  expect(fileSystem.descriptors).toBe(0);
  await work(store, source);
});

test('an open that fails at its read of the last record keeps no descriptor', async () => {
  const [fileSystem, source] = [CrashingFileSystem.empty(), new RecordSource()];
  fileSystem.descriptors = 1_000;
  const sizes = { segmentBytes: 1e9, checkpointBytes: 1, memtableSize: 1_000 };
  const store = await storeOn(fileSystem, sizes);
  await store.append([source.epochRecord(), source.formatRecord(), ...source.entries(3)]);
  await store.close();
  jest.spyOn(SegmentReader.prototype, 'read').mockImplementation(function (...given) {
    fileSystem.failing = 'read';
    jest.restoreAllMocks();
    return this.read(...given);
  });
  await expect(storeOn(fileSystem, sizes)).rejects.toMatchObject({ code: 'failed' });
  expect(fileSystem.descriptors).toBe(1_000);
});

test('a long log has its read points further apart', () => {
  expect([0, 2 ** 31, 2 ** 31 + 1, 2 ** 34, 2 ** 50].map(spacingFor)).toEqual([2_048, 2_048, 4_096, 16_384, 65_536]);
  const segment = new Segment({ firstIndex: 2 ** 40, running: 0 });
  const positionAt = (at: number) => ({ index: 2 ** 40 + at - 1, offset: 40 + 512 * at, running: at });
  for (let at = 0; at < 100; at += 1)
    segment.noteFrame({ index: 2 ** 40 + at, offset: 40 + 512 * at, runningBefore: at, size: 512 });
  segment.endAt(positionAt(100));
  expect(segment.positionBefore(2 ** 40 + 47)).toEqual(positionAt(44));
  segment.setSpacing(16_384);
  expect(segment.spanOf(2 ** 40 + 47)).toEqual({
    position: positionAt(32),
    end: 40 + 512 * 64,
    lastIndex: 2 ** 40 + 63,
  });
});

describe('lookups of streams', () => {
  async function written(store, groups: number) {
    const [source, random] = [new RecordSource(), randomOf(1)];
    const log = [source.epochRecord(), source.formatRecord()];
    await store.append([...log]);
    for (let group = 0; group < groups; group += 1) {
      const records = streamEntries(source, log, 150, random);
      log.push(...records);
      await store.append(records);
      await store.settled();
    }
    return log;
  }

  test('and reads of their records never wait for the disk on the event loop', async () => {
    const open = realStores({ segmentBytes: 100_000, memtableSize: 100 });
    const first = await open();
    const log = await written(first, 11);
    await first.close();
    const store = await open();
    const readSync = jest.spyOn(fs, 'readSync');
    await store.lookUp(() => checkStreams(store, log));
    expect(plain(await store.readAt([3, 700, 1_400], 1e9))).toEqual(plain([log[2], log[699], log[1_399]]));
    expect(readSync).not.toHaveBeenCalled();
    store.seqOfId(log.find(({ id }) => id?.startsWith('named')).id);
    expect(readSync).toHaveBeenCalled();
  });

  test('report a corrupt block', async () => {
    const fileSystem = CrashingFileSystem.empty();
    const first = await storeOn(fileSystem, { segmentBytes: 100_000, memtableSize: 100 });
    const log = await written(first, 2);
    await first.close();
    fileSystem.flipBit(fileSystem.paths().find((path) => path.startsWith('/log/streams/')) ?? '', 3, 1);
    const store = await storeOn(fileSystem, { memtableSize: 1_000 });
    await expect(store.lookUp(() => checkStreams(store, log))).rejects.toMatchObject({ code: 'damaged' });
  });
});
