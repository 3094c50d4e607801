import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const tokens = ['read', 'append'].map((right) => ({ right, token: right, file: null }));
let master: Awaited<ReturnType<typeof startLoneMaster>>;
beforeEach(async () => {
  master = await startLoneMaster(undefined, { tokens });
});
afterEach(async () => {
  jest.restoreAllMocks();
  await master.stop();
});

async function ask(method, path, body, token = 'append') {
  const headers = { 'Content-Type': 'application/json', Authorization: `Bearer ${token}` };
  const answer = await fetch(`${master.url}/leases/${path}`, { method, headers, body: JSON.stringify(body) });
  return { status: answer.status, ...(await answer.json()) };
}

test('a lease is taken, defended and released without an entry', async () => {
  expect(await ask('PUT', 'mailer', { holder: 'a', mode: 'take' })).toEqual({ status: 200, granted: true });
  expect(await ask('PUT', 'mailer', { holder: 'b', mode: 'claim' })).toEqual({ status: 200, granted: false });
  expect(await ask('DELETE', 'mailer?holder=b')).toEqual({ status: 200, released: false });
  expect(await ask('DELETE', 'mailer?holder=a')).toEqual({ status: 200, released: true });
  expect(await ask('PUT', 'mailer', { holder: 'b', mode: 'claim' })).toEqual({ status: 200, granted: true });
  expect(master.node.health().head).toBe(0);
});

test('claims wait from the opening of the leadership, not from the first request', async () => {
  const now = performance.now.bind(performance);
  jest.spyOn(performance, 'now').mockImplementation(() => now() + 3_500);
  expect(await ask('PUT', 'mailer', { holder: 'b', mode: 'claim' })).toEqual({ status: 200, granted: true });
});

test('a token that only reads has no leases', async () => {
  const refusal = { status: 403, detail: expect.stringContaining('APPEND_TOKEN') };
  expect(await ask('PUT', 'mailer', { holder: 'a', mode: 'take' }, 'read')).toMatchObject(refusal);
  expect(await ask('DELETE', 'mailer?holder=a', undefined, 'read')).toMatchObject(refusal);
});

test('every fault of a request is named', async () => {
  const faultsOf = async (...request) => (await ask(...request)).errors.map(({ path }) => path);
  expect(await faultsOf('PUT', '-', { holder: 'a b', mode: 'steal', ms: 1 })).toEqual(['name', 'holder', 'mode', 'ms']);
  expect(await faultsOf('PUT', 'mailer', { holder: 'a'.repeat(65), mode: 'take' })).toEqual(['holder']);
  expect(await faultsOf('DELETE', '-')).toEqual(['name', 'holder']);
  expect(await faultsOf('DELETE', 'mailer?holder=a&holder=b')).toEqual(['holder']);
});
