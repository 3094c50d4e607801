import { UNLIMITED } from '#storage/disk/io/disk-space';
import { MemoryLogStore } from '#storage/memory';
import { RecordSource } from '#tests/contract/log-records';
import { FOLDER, IndexedLog } from './indexed-log';

/** A part of this many entries is saved in a file. */
const SAVED = 4_096;
const SECRET = { prefixes: ['secret'] };
const everyThousandth = (at) => ({ stream: at % 1_000 === 0 ? 'secret-1' : `other-${at}`, type: 't' });
const seqsOf = (log, stream) =>
  log.entries.filter((entry) => entry.seq >= log.first && entry.stream === stream).map(({ seq }) => seq);
const hasSecret = (log) => log.files.some((path) => log.fileSystem.contentOf(path).includes('ecret-1'));

function passMinutes(minutes) {
  jest.spyOn(performance, 'now').mockReturnValue(performance.now() + minutes * 60_000);
}
afterEach(() => jest.restoreAllMocks());

async function indexedLog(parts = 1, options = {}) {
  const log = await IndexedLog.create(1, options);
  for (let part = 0; part < parts; part += 1) {
    await log.append(SAVED, everyThousandth);
    await log.index();
  }
  return log;
}

test('proposes only the matches, and leaves what it does not cover to a scan', async () => {
  const log = await indexedLog();
  expect(await log.proposed(SECRET)).toEqual({ seqs: [1, 1_001, 2_001, 3_001, 4_001], scanned: 0 });
  await log.append(1_000, everyThousandth);
  expect(log.store.filters.status.pendingEntries).toBe(1_000);
  expect((await log.proposed(SECRET)).scanned).toBe(1_000);
  await log.index();
  expect(log.store.filters.status).toEqual({ pendingEntries: 0, bytes: expect.any(Number) });
  expect(await log.proposed(SECRET)).toEqual({ seqs: seqsOf(log, 'secret-1'), scanned: 0 });
});

test('merges its files, keeps them over a restart, and leaves a term of every entry to a scan', async () => {
  const log = await indexedLog(8);
  expect(log.files).toHaveLength(2);
  await log.store.close();
  await log.open();
  expect(log.store.filters.status.pendingEntries).toBe(0);
  expect(await log.proposed(SECRET)).toEqual({ seqs: seqsOf(log, 'secret-1'), scanned: 0 });
  expect((await log.proposed({ prefixes: ['other'] })).scanned).toBe(8 * SAVED);
  expect((await log.proposed({ prefixes: ['other', 'secret'], types: ['none'] })).seqs).toEqual([]);
});

test('an idle node merges the parts that a busy one leaves', async () => {
  const log = await indexedLog(3);
  expect(log.files).toHaveLength(3);
  await log.index(100, 'idle');
  expect(log.files).toHaveLength(2);
  expect(await log.proposed(SECRET)).toEqual({ seqs: seqsOf(log, 'secret-1'), scanned: 0 });
});

test('the last entries of many streams are scanned for, until the reader has read too much in vain', async () => {
  const log = await indexedLog();
  const propose = (prefix, misses) =>
    log.store.filters.propose(
      { from: 1, to: SAVED, order: 'desc' },
      {
        selector: { prefixes: [prefix] },
        count: 2,
        lastEntries: { at: 3_999, except: new Set(['other-3997']), misses },
      },
    );
  expect((await propose('secret', 0)).seqs).toEqual([3_001]);
  expect((await propose('', 0)).seqs).toBeNull();
  expect((await propose('', SAVED)).seqs).toEqual([3_999, 3_997]);
});

test('a flipped bit anywhere in a file hides no entry, and the part is built again', async () => {
  const log = await indexedLog();
  await log.store.close();
  const [intact, [path]] = [log.fileSystem, log.files];
  const size = intact.sizeOf(path);
  const inFooter = Array.from({ length: 12 }, (_, at) => size - 1 - at * 13);
  const inBlocks = Array.from({ length: Math.floor(size / 4_000) }, (_, at) => at * 4_000);
  let detected = 0;
  for (const byte of [...inFooter, ...inBlocks]) {
    log.fileSystem = intact.copy();
    log.fileSystem.flipBit(path, byte, byte % 8);
    await log.open();
    const { seqs, scanned } = await log.proposed(SECRET);
    expect(seqs).toEqual(expect.arrayContaining(seqsOf(log, 'secret-1')));
    if (scanned === 0) continue;
    detected += 1;
    await log.index();
    expect(log.fileSystem.contentOf(path)).toEqual(intact.contentOf(path));
  }
  // The lookup reads only one of the blocks.
  expect(detected).toBe(inFooter.length + 1);
  expect(log.reports[0]).toMatch(/entries 1 to 4096 is unusable, and is built again: block \d+ does not match/);
});

test('files that are deleted under a running store are built again', async () => {
  const log = await indexedLog();
  await log.fileSystem.remove(log.files[0]);
  expect((await log.proposed(SECRET)).scanned).toBe(SAVED);
  await log.index();
  expect([log.files.length, (await log.proposed(SECRET)).scanned]).toEqual([1, 0]);
});

describe('after a truncation', () => {
  const replaceEnd = async (log) => {
    await log.truncateAfter(3_000);
    await log.append(SAVED - 3_000, (at) => ({ stream: at === 7 ? 'secret-1' : 'other' }));
  };

  test('the index proposes the new entries', async () => {
    const log = await indexedLog();
    await replaceEnd(log);
    expect((await log.proposed(SECRET)).seqs).toContain(3_008);
  });

  test('that has left the files alone, as 0.10.0 does, the start discards them', async () => {
    const log = await indexedLog();
    await replaceEnd(log);
    await log.store.close();
    expect(log.files).toHaveLength(1);
    await log.open();
    expect([log.files, (await log.proposed(SECRET)).scanned]).toEqual([[], SAVED]);
  });

  test.each([1, 2])('during pause %i of a build, the part is not used', async (nth) => {
    const log = await IndexedLog.create(1);
    await log.append(SAVED, everyThousandth);
    let pauses = 0;
    await log.store.filters.advance(async () => {
      pauses += 1;
      if (pauses === nth) await replaceEnd(log);
    });
    expect(pauses).toBe(nth);
    await log.index();
    expect(await log.proposed(SECRET)).toEqual({ seqs: [1, 1_001, 2_001, 3_008], scanned: 0 });
  });
});

describe('the names of purged entries', () => {
  async function logWithSecret() {
    const log = await IndexedLog.create(1);
    await log.append(3 * SAVED, (at) => ({ stream: at === 5 ? 'secret-1' : 'other' }));
    await log.index();
    expect(hasSecret(log)).toBe(true);
    return log;
  }

  test('are gone durably when the purge resolves, and the rest is indexed again', async () => {
    const log = await logWithSecret();
    await log.fileSystem.syncDirectory(FOLDER);
    await log.trim(10, true);
    expect(
      log.fileSystem
        .afterCrash('power loss', () => 0)
        .paths()
        .filter((path) => path.startsWith(FOLDER)),
    ).toEqual([]);
    await log.index();
    expect([hasSecret(log), log.files.length, log.store.filters.status.pendingEntries]).toEqual([false, 1, 0]);
  });

  test('are removed by the start, if an earlier release has purged them', async () => {
    const log = await logWithSecret();
    await log.commitTrim(10, true);
    await log.store.close();
    await log.open();
    expect(log.files).toEqual([]);
  });

  test('do not return with a build that was under way', async () => {
    const log = await IndexedLog.create(1);
    await log.append(3 * SAVED, (at) => ({ stream: at === 5 ? 'secret-1' : 'other' }));
    await log.store.filters.advance(async () => (log.first === 1 ? log.trim(10, true) : undefined));
    await log.index();
    expect([hasSecret(log), log.files.length]).toEqual([false, 1]);
  });
});

test.each([3 * SAVED, SAVED + 100])('of %i entries, those that retention has deleted leave no name', async (count) => {
  const log = await IndexedLog.create(1, { segmentBytes: 1_000 });
  await log.append(1_000, (at) => ({ stream: at === 5 ? 'secret-1' : 'kept-1' }));
  await log.append(count - 1_000, (at) => ({ stream: at === 0 || at === count - 1_001 ? 'kept-1' : 'other' }));
  await log.index();
  await log.trim(1_001, false);
  expect(hasSecret(log)).toBe(true);
  await log.index(1);
  expect([hasSecret(log), log.store.filters.status.pendingEntries]).toEqual([false, 0]);
  expect(await log.proposed({ prefixes: ['kept'] })).toEqual({ seqs: [1_001, count], scanned: 0 });
});

test('the index stops growing on a nearly full disk, and then gives its space up', async () => {
  const disk = { freeBytes: Number.POSITIVE_INFINITY };
  const log = await indexedLog(2, { space: { ...UNLIMITED, spares: (bytes) => bytes <= disk.freeBytes } });
  disk.freeBytes = 32 * 2 ** 20;
  await log.append(SAVED, everyThousandth);
  await log.index();
  expect(log.store.filters.status).toMatchObject({ pendingEntries: SAVED, obstacle: expect.stringMatching(/space/) });
  expect(log.files).toHaveLength(2);
  disk.freeBytes = 2 ** 20;
  await log.index();
  await log.index();
  expect(log.files).toEqual([]);
  disk.freeBytes = Number.POSITIVE_INFINITY;
  await log.index();
  expect(log.files).toEqual([]);
  passMinutes(5);
  await log.index();
  expect(log.store.filters.status).toEqual({ pendingEntries: 0, bytes: log.fileSystem.sizeOf(log.files[0]) });
});

test('a refused write leaves no file and a working store, and is named in the status', async () => {
  const log = await IndexedLog.create(1);
  await log.append(SAVED, everyThousandth);
  log.fileSystem.space = 1_000;
  await expect(log.index()).rejects.toThrow('ENOSPC');
  expect([log.files, log.store.filters.status.obstacle]).toEqual([[], expect.stringContaining('ENOSPC')]);
  log.fileSystem.space = Number.POSITIVE_INFINITY;
  passMinutes(5);
  await log.append(1);
  await log.index();
  expect(log.store.filters.status.pendingEntries).toBe(0);
});

test('a memory store has an index too', async () => {
  const [store, source] = [new MemoryLogStore(), new RecordSource()];
  const headersOf = (at) => ({ headers: { customer: String(at % 500) } });
  await store.append([source.epochRecord(), source.formatRecord(), ...source.entries(1_000, headersOf)]);
  await store.filters.advance(async () => undefined);
  const search = { selector: { headers: [{ name: 'customer', values: ['7'] }] }, count: 10 };
  expect(await store.filters.propose({ from: 1, to: 1_000, order: 'desc' }, search)).toEqual({
    seqs: [508, 8],
    reached: 1,
  });
});
