/** The status of a subscription whose node is silent or stale, which causes no error. */
import { RlogClient } from '#client/index';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const eventOf = (seq) => `id: ${seq}\ndata: ${JSON.stringify({ seq, message: '' })}\n\n`;
const pass = (ms) => jest.advanceTimersByTimeAsync(ms);

async function subscribed({ handler = () => undefined, probed = () => new Promise(() => undefined) } = {}) {
  const node = {};
  const fetch = async (url, { signal }) => {
    if (url.endsWith('/livez')) return probed();
    const start = (body) => {
      node.send = (text) => body.enqueue(Buffer.from(text));
      signal.addEventListener('abort', () => body.error(signal.reason));
    };
    return new Response(new ReadableStream({ start }), { headers: { 'Rlog-First': '1' } });
  };
  const log = new RlogClient({ urls: ['http://node'], fetch, retryMs: 600_000 });
  node.subscription = log.subscribe({ batchSize: 1, handlerTimeoutMs: Number.POSITIVE_INFINITY }, handler);
  await pass(1);
  return node;
}

test('five seconds without a keep-alive are an outage, which the next one ends', async () => {
  const { subscription, send } = await subscribed();
  const idle = subscription.status;
  for (let count = 0; count < 5; count += 1) {
    await pass(2_000);
    send(':\n\n');
  }
  await pass(4_900);
  expect([idle.state, subscription.status]).toEqual(['idle', idle]);
  await pass(200);
  expect(subscription.status).toMatchObject({ state: 'disconnected', error: { name: 'UnreachableError' } });
  send(':\n\n');
  await pass(1);
  expect(subscription.status.state).toBe('idle');
  await subscription.stop();
});

test('a node without a master is one outage, despite its keep-alives', async () => {
  const probed = () => new Response('', { headers: { 'Rlog-Stale': 'no-master' } });
  const { subscription, send } = await subscribed({ probed });
  const seen = [];
  for (const text of [': stale no-master', ':', ': stale no-master', ':', ':']) {
    send(`${text}\n\n`);
    await pass(900);
    seen.push(subscription.status);
  }
  const outage = {
    state: 'disconnected',
    since: seen[0].since,
    error: { message: expect.stringContaining('no-master') },
  };
  expect(seen).toMatchObject([outage, outage, outage, outage, { state: 'idle' }]);
  await subscription.stop();
});

test('an outage does not renew the start of a batch', async () => {
  const handler = () => new Promise((resolve) => setTimeout(resolve, 20_000));
  const { subscription, send } = await subscribed({ handler });
  send(eventOf(1));
  await pass(100);
  const handling = subscription.status;
  await pass(6_000);
  const outage = subscription.status;
  send(':\n\n');
  await pass(1);
  expect([handling.state, outage.state, subscription.status]).toEqual(['handling', 'disconnected', handling]);
  const stopped = subscription.stop().catch(() => undefined);
  await Promise.all([stopped, pass(20_000)]);
});

test('a tail that waits for a slow handler is no outage, even behind an old stale comment', async () => {
  const handler = () => new Promise((resolve) => setTimeout(resolve, 20_000));
  const { subscription, send } = await subscribed({ handler });
  send(`: stale no-master\n\n${[1, 2, 3].map(eventOf).join('')}`);
  await pass(19_000);
  expect(subscription.status.state).toBe('handling');
  await Promise.all([subscription.stop(), pass(2_000)]);
});
