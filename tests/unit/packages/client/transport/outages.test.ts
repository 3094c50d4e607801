/** The status of a subscription whose node is silent or stale, which causes no error. */
import { RlogClient } from '#client/index';
import { connect, never } from './scripted-nodes';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const eventOf = (seq) => `id: ${seq}\ndata: ${JSON.stringify({ seq, message: '' })}\n\n`;
const pass = (ms) => jest.advanceTimersByTimeAsync(ms);

async function subscribed({ handler = () => undefined, probed = () => new Promise(() => undefined), ...input } = {}) {
  const node = { head: 0 };
  const fetch = async (url, { signal, headers }) => {
    if (url.endsWith('/livez')) return probed();
    const positions = { 'Rlog-Epoch': '1', 'Rlog-Head': `${node.head}`, 'Rlog-Commit': `${node.head}` };
    if (headers.Accept !== 'text/event-stream') return Response.json([], { headers: positions });
    const start = (body) => {
      node.send = (text) => body.enqueue(Buffer.from(text));
      signal.addEventListener('abort', () => body.error(signal.reason));
    };
    return new Response(new ReadableStream({ start }), { headers: { ...positions, 'Rlog-First': '1' } });
  };
  const log = new RlogClient({ urls: ['http://node'], fetch, retryMs: 600_000 });
  node.subscription = log.subscribe({ ...input, batchSize: 1, handlerTimeoutMs: Number.POSITIVE_INFINITY }, handler);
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

test('a subscription is starting until a node answers, and then names the silent address', async () => {
  const subscription = connect(never, { probe: never, retryMs: 30_000 }).log.subscribe(() => undefined);
  await pass(4_900);
  expect(subscription.status.state).toBe('starting');
  await pass(200);
  expect(subscription.status).toMatchObject({
    state: 'disconnected',
    error: { message: 'no answer has come from http://a for 5 s' },
  });
  await subscription.stop();
});

describe('at a node that says that it is lagging', () => {
  const probed = () => new Response('', { headers: { 'Rlog-Stale': 'lagging' } });
  const INPUTS = [{}, { stream: 'quiet' }];

  /** Returns the status after each second. The node sends a keep-alive every other second. */
  async function watch({ subscription, send }, seconds, eachSecond) {
    const seen = [];
    for (let second = 1; second <= seconds; second += 1) {
      eachSecond(second);
      await pass(500);
      if (second % 2 === 0) send(':\n\n');
      await pass(500);
      seen.push(subscription.status);
    }
    return seen;
  }

  test.each(INPUTS)('a subscription of %j has one outage while no entry arrives', async (input) => {
    const node = await subscribed({ probed, ...input });
    const seen = await watch(node, 20, () => node.send(': stale lagging\n\n'));
    expect(seen[3].state).toBe('idle');
    expect(seen[6]).toMatchObject({
      state: 'disconnected',
      error: { message: 'http://node receives no entries: lagging' },
    });
    expect(seen.slice(6).map(({ since }) => since)).toEqual(Array(14).fill(seen[6].since));
    expect((await watch(node, 4, () => undefined)).at(-1).state).toBe('idle');
    await node.subscription.stop();
  });

  test('a subscription has no outage while entries arrive every few seconds', async () => {
    const node = await subscribed({ probed });
    const seen = await watch(node, 20, (second) => {
      if (second % 4 === 0) node.send(eventOf(second));
      setTimeout(() => node.send(': stale lagging\n\n'), 100);
    });
    expect(new Set(seen.map(({ state }) => state))).toEqual(new Set(['idle']));
    await node.subscription.stop();
  });

  test.each([{ stream: 'quiet' }, { after: 100 }])(
    'a subscription of %j has no outage while the node receives other entries',
    async (input) => {
      const node = await subscribed({ probed, ...input });
      const idle = node.subscription.status;
      const seen = await watch(node, 20, (second) => {
        node.head = Math.floor(second / 3);
        node.send(': stale lagging\n\n');
      });
      expect([idle.state, seen.at(-1)]).toEqual(['idle', idle]);
      await node.subscription.stop();
    },
  );

  test('a hundred subscriptions of streams share their requests for the head', async () => {
    const answer = () => {
      const headers = { 'Rlog-Epoch': '1', 'Rlog-Head': `${Date.now()}`, 'Rlog-Commit': '0', 'Rlog-First': '1' };
      if (sent.at(-1).headers.Accept !== 'text/event-stream') return Response.json([], { headers });
      const start = (body) => void setInterval(() => body.enqueue(Buffer.from(': stale lagging\n\n')), 1_000);
      return new Response(new ReadableStream({ start }), { headers });
    };
    const { log, sent } = connect(answer, { probe: probed, retryMs: 30_000 });
    const subscriptions = [];
    for (let count = 0; count < 100; count += 1) {
      subscriptions.push(log.subscribe({ stream: `quiet-${count}` }, () => undefined));
      await pass(10);
    }
    const before = sent.length;
    await pass(10_000);
    expect(sent.length - before).toBeLessThanOrEqual(34);
    expect(new Set(subscriptions.map(({ status }) => status.state))).toEqual(new Set(['idle']));
  });
});
