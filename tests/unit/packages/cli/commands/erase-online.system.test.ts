/** `rlog erase` and the client's `erase()`, against a whole master in this process. */
import { RlogClient } from '#client/index';
import { all } from '#tests/support/client/target';
import { startLoneMaster, trimmableStore } from '#tests/support/http/lone-master';
import { runRlog, type World } from '#tests/support/run-rlog';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

let master: Awaited<ReturnType<typeof startLoneMaster>>;
let log: RlogClient;

beforeEach(async () => {
  master = await startLoneMaster({ SECONDARIES: '' }, { store: await trimmableStore(), bodyBytesMax: 2 ** 22 });
  log = new RlogClient({ urls: [master.url] });
  for (const stream of ['clinic-7.a', 'clinic-70.a', 'clinic-7.b', 'clinic-7.a'])
    await log.append('secret', { stream, id: `id-${(await log.health()).head + 1}`, headers: { of: stream } });
});
afterEach(async () => {
  jest.restoreAllMocks();
  await master.stop();
  await master.store.close();
});

const erase = (line: string, world: World = {}) =>
  runRlog(['erase', ...line.split(' ')], { ...world, environment: { RLOG_URL: master.url, USER: 'ann' } });
const messages = async () => (await all(log.read())).map(({ message }) => message);
const UNTOUCHED = Array(4).fill('secret');

test('a dry run shows the count, the surprise and what stays, and erases nothing', async () => {
  expect(await erase('--prefix clinic-7 --dry-run')).toMatchObject({
    code: 0,
    questions: [],
    out: `This erases 4 entries in 3 streams:
  clinic-7.a
  clinic-7.b
  clinic-70.a
A prefix is plain text: clinic-7 also matches clinic-70.
There is no undo. Messages and headers go; ids, types and stream names stay.
This was a dry run: nothing was erased.
`,
  });
  expect(JSON.parse((await erase('--prefix clinic-7. --dry-run --json')).out)).toMatchObject({ entries: 3, upTo: 4 });
  expect(await messages()).toEqual(UNTOUCHED);
});

test.each([
  ['--no-notice --yes', {}, 2, 'nothing is selected'],
  ['--prefix= --no-notice --yes', {}, 2, 'needs a value'],
  ['--prefix clinic --yes', {}, 2, 'choose --notice TYPE'],
  ['--prefix clinic --notice gone --no-notice --yes', {}, 2, 'mutually exclusive'],
  ['--prefix clinic --notice gone --before 3 --yes', {}, 2, 'does not go with --before'],
  ['--prefix clinic --before 2017-01-01T00:00 --no-notice --yes', {}, 2, 'a zone'],
  ['--prefix clinic --before 20170101 --no-notice --yes', {}, 1, 'is the seq 20170101, but the log ends with 4'],
  ['--prefix clinic --before 3m --no-notice --yes', {}, 2, 'months or minutes'],
  ['--prefix clinic --list - --no-notice --yes', {}, 2, '--list does not go with'],
  ['--prefix clinic --no-notice', {}, 2, 'no terminal'],
  ['--prefix clinic --no-notice', { answer: 'y' }, 1, 'not confirmed'],
  ['--prefix clinic-8 --no-notice --yes', {}, 1, 'no entry matches the prefix "clinic-8"'],
  ['--list - --no-notice --yes', { input: ['{"seq":1,"id":"id-1","message":"m"}'] }, 1, 'line 1 has a mask'],
  ['--list - --no-notice --yes', { input: ['{"seq":1,"id":"id-1"}', '{"seq":2,"id":"x"}'] }, 1, 'another id'],
  ['--list - --no-notice --yes', {}, 1, 'lists no entry'],
])('%s %j erases nothing, and exits with %d', async (line, world, code, cause) => {
  expect(await erase(line, world)).toMatchObject({ code, complaints: expect.stringContaining(cause) });
  expect(await messages()).toEqual(UNTOUCHED);
});

test('an entry that comes while the prompt is open is kept and reported', async () => {
  const ask = async () => log.append('late', { stream: 'clinic-7.c' }).then(() => '3');
  const { code, out } = await erase('--prefix clinic-7. --no-notice', { ask });
  expect([code, await messages()]).toEqual([0, ['', 'secret', '', '', 'late']]);
  expect(out).toMatch(/Erased 3 entries in 2 streams.*\nNot erased: 1 entry that came after the count.*backups/s);
});

test.each(['--prefix clinic-7.', '--stream clinic-7.a', '--header of=clinic-7.a', '--list -'])(
  'a repeated %s adds no notice and no record, asks nothing, and exits with 0',
  async (selection) => {
    const input = ['{"seq":4,"id":"id-4"}'];
    const records = jest.spyOn(master.node, 'erase');
    expect((await erase(`${selection} --notice forgotten --yes`, { input })).code).toBe(0);
    const entries = await all(log.read());
    expect(entries[3]).toMatchObject({ message: '', headers: { 'rlog-erased': 'true' } });
    expect(entries[4]).toMatchObject({ stream: 'clinic-7.a', type: 'forgotten', message: '{}', version: 3 });
    const again = await erase(`${selection} --notice forgotten`, { input });
    expect(again).toMatchObject({ code: 0, questions: [], out: expect.stringContaining('Nothing is left to erase') });
    expect(await all(log.read())).toEqual(entries);
    expect(records.mock.calls).toEqual([[expect.objectContaining({ by: 'ann at 127.0.0.1' })]]);
  },
);

test('a misspelt header fails after an erasure by another value', async () => {
  expect((await erase('--header of=clinic-7.a --no-notice --yes')).code).toBe(0);
  const ran = await erase('--header of=clinic7.b --no-notice --yes');
  expect(ran).toMatchObject({ code: 1, complaints: expect.stringContaining('no entry matches these headers') });
});

test('the preview names a longer word that the prefix has matched, and a notice beside kept entries', async () => {
  expect((await erase('--prefix clin --dry-run')).out).toContain('clin also matches clinic.');
  const { out } = await erase('--header of=clinic-7.b --notice gone --dry-run');
  expect(out).toContain('1 stream will get the notice gone, even where other entries stay.');
});

test('a command that fails after its notices adds none when it is repeated', async () => {
  jest.spyOn(master.node, 'erase').mockResolvedValueOnce({ outcome: 'differs', nodes: ['secondary-1'] });
  const line = '--prefix clinic-7. --notice forgotten --yes';
  expect(await erase(line)).toMatchObject({ code: 1, complaints: expect.stringContaining('secondary-1 differs') });
  expect((await erase(line)).code).toBe(0);
  expect(await messages()).toEqual(['', 'secret', '', '', '{}', '{}']);
});

test('an obstacle refuses the erasure before any notice', async () => {
  jest.spyOn(master.node, 'eraseObstacle').mockReturnValue({ outcome: 'unable', nodes: ['secondary-1'] });
  const refused = log.erase({ prefix: 'clinic', notice: 'forgotten' });
  await expect(refused).rejects.toMatchObject({ kind: 'not-erasable', problem: { nodes: ['secondary-1'] } });
  expect(await messages()).toEqual(UNTOUCHED);
});

test('an unfinished member gives the exit code 5, also if nothing is left to erase', async () => {
  const unfinished = [{ node: 'secondary-1', isReachable: true, obstacle: 'the disk \u001b[31mis full' }];
  const erasure = master.node.erasure;
  jest.spyOn(master.node, 'erasure').mockImplementation(() => ({ ...erasure(), unfinished }));
  const ran = await erase('--stream clinic-7.a --no-notice --yes --timeout 100');
  expect(ran).toMatchObject({
    code: 5,
    complaints: expect.stringContaining('secondary-1: the disk \\u001b[31mis full'),
  });
  expect(ran.out + ran.complaints).not.toMatch(/No member has|\p{Cc}\[/u);
  expect((await erase('--stream clinic-7.a --dry-run')).out).toContain('has not finished on secondary-1');
  const { code, complaints } = await erase('--stream none --before 1 --no-notice --timeout 0 --json');
  expect([code, JSON.parse(complaints.trim().split('\n').at(-1))]).toMatchObject([5, { entries: 0, unfinished }]);
});

test('a count that no majority confirms exits with 1, because nothing can have changed', async () => {
  const quorum = { required: 2, alive: 1 };
  const refusal = { outcome: 'refused', problem: 'no-quorum', detail: 'alone', retryAfterS: 1, quorum, missing: [] };
  jest.spyOn(master.node, 'confirmRead').mockResolvedValue(refusal);
  const ran = await erase('--prefix clinic --no-notice --yes --retry 0');
  expect(ran).toMatchObject({ code: 1, out: '', complaints: expect.stringContaining('no quorum') });
});

test('a wait for an erasure that the log has lost fails', async () => {
  await expect(log.call('GET', '/log/erase?index=99')).rejects.toMatchObject({ kind: 'other-history' });
});

test('the client takes the entries of a read and a Date, and refuses values that JSON would drop', async () => {
  await expect(log.erase({ prefix: 'c', before: Number.NaN, notice: false })).rejects.toThrow('before must be');
  await expect(log.erase({ prefix: 'c', headers: { a: 'b', c: undefined }, notice: false })).rejects.toThrow(
    'header c',
  );
  const list = await all(log.read({ stream: 'clinic-7.a' }));
  expect(await log.erase({ list, before: new Date(Date.now() + 1_000), notice: false })).toMatchObject({ entries: 2 });
  expect(await messages()).toEqual(['', 'secret', 'secret', '']);
});

test('scattered entries take several records', async () => {
  const lines = Array.from({ length: 12_000 }, (_, at) => ({ message: 'm', headers: { odd: String(at % 2) } }));
  for (let at = 0; at < lines.length; at += 4_000) await log.appendMany(lines.slice(at, at + 4_000));
  const records = jest.spyOn(master.node, 'erase');
  const list = await all(log.read({ headers: { odd: '1' } }));
  expect(await log.erase({ list, notice: false })).toMatchObject({ entries: 6_000, streams: 0 });
  expect(records.mock.calls.length).toBeGreaterThan(1);
  expect((await messages()).slice(4)).toEqual(lines.map((_, at) => (at % 2 === 1 ? '' : 'm')));
});

test('a trimmed log is searched where it can be, and a nightly job repeats no erasure', async () => {
  await log.call('POST', '/log/trim', { before: 2, purge: true });
  await log.call('POST', '/log/trim', { before: 4 });
  const records = jest.spyOn(master.node, 'erase');
  const nightly = () => log.erase({ prefix: 'clinic-7.', before: 5, notice: false });
  expect([await nightly(), await nightly()]).toMatchObject([
    { entries: 1, trimmed: 1 },
    { entries: 0, trimmed: 0 },
  ]);
  expect(records).toHaveBeenCalledTimes(1);
});

test.each([{}, { prefix: 'clinic-7.' }])('a tail %j gets no cached original after an erasure', async (filter) => {
  const first = async (tail) => (await tail.next()).value.entry.message;
  const tails = [log.tail({ from: 1, ...filter }), log.tail({ from: 1, ...filter })];
  try {
    expect(await first(tails[0])).toBe('secret');
    await log.erase({ prefix: 'clinic-7.', notice: false });
    expect(await first(tails[1])).toBe('');
  } finally {
    await Promise.all(tails.map((tail) => tail.return()));
  }
});
