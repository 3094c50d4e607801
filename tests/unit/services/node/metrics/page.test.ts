/** The page of a node with any role: what Prometheus reads of it. */
import Router from '@koa/router';
import pino from 'pino';
import { createHttpApp } from '#http/app';
import { METRICS, type RoleReadings } from '#node/metrics/catalogue';
import { MetricsPage } from '#node/metrics/page';
import { addMetricsRoute } from '#node/metrics/route';
import { Distribution } from '#process/distribution';
import { VERSION } from '#process/version';
import { MemoryLogStore } from '#storage/memory';
import { FakeLogReader } from '#tests/support/fakes/log-reader';
import { HttpService } from '#tests/support/http/http-service';
import { freshReadings } from '#tests/support/metrics';
import { parseMetrics } from '#tests/support/prometheus-text';

const SETTINGS = {
  logName: 'orders',
  nodeId: 's-1',
  diskFreeBytesMin: 1000,
  store: { kind: 'memory', directory: '/tmp' },
} as const;
const NAMES = Object.keys(METRICS);

function pageWith(
  readings: Partial<RoleReadings> = {},
  store: Pick<MemoryLogStore, 'bytes'> & { kind: 'memory' | 'disk'; syncs: Distribution | null } = new MemoryLogStore(),
): MetricsPage {
  const page = new MetricsPage(SETTINGS);
  const node = { reader: new FakeLogReader(), readings: async () => ({ ...freshReadings(), ...readings }) };
  page.show({ settings: SETTINGS, store, node });
  return page;
}

test('every metric has its type and its help, and each series names its log and node', async () => {
  const families = parseMetrics(await pageWith().text());
  for (const [name, { type, help }] of Object.entries(METRICS))
    expect(families.get(name)).toMatchObject({ type, help });
  const labels = [...families.values()].flatMap(({ samples }) => samples.map((sample) => sample.labels));
  expect(labels.every(({ log, node }) => log === 'orders' && node === 's-1')).toBe(true);
});

test('what Node.js says of the process is there too', async () => {
  const names = [...parseMetrics(await pageWith().text()).keys()].filter((name) => !NAMES.includes(name));
  expect(names).toEqual(expect.arrayContaining(['process_resident_memory_bytes', 'nodejs_eventloop_lag_seconds']));
});

test('the version is a label', async () => {
  const { samples } = parseMetrics(await pageWith().text()).get('rlog_build_info') ?? { samples: [] };
  expect(samples).toMatchObject([{ labels: { version: VERSION }, value: 1 }]);
  expect(VERSION).toMatch(/^\d+\.\d+\.\d+/);
});

test('a histogram has its cumulative buckets, its sum and its count', async () => {
  const durations = new Distribution([0.1, 1]);
  for (const value of [0.05, 0.5, 5]) durations.observe(value);
  const series = [{ labels: { w: 'all' }, value: durations }];
  const page = parseMetrics(await pageWith({ rlog_append_duration_seconds: series }).text());
  const samples = page.get('rlog_append_duration_seconds')?.samples ?? [];
  expect(samples.map(({ name, labels: { le }, value }) => [name.split('_').at(-1), le, value])).toEqual([
    ['bucket', '0.1', 1],
    ['bucket', '1', 2],
    ['bucket', '+Inf', 3],
    ['sum', undefined, 5.55],
    ['count', undefined, 3],
  ]);
});

test('a label may hold any text', async () => {
  const odd = 'a"b\\c\nd';
  const series = [{ labels: { member: odd }, value: 1 }];
  const page = parseMetrics(await pageWith({ rlog_member_lag_entries: series }).text());
  expect(page.get('rlog_member_lag_entries')?.samples[0]?.labels.member).toBe(odd);
});

test('a log on disk says how much free space the disk has', async () => {
  const page = pageWith({}, { kind: 'disk', bytes: 7, losses: [], scrubbedAt: null, syncs: new Distribution([1]) });
  const families = parseMetrics(await page.text());
  const read = (name: string) => families.get(name)?.samples[0]?.value;
  expect([read('rlog_store_bytes'), read('rlog_store_free_min_bytes')]).toEqual([7, 1000]);
  expect(read('rlog_store_free_bytes')).toBeGreaterThan(0);
});

describe('requests are counted', () => {
  let service: HttpService;
  let page: MetricsPage;
  beforeEach(async () => {
    page = pageWith();
    const router = new Router();
    addMetricsRoute(router, page);
    router.get('/messages/:seq', (ctx) => {
      ctx.body = {};
    });
    const onResponse = page.requests.count.bind(page.requests);
    const logger = pino({ level: 'silent' });
    service = await HttpService.start(({ stopping }) =>
      createHttpApp({ logger, router, stopping, onResponse: onResponse }),
    );
  });
  afterEach(() => service.stop());

  async function counted(): Promise<unknown> {
    const { text, headers } = await service.ask({ path: '/metrics' });
    expect(headers['content-type']).toBe('text/plain; version=0.0.4; charset=utf-8');
    const samples = parseMetrics(text).get('rlog_http_requests_total')?.samples ?? [];
    return samples.map(({ labels: { method, route, code }, value }) => [method, route, code, value]);
  }

  test('by the pattern of their route, whatever the path', async () => {
    for (const path of ['/messages/1', '/messages/2', '/messages/3?']) await service.ask({ path });
    await service.ask({ method: 'DELETE', path: '/messages/4' });
    for (const path of ['/a', '/b', '/c/d']) await service.ask({ path });
    expect(await counted()).toEqual([
      ['GET', '/messages/:seq', '200', 3],
      ['DELETE', '/messages/:seq', '405', 1],
      ['GET', 'none', '404', 3],
    ]);
  });

  test('with the page itself from its second answer on', async () => {
    expect(await counted()).toEqual([]);
    expect(await counted()).toEqual([['GET', '/metrics', '200', 1]]);
  });
});
