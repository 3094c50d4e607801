/** `rlog import` keeps the first time of an entry in a header, wherever the log has room for it. */
import { writeGrants } from '#tests/support/grants';
import { imported, log, ndjson, replaceMaster, rlog, stored } from './importing';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const TS = '2026-01-02T03:04:05.678Z';
const FIRST = { 'rlog-first-ts': TS };
const exported = (...entries: object[]): string =>
  ndjson(...entries.map((entry, at) => ({ seq: at + 1, epoch: 1, id: `e${at}`, ts: TS, message: 'm', ...entry })));
const headersOf = (count: number): object =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`h${at}`, '']));
const times = async () => (await stored()).map(({ headers }) => headers?.['rlog-first-ts']);

it('keeps the first time through two copies, also of atomic appends, erased entries and positions', async () => {
  const input = exported(
    { headers: { a: 'b' } },
    { part: [1, 2], message: '', headers: { 'rlog-erased': 'true' } },
    { part: [2, 2], stream: 'mailer', version: 1, position: 1, message: '{}' },
  );
  const expected = [{ a: 'b', ...FIRST }, { 'rlog-erased': 'true', ...FIRST }, FIRST];
  expect(await imported(input, '--drop-positions')).toMatchObject({ code: 0, complaints: '' });
  const { out } = await rlog(['export']);
  await replaceMaster(undefined);
  expect(await imported(out, '--drop-positions')).toMatchObject({ code: 0, complaints: '' });
  expect((await stored()).map(({ headers }) => headers)).toEqual(expected);
});

it("leaves an erasure's notice as it is, so that a later erasure spares it", async () => {
  const notice = { stream: 'ann', type: 'forgotten', message: '{}', headers: { 'rlog-erasure-notice': 'true' } };
  expect(await imported(exported({ stream: 'ann' }, notice))).toMatchObject({ code: 0, complaints: '' });
  const { out } = await rlog(['erase', '--stream', 'ann', '--no-notice', '--dry-run', '--json']);
  expect(JSON.parse(out)).toMatchObject({ entries: 1 });
  expect((await stored())[1].headers).toEqual(notice.headers);
});

it('reads a time that a database has rewritten, but guesses no zone', async () => {
  const forms = ['2026-01-02 03:04:05.678Z', '2026-01-02T03:04:05.678+0000', '2026-01-02T08:34:05.678+05:30'];
  const { code, complaints } = await imported(exported(...[...forms, '2026-01-02T03:04:05'].map((ts) => ({ ts }))));
  expect([code, complaints, await times()]).toEqual([1, expect.stringMatching(/line 4 .*"ts"/), [TS, TS, TS]]);
});

it('recognises the entries of an earlier import that kept no time', async () => {
  await log.appendMany([0, 1].map((at) => ({ id: `e${at}`, message: 'm' })));
  const { out } = await imported(exported({ part: [1, 2] }, { part: [2, 2] }, {}), '--json');
  expect(JSON.parse(out)).toEqual({ entries: 3, repeated: 2, last: 3 });
  expect(await times()).toEqual([undefined, undefined, TS]);
});

it('goes on without the header where the other headers leave no room, and counts those entries', async () => {
  const input = exported({ headers: headersOf(32) }, { headers: headersOf(31) }, { headers: { a: 'x'.repeat(8_170) } });
  const { code, out, complaints } = await imported(input, '--json');
  expect([code, JSON.parse(out)]).toEqual([0, { entries: 3, repeated: 0, last: 3, withoutTime: 2 }]);
  expect(complaints).toContain('The first time of 2 entries is not kept');
  expect(await times()).toEqual([undefined, TS, undefined]);
});

it('leaves room for the writer that a grant adds', async () => {
  const grants = writeGrants({ team: { tokens: ['team-1'], append: [''] } });
  await replaceMaster({ SECONDARIES: '', API_TOKEN: 'admin', GRANTS_FILE: grants });
  const input = exported({ headers: headersOf(31) }, { headers: headersOf(30) }, { headers: { a: 'x'.repeat(8_110) } });
  const { out } = await imported(input, '--json --token team-1');
  expect(JSON.parse(out)).toEqual({ entries: 3, repeated: 0, last: 3, withoutTime: 1 });
});

it('keeps an atomic append whole if it fits MAX_BODY_BYTES only without the headers', async () => {
  const unit = (count: number): object[] =>
    Array.from({ length: count }, (_, at) => ({ part: [at + 1, count], message: 'x'.repeat(100) }));
  const input = exported(...unit(300), ...unit(500), ...unit(301));
  for (const repeated of [0, 1_101]) {
    const { out } = await imported(input, '--json');
    expect(JSON.parse(out)).toEqual({ entries: 1_101, repeated, last: 1_101, withoutTime: 500 });
  }
  expect(await times()).toEqual([...Array(300).fill(TS), ...Array(500).fill(undefined), ...Array(301).fill(TS)]);
  expect((await stored())[799]).toMatchObject({ part: [500, 500] });
});

it('copies a stored lone surrogate unchanged', async () => {
  const entry = { message: 'tea \ud83c', headers: { a: '\udf75' } };
  expect(await imported(exported(entry))).toMatchObject({ code: 0 });
  expect(JSON.parse((await rlog(['export'])).out)).toMatchObject(entry);
});
