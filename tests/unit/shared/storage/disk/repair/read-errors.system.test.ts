/** Records that cannot be read for a while are neither overwritten nor truncated. */

import { basename } from 'node:path';
import { FRAME_HEADER_BYTES } from '#storage/disk/format/frame';
import { scanBuffer } from '#storage/disk/format/frame-scan';
import { UNLIMITED } from '#storage/disk/io/disk-space';
import { replaceSmallFile } from '#storage/disk/io/small-file';
import { openOrSalvage } from '#storage/disk/open-or-salvage';
import { inspectStore } from '#storage/inspect';
import { plain, readAll } from '#tests/contract/log-store';
import type { CrashingFileSystem } from '../crashing-file-system';
import { openOrSalvageOptions } from '../disk-harness';
import {
  CONTROLS,
  crashesOf,
  ENTRIES,
  flipEntry,
  readableSeqs,
  repaired,
  seqsFrom,
  textOf,
  written,
} from './damaged-store';

const PATH = '/log/0000000000000001.log';
/** One segment of five sectors. */
const SHAPE = { segmentBytes: 2 ** 20, padding: 300 };

const failSectors = (fileSystem: CrashingFileSystem, first: number, last = 4) =>
  fileSystem.failReads(PATH, { start: first * 4_096, end: (last + 1) * 4_096 });
const foldersOf = (fileSystem: CrashingFileSystem) => fileSystem.paths().filter((path) => path.includes('damaged-'));

/** As after a crash, the saved commit index lags. */
async function committedTo(seq: number) {
  const made = await written(SHAPE);
  const store = await repaired(made.fileSystem);
  await store.saveHardState({ ...store.hardState, commit: CONTROLS + seq });
  await store.close();
  return made;
}

test.each([
  ['the first sector', 0, 0],
  ['a middle sector', 2, 2],
  ['all sectors from the second on', 1, 4],
])('a reread heals %s without a peer, and without free space', async (_, first, last) => {
  const { fileSystem, records, storeId } = await written(SHAPE);
  failSectors(fileSystem, first, last);
  const store = await repaired(fileSystem);
  expect(store.damage.holes).not.toEqual([]);
  fileSystem.endReadErrors();
  fileSystem.space = 0;
  await store.reread();
  expect([store.storeId, store.losses, foldersOf(fileSystem)]).toEqual([storeId, [], []]);
  expect(plain(await readAll(store))).toEqual(plain(records));
});

test.each(['store.json', 'promise.json', '0000000000000001.log'])(
  'a read error in %s alone is repaired, and not reported as a wrong checksum',
  async (name) => {
    const { fileSystem } = await committedTo(5);
    const start = name.endsWith('.log') ? 4_096 : 0;
    fileSystem.failReads(`/log/${name}`, { start, end: start + 4_096 });
    const { replaced } = await openOrSalvage({ ...openOrSalvageOptions(fileSystem), memtableSize: 1_000 });
    expect(replaced.why).toBe('damaged');
    expect(replaced.what).not.toContain('checksum');
  },
);

test.each([
  ['store.json', basename(PATH)],
  ['promise.json', basename(PATH)],
  ['promise.json', 'synced'],
  ['store.json', 'promise.json'],
])('read errors in %s and in %s refuse the open', async (first, second) => {
  const { fileSystem } = await written(SHAPE);
  for (const name of [first, second]) {
    const start = name.endsWith('.log') ? 3 * 4_096 : 0;
    fileSystem.failReads(`/log/${name}`, { start, end: start + 4_096 });
  }
  const paths = fileSystem.paths();
  await expect(repaired(fileSystem)).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringMatching(`^/log/${first} and /log/${second} both give read errors.* rename /log/store.json `),
  });
  expect(fileSystem.paths()).toEqual(paths);
});

test('without store.json, a store opens although several files give read errors', async () => {
  const { fileSystem } = await written(SHAPE);
  fileSystem.failReads('/log/promise.json', { start: 0, end: 4_096 });
  failSectors(fileSystem, 3, 3);
  await fileSystem.rename('/log/store.json', '/log/store.json.unreadable');
  const store = await repaired(fileSystem);
  expect(store.losses).toContainEqual(expect.stringContaining('/log/damaged-1000'));
  fileSystem.endReadErrors();
  expect(await readableSeqs(fileSystem)).toEqual(seqsFrom(1));
});

describe('a header', () => {
  const ignore = async () => undefined;

  test.each([0, 1, 2, 3])('in the unreadable sector %i is not reported as damaged', async (sector) => {
    const { fileSystem } = await committedTo(0);
    failSectors(fileSystem, sector, sector);
    const inspected = JSON.stringify(await inspectStore(fileSystem, '/log', ignore));
    const { replaced } = await openOrSalvage({ ...openOrSalvageOptions(fileSystem), memtableSize: 1_000 });
    for (const text of [inspected, replaced.what]) {
      expect(text).toContain('read error');
      expect(text).not.toContain('header is damaged');
    }
  });

  test.each([1, 2, 20, 39, 40])('of which %i bytes are unreadable gives a read error', (count) => {
    const header = () => Buffer.alloc(FRAME_HEADER_BYTES, 1);
    const faultAt = (offset, bytes) => scanBuffer(bytes, { offset, index: 0, running: 0 }, () => true).fault;
    const readable = FRAME_HEADER_BYTES - count;
    expect(faultAt(4_096 - count, header().fill(0xee, 0, count))).toBe('its header gives a read error');
    expect(faultAt(4_096 - readable, header().fill(0xee, readable))).toBe('its header gives a read error');
    expect(faultAt(100, header().fill(0xee, FRAME_HEADER_BYTES - 1))).toBe('its header is damaged');
  });

  test('that becomes unreadable in a running store is reported as a read error', async () => {
    const { fileSystem } = await committedTo(0);
    const store = await repaired(fileSystem);
    failSectors(fileSystem, 0, 0);
    await expect(store.verify(ignore)).rejects.toThrow('its header gives a read error');
  });
});

test('a reread narrows a hole to the entry that is damaged for good', async () => {
  const { fileSystem } = await written(SHAPE);
  flipEntry(fileSystem, 20);
  failSectors(fileSystem, 1);
  const store = await repaired(fileSystem);
  fileSystem.endReadErrors();
  await store.reread();
  expect(store.damage.holes).toMatchObject([{ next: CONTROLS + 20, last: CONTROLS + 20 }]);
  expect([store.seqOfId('id-19'), store.seqOfId('id-21')]).toEqual([19, 21]);
});

test.each(['kill', 'power loss'] as const)('a set-aside keeps unreadable entries through a %s', async (kind) => {
  const { fileSystem, records } = await committedTo(25);
  failSectors(fileSystem, 1, 1);
  failSectors(fileSystem, 3, 3);
  for await (const { left } of crashesOf(fileSystem, kind, repaired)) {
    const store = await repaired(left);
    left.endReadErrors();
    expect(await readableSeqs(left)).toEqual(seqsFrom(1));
    await store.reread();
    expect(store.opened.lastSeq).toBeGreaterThan(20);
    expect(plain(await readAll(store))).toEqual(plain(records.slice(0, store.durableIndex)));
  }
});

test('inspect names a set-aside folder whose entries it could not all read', async () => {
  const { fileSystem } = await committedTo(5);
  failSectors(fileSystem, 1);
  await repaired(fileSystem);
  const found = await inspectStore(fileSystem, '/log', async () => undefined);
  expect(found?.losses).toContainEqual(expect.stringContaining('damaged-1000 has unreadable sectors'));
});

test('an append into an unreadable sector keeps the original until its records are back', async () => {
  const { fileSystem, records, source } = await written(SHAPE);
  const space = { ...UNLIMITED, shortage: { freeBytes: 0, freeBytesMin: 1 } };
  const [store, entry] = [await repaired(fileSystem, { ...SHAPE, space }), source.entry()];
  failSectors(fileSystem, 4);
  await store.append([entry]);
  await store.saveHardState({ ...store.hardState, commit: entry.index });
  await store.pruneSetAside(null);
  expect(foldersOf(fileSystem)).not.toEqual([]);
  fileSystem.endReadErrors();
  await store.reread();
  await store.pruneSetAside(null);
  expect([plain(await readAll(store)), foldersOf(fileSystem)]).toEqual([plain([...records, entry]), []]);
});

test('an unreadable set-aside file blocks a purge until the store has its entries again', async () => {
  const { fileSystem, records } = await committedTo(5);
  failSectors(fileSystem, 1);
  const store = await repaired(fileSystem);
  await expect(store.dropUpTo(CONTROLS + 3, true)).rejects.toMatchObject({ code: 'repairing' });
  expect(store.losses).toContainEqual(expect.stringMatching(/blocks a purge.*damaged-1000/));
  await store.append(records.slice(store.durableIndex));
  await store.saveHardState({ ...store.hardState, commit: CONTROLS + ENTRIES });
  await store.dropUpTo(CONTROLS + 3, true);
  expect([store.losses, fileSystem.paths().filter((path) => fileSystem.contentOf(path).includes(textOf(3)))]).toEqual([
    [],
    [],
  ]);
});

describe('after an append into unreadable sectors', () => {
  async function appended(prepare: (fileSystem: CrashingFileSystem) => void = () => undefined) {
    const made = await written(SHAPE);
    const { fileSystem, source } = made;
    const store = await repaired(fileSystem, SHAPE);
    prepare(fileSystem);
    failSectors(fileSystem, 1);
    await store.append([source.entry(), source.entry()]);
    const commit = () => store.saveHardState({ ...store.hardState, commit: source.index });
    return { ...made, store, commit };
  }

  test('a purge leaves the original alone until it has filled the hole', async () => {
    const { fileSystem, store, commit } = await appended();
    await commit();
    const purge = () => store.dropUpTo(CONTROLS + 12, true);
    await expect(purge()).rejects.toMatchObject({ code: 'repairing' });
    await store.repaired();
    fileSystem.endReadErrors();
    await expect(purge()).rejects.toMatchObject({ code: 'repairing' });
    await store.reread();
    await purge();
    expect([store.losses, (await readAll(store, CONTROLS + 13)).length]).toEqual([[], 30]);
  });

  test('the original gives back all but its damaged entry', async () => {
    const { fileSystem, store, commit } = await appended((each) => flipEntry(each, 20));
    await commit();
    await store.verify(async () => undefined);
    fileSystem.endReadErrors();
    await store.reread();
    expect(store.damage.holes).toMatchObject([{ next: CONTROLS + 20, last: CONTROLS + 20 }]);
  });

  test('inspect verifies the first new entry with the checksum in the original', async () => {
    const left = (await appended()).fileSystem.copy();
    await repaired(left);
    left.endReadErrors();
    expect(await readableSeqs(left)).toEqual([...seqsFrom(1), ENTRIES + 1, ENTRIES + 2]);
  });
});

test('a read succeeds while the original has left its name, and the copy has not taken it', async () => {
  const { fileSystem, source } = await written(SHAPE);
  const [store, rename] = [await repaired(fileSystem, SHAPE), fileSystem.rename.bind(fileSystem)];
  const read = [];
  fileSystem.rename = async (from, to) => {
    if (from.endsWith('.log.new')) read.push(...(await store.readAt([CONTROLS + 1], 1)));
    await rename(from, to);
  };
  failSectors(fileSystem, 4);
  await store.append([source.entry()]);
  expect(read).toMatchObject([{ seq: 1 }]);
});

test('a patch is resumed after a power loss that has extended its unreadable last sector', async () => {
  const { fileSystem, records } = await written(SHAPE);
  const size = fileSystem.sizeOf(PATH);
  const journal = { name: basename(PATH), offset: 16_384, size, lastIndex: records.length };
  const sectors = fileSystem.contentOf(PATH).toString('base64', journal.offset);
  await replaceSmallFile(fileSystem, { directory: '/log', name: 'patch.json' }, { ...journal, sectors });
  await (await fileSystem.open(PATH, 'write')).truncate(journal.offset + 4_096);
  fileSystem.corrupt(PATH, journal.offset, null);
  expect(plain(await readAll(await repaired(fileSystem)))).toEqual(plain(records));
});

test.each([
  ['in the original file is left behind', true],
  ['in every copy stays a hole, beside one original', false],
])('a sector that no write cures %s', async (_, isCopyHealthy) => {
  const { fileSystem, records } = await written(SHAPE);
  const open = fileSystem.open.bind(fileSystem);
  const originals = () => foldersOf(fileSystem).filter((path) => path.endsWith('.log'));
  fileSystem.open = (path, mode) => {
    if (path === PATH && !(isCopyHealthy && originals().length > 0)) failSectors(fileSystem, 0, 0);
    return open(path, mode);
  };
  const store = await repaired(fileSystem);
  for (const _round of [1, 2, 3])
    await store.patch(records).catch((error) => expect(error).toMatchObject({ code: 'repairing' }));
  expect([store.damage.holes.length, originals().length, store.failure]).toEqual([Number(!isCopyHealthy), 1, null]);
});

test('an unreadable tail behind the last entry is not reported as a lost entry', async () => {
  const { fileSystem } = await written(SHAPE);
  await (await fileSystem.open(PATH, 'write')).truncate(6 * 4_096);
  failSectors(fileSystem, 5, 5);
  expect((await repaired(fileSystem)).losses).toEqual([expect.stringContaining(`the records after entry ${ENTRIES}`)]);
});
