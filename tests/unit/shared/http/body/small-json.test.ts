/** koa-bodyparser and the reader of appends answer every body alike. */
import { request } from 'node:http';
import { json } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import Router from '@koa/router';
import { createHttpApp } from '#http/app';
import { createJsonBodyReader } from '#http/body/json';
import { createSmallBodyReader } from '#http/body/small-json';
import { sendProblem } from '#http/problem';
import { HttpService, LogLines } from '#tests/support/http/http-service';

let service: HttpService;

beforeAll(async () => {
  const router = new Router();
  for (const [path, create] of [
    ['/small', createSmallBodyReader],
    ['/append', createJsonBodyReader],
  ] as const) {
    const read = create({ bytesMax: 1_000, stalledMs: 1_000 });
    router.post(path, async (ctx) => {
      const body = await read(ctx);
      if ('problem' in body) sendProblem(ctx, body.problem);
      else ctx.body = body;
    });
  }
  service = await HttpService.start(({ stopping }) =>
    createHttpApp({ logger: new LogLines().logger, router, stopping }),
  );
});
afterAll(() => service.stop());

function post(path: string, body: string | Buffer, more: object): Promise<object> {
  const headers = { 'content-type': 'application/json', ...more };
  return new Promise((resolve, reject) => {
    request(`${service.url}${path}`, { method: 'POST', headers }, (answer) => {
      resolve(json(answer).then((said) => ({ status: answer.statusCode, said })));
    })
      .on('error', reject)
      .end(body);
  });
}

const GZIP = { 'content-encoding': 'gzip' };
const corrupt = Buffer.concat([gzipSync(' '.repeat(20_000)).subarray(0, -8), Buffer.alloc(8)]);

test.each([
  ['an object', 200, '{"a":"é"}', {}],
  ['a scalar', 200, 'null', {}],
  ['a byte order mark', 200, '\uFEFF{}', {}],
  ['a key named __proto__', 200, '{"__proto__":1}', {}],
  ['gzip', 200, gzipSync('{}'), GZIP],
  ['no body', 400, '', {}],
  ['invalid JSON', 400, '{"a":', {}],
  ['invalid UTF-8', 400, Buffer.from([0x22, 0xff, 0x22]), {}],
  ['a stalled body', 408, '{', { 'content-length': '2' }],
  ['a large body', 413, ' '.repeat(500_000), {}],
  ['a large chunked body', 413, ' '.repeat(500_000), { 'transfer-encoding': 'chunked' }],
  ['large and corrupt gzip', 413, corrupt, GZIP],
  ['a form', 415, 'a=1', { 'content-type': 'application/x-www-form-urlencoded' }],
])('%s: %i', async (_, status, body, headers) => {
  const [small, append] = await Promise.all([post('/small', body, headers), post('/append', body, headers)]);
  expect(small).toMatchObject({ status });
  expect(small).toEqual(append);
});
