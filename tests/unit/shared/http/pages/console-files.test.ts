import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Router from '@koa/router';
import { createHttpApp } from '#http/app';
import { ConsoleFiles } from '#http/pages/console-files';
import { addIndexRoute } from '#http/pages/index-route';
import { HttpService, LogLines } from '#tests/support/http/http-service';

const PAGE = '<!doctype html><title>console</title>';
const SCRIPT = 'document.title = "ready";'.repeat(50);
const BROWSER = { Accept: 'text/html,application/xhtml+xml,*/*;q=0.8' };

let folder: string;
let service: HttpService;

function build(): void {
  mkdirSync(join(folder, 'assets'));
  writeFileSync(join(folder, 'index.html'), PAGE);
  writeFileSync(join(folder, 'assets/index-abc123.js'), SCRIPT);
  writeFileSync(join(folder, 'secret.txt'), 'secret');
}

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-console-'));
  const { logger } = new LogLines();
  const http = { bodyBytesMax: 1024, tokens: [{ right: 'read', token: 'reader', file: null }] } as const;
  service = await HttpService.start(({ stopping }) => {
    const router = new Router();
    addIndexRoute(router, 'master', () => ({}), new ConsoleFiles(folder));
    return createHttpApp({ logger, router, stopping, http });
  });
});
afterEach(async () => {
  await service.stop();
  rmSync(folder, { recursive: true });
});

test('a browser gets the page without a token, under a policy that lets it load nothing from elsewhere', async () => {
  build();
  const answer = await service.ask({ path: '/', headers: BROWSER });
  expect([answer.status, answer.text]).toEqual([200, PAGE]);
  expect(answer.headers).toMatchObject({ 'cache-control': 'no-cache', 'content-type': 'text/html; charset=utf-8' });
  expect(answer.headers['content-security-policy']).toMatch(/default-src 'none'; script-src 'self'/);
  expect(answer.headers['content-security-policy']).not.toContain('unsafe');
});

test('others get the list of links, and only with a token', async () => {
  build();
  expect((await service.ask({ path: '/' })).status).toBe(401);
  const answer = await service.ask({ path: '/', headers: { Authorization: 'Bearer reader' } });
  expect(answer.json()).toMatchObject({ role: 'master' });
});

test('a build without a console has a page of links', async () => {
  const answer = await service.ask({ path: '/', headers: BROWSER });
  expect([answer.status, answer.text]).toEqual([200, expect.stringContaining('<ul>')]);
  expect((await service.ask({ path: '/assets/index-abc123.js' })).status).toBe(404);
  build();
  expect((await service.ask({ path: '/', headers: BROWSER })).text).toBe(PAGE);
});

test('after a failed read of an asset, the next request reads the console again', async () => {
  build();
  const unreadable = join(folder, 'assets/folder.js');
  mkdirSync(unreadable);
  expect((await service.ask({ path: '/', headers: BROWSER })).status).toBe(500);
  rmSync(unreadable, { recursive: true });
  expect((await service.ask({ path: '/', headers: BROWSER })).text).toBe(PAGE);
});

test('files that vanish while the console is read leave no unhandled rejection, which would stop the node', async () => {
  mkdirSync(join(folder, 'assets'));
  symlinkSync(join(folder, 'removed'), join(folder, 'assets/index-abc123.js'));
  const answer = await service.ask({ path: '/', headers: BROWSER });
  expect([answer.status, answer.text]).toEqual([200, expect.stringContaining('<ul>')]);
});

test('an asset is kept by the browser for good, and sent as small as it can be', async () => {
  build();
  const { port } = service;
  const headers = { 'Accept-Encoding': 'gzip, deflate, br' };
  const response = await fetch(`http://127.0.0.1:${port}/assets/index-abc123.js`, { headers });
  expect(Object.fromEntries(response.headers)).toMatchObject({
    'cache-control': 'public, max-age=31536000, immutable',
    'content-encoding': 'br',
    'content-type': 'text/javascript; charset=utf-8',
    'x-content-type-options': 'nosniff',
  });
  expect(await response.text()).toBe(SCRIPT);
  const etag = response.headers.get('etag') ?? '';
  const again = await service.ask({ path: '/assets/index-abc123.js', headers: { ...headers, 'If-None-Match': etag } });
  expect([again.status, again.text]).toEqual([304, '']);
});

test.each(['/assets/..%2fsecret.txt', '/assets/../secret.txt', '/assets/secret.txt', '/assets/'])(
  '%s is not there',
  async (path) => {
    build();
    expect((await service.ask({ path, headers: { Authorization: 'Bearer reader' } })).status).toBe(404);
  },
);
