/** What an operator sees of the grants: their fingerprint, and which team is refused. */
import { judgeGrants } from '#cli/cluster/doctor/grants';
import { grantsFingerprint } from '#http/grants/fingerprint';
import { readMasterSettings } from '#master/config';
import { reloadFiles } from '#process/file-watch';
import { TEAMS, writeGrants } from '#tests/support/grants';
import { ask } from '#tests/support/http/ask';
import { LogLines } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';
import { startSharedLog } from '#tests/support/http/shared-log';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const ends = [];
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

async function started(...given) {
  const log = await startSharedLog(...given);
  ends.push(log.stop);
  return log;
}

const settingsOf = (content, API_TOKEN = 'api', more = {}) =>
  readMasterSettings({ GRANTS_FILE: writeGrants(content), API_TOKEN, ...more });
const fingerprintOf = (...given) => grantsFingerprint(settingsOf(...given).http);
const BASE = { a: { tokens: ['1', '2'], append: ['x', 'y'], read: [] }, b: { tokens: ['3'], read: [''] } };

test('the fingerprint ignores order, spacing, comments and covered prefixes', () => {
  const text =
    '// teams\n{ "b": {"read": [""], "tokens":["3"]},\n"a": {"read":["x1"], "append":["y","x"], "tokens":["2"," 1"]} }';
  expect(fingerprintOf(text)).toBe(fingerprintOf(BASE));
  expect(fingerprintOf(BASE)).toMatch(/^[0-9a-f]{12}$/);
  expect(grantsFingerprint(readMasterSettings({ API_TOKEN: 'api' }).http)).toBeNull();
});

test('the fingerprint changes with a token, its owner, a right, a name and each token setting', () => {
  const changed = (a, b = BASE.b) => fingerprintOf({ a: { ...BASE.a, ...a }, b });
  const all = [
    fingerprintOf(BASE),
    fingerprintOf(BASE, 'another'),
    fingerprintOf(BASE, 'api', { APPEND_TOKEN: 'old' }),
    fingerprintOf(BASE, 'api', { APPEND_TOKEN: 'new' }),
    fingerprintOf(BASE, 'api', { READ_TOKEN: 'old' }),
    fingerprintOf({ c: BASE.a, b: BASE.b }),
    changed({ tokens: ['1'] }),
    changed({ tokens: ['1', '3'] }, { ...BASE.b, tokens: ['2'] }),
    changed({ append: ['x'], read: ['y'] }),
    changed({ read: ['z'] }),
    changed({ amqpDefault: true }),
  ];
  expect(new Set(all).size).toBe(all.length);
});

test('/health follows reloads of the grants and of API_TOKEN, and keeps the fingerprint after a failed one', async () => {
  const API_TOKEN_FILE = writeGrants('api-token');
  const log = await started(TEAMS, { API_TOKEN: '', APPEND_TOKEN: '', API_TOKEN_FILE });
  const shown = async () => (await log.ask('audit', 'GET /health')).json().grants;
  expect(await shown()).toBe(fingerprintOf(TEAMS, 'api-token'));
  const revoked = { audit: TEAMS.audit };
  for (const content of [revoked, '{']) {
    log.regrant(content);
    expect(await shown()).toBe(fingerprintOf(revoked, 'api-token'));
  }
  writeGrants('rotated', API_TOKEN_FILE);
  reloadFiles();
  expect(await shown()).toBe(fingerprintOf(revoked, 'rotated'));
});

test.each([
  [['f1', 'f1'], ['ok']],
  [[null, null], []],
  [['f1', 'f2'], ['fault']],
  [['f1', null], ['fault']],
])('the doctor judges the fingerprints %j as %j', (fingerprints, results) => {
  const nodes = fingerprints.map((grants, at) => ({ name: `n${at}`, health: { grants } }));
  expect(judgeGrants(nodes).map(({ result }) => result)).toEqual(results);
});

test('the doctor fails while equal grants are outdated by a failed reload', async () => {
  const log = await started();
  log.regrant('{');
  const health = (await log.ask('audit', 'GET /health')).json();
  const says = expect.stringContaining('a cannot reload GRANTS_FILE');
  expect(judgeGrants([{ name: 'a', health }])).toEqual([{ check: 'grants', result: 'fault', says }]);
});

test('a reload keeps the previous token and grants if a file now holds an unfilled variable', async () => {
  const API_TOKEN_FILE = writeGrants('api-token');
  const log = await started(TEAMS, { API_TOKEN: '', API_TOKEN_FILE });
  writeGrants('<api>', API_TOKEN_FILE);
  log.regrant({ audit: { ...TEAMS.audit, tokens: ['<audit>'] } });
  const statusOf = async (token) =>
    (await ask(log.url, { path: '/health', headers: { Authorization: `Bearer ${token}` } })).status;
  expect(await Promise.all(['<api>', '<audit>', 'api-token', 'audit-token'].map(statusOf))).toEqual([
    401, 401, 200, 200,
  ]);
  expect((await log.ask('audit', 'GET /health')).json().warning).toMatch(/GRANTS_FILE cannot be reloaded.*unfilled/);
});

test('two teams can use one producer name', async () => {
  const log = await started();
  const append = async (team, request) => {
    const order = { 'Rlog-Order': `producer=p1, request=${request}` };
    return (await log.ask(team, 'POST /messages', { stream: `${team}.1`, message: '' }, order)).status;
  };
  expect([await append('orders', 8), await append('shipping', 1), await append('orders', 7)]).toEqual([201, 201, 503]);
});

test("log lines name a request's grant, a refused team, and one that holds the tails", async () => {
  const { node, settings } = await started();
  const { logger, lines } = new LogLines();
  const limits = { defaultWriteConcern: 1, messageBytesMax: 100, bodyBytesMax: 1_000, limits: { readersMax: 2 } };
  const { tokens, grants } = settings.http;
  const service = await serveMaster(node, { ...limits, tokens, grants }, logger);
  ends.push(() => service.stop());
  const as = (team) => ({ Authorization: `Bearer ${team}-token` });
  const line = { method: 'POST', path: '/messages?atomic=false', body: '{"message":""}' };
  await ask(service.url, { ...line, headers: { ...as('shipping'), 'Content-Type': 'application/x-ndjson' } });
  for (const path of ['/state', '/messages', '/messages']) await ask(service.url, { path, headers: as('orders') });
  const tail = (team) =>
    fetch(`${service.url}/messages?prefix=${team}.`, { headers: { ...as(team), Accept: 'text/event-stream' } });
  for (const team of ['orders', 'orders', 'shipping']) {
    const { body } = await tail(team);
    ends.push(() => body.cancel());
  }
  expect(lines.filter(({ event }) => event === 'http.request-refused')).toMatchObject([
    { grant: 'shipping', problem: 'not-permitted' },
    { grant: 'orders', problem: 'not-permitted', path: '/messages' },
    { grant: 'shipping', problem: 'overloaded', openRequests: { orders: 2 } },
  ]);
  expect(lines).toContainEqual(expect.objectContaining({ event: 'http.request-done', grant: 'orders', status: 403 }));
});
