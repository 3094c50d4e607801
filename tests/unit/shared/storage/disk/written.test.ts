/** The store tells when a group is written, which a master takes as the moment to publish it. */
import { RecordSource } from '#tests/contract/log-records';
import { plain, readAll } from '#tests/contract/log-store';
import { CrashingFileSystem } from './crashing-file-system';
import { randomOf, storeOn } from './disk-harness';

async function storeWithOneEntry() {
  const fileSystem = CrashingFileSystem.empty();
  const store = await storeOn(fileSystem);
  const source = new RecordSource();
  const first = source.entries(1);
  await store.append(first);
  return { fileSystem, store, source, first };
}

test('a written group is not durable yet, and survives a kill', async () => {
  const { fileSystem, store, source, first } = await storeWithOneEntry();
  const records = source.entries(3);
  const seen: { durableIndex: number; killed: CrashingFileSystem }[] = [];
  await store.append(records, false, () =>
    seen.push({ durableIndex: store.durableIndex, killed: fileSystem.afterCrash('kill', randomOf(1)) }),
  );
  expect(seen.map(({ durableIndex }) => durableIndex)).toEqual([1]);
  expect(plain(await readAll(await storeOn(seen[0].killed)))).toEqual(plain([...first, ...records]));
});

test('a group that finds no space is not written', async () => {
  const { fileSystem, store, source } = await storeWithOneEntry();
  const onWritten = jest.fn();
  fileSystem.space = 0;
  const records = source.entries(3, () => ({ message: 'm'.repeat(5_000) }));
  await expect(store.append(records, false, onWritten)).rejects.toMatchObject({ code: 'full', fatal: false });
  expect(onWritten).not.toHaveBeenCalled();
});

test('a written group can fail only fatally', async () => {
  const { fileSystem, store, source } = await storeWithOneEntry();
  const onWritten = jest.fn();
  fileSystem.failing = 'sync';
  await expect(store.append(source.entries(1), false, onWritten)).rejects.toMatchObject({ fatal: true });
  expect(onWritten).toHaveBeenCalledTimes(1);
});

test('a group that is synced in slices is never reported as written', async () => {
  const { store, source } = await storeWithOneEntry();
  const onWritten = jest.fn();
  const records = source.entries(4, () => ({ message: 'm'.repeat(500_000) }));
  await store.append(records, false, onWritten);
  expect([store.durableIndex, onWritten.mock.calls]).toEqual([5, []]);
});
