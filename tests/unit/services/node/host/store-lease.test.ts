import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pino from 'pino';
import { StoreOpener } from '#node/host/store-opener';
import { controlRecord } from '#protocol/record';
import { readSecondarySettings } from '#secondary/config';
import { StoreFiles } from '#storage/disk/format/files';
import type { LogStore } from '#storage/log-store';

const OPENING = { control: 'epoch', reign: 'r1', node: 'a', store: 's' } as const;
const RECORD = controlRecord({ index: 1, epoch: 1, seq: 0 }, OPENING);
const VOTE = { epoch: 1, reign: 'r1', votedFor: 'a/s', log: 'r1', identity: 'r1', commit: 0 };

let dataDir: string;
let stores: StoreOpener;
let store: LogStore;

const open = () => stores.open(pino({ level: 'silent' }), () => undefined);

async function changeRole() {
  const former = store;
  stores.isPassedOn = true;
  await former.close();
  store = await open();
  return former;
}

/** The next save of the hard state ends when the result is called. */
function holdSave() {
  let release = () => undefined;
  const held = new Promise<void>((resolve) => {
    release = resolve;
  });
  const { save } = StoreFiles.prototype;
  jest.spyOn(StoreFiles.prototype, 'save').mockImplementationOnce(async function (hardState) {
    await held;
    return save.call(this, hardState);
  });
  return release;
}

beforeEach(async () => {
  dataDir = mkdtempSync(join(tmpdir(), 'rlog-lease-'));
  const settings = readSecondarySettings({ NODE_ID: 'a', DATA_DIR: dataDir });
  stores = new StoreOpener(settings, new AbortController().signal, () => undefined);
  store = await open();
});

afterEach(async () => {
  jest.restoreAllMocks();
  await store.close();
  await stores.lock.release();
  rmSync(dataDir, { recursive: true });
});

test('the next role has what the former one was writing, and the change costs no sync', async () => {
  const writes = [store.append([RECORD]), store.saveHardState(VOTE)];
  await changeRole();
  expect([store.opened.lastIndex, store.durableIndex, store.hardState]).toEqual([1, 1, VOTE]);
  await Promise.all(writes);
  const { syncCount, syncs } = store;
  await changeRole();
  expect(store.syncs).toBe(syncs);
  expect([syncCount > 0, store.syncCount]).toEqual([true, syncCount]);
});

test('the former role can neither write nor read, nor close the store of the next', async () => {
  const former = await changeRole();
  const limits = { to: 1, maxBytes: 1, maxRecords: 1 };
  for (const work of [
    former.saveHardState(VOTE),
    former.append([RECORD]),
    former.truncateAfter(0),
    former.read(1, limits),
  ])
    await expect(work).rejects.toMatchObject({ code: 'closed' });
  await former.close();
  await store.append([RECORD]);
  expect(store.hardState.epoch).toBe(0);
});

test('a slow save of the commit index delays no role, and does not overwrite the next vote', async () => {
  await store.append([RECORD]);
  await store.saveHardState(VOTE);
  const release = holdSave();
  const saving = store.saveHardState({ ...VOTE, commit: 1 });
  await changeRole();
  expect(store.hardState).toEqual(VOTE);
  const voting = store.saveHardState({ ...VOTE, epoch: 2 });
  release();
  await Promise.all([saving, voting]);
  expect(store.hardState.epoch).toBe(2);
});

test('a renewal that the former role has asked for is carried out', async () => {
  await store.renew();
  const former = await changeRole();
  expect(store.storeId).not.toBe(former.storeId);
});

test('a store that needs a repair is opened anew', async () => {
  stores.needsOpen = true;
  const former = await changeRole();
  expect(store.syncs).not.toBe(former.syncs);
});

test('a probe is one sync, and leaves nothing', async () => {
  const [names, { syncCount }] = [readdirSync(dataDir), store];
  await store.probe(1_000_000);
  expect([readdirSync(dataDir), store.syncCount]).toEqual([names, syncCount + 1]);
});
