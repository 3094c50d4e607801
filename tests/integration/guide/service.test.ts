/**
 * The service of docs/guide.md in a deployment. tests/integration/package.test.ts follows the page itself.
 */

import { execFileSync } from 'node:child_process';
import { RlogClient } from 'replicated-log';
import { beyondCi, beyondCiSample } from '#tests/support/ci-sample';
import { all } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { onCluster } from '#tests/support/real/cluster';
import { LAST_RELEASE } from '#tests/support/real/release-build';
import { TcpProxy } from '#tests/support/real/tcp-proxy';
import { needing } from '#tests/support/requirements';
import { ROOT } from '#tools/build';
import { guidePage } from '#tools/transcripts/guide';
import { GuideService } from './service';

const LIMIT = 'handlerTimeoutMs: 120_000';

/** Returns the service with this time limit for its handlers. */
function limitedTo(ms) {
  expect(guidePage()).toContain(LIMIT);
  return new GuideService({}, guidePage().replace(LIMIT, `handlerTimeoutMs: ${ms}`));
}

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
  'without its log the service is alive but not ready, and a stop during the rebuild is no failure',
  onLog(async ({ proxy, start }) => {
    proxy.partition();
    const service = await start();
    const { process } = service;
    await service.until('/readyz', /^503 UnreachableError/);
    expect(await service.get('/livez')).toBe('200 alive');
    expect([await process.end('SIGTERM'), process.said.stderr]).toEqual([{ code: 0, signal: null }, '']);
  }),
);

beyondCi()(
  'a handler that needs 0.3 s for each entry finishes every batch of a backlog within the time for a stop',
  onLog(async ({ log, start }) => {
    await pay(log, 1, 1_000);
    const service = new GuideService();
    const counts = [];
    service.effects.invoices = async (count) => void counts.push(count);
    await start(service);
    await untilInvoice(log, 1_000);
    expect(counts.reduce((sum, count) => sum + count)).toBe(1_000);
    expect(300 * Math.max(...counts)).toBeLessThan(10_000);
  }),
);

test.each(['revenue', ...beyondCiSample('invoices')])(
  'a hang in %s ends the service, also during an outage',
  (handler) =>
    onLog(async ({ log, proxy, start }) => {
      const service = await start(limitedTo(3_000));
      await service.until('/readyz', /^200/);
      const { begun } = hang(service, handler);
      await pay(log, 1);
      await begun;
      await (handler === 'revenue' ? untilInvoice(log, 1) : service.until('/revenue', /"orders":1/));
      proxy.partition();
      expect(await service.process.exited).toEqual({ code: 1, signal: null });
      expect(service.process.said.stderr).toContain('for 3000 ms (handlerTimeoutMs)');
    })(),
);

beyondCi()(
  'an active instance and a standby stay alive while the log is quiet or away, and then go on',
  onLog(async ({ log, proxy, start }) => {
    // The outage below lasts for longer than this limit.
    const services = [await start(limitedTo(20_000)), await start(limitedTo(20_000))];
    const expectAlive = async (readiness) => {
      for (const service of services) {
        await service.until('/readyz', readiness);
        expect(await service.get('/livez')).toBe('200 alive');
      }
    };
    await expectAlive(/^200 ready$/);

    // The outage begins in a batch, so that the active instance waits for its commit.
    const hangs = services.map((service) => hang(service, 'invoices'));
    await pay(log, 1);
    await Promise.race(hangs.map(({ begun }) => begun));
    for (const service of services) await service.until('/revenue', /"orders":1/);
    proxy.partition();
    for (const { release } of hangs) release();
    // A client with the default retryMs, which begins later than the services, gives up.
    await expect(new RlogClient({ urls: [proxy.url] }).streamInfo('order-1')).rejects.toThrow('does not answer');
    await expectAlive(/^503 UnreachableError/);

    proxy.heal();
    await pay(log, 2);
    for (const order of [1, 2]) await untilInvoice(log, order);
    for (const service of services) await service.until('/revenue', /^200 {"orders":2,"total":20}$/);
    for (const { process } of services) expect(await process.end('SIGTERM')).toEqual({ code: 0, signal: null });
  }),
);

/** @param skipped how the service begins its warning about a skipped entry */
const stoppingAtInvalidEvents = (pageOf, skipped) =>
  onLog(async ({ log, start: startService }) => {
    const start = (env?) => startService(new GuideService(env, pageOf()));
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
    await expectStopAt(await start({ SKIP_SEQS: `${wrong}` }), wrongMask);

    // The second start rebuilds the projection, while the consumer is already past the entries.
    for (let starts = 0; starts < 2; starts += 1) {
      const service = await start({ SKIP_SEQS: `${wrong},${wrongMask}, ${valid}` });
      await untilInvoice(log, 6);
      await service.until('/readyz', /^200/);
      expect(await service.get('/revenue')).toBe('200 {"orders":3,"total":30}');
      expect(await service.process.end('SIGTERM')).toEqual({ code: 0, signal: null });
      expect(service.process.said.stderr).toContain(`${skipped}: entry ${wrong} fails the schema`);
    }
    const invoices = await all(log.read({ prefix: 'invoice-' }));
    expect(invoices.map(({ stream }) => stream)).toEqual(['invoice-1', 'invoice-5', 'invoice-6']);
  });

test(
  'the service stops at each invalid event until its seq is listed, and skips nothing else but erased entries',
  stoppingAtInvalidEvents(guidePage, 'skips an entry that skipSeqs lists'),
);

beyondCi(needing('the full Git history'))(
  "the service of the last release's guide, with the guards that it has copied, does the same",
  stoppingAtInvalidEvents(
    () => execFileSync('git', ['-C', ROOT, 'show', `${LAST_RELEASE}:docs/guide.md`], { encoding: 'utf8' }),
    'skipped',
  ),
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
