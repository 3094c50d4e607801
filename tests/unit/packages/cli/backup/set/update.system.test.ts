/** `rlog backup DIR` chooses between nothing, an increment and a new chain. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chown, cp, mkdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { basename, extname, join } from 'node:path';
import { refused } from '#master/core/refusals';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { takeStoreLock } from '#storage/disk/io/lock/lock';
import { StorageError } from '#storage/log-store';
import { needing } from '#tests/support/requirements';
import { DAY, pass, texts, useBackedUpLog } from '../backed-up-log';

const RLOG = join(__dirname, '../../../../../../dist/packages/cli/main.js');
const log = useBackedUpLog();

const loseQuorum = () => {
  const quorum = { required: 2, alive: 1, ok: false };
  log().master.onRead = () => refused('no-quorum', 'Too few nodes.', { quorum, missing: [] });
};
const backUpStale = (...args) => log().run('backup', ...args, '--allow-stale', '--retry', '0', '--json');

test('a set gets a full backup, then increments, and nothing while nothing is new', async () => {
  const first = await log().backUp();
  expect(first).toMatchObject({ added: 'full', reason: 'first', first: 1, seq: 50 });
  const bytes = await readFile(first.file);
  expect(await log().backUp()).toMatchObject({ added: 'nothing', file: null, seq: 50, bytes: 0 });
  const second = await log().grow(2);
  expect(second).toMatchObject({ added: 'increment', chain: first.chain, first: 51, seq: 52 });
  await log().beginEpoch();
  const third = await log().backUp();
  expect(third).toMatchObject({ added: 'increment', seq: 52 });
  expect(await log().names()).toEqual([first, second, third].map(({ file }) => basename(file)));
  expect(await readFile(first.file)).toEqual(bytes);
  expect((await stat(log().set)).mode & 0o077).toBe(0);
  expect((await log().restore(log().set)).messages).toEqual(texts(1, 52));
});

test('the output says why a chain begins, and that nothing is new', async () => {
  expect((await log().run('backup', log().set)).out).toContain('begins a chain, because this is the first backup');
  expect((await log().run('backup', log().set)).out).toContain('nothing new');
});

test('entries that expire on an idle log stay out of a restore, unless its point is earlier', async () => {
  await log().backUp();
  const before = pass();
  for (const first of [9, 20]) {
    pass();
    log().expire(first);
    expect(await log().backUp()).toMatchObject({ added: 'increment', seq: 50 });
    expect(await log().backUp()).toMatchObject({ added: 'nothing' });
    expect((await log().restore(log().set)).messages).toEqual(texts(first, 50));
  }
  const files = (await log().names()).map((name) => join(log().set, name));
  expect((await log().restore(...files)).messages).toEqual(texts(20, 50));
  log().expire(30);
  await log().grow(2);
  expect((await log().restore(log().set, '--until', before)).messages).toEqual(texts(1, 50));
  expect((await log().restore(log().set, '--until', '51')).messages).toEqual(texts(20, 51));
  expect((await log().restore(log().set)).messages).toEqual(texts(30, 52));
});

test("another set's files in the folder stop no backup, and a restore asks which log is meant", async () => {
  const { chain } = await log().backUp();
  const { node } = log();
  const other = join(log().folder, 'other/');
  await log().replaceWithOther();
  await log().run('backup', other);
  await cp(other, log().set, { recursive: true });
  log().node = node;
  await log().append(1);
  expect(await log().backUp('--keep', '1s')).toMatchObject({ added: 'increment', chain, deleted: [] });
  expect((await log().restore(log().set)).error).toMatch(/unrelated logs.*--chain/);
  expect(await log().run('verify', log().set)).toMatchObject({ code: 1, out: expect.stringContaining('unrelated') });
  expect((await log().restore(log().set, '--chain', chain)).messages).toEqual(texts(1, 51));
});

describe('a new chain begins', () => {
  let first = { file: '' };
  beforeEach(async () => {
    first = await log().backUp();
    await log().grow(2);
  });

  const purgePastTheEnd = async () => {
    await log().append(5);
    await log().trim(55);
  };

  test.each([
    ['erasure', 'an erasure', () => log().erase(3), ['text 1', 'text 2', '', ...texts(4, 53)]],
    ['trim', 'a trim past the last file', purgePastTheEnd, texts(55, 58)],
    ['restore', 'a restore', () => log().replaceWithRestored(log().set), texts(1, 53)],
    ['restore', 'a restore to a point', () => log().replaceWithRestored(log().set, '--until', '9'), texts(1, 10)],
    [
      'restore',
      'a restore of the same log to a point',
      () => log().replaceWithRestored(log().set, '--until', '9', '--same-log'),
      texts(1, 10),
    ],
    [
      'restore',
      'a restore of the same log, which has outgrown the set',
      async () => {
        await log().replaceWithRestored(log().set, '--until', '9', '--same-log');
        await log().append(60);
      },
      texts(1, 70),
    ],
    [
      'restore',
      'a restore of the same log from another backup, which has blanks',
      async () => {
        const file = join(log().folder, 'file');
        await log().append(2);
        await log().erase(1);
        await log().run('backup', file);
        await log().replaceWithRestored(file, '--until', '53', '--same-log');
      },
      ['', ...texts(2, 54)],
    ],
    ['size', 'increments that outweigh the full backup', () => log().grow(60), texts(1, 113)],
    ['damage', 'the loss of the full backup', () => rm(first.file), texts(1, 53)],
    ['damage', 'a cut in the full backup', () => truncate(first.file, 2_000), texts(1, 53)],
    ['damage', 'a cut in the last file', async () => truncate((await log().grow(1)).file, 10), texts(1, 54)],
    [
      'damage',
      'a hole',
      async () => {
        const { file } = await log().grow(1);
        await log().grow(1);
        await rm(file);
      },
      texts(1, 55),
    ],
  ])('for the reason %s after %s', async (reason, _, happen, expected) => {
    await happen();
    const before = await log().names();
    const added = await log().grow(1);
    expect(added).toMatchObject({ added: 'full', reason });
    expect(await log().names()).toEqual([...before, basename(added.file)]);
    expect((await log().restore(log().set)).messages).toEqual(expected);
    expect(await log().backUp()).toMatchObject({ added: 'nothing', chain: added.chain });
  });

  test('with --full, and sorts last although the clock went back', async () => {
    pass(-DAY);
    const { file, reason } = await log().backUp('--full');
    expect([reason, (await log().names()).at(-1)]).toEqual(['asked', basename(file)]);
  });

  test('later, with an increment and a failure for now, if the full backup that is due fails', async () => {
    await log().grow(60);
    await log().append(1);
    const { store } = log().node;
    const readFrames = store.readFrames.bind(store);
    const unreadable = new StorageError('a sector cannot be read', { code: 'failed', fatal: false });
    const spy = jest.spyOn(store, 'readFrames');
    spy.mockImplementation((from, limits) => (from === 1 ? Promise.reject(unreadable) : readFrames(from, limits)));
    const { code, complaints } = await log().run('backup', log().set);
    expect([code, complaints]).toEqual([1, expect.stringContaining('up to date by an increment, but a full backup')]);
    expect((await log().restore(log().set)).messages).toEqual(texts(1, 113));
    spy.mockRestore();
    expect(await log().grow(1)).toMatchObject({ reason: 'size' });
  });

  test('not for a trim within the chain, nor while nothing is new', async () => {
    await log().trim(40);
    expect(await log().grow(60)).toMatchObject({ added: 'increment' });
    expect(await log().backUp()).toMatchObject({ added: 'nothing' });
  });
});

describe('a folder is refused', () => {
  const expectRefusal = async (cause: RegExp) => {
    const before = await log().names();
    const { code, complaints } = await log().run('backup', log().set, '--keep', '1s');
    expect([code, complaints, await log().names()]).toEqual([1, expect.stringMatching(cause), before]);
  };
  beforeEach(() => log().backUp());

  test('for another log of the same name', async () => {
    await log().replaceWithOther();
    await expectRefusal(/another log, 0{15}1\. The nodes do not report/);
  });

  test.each([[[]], [['--same-log']]])('for a copy under another name, with %j', async (options) => {
    await log().replaceWithRestored(log().set, '--log-name', 'drill', ...options);
    await expectRefusal(/another log, named rlog/);
  });

  test.each([[[]], [['--same-log']]])('for nodes that have outlived a restore with %j', async (options) => {
    const { node } = log();
    await log().replaceWithRestored(log().set, ...options);
    await log().backUp();
    log().node = node;
    await log().append(9);
    await expectRefusal(/which has replaced the nodes' log 0{15}1\./);
  });

  test.each([0, 9])('for a log that has lost committed records, and then got %i entries', async (count) => {
    const { lastIndex: index } = log().node.store.opened;
    await log().grow(3);
    await log().node.truncateAfter({ index });
    await log().beginEpoch();
    await log().append(count);
    await expectRefusal(/has committed records that the nodes lack/);
  });

  test('if it is the folder of a node', async () => {
    const { directory } = (await log().restore(log().set)).result;
    expect((await log().run('backup', directory)).complaints).toContain('is the data folder of a node');
  });

  test('not for a second attempt at a restore', async () => {
    const { chain } = await log().backUp();
    await log().replaceWithRestored(log().set, '--until', '9');
    await log().backUp();
    await log().replaceWithRestored(log().set, '--chain', chain);
    expect(await log().backUp()).toMatchObject({ reason: 'restore', seq: 50 });
  });
});

test('foreign files stay and are not read, and the remains of a killed run go', async () => {
  await mkdir(join(log().set, 'lost+found'), { recursive: true });
  const foreign = ['.DS_Store', 'lock', 'mine.backup', 'mine.backup.0a1b2c3d.part'];
  foreign.push('20271399T000000.000Z-a-000000000001-full-1.backup');
  for (const name of [...foreign, 'rlog-backup.0a1b2c3d.part']) await writeFile(join(log().set, name), 'mine');
  const { file } = await log().backUp('--keep', '1s');
  expect(await log().names()).toEqual([...foreign, 'lost+found', basename(file)].sort());
  const { code, complaints } = await log().run('verify', log().set);
  expect([code, complaints]).toEqual([0, expect.stringMatching(/not part of a backup set.*: 2027.*, mine.backup\n$/)]);
  expect((await log().restore(log().set)).messages).toEqual(texts(1, 50));
});

needing('root')('a file that root adds belongs to the user of the folder', async () => {
  await mkdir(log().set);
  await chown(log().set, 4711, 4711);
  expect(await stat((await log().backUp()).file)).toMatchObject({ uid: 4711, gid: 4711 });
});

test('commands on one folder take turns', async () => {
  const added = await Promise.all([1, 2, 3].map(() => log().run('backup', log().set, '--json')));
  expect(added.map(({ out }) => JSON.parse(out).added).sort()).toEqual(['full', 'nothing', 'nothing']);
  const lock = await takeStoreLock(log().set, { name: 'rlog-backup.lock' });
  const { code, complaints } = await log().run('backup', log().set, '--retry', '0');
  await lock.release();
  expect([code, complaints]).toEqual([1, expect.stringContaining('another backup is running')]);
});

test('a run that is killed in its download leaves the set intact, and the next run tidies up', async () => {
  await log().backUp();
  await log().append(2);
  const { store } = log().node;
  const { promise: isDownloading, resolve: hasBegun } = Promise.withResolvers();
  const { promise: isKilled, resolve: hasEnded } = Promise.withResolvers();
  const readFrames = store.readFrames.bind(store);
  jest.spyOn(store, 'readFrames').mockImplementationOnce(async (...args) => {
    hasBegun(null);
    await isKilled;
    return readFrames(...args);
  });
  const child = spawn(process.execPath, [RLOG, 'backup', log().set, '--url', log().url], { stdio: 'ignore' });
  await isDownloading;
  child.kill('SIGKILL');
  hasEnded(await once(child, 'exit'));
  expect((await log().names()).map((name) => extname(name))).toEqual(['.backup', '.part', '.lock']);
  expect((await log().restore(log().set)).messages).toEqual(texts(1, 50));
  expect(await log().backUp()).toMatchObject({ added: 'increment', seq: 52 });
  expect((await log().names()).map((name) => extname(name))).toEqual(['.backup', '.backup']);
});

test('a run opens no file in the middle of a chain, and none of an earlier chain', async () => {
  await log().backUp();
  const full = await log().backUp('--full');
  for (let each = 0; each < 3; each += 1) await log().grow(1);
  const last = await log().grow(1);
  const open = jest.spyOn(nodeFileSystem, 'open');
  await log().grow(1);
  const opened = open.mock.calls.map(([path]) => path).filter((path) => path.endsWith('.backup'));
  expect(new Set(opened)).toEqual(new Set([full.file, last.file]));
});

test('a copy that never deletes stays whole after the folder has lost its last file, or all', async () => {
  const copy = join(log().folder, 'copy');
  const copyNew = () => cp(log().set, copy, { recursive: true, force: false });
  await log().backUp();
  const { file } = await log().grow(1);
  await copyNew();
  await rm(file);
  await log().grow(1);
  await log().grow(1);
  await copyNew();
  expect((await log().restore(copy)).messages).toEqual(texts(1, 53));
  await rm(log().set, { recursive: true });
  await log().grow(1);
  await copyNew();
  expect((await log().restore(copy)).messages).toEqual(texts(1, 54));
  expect(await log().run('verify', copy)).toMatchObject({ code: 0 });
});

describe('without a quorum', () => {
  test('a set gets an increment only with --allow-stale', async () => {
    await log().backUp();
    await log().append(2);
    loseQuorum();
    expect(await log().run('backup', log().set, '--retry', '0')).toMatchObject({ code: 1 });
    expect(JSON.parse((await backUpStale(log().set)).out)).toMatchObject({ added: 'increment', seq: 52, stale: true });
  });

  test('a lagging node never begins a chain that is shorter than the set', async () => {
    const { lastIndex: index } = log().node.store.opened;
    await log().grow(3);
    await log().node.truncateAfter({ index });
    loseQuorum();
    expect(JSON.parse((await backUpStale(log().set)).out)).toMatchObject({ added: 'nothing', seq: 53 });
    expect(await backUpStale(log().set, '--full')).toMatchObject({ code: 1 });
    expect(await log().names()).toHaveLength(1);
  });
});

describe.each([
  ['a restore', () => log().replaceWithRestored(log().set)],
  ['a restore to a point', () => log().replaceWithRestored(log().set, '--until', '9')],
  ['a restore of the same log', () => log().replaceWithRestored(log().set, '--until', '9', '--same-log')],
  ['an erasure', () => log().erase(1)],
  [
    'a trim',
    () =>
      log()
        .append(5)
        .then(() => log().trim(54)),
  ],
])('--since advises a full backup after %s', (_, happen) => {
  test.each(['with', 'without'])('%s a quorum', async (quorum) => {
    const { file } = await log().backUp();
    await happen();
    if (quorum === 'without') loseQuorum();
    const { code, complaints } = await backUpStale(join(log().folder, 'next'), '--since', file);
    expect([code, complaints]).toEqual([1, expect.stringContaining('take a full backup, without --since')]);
  });
});

test('a refused --since keeps the problem of the node', async () => {
  const { file } = await log().backUp();
  await log().append(5);
  await log().trim(54);
  const { complaints } = await log().run('backup', join(log().folder, 'next'), '--since', file, '--json');
  expect(JSON.parse(complaints)).toMatchObject({ type: '/problems/trimmed', status: 410 });
});

test.each([
  [['file', '--keep', '30d'], 'need a folder'],
  [['file', '--full'], 'need a folder'],
  [['set/', '--keep', '30'], 'must be an age'],
  [['set/', '--keep', '3m'], 'could be months or minutes'],
  [['set/', '--keep', ''], '--keep'],
  [['set/', '--expire-erased'], 'needs --keep'],
])('rlog backup %j is a usage error', async ([path, ...options], cause) => {
  const { code, complaints } = await log().run('backup', join(log().folder, path), ...options);
  expect([code, complaints]).toEqual([2, expect.stringContaining(cause)]);
});
