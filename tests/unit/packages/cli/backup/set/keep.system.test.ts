/** `rlog backup DIR --keep` deletes only the chains that a later one replaces. */
import { promises } from 'node:fs';
import { rm } from 'node:fs/promises';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { DAY, damage, pass, texts, useBackedUpLog } from '../backed-up-log';

const log = useBackedUpLog();
const KEEP = ['--keep', '30d'];

/** Each chain has a full backup and two increments. */
let chains = [];

async function addChain(...options) {
  const full = await log().backUp(...options);
  chains.push({ name: full.chain, full, middle: await log().grow(1), last: await log().grow(1) });
}
const remaining = async () => {
  const names = await log().names();
  return chains.flatMap(({ name }, at) => (names.some((file) => file.startsWith(name)) ? [at] : []));
};

beforeEach(async () => {
  chains = [];
  await addChain();
  pass(100 * DAY);
});

test('a chain goes once a later one is that old, and never without --keep', async () => {
  expect(await log().backUp(...KEEP)).toMatchObject({ deleted: [] });
  await addChain('--full');
  pass(10 * DAY);
  await addChain('--full');
  pass(19 * DAY);
  expect(await log().backUp(...KEEP)).toMatchObject({ deleted: [] });
  pass(DAY);
  await log().backUp();
  expect(await remaining()).toEqual([0, 1, 2]);
  expect(await log().backUp(...KEEP)).toMatchObject({ deleted: [chains[0].name] });
  expect(await remaining()).toEqual([1, 2]);
  pass(100 * DAY);
  expect((await log().run('backup', log().set, ...KEEP)).out).toContain(`Deleted: ${log().set}${chains[1].name}-*`);
  expect(await remaining()).toEqual([2]);
});

test.each([
  ['a damaged full backup', ({ full }) => damage(full.file)],
  ['a damaged header', ({ full }) => damage(full.file, 0.001)],
  ['a damaged increment', ({ middle }) => damage(middle.file)],
  ['a hole', ({ middle }) => rm(middle.file)],
  ['no full backup', ({ full }) => rm(full.file)],
])('a later chain with %s replaces nothing, but the backup is taken', async (_, spoil) => {
  await addChain('--full');
  await spoil(chains[1]);
  pass(31 * DAY);
  await log().append(1);
  const { code, out, complaints } = await log().run('backup', log().set, ...KEEP);
  expect([code, await remaining()]).toEqual([1, [0, 1]]);
  expect([out, complaints]).toEqual([expect.stringContaining('\t55\t'), expect.stringContaining('deletes nothing')]);
});

test.each([[[]], [['--same-log']]])('the chains from before a restore with %j are named and stay', async (options) => {
  await addChain('--full');
  await log().replaceWithRestored(log().set, '--until', '9', ...options);
  await addChain();
  await addChain('--full');
  pass(31 * DAY);
  const [first, second, third] = chains.map(({ name }) => name);
  expect(await log().backUp(...KEEP, '--expire-erased')).toMatchObject({ deleted: [third], former: [first, second] });
  expect((await log().run('backup', log().set, ...KEEP)).out).toMatch(new RegExp(`former logs.*${first}.*${second}`));
  expect(await remaining()).toEqual([0, 1, 3]);
});

test('the chains from before an erasure are named, and go only with --expire-erased', async () => {
  await log().erase(1);
  const erased = [chains[0].name];
  expect(await log().backUp()).toMatchObject({ reason: 'erasure', erased });
  expect(await log().backUp(...KEEP, '--expire-erased')).toMatchObject({ deleted: [], erased });
  pass(31 * DAY);
  expect((await log().run('backup', log().set, ...KEEP)).out).toMatch(new RegExp(`erased entries.*${erased[0]}`));
  expect(await remaining()).toEqual([0]);
  expect(await log().backUp(...KEEP, '--expire-erased')).toMatchObject({ deleted: erased, erased: [] });
});

test.each([[[]], [['--same-log']]])(
  'a chain is still named for its erased entries after a restore with %j',
  async (options) => {
    await log().erase(1);
    await log().backUp();
    await log().replaceWithRestored(log().set, '--until', '9', ...options);
    expect(await log().backUp()).toMatchObject({ reason: 'restore', erased: [chains[0].name] });
  },
);

describe('one wrong clock deletes nothing early', () => {
  test("if the command's clock jumps ahead", async () => {
    await addChain('--full');
    pass(400 * DAY);
    log().skewMs = -400 * DAY;
    expect(await log().backUp(...KEEP)).toMatchObject({ deleted: [] });
  });

  test("if the node's clock jumps ahead", async () => {
    await addChain('--full');
    log().skewMs = 400 * DAY;
    expect(await log().backUp(...KEEP)).toMatchObject({ deleted: [] });
  });

  test.each([
    ["node's", 0, -90 * DAY],
    ["command's", -90 * DAY, 90 * DAY],
  ])('if the %s clock was behind when the later chain began', async (_, shiftMs, skewMs) => {
    pass(shiftMs);
    log().skewMs = skewMs;
    await addChain('--full');
    pass(-shiftMs);
    log().skewMs = 0;
    expect(await log().backUp(...KEEP)).toMatchObject({ deleted: [] });
  });
});

test('a name from a clock that was far ahead does not stop the deletions', async () => {
  pass(4_000 * DAY);
  log().skewMs = -4_000 * DAY;
  await addChain('--full');
  pass(-3_969 * DAY);
  log().skewMs = 0;
  expect(await log().backUp(...KEEP)).toMatchObject({ deleted: [chains[0].name] });
});

describe('with a chain that is due', () => {
  beforeEach(async () => {
    await addChain('--full');
    pass(31 * DAY);
    await log().append(1);
  });

  test.each([1, 2])('a deletion that stops after %i files leaves an intact set', async (count) => {
    const { remove } = nodeFileSystem;
    let removed = 0;
    const spy = jest.spyOn(nodeFileSystem, 'remove').mockImplementation(async (path) => {
      if (path.endsWith('.backup') && ++removed > count) throw new Error('killed');
      return remove(path);
    });
    expect(await log().run('backup', log().set, ...KEEP)).toMatchObject({ code: 1 });
    spy.mockRestore();
    expect(await log().run('verify', log().set)).toMatchObject({ code: 0 });
    expect(await log().backUp(...KEEP)).toMatchObject({ deleted: [chains[0].name] });
  });

  test('a disk without room for the lock loses the remains of a killed run, and the chain', async () => {
    await promises.writeFile(`${log().set}rlog-backup.0a1b2c3d.part`, 'left');
    const failure = Object.assign(new Error('ENOSPC'), { code: 'ENOSPC', syscall: 'write' });
    const file = await promises.open(__filename);
    jest.spyOn(Object.getPrototypeOf(file), 'write').mockRejectedValue(failure);
    await file.close();
    const { code, complaints } = await log().run('backup', log().set, ...KEEP);
    expect([code, complaints]).toEqual([1, expect.stringContaining(`has now deleted ${log().set}${chains[0].name}`)]);
    expect(await log().names()).toHaveLength(3);
  });

  test.each([
    ['ENOSPC', [1]],
    ['EIO', [0, 1]],
  ])('a backup that fails with %s leaves the chains %j', async (code, left) => {
    const failure = Object.assign(new Error(code), { code, syscall: 'write' });
    const file = await promises.open(__filename);
    jest.spyOn(Object.getPrototypeOf(file), 'writeFile').mockRejectedValueOnce(failure);
    await file.close();
    expect(await log().run('backup', log().set, ...KEEP)).toMatchObject({ code: 1 });
    expect(await remaining()).toEqual(left);
    await log().backUp();
    expect((await log().restore(log().set)).messages).toEqual(texts(1, 55));
  });
});
