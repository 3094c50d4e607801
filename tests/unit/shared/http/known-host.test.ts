import { readMasterSettings } from '#master/config';
import { createMasterApp } from '#master/http/app';
import { createSecondaryApp } from '#secondary/http/app';
import { FakeMaster } from '#tests/support/fakes/master';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { HttpService, LogLines, readToEnd } from '#tests/support/http/http-service';

let service: HttpService;

async function serve({ role = 'master', certificate = null, ...environment } = {}) {
  const http = { ...readMasterSettings(environment).http, certificate };
  const { logger } = new LogLines();
  const master = new FakeMaster();
  service = await HttpService.start(({ stopping }) =>
    role === 'master'
      ? createMasterApp({
          master,
          logger,
          stopping,
          settings: { defaultWriteConcern: 'all', messageBytesMax: 64, logName: 'rlog', http },
        })
      : createSecondaryApp({
          secondary: new FakeSecondary(),
          logger,
          stopping,
          settings: { faultInjection: true, http },
        }),
  );
  return master;
}
afterEach(() => service.stop());

const statusFor = async (host: string, path = '/health') =>
  (await service.ask({ path, headers: { Host: host } })).status;

describe.each(['127.0.0.1', '::1', '0.0.0.0', '192.0.2.7'])('a node on %s without a token', (HTTP_HOST) => {
  const OPEN = { HTTP_HOST, ALLOW_ANONYMOUS: 'true' };

  it.each(['master', 'secondary'] as const)('as a %s does not serve the name of a page', async (role) => {
    await serve({ ...OPEN, role });
    for (const path of ['/health', '/messages', '/livez', '/nothing'])
      expect(await statusFor('evil.example:8000', path)).toBe(421);
    const answer = await service.ask({ path: '/health', headers: { Host: 'evil.example' } });
    const detail = expect.stringMatching(/evil\.example.*ALLOWED_HOSTS/);
    expect(answer.json()).toMatchObject({ type: '/problems/misdirected-request', status: 421, detail });
  });

  it('takes no append for it', async () => {
    const master = await serve(OPEN);
    const answer = await service.send('POST', '/messages', { message: 'm' }, { Host: 'evil.example' });
    expect(answer.json()).toMatchObject({ status: 421, stored: false });
    expect(master.requests).toEqual([]);
  });
});

test.each([
  ...['localhost', 'LOCALHOST:9', 'localhost.', 'a.localhost:80', '127.0.0.1:8000', '[::1]:8000', '[::ffff:1.2.3.4]'],
  ...['10.0.0.1', '0.0.0.0:8000', '[2001:db8::1]', 'secondary-1:8001', 'host.docker.internal:8000', 'A.Internal.'],
])('%s is served without a setting', async (host) => {
  await serve();
  expect(await statusFor(host)).toBe(200);
});

test.each([
  ...['localhost.evil.example', '127.0.0.1.evil.example', '127.evil', 'evil.example.', 'evil.example:80:80'],
  ...['a.internal.evil.example', 'evil.notinternal', 'evil.local'],
])('%s is not served', async (host) => {
  await serve();
  expect(await statusFor(host)).toBe(421);
});

test.each([
  [{ PUBLIC_URL: 'https://Log.Example:8443/rlog' }, ['log.example', 'log.example.:1'], ['a.log.example']],
  [{ HTTP_HOST: 'Log-1.example', ALLOW_ANONYMOUS: 'true' }, ['log-1.example:8000'], ['log-2.example']],
  [{ PEER_URLS: 'a=http://a.example:1,b=https://b.example./x' }, ['a.example', 'b.example'], ['c.example']],
  [{ ALLOWED_HOSTS: 'A.example:80, bücher.example,[::1]' }, ['a.example:9', 'xn--bcher-kva.example'], ['b.a.example']],
  [{ ALLOWED_HOSTS: '.log.example' }, ['log.example', 'a.b.log.example'], ['blog.example', 'log.example.evil']],
])('with %j, the node serves %j and not %j', async (environment, served, refused) => {
  await serve(environment);
  for (const host of served) expect([host, await statusFor(host)]).toEqual([host, 200]);
  for (const host of refused) expect([host, await statusFor(host)]).toEqual([host, 421]);
});

test('a request of HTTP/1.0, which has no Host, is served', async () => {
  await serve();
  const socket = await service.connect();
  socket.write('GET /livez HTTP/1.0\r\n\r\n');
  expect(await readToEnd(socket)).toMatch(/^HTTP\/1.1 200 /);
});

test.each([
  ['a token', { API_TOKEN: 'secret' }, 401],
  ['mutual TLS', { certificate: { clientCa: 'ca.pem' } }, 200],
  ['TLS alone', { certificate: { clientCa: null } }, 421],
])('a node with %s answers any name with the status of its own guard', async (_, environment, status) => {
  await serve(environment);
  expect(await statusFor('evil.example')).toBe(status);
});
