/** Damaged committed records: found, read around, and patched in place. */
import { controlRecord, entryRecord, type LogRecord } from '#protocol/record';
import type { DiskLogStore } from '#storage/disk/store';
import { NO_LIMITS } from '#tests/contract/log-records';
import { plain, readAll } from '#tests/contract/log-store';
import type { CrashingFileSystem } from '../crashing-file-system';
import { countReads, DIRECTORY } from '../disk-harness';
import {
  abandonEntry,
  CONTROLS,
  crashesOf,
  ENTRIES,
  flipEntry,
  readableSeqs,
  repaired,
  seqsFrom,
  textOf,
  written,
} from './damaged-store';

const VOTERS = ['a', 'b', 'c'];
const END = Number.MAX_SAFE_INTEGER;
const REPAIRING = expect.objectContaining({ code: 'repairing' });
const TURN = async () => undefined;
const WAYS = [
  ['the open', {}],
  ['the scrub', { checkpointBytes: 1 }],
] as const;

const segmentsOf = (fileSystem: CrashingFileSystem) =>
  fileSystem
    .paths()
    .filter((path) => /^\/log\/\d+\.log$/.test(path))
    .sort();
const contentOf = (fileSystem: CrashingFileSystem) =>
  Buffer.concat(segmentsOf(fileSystem).map((path) => fileSystem.contentOf(path)));

async function scrubbed(fileSystem: CrashingFileSystem): Promise<DiskLogStore> {
  const store = await repaired(fileSystem);
  await store.verify(TURN);
  return store;
}

/** As a voter would, one record at a time. */
async function patchAll(store: DiskLogStore, records: readonly LogRecord[]): Promise<void> {
  for (
    let left = 100, [hole] = store.damage.holes;
    hole !== undefined && left > 0;
    left -= 1, [hole] = store.damage.holes
  )
    await store.patch(records.slice(hole.next - 1, hole.next));
}

describe.each(WAYS)('damage that %s finds', (_, shape) => {
  test('any flipped bit of a segment is repaired, with the same id and the same records', async () => {
    const { fileSystem, records, storeId } = await written({ voters: VOTERS, segmentBytes: 2 ** 20, ...shape });
    const [path = ''] = segmentsOf(fileSystem);
    const end = fileSystem.sizeOf(path);
    for (let byte = 0; byte < end; byte += byte < 700 ? 3 : 41) {
      const flipped = fileSystem.copy();
      flipped.flipBit(path, byte, byte % 8);
      const store = await scrubbed(flipped);
      expect([byte, store.storeId, store.durableIndex]).toEqual([byte, storeId, records.length]);
      await patchAll(store, records);
      expect(plain(await readAll(store))).toEqual(plain(records));
      expect(records.slice(CONTROLS).map(({ id }) => store.seqOfId(id ?? ''))).toEqual(
        records.slice(CONTROLS).map(({ seq }) => seq),
      );
      expect([
        store.streamAt('old', END)?.version,
        store.streamPostings('busy', { from: 1, to: END, limit: 99, order: 'asc' }).length,
      ]).toEqual([5, 35]);
      expect(store.losses).toEqual([]);
    }
  });

  test('only the reads that need the record fail, appends continue, and the patch restores the bytes', async () => {
    const { fileSystem, records, source } = await written({ voters: VOTERS, ...shape });
    const intact = contentOf(fileSystem);
    flipEntry(fileSystem, 20);
    const store = await scrubbed(fileSystem);
    const at = CONTROLS + 20;
    expect(store.losses).toEqual([expect.stringContaining('cannot read entry 20')]);
    await expect(store.read(at, NO_LIMITS)).rejects.toEqual(REPAIRING);
    await expect(store.readAt([at - 1, at], 1e6)).rejects.toEqual(REPAIRING);
    expect((await store.read(at - 1, NO_LIMITS)).map(({ index }) => index)).toEqual([at - 1]);
    expect((await store.readAt([at + 1, at - 1], 1e6)).map(({ index }) => index)).toEqual([at + 1, at - 1]);
    await store.patch(records.slice(at - 1, at));
    expect(contentOf(fileSystem).equals(intact)).toBe(true);
    await store.append([source.entry()]);
    expect(await readAll(store)).toHaveLength(records.length + 1);
  });

  test('every crash of a patch leaves the records, repaired or still to be', async () => {
    const { fileSystem, records, storeId } = await written({ voters: VOTERS, ...shape });
    for (const byte of [9, 33, 60]) flipEntry(fileSystem, 20, byte);
    const work = async (copy: CrashingFileSystem) => patchAll(await scrubbed(copy), records);
    for await (const { left } of crashesOf(fileSystem, 'power loss', work)) {
      const store = await scrubbed(left);
      await patchAll(store, records);
      expect([store.storeId, store.seqOfId('id-20'), plain(await readAll(store))]).toEqual([
        storeId,
        20,
        plain(records),
      ]);
      expect(left.paths().filter((path) => path.includes('patch'))).toEqual([]);
    }
  });
});

test('a journal restores the intact records that a torn patch has destroyed', async () => {
  const { fileSystem, records } = await written({ voters: VOTERS, segmentBytes: 2 ** 20 });
  const [intact, [path = '']] = [contentOf(fileSystem), segmentsOf(fileSystem)];
  flipEntry(fileSystem, 5);
  let torn = 0;
  for await (const { left } of crashesOf(fileSystem, 'power loss', async (copy) =>
    patchAll(await repaired(copy), records),
  )) {
    if (!left.paths().includes(`${DIRECTORY}/patch.json`)) continue;
    torn += 1;
    await (await left.open(path, 'write')).write(Buffer.alloc(4096, 7), 0);
    await repaired(left);
    expect(contentOf(left).equals(intact)).toBe(true);
  }
  expect(torn).toBeGreaterThan(1);
});

test('a read finds the damage, and the checkpoint stays', async () => {
  const { fileSystem } = await written({ voters: VOTERS, checkpointBytes: 1 });
  flipEntry(fileSystem, 20);
  const store = await repaired(fileSystem);
  await expect(readAll(store)).rejects.toEqual(REPAIRING);
  expect(store.damage.holes).toEqual([
    { keptIndex: CONTROLS + 19, next: CONTROLS + 20, last: CONTROLS + 20, isIndexed: true },
  ]);
  expect(fileSystem.paths()).toContain(`${DIRECTORY}/checkpoint.json`);
});

test('a copy that does not match the checksums is not written', async () => {
  const { fileSystem } = await written({ voters: VOTERS });
  flipEntry(fileSystem, 20);
  const [store, damaged] = [await repaired(fileSystem), contentOf(fileSystem)];
  const other = {
    seq: 20,
    epoch: 1,
    id: 'id-20',
    ts: '2026-01-01T00:00:00.000Z',
    stream: 'busy',
    version: 15,
    message: '<text 99>',
  };
  await store.patch([entryRecord(CONTROLS + 20, other)]);
  expect([store.damage.holes[0]?.next, contentOf(fileSystem).equals(damaged)]).toEqual([CONTROLS + 20, true]);
});

test('while the indexes lack a record, no lookup that it could change is answered, and nothing is flushed past it', async () => {
  const { fileSystem, records, source } = await written({ voters: VOTERS });
  flipEntry(fileSystem, 5);
  const store = await repaired(fileSystem, { memtableSize: 4, checkpointBytes: 1 });
  for (const look of [() => store.seqOfId('id-5'), () => store.seqOfId('new'), () => store.streamAt('old', END)])
    expect(look).toThrow(REPAIRING);
  expect([store.seqOfId('id-6'), store.streamAt('busy', END)?.version]).toEqual([6, 35]);
  await store.append([source.entry({ id: 'later' })]);
  await expect(store.dropUpTo(CONTROLS + 30)).rejects.toEqual(REPAIRING);
  await store.close();
  const again = await repaired(fileSystem, { memtableSize: 4 });
  expect(again.damage.holes).toMatchObject([{ isIndexed: false }]);
  await patchAll(again, records);
  await again.dropUpTo(CONTROLS + 30, true);
  await again.close();
  const last = await repaired(fileSystem);
  expect([last.seqOfId('id-5'), last.seqOfId('later'), last.streamAt('old', END)?.version]).toEqual([
    5,
    ENTRIES + 1,
    5,
  ]);
});

describe('a purge', () => {
  const ONE_SEGMENT = { voters: VOTERS, segmentBytes: 2 ** 20, checkpointBytes: 1, padding: 300 };

  test('moves the holes behind it, which can be filled after a crash at any step', async () => {
    const { fileSystem, records, storeId } = await written(ONE_SEGMENT);
    for (const seq of [9, 11, 20, ENTRIES]) flipEntry(fileSystem, seq);
    const purge = async (copy: CrashingFileSystem) => {
      const store = await repaired(copy, { splitBytes: 8_000 });
      await store.patch(records.slice(CONTROLS + 8, CONTROLS + 9));
      await store.dropUpTo(CONTROLS + 10, true);
      return store;
    };
    for await (const { left } of crashesOf(fileSystem, 'power loss', purge)) {
      const store = await purge(left);
      await store.verify(TURN);
      expect([store.storeId, contentOf(left).includes(textOf(10))]).toEqual([storeId, false]);
      expect(store.damage.holes.map(({ last }) => last - CONTROLS)).toEqual([11, 20, ENTRIES]);
      await patchAll(store, records);
      expect(plain(await readAll(store, CONTROLS + 11))).toEqual(plain(records.slice(CONTROLS + 10)));
    }
  });

  test('drops an indexed hole before it', async () => {
    const { fileSystem } = await written(ONE_SEGMENT);
    flipEntry(fileSystem, 9);
    const store = await scrubbed(fileSystem);
    await store.dropUpTo(CONTROLS + 10, true);
    expect([store.losses, (await store.read(CONTROLS + 11, NO_LIMITS)).length]).toEqual([[], 30]);
  });

  test.each([
    ['ends inside a hole', 4_096, Buffer.alloc(4_096)],
    ['would move unreadable bytes', 8_192, null],
  ])('that %s is named in the losses, and a retry reads only the hole', async (_, at, bytes) => {
    const { fileSystem, records } = await written(ONE_SEGMENT);
    fileSystem.corrupt(segmentsOf(fileSystem)[0] ?? '', at, bytes);
    const counts = countReads(fileSystem);
    const store = await scrubbed(fileSystem);
    counts.bytes = 0;
    await expect(store.dropUpTo(CONTROLS + 10, true)).rejects.toEqual(REPAIRING);
    expect(counts.bytes).toBeLessThan(4_096);
    expect(store.losses).toContainEqual(expect.stringContaining('blocks a purge'));
    await patchAll(store, records);
    await store.dropUpTo(CONTROLS + 10, true);
    expect(store.losses).toEqual([]);
  });
});

test('a full disk is enough to repair a lost sector between two large entries', async () => {
  const { fileSystem, records } = await written({ voters: VOTERS, padding: 50_000, segmentBytes: 200_000 });
  const [intact, [path = '']] = [contentOf(fileSystem), segmentsOf(fileSystem)];
  fileSystem.corrupt(path, 8 * 4_096, Buffer.alloc(8 * 4_096));
  const store = await repaired(fileSystem);
  fileSystem.space = 6_000;
  await patchAll(store, records);
  expect(contentOf(fileSystem).equals(intact)).toBe(true);
});

test.each([0, 1, 2, 4])('the unreadable sector %i is repaired in place, on a full disk', async (sector) => {
  const { fileSystem, records } = await written({ voters: VOTERS, padding: 300, segmentBytes: 2 ** 20 });
  fileSystem.corrupt(segmentsOf(fileSystem)[0] ?? '', sector * 4_096, null);
  const store = await repaired(fileSystem);
  fileSystem.space = 10_000;
  await patchAll(store, records);
  expect(plain(await readAll(await repaired(fileSystem.copy())))).toEqual(plain(records));
});

test('a copy of the entry that ends in an unreadable sector is used, even if the rest of it has none', async () => {
  const { fileSystem, records } = await written({ voters: VOTERS, padding: 300, segmentBytes: 2 ** 20 });
  fileSystem.corrupt(segmentsOf(fileSystem)[0] ?? '', 8_192, null);
  const store = await repaired(fileSystem);
  expect(store.damage.holes).toMatchObject([{ next: 21, last: 21 }, { next: 22 }]);
  await store.patch(records.slice(20, 21));
  await store.reread();
  expect(plain(await store.read(21, NO_LIMITS))).toEqual(plain(records.slice(20, 21)));
});

test.each(['"control":"epoch"', '"control":"format"', '"control":"trim"', '"voters"', '"removed"'])(
  'a sole node rebuilds its damaged control record with %s',
  async (text) => {
    const { fileSystem, source, storeId } = await written({ segmentBytes: 2 ** 20 });
    const configuration = { control: 'members', voters: [], members: [], removed: ['b'], nodes: ['a'] } as const;
    const before = await repaired(fileSystem, { segmentBytes: 2 ** 20 });
    await before.append([source.trimRecord(2), controlRecord(source.membersRecord([]), configuration), source.entry()]);
    await before.close();
    const reopened = await repaired(fileSystem);
    await reopened.saveHardState({ ...reopened.hardState, commit: source.index });
    await reopened.close();
    const intact = contentOf(fileSystem);
    fileSystem.flipBit(segmentsOf(fileSystem)[0] ?? '', intact.indexOf(text), 1);
    expect(contentOf(fileSystem).equals(intact)).toBe(false);
    expect(await repaired(fileSystem)).toMatchObject({ storeId, losses: [] });
    expect(contentOf(fileSystem).equals(intact)).toBe(true);
  },
);

test('damage above the saved commit index is set aside under a new id, and an earlier hole stays', async () => {
  const { fileSystem, storeId } = await written();
  flipEntry(fileSystem, 10);
  const commit = CONTROLS + 19;
  const before = await repaired(fileSystem);
  await before.saveHardState({ ...before.hardState, commit });
  await before.close();
  flipEntry(fileSystem, 20);
  const store = await repaired(fileSystem);
  expect([store.storeId === storeId, store.opened.lastSeq]).toEqual([false, 19]);
});

test('a store that abandons a hole keeps its prefix, under a new id', async () => {
  const { fileSystem, storeId } = await written({ voters: VOTERS });
  flipEntry(fileSystem, 20);
  const before = await repaired(fileSystem);
  await before.renew({ keptIndex: CONTROLS + 19, damage: 'no other node has it' });
  await before.close();
  const store = await repaired(fileSystem);
  expect([store.storeId === storeId, store.opened.lastSeq, store.damage.holes]).toEqual([false, 19, []]);
});

describe('a sole voter that has trimmed to entry 31 without dropping it', () => {
  async function trimmed() {
    const made = await written({ segmentBytes: 2 ** 20 });
    const store = await repaired(made.fileSystem);
    await store.append([made.source.trimRecord(31)]);
    await store.saveHardState({ ...store.hardState, commit: made.source.index });
    await store.close();
    return made;
  }

  test('loses nothing to damage in a trimmed entry', async () => {
    const { fileSystem, storeId } = await trimmed();
    flipEntry(fileSystem, 5);
    const store = await repaired(fileSystem);
    await store.dropUpTo(CONTROLS + 30, true);
    expect([store.storeId, store.opened.lastSeq, store.losses]).toEqual([storeId, ENTRIES, []]);
    expect([store.seqOfId('id-5'), store.streamAt('old', END)?.version]).toEqual([5, 5]);
  });

  test.each([
    ['erases them', false],
    ['cannot read their file', true],
  ])('has no trimmed entry printed after a force whose set-aside %s', async (_, isUnreadable) => {
    const { fileSystem } = await trimmed();
    await abandonEntry(fileSystem, 10);
    expect(await readableSeqs(fileSystem)).toEqual(seqsFrom(31));
    if (isUnreadable) fileSystem.failReads(segmentsOf(fileSystem)[0] ?? '', { start: 4_096, end: 8_192 });
    const store = await repaired(fileSystem);
    const { trimmed: _ended, ...hardState } = store.hardState;
    await store.saveHardState({ ...hardState, identity: `${hardState.identity}/branch` });
    fileSystem.endReadErrors();
    expect(await readableSeqs(fileSystem)).toEqual(seqsFrom(31));
    expect(fileSystem.paths().some((path) => fileSystem.contentOf(path).includes(textOf(30)))).toBe(isUnreadable);
  });

  test('drops the trimmed entries when its trim record is set aside', async () => {
    const { fileSystem } = await trimmed();
    await abandonEntry(fileSystem, 35);
    const store = await repaired(fileSystem);
    expect([store.baseIndex, store.opened.lastSeq]).toEqual([CONTROLS + 30, 34]);
  });
});

test('a damaged segment header is rewritten without a scan of the log', async () => {
  const { fileSystem, storeId } = await written({ checkpointBytes: 1, padding: 1_000, segmentBytes: 3_000 });
  const [intact, paths] = [contentOf(fileSystem), segmentsOf(fileSystem)];
  fileSystem.flipBit(paths[5] ?? '', 30, 1);
  const counts = countReads(fileSystem);
  expect((await repaired(fileSystem)).storeId).toBe(storeId);
  expect(contentOf(fileSystem).equals(intact)).toBe(true);
  expect(counts.bytes).toBeLessThan(intact.length / 2);
});

test.each(['store.json', 'promise.json', 'base.json', 'base.spare.json', '0000000000000014.log'])(
  'the scrub writes %s again from memory',
  async (name) => {
    const { fileSystem } = await written({ trimmed: 10 });
    const store = await repaired(fileSystem);
    const intact = Buffer.from(fileSystem.contentOf(`${DIRECTORY}/${name}`));
    fileSystem.flipBit(`${DIRECTORY}/${name}`, 20, 1);
    expect(store.scrubbedAt).toBeNull();
    await store.verify(TURN);
    expect([fileSystem.contentOf(`${DIRECTORY}/${name}`).toString(), store.scrubbedAt]).toEqual([
      intact.toString(),
      expect.any(Number),
    ]);
  },
);

test('the scrub finds a damaged block of an index', async () => {
  const { fileSystem } = await written({ trimmed: 10 });
  fileSystem.flipBit(fileSystem.paths().find((path) => path.endsWith('.ids')) ?? '', 3, 1);
  await expect(scrubbed(fileSystem)).rejects.toMatchObject({ code: 'damaged' });
});

test.each([19, 20])('a hole beside the damaged header of entry %i indexes each record once', async (seq) => {
  const { fileSystem, records } = await written({ voters: VOTERS, segmentBytes: 2 ** 20 });
  flipEntry(fileSystem, 20);
  const store = await repaired(fileSystem);
  flipEntry(fileSystem, seq, 9);
  await store.verify(TURN);
  expect(store.damage.holes).toMatchObject([{ next: CONTROLS + 20, last: CONTROLS + 20, isIndexed: false }]);
  await patchAll(store, records);
  const positions = store.streamPostings('busy', { from: 1, to: END, limit: 99, order: 'asc' });
  expect(positions.map(({ version }) => version)).toEqual(Array.from({ length: 35 }, (_, at) => at + 1));
  expect([store.seqOfId('id-20'), store.seqOfId('new')]).toEqual([20, null]);
});

test('an expired id is not called unused while a hole may have used it again', async () => {
  const { fileSystem, source } = await written({ voters: VOTERS });
  const before = await repaired(fileSystem);
  const records = [source.trimRecord(21, 11), source.entry({ id: 'id-5', message: textOf(41) }), source.entry()];
  await before.append(records);
  await before.saveHardState({ ...before.hardState, commit: source.index });
  await before.close();
  flipEntry(fileSystem, 41);
  const store = await repaired(fileSystem);
  expect(() => store.seqOfId('id-5')).toThrow(REPAIRING);
  expect(store.seqOfId('id-15')).toBe(15);
  await store.patch(records.slice(1, 2));
  expect(store.seqOfId('id-5')).toBe(41);
});

test("the open repairs the header of each segment's last record, by the beginning of the next one", async () => {
  const { fileSystem, storeId } = await written();
  const lasts = segmentsOf(fileSystem)
    .slice(1)
    .map((path) => Number.parseInt(path.slice(`${DIRECTORY}/`.length), 10) - 1 - CONTROLS);
  expect(lasts.length).toBeGreaterThan(2);
  const intact = contentOf(fileSystem);
  for (const seq of lasts) flipEntry(fileSystem, seq, 9);
  const store = await repaired(fileSystem);
  expect([store.storeId, store.damage.holes.length]).toEqual([storeId, 0]);
  expect(contentOf(fileSystem).equals(intact)).toBe(true);
  expect(lasts.map((seq) => store.seqOfId(`id-${seq}`))).toEqual(lasts);
});

test('a truncation makes a hole of the damage that it meets', async () => {
  const { fileSystem } = await written({ voters: VOTERS, segmentBytes: 2 ** 20 });
  const [store, commit] = [await repaired(fileSystem), CONTROLS + 3];
  await store.saveHardState({ ...store.hardState, commit });
  flipEntry(fileSystem, 3);
  await store.truncateAfter(commit + 1);
  expect([store.durableIndex, store.damage.holes]).toMatchObject([commit + 1, [{ last: commit }]]);
});

test.each([0, 1])('a lost first sector of segment %i is repaired in place', async (at) => {
  for (const [, shape] of WAYS) {
    const { fileSystem, records, storeId } = await written({ voters: VOTERS, segmentBytes: 3_000, ...shape });
    await (await fileSystem.open(segmentsOf(fileSystem)[at] ?? '', 'write')).write(Buffer.alloc(512), 0);
    const store = await scrubbed(fileSystem);
    await patchAll(store, records);
    await store.close();
    const again = await scrubbed(fileSystem);
    expect([again.storeId, again.losses, plain(await readAll(again))]).toEqual([storeId, [], plain(records)]);
  }
});

describe.each([
  ['base.json', /base\.json$/, 20],
  ['the trailer of an index', /streams\/.*\.ids$/, -20],
  ["the next segment's header", /003.\.log$/, 20],
])('beside damage to %s', (_, name, byte) => {
  async function damaged(voters: readonly string[], seq: number, headerByte?: number) {
    const made = await written({ voters, trimmed: 10 });
    const { fileSystem } = made;
    const path = fileSystem.paths().find((each) => name.test(each)) ?? '';
    fileSystem.flipBit(path, (byte + fileSystem.sizeOf(path)) % fileSystem.sizeOf(path), 1);
    flipEntry(fileSystem, seq, headerByte);
    return made;
  }

  test.each([
    ['inside a segment', 20, undefined],
    ['at the end of a segment', 17, 9],
  ])('a hole %s costs neither the id nor the later records', async (_, seq, headerByte) => {
    const { fileSystem, records, storeId } = await damaged(VOTERS, seq, headerByte);
    for await (const { left } of crashesOf(fileSystem, 'power loss', repaired)) {
      const store = await repaired(left);
      expect([store.storeId, store.hardState.commit]).toEqual([storeId, records.length]);
      await patchAll(store, records);
      expect([store.losses, store.seqOfId(`id-${seq}`), store.seqOfId('id-30')]).toEqual([[], seq, 30]);
    }
  });

  test('a sole voter keeps its id and its later records', async () => {
    const { fileSystem, storeId } = await damaged(['a'], 20);
    const store = await repaired(fileSystem);
    expect([store.storeId === storeId, store.opened.lastSeq]).toEqual([true, ENTRIES]);
  });
});

test('the scrub lets go of a segment that is dropped meanwhile', async () => {
  const { fileSystem } = await written({ padding: 40_000, segmentBytes: 2 ** 22 });
  const store = await repaired(fileSystem);
  let chunks = 0;
  await store.verify(async () => {
    chunks += 1;
    if (chunks === 1) await store.dropUpTo(CONTROLS + ENTRIES, true);
  });
  expect(chunks).toBe(1);
});

test('a drop that waits for a record which the indexes lack frees the segments before it', async () => {
  const { fileSystem, records } = await written({ voters: VOTERS });
  flipEntry(fileSystem, 30);
  const store = await repaired(fileSystem);
  const lastBefore = store.dropPoints.findLast(({ index }) => index < CONTROLS + 30)?.index;
  await expect(store.dropUpTo(CONTROLS + ENTRIES, true)).rejects.toEqual(REPAIRING);
  expect(store.baseIndex).toBe(lastBefore);
  await patchAll(store, records);
  await store.dropUpTo(CONTROLS + ENTRIES, true);
  expect([store.seqOfId('id-5'), store.seqOfId('id-30')]).toEqual([5, 30]);
});

test('a read waits for the repair, for a limited time', async () => {
  const { fileSystem, records } = await written({ voters: VOTERS });
  flipEntry(fileSystem, 20);
  const at = CONTROLS + 20;
  const brief = await repaired(fileSystem.copy(), { repairWaitMs: 1 });
  await expect(brief.read(at, NO_LIMITS)).rejects.toEqual(REPAIRING);
  const store = await repaired(fileSystem, { repairWaitMs: 60_000 });
  const reads = [store.read(at, { ...NO_LIMITS, to: at }), store.readAt([at - 1, at], 1e6)];
  await expect(store.read(at, { ...NO_LIMITS, isImmediate: true })).rejects.toEqual(REPAIRING);
  await patchAll(store, records);
  expect((await Promise.all(reads)).map((read) => read.map(({ seq }) => seq))).toEqual([[20], [19, 20]]);
});

test('a hole that a running node finds stays indexed after a crash', async () => {
  const { fileSystem } = await written();
  const before = await repaired(fileSystem);
  flipEntry(fileSystem, 20);
  await before.verify(TURN);
  const store = await repaired(fileSystem.copy());
  expect([store.seqOfId('id-20'), store.seqOfId('new')]).toEqual([20, null]);
  expect(store.losses).toEqual([expect.stringContaining('rlog trim 21')]);
});

test('behind a hole that the indexes lack, appends are refused once their postings fill the memory', async () => {
  const { fileSystem, source, records } = await written();
  flipEntry(fileSystem, 20);
  const store = await repaired(fileSystem, { memtableSize: 16_384 });
  const entries = source.entries(66_000, (at) => ({ stream: 'busy', version: 36 + at, position: at }));
  await store.append(entries.slice(0, 65_000));
  await expect(store.append(entries.slice(65_000))).rejects.toThrow('cannot be saved beyond entry 20');
  await patchAll(store, records);
  await store.append(entries.slice(65_000));
  expect(store.streamAt('busy', END)?.version).toBe(66_035);
});

test('a deleted segment with a damaged record is written again from its open descriptor, and then patched', async () => {
  const { fileSystem, records } = await written({ segmentBytes: 2 ** 20 });
  const [store, intact] = [await repaired(fileSystem), contentOf(fileSystem)];
  flipEntry(fileSystem, 10);
  await store.verify(TURN);
  await store.read(1, { ...NO_LIMITS, to: 1 });
  flipEntry(fileSystem, 20);
  await fileSystem.remove(segmentsOf(fileSystem)[0] ?? '');
  await expect(patchAll(store, records)).rejects.toEqual(REPAIRING);
  await store.verify(TURN);
  await patchAll(store, records);
  expect(contentOf(fileSystem).equals(intact)).toBe(true);
});

test('the end of a segment that is truncated under a running store stays a hole after appends and a restart', async () => {
  const { fileSystem, records, source, storeId } = await written({ segmentBytes: 2 ** 20 });
  const [before, [path = '']] = [await repaired(fileSystem), segmentsOf(fileSystem)];
  await (await fileSystem.open(path, 'write')).truncate(fileSystem.sizeOf(path) - 700);
  await before.verify(TURN);
  await before.append([source.entry()]);
  const store = await repaired(fileSystem.copy());
  await patchAll(store, records);
  expect([store.storeId, (await readAll(store)).length]).toEqual([storeId, records.length + 1]);
});

test('a checkpoint does not hide a lost base behind a damaged segment header', async () => {
  const { fileSystem, storeId } = await written({ trimmed: 10, checkpointBytes: 1 });
  await fileSystem.remove(`${DIRECTORY}/base.json`);
  fileSystem.flipBit(segmentsOf(fileSystem)[0] ?? '', 9, 1);
  expect(await repaired(fileSystem)).toMatchObject({ storeId, baseIndex: CONTROLS + 10 });
});
