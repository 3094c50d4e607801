import Router from '@koa/router';
import pino from 'pino';
import { routeRefusal } from '#http/grants/guard';
import { classOf } from '#http/grants/route-classes';
import { createMasterApp } from '#master/http/app';
import { MetricsPage } from '#node/metrics/page';
import { UNNAMED } from '#process/grants/grant';
import { createSecondaryApp } from '#secondary/http/app';
import { FakeMaster } from '#tests/support/fakes/master';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { routerOf } from '#tests/support/http/description';

const parts = {
  logger: pino({ level: 'silent' }),
  stopping: AbortSignal.abort(),
  metrics: new MetricsPage({ logName: 'rlog', nodeId: 'a' }),
  settings: { http: { bodyBytesMax: 1_024 }, logName: 'rlog', faultInjection: true, controlUrl: 'http://127.0.0.1:1' },
};

const unclassified = (router) =>
  router.stack.flatMap(({ methods, path }) =>
    methods.filter((method) => !classOf(method, path)).map((method) => `${method} ${path}`),
  );

test.each([
  ['master', () => createMasterApp({ ...parts, master: new FakeMaster() })],
  ['secondary', () => createSecondaryApp({ ...parts, secondary: new FakeSecondary() })],
])('every route of a %s has a class', (_, create) => {
  expect(unclassified(routerOf(create()))).toEqual([]);
});

test('a route without a class is detected and denied, also where a classified one matches its path', () => {
  const router = new Router().get('/streams/:name', () => undefined).get('/streams/dump', () => undefined);
  expect(unclassified(router)).toContain('GET /streams/dump');
  expect(routeRefusal({ method: 'GET', path: '/streams/dump' }, UNNAMED, router).kind.status).toBe(403);
  expect(routeRefusal({ method: 'GET', path: '/streams/other' }, UNNAMED, router)).toBeNull();
});
