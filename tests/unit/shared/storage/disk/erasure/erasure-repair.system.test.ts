/** An erasure beside holes, set-aside folders and snapshots. */
import { readAll } from '#tests/contract/log-store';
import { CONTROLS, flipEntry, LOG } from '../repair/damaged-store';
import {
  blanked,
  clinicLog,
  commit,
  ENTRIES,
  ERASURE,
  expectErased,
  filesOf,
  filesWith,
  linesOf,
  OTHER_SECRET,
  open,
  SECRET,
  TENANT_SEQS,
} from './clinic-log';

/** Opens a copy of the store in which these entries are holes. */
async function withHoles({ fileSystem, store }, seqs, headerByte) {
  await store.close();
  const damaged = fileSystem.copy();
  for (const seq of seqs) flipEntry(damaged, seq, headerByte);
  const reopened = await open(damaged);
  await reopened.verify(async () => undefined);
  return { fileSystem: damaged, store: reopened };
}

/** Offers each hole its records from another node's log. */
async function offer(store, records) {
  for (const { next, last, isCopied } of store.damage.holes)
    if (!isCopied) await store.patch(records.slice(next - 1, last));
}

test('holes whose peers have only blanks are filled by the erasure, without a trace', async () => {
  const ends = [];
  for (const secret of [SECRET, OTHER_SECRET]) {
    const log = await clinicLog({ secret });
    const { fileSystem, store } = await withHoles(log, [3, 4, 10, 17, 23]);
    await expect(store.erase()).rejects.toMatchObject({ code: 'repairing' });
    expect(store.erasure.obstacle).toContain('corruption has damaged entr');
    await offer(store, blanked(log.records));
    expect(store.damage.holes.map(({ isCopied }) => isCopied)).not.toContain(undefined);
    await store.erase();
    await expectErased(fileSystem, store, log.records);
    await store.close();
    ends.push(Object.entries(filesOf(fileSystem)));
  }
  expect(ends[0]).toEqual(ends[1]);
});

test('a substitute that arrives during the search for targets is written before the erasure finishes', async () => {
  const log = await clinicLog();
  const { fileSystem, store } = await withHoles(log, [3, 4]);
  const propose = store.filters.propose.bind(store.filters);
  jest.spyOn(store.filters, 'propose').mockImplementationOnce(async (range, search) => {
    await offer(store, blanked(log.records));
    return propose(range, search);
  });
  await store.erase();
  expect(filesWith(fileSystem, SECRET)).toEqual([]);
  await expectErased(fileSystem, store, log.records);
});

test('a copy that fails the checksum is refused if it has no blank, or if no erasure is pending', async () => {
  const pending = await clinicLog();
  const { store } = await withHoles(pending, [17]);
  await offer(store, (await clinicLog({ secret: OTHER_SECRET })).records);
  const idle = await clinicLog({ selection: null });
  const { store: idleStore } = await withHoles(idle, [17]);
  await offer(idleStore, blanked(idle.records));
  for (const { damage } of [store, idleStore])
    expect(damage.holes.map(({ isCopied }) => isCopied)).toEqual([undefined]);
});

test('a hole anywhere in a rewritten log is filled from a finished peer, and not from a slow one', async () => {
  const others = Array.from({ length: ENTRIES + 2 }, (_, at) => at + 1).filter((seq) => !TENANT_SEQS.includes(seq));
  const log = await clinicLog();
  await log.store.erase();
  for (const seq of others) {
    // The damage to two neighbours in a row hides the checksum between them.
    const seqs = [seq, ...others.filter((each) => each === seq + 1)];
    const { fileSystem, store } = await withHoles(log, seqs, seq % 2 === 0 ? 32 : undefined);
    await offer(store, log.records);
    expect(filesWith(fileSystem, SECRET)).toEqual([]);
    await offer(store, blanked(log.records));
    await expectErased(fileSystem, store, log.records);
  }
});

test("a slow peer's substitute brings back no entry of an earlier erasure", async () => {
  const log = await clinicLog({ selection: { seqs: [[3, 3]] }, segmentBytes: 3_000 });
  await log.store.erase();
  log.records.push(log.source.eraseRecord({ seqs: [[4, 4]] }));
  await log.store.append(log.records.slice(-1));
  await commit(log.store);
  await log.store.close();
  const [path] = filesWith(log.fileSystem, '"id-3"').filter((each) => each.endsWith('.log'));
  // The damage begins in the frame's header and reaches the next one, so one hole covers both entries.
  log.fileSystem.corrupt(path, log.fileSystem.contentOf(path).indexOf('{"seq":3,') - 20, Buffer.alloc(240));
  const { fileSystem, store } = await withHoles(log, []);
  await offer(store, blanked(log.records, [4]));
  await store.erase();
  await expectErased(fileSystem, store, log.records, [3, 4]);
});

test('a set-aside lowers the report, and its folder keeps the erasure unfinished until it is held', async () => {
  const { fileSystem, store: first, records } = await clinicLog();
  await first.erase();
  await first.renew({ keptIndex: CONTROLS + 10, damage: 'a record is damaged' });
  await first.close();
  const store = await open(fileSystem);
  expect(store.erasure.finishedIndex).toBe(0);
  // A slower node supplies the originals.
  await store.append(records.slice(store.durableIndex));
  await commit(store, ERASURE);
  expect((await open(fileSystem.copy())).erasure.isPending).toBe(true);

  await expect(store.erase()).rejects.toMatchObject({ code: 'repairing' });
  expect(store.erasure).toMatchObject({
    finishedIndex: 0,
    appliedIndex: ERASURE,
    obstacle: expect.stringContaining('/log/damaged-'),
  });
  expect(linesOf(await readAll(store))).toEqual(linesOf(blanked(records)));

  await commit(store);
  expect(await store.erase()).toEqual([{ index: ERASURE }]);
  await expectErased(fileSystem, store, records);
});

test('an old copy of a segment that is put back is erased again', async () => {
  const { fileSystem, store, records } = await clinicLog();
  const path = filesWith(fileSystem, SECRET).findLast((each) => each.endsWith('.log'));
  const old = filesOf(fileSystem);
  await store.erase();
  await store.close();
  for (const each of Object.keys(old).filter((name) => name.endsWith('.log') && name <= path)) {
    const file = await fileSystem.open(each, 'create');
    await file.write(Buffer.from(old[each], 'latin1'), 0);
  }
  const copy = fileSystem.copy();
  const reopened = await open(copy);
  expect(reopened.erasure.isPending).toBe(true);
  await reopened.erase();
  await expectErased(copy, reopened, records);
});

describe("another node's snapshot", () => {
  const BASE = CONTROLS + 10;

  /** Returns the snapshot of a peer that has not heard of the erasure. */
  async function slowSnapshot() {
    const { store } = await clinicLog({ selection: null });
    await store.dropUpTo(BASE, true);
    return store.readSnapshot(BASE, 0);
  }

  test('replaces the indexes although the checksums differ, and its hashes are erased again', async () => {
    const { fileSystem, store: first, records } = await clinicLog();
    await first.erase();
    await first.saveHardState({ ...first.hardState, trimmed: { log: LOG, first: 11 } });
    await first.takeSnapshot(await slowSnapshot());
    expect(await first.installIndexes()).toBe(true);
    await first.close();
    const store = await open(fileSystem);
    expect([store.baseIndex, store.erasure.isPending]).toEqual([BASE, true]);
    await store.erase();
    await expectErased(fileSystem, store, records);
  });

  test('keeps an erasure unfinished while its file is there', async () => {
    const { store } = await clinicLog();
    await store.takeSnapshot(await slowSnapshot());
    await expect(store.erase()).rejects.toThrow('snapshot is arriving');
  });
});
