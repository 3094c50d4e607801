/** `rlog verify` fails for the backups that `rlog restore` refuses. */
import { copyFile, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { backupBytes } from '#tests/support/fakes/backups';
import { damage, texts, useBackedUpLog } from './backed-up-log';

const log = useBackedUpLog();

/** The paths of a full backup and its three increments. */
let files = [];

beforeEach(async () => {
  files = [];
  for (const count of [0, 1, 1, 1]) files.push((await log().grow(count)).file);
});

test.each([
  [[0], 50],
  [[0, 1, 2, 3], 53],
  [[2, 0, 3, 1], 53],
])('the files %j pass, and restore %i entries', async (places, last) => {
  const paths = places.map((at) => files[at]);
  const { code, out } = await log().run('verify', ...paths);
  expect([code, out.match(/\tcomplete\n/g).length]).toEqual([0, paths.length]);
  expect((await log().restore(...paths)).messages).toEqual(texts(1, last));
});

test.each([
  [[0, 2], /begins after record 54, which is not where .* ends/],
  [[0, 1, 3], /begins after record 55, which is not where .* ends/],
  [[1, 2, 3], /begins after entry 50: name the backups before it/],
])('the files %j fail with the refusal of a restore', async (places, cause) => {
  const paths = places.map((at) => files[at]);
  const { error } = await log().restore(...paths);
  expect(error).toMatch(cause);
  expect(await log().run('verify', ...paths)).toMatchObject({ code: 1, out: expect.stringContaining(error) });
});

test('one increment alone passes, but is called not restorable', async () => {
  expect(await log().run('verify', files[1])).toMatchObject({ code: 0, out: expect.stringMatching(/not restorable/) });
  expect(JSON.parse((await log().run('verify', files[1], '--json')).out)).toMatchObject({ restorable: false });
  await damage(files[1]);
  expect(await log().run('verify', files[1])).toMatchObject({ code: 1 });
});

test('several chains pass, also with two increments of one backup and with an empty one', async () => {
  const [second, empty] = ['second', 'empty'].map((name) => join(log().folder, name));
  await log().run('backup', second, '--since', files[0]);
  await log().run('backup', empty, '--since', second);
  const { file: full } = await log().backUp('--full');
  expect(await log().run('verify', empty, full, second, ...files)).toMatchObject({ code: 0 });
  expect((await log().restore(full, ...files)).error).toContain('begins another chain');
  expect(await log().run('verify', empty, files[0])).toMatchObject({ code: 1 });
});

test('an increment does not continue the full backup of another log', async () => {
  const other = join(log().folder, 'other');
  await log().replaceWithOther();
  await log().run('backup', other);
  expect(await log().run('verify', other, files[0])).toMatchObject({ code: 0 });
  expect(await log().run('verify', other, files[1])).toMatchObject({ code: 1 });
});

test.each([
  ['a later release has written', '{"seq":53,"epoch":1,"control":"later"}', /does not know control records/],
  ['repeats a seq', '{"seq":9,"epoch":1,"id":"a","ts":"2027-01-01T00:00:00.000Z","message":""}', /does not follow/],
])('a record that %s fails both commands, although its checksum is right', async (_, line, cause) => {
  const { lastIndex } = log().node.store.opened;
  await log().node.append({
    index: lastIndex + 1,
    epoch: 1,
    seq: 54,
    id: 'a',
    control: null,
    bytes: Buffer.from(line),
  });
  const file = join(log().folder, 'odd');
  await writeFile(file, await backupBytes(log().node));
  expect(await log().run('verify', file)).toMatchObject({ code: 1, out: expect.stringMatching(cause) });
  expect((await log().restore(file)).error).toMatch(cause);
});

describe('a set', () => {
  test('has a row for each chain', async () => {
    const { chain } = await log().backUp('--full');
    const { code, out } = await log().run('verify', log().set, '--json');
    const rows = out
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect([code, rows]).toMatchObject([
      0,
      [
        { files: 4, entries: 53, fault: null },
        { chain, files: 1, seq: 53 },
      ],
    ]);
  });

  describe.each([
    ['a hole', () => rm(files[2]), /has a hole between .*-after53-.* and .*-after55-/],
    ['no full backup', () => rm(files[0]), /has no full backup/],
    ['one increment alone', () => Promise.all(files.slice(0, 3).map((file) => rm(file))), /has no full backup/],
    ['a damaged record', () => damage(files[0]), /is damaged at byte/],
    ['a damaged header in its last file', () => damage(files[3], 0.01), /header is damaged/],
    ['an empty last file', () => truncate(files[3]), /is not a backup/],
    ['a truncated last file', () => truncate(files[3], 500), /has no trailer/],
    ['another backup under the name of its last file', () => copyFile(files[2], files[3]), /that its name says/],
  ])('whose chain has %s', (_, spoil, cause) => {
    test('fails both commands, although an earlier chain is intact', async () => {
      await copyFile(files[0], files[0].replace('2027', '2026'));
      await spoil();
      expect(await log().run('verify', log().set)).toMatchObject({ code: 1, out: expect.stringMatching(cause) });
      expect((await log().run('verify', log().set)).complaints).toContain('--full');
      expect((await log().restore(log().set)).error).toMatch(new RegExp(`${cause.source}.*To restore less`));
    });

    test('fails the check, but is restored from a later chain', async () => {
      await log().backUp('--full');
      await spoil();
      const complaints = expect.stringContaining('the newest chain is intact');
      expect(await log().run('verify', log().set)).toMatchObject({ code: 1, complaints });
      expect((await log().restore(log().set)).messages).toEqual(texts(1, 53));
      expect((await log().restore(log().set, '--until', '51')).messages).toEqual(texts(1, 51));
    });
  });
});
