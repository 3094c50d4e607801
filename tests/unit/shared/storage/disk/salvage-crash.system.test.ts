/**
 * A store that is replaced while the machine crashes, at every operation: nothing good of it is
 * lost on the way.
 */
import { type HardState, NO_HARD_STATE } from '#protocol/hard-state';
import type { LogRecord } from '#protocol/record';
import { replaceSmallFile } from '#storage/disk/io/small-file';
import { openOrSalvage } from '#storage/disk/open-or-salvage';
import type { LogStore } from '#storage/log-store';
import { RecordSource } from '#tests/contract/log-records';
import { plain, readAll } from '#tests/contract/log-store';
import { Crashed, CrashingFileSystem } from './crashing-file-system';
import { DIRECTORY, openOrSalvageOptions, randomOf, storeOn } from './disk-harness';

const IDENTITY = '0000000000000001/bb';
const HARD_STATE: HardState = { ...NO_HARD_STATE, epoch: 4, reign: 'r', log: IDENTITY, identity: IDENTITY, commit: 20 };
const ENTRIES = 40;

interface Bad {
  readonly fileSystem: CrashingFileSystem;
  readonly storeId: string;
  readonly kept: readonly unknown[];
  readonly hardState: HardState;
}

/** A closed store of several segments and runs of ids. */
async function written() {
  const fileSystem = CrashingFileSystem.empty();
  const store = await storeOn(fileSystem);
  const source = new RecordSource();
  await store.append([source.epochRecord()]);
  for (let at = 0; at < ENTRIES; at += 5) await store.append(source.entries(5, (each) => ({ id: `id-${at + each}` })));
  await store.saveHardState(HARD_STATE);
  const records = plain(await readAll(store));
  return { fileSystem, store, records };
}

async function damaged(): Promise<Bad> {
  const { fileSystem, store, records } = await written();
  await store.close();
  const [, second = ''] = fileSystem.paths().filter((path) => path.endsWith('.log'));
  fileSystem.flipBit(second, fileSystem.sizeOf(second) - 3, 1);
  const good = Number(/([0-9]+)\.log$/.exec(second)?.[1]) - 1;
  const kept = records.slice(0, good + framesIn(fileSystem, second) - 1);
  return { fileSystem, storeId: store.storeId, kept, hardState: { ...HARD_STATE, commit: Math.min(20, kept.length) } };
}

/** Records in the segment, by the magic of their frames. */
function framesIn(fileSystem: CrashingFileSystem, path: string): number {
  let count = 0;
  const magic = Buffer.from([0xff, 0x52, 0x4c, 0xfe]);
  const content = fileSystem.contentOf(path);
  for (let at = content.indexOf(magic); at >= 0; at = content.indexOf(magic, at + 1)) count += 1;
  return count;
}

async function rolledBack(): Promise<Bad> {
  const { fileSystem, store, records } = await written();
  await store.saveHardState({ ...HARD_STATE, commit: records.length });
  const promise = await fileSystem.readAll(`${DIRECTORY}/promise.json`);
  await store.saveHardState({ ...HARD_STATE, commit: 0 });
  await store.truncateAfter(23);
  await store.close();
  const file = await fileSystem.open(`${DIRECTORY}/promise.json`, 'create');
  await file.write(promise ?? Buffer.alloc(0), 0);
  const left = fileSystem.copy();
  return {
    fileSystem: left,
    storeId: store.storeId,
    kept: records.slice(0, 23),
    hardState: { ...HARD_STATE, commit: 23 },
  };
}

/** As `toRenew`; the log begins with a base. */
async function withoutBeginning(): Promise<Bad> {
  const { fileSystem, store, records } = await written();
  await store.dropUpTo(HARD_STATE.commit);
  expect(store.baseIndex).toBeGreaterThan(0);
  await store.renew();
  await store.close();
  return { fileSystem, storeId: store.storeId, kept: records, hardState: HARD_STATE };
}

async function toRenew(): Promise<Bad> {
  const { fileSystem, store, records } = await written();
  await store.renew();
  await store.close();
  return { fileSystem, storeId: store.storeId, kept: records, hardState: HARD_STATE };
}

describe.each([
  ['damaged', damaged],
  ['rolled-back', rolledBack],
  ['renewal-asked', toRenew],
  ['renewal-asked', withoutBeginning],
])('a store that is %s (%p)', (why, make) => {
  test('is replaced by one with its good records, its hard state and its identity', async () => {
    const { fileSystem, storeId, kept, hardState } = await make();
    const { opened, replaced } = await openOrSalvage(openOrSalvageOptions(fileSystem));
    expect(replaced).toMatchObject({ why, keptIndex: kept.length, keptSeq: kept.length - 1 });
    expect(replaced?.setAsideIn).toMatch(why === 'damaged' ? /\/damaged-1000$/ : /\/replaced-1000$/);
    expect(fileSystem.paths()).toContain(`${replaced?.setAsideIn}/set-aside.json`);
    expect(opened.store.storeId).not.toBe(storeId);
    expect(opened.store.hardState).toEqual(hardState);
    await expectKept(opened.store, kept);
    await opened.store.close();
    const again = await openOrSalvage(openOrSalvageOptions(fileSystem));
    expect(again).toMatchObject({ replaced: null, opened: { store: { storeId: opened.store.storeId } } });
  });

  test.each(['power loss', 'kill'] as const)(
    'keeps all of it through a crash at every operation (%s)',
    async (kind) => {
      let points = 0;
      for (let crashAt = 1; ; crashAt += 1) {
        const { fileSystem: before, storeId, kept, hardState } = await make();
        const fileSystem = before.copy();
        fileSystem.crashAt = crashAt;
        const isDone = await openOrSalvage(openOrSalvageOptions(fileSystem)).then(
          () => true,
          (error: unknown) => {
            if (!isCrash(error)) throw error;
            return false;
          },
        );
        const left = fileSystem.afterCrash(kind, randomOf(crashAt));
        const { opened } = await openOrSalvage({ ...openOrSalvageOptions(left), now: 2_000 });
        expect(opened.store.hardState).toEqual(hardState);
        expect(opened.store.storeId).not.toBe(storeId);
        await expectKept(opened.store, kept);
        expect(left.paths().filter((path) => path.includes('salvage'))).toEqual([]);
        if (isDone) break;
        points += 1;
      }
      expect(points).toBeGreaterThan(30);
    },
  );
});

/** The records after the base, and the ids of all. */
async function expectKept(store: LogStore, kept: readonly unknown[]): Promise<void> {
  const { baseIndex } = store;
  expect(plain(await readAll(store, baseIndex + 1))).toEqual(kept.slice(baseIndex));
  for (const record of kept as readonly LogRecord[])
    if (record.control === null && record.id !== null) expect(store.seqOfId(record.id)).toBe(record.seq);
}

function isCrash(error: unknown): boolean {
  return error instanceof Crashed || (error instanceof Error && isCrash(error.cause));
}

test('a store whose records are of another log than store.json says keeps that identity, and none of the records', async () => {
  const { fileSystem, store } = await written();
  await store.close();
  const manifest = { format: 1, storeId: store.storeId, logName: 'rlog', log: 'ffff/cc' };
  await replaceSmallFile(fileSystem, { directory: DIRECTORY, name: 'store.json' }, manifest);
  const { opened, replaced } = await openOrSalvage(openOrSalvageOptions(fileSystem));
  expect(replaced).toMatchObject({ why: 'damaged', keptIndex: 0, what: expect.stringContaining('ffff/cc') });
  expect(opened.store.hardState).toEqual({ ...HARD_STATE, identity: 'ffff/cc', commit: 0 });
  await opened.store.close();
  const again = await openOrSalvage(openOrSalvageOptions(fileSystem));
  expect(again).toMatchObject({ replaced: null, opened: { store: { hardState: { identity: 'ffff/cc' } } } });
});

test('a salvage that has no space goes on at the next start', async () => {
  const { fileSystem, kept, hardState } = await toRenew();
  const { space } = fileSystem;
  // Also what it frees is taken at once.
  const remove = jest.spyOn(fileSystem, 'remove').mockResolvedValue();
  fileSystem.space = 100;
  await expect(openOrSalvage(openOrSalvageOptions(fileSystem))).rejects.toMatchObject({ code: 'full' });
  remove.mockRestore();
  fileSystem.space = space;
  const { opened, replaced } = await openOrSalvage({ ...openOrSalvageOptions(fileSystem), now: 2_000 });
  expect(replaced).toMatchObject({ why: 'renewal-asked', keptIndex: kept.length });
  expect(opened.store.hardState).toEqual(hardState);
  expect(plain(await readAll(opened.store))).toEqual(kept);
});
