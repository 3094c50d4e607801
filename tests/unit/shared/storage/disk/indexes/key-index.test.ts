import * as fc from 'fast-check';
import { KeyIndex } from '#storage/disk/indexes/key-index';
import { CrashingFileSystem } from '../crashing-file-system';
import { randomOf } from '../disk-harness';

const OPTIONS = { directory: '/ids', storeId: '0123456789abcdef', salt: () => 'fedcba9876543210' };

async function filled(fileSystem: CrashingFileSystem, count: number, memtableSize: number): Promise<KeyIndex> {
  const index = await KeyIndex.open({ ...OPTIONS, fileSystem, memtableSize });
  for (let at = 1; at <= count; at += 1) {
    index.add(`id-${at}`, { index: at * 2, value: at });
    await index.flushIfLarge(() => at * 2);
  }
  return index;
}

test('ids are found in memory, in runs and in merged runs; others are not', async () => {
  const fileSystem = CrashingFileSystem.empty();
  const index = await filled(fileSystem, 3_001, 30);
  for (let at = 1; at <= 3_001; at += 1) expect(index.find(`id-${at}`)).toEqual({ index: at * 2, value: at });
  for (let at = 3_002; at <= 6_000; at += 1) expect(index.find(`id-${at}`)).toBeNull();
  const runs = fileSystem.paths().length;
  expect(runs).toBeGreaterThan(1);
  expect(runs).toBeLessThan(22);
});

test('once it has settled, the ids of durable entries are in runs', async () => {
  const index = await KeyIndex.open({ ...OPTIONS, fileSystem: CrashingFileSystem.empty(), memtableSize: 100 });
  for (let at = 1; at <= 1_000; at += 1) index.add(`id-${at}`, { index: at, value: at });
  const flushed = index.flushIfLarge(() => 1_000);
  expect(index.completeTo).toBe(0);
  await index.settled();
  expect([index.completeTo, index.find('id-7')?.index]).toEqual([1_000, 7]);
  await flushed;
});

test('opened again it has what was in runs and says up to where', async () => {
  const fileSystem = CrashingFileSystem.empty();
  await (await filled(fileSystem, 100, 30)).close();
  const index = await KeyIndex.open({ ...OPTIONS, fileSystem });
  expect(index.completeTo).toBe(180);
  expect([index.find('id-90')?.index, index.find('id-91')]).toEqual([180, null]);
});

test('runs of another store are thrown away', async () => {
  const fileSystem = CrashingFileSystem.empty();
  await (await filled(fileSystem, 100, 30)).close();
  const index = await KeyIndex.open({ ...OPTIONS, fileSystem, storeId: 'f'.repeat(16) });
  expect([index.completeTo, index.find('id-1')]).toEqual([0, null]);
  expect(fileSystem.paths()).toEqual([]);
});

test('a damaged run is found at the start or when it is read, and thrown away with those behind it', async () => {
  const fileSystem = CrashingFileSystem.empty();
  await (await filled(fileSystem, 100, 30)).close();
  const [first = '', second = ''] = fileSystem.paths();
  let late = 0;
  for (let byte = 0; byte < fileSystem.sizeOf(second); byte += 97) {
    const flipped = fileSystem.copy();
    flipped.flipBit(second, byte, byte % 8);
    let index = await KeyIndex.open({ ...OPTIONS, fileSystem: flipped });
    if (index.completeTo > 60) {
      late += 1;
      expect(() => index.find('id-31')).toThrow(expect.objectContaining({ code: 'damaged' }));
      await index.close();
      index = await KeyIndex.open({ ...OPTIONS, fileSystem: flipped });
    }
    expect(index.completeTo).toBe(60);
    expect(flipped.paths()).toEqual([first]);
  }
  expect(late).toBeGreaterThan(10);
});

test('old runs are replaced by an empty one, and a crash leaves all that is to be known', async () => {
  const fileSystem = CrashingFileSystem.empty();
  await (await filled(fileSystem, 100, 30)).close();
  const bytesOf = (files: CrashingFileSystem) => files.paths().reduce((sum, path) => sum + files.sizeOf(path), 0);
  for (let crashAt = 1; ; crashAt += 1) {
    const crashed = fileSystem.copy();
    const index = await KeyIndex.open({ ...OPTIONS, fileSystem: crashed });
    crashed.crashAt = crashed.operations + crashAt;
    const isDone = await index.forgetTo(130).then(
      () => true,
      () => false,
    );
    for (const kind of ['kill', 'power loss'] as const) {
      const again = await KeyIndex.open({ ...OPTIONS, fileSystem: crashed.afterCrash(kind, randomOf(crashAt)) });
      expect(again.completeTo).toBe(180);
      for (let at = 66; at <= 90; at += 1) expect(again.find(`id-${at}`)).toEqual({ index: at * 2, value: at });
    }
    if (!isDone) continue;
    expect([index.find('id-60'), index.find('id-61')?.index]).toEqual([null, 122]);
    expect(bytesOf(crashed)).toBeLessThan(0.7 * bytesOf(fileSystem));
    break;
  }
});

test('it does what a map does through truncations and reopens', async () => {
  const step = fc.oneof(
    { weight: 6, arbitrary: fc.record({ do: fc.constant('add' as const), count: fc.integer({ min: 1, max: 9 }) }) },
    { weight: 2, arbitrary: fc.record({ do: fc.constant('cut' as const), count: fc.nat(40) }) },
    { weight: 1, arbitrary: fc.record({ do: fc.constant('reopen' as const), count: fc.constant(0) }) },
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), async (steps) => {
      const fileSystem = CrashingFileSystem.empty();
      const options = { ...OPTIONS, fileSystem, memtableSize: 5 };
      let index = await KeyIndex.open(options);
      let oracle: string[] = [];
      let made = 0;
      for (const each of steps) {
        if (each.do === 'add') {
          for (let at = 0; at < each.count; at += 1) {
            made += 1;
            index.add(`id-${made}`, { index: oracle.push(`id-${made}`), value: made });
          }
          await index.flushIfLarge(() => oracle.length);
        } else if (each.do === 'cut') {
          oracle = oracle.slice(0, Math.max(oracle.length - each.count, 0));
          index.truncateAfter(oracle.length);
          await index.saveTruncation();
        } else {
          await index.close();
          index = await KeyIndex.open(options);
          oracle.slice(index.completeTo).forEach((id, at) => {
            index.add(id, { index: index.completeTo + at + 1, value: Number(id.slice(3)) });
          });
        }
        for (let id = 1; id <= made; id += 1) {
          const posting = oracle.indexOf(`id-${id}`);
          expect(index.find(`id-${id}`)).toEqual(posting < 0 ? null : { index: posting + 1, value: id });
        }
      }
    }),
    { numRuns: 100 },
  );
});

test('a key that spans many blocks is bisected', async () => {
  const fileSystem = CrashingFileSystem.empty();
  const index = await KeyIndex.open({ ...OPTIONS, fileSystem, memtableSize: 3_000 });
  for (let at = 1; at <= 6_000; at += 1) index.add(at % 2 === 0 ? 'busy' : `id-${at}`, { index: at, value: at });
  await index.flushIfLarge(() => 6_000);
  for (let at = 2; at <= 6_000; at += 7) expect(index.find('busy', at)?.value).toBe(at - (at % 2));
  const values = (order: 'asc' | 'desc') =>
    index.range('busy', { from: 1_001, to: 5_001, limit: 400, order }).map(({ value }) => value);
  expect(values('asc')).toEqual(Array.from({ length: 400 }, (_, at) => 1_002 + 2 * at));
  expect(values('desc')).toEqual(Array.from({ length: 400 }, (_, at) => 5_000 - 2 * at));
});

test('a merge keeps only the newest posting of a key below the base', async () => {
  const index = await KeyIndex.open({ ...OPTIONS, fileSystem: CrashingFileSystem.empty(), memtableSize: 1 });
  index.compactTo = 6;
  for (let at = 1; at <= 8; at += 1) {
    index.add('busy', { index: at, value: at });
    await index.flushIfLarge(() => at);
  }
  expect(index.range('busy', { from: 1, to: 8, limit: 8, order: 'asc' }).map(({ value }) => value)).toEqual([6, 7, 8]);
});

test('postings that arrive during a long merge are flushed before it ends', async () => {
  const fileSystem = CrashingFileSystem.empty();
  const index = await filled(fileSystem, 63, 1);
  const add = (at: number) => index.add(`id-${at}`, { index: at * 2, value: at });
  const open = fileSystem.open.bind(fileSystem);
  let last = 64;
  fileSystem.open = (path, mode) => {
    if (path.endsWith('new-2.run')) while (last < 68) add(++last);
    return open(path, mode);
  };
  add(last);
  await index.flushIfLarge(() => last * 2);
  await index.close();
  const again = await KeyIndex.open({ ...OPTIONS, fileSystem });
  for (let at = 1; at <= 68; at += 1) expect(again.find(`id-${at}`)?.value).toBe(at);
});

test('the ids in a checkpoint of version 2 are restored', async () => {
  const index = await filled(CrashingFileSystem.empty(), 0, 30);
  index.restore({ completeTo: 0, places: [['old', 3, 7]] });
  expect(index.find('old')).toEqual({ index: 3, value: 7 });
});
