import { createMasterApp } from '#master/http/app';
import { FakeMaster } from '#tests/support/fakes/master';
import { HttpService, LogLines } from '#tests/support/http/http-service';
import { apiToken } from '#tests/support/http/tokens';

const PAGE = 'https://app.example';

let service: HttpService;
let master: FakeMaster;

async function serve(corsOrigins: readonly string[], token: string | null = null): Promise<void> {
  const { logger } = new LogLines();
  master = new FakeMaster();
  master.reader.moveHead(2);
  const http = { host: '127.0.0.1', publicUrl: null, tokens: apiToken(token), corsOrigins, bodyBytesMax: 1024 };
  const settings = { defaultWriteConcern: 1, messageBytesMax: 64, logName: 'rlog', http } as const;
  service = await HttpService.start(({ stopping }) => createMasterApp({ master, logger, stopping, settings }));
}
afterEach(() => service.stop());

const get = (path: string, headers: Readonly<Record<string, string>> = {}) => service.ask({ path, headers });

const preflight = (origin: string) =>
  service.ask({
    method: 'OPTIONS',
    path: '/messages',
    headers: {
      Origin: origin,
      'Access-Control-Request-Method': 'POST',
      'Access-Control-Request-Headers': 'content-type',
    },
  });

describe('every response', () => {
  it.each(['/health', '/messages', '/messages/1', '/nothing', '/', '/problems', '/livez'])(
    'at %s is no frame and no guess',
    async (path) => {
      await serve([]);
      const { headers } = await get(path, { Accept: 'text/html,*/*;q=0.8' });
      expect(headers['x-content-type-options']).toBe('nosniff');
      expect(headers['content-security-policy']).toContain("frame-ancestors 'none'");
      expect(headers['access-control-allow-origin']).toBeUndefined();
    },
  );

  it('to an append and to a tail too', async () => {
    await serve([PAGE]);
    const append = await service.send('POST', '/messages', { message: 'm' }, { Origin: PAGE });
    const tail = await fetch(`${service.url}/messages`, { headers: { Accept: 'text/event-stream', Origin: PAGE } });
    expect(append.headers).toMatchObject({ 'x-content-type-options': 'nosniff', 'access-control-allow-origin': PAGE });
    expect(Object.fromEntries(tail.headers)).toMatchObject({
      'x-content-type-options': 'nosniff',
      'access-control-allow-origin': PAGE,
      'x-request-id': expect.any(String),
      vary: 'Accept, Origin',
    });
    await tail.body?.cancel();
  });
});

describe('the page of a named origin', () => {
  it('reads the responses, errors included, with their headers', async () => {
    await serve([PAGE, 'http://localhost:5173']);
    for (const path of ['/messages', '/nothing']) {
      const { headers } = await get(path, { Origin: PAGE });
      expect(headers['access-control-allow-origin']).toBe(PAGE);
      expect(headers.vary).toContain('Origin');
      for (const name of ['Rlog-Head', 'Rlog-Commit', 'Location', 'Link', 'Retry-After', 'X-Request-Id'])
        expect(headers['access-control-expose-headers']).toContain(name);
    }
  });

  it.each([null, 'no-quorum'] as const)('gets a read that varies by format and origin (stale: %s)', async (stale) => {
    await serve([PAGE]);
    master.reader.stale = stale;
    const { headers } = await get('/messages', { Origin: PAGE });
    expect([headers.vary, headers['rlog-stale'] ?? null]).toEqual(['Accept, Origin', stale]);
  });

  it('may ask first, without a token, and then needs it', async () => {
    await serve([PAGE], 'secret');
    const answer = await preflight(PAGE);
    expect(answer).toMatchObject({ status: 204, text: '' });
    expect(answer.headers['access-control-allow-origin']).toBe(PAGE);
    expect(answer.headers['access-control-allow-methods']).toContain('POST');
    expect(answer.headers['access-control-allow-headers']).toMatch(/Authorization.*Content-Type.*Idempotency-Key/);
    const refused = await get('/messages', { Origin: PAGE });
    expect(refused.status).toBe(401);
    expect(refused.headers['access-control-allow-origin']).toBe(PAGE);
  });
});

test('the page of another origin is given nothing', async () => {
  await serve([PAGE], 'secret');
  expect((await preflight('https://evil.example')).status).toBe(401);
  const { headers } = await get('/livez', { Origin: 'https://evil.example' });
  expect(headers['access-control-allow-origin']).toBeUndefined();
  expect(headers.vary).toContain('Origin');
});

test('"*" is every page', async () => {
  await serve(['*']);
  const answer = await preflight('https://any.example');
  expect(answer).toMatchObject({ status: 204, headers: { 'access-control-allow-origin': '*' } });
  expect((await get('/health')).headers['access-control-allow-origin']).toBe('*');
});

describe('a single entry', () => {
  const tagOf = async (path: string) => String((await get(path)).headers.etag);

  it('is not sent again to a client that has it', async () => {
    await serve([]);
    const tag = await tagOf('/messages/2');
    const again = await get('/messages/2', { 'If-None-Match': `"other", ${tag}` });
    expect(again).toMatchObject({ status: 304, text: '' });
    expect(again.headers).toMatchObject({ etag: tag, 'rlog-head': '2', 'cache-control': 'no-cache' });
    expect((await get('/messages/2', { 'If-None-Match': '*' })).status).toBe(304);
  });

  it('is sent where the client has another one', async () => {
    await serve([]);
    const answer = await get('/messages/2', { 'If-None-Match': await tagOf('/messages/1') });
    expect(answer).toMatchObject({ status: 200, headers: { 'content-type': 'application/json; charset=utf-8' } });
    expect(answer.json()).toMatchObject({ seq: 2 });
  });
});
