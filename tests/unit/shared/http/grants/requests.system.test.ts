import { eventually } from '#tests/support/eventually';
import { TEAMS, writeGrants } from '#tests/support/grants';
import { type SharedLog, startSharedLog } from '#tests/support/http/shared-log';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

let log: SharedLog;
beforeEach(async () => {
  log = await startSharedLog();
  const streams = ['orders.order-1', 'orders.card-1'];
  await log.ask(
    'orders',
    'POST /messages',
    streams.map((stream, at) => ({ id: `id-${at + 1}`, stream, message: 'm' })),
  );
});
afterEach(() => log.stop());

const append = async (name, body) => (await log.ask(name, 'POST /messages', body)).json();
const own = { stream: 'shipping.1', message: 'm' };

test('a restricted grant gets 403 for whatever lies outside its prefixes', async () => {
  const expected = {
    'GET /messages': 403,
    'GET /messages?limit=1': 403,
    'GET /messages?prefix=orders.': 403,
    'GET /messages?prefix=orders.order-': 200,
    'GET /messages?prefix=shipping.&stream=orders.card-1': 403,
    'GET /messages?from=1&limit=1': 200,
    'GET /messages?from=2&limit=1': 403,
    'GET /messages?from=1&limit=1&type=paid': 403,
    'GET /messages?from=9007199254740991': 200,
    'GET /messages?from=9007199254740991&order=desc': 403,
    'GET /messages?id=id-1': 200,
    'GET /messages?id=id-2&type=guess': 403,
    'GET /messages?id=absent': 200,
    'GET /messages/1/replication': 200,
    'GET /messages/2/replication': 403,
    'GET /messages/2/history': 403,
    'HEAD /messages/2': 403,
    'GET /messages/3': 404,
    'GET /streams': 403,
    'GET /streams?prefix=shipping.': 200,
    'GET /STREAMS/orders.%63ard-1/': 403,
    'GET /stream-pages?stream=shipping.1&stream=orders.card-1,2': 403,
    'DELETE /leases/shipping.worker?holder=a': 200,
    'DELETE /leases/orders.order-worker?holder=a': 403,
    'GET /health': 200,
    'GET /Backup/': 403,
    'GET /consumers': 403,
    'GET /state': 403,
    'POST /log/trim': 403,
    'PUT /faults': 403,
  };
  const actual = {};
  for (const request of Object.keys(expected)) actual[request] = (await log.ask('shipping', request)).status;
  expect(actual).toEqual(expected);
});

test('a grant that only appends reads its own streams, and no other stream or backup', async () => {
  const paths = ['/messages?prefix=orders.', '/messages?stream=shipping.1', '/messages', '/backup', '/state'];
  const statuses = await Promise.all(paths.map(async (path) => (await log.ask('orders', `GET ${path}`)).status));
  expect(statuses).toEqual([200, 403, 403, 403, 403]);
});

test('a grant with the empty prefix reads everything, and neither appends nor operates', async () => {
  for (const path of ['/messages', '/consumers', '/members'])
    expect((await log.ask('audit', `GET ${path}`)).status).toBe(200);
  expect(await append('audit', own)).toMatchObject({ status: 403 });
  expect((await log.ask('audit', 'POST /log/trim', { before: 2 })).status).toBe(403);
});

test('a refused append names its stream, and denies earlier attempts only if it has no id', async () => {
  const detail = 'the grant "orders" may not append to the stream "shipping.1"';
  expect(await append('orders', own)).toMatchObject({ status: 403, detail, stored: false });
  expect(await append('orders', [{ ...own, id: 'a' }])).toMatchObject({ detail, stored: 'unknown', appended: false });
});

test('a check needs the right to read', async () => {
  const checking = (stream) => append('shipping', [own, { stream, expectedVersion: 1, check: true }]);
  expect(await checking('orders.card-1')).toMatchObject({ status: 403 });
  expect(await checking('orders.order-1')).toMatchObject({ first: 3, count: 1 });
});

test('a grant overwrites rlog-writer, APPEND_TOKEN strips it, and API_TOKEN preserves it', async () => {
  const forged = { ...own, headers: { 'rlog-writer': 'orders', a: 'b' } };
  expect((await append('shipping', forged)).headers).toEqual({ 'rlog-writer': 'shipping', a: 'b' });
  expect((await append('append', forged)).headers).toEqual({ a: 'b' });
  expect((await append('api', forged)).headers).toEqual(forged.headers);
});

test('only API_TOKEN may set rlog-erased, and nothing of a refused append is stored', async () => {
  const marked = (headers = { 'rlog-erased': 'true' }) => ({ ...own, message: '', headers });
  const refusal = { status: 403, detail: expect.stringMatching(/rlog-erased.*API_TOKEN/), stored: false };
  for (const name of ['shipping', 'append']) {
    for (const body of [marked(), marked({ 'rlog-erased': 'TRUE' }), [own, marked()]])
      expect(await append(name, body)).toMatchObject(refusal);
    for (const [query, line] of [
      ['false', marked()],
      ['lines', { entries: [own, marked()] }],
    ]) {
      const { text } = await log.ask(name, `POST /messages?atomic=${query}`, [line], { 'Rlog-Import': 'true' });
      expect(text).toMatch(/"status":403.*rlog-erased/);
    }
    expect(await append(name, marked({ 'Rlog-Erased': 'true' }))).toMatchObject({ status: 400 });
  }
  expect(await append('api', marked())).toMatchObject({ seq: 3, headers: marked().headers });
});

test('a retry of an unmarked entry under a grant is a repeat', async () => {
  const first = await append('append', { ...own, id: 'a' });
  expect(await append('shipping', { ...own, id: 'a' })).toEqual(first);
});

test('rlog-writer counts against the header limits', async () => {
  const headersOf = (length) => Object.fromEntries(Array.from({ length }, (_, at) => [`h${at}`, '']));
  expect(await append('shipping', { ...own, headers: headersOf(31) })).toMatchObject({ seq: 3 });
  for (const headers of [headersOf(32), { a: 'x'.repeat(8_180) }])
    expect(await append('shipping', { ...own, headers })).toMatchObject({
      status: 400,
      detail: expect.stringContaining('including rlog-writer'),
    });
});

test('grants that clash with a token file are loaded once that file changes', async () => {
  await log.stop();
  const APPEND_TOKEN_FILE = writeGrants('moved-token');
  log = await startSharedLog(TEAMS, { APPEND_TOKEN: '', APPEND_TOKEN_FILE });
  writeGrants({ moved: { tokens: ['moved-token'], append: [''] } }, log.settings.http.grants.file);
  await eventually('it is refused', () => expect(log.node.health().warning).toContain('APPEND_TOKEN'));
  writeGrants('another-token', APPEND_TOKEN_FILE);
  await eventually('it is loaded', () => expect(log.node.health().status).toBe('ok'));
  expect((await append('moved', own)).headers).toEqual({ 'rlog-writer': 'moved' });
});

describe('a reload', () => {
  /** Whether a tail that was open during the reload gets the next entry. */
  async function survives(grants) {
    const headers = { Authorization: 'Bearer shipping-token', Accept: 'text/event-stream' };
    const response = await fetch(`${log.url}/messages?stream=shipping.1&limit=1`, { headers });
    const text = response.text().catch(() => '');
    log.regrant(grants);
    await append('api', own);
    return (await text).includes('shipping.1');
  }
  const changed = (change) => ({ shipping: { ...TEAMS.shipping, ...change } });

  test.each([
    ['adds a token keeps', changed({ tokens: ['new', 'shipping-token'] }), true],
    ['widens the grant keeps', changed({ read: ['orders.'] }), true],
    ['revokes the token ends', changed({ tokens: ['new'] }), false],
    ['narrows the grant ends', changed({ read: [] }), false],
    ['renames the grant ends', { delivery: TEAMS.shipping }, false],
  ])('that %s its open requests', async (_, grants, expected) => {
    expect(await survives(grants)).toBe(expected);
  });

  test("that removes a grant's last right leaves it none, and applies the rest of the file", async () => {
    expect(await survives({ shipping: { tokens: ['shipping-token'] } })).toBe(false);
    expect(await append('shipping', own)).toMatchObject({ status: 403 });
    expect((await log.ask('shipping', 'GET /messages?stream=shipping.1')).status).toBe(403);
    expect((await log.ask('audit', 'GET /messages')).status).toBe(401);
    expect(log.node.health().warning).toMatch(/would not start.*grant "shipping": has neither append nor read/);
  });

  test.each([
    ['{"shipping": {', 'invalid JSON'],
    [{ 'orders-token': 'orders' }, 'grant "…": expected a JSON object'],
    [changed({ tokens: ['api-token'] }), 'grant "shipping": shares a token with API_TOKEN'],
  ])('of %j keeps the grants, and shows in /health until the file is valid', async (grants, cause) => {
    const health = () => log.clientOf('shipping').health();
    expect(await survives(grants)).toBe(true);
    expect(await health()).toMatchObject({ status: 'degraded', warning: expect.stringContaining(cause) });
    log.regrant(TEAMS);
    expect(await health()).toMatchObject({ status: 'ok' });
  });
});
