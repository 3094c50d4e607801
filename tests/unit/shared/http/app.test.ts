import { PassThrough, Readable } from 'node:stream';
import Router from '@koa/router';
import { createHttpApp } from '#http/app';
import { createJsonBodyReader } from '#http/body/json';
import { addProbeRoutes } from '#http/probe-routes';
import { sendProblem } from '#http/problem';
import { HttpService, LogLines } from '#tests/support/http/http-service';
import { apiToken } from '#tests/support/http/tokens';

/** For each body that arrived after its response was decided: whether the response was already sent. */
let answeredAtEndOfBody: boolean[] = [];
let streamed: PassThrough;

async function serve(log: LogLines, token: string | null = null): Promise<HttpService> {
  return HttpService.start(({ stopping }) => {
    const router = new Router();
    addProbeRoutes(router, () => ({ ready: false, reason: 'the broker is away' }));
    router.get('/thing', (ctx) => {
      ctx.body = { thing: 1 };
    });
    router.get('/broken', () => {
      throw new Error('secret of the house');
    });
    router.get('/stream', (ctx) => {
      streamed = new PassThrough();
      streamed.write('first');
      ctx.body = streamed;
    });
    router.get('/empty-stream', (ctx) => {
      ctx.body = new Readable({
        read() {
          this.destroy(new Error('the other node is gone'));
        },
      });
    });
    const readBody = createJsonBodyReader({ bytesMax: 1000 });
    router.post('/thing', async (ctx) => {
      const body = await readBody(ctx);
      if ('problem' in body) sendProblem(ctx, body.problem);
      else ctx.body = JSON.stringify(body.value);
    });
    return createHttpApp({
      logger: log.logger,
      router,
      stopping,
      http: { tokens: apiToken(token), bodyBytesMax: 1000 },
      onResponse: ({ req, res }) => req.once('end', () => answeredAtEndOfBody.push(res.headersSent)),
    });
  });
}

test("a streamed response has room for its route's listeners, so Node warns of no leak", async () => {
  let spare = 0;
  const router = new Router().get('/', (ctx) => {
    for (let at = 0; at < 5; at += 1) ctx.res.once('close', () => undefined);
    ctx.body = new Readable({
      read() {
        spare = ctx.res.getMaxListeners() - ctx.res.listenerCount('close');
        this.push(null);
      },
    });
  });
  const service = await HttpService.start(({ stopping }) =>
    createHttpApp({ logger: new LogLines().logger, router, stopping }),
  );
  await service.ask({ path: '/' });
  await service.stop();
  expect(spare).toBeGreaterThan(0);
});

describe('every service', () => {
  let log: LogLines;
  let service: HttpService;

  beforeEach(async () => {
    log = new LogLines();
    answeredAtEndOfBody = [];
    service = await serve(log);
  });
  afterEach(() => service.stop());

  it.each(['/', '/nothing', '/thing/else', '//', '/%E0%A4%A', '/thing%00'])('answers 404 at %s', async (path) => {
    const answer = await service.ask({ path });
    expect(answer.status).toBe(404);
    expect(answer.headers['content-type']).toBe('application/problem+json');
    expect(answer.json()).toMatchObject({ type: '/problems/not-found', title: 'Not found', status: 404 });
  });

  // The test's client asks for the connection to be closed.
  it.each([
    { status: 404, path: '/nothing' },
    { status: 405, method: 'PUT', path: '/thing' },
    { status: 413, path: '/thing', headers: { 'Content-Type': 'application/json' } },
    { status: 415, path: '/thing', headers: { 'Content-Type': 'text/plain' } },
  ])('answers $status when the client has sent its whole body', async ({ status, ...asked }) => {
    const body = Buffer.alloc(16 * 2 ** 20, 'x');
    expect(await service.ask({ method: 'POST', ...asked, body })).toMatchObject({ status });
    expect(answeredAtEndOfBody).toEqual([false]);
  });

  it.each(['DELETE', 'PUT', 'PATCH', 'PROPFIND', 'TRACE'])(
    'answers %s where it is not known with 405',
    async (method) => {
      const answer = await service.ask({ method, path: '/thing' });
      expect(answer.status).toBe(405);
      expect(answer.headers.allow).toBe('GET, HEAD, POST, OPTIONS');
      expect(answer.json()).toMatchObject({ type: '/problems/method-not-allowed', status: 405 });
    },
  );

  it('answers OPTIONS with what is allowed', async () => {
    const answer = await service.ask({ method: 'OPTIONS', path: '/thing' });
    expect(answer.status).toBe(204);
    expect(answer.headers.allow).toBe('GET, HEAD, POST, OPTIONS');
    expect((await service.ask({ method: 'OPTIONS', path: '/nothing' })).status).toBe(404);
  });

  it('answers HEAD as GET without the body', async () => {
    const answer = await service.ask({ method: 'HEAD', path: '/thing' });
    expect(answer).toMatchObject({ status: 200, text: '' });
    expect(answer.headers['content-length']).toBe('11');
  });

  it('answers a failure with 500, its reason in the log only', async () => {
    const answer = await service.ask({ path: '/broken' });
    expect(answer.status).toBe(500);
    expect(answer.json()).toMatchObject({ type: '/problems/internal', status: 500 });
    expect(answer.text).not.toMatch(/secret|at /);
    const line = log.lines.find(({ level }) => level === 50);
    expect(line).toMatchObject({ requestId: answer.headers['x-request-id'], path: '/broken' });
    expect(JSON.stringify(line)).toContain('secret of the house');
  });

  it('aborts a response whose stream fails, and logs that once', async () => {
    const response = await fetch(`${service.url}/stream`);
    streamed.destroy(new Error('the store is closed'));
    await expect(response.text()).rejects.toThrow('terminated');
    expect(log.lines.filter(({ level }) => level === 50)).toMatchObject([
      { event: 'http.answer-cut', path: '/stream', err: { message: 'the store is closed' } },
    ]);
  });

  it('breaks the connection if a streamed body fails before its first byte, so that a client retries', async () => {
    await expect(service.ask({ path: '/empty-stream' })).rejects.toMatchObject({ code: 'ECONNRESET' });
    expect(log.lines.filter(({ level }) => level === 50)).toMatchObject([{ event: 'http.answer-cut' }]);
  });

  it('gives each request an id of its own', async () => {
    const [one, two] = [await service.ask({ path: '/thing' }), await service.ask({ path: '/nothing' })];
    expect(one.headers['x-request-id']).toMatch(/^[0-9a-f-]{36}$/);
    expect(two.headers['x-request-id']).not.toBe(one.headers['x-request-id']);
  });

  it.each([
    ['trace-1:a/b', true],
    ['x'.repeat(129), false],
    ['a b', false],
    ['"quoted"', false],
    ['', false],
  ])('takes over the request id %j: %s', async (id, isTaken) => {
    const answer = await service.ask({ path: '/thing', headers: { 'X-Request-Id': id } });
    expect(answer.headers['x-request-id'] === id).toBe(isTaken);
    expect(answer.headers['x-request-id']).toBeTruthy();
  });

  it('logs a request at debug, without its body', async () => {
    await service.send('POST', '/thing', { message: 'private' }, { 'X-Request-Id': 'r-1' });
    await service.stop();
    const line = log.lines.find(({ msg }) => msg === 'request done');
    expect(line).toMatchObject({ level: 20, method: 'POST', path: '/thing', status: 200, requestId: 'r-1' });
    expect(typeof line?.elapsedMs).toBe('number');
    expect(JSON.stringify(log.lines)).not.toContain('private');
  });

  it('is alive before it is ready, and says what it waits for', async () => {
    expect((await service.ask({ path: '/livez' })).status).toBe(200);
    const answer = await service.ask({ path: '/readyz' });
    expect(answer.status).toBe(503);
    expect(answer.json()).toMatchObject({ type: '/problems/not-ready', detail: 'the broker is away' });
  });

  it('takes a compressed body, and bounds what comes out of it', async () => {
    const { gzipSync } = await import('node:zlib');
    const send = (value: unknown) =>
      service.ask({
        method: 'POST',
        path: '/thing',
        headers: { 'Content-Type': 'application/json', 'Content-Encoding': 'gzip' },
        body: gzipSync(JSON.stringify(value)),
      });
    expect((await send({ a: 1 })).json()).toEqual({ a: 1 });
    expect((await send('x'.repeat(100_000))).status).toBe(413);
  });
});

describe('a service with a token', () => {
  const log = new LogLines();
  let service: HttpService;

  beforeAll(async () => {
    service = await serve(log, 's3cret');
  });
  afterAll(() => service.stop());

  it.each([
    ['Bearer s3cret', 200],
    ['bearer s3cret', 200],
    ['Bearer s3cre', 401],
    ['Bearer s3crets', 401],
    ['Bearer ', 401],
    ['Basic s3cret', 401],
    ['', 401],
  ])('answers %j with %d', async (authorization, status) => {
    const answer = await service.ask({ path: '/thing', headers: { Authorization: authorization } });
    expect(answer.status).toBe(status);
    expect(answer.headers['www-authenticate']).toBe(status === 401 ? 'Bearer' : undefined);
  });

  it('asks nobody who probes for it, and everybody else also where nothing is', async () => {
    expect((await service.ask({ path: '/livez' })).status).toBe(200);
    expect((await service.ask({ path: '/readyz' })).status).toBe(503);
    expect((await service.ask({ path: '/nothing' })).status).toBe(401);
  });
});

test.each(['/thing', '/messages'])('middleware of the router runs for POST %s', async (path) => {
  const router = new Router();
  router.use((ctx) => {
    ctx.status = 403;
  });
  router.post(path, (ctx) => {
    ctx.status = 201;
  });
  const service = await HttpService.start(({ stopping }) =>
    createHttpApp({ logger: new LogLines().logger, router, stopping }),
  );
  const { status } = await service.ask({ method: 'POST', path }).finally(() => service.stop());
  expect(status).toBe(403);
});
