/** An erasure is interrupted at each of its file operations, by a crash or by a drop. */
import { readAll } from '#tests/contract/log-store';
import { beyondCiSample } from '#tests/support/ci-sample';
import { IndexedLog } from '../indexes/filters/indexed-log';
import { CONTROLS, crashesOf } from '../repair/damaged-store';
import {
  blanked,
  clinicLog,
  commit,
  expectErased,
  filesOf,
  linesOf,
  OTHER_SECRET,
  open,
  SECRET,
  TENANT,
} from './clinic-log';

describe.each(['kill', 'power loss'])('a %s at every operation', (kind) => {
  test.each([['a trimmed log', 5], ...beyondCiSample(['a whole log', 0])])(
    'of the erasure of %s leaves a valid store, which finishes without a trace',
    async (_, dropped) => {
      const ends = [];
      for (const secret of [SECRET, OTHER_SECRET]) {
        const { fileSystem, store, records } = await clinicLog({ secret });
        await store.dropUpTo(dropped && CONTROLS + dropped, true);
        await store.close();
        const [originals, blanks] = [linesOf(records), linesOf(blanked(records))];
        const files = [];
        for await (const { left, isDone } of crashesOf(fileSystem, kind, async (copy) => (await open(copy)).erase())) {
          const reopened = await open(left);
          expect([reopened.storeId, left.paths().filter((path) => path.includes('damaged-'))]).toEqual([
            store.storeId,
            [],
          ]);
          const found = await readAll(reopened, reopened.baseIndex + 1);
          expect(found).toHaveLength(records.length - store.baseIndex);
          for (const [at, line] of linesOf(found).entries())
            expect([originals[store.baseIndex + at], blanks[store.baseIndex + at]]).toContain(line);
          if (isDone) expect(reopened.erasure.isPending).toBe(false);
          await reopened.erase();
          await expectErased(left, reopened, records);
          await reopened.close();
          files.push(filesOf(left));
        }
        expect(files.length).toBeGreaterThan(100);
        ends.push(files);
      }
      for (const [at, files] of ends[0].entries()) expect({ at, files }).toEqual({ at, files: ends[1][at] });
    },
  );

  test('of the append of an erase record leaves a store that an erasure can follow', async () => {
    const { fileSystem, store, source, records } = await clinicLog({ selection: null });
    await store.close();
    const all = [...records, source.entry(), source.eraseRecord(TENANT), source.entry()];
    const appendRest = async (copy) => {
      const reopened = await open(copy);
      await reopened.append(all.slice(reopened.durableIndex));
      return reopened;
    };
    for await (const { left } of crashesOf(fileSystem, kind, appendRest)) {
      const hasErasure = left.paths().some((path) => path.endsWith('.log') && left.contentOf(path).includes('"erase"'));
      if (hasErasure) expect(left.contentOf('/log/store.json').toString()).toContain('"format":4');
      const reopened = await appendRest(left);
      await commit(reopened);
      await reopened.erase();
      await expectErased(left, reopened, all);
    }
  });
});

test.each([17, ...beyondCiSample(5, 25, 32)])(
  'a drop up to entry %i at any moment of an erasure leaves no trace',
  async (seq) => {
    for (let [nth, isLate] = [1, false]; !isLate; nth += 3) {
      const ends = [];
      for (const secret of [SECRET, OTHER_SECRET]) {
        const { fileSystem, store, records } = await clinicLog({ secret });
        const openFile = fileSystem.open.bind(fileSystem);
        const drops = [];
        let count = 0;
        fileSystem.open = (path, mode) => {
          count += 1;
          if (count === nth) drops.push(store.dropUpTo(CONTROLS + seq, true));
          return openFile(path, mode);
        };
        await store.erase();
        fileSystem.open = openFile;
        isLate = drops.length === 0;
        await Promise.all(drops);
        await expectErased(fileSystem, store, records);
        await store.close();
        // The pauses of an erasure follow the clock, so the checkpoint and the marker may be of different
        // moments.
        ends.push(Object.entries(filesOf(fileSystem)).filter(([path]) => /\.log$|base/.test(path)));
      }
      expect({ nth, files: ends[0] }).toEqual({ nth, files: ends[1] });
    }
  },
);

test('the filter index finds the targets, forgets their headers, and keeps its other parts', async () => {
  const log = await IndexedLog.create(1);
  const secretSeqs = [5_001, 5_777];
  for (const count of [5_000, 20_000, 5_000]) {
    const before = log.entries.length;
    await log.append(count, (at) =>
      secretSeqs.includes(before + at + 1) ? { stream: 'clinic-7.a', headers: { card: SECRET } } : { stream: 'other' },
    );
    await log.index();
  }
  const { store, source } = log;
  const proposed = async (name, value) => {
    const search = { selector: { headers: [{ name, values: [value] }] }, count: 10 };
    return (await store.filters.propose({ from: 5_001, to: 25_000, order: 'asc' }, search)).seqs;
  };
  expect(await proposed('card', SECRET)).toEqual(secretSeqs);
  const [oldest, , newest] = log.files;
  await store.append([source.eraseRecord(TENANT)]);
  await commit(store);
  const [read, readAt] = [jest.spyOn(store, 'read'), jest.spyOn(store, 'readAt')];

  await store.erase();

  expect([read.mock.calls.length, readAt.mock.calls.map(([indexes]) => indexes)]).toEqual([1, [[5_003, 5_779]]]);
  expect(log.files).toEqual([oldest, newest]);
  await log.index();
  expect([await proposed('card', SECRET), await proposed('rlog-erased', 'true')]).toEqual([[], secretSeqs]);
});
