/** One client that appends for several users, whose tokens a function provides. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { RlogClient } from '#client/index';
import { startSharedLog } from '#tests/support/http/shared-log';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const GRANTS = {
  ann: { tokens: ['ann-token'], append: ['ann.'], read: [] },
  bob: { tokens: ['bob-token'], append: ['bob.'], read: [] },
};
const user = new AsyncLocalStorage();
let log: Awaited<ReturnType<typeof startSharedLog>>;
afterEach(() => log.stop());

async function start({ token = () => `${user.getStore()}-token`, onSent = () => undefined, env = {}, ...more } = {}) {
  log = await startSharedLog(GRANTS, env);
  const sent = [];
  const fetch = async (url, request) => {
    if (request.method !== 'POST') return globalThis.fetch(url, request);
    sent.push(`${request.headers.Authorization.slice(7)} ${request.body.split('\n').length}`);
    onSent();
    return globalThis.fetch(url, request);
  };
  const client = new RlogClient({ urls: [log.url], token, fetch, ...more });
  const append = (name, message, options = {}) =>
    user.run(name, () => client.append(message, { stream: `${name}.1`, ...options }));
  return { client, append, sent };
}

const stored = async () => (await log.entries()).map(({ message, headers }) => `${headers['rlog-writer']} ${message}`);
const outcomesOf = async (calls) =>
  (await Promise.allSettled(calls)).map(({ reason }) => reason?.status ?? reason?.message ?? 'ok');

test.each([
  ['append', (client, stream) => client.append('m', { stream })],
  ['appendMany', (client, stream) => client.appendMany([{ message: 'm', stream }])],
  ['a view', (client, stream) => client.json().append('m', { stream })],
])('%s does not borrow the token of a concurrent call', async (_, append) => {
  const { client } = await start();
  const calls = ['ann', 'bob'].map((name) => user.run(name, () => append(client, 'ann.1')));
  expect(await outcomesOf(calls)).toEqual(['ok', 403]);
  expect(await log.entries()).toHaveLength(1);
});

test('the calls of a writer have their own tokens', async () => {
  const writer = (await start()).client.writer();
  await Promise.all(['ann', 'bob'].map((name) => user.run(name, () => writer.append('m', { stream: `${name}.1` }))));
  expect(await stored()).toEqual(['ann m', 'bob m']);
});

test('consecutive calls with equal tokens share a request', async () => {
  const { append, sent } = await start();
  await Promise.all(['ann', 'ann', 'ann', 'bob', 'bob'].map((name) => append(name, 'm')));
  expect(new Set(sent)).toEqual(new Set(['ann-token 3', 'bob-token 2']));
});

test('the function runs during the call, and the entries keep the call order', async () => {
  let current = '';
  const { append } = await start({ token: () => `${current}-token` });
  const names = Array.from({ length: 200 }, (_, at) => (at % 3 === 0 ? 'ann' : 'bob'));
  const calls = names.map((name, at) => {
    current = name;
    return append(name, `${at}`);
  });
  await Promise.all(calls);
  expect(await stored()).toEqual(names.map((name, at) => `${name} ${at}`));
});

test('a token that arrives late does not let a later call overtake', async () => {
  const bobHasToken = new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
  const token = async () => (user.getStore() === 'ann' ? bobHasToken.then(() => 'ann-token') : 'bob-token');
  const { append } = await start({ token });
  await Promise.all([append('ann', '1'), append('bob', '2')]);
  expect(await stored()).toEqual(['ann 1', 'bob 2']);
});

test("an append that waits for an absent node does not block another user's", async () => {
  const { append } = await start({ env: { SECONDARIES: 'absent', QUORUM_APPEND: 'false' } });
  const leaving = new AbortController();
  const waiting = append('ann', '1', { w: 2, signal: leaving.signal }).catch(({ name }) => name);
  expect(await append('bob', '2', { w: 1, timeoutMs: 20_000 })).toMatchObject({ seq: 2 });
  leaving.abort();
  expect(await waiting).toBe('AbortedError');
});

test("a retry has its own caller's current token", async () => {
  let isRotated = false;
  const token = () => `${user.getStore()}-${isRotated ? 'token' : 'old'}`;
  const onSent = () => {
    isRotated = true;
  };
  const { append, sent } = await start({ token, onSent });
  await Promise.all([append('ann', '1'), append('bob', '2')]);
  expect(await stored()).toEqual(['ann 1', 'bob 2']);
  expect(sent).toEqual(expect.arrayContaining(['ann-old 1', 'bob-old 1']));
});

test.each([
  ['is refused', () => 'wrong', 401],
  ['is empty', () => '', 401],
  ['cannot be fetched', () => Promise.reject(new Error('sealed')), 'the token function failed: sealed'],
])('a token that %s fails only the calls of its user', async (_, ofAnn, failure) => {
  const { append } = await start({ token: () => (user.getStore() === 'ann' ? ofAnn() : 'bob-token'), retryMs: 300 });
  const calls = ['ann', 'bob', 'ann', 'bob'].map((name, at) => append(name, `${at}`));
  expect(await outcomesOf(calls)).toEqual([failure, 'ok', failure, 'ok']);
  expect(await stored()).toEqual(['bob 1', 'bob 3']);
});

test("a refused token is not retried for seconds while another user's call waits", async () => {
  const { append, sent } = await start({ token: () => (user.getStore() === 'ann' ? 'revoked' : 'bob-token') });
  expect(await outcomesOf([append('ann', '1'), append('bob', '2')])).toEqual([401, 'ok']);
  expect(sent.filter((request) => request.startsWith('revoked'))).toHaveLength(5);
});

test("one user's refused token is still retried if a later call has its successor first", async () => {
  let current = 'ann-old';
  const later = [];
  const onSent = () => {
    if (sent.length !== 7) return;
    current = 'ann-token';
    later.push(append('ann', '2'));
  };
  const { append, sent } = await start({ token: () => current, onSent });
  await append('ann', '1');
  await Promise.all(later);
  expect(await stored()).toEqual(['ann 1', 'ann 2']);
});

test('a function that hangs holds the later calls only until its own call ends', async () => {
  const { append } = await start({
    token: () => (user.getStore() === 'ann' ? new Promise(() => undefined) : 'bob-token'),
  });
  const calls = [append('ann', '1', { timeoutMs: 20 }), append('bob', '2')];
  await expect(calls[0]).rejects.toMatchObject({ name: 'TimeoutError', stored: false });
  expect(await calls[1]).toMatchObject({ seq: 1 });
});
