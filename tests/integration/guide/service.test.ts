/**
 * The service of docs/guide.md in a deployment. tests/integration/package.test.ts follows the page itself.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { transform } from 'esbuild';
import { RlogClient } from 'replicated-log';
import { beyondCi, beyondCiSample } from '#tests/support/ci-sample';
import { all } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { onCluster } from '#tests/support/real/cluster';
import { TcpProxy } from '#tests/support/real/tcp-proxy';
import { ROOT } from '#tools/build';
import { listingOf } from './listing';
import { GuideService } from './service';

const LIMIT_MS = 120_000;
const HOUR_MS = 3_600_000;

/** A test on a log of one node, which the services reach through a proxy. */
const onLog = (play) =>
  onCluster({ secondaries: [] }, async (cluster) => {
    const { url } = await cluster.start();
    const [log, proxy] = [new RlogClient({ urls: [url] }), await TcpProxy.open(url)];
    const start = (service = new GuideService()) => service.start(cluster, proxy.url);
    await play({ log, proxy, start }).finally(() => proxy.close());
  });

/** Pays the orders from `first` on, each with an amount of 10. */
const pay = (log, first, count = 1) =>
  Promise.all(
    Array.from({ length: count }, (_, at) =>
      log.append('{"amount":10}', { stream: `order-${first + at}`, type: 'paid' }),
    ),
  );

const untilInvoice = (log, order) =>
  eventually(
    `order ${order} has its invoice`,
    async () => expect(await log.streamInfo(`invoice-${order}`)).toMatchObject({ version: 1 }),
    { withinMs: 180_000 },
  );

/** Makes a handler hang. `begun` resolves at its first call, and `release` ends all calls. */
function hang(service, handler) {
  let release: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));
  const begun = new Promise<void>((resolve) => {
    service.effects[handler] = () => {
      resolve();
      return released;
    };
  });
  return { begun, release };
}

beyondCi()(
  'the service is not ready before its projection is rebuilt',
  onLog(async ({ log, start }) => {
    await pay(log, 1, 4_000);
    const service = new GuideService();
    const { begun, release } = hang(service, 'revenue');
    await start(service);
    await begun;
    await untilInvoice(log, 1);
    await service.until('/readyz', /^503 rebuilding$/);
    release();
    await service.until('/readyz', /^200 ready$/);
    expect(await service.get('/revenue')).toBe('200 {"orders":4000,"total":40000}');
  }),
);

test(
  'a stop during the rebuild is no failure',
  onLog(async ({ proxy, start }) => {
    proxy.partition();
    const { process } = await start();
    expect([await process.end('SIGTERM'), process.said.stderr]).toEqual([{ code: 0, signal: null }, '']);
  }),
);

beyondCi()(
  'the service stays alive while a handler that needs 0.3 s for each entry works off a backlog',
  onLog(async ({ log, start }) => {
    await pay(log, 1, 1_000);
    const service = new GuideService();
    const answers = new Set();
    let mails = 0;
    service.effects.invoices = async (count) => {
      // The clock must not leap during a batch of the projection, which is quick.
      await service.until('/revenue', /^200/);
      mails += count;
      service.advanceClock(300 * count);
      answers.add(await service.get('/livez'));
    };
    await start(service);
    await untilInvoice(log, 1_000);
    expect({ answers: [...answers], mails }).toEqual({ answers: ['200 alive'], mails: 1_000 });
  }),
);

test.each(['revenue', ...beyondCiSample('invoices')])(
  'the liveness probe notices a hang in %s, also during an outage',
  (handler) =>
    onLog(async ({ log, proxy, start }) => {
      const service = await start();
      await service.until('/readyz', /^200/);
      const { begun, release } = hang(service, handler);
      await pay(log, 1);
      await begun;
      await (handler === 'revenue' ? untilInvoice(log, 1) : service.until('/revenue', /"orders":1/));
      service.advanceClock(LIMIT_MS);
      expect(await service.get('/livez')).toBe('200 alive');
      service.advanceClock(1);
      expect(await service.get('/livez')).toBe('503 stuck');
      proxy.partition();
      await service.until('/readyz', /^503 UnreachableError/);
      expect(await service.get('/livez')).toBe('503 stuck');
      release();
      await service.until('/livez', /^200 alive$/);
    })(),
);

beyondCi()(
  'an active instance and a standby stay alive while the log is quiet or away, and then go on',
  onLog(async ({ log, proxy, start }) => {
    const services = [await start(), await start()];
    const expectAfterAnHour = async (readiness) => {
      for (const service of services) {
        await service.until('/readyz', readiness);
        service.advanceClock(HOUR_MS);
        expect(await service.get('/livez')).toBe('200 alive');
      }
    };
    await expectAfterAnHour(/^200 ready$/);

    // The outage begins in a batch, so that the active instance waits for its commit.
    const hangs = services.map((service) => hang(service, 'invoices'));
    await pay(log, 1);
    await Promise.race(hangs.map(({ begun }) => begun));
    for (const service of services) await service.until('/revenue', /"orders":1/);
    proxy.partition();
    for (const { release } of hangs) release();
    // A client with the default retryMs, which begins later than the services, gives up.
    await expect(new RlogClient({ urls: [proxy.url] }).streamInfo('order-1')).rejects.toThrow('does not answer');
    await expectAfterAnHour(/^503 UnreachableError/);

    proxy.heal();
    await pay(log, 2);
    for (const order of [1, 2]) await untilInvoice(log, order);
    for (const service of services) await service.until('/revenue', /^200 {"orders":2,"total":20}$/);
    for (const { process } of services) expect(await process.end('SIGTERM')).toEqual({ code: 0, signal: null });
  }),
);

test(
  'the service stops at each invalid event until its seq is listed, and skips nothing else but erased entries',
  onLog(async ({ log, start }) => {
    const paid = (order, message, headers?) => ({ stream: `order-${order}`, type: 'paid', message, headers });
    const erased = { 'rlog-erased': 'true' };
    const expectStopAt = async ({ process }, seq) => {
      expect(await process.exited).toEqual({ code: 1, signal: null });
      expect(process.said.stderr).toContain(`InvalidValueError: entry ${seq} `);
      expect((await log.streamInfo('invoices')).position ?? 0).toBeLessThan(seq);
    };
    const running = await start();
    await running.until('/readyz', /^200/);
    // One atomic append is one batch, so each invalid entry has valid neighbours in its batch.
    const { first } = await log.appendMany([
      paid(1, '{"amount":10}'),
      paid(2, '{"amount":"x"}'),
      paid(3, '', erased),
      paid(4, '{"amout":10}', erased),
      paid(5, '{"amount":10}', erased),
      paid(6, '{"amount":10}'),
    ]);
    const [wrong, wrongMask, valid] = [first + 1, first + 3, first + 5];
    await expectStopAt(running, wrong);
    await expectStopAt(await start(new GuideService({ SKIP_SEQS: `${wrong}` })), wrongMask);

    // The second start rebuilds the projection, while the consumer is already past the entries.
    for (let starts = 0; starts < 2; starts += 1) {
      const service = await start(new GuideService({ SKIP_SEQS: `${wrong},${wrongMask}, ${valid}` }));
      await untilInvoice(log, 6);
      await service.until('/readyz', /^200/);
      expect(await service.get('/revenue')).toBe('200 {"orders":3,"total":30}');
      expect(await service.process.end('SIGTERM')).toEqual({ code: 0, signal: null });
      expect(service.process.said.stderr).toContain(`skipped: entry ${wrong} fails the schema`);
    }
    const invoices = await all(log.read({ prefix: 'invoice-' }));
    expect(invoices.map(({ stream }) => stream)).toEqual(['invoice-1', 'invoice-5', 'invoice-6']);
  }),
);

test(
  'the consumer commits its running batch when the projection stops at an invalid event',
  onLog(async ({ log, start }) => {
    const service = await start();
    const { begun, release } = hang(service, 'invoices');
    await pay(log, 1);
    await begun;
    await log.append('no JSON', { stream: 'order-2', type: 'paid' });
    await eventually('the service stops listening', () => expect(service.get('/livez')).rejects.toThrow());
    release();
    expect(await service.process.exited).toEqual({ code: 1, signal: null });
    expect(await log.streamInfo('invoice-1')).toMatchObject({ version: 1 });
  }),
);

test.each(['watchdog', 'checked'])('the orders example has the listing %s of the guide', async (name) => {
  const codeOf = async (text) => (await transform(text, { loader: 'ts', minifyWhitespace: true })).code;
  const example = readFileSync(join(ROOT, `examples/orders/${name}.mjs`), 'utf8');
  expect(await codeOf(example)).toBe(await codeOf(listingOf('docs/guide.md', `src/${name}.ts`)));
});
