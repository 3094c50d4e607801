/** The time from which RETENTION_AGE counts after a restore. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { controlRecord } from '#protocol/record';
import type { LogStore } from '#storage/log-store';
import { openLogStore } from '#storage/open';
import { RecordSource } from '#tests/contract/log-records';
import { backupBytes, FakeBackups } from '#tests/support/fakes/backups';
import { runRlog } from '#tests/support/run-rlog';

const ERASE = ['--erase-stream', 'user'];
const FORCED_AT = '2020-01-01T00:00:00.000Z';
const folder = mkdtempSync(join(tmpdir(), 'rlog-expiry-'));
const stores: LogStore[] = [];

afterAll(async () => {
  for (const store of stores) await store.close();
  rmSync(folder, { recursive: true });
});

/** @param restoredAt in the second epoch, where the force after `--same-log` leaves it */
async function logWith(first: number, restoredAt?: string): Promise<LogStore> {
  const [source, log] = [new RecordSource(), new FakeBackups()];
  await log.append(source.epochRecord(), source.membersRecord([]), source.formatRecord(), source.entry());
  const { index, epoch, seq, control } = source.epochRecord();
  await log.append(controlRecord({ index, epoch, seq }, { ...control, restoredAt }), source.entry());
  await log.append(source.entry({ stream: 'user', version: 1 }), ...(first > 1 ? [source.trimRecord(first)] : []));
  return log.store;
}

async function restored(former: LogStore, ageHours: number, args: string[]): Promise<LogStore> {
  const [file, dataDir] = [join(folder, 'backup'), mkdtempSync(join(folder, 'data-'))];
  writeFileSync(file, await backupBytes(new FakeBackups(former), null, new Date(Date.now() - ageHours * 3_600_000)));
  expect(await runRlog(['restore', file, '--data', dataDir, ...args], {})).toMatchObject({ code: 0 });
  const { store } = await openLogStore({ kind: 'disk', dataDir, logName: 'rlog', logId: null });
  stores.push(store);
  return store;
}

describe.each([1, 3])('of a log that begins with entry %i', (first) => {
  it.each([undefined, FORCED_AT])('erasures keep the time of the last restore, %p', async (restoredAt) => {
    let store = await logWith(first, restoredAt);
    for (const ageHours of [0, 23, 0]) {
      store = await restored(store, ageHours, ERASE);
      expect(store.opened.restoredAt).toBe(restoredAt ?? null);
    }
  });

  it.each([
    ['a plain restore', 0, []],
    ['a backup older than a day', 25, ERASE],
  ])('%s gets a grace period, which the next erasure does not extend', async (_, ageHours, args) => {
    const startedAt = Date.now();
    const store = await restored(await logWith(first, FORCED_AT), ageHours, args);
    expect(Date.parse(store.opened.restoredAt)).toBeGreaterThanOrEqual(startedAt);
    expect((await restored(store, 0, ERASE)).opened.restoredAt).toBe(store.opened.restoredAt);
  });
});
