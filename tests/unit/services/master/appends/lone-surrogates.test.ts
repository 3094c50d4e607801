/** Half a character in each form of an HTTP append, and through the client. */
import { RlogClient } from '#client/client';
import { wholeMasterForEachTest } from '#tests/support/http/whole-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const HALF = 'tea 🍵'.slice(0, 5);
const service = wholeMasterForEachTest();
const client = () => new RlogClient({ urls: [service().url] });
const messages = async () => (await service().ask({ path: '/messages' })).json().map(({ message }) => message);

function postLines(query: string, lines: readonly unknown[]) {
  const body = lines.map((line) => JSON.stringify(line)).join('\n');
  const headers = { 'Content-Type': 'application/x-ndjson' };
  return service().ask({ method: 'POST', path: `/messages${query}`, headers, body });
}

test.each([
  ['message', { message: HALF }],
  ['message', { message: '\udf75\ud83c', id: 'a' }],
  ['headers.note', { message: '🍵', headers: { fine: '🍵', note: HALF } }],
])('a new entry is refused for its %s', async (path, body) => {
  const answer = await service().send('POST', '/messages', body);
  expect(answer.json()).toMatchObject({
    status: 400,
    type: '/problems/invalid-request',
    stored: false,
    errors: [{ path }],
  });
  expect(answer.json().detail).toMatch(/lone surrogate.*toWellFormed\(\)/);
  expect(await messages()).toEqual([]);
});

test('a bulk append stores nothing, and names its lines, however many it has', async () => {
  const check = { stream: 's', expectedVersion: 0, check: true };
  const problem = (await postLines('', [check, ...Array(5_000).fill('a'), ...Array(12).fill(HALF)])).json();
  expect(problem).toMatchObject({
    status: 400,
    stored: false,
    lines: Array.from({ length: 12 }, (_, at) => 5_002 + at),
  });
  expect(problem.detail).toMatch(/^line 5002: message: has a lone surrogate.*; and 2 more$/);
  expect(await messages()).toEqual([]);
});

test.each([
  ['false', HALF],
  ['lines', { entries: ['x', HALF] }],
])('with atomic=%s the line fails alone', async (atomic, line) => {
  const { text } = await postLines(`?atomic=${atomic}`, ['a', 'b', line, line, 'c', 'd']);
  const statuses = text
    .trim()
    .split('\n')
    .map((each) => JSON.parse(each).status);
  expect(statuses).toEqual([201, 201, 400, 400, 201, 201]);
  expect(await messages()).toEqual(['a', 'b', 'c', 'd']);
});

test('a call of the client fails alone, and a writer stops at it', async () => {
  const log = client();
  const results = await Promise.allSettled([
    log.append('a'),
    log.append(HALF),
    log.appendMany([HALF]),
    log.append('b'),
  ]);
  const refused = { reason: { kind: 'invalid-request', stored: false } };
  expect(results).toMatchObject([{ value: { seq: 1 } }, refused, refused, { value: { seq: 2 } }]);
  await expect(log.writer().appendEach(['c', HALF, 'd'])).rejects.toThrow('toWellFormed()');
  expect(await messages()).toEqual(['a', 'b', 'c']);
});

test('an import stores such entries unchanged, and their retries are recognised', async () => {
  const log = client();
  const entries = ['a', 'b', 'c'].map((id) => ({ id, message: HALF, headers: { note: HALF } }));
  const writer = log.writer({ importing: true });
  await writer.appendEach(entries.slice(0, 1));
  await writer.appendMany(entries.slice(1));
  expect((await service().ask({ path: '/messages' })).json()).toMatchObject(entries);
  expect((await service().send('POST', '/messages', entries[0])).status).toBe(200);
  expect(await log.append(HALF, { id: 'a' })).toMatchObject({ seq: 1, repeated: true });
  expect(await log.appendMany(entries.slice(1))).toMatchObject({ last: 3, repeated: true });
  await expect(log.append(`${HALF}!`, { id: 'a' })).rejects.toMatchObject({ kind: 'id-conflict' });
});
