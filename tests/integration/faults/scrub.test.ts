/** The scrub on real files, and beneath a real page cache. */
import { copyFileSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_HARD_STATE } from '#protocol/hard-state';
import type { LogRecord } from '#protocol/record';
import type { DiskLogStore } from '#storage/disk/store';
import { openLogStore } from '#storage/open';
import { RecordSource } from '#tests/contract/log-records';
import { plain, readAll } from '#tests/contract/log-store';
import { LoopDisk, whyNoLoopDisk } from '#tests/support/real/loop-disk';

const BASE = 100;
const missing = whyNoLoopDisk();
if (missing !== null) process.stderr.write(`tests beneath the page cache are skipped: ${missing}\n`);

const scrub = (store: DiskLogStore) => store.verify(async () => undefined);

async function open(dataDir: string) {
  const repairs: string[] = [];
  const options = { kind: 'disk', dataDir, logName: 'rlog', logId: null, cacheBytes: 1 } as const;
  const { store } = await openLogStore({ ...options, onRepair: (_, { what }) => repairs.push(what) });
  return { store: store as DiskLogStore, repairs };
}

/** An open store whose first records are dropped. */
async function written(dataDir: string, uncommitted = 0) {
  const { store, repairs } = await open(dataDir);
  const source = new RecordSource();
  const records = [
    source.epochRecord(),
    ...source.entries(400, (at) => ({ id: `id-${at + 1}`, message: `<${at + 1}>` })),
  ];
  const save = (commit: number) => store.saveHardState({ ...NO_HARD_STATE, epoch: 1, identity: source.reign, commit });
  await store.append(records.slice(0, BASE));
  await save(BASE);
  await store.dropUpTo(BASE, true);
  await store.append(records.slice(BASE));
  await save(records.length - uncommitted);
  await store.repaired();
  return { store, repairs, source, records };
}

async function expectWhole(dataDir: string, { storeId }: DiskLogStore, records: readonly LogRecord[]) {
  const { store, repairs } = await open(dataDir);
  await scrub(store);
  expect([store.storeId, store.losses, repairs, store.seqOfId('id-7')]).toEqual([storeId, [], [], 7]);
  expect(plain(await readAll(store, BASE + 1))).toEqual(plain(records.slice(BASE)));
  await store.close();
}

(missing === null ? describe : describe.skip)('on a loop device', () => {
  let disk: LoopDisk;
  beforeEach(() => {
    disk = new LoopDisk();
  });
  afterEach(() => disk.remove());

  test.each([
    ['a committed entry', '<200>'],
    ['an uncommitted entry', '<400>'],
    ['the header of a segment', 'RLOGSEG1'],
    ['an index', 'RLOGIDS2'],
  ])('the scrub repairs %s beneath an intact page cache', async (_, text) => {
    const { store, records, source } = await written(disk.dataDir, 1);
    disk.flip(text);
    await scrub(store);
    expect(store.scrubSource).toBe('disk');
    records.push(source.entry());
    await store.append(records.slice(-1));
    await store.close();
    disk.dropCache();
    await expectWhole(disk.dataDir, store, records);
  });

  test('scrubSource is page-cache where the file system serves direct reads from its cache', async () => {
    disk.remove();
    disk = new LoopDisk(true);
    const { store } = await written(disk.dataDir);
    await scrub(store);
    await store.close();
    expect(store.scrubSource).toBe('page-cache');
  });

  test.each([100, 200, 400])('entry %i, damaged in a stopped store, is a hole that a copy fills', async (seq) => {
    const { store: former, records } = await written(disk.dataDir);
    await former.close();
    disk.flip(`<${seq}>`);
    disk.dropCache();
    const { store } = await open(disk.dataDir);
    await scrub(store);
    expect(store.damage.holes).not.toEqual([]);
    for (const { next, last } of store.damage.holes) await store.patch(records.slice(next - 1, last));
    await store.close();
    disk.dropCache();
    await expectWhole(disk.dataDir, former, records);
  });
});

test.each([
  ['deleted', (path: string) => rmSync(path)],
  ['replaced by copies', (path: string) => [copyFileSync(path, `${path}~`), renameSync(`${path}~`, path)]],
])('files that are %s under a running store are there after the scrub, with later appends', async (_, lose) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'rlog-scrub-'));
  const { store, records, source } = await written(dataDir);
  for (const name of readdirSync(dataDir, { recursive: true, encoding: 'utf8' }))
    if (/\.(log|ids|json)$/.test(name)) lose(join(dataDir, name));
  await scrub(store);
  records.push(source.entry());
  await store.append(records.slice(-1));
  await store.close();
  await expectWhole(dataDir, store, records);
  rmSync(dataDir, { recursive: true });
});
