/** Point-in-time restores beside control records, and of backups that have lost their beginning. */
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_HARD_STATE } from '#protocol/hard-state';
import { controlRecord, entryOf, entryRecord } from '#protocol/record';
import { type BackupFile, readBackup, readBackups } from '#storage/backup/file';
import { restoreStore } from '#storage/backup/restore';
import type { Until } from '#storage/backup/restore-point';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { inspectStore } from '#storage/inspect';
import { openLogStore } from '#storage/open';
import { RecordSource } from '#tests/contract/log-records';
import { readAll } from '#tests/contract/log-store';
import { backupBytes, FakeBackups } from '#tests/support/fakes/backups';
import { CrashingFileSystem } from '../disk/crashing-file-system';
import { storeOn } from '../disk/disk-harness';

/** Entry n is of the n-th of January. Backups are made in May. */
const dayOf = (seq: number): string => `2026-01-${String(seq).padStart(2, '0')}`;
const noonOf = (seq: number): Until => ({ time: new Date(`${dayOf(seq)}T12:00:00Z`) });
const AFTER_BACKUP: Until = { time: new Date('2026-06-01') };

let parent: string;
let log: FakeBackups;
let source: RecordSource;

beforeEach(async () => {
  parent = await mkdtemp(join(tmpdir(), 'rlog-point-'));
  log = new FakeBackups(await storeOn(CrashingFileSystem.empty()));
  source = new RecordSource();
  await log.append(source.epochRecord(), source.membersRecord(['a']));
  await append(10);
});
afterEach(async () => {
  await log.store.close();
  await rm(parent, { recursive: true });
});

async function append(count: number, isUnit = false): Promise<void> {
  for (let number = 1; number <= count; number += 1) {
    const { index, seq, bytes } = source.entry({ id: `id-${source.seq + 1}` });
    const part = isUnit ? ([number, count] as const) : undefined;
    await log.append(entryRecord(index, { ...entryOf(bytes), ts: `${dayOf(seq)}T00:00:00.000Z`, part }));
  }
}

async function dropUpTo(index: number): Promise<void> {
  const { store } = log;
  await store.saveHardState({ ...NO_HARD_STATE, identity: store.opened.identity, commit: store.durableIndex });
  await store.dropUpTo(index, true);
  expect(store.baseIndex).toBe(index);
}

async function purge(first: number, idsFrom?: number): Promise<void> {
  await log.append(source.trimRecord(first, idsFrom));
  await dropUpTo(log.store.opened.indexOf(first - 1) ?? 0);
}

async function backUp(since: BackupFile | null = null): Promise<BackupFile> {
  const path = join(parent, since === null ? 'whole' : 'increment');
  await writeFile(path, await backupBytes(log, since?.end));
  return readBackup(nodeFileSystem, path);
}

describe.each([false, true])('with sameLog %s', (sameLog) => {
  /** The report of the restore, and what a node finds in the folder. */
  async function restored(until: Until | null, given?: readonly BackupFile[]) {
    const backups = given ?? [await backUp()];
    const directory = join(parent, 'master');
    await rm(directory, { recursive: true, force: true });
    const report = await restoreStore({ backups, directory, node: 'master', logName: 'rlog', until, sameLog });
    expect((await inspectStore(nodeFileSystem, directory))?.damages).toEqual([]);
    const { store } = await openLogStore({ kind: 'disk', dataDir: directory, logName: 'rlog', logId: null });
    try {
      const { opened, baseIndex } = store;
      const records = baseIndex < opened.lastIndex ? await readAll(store, baseIndex + 1) : [];
      const first = opened.firstSeqAt(opened.lastIndex);
      const seqs = records.filter(({ control, seq }) => control === null && seq >= first).map(({ seq }) => seq);
      const idsFrom = opened.idsFromAt(opened.lastIndex);
      return { ...report, seqs, format: opened.format, idsFrom, seqOfFirstId: store.seqOfId('id-1') };
    } finally {
      await store.close();
    }
  }

  const TEN = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10];

  it.each([8, 11])(
    'entries below %i that expired without a record stay expired, unless a point is given',
    async (first) => {
      log = new FakeBackups(log.store, 'master', first);
      expect(await restored(null)).toMatchObject({ first, last: 10, seqs: TEN.slice(first - 1), seqOfFirstId: 1 });
      expect(await restored({ seq: 10 })).toMatchObject({ first: 1, seqs: TEN });
    },
  );

  it('a trim directly after the seq is undone', async () => {
    await log.append(source.trimRecord(11, 11));
    expect(await restored({ seq: 10 })).toMatchObject({ first: 1, seqs: TEN, seqOfFirstId: 1, deviations: {} });
  });

  it('control records directly before the seq stay, and those directly after it do not', async () => {
    await log.append(source.trimRecord(9), source.formatRecord(), source.epochRecord(), source.membersRecord(['b']));
    await append(1);
    await log.append(source.trimRecord(12), source.membersRecord(['c']));
    expect(await restored({ seq: 10 })).toMatchObject({ seqs: TEN, format: 2, formerMembers: ['a'] });
    const eleven = await restored({ seq: 11 });
    expect(eleven).toMatchObject({ seqs: [9, 10, 11], format: 3, formerMembers: ['b'] });
    expect(eleven.deviations).toEqual({});
  });

  it('a trim in the increment after the seq is undone', async () => {
    const whole = await backUp();
    await purge(11);
    expect(await restored({ seq: 10 }, [whole, await backUp(whole)])).toMatchObject({ seqs: TEN });
  });

  it('control records that may be later than the time are left out and named', async () => {
    await log.append(source.trimRecord(9), source.formatRecord(), source.epochRecord());
    const undone = { seqs: TEN, format: 2, deviations: { undated: ['trim'] } };
    expect(await restored(noonOf(10))).toMatchObject(undone);
    await append(1);
    expect(await restored(noonOf(10))).toMatchObject(undone);
    expect((await restored(noonOf(9))).deviations).toEqual({});
    expect(await restored(noonOf(11))).toMatchObject({ seqs: [9, 10, 11], format: 3 });
  });

  it('a time before the first entry gives the empty log', async () => {
    expect(await restored({ time: new Date(0) })).toMatchObject({ seqs: [], last: 0, formerMembers: ['a'] });
  });

  it.each([{ seq: 11 }, AFTER_BACKUP])('%j, beyond the backup, restores all of it and says so', async (until) => {
    await log.append(source.trimRecord(9));
    const backupEnd = { seq: 10, madeAt: '2026-05-01T12:00:00.000Z' };
    expect(await restored(until)).toMatchObject({ seqs: [9, 10], deviations: { backupEnd } });
  });

  it.each([{ seq: 10 }, noonOf(10)])('%j names the entries that the backup no longer has', async (until) => {
    await log.append(source.trimRecord(3));
    await append(1);
    await purge(7);
    expect((await restored(until)).deviations.missing).toEqual({ first: 1, last: 6 });
    expect(await restored({ seq: 11 })).toMatchObject({
      seqs: [7, 8, 9, 10, 11],
      deviations: { missing: { first: 3, last: 6 } },
    });
    expect((await restored(null)).deviations).toEqual({});
  });

  it('names a purge that it undoes', async () => {
    const whole = await backUp();
    source.index += 1;
    await log.append(controlRecord({ ...source }, { control: 'trim', first: 7, purge: 5 }));
    const chain = [whole, await backUp(whole)];
    expect((await restored({ seq: 10 }, chain)).deviations).toEqual({ undonePurge: 5 });
    expect((await restored({ seq: 11 }, chain)).deviations.undonePurge).toBeUndefined();
  });

  it('entries that expired without a trim record are missing only before the backup', async () => {
    await dropUpTo(source.index);
    expect(await restored(AFTER_BACKUP)).toMatchObject({ first: 11, last: 10 });
    await append(1);
    expect((await restored({ seq: 11 })).deviations.missing).toEqual({ first: 1, last: 10 });
    expect((await restored({ seq: 12 })).deviations.missing).toBeUndefined();
  });

  it('names the ids that a later trim has expired', async () => {
    await purge(5);
    await append(1);
    await purge(7, 4);
    const found = await restored({ seq: 11 });
    expect(found.deviations.idsFrom).toBe(4);
    if (!sameLog) expect(found).toMatchObject({ idsFrom: 4, seqOfFirstId: null });
  });

  describe.each([
    ['entries', () => purge(11)],
    ['records', () => purge(11).then(() => dropUpTo(source.index))],
  ])('a backup without %s', (_, empty) => {
    beforeEach(empty);

    it.each([null, { seq: 11 }, AFTER_BACKUP])('is the empty log with its ids, until %j', async (until) => {
      const found = await restored(until);
      expect(found).toMatchObject({ first: 11, last: 10, seqs: [], seqOfFirstId: 1, formerMembers: ['a'] });
      expect(found.deviations.missing).toBeUndefined();
    });

    it.each([{ seq: 10 }, { seq: 3 }, noonOf(10)])('is refused until %j', async (until) => {
      await expect(restored(until)).rejects.toThrow('no longer has the entries up to 10');
      expect(await readdir(join(parent, 'master'))).toEqual([]);
    });

    it('is continued by an increment', async () => {
      const whole = await backUp();
      await append(2);
      expect(await restored({ seq: 11 }, [whole, await backUp(whole)])).toMatchObject({ seqs: [11] });
    });
  });

  it('a unit that the base splits is restored from there, but not in part', async () => {
    await log.append(source.formatRecord());
    await append(4, true);
    await purge(13);
    expect(await restored(null)).toMatchObject({ seqs: [13, 14], omitted: 0 });
    await expect(restored({ seq: 13 })).rejects.toThrow('atomic append of entries 11 to 14');
  });

  it('a point inside the first unit after a trim gives the empty log', async () => {
    await log.append(source.formatRecord());
    await purge(11);
    await dropUpTo(source.index);
    await append(3, true);
    expect(await restored({ seq: 12 })).toMatchObject({ first: 11, last: 10, omitted: 2 });
  });

  it.each(['0.2.0-4f3fc41', '0.3.0', '0.4.0', '0.5.0', '0.6.0', '0.7.0', '0.8.0'])(
    'the chain of release %s is restored up to each entry',
    async (release) => {
      const folder = join(__dirname, '../../../../contract/releases/recorded', release);
      const chain = await readBackups(nodeFileSystem, [join(folder, 'whole.backup'), join(folder, 'increment.backup')]);
      const seq = chain[0]?.end.seq ?? 0;
      expect(await restored({ seq }, chain)).toMatchObject({ first: 1, last: seq });
      expect(await restored({ seq: chain[1]?.end.seq ?? 0 }, chain)).toMatchObject({ first: 1, omitted: 0 });
    },
  );
});
