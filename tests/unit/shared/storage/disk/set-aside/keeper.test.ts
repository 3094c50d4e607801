/** Set-aside folders lose what is purged or exists elsewhere, and nothing else. */

import { LogOutline } from '#protocol/log/outline';
import type { LogRecord } from '#protocol/record';
import { UNLIMITED } from '#storage/disk/io/disk-space';
import { SetAsideKeeper } from '#storage/disk/set-aside/keeper';
import type { DiskLogStore } from '#storage/disk/store';
import { inspectStore } from '#storage/inspect';
import type { SnapshotPiece } from '#storage/log-store';
import type { CrashingFileSystem } from '../crashing-file-system';
import { DIRECTORY } from '../disk-harness';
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
  textOf,
  written,
} from '../repair/damaged-store';

const FOLDER = '/log/damaged-1000';
const SHORT = { space: { ...UNLIMITED, shortage: { freeBytes: 0, freeBytesMin: 1 } } };

/** The seqs whose text is in some file under `prefix`. */
function textsIn(fileSystem: CrashingFileSystem, prefix = FOLDER): number[] {
  const contents = fileSystem.paths().flatMap((path) => (path.startsWith(prefix) ? [fileSystem.contentOf(path)] : []));
  return seqsFrom(1).filter((seq) => contents.some((content) => content.includes(textOf(seq))));
}

function foldersIn(fileSystem: CrashingFileSystem): string[] {
  return [...new Set(fileSystem.paths().flatMap((path) => /^\/log\/(?:damaged|replaced)-[0-9]+/.exec(path) ?? []))];
}

async function catchUp(store: DiskLogStore, records: readonly LogRecord[]): Promise<void> {
  await store.append(records.slice(store.durableIndex));
  await store.saveHardState({ ...store.hardState, commit: records.length });
}

async function purge(fileSystem: CrashingFileSystem, seq: number): Promise<void> {
  const own = () => ({ outline: new LogOutline(), commit: 0 });
  await (await SetAsideKeeper.open({ fileSystem, directory: DIRECTORY }, own)).purge(seq, async () => false);
}

describe('a purge', () => {
  test.each([undefined, 0, 33])(
    'erases up to any seq without free space, around damage at byte %p of a header',
    async (byte) => {
      const { fileSystem } = await written();
      await abandonEntry(fileSystem, 8, byte);
      flipEntry(fileSystem, 20, byte);
      await (await repaired(fileSystem)).close();
      const stepwise = fileSystem.copy();
      for (const seq of seqsFrom(7).slice(0, -1)) {
        for (const each of [fileSystem.copy(), stepwise]) {
          each.space = 0;
          await purge(each, seq);
          expect([seq, textsIn(each)]).toEqual([seq, seqsFrom(seq + 1)]);
          expect(await readableSeqs(each, FOLDER)).toEqual(seqsFrom(seq + 1, 8, 20));
        }
      }
    },
  );

  test('reaches the folder of an earlier release, also when the log has dropped those entries already', async () => {
    const { fileSystem } = await written({ trimmed: 12 });
    const { fileSystem: old } = await written();
    flipEntry(old, 12, 5);
    for (const path of old.paths())
      await (await fileSystem.open(path.replace(DIRECTORY, FOLDER), 'create')).write(old.contentOf(path), 0);
    const store = await repaired(fileSystem);
    await store.dropUpTo(CONTROLS + 12, true);
    expect(textsIn(fileSystem, DIRECTORY)).toEqual(seqsFrom(13));
    expect(await readableSeqs(fileSystem, FOLDER)).toEqual(seqsFrom(13));
    const reads = jest.spyOn(fileSystem, 'list');
    await store.dropUpTo(CONTROLS + 12, true);
    expect(reads).not.toHaveBeenCalled();
  });

  test.each(['kill', 'power loss'] as const)('survives a crash at any step (%s)', async (kind) => {
    const { fileSystem } = await written({ segmentBytes: 10_000, padding: 600 });
    await abandonEntry(fileSystem, 3);
    fileSystem.space = 7_000;
    await (await repaired(fileSystem)).close();
    for (const seq of [9, 20]) {
      for await (const { left, isDone } of crashesOf(fileSystem, kind, (each) => purge(each, seq))) {
        expect(await readableSeqs(left, FOLDER)).toEqual(expect.arrayContaining(seqsFrom(seq + 1)));
        if (!isDone) await purge(left, seq);
        expect(textsIn(left)).toEqual(seqsFrom(seq + 1));
      }
    }
  });

  test('that a crash interrupts in a split leaves no damage for an inspection or a repair', async () => {
    const { fileSystem } = await written({ segmentBytes: 1e6 });
    const drop = async (each: CrashingFileSystem) => (await repaired(each)).dropUpTo(CONTROLS + 10, true);
    for await (const { left } of crashesOf(fileSystem, 'kill', drop)) {
      expect(await inspectStore(left, DIRECTORY)).toMatchObject({ damages: [], lastSeq: ENTRIES });
      await left.remove(`${DIRECTORY}/promise.json`);
      expect((await repaired(left)).opened.lastSeq).toBe(ENTRIES);
    }
  });
});

test('of the folders that the store holds again, two stay while there is free space', async () => {
  const { fileSystem, records } = await written();
  for (let time = 0; time < 3; time += 1) {
    await abandonEntry(fileSystem, 20);
    const store = await repaired(fileSystem);
    await catchUp(store, records);
    await store.pruneSetAside(null);
    expect(store.losses).toEqual([]);
    await store.close();
  }
  expect(foldersIn(fileSystem)).toEqual(['/log/damaged-1001', '/log/damaged-1002']);
  await (await repaired(fileSystem, SHORT)).pruneSetAside(null);
  expect(foldersIn(fileSystem)).toEqual([]);
});

test('the only copy outlives a force, later repairs and a full disk, until an operator removes it', async () => {
  const { fileSystem, source, records } = await written();
  await abandonEntry(fileSystem, 20);
  let store = await repaired(fileSystem, SHORT);
  source.backTo(records[store.durableIndex - 1] ?? null);
  await store.append([source.epochRecord(), source.forcedRecord([]), ...source.entries(50)]);
  const log = `${LOG}/${source.reign}`;
  await store.saveHardState({ ...store.hardState, identity: log, commit: source.index });
  for (let time = 0; time < 3; time += 1) {
    await store.renew();
    await store.close();
    store = await repaired(fileSystem, SHORT);
    await store.pruneSetAside({ log, epoch: 2, lastSeq: source.seq });
  }
  expect([textsIn(fileSystem), foldersIn(fileSystem), store.losses.length]).toEqual([seqsFrom(20), [FOLDER], 1]);
  for (const path of fileSystem.paths().filter((each) => each.startsWith(FOLDER))) await fileSystem.remove(path);
  await store.pruneSetAside(null);
  expect(store.losses).toEqual([]);
});

test('what a force has abandoned goes with the first purge of a later entry, whatever its seqs', async () => {
  const { fileSystem, source, records } = await written();
  await abandonEntry(fileSystem, 20);
  const store = await repaired(fileSystem);
  source.backTo(records[store.durableIndex - 1] ?? null);
  await store.append([source.epochRecord(), source.forcedRecord([]), ...source.entries(2)]);
  await store.saveHardState({ ...store.hardState, identity: `${LOG}/${source.reign}`, commit: source.index });
  await store.dropUpTo(source.index - 2, true);
  expect([textsIn(fileSystem), store.losses.length]).toEqual([seqsFrom(20), 1]);
  await store.dropUpTo(source.index - 1, true);
  expect([foldersIn(fileSystem), store.losses]).toEqual([[], []]);
});

test('a node that needs space frees exactly what its peer holds', async () => {
  const { fileSystem } = await written({ segmentBytes: 1e6, padding: 1_000 });
  await abandonEntry(fileSystem, 2);
  const peer = { log: LOG, epoch: 1, lastSeq: 37 };
  const spacious = await repaired(fileSystem);
  await spacious.pruneSetAside(peer);
  await spacious.close();
  const store = await repaired(fileSystem, SHORT);
  for (const other of [null, { ...peer, epoch: 0 }, { ...peer, log: `${LOG}/b` }]) await store.pruneSetAside(other);
  expect(textsIn(fileSystem)).toEqual(seqsFrom(2));
  fileSystem.space = 5_000;
  await store.pruneSetAside(peer);
  expect([textsIn(fileSystem), await readableSeqs(fileSystem, FOLDER)]).toEqual([seqsFrom(38), seqsFrom(38)]);
  expect(fileSystem.space).toBeGreaterThan(40_000);
});

test('a snapshot is installed only when the folders have left it the space', async () => {
  const shape = { trimmed: 2, voters: ['a', 'b', 'c'], padding: 2_000 };
  const [{ fileSystem }, master] = [await written(shape), await repaired((await written(shape)).fileSystem)];
  for (const name of ['base.json', 'base.spare.json']) await fileSystem.remove(`${DIRECTORY}/${name}`);
  const store = await repaired(fileSystem);
  await store.takeSnapshot((await master.readSnapshot(master.baseIndex, 0)) as SnapshotPiece);
  fileSystem.space = 2_000;
  await expect(store.installSnapshot()).rejects.toMatchObject({ code: 'full' });
  await store.pruneSetAside({ log: LOG, epoch: 1, lastSeq: ENTRIES });
  await store.installSnapshot();
  await store.close();
  expect((await repaired(fileSystem)).baseIndex).toBe(master.baseIndex);
});
