/** The disk refuses each file operation of a store in turn, for lack of space. */
import type { LogRecord } from '#protocol/record';
import type { DiskLogStore } from '#storage/disk/store';
import type { SnapshotPiece } from '#storage/log-store';
import { isOutOfSpace } from '#storage/storage-fault';
import { RecordSource } from '#tests/contract/log-records';
import { plain, readAll } from '#tests/contract/log-store';
import type { CrashingFileSystem } from './crashing-file-system';
import { randomOf } from './disk-harness';
import { blanked, filesWith } from './erasure/clinic-log';
import { CONTROLS, ENTRIES, flipEntry, repaired, textOf, type Written, written } from './repair/damaged-store';

const voters = ['a', 'b', 'c'];
const LAST = CONTROLS + ENTRIES;

/** After a refusal of one of these calls, the store must continue. After any other, it may need a reopen. */
const NEEDS_SPACE = /^(?:open|write|rename|mkdir) /;
/** The original of an unreadable segment has moved away, and only the next open can name its copy. */
const HALFWAY = /^rename .*\.log\.new$/;

interface Scenario {
  readonly before: Written;
  readonly steps: readonly ((store: DiskLogStore) => Promise<unknown>)[];
  /** The log after all steps, including its dropped records. */
  readonly records: readonly LogRecord[];
  readonly baseIndex: number;
  readonly segmentBytes?: number;
  /** A file whose operations never fail. */
  readonly spared?: string;
  /** The records that a step truncates. */
  readonly gone?: readonly LogRecord[];
  /** The seqs of the entries that a step erases. */
  readonly erased?: readonly number[];
}

/** Makes the `nth` changing operation fail. The result then names that operation. */
function refusing(fileSystem: CrashingFileSystem, nth: number, spared?: string): { refused: string | null } {
  const result = { refused: null };
  const code = nth % 2 === 0 ? 'ENOSPC' : 'EDQUOT';
  let count = 0;
  const guard = (target, method: string, syscall: string, path?: string) => {
    const real = target[method].bind(target);
    target[method] = async (...args) => {
      const isChange = method !== 'open' || args[1] === 'create';
      if (!isChange || (path ?? args[0]) === spared || ++count !== nth) return real(...args);
      result.refused = `${syscall} ${path ?? args[0]}`;
      throw Object.assign(new Error(`${code}: ${result.refused}`), { code, syscall });
    };
  };
  const open = fileSystem.open.bind(fileSystem);
  fileSystem.open = async (path, mode) => {
    const file = await open(path, mode);
    for (const [method, syscall] of [
      ['write', 'write'],
      ['truncate', 'ftruncate'],
      ['sync', 'fdatasync'],
    ])
      guard(file, method, syscall, path);
    return file;
  };
  const calls = { open: 'open', rename: 'rename', makeDirectory: 'mkdir', remove: 'unlink', syncDirectory: 'fsync' };
  for (const [method, syscall] of Object.entries(calls)) guard(fileSystem, method, syscall);
  return result;
}

/** Runs the steps as a node would: it repeats a step after `full`, and reopens a store that has stopped. */
async function run(
  { steps, segmentBytes = 1_500 }: Scenario,
  fileSystem: CrashingFileSystem,
  mayStop: () => boolean,
): Promise<void> {
  const checkStop = (error: unknown): void => {
    if (!mayStop()) throw error;
  };
  const open = () => repaired(fileSystem, { segmentBytes, memtableSize: 4, checkpointBytes: 3_000, splitBytes: 600 });
  // shared/storage/open.ts classifies the system errors of an open.
  const reopen = () =>
    open().catch((error) => {
      if (error.fatal === true) checkStop(error);
      return open();
    });
  let store = await reopen();
  for (const step of steps) {
    const error = await step(store).then(
      () => null,
      (thrown) => thrown,
    );
    await store.settled();
    await store.repaired();
    const failure = store.failure ?? (isOutOfSpace(error) ? null : error);
    if (failure !== null) {
      checkStop(failure);
      await store.close();
      store = await reopen();
    }
    if (error !== null) await step(store);
  }
  await store.close().catch(checkStop);
  await (await reopen()).close().catch(checkStop);
}

async function expectWhole({ before, records, baseIndex, gone = [], erased = [] }: Scenario, left: CrashingFileSystem) {
  const store = await repaired(left);
  expect([store.storeId, store.baseIndex, store.losses]).toEqual([before.storeId, baseIndex, []]);
  expect(plain(await readAll(store, baseIndex + 1))).toEqual(plain(records.slice(baseIndex)));
  const entries = records.slice(CONTROLS).filter(({ control }) => control === null);
  expect(entries.map(({ id }) => store.seqOfId(id))).toEqual(entries.map(({ seq }) => seq));
  expect(gone.map(({ id }) => store.seqOfId(id))).toEqual(gone.map(() => null));
  expect(erased.filter((seq) => store.hadText(`id-${seq}`, { message: '' }) !== null)).toEqual([]);
  expect(erased.flatMap((seq) => filesWith(left, textOf(seq)))).toEqual([]);
}

function entriesAfter(last: LogRecord, name: string, count: number): LogRecord[] {
  const source = new RecordSource();
  source.epochRecord();
  source.backTo(last);
  return source.entries(count, (at) => ({ id: `${name}-${at}`, message: 'm'.repeat(100) }));
}

const appending = (records: readonly LogRecord[]) => (store: DiskLogStore) =>
  store.append(records.filter(({ index }) => index > store.durableIndex));

async function trims(): Promise<Scenario> {
  const before = await written({ voters });
  const more = entriesAfter(before.records.at(-1), 'more', 12);
  const steps = [
    appending(more),
    (store) => store.saveHardState({ ...store.hardState, epoch: 2, commit: LAST + 12 }),
    (store) => store.dropUpTo(20),
    (store) => store.dropUpTo(LAST + 2, true),
    (store) => store.consumePermission(),
  ];
  return { before, steps, records: [...before.records, ...more], baseIndex: LAST + 2 };
}

async function truncation(): Promise<Scenario> {
  const before = await written({ voters });
  const old = entriesAfter(before.records.at(-1), 'old', 20);
  const fresh = entriesAfter(old[1], 'fresh', 19);
  const groups = [0, 5, 10, 15].map((at) => appending(old.slice(at, at + 5)));
  const steps = [...groups, (store) => store.truncateAfter(LAST + 2), appending(fresh.slice(0, 1)), appending(fresh)];
  const records = [...before.records, ...old.slice(0, 2), ...fresh];
  return { before, steps, records, baseIndex: 0, gone: old.slice(2) };
}

async function snapshotOf(peerFiles: CrashingFileSystem): Promise<SnapshotPiece> {
  const peer = await repaired(peerFiles);
  return peer.readSnapshot(peer.baseIndex, 0);
}

async function installation(): Promise<Scenario> {
  const [before, ahead] = [await written({ voters }), await written({ voters })];
  const records = [...ahead.records, ...entriesAfter(ahead.records.at(-1), 'more', 5)];
  const peer = await repaired(ahead.fileSystem);
  await peer.append(records.slice(LAST));
  await peer.saveHardState({ ...peer.hardState, commit: records.length });
  await peer.dropUpTo(records.length, true);
  await peer.close();
  const piece = await snapshotOf(ahead.fileSystem);
  const install = async (store: DiskLogStore) => {
    if (store.baseIndex > 0) return;
    await store.takeSnapshot(piece);
    await store.installSnapshot();
  };
  return { before, steps: [install], records, baseIndex: records.length };
}

async function adoption(): Promise<Scenario> {
  const before = await written({ voters, trimmed: 10 });
  await before.fileSystem.remove(before.fileSystem.paths().find((path) => path.includes('/streams/')));
  await (await repaired(before.fileSystem)).close();
  const piece = await snapshotOf((await written({ voters, trimmed: 17 })).fileSystem);
  const received = new WeakSet<DiskLogStore>();
  const adopt = async (store: DiskLogStore) => {
    if (!store.damage.lacksIndex) return;
    // A refused installation must not cost the received snapshot.
    if (!received.has(store)) await store.takeSnapshot(piece);
    received.add(store);
    expect(await store.installIndexes()).toBe(true);
  };
  return { before, steps: [adopt], records: before.records, baseIndex: CONTROLS + 17 };
}

async function repair(): Promise<Scenario> {
  const before = await written({ voters });
  flipEntry(before.fileSystem, 20);
  const patch = (store: DiskLogStore) => store.patch([before.records[CONTROLS + 19]]);
  return { before, steps: [patch], records: before.records, baseIndex: 0 };
}

async function unreadableSector(): Promise<Scenario> {
  const before = await written({ voters, segmentBytes: 2 ** 20, padding: 300 });
  const path = before.fileSystem.paths().find((each) => each.endsWith('.log'));
  const more = entriesAfter(before.records.at(-1), 'more', 2);
  const sector = Math.floor(before.fileSystem.sizeOf(path) / 4096) * 4096;
  const failed = new WeakSet<CrashingFileSystem>();
  const steps = [
    async (store) => {
      if (!failed.has(current)) current.failReads(path, { start: sector, end: sector + 4096 });
      failed.add(current);
      await appending(more)(store).finally(() => current.endReadErrors());
    },
    (store) => store.saveHardState({ ...store.hardState, commit: LAST + 2 }),
    (store) => store.verify(async () => undefined),
    (store) => store.reread(),
  ];
  // After a stop before the commit, the next open would rightly set aside the log from the unreadable sector on.
  const spared = '/log/promise.json.new';
  return { before, steps, records: [...before.records, ...more], baseIndex: 0, segmentBytes: 2 ** 20, spared };
}

async function scrub(): Promise<Scenario> {
  const before = await written({ voters, trimmed: 10 });
  const failed = new WeakSet<CrashingFileSystem>();
  const verify = async (store: DiskLogStore) => {
    if (!failed.has(current)) current.flipBit('/log/base.json', 3, 1);
    failed.add(current);
    await store.verify(async () => undefined);
  };
  return { before, steps: [verify], records: before.records, baseIndex: CONTROLS + 10 };
}

async function erasure(): Promise<Scenario> {
  const before = await written({ voters, trimmed: 2, segmentBytes: 3_000 });
  const more = [before.source.entry(), before.source.eraseRecord({ streams: ['old'] }), before.source.entry()];
  const steps = [
    appending(more),
    (store) => store.saveHardState({ ...store.hardState, commit: LAST + 3 }),
    (store) => store.erase(),
  ];
  const erased = [1, 2, 3, 4, 5];
  return { before, steps, records: blanked([...before.records, ...more], erased), baseIndex: CONTROLS + 2, erased };
}

/** The disk of the run that is under way. */
let current: CrashingFileSystem;

test.each([
  ['appends, a vote and trims', trims, /^rename .*split\.new/],
  ['a truncation', truncation, /^rename .*\.ids/],
  ['the installation of a snapshot', installation, /^rename .*salvage\.json\.new/],
  ['the adoption of indexes', adoption, /^rename .*snapshot-in/],
  ['the repair of a record', repair, /^write .*\.log/],
  ['an erasure', erasure, /^rename .*split\.new/],
  ['a scrub', scrub, /^rename .*base\.json\.new/],
  ['the copy of an unreadable segment', unreadableSector, /^rename .*\.log$/],
])('a store continues and loses nothing if the disk refuses any operation of %s', async (_, make, expected) => {
  const scenario = await make();
  const faults: string[] = [];
  const refusals: string[] = [];
  for (let nth = 1; refusals.length === nth - 1; nth += 1) {
    current = scenario.before.fileSystem.copy();
    const disk = refusing(current, nth, scenario.spared);
    const mayStop = () => disk.refused !== null && (!NEEDS_SPACE.test(disk.refused) || HALFWAY.test(disk.refused));
    try {
      await run(scenario, current, mayStop);
      await expectWhole(scenario, current.afterCrash('power loss', randomOf(nth)));
    } catch (error) {
      faults.push(`${nth}, ${disk.refused}: ${error.message}`);
    }
    if (disk.refused !== null) refusals.push(disk.refused);
  }
  expect(faults).toEqual([]);
  expect(refusals).toContainEqual(expect.stringMatching(expected));
});
