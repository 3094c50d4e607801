/** A repair needs next to no free space, and destroys nothing that the fault has left. */
import { UNLIMITED } from '#storage/disk/io/disk-space';
import { replaceSmallFile } from '#storage/disk/io/small-file';
import type { SnapshotPiece } from '#storage/log-store';
import { plain, readAll } from '#tests/contract/log-store';
import { CrashingFileSystem } from '../crashing-file-system';
import { DIRECTORY, storeOn } from '../disk-harness';
import {
  abandonEntry,
  CONTROLS,
  crashesOf,
  ENTRIES,
  flipEntry,
  LOG,
  readableSeqs,
  repaired,
  seqsFrom,
  written,
} from './damaged-store';

/** One segment of some 50 kB. */
const LARGE = { segmentBytes: 1e6, padding: 1_000 };
const SPACE = 7_000;
const KINDS = ['kill', 'power loss'] as const;

test.each([1, 2, 20, ENTRIES])('a nearly full disk is enough to repair entry %d', async (seq) => {
  const { fileSystem, records, storeId } = await written(LARGE);
  await abandonEntry(fileSystem, seq);
  fileSystem.space = SPACE;
  const store = await repaired(fileSystem);
  expect(store.storeId).not.toBe(storeId);
  expect(plain(await readAll(store))).toEqual(plain(records.slice(0, CONTROLS + seq - 1)));
  expect(store.losses).toEqual([expect.stringMatching(`entries ${seq} to ${ENTRIES} .* /log/damaged-1000`)]);
  expect(await readableSeqs(fileSystem)).toEqual(seqsFrom(1, seq));
  if (seq < ENTRIES) expect(await readableSeqs(fileSystem, '/log/damaged-1000')).toEqual(seqsFrom(seq + 1));
});

test('a full disk is repaired with the space of the ballast', async () => {
  const { fileSystem } = await written(LARGE);
  await abandonEntry(fileSystem, 20);
  fileSystem.space = 0;
  const spend = <T>(work: () => Promise<T>): Promise<T> =>
    work().catch(() => {
      fileSystem.space += SPACE;
      return work();
    });
  expect((await repaired(fileSystem, { space: { ...UNLIMITED, spend } })).opened.lastSeq).toBe(19);
});

test.each(KINDS)('a crash at any step (%s) loses no intact entry and no trimmed key', async (kind) => {
  const { fileSystem, storeId } = await written({ segmentBytes: 10_000, padding: 600, trimmed: 10 });
  await abandonEntry(fileSystem, 15);
  fileSystem.space = SPACE;
  for await (const { left } of crashesOf(fileSystem, kind, repaired)) {
    const store = await repaired(left);
    expect(store.storeId).not.toBe(storeId);
    expect([store.opened.lastSeq, store.seqOfId('id-3'), store.streamAt('old', 99)?.version]).toEqual([14, 3, 5]);
    expect(await readableSeqs(left)).toEqual(seqsFrom(11, 15));
  }
});

test('a flipped bit in any file but a frame costs no entry, and only hard state costs the store id', async () => {
  const { fileSystem, storeId, records } = await written({ trimmed: 10 });
  for (const path of fileSystem.paths()) {
    const size = fileSystem.sizeOf(path);
    // The fence, the filter and the trailer follow a run's only block.
    const bytes = path.endsWith('.ids') ? [4096, 4103, size - 90, size - 1] : [0, 9, 25, 33, 39];
    for (const byte of bytes) {
      const flipped = fileSystem.copy();
      flipped.flipBit(path, byte, 2);
      const store = await repaired(flipped);
      expect([path, store.storeId === storeId]).toEqual([path, !/(store|promise)\.json$/.test(path)]);
      expect(plain(await readAll(store, store.baseIndex + 1))).toEqual(plain(records.slice(CONTROLS + 10)));
      expect([store.seqOfId('id-3'), store.streamAt('old', 99)?.version, store.losses]).toEqual([3, 5, []]);
    }
  }
});

test.each(KINDS)('a crash (%s) while a header and a trailer are repaired keeps the store id', async (kind) => {
  const { fileSystem, storeId } = await written({ trimmed: 10 });
  for (const path of fileSystem.paths().filter((each) => /\.(ids|log)$|base\.json/.test(each)))
    fileSystem.flipBit(path, path.endsWith('.ids') ? fileSystem.sizeOf(path) - 50 : 9, 0);
  for await (const { left } of crashesOf(fileSystem, kind, repaired)) {
    const store = await repaired(left);
    expect([store.storeId, store.opened.lastSeq, store.seqOfId('id-3'), store.losses]).toEqual([
      storeId,
      ENTRIES,
      3,
      [],
    ]);
  }
});

test('without the base and its spare, the entries are set aside with the indexes', async () => {
  const { fileSystem } = await written({ trimmed: 10 });
  const runs = fileSystem.paths().filter((path) => path.endsWith('.ids')).length;
  for (const name of ['base.json', 'base.spare.json']) fileSystem.flipBit(`${DIRECTORY}/${name}`, 5, 0);
  const store = await repaired(fileSystem);
  expect([store.durableIndex, store.hardState.identity, store.losses.length]).toEqual([0, LOG, 1]);
  expect(await readableSeqs(fileSystem)).toEqual(seqsFrom(11));
  expect(fileSystem.paths().filter((path) => /damaged-.*\.ids$/.test(path))).toHaveLength(runs);
});

test.each(KINDS)('the partial copy with which release 0.3 filled the disk is undone (%s)', async (kind) => {
  const { fileSystem, storeId } = await written(LARGE);
  flipEntry(fileSystem, 30);
  const { hardState } = await repaired(fileSystem.copy());
  for (const name of await fileSystem.list(DIRECTORY))
    await fileSystem.rename(`/log/${name}`, `/log/damaged-7/${name}`);
  const partial = await storeOn(fileSystem);
  await partial.append((await written(LARGE)).records.slice(0, 15));
  await partial.close();
  const salvage = {
    phase: 'copying',
    why: 'damaged',
    what: 'a bit',
    folder: 'damaged-7',
    kept: { logName: 'rlog', log: LOG, promised: hardState },
  };
  await replaceSmallFile(fileSystem, { directory: DIRECTORY, name: 'salvage.json' }, salvage);
  fileSystem.space = 0;
  for await (const { left } of crashesOf(fileSystem, kind, repaired)) {
    const store = await repaired(left);
    expect([store.storeId === storeId, store.opened.lastSeq, store.hardState]).toEqual([false, 40, hardState]);
    expect(await readableSeqs(left)).toEqual(seqsFrom(1, 30));
  }
});

test('a snapshot is unpacked into the space of the log that it replaces', async () => {
  const { fileSystem: ahead, records } = await written({ ...LARGE, trimmed: 30 });
  const fileSystem = CrashingFileSystem.empty();
  const [master, store] = [await repaired(ahead), await storeOn(fileSystem, { memtableSize: 1_000 })];
  await store.append(records.slice(0, 20));
  await store.takeSnapshot((await master.readSnapshot(master.baseIndex, 0)) as SnapshotPiece);
  await store.installSnapshot();
  await store.close();
  fileSystem.space = 500;
  expect(await repaired(fileSystem)).toMatchObject({ storeId: store.storeId, baseIndex: master.baseIndex });
});

test('a full disk does not cost the spare of a damaged base', async () => {
  const { fileSystem, storeId } = await written({ trimmed: 10 });
  await (await fileSystem.open(`${DIRECTORY}/base.json`, 'write')).truncate(5);
  fileSystem.space = 0;
  await expect(repaired(fileSystem)).rejects.toMatchObject({ code: 'full' });
  expect(fileSystem.paths()).toContain(`${DIRECTORY}/base.spare.json`);
  fileSystem.space = Number.POSITIVE_INFINITY;
  expect(await repaired(fileSystem)).toMatchObject({ storeId, baseIndex: CONTROLS + 10 });
});
