/** The filter index gives way to appends, drops and closes, also in the middle of its work. */
import { setTimeout as delay } from 'node:timers/promises';
import { UNLIMITED } from '#storage/disk/io/disk-space';
import { FOLDER, IndexedLog } from './indexed-log';

const SAVED = 4_096;
const named = (at) => ({ stream: `name-${at}` });

/** Returns a log whose next piece of work merges four files. Its first entries are purged. */
async function logBeforeMerge(options = {}) {
  const log = await IndexedLog.create(1, options);
  await log.append(9, named);
  await log.trim(9, true);
  for (let part = 0; part < 4; part += 1) {
    await log.append(part === 0 ? SAVED - 1 : SAVED, named);
    await log.index(1);
  }
  expect(log.files).toHaveLength(4);
  return log;
}

test('a merge writes no more once appends are refused for lack of space', async () => {
  const disk = { isShort: false };
  const log = await logBeforeMerge({ space: { ...UNLIMITED, spares: () => !disk.isShort } });
  const before = log.files;
  await log.store.filters.advance(async () => {
    disk.isShort = true;
  });
  expect(before).toEqual(expect.arrayContaining(log.files));
});

test('a repeated purge, and a close behind it, do not wait for the end of a merge', async () => {
  const log = await logBeforeMerge();
  let pauses = 0;
  const closings = [];
  await log.store.filters.advance(async () => {
    pauses += 1;
    if (pauses === 1) closings.push(log.store.dropUpTo(log.store.baseIndex, true), log.store.close());
    await delay(20);
  });
  await Promise.all(closings);
  expect(pauses).toBe(1);
});

test('a folder of the index that cannot be listed does not keep a purge from deleting entries', async () => {
  const log = await IndexedLog.create(1);
  await log.append(100, named);
  const { fileSystem } = log;
  const list = fileSystem.list.bind(fileSystem);
  fileSystem.list = (path) =>
    path === FOLDER ? Promise.reject(Object.assign(new Error('EIO'), { code: 'EIO' })) : list(path);
  await log.trim(50, true).catch(() => undefined);
  expect(log.store.opened.seqAt(log.store.baseIndex)).toBe(49);
});

test('retention leaves no name, although a quota refuses the rewrite of the part', async () => {
  const log = await IndexedLog.create(1, { segmentBytes: 1_000 });
  await log.append(1_000, (at) => ({ stream: at === 5 ? 'secret-1' : 'kept-1' }));
  await log.append(2 * SAVED, named);
  await log.index();
  await log.trim(1_001, false);
  for (let attempts = 0; attempts < 3; attempts += 1) {
    log.fileSystem.space = 1_000;
    await log.index().catch(() => undefined);
  }
  expect(log.files.filter((path) => log.fileSystem.contentOf(path).includes('ecret-1'))).toEqual([]);
});
