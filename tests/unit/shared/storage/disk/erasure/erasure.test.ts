/** A disk store applies an erase record. The crashes and the damage are in the files beside this one. */
import { ErasureSelection } from '#protocol/erasure';
import { entryOf, entryRecord } from '#protocol/record';
import { Targets } from '#storage/disk/erasure/targets';
import { UNLIMITED } from '#storage/disk/io/disk-space';
import { NO_LIMITS } from '#tests/contract/log-records';
import { readAll } from '#tests/contract/log-store';
import { CONTROLS, textOf } from '../repair/damaged-store';
import {
  blanked,
  clinicLog,
  commit,
  ENTRIES,
  ERASURE,
  expectErased,
  filesOf,
  linesOf,
  OTHER_SECRET,
  open,
  SECRET,
  TENANT,
  TENANT_SEQS,
} from './clinic-log';

afterEach(() => jest.restoreAllMocks());

function renamesOf(fileSystem) {
  const rename = jest.spyOn(fileSystem, 'rename');
  return () => rename.mock.calls.map(([, to]) => to).filter((path) => path.endsWith('.log'));
}

describe('two stores that differ only in the erased secret end with equal files', () => {
  const dropping = (seq) => (store) => store.dropUpTo(CONTROLS + seq, true);
  test.each([
    ['by prefix', {}],
    ['by stream', { selection: { streams: ['clinic-7.a'] } }],
    ['by seqs', { selection: { seqs: TENANT_SEQS.map((seq) => [seq, seq]) } }],
    ['in several windows', { windowRecords: 7 }],
    ['after a drop of some targets', { before: dropping(5) }],
    ['after a drop of all targets of a stream', { before: dropping(25), selection: { streams: ['clinic-7.a'] } }],
    ['after a drop up to the erase record', { before: dropping(ENTRIES) }],
    ['after a drop of the erase record', { before: dropping(ENTRIES + 2) }],
  ])('%s', async (_, { before, ...shape }) => {
    const ends = [];
    for (const secret of [SECRET, OTHER_SECRET]) {
      const { fileSystem, store, records } = await clinicLog({ secret, ...shape });
      await before?.(store);
      await store.erase();
      await expectErased(fileSystem, store, records);
      await store.close();
      ends.push(filesOf(fileSystem));
    }
    expect(ends[0]).toEqual(ends[1]);
  });
});

test('only the first erasure rewrites the segments that continue the checksum of a target', async () => {
  const { fileSystem, store, source, records } = await clinicLog({ selection: { seqs: [[17, 17]] } });
  const segments = fileSystem.paths().filter((path) => path.endsWith('.log'));
  const holder = (seq) => segments.find((path) => fileSystem.contentOf(path).includes(textOf(seq)));
  const [of17, of23] = [holder(17), holder(23)];
  const renamed = renamesOf(fileSystem);
  await store.erase();
  const chain = segments.slice(segments.indexOf(of17), -1).reverse();
  expect(renamed()).toEqual(chain);
  expect(segments.indexOf(of17)).toBeGreaterThan(1);

  records.push(source.eraseRecord({ seqs: [[23, 23]] }));
  await store.append(records.slice(-1));
  await commit(store);
  await store.erase();
  expect(renamed()).toEqual([...chain, of23]);
  await expectErased(fileSystem, store, records, [17, 23]);
});

test('a stream without dropped entries leaves the hashes of dropped ids and the older segments', async () => {
  const { fileSystem, store } = await clinicLog({ selection: { streams: ['clinic-7.a'] } });
  await store.dropUpTo(CONTROLS + 2, true);
  await store.erase();
  expect(store.hadText('id-1', { stream: 'clinic-70.a', message: textOf(1) })).toBe(true);
  expect(fileSystem.contentOf('/log/base.json').toString()).not.toContain('"running":0,');
});

test('a store applies many erase records in one pass, and reports each', async () => {
  const { fileSystem, store, source, records } = await clinicLog({ selection: null });
  const erasures = TENANT_SEQS.map((seq) => source.eraseRecord({ seqs: [[seq, seq]], count: seq }));
  await store.append(erasures);
  await commit(store);
  const renamed = renamesOf(fileSystem);
  expect(await store.erase()).toEqual(erasures.map(({ index }, at) => ({ index, count: TENANT_SEQS[at] })));
  expect(renamed()).toEqual([...new Set(renamed())]);
  await expectErased(fileSystem, store, [...records, ...erasures]);
});

test('only an erase record raises the format', async () => {
  const { fileSystem, store, source } = await clinicLog({ selection: null });
  const manifest = () => fileSystem.contentOf('/log/store.json').toString();
  expect(manifest()).toContain('"format":3');
  await store.append([source.eraseRecord(TENANT)]);
  await store.close();
  await open(fileSystem);
  expect(manifest()).toContain('"format":4');
});

test('an append with an erase record in its middle is refused whole on a full disk', async () => {
  const { fileSystem, store, source, records } = await clinicLog({ selection: null });
  const more = [
    source.entry({ id: 'before' }),
    source.eraseRecord(TENANT),
    source.entry({ message: 'x'.repeat(9_000) }),
  ];
  fileSystem.space = 5_000;
  await expect(store.append(more)).rejects.toMatchObject({ code: 'full' });
  expect([store.durableIndex, store.seqOfId('before')]).toEqual([records.length, null]);
  expect((await open(fileSystem.copy())).durableIndex).toBe(records.length);

  fileSystem.space = Number.POSITIVE_INFINITY;
  await store.append(more);
  await commit(store);
  await store.erase();
  await expectErased(fileSystem, store, [...records, ...more]);
});

test('an erasure leaves the reserve alone, says why it waits, and serves no snapshot meanwhile', async () => {
  let spareBytes = 0;
  const { fileSystem, store, records } = await clinicLog({
    space: { ...UNLIMITED, spares: (bytes) => bytes <= spareBytes },
  });
  await store.dropUpTo(CONTROLS + 5, true);
  for (const [bytes, file] of [
    [0, 'a file of the id index'],
    [100_000, '.log'],
  ]) {
    spareBytes = bytes;
    await expect(store.erase()).rejects.toMatchObject({ code: 'full', fatal: false });
    expect(store.erasure).toMatchObject({ isPending: true, obstacle: expect.stringContaining(`${file} does not fit`) });
    expect(await store.readSnapshot(store.baseIndex, 0)).toBeNull();
  }
  spareBytes = Number.POSITIVE_INFINITY;
  await store.erase();
  expect(store.erasure).toEqual({ finishedIndex: ERASURE, appliedIndex: ERASURE, isPending: false });
  expect(await store.readSnapshot(store.baseIndex, 0)).not.toBeNull();
  await expectErased(fileSystem, store, records);
});

test.each([
  [
    'blanks an entry that is not selected',
    (entry) => ({ ...entry, headers: { 'rlog-erased': 'true' }, message: '' }),
    5,
  ],
  ['changes the id of a blank', (entry) => ({ ...entry, id: 'x', headers: { 'rlog-erased': 'true' }, message: '' }), 4],
  ['keeps the headers of a blank', (entry) => ({ ...entry, message: '' }), 4],
])('a bug that %s replaces no segment', async (_, change, seq) => {
  const { store, records } = await clinicLog({ selection: { seqs: [[4, 4]] } });
  const { blankOf } = ErasureSelection.prototype;
  jest.spyOn(ErasureSelection.prototype, 'blankOf').mockImplementation(function (record) {
    return record.index === CONTROLS + seq
      ? entryRecord(record.index, change(entryOf(record.bytes)))
      : blankOf.call(this, record);
  });
  const { add } = Targets.prototype;
  jest.spyOn(Targets.prototype, 'add').mockImplementation(function (index) {
    for (const each of [index, CONTROLS + seq]) add.call(this, each);
  });
  await expect(store.erase()).rejects.toThrow(`was wrong at record ${CONTROLS + seq}`);
  expect(linesOf(await readAll(store))).toEqual(linesOf(records));
});

test('readers and the scrub see each entry whole while segments are replaced', async () => {
  const repairs = [];
  const { fileSystem, store, records } = await clinicLog({ onRepair: (_, { what }) => repairs.push(what) });
  const [originals, blanks] = [linesOf(records), linesOf(blanked(records))];
  const seen = new Set();
  const expectWhole = (index, line) => {
    expect([originals[index - 1], blanks[index - 1]]).toContain(line);
    seen.add(line);
  };
  const indexes = records.map(({ index }) => index);
  const look = async () => {
    for (const { index, bytes } of [...(await readAll(store)), ...(await store.readAt(indexes, NO_LIMITS.maxBytes))])
      expectWhole(index, Buffer.from(bytes).toString());
    const slice = (await store.readSlice(CONTROLS + 18, 0, originals[CONTROLS + 17].length)).toString();
    expectWhole(CONTROLS + 18, slice);
  };
  // The readers begin after the file has changed, and before the store learns of it.
  const rename = fileSystem.rename.bind(fileSystem);
  const readers = [];
  fileSystem.rename = async (from, to) => {
    await rename(from, to);
    if (!to.endsWith('.log')) return;
    readers.push(
      look(),
      store
        .readSlice(CONTROLS + 18, 0, 20)
        .then((slice) => expect(slice.toString()).toBe(originals[CONTROLS + 17].slice(0, 20))),
      store.verify(async () => undefined),
    );
    await new Promise(setImmediate);
  };
  await look();
  await store.erase();
  await Promise.all(readers);
  expect(seen).toEqual(new Set([...originals, ...blanks]));
  expect([repairs, store.rewriteCount]).toEqual([[], readers.length / 3]);
  await expectErased(fileSystem, store, records);
});

test('a close ends an erasure, and the next open continues it', async () => {
  const { fileSystem, store, records } = await clinicLog();
  const rename = fileSystem.rename.bind(fileSystem);
  fileSystem.rename = (from, to) => {
    if (to.endsWith('.log')) void store.close();
    return rename(from, to);
  };
  await expect(store.erase()).rejects.toMatchObject({ code: 'closed' });
  await store.close();
  const reopened = await open(fileSystem);
  expect(await reopened.erase()).toEqual([{ index: ERASURE }]);
  await expectErased(fileSystem, reopened, records);
});
