/** A whole master whose clock is a minute behind the log that it finds in its store. */
import { RlogClient } from '#client/index';
import { stampedEntry } from '#protocol/entry';
import { controlRecord, entryRecord } from '#protocol/record';
import { StorageError } from '#storage/log-store';
import { appendUnit } from '#tests/support/append-unit';
import { all } from '#tests/support/client/target';
import { startLoneMaster } from '#tests/support/http/lone-master';
import { CrashingFileSystem } from '#tests/unit/shared/storage/disk/crashing-file-system';
import { storeOn } from '#tests/unit/shared/storage/disk/disk-harness';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const NEVER = { hasLeft: false, onLeave: () => undefined };
const START = Date.now();
/** The `ts` of the entry with this seq in the log that the master finds. */
const tsOf = (seq: number) => new Date(START + 60_000 + seq).toISOString();

let disk: CrashingFileSystem;
const open = () => storeOn(disk, { segmentBytes: 2 ** 20, cacheBytes: 2 ** 20, memtableSize: 4_096 });

beforeEach(() => {
  disk = CrashingFileSystem.empty();
  jest.spyOn(Date, 'now').mockReturnValue(START);
});
afterEach(() => jest.restoreAllMocks());

/**
 * Writes a log of format 2 with five entries. With `isTorn`, the first part of a unit follows in format 3.
 */
async function writeLog({ isTorn = false } = {}) {
  const store = await open();
  const self = { node: 'master', store: store.storeId };
  const entry = (index: number, seq: number, part?: [number, number]) =>
    entryRecord(index, stampedEntry({ seq, epoch: 1, id: `${seq}`, ts: tsOf(seq), part }, { message: 'old' }));
  await store.append([
    controlRecord({ index: 1, epoch: 1, seq: 0 }, { control: 'epoch', reign: '0123456789abcdef', ...self }),
    controlRecord({ index: 2, epoch: 1, seq: 0 }, { control: 'members', voters: [self], members: [] }),
    ...[1, 2, 3, 4, 5].map((seq) => entry(seq + 2, seq)),
    ...(isTorn
      ? [controlRecord({ index: 8, epoch: 1, seq: 5 }, { control: 'format', format: 3 }), entry(9, 6, [1, 2])]
      : []),
  ]);
  await store.close();
}

/** Runs a master on the disk for as long as `use` takes. */
async function leading<T>(use: (log: RlogClient) => Promise<T>, prepare = (_store) => undefined): Promise<T> {
  const store = await open();
  prepare(store);
  const master = await startLoneMaster(undefined, { store, bodyBytesMax: 2 ** 24 });
  try {
    return await use(new RlogClient({ urls: [master.url] }));
  } finally {
    await master.stop();
    await store.close();
  }
}

async function nextTs(log: RlogClient): Promise<string | undefined> {
  return (await log.get((await log.append('new')).seq))?.ts;
}

it('repeats the ts of a log of format 2', async () => {
  await writeLog();
  expect(await leading(nextTs)).toBe(tsOf(5));
});

it('finds the last entry behind the control records of leaderships without an append', async () => {
  await writeLog();
  await leading(async () => undefined);
  await leading(async () => undefined);
  expect(await leading(nextTs)).toBe(tsOf(5));
});

it('ignores the entries that it has truncated', async () => {
  await writeLog({ isTorn: true });
  expect(await leading(nextTs)).toBe(tsOf(5));
});

it('repeats the ts of a trimmed entry that the store still has', async () => {
  await writeLog();
  await leading((log) => log.call('POST', '/log/trim', { before: 6 }));
  expect(await leading(nextTs)).toBe(tsOf(5));
});

it('remembers the ts through a purge of all entries', async () => {
  await writeLog();
  const purge = (log: RlogClient) => log.call('POST', '/log/trim', { before: 6, purge: true });
  expect(await leading((log) => purge(log).then(() => nextTs(log)))).toBe(tsOf(5));
});

it('follows its clock if all entries were purged before it started', async () => {
  await writeLog();
  await leading((log) => log.call('POST', '/log/trim', { before: 6, purge: true }));
  expect(await leading(nextTs)).toBe(new Date(START).toISOString());
});

it('takes an earlier entry in place of damaged ones', async () => {
  await writeLog();
  const damage = (store) => {
    const read = store.read.bind(store);
    const hole = new StorageError('a hole', { code: 'repairing', fatal: false });
    store.read = (from, limits) => (from === 6 || from === 7 ? Promise.reject(hole) : read(from, limits));
  };
  expect(await leading(nextTs, damage)).toBe(tsOf(2));
});

it('holds appends back, in their order, until a slow read has ended', async () => {
  await writeLog();
  let release = () => undefined;
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  const store = await open();
  const read = store.read.bind(store);
  store.read = (from, limits) => (from === 7 ? released.then(() => read(from, limits)) : read(from, limits));
  const master = await startLoneMaster(undefined, { store });
  const appends = ['a', 'b', 'c'].map((message) =>
    appendUnit(master.node, { message, id: null, writeConcern: 1, timeoutMs: null }, NEVER),
  );
  await new Promise(setImmediate);
  release();
  await Promise.all(appends);
  const entries = await all(new RlogClient({ urls: [master.url] }).read({ from: 6 }));
  await master.stop();
  await store.close();
  expect(entries).toMatchObject(['a', 'b', 'c'].map((message) => ({ message, ts: tsOf(5) })));
});

it('stamps every kind of append by the one rule', async () => {
  await writeLog();
  const entries = await leading(async (log) => {
    await Promise.all(['a', 'b', 'c'].map((message) => log.append(message, { stream: 'input' })));
    await log.appendMany(['d', 'e']);
    // An atomic append of this size is encoded in several steps.
    await log.appendMany(Array.from({ length: 10_000 }, (_, at) => `line ${at}`));
    const consumer = log.consume('worker', { stream: 'input' }, () => [{ message: 'output' }]);
    await consumer.caughtUp();
    await consumer.stop();
    return all(log.read({ from: 6 }));
  });
  expect(entries.some(({ position }) => position !== undefined)).toBe(true);
  expect(new Set(entries.map(({ ts }) => ts))).toEqual(new Set([tsOf(5)]));
});

it('a start at "now" includes the earlier entries that are dated ahead, and misses no new one', async () => {
  await writeLog();
  const entries = await leading((log) => log.append('new').then(() => all(log.read({ fromTime: new Date(START) }))));
  expect(entries.map(({ seq }) => seq)).toEqual([1, 2, 3, 4, 5, 6]);
});

it('follows a clock that is over an hour behind, and warns in /health', async () => {
  await writeLog();
  jest.spyOn(Date, 'now').mockReturnValue(START - 3_600_000);
  await leading(async (log) => {
    expect(await log.health()).toMatchObject({ status: 'ok' });
    expect(await nextTs(log)).toBe(new Date(START - 3_600_000).toISOString());
    const warning = expect.stringContaining(`at seq 6, from ${tsOf(5)}`);
    expect(await log.health()).toMatchObject({ status: 'degraded', warning });
  });
});
