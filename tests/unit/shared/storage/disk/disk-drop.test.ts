/** A disk store whose log has lost its beginning: what is left, what is still known, what is refused. */
import { NO_HARD_STATE } from '#protocol/hard-state';
import { openOrSalvage } from '#storage/disk/open-or-salvage';
import { inspectStore } from '#storage/inspect';
import { TrimmedError } from '#storage/log-store';
import { NO_LIMITS, RecordSource } from '#tests/contract/log-records';
import { checksumOf, plain, readAll } from '#tests/contract/log-store';
import { CrashingFileSystem } from './crashing-file-system';
import { DIRECTORY, openOn, openOrSalvageOptions, randomOf, type SmallSizes, storeOn } from './disk-harness';

const BASE = `${DIRECTORY}/base.json`;
const LOG = '0000000000000001';
/** No run of ids is written for its size. */
const MANY: SmallSizes = { memtableSize: 10_000 };

/** An open store of several segments, all of it committed; every other entry has a client's id. */
async function written(sizes: SmallSizes = MANY) {
  const fileSystem = CrashingFileSystem.empty();
  const store = await storeOn(fileSystem, sizes);
  const source = new RecordSource();
  const records = [source.epochRecord(), source.membersRecord(['a'])];
  await store.append(records);
  for (let group = 0; group < 12; group += 1) {
    const entries = source.entries(5, (at) => (at % 2 === 0 ? {} : { id: `id-${group}-${at}`, message: `${group}` }));
    records.push(...entries);
    await store.append(entries);
  }
  await store.saveHardState({ ...NO_HARD_STATE, identity: LOG, commit: records.length });
  return { fileSystem, store, source, records };
}

const logFiles = (fileSystem: CrashingFileSystem) => fileSystem.paths().filter((path) => path.endsWith('.log'));

test('whole segments go, and the rest is read and known as before, also by the next open', async () => {
  const { fileSystem, store, records } = await written();
  const [bytes, files] = [store.bytes, logFiles(fileSystem).length];
  await store.dropUpTo(40);
  const { baseIndex } = store;
  expect(baseIndex).toBeGreaterThan(20);
  expect(baseIndex).toBeLessThanOrEqual(40);
  expect(store.bytes).toBeLessThan(bytes);
  expect(logFiles(fileSystem).length).toBeLessThan(files);
  await store.close();
  for (const left of [fileSystem.copy(), fileSystem.afterCrash('power loss', randomOf(1))]) {
    const again = await storeOn(left, MANY);
    expect(again.opened.last).toEqual({ index: records.length, epoch: 1, reign: LOG, log: LOG });
    expect(again.opened.newestConfiguration()).toMatchObject({ index: 2, members: { members: ['a'] } });
    expect([again.baseIndex, again.checksum]).toEqual([baseIndex, checksumOf(records)]);
    expect(plain(await readAll(again, baseIndex + 1))).toEqual(plain(records.slice(baseIndex)));
    for (const { id, seq } of records) if (id !== null) expect([id, again.seqOfId(id)]).toEqual([id, seq]);
    expect([
      again.hadText('id-0-1', { message: '0' }),
      again.hadText('id-0-1', { message: '1' }),
      again.hadText(`${LOG}-1`, { message: '0' }),
    ]).toEqual([true, false, null]);
    await expect(again.read(baseIndex, NO_LIMITS)).rejects.toBeInstanceOf(TrimmedError);
    await expect(again.readEntries(1, NO_LIMITS, 0x0a)).rejects.toBeInstanceOf(TrimmedError);
    await expect(again.checksumAt(baseIndex - 1)).rejects.toBeInstanceOf(TrimmedError);
  }
});

test('the last segment stays, and the log goes on after all of it was given up', async () => {
  const { fileSystem, store, source, records } = await written();
  await store.dropUpTo(records.length);
  expect(logFiles(fileSystem)).toHaveLength(1);
  const later = source.entries(20);
  await store.append(later);
  await store.close();
  const again = await storeOn(fileSystem, MANY);
  expect(plain(await readAll(again, again.baseIndex + 1))).toEqual(
    plain([...records, ...later].slice(again.baseIndex)),
  );
});

test('nothing is dropped that the saved hard state does not call committed', async () => {
  const { store, records } = await written();
  await expect(store.dropUpTo(records.length + 1)).rejects.toThrow('known to be committed');
  expect(store.baseIndex).toBe(0);
});

test('a truncation of all that is not committed never meets a drop, whenever the one begins', async () => {
  for (let turns = 0; turns < 50; turns += 1) {
    const store = await storeOn(CrashingFileSystem.empty(), { segmentBytes: 1 });
    const source = new RecordSource();
    for (let group = 0; group < 4; group += 1) await store.append([source.epochRecord(), ...source.entries(3)]);
    await store.saveHardState({ ...NO_HARD_STATE, identity: LOG, commit: 8 });
    const dropped = store.dropUpTo(8);
    for (let turn = 0; turn < turns; turn += 1) await Promise.resolve();
    await Promise.all([dropped, store.truncateAfter(8)]);
    expect([store.baseIndex, store.durableIndex]).toEqual([8, 8]);
  }
});

test('a read that is under way is told, or has all that it read', async () => {
  const { store, records } = await written();
  const reads = records.map(({ index }) => store.read(index, { ...NO_LIMITS, maxRecords: 1 }));
  const dropped = store.dropUpTo(50);
  const later = records.map(({ index }) => store.read(index, { ...NO_LIMITS, maxRecords: 1 }));
  const results = await Promise.allSettled([...reads, ...later]);
  await dropped;
  for (const [at, result] of results.entries()) {
    const record = records[at % records.length];
    if (result.status === 'fulfilled') expect(result.value).toMatchObject([{ index: record?.index }]);
    else expect(result.reason).toBeInstanceOf(TrimmedError);
  }
});

test('a drop frees the disk of ids that the log has forgotten', async () => {
  const idFiles = (files: CrashingFileSystem) => files.paths().filter((path) => path.includes('/ids/')).length;
  const counts: number[] = [];
  for (const idsFrom of [1, 30]) {
    const { fileSystem, store, source } = await written({ memtableSize: 4 });
    await store.append([source.trimRecord(41, idsFrom)]);
    await store.saveHardState({ ...NO_HARD_STATE, identity: LOG, commit: source.index });
    await store.dropUpTo(42);
    counts.push(idFiles(fileSystem));
    await store.close();
    const again = await storeOn(fileSystem);
    const seqs = [0, 5, 6, 11].map((group) => again.seqOfId(`id-${group}-1`));
    expect(seqs).toEqual(idsFrom === 1 ? [2, 27, 32, 57] : [null, null, 32, 57]);
  }
  expect(counts[1]).toBeLessThan(counts[0] ?? 0);
});

test('a control record of a later version is no damage', async () => {
  const { fileSystem, store, source } = await written();
  const trim = source.trimRecord(3);
  const bytes = Buffer.from(Buffer.from(trim.bytes).toString().replace('"trim"', '"later"'));
  await store.append([{ ...trim, bytes }]);
  await store.close();
  await expect(openOrSalvage(openOrSalvageOptions(fileSystem))).rejects.toMatchObject({ code: 'unknown-format' });
  expect(fileSystem.paths().some((path) => path.includes('damaged'))).toBe(false);
});

test('a checkpoint from before the drop still serves', async () => {
  const { fileSystem, store, records } = await written({ ...MANY, checkpointBytes: 1_500 });
  await store.close();
  const again = await storeOn(fileSystem, MANY);
  await again.dropUpTo(30);
  await again.close();
  const { store: last, unreadBytes } = await openOn(fileSystem, MANY);
  expect(unreadBytes).toBeGreaterThan(0);
  expect(await last.verify(async () => undefined)).toBe(true);
  expect(plain(await readAll(last, last.baseIndex + 1))).toEqual(plain(records.slice(last.baseIndex)));
  expect(last.seqOfId('id-0-1')).toBe(2);
});

test('a base without the log after it is damage, and no file is removed for it', async () => {
  const { fileSystem, store } = await written();
  const before = fileSystem.copy();
  await store.dropUpTo(40);
  const base = await before.open(BASE, 'create');
  await base.write(fileSystem.contentOf(BASE), 0);
  const [next = ''] = logFiles(fileSystem);
  await before.remove(next);
  const files = logFiles(before);
  await expect(storeOn(before, MANY)).rejects.toMatchObject({ code: 'damaged' });
  expect(logFiles(before)).toEqual(files);
});

test('an inspection tells the base, and counts what is there', async () => {
  const { fileSystem, store, records } = await written();
  await store.dropUpTo(40);
  const { baseIndex } = store;
  await store.close();
  const found = await inspectStore(fileSystem, DIRECTORY);
  expect(found).toMatchObject({
    baseIndex,
    records: records.length - baseIndex,
    lastIndex: records.length,
    firstSeq: baseIndex - 1,
    lastSeq: records.length - 2,
    epochs: [{ epoch: 1, reign: LOG, firstIndex: 1, firstSeq: 1, lastSeq: records.length - 2 }],
    list: { index: 2, members: ['a'] },
    damages: [],
  });
});

describe('a store with a base that is damaged', () => {
  async function salvaged(damage: (fileSystem: CrashingFileSystem) => void) {
    const { fileSystem, store, records } = await written();
    await store.dropUpTo(40);
    const { baseIndex } = store;
    await store.close();
    damage(fileSystem);
    const options = { ...openOrSalvageOptions(fileSystem), ...MANY };
    const found = await openOrSalvage(options);
    return { ...found, store: found.opened.store, baseIndex, records };
  }

  test('keeps the good records after the base, and the ids of those before it', async () => {
    const { store, replaced, baseIndex, records } = await salvaged((fileSystem) => {
      const path = logFiles(fileSystem).at(-1) ?? '';
      fileSystem.flipBit(path, fileSystem.sizeOf(path) - 3, 1);
    });
    expect(replaced).toBeNull();
    expect([store.baseIndex, store.damage.holes.length]).toEqual([baseIndex, 1]);
    await store.patch(records.slice(-1));
    expect(plain(await readAll(store, baseIndex + 1))).toEqual(plain(records.slice(baseIndex)));
    expect([store.seqOfId('id-0-1'), store.hadText('id-0-1', { message: '0' })]).toEqual([2, true]);
  });
});
