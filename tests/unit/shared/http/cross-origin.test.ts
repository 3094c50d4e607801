import { createMasterApp } from '#master/http/app';
import { createSecondaryApp } from '#secondary/http/app';
import { FakeMaster } from '#tests/support/fakes/master';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { routerOf } from '#tests/support/http/description';
import { HttpService, LogLines } from '#tests/support/http/http-service';
import { apiToken } from '#tests/support/http/tokens';

const PAGE = 'https://page.example';
let service: HttpService;
let routes: readonly { path: string }[];
let transfer: jest.SpyInstance;

async function serve({ role = 'master', ...more } = {}) {
  const http = { host: '127.0.0.1', bodyBytesMax: 1024, ...more };
  const settings = { defaultWriteConcern: 1, messageBytesMax: 64, logName: 'rlog', faultInjection: true, http };
  const [master, secondary] = [new FakeMaster(), new FakeSecondary()];
  transfer = jest.spyOn(master, 'transfer');
  service = await HttpService.start(({ stopping }) => {
    const create = role === 'master' ? createMasterApp : createSecondaryApp;
    const app = create({ master, secondary, logger: new LogLines().logger, stopping, settings });
    routes = routerOf(app).stack.filter(({ methods }) => methods.includes('POST'));
    return app;
  });
}
afterEach(() => service.stop());

/** Resolves with whether the request has reached the master. */
async function transfers(headers) {
  await service.ask({ method: 'POST', path: '/members/transfer', headers });
  return transfer.mock.calls.length > 0;
}

test.each(['master', 'secondary'])(
  'every POST route of a %s refuses an empty request of another origin',
  async (role) => {
    await serve({ role });
    const paths = routes.map(({ path }) => path.replace(':node', 'other'));
    expect(paths).toEqual(expect.arrayContaining(['/messages', '/members/transfer', '/nodes/other/stop']));
    for (const path of paths) {
      const { type, status } = (await service.ask({ method: 'POST', path, headers: { Origin: PAGE } })).json();
      expect([path, status, type]).toEqual([path, 403, '/problems/cross-origin-request']);
    }
  },
);

test.each([
  { Origin: PAGE },
  { Origin: 'null' },
  { Origin: 'http://127.0.0.1:1' },
  { Origin: PAGE, 'Content-Type': 'text/plain; application/json' },
  { Origin: PAGE, 'Content-Type': 'application/x-www-form-urlencoded;json' },
  { Origin: PAGE, 'Content-Type': 'multipart/form-data; boundary=json' },
  { Origin: 'http://localhost:3000', 'Sec-Fetch-Site': 'same-site' },
  { 'Sec-Fetch-Site': 'cross-site' },
])('%j does not transfer the leadership', async (headers) => {
  await serve({ corsOrigins: ['https://app.example'] });
  expect(await transfers(headers)).toBe(false);
});

test.each([
  ['curl', {}, {}],
  ["the node's own page", {}, { Host: 'node:8000', Origin: 'http://node:8000' }],
  ['its page behind a proxy', {}, { Origin: PAGE, 'Sec-Fetch-Site': 'same-origin' }],
  ['its page at PUBLIC_URL', { publicUrl: `${PAGE}/rlog` }, { Origin: PAGE }],
  ['a page in CORS_ORIGINS', { corsOrigins: [PAGE] }, { Origin: PAGE, 'Sec-Fetch-Site': 'cross-site' }],
  ['any page, with CORS_ORIGINS=*', { corsOrigins: ['*'] }, { Origin: 'null' }],
  ['JSON, which needs a preflight', {}, { Origin: PAGE, 'Content-Type': 'application/json' }],
  ['a page with the token', { tokens: apiToken('secret') }, { Origin: PAGE, Authorization: 'Bearer secret' }],
])('%s may transfer the leadership', async (_, http, headers) => {
  await serve(http);
  expect(await transfers(headers)).toBe(true);
});

test('mutual TLS does not let another origin in, because a browser presents its certificate for any page', async () => {
  await serve({ certificate: { clientCa: 'ca.pem' } });
  expect(await transfers({ Origin: PAGE })).toBe(false);
});
