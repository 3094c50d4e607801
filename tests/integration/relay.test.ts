/** `rlog relay` as a process, between a real log and a real broker. */

import { connect } from 'amqplib';
import { RlogClient } from '#client/client';
import { beyondCi, beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { brokerUrl, RealCluster } from '#tests/support/real/cluster';
import { restoreLog, rlog, startRestored } from '#tests/support/real/erasure';
import { RealProcess } from '#tests/support/real/process';
import { TcpProxy } from '#tests/support/real/tcp-proxy';
import { runRlog } from '#tests/support/run-rlog';
import { PrivateNode } from './amqp/private-node';
import { testWithPrivateNode } from './amqp/with-private-node';

let cluster: RealCluster;
let log: RlogClient;
const ends = [];

beforeAll(async () => {
  cluster = new RealCluster({ secondaries: [], env: { LOG_LEVEL: 'info' } });
  log = new RlogClient({ urls: [(await cluster.start()).url] });
});
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});
afterAll(() => cluster.end());

const exchangeOf = (name) => `${cluster.log}.out.${name}`;
const seqsOf = (messages) => messages.map(({ properties }) => properties.headers['rlog-seq']);
const says = (relay, text) => eventually(`the relay says ${text}`, () => expect(relay.said.stderr).toMatch(text));

/** The relay `name` publishes the streams `name-…` to an exchange of its own. */
function startRelay(name, { url = brokerUrl(), more = [] } = {}) {
  const args = ['relay', name, '--exchange', exchangeOf(name), '--prefix', `${name}-`, ...more];
  const env = { AMQP_URL: url, RLOG_URL: cluster.master.url };
  const relay = RealProcess.start({ name, script: 'packages/cli/main.js', args, env });
  ends.push(() => relay.end('SIGKILL'));
  return relay;
}

async function fill(name, count) {
  const append = (_, at) => log.append(`m${at}`, { stream: `${name}-${at % 3}`, w: 'majority' });
  return (await Promise.all(Array.from({ length: count }, append))).map(({ seq }) => seq);
}

async function bind(name, { url = brokerUrl(), exchange = {}, queue: options = {}, key = '#' } = {}) {
  const connection = await connect(url);
  connection.on('error', () => undefined);
  ends.push(() => connection.close().catch(() => undefined));
  const channel = await connection.createChannel();
  await channel.assertExchange(exchangeOf(name), 'topic', { autoDelete: true, ...exchange });
  const { queue } = await channel.assertQueue('', { exclusive: true, ...options });
  await channel.bindQueue(queue, exchangeOf(name), key);
  const messages = [];
  const listen = () => channel.consume(queue, (message) => messages.push(message), { noAck: true });
  /** Until the first deliveries are these entries. */
  const has = (seqs) => eventually('the queue has them', () => expect([...new Set(seqsOf(messages))]).toEqual(seqs));
  return { messages, listen, has };
}

async function proxied() {
  const proxy = await TcpProxy.open(brokerUrl());
  ends.push(() => proxy.close());
  return proxy;
}

async function failure(relay) {
  expect(await relay.exited).toMatchObject({ code: 1 });
  return relay.said.stderr;
}

it('reports unroutable entries, repeats them after a rewind, and keeps its position over a stop', async () => {
  const headers = { 'content-type': 'application/json', 'rlog-seq': 'mine', tenant: 'acme' };
  const { seq } = await log.append('"Київ"\n', { id: 'paid-1', stream: 'order-7', type: 'paid', headers, w: 'all' });
  const relay = startRelay('order', { more: ['--drop-unroutable'] });
  await says(relay, new RegExp(`Entry ${seq} is unroutable.*order.paid`));
  ends.push(() => cluster.onBroker((channel) => channel.deleteExchange(exchangeOf('order'))));
  const queue = await bind('order', { exchange: { durable: true, autoDelete: false } });
  await queue.listen();
  expect(await runRlog(['consumer', 'rewind', 'order', '--yes', '--url', cluster.master.url], {})).toMatchObject({
    code: 0,
  });
  await queue.has([seq]);
  expect(queue.messages[0]).toMatchObject({
    content: Buffer.from('"Київ"\n'),
    fields: { routingKey: 'order.paid' },
    properties: {
      messageId: 'paid-1',
      type: 'paid',
      contentType: 'application/json',
      deliveryMode: 2,
      timestamp: Math.floor(Date.parse((await log.get(seq)).ts) / 1_000),
      headers: { 'rlog-stream': 'order-7', 'rlog-version': 1, 'rlog-headers': headers, tenant: 'acme' },
    },
  });
  expect(await relay.end('SIGTERM')).toMatchObject({ code: 0 });
  const odd = await log.append('', { id: '€'.repeat(128), stream: 'order-8', type: '😀'.repeat(128), w: 'all' });
  startRelay('order');
  await queue.has([seq, odd.seq]);
  expect(queue.messages).toHaveLength(2);
});

it.each([50, ...beyondCiSample(1)])(
  'a new relay with %i in flight holds its backlog until a queue is bound',
  async (inFlight) => {
    const [name, more] = [`new${inFlight}`, ['--in-flight', `${inFlight}`]];
    const seqs = await fill(name, 100);
    const held = new RegExp(`entry ${seqs[0]} is unroutable.*holds it.*--drop-unroutable`);
    const first = startRelay(name, { more });
    ends.push(() => cluster.onBroker((channel) => channel.deleteExchange(exchangeOf(name))));
    await says(first, held);
    expect(await first.end('SIGTERM')).toMatchObject({ code: 0 });
    expect(await log.consumers()).toContainEqual(expect.objectContaining({ name, position: 0, lag: 100 }));
    await says(startRelay(name, { more }), held);
    const queue = await bind(name, { exchange: { durable: true, autoDelete: false } });
    await queue.listen();
    await queue.has(seqs);
    expect(seqsOf(queue.messages)).toEqual(seqs);
  },
);

it('holds its entries after the broker has lost the exchange and its bindings', async () => {
  const lasting = { exchange: { durable: true, autoDelete: false } };
  const loseExchange = () => cluster.onBroker((channel) => channel.deleteExchange(exchangeOf('amnesia')));
  ends.push(loseExchange);
  const before = await bind('amnesia', lasting);
  await before.listen();
  const relay = startRelay('amnesia', { more: ['--in-flight', '10'] });
  await before.has(await fill('amnesia', 1));
  await loseExchange();
  const seqs = await fill('amnesia', 20);
  await says(relay, `entry ${seqs[0]} is unroutable`);
  const after = await bind('amnesia', lasting);
  await after.listen();
  await after.has(seqs);
});

it('a standby takes over after kill -9, and from a relay that has lost its broker', async () => {
  const [queue, proxy] = [await bind('kill'), await proxied()];
  await queue.listen();
  const seqs = await fill('kill', 1);
  const first = startRelay('kill');
  await queue.has(seqs);
  const second = startRelay('kill', { url: proxy.url });
  await says(second, 'Connected');
  seqs.push(...(await fill('kill', 300)));
  await first.end('SIGKILL');
  seqs.push(...(await fill('kill', 3)));
  await queue.has(seqs);
  await says(second, 'Publishing');
  proxy.cut('RST');
  seqs.push(...(await fill('kill', 3)));
  await queue.has(seqs);

  const third = startRelay('kill');
  await says(third, 'Connected');
  proxy.partition();
  seqs.push(...(await fill('kill', 3)));
  await queue.has(seqs);
  await says(second, /Retrying.*[Hh]eartbeat/);
  for (const relay of [second, third]) expect(await relay.end('SIGINT')).toMatchObject({ code: 0 });
});

it('a queue that rejects messages gets them in order', async () => {
  const queue = await bind('full', { queue: { maxLength: 3, overflow: 'reject-publish' } });
  const seqs = await fill('full', 200);
  await says(startRelay('full'), `a queue refuses entry ${seqs[3]}`);
  await queue.listen();
  await queue.has(seqs);
});

it('with many in flight, it keeps the order, and loses nothing at a queue that rejects or a cut link', async () => {
  const [queue, proxy] = [await bind('many'), await proxied()];
  await queue.listen();
  const seqs = await fill('many', 1_500);
  const relay = startRelay('many', { url: proxy.url, more: ['--in-flight', '100'] });
  await says(relay, 'Publishing');
  proxy.cut('RST');
  await queue.has(seqs);
  const small = await bind('many', { queue: { maxLength: 30, overflow: 'reject-publish' } });
  const more = await fill('many', 200);
  await says(relay, /a queue refuses entry/);
  await small.listen();
  await eventually('it has all', () => expect(seqsOf(small.messages)).toEqual(expect.arrayContaining(more)));
});

it('holds an entry until a queue is bound, and takes another separator and a wider input', async () => {
  const write = async (type) => (await log.append('', { stream: 'held-cart:7:current', type, w: 'all' })).seq;
  const [, seq] = [await write('b'), await write('a')];
  const more = ['--in-flight', '10', '--category-separator', ':', '--type', 'a'];
  const relay = startRelay('held', { more });
  await says(relay, `entry ${seq} is unroutable: no queue is bound for held-cart.a`);
  ends.push(() => cluster.onBroker((channel) => channel.deleteExchange(exchangeOf('held'))));
  const queue = await bind('held', { exchange: { durable: true, autoDelete: false } });
  await queue.listen();
  await queue.has([seq]);
  expect(await relay.end('SIGTERM')).toMatchObject({ code: 0 });
  more.push('--type', 'b');
  expect(await failure(startRelay('held', { more }))).toMatch(/start it with --allow-wider-input/);
  await says(startRelay('held', { more: [...more, '--allow-wider-input'] }), /skips the entries up to \d+/);
  await queue.has([seq, await write('b')]);
});

it('repeats the published part of a batch after a rewind, while it holds the rest', async () => {
  const { first } = await log.appendMany(
    ['a', 'a', 'a', 'b'].map((type) => ({ stream: 'again-1', type, message: '' })),
    { w: 'all' },
  );
  const [queue, seqs] = [await bind('again', { key: '*.a' }), [first, first + 1, first + 2]];
  await queue.listen();
  await says(startRelay('again', { more: ['--wait-for-binding'] }), `entry ${first + 3} is unroutable`);
  const rewound = await runRlog(['consumer', 'rewind', 'again', '--yes', '--url', cluster.master.url], {});
  expect(rewound).toMatchObject({ code: 0 });
  await eventually('they arrive again', () => expect(seqsOf(queue.messages)).toEqual([...seqs, ...seqs]));
});

it('names all entries that it has dropped', async () => {
  const seqs = await fill('lost', 20);
  const relay = startRelay('lost', { more: ['--drop-unroutable'] });
  ends.push(() => cluster.onBroker((channel) => channel.deleteExchange(exchangeOf('lost'))));
  await says(relay, `Entry ${seqs[0]} is unroutable`);
  await relay.end('SIGTERM');
  expect(relay.said.stderr).toMatch(`19 entries from ${seqs[1]} to ${seqs[19]} are unroutable`);
});

it('publishes after either remedy for an exchange of another type', async () => {
  const exchange = exchangeOf('mistyped');
  await cluster.onBroker((channel) => channel.assertExchange(exchange, 'fanout'));
  ends.push(() => cluster.onBroker((channel) => channel.deleteExchange(exchange)));
  expect(await failure(startRelay('mistyped'))).toMatch(/not of type topic: name another one, or delete it/);
  const other = await bind('another');
  await other.listen();
  const relay = startRelay('mistyped', { more: ['--exchange', exchangeOf('another')] });
  await other.has(await fill('mistyped', 1));
  await relay.end('SIGTERM');
  await cluster.onBroker((channel) => channel.deleteExchange(exchange));
  const [seq] = await fill('mistyped', 1);
  const again = startRelay('mistyped');
  await says(again, `entry ${seq} is unroutable`);
  await bind('mistyped', { exchange: { autoDelete: false } });
  await says(again, `Publishing from entry ${seq}.`);
});

it('exits for wrong credentials, another exchange type and trimmed input', async () => {
  const url = Object.assign(new URL(brokerUrl()), { password: 'wrong-secret' }).href;
  const denied = await failure(startRelay('denied', { url }));
  expect(denied).toMatch(/password in AMQP_URL/);
  expect(denied).not.toContain('wrong-secret');
  const typed = startRelay('typed', { more: ['--exchange', 'amq.fanout'] });
  expect(await failure(typed)).toMatch(/amq.fanout is not of type topic/);
  const queue = await bind('late');
  const [, kept] = await fill('late', 2);
  await log.call('POST', '/log/trim', { before: kept });
  expect(await failure(startRelay('late'))).toMatch(/trimmed.*with --start-at oldest$/m);
  const [, later] = await fill('late', 2);
  await log.call('POST', '/log/trim', { before: later });
  await queue.listen();
  startRelay('late', { more: ['--start-at', 'oldest'] });
  await queue.has([later]);
  expect(await failure(startRelay('hasty', { more: ['--from', '99999'] }))).toMatch(/--from 99999 is beyond the end/);
});

/** The log is trimmed by now. */
async function fromNow(...more) {
  return ['--from', String((await log.health()).head + 1), ...more];
}

it('outlasts a restore that keeps all that it has published', async () => {
  const queue = await bind('restored');
  await queue.listen();
  const relay = startRelay('restored', { more: await fromNow('--retry', '200') });
  const seqs = await fill('restored', 2);
  await queue.has(seqs);
  const backup = cluster.dataDirOf('backup');
  await rlog(cluster.master, 'backup', backup);
  const LOG_ID = await restoreLog(cluster, backup);
  await says(relay, /Retrying.*does not answer/);
  await startRestored(cluster, LOG_ID);
  seqs.push(...(await fill('restored', 2)));
  await queue.has(seqs);
});

it('outlasts an outage of the log beyond its retries, and exits if another log returns', async () => {
  const queue = await bind('outage');
  await queue.listen();
  const relay = startRelay('outage', { more: await fromNow('--retry', '200') });
  const seqs = await fill('outage', 2);
  await queue.has(seqs);
  const HTTP_PORT = new URL(cluster.master.url).port;
  await cluster.master.kill();
  await says(relay, /Retrying.*does not answer/);
  await cluster.ready(await cluster.startMaster({ HTTP_PORT }));
  seqs.push(...(await fill('outage', 2)));
  await queue.has(seqs);

  await cluster.end();
  relay.said.stderr = '';
  await says(relay, /Retrying/);
  cluster = new RealCluster({ secondaries: [], env: { HTTP_PORT } });
  await cluster.start();
  log = new RlogClient({ urls: [cluster.master.url] });
  expect(await failure(relay)).toMatch(/replaced, restored or forced.*start the relay again/);
  const renewed = await bind('outage');
  await renewed.listen();
  startRelay('outage');
  await renewed.has(await fill('outage', 2));
});

beyondCi(testWithPrivateNode)(
  'outlasts an alarm and a restart of its broker, and names an entry above its limit',
  async () => {
    const broker = await PrivateNode.launch();
    ends.push(() => broker.stop());
    const { url } = broker;
    const lasting = { url, exchange: { autoDelete: false } };
    const queue = await bind('own', lasting);
    await queue.listen();
    const relay = startRelay('own', { url, more: await fromNow() });
    await broker.ctl('set_vm_memory_high_watermark', '0.00001');
    const seqs = await fill('own', 3);
    await says(relay, 'blocks publishers');
    await broker.ctl('set_vm_memory_high_watermark', '0.4');
    await queue.has(seqs);

    const limit = 'application:set_env(rabbit, max_message_size, 4096), persistent_term:put(max_message_size, 4096)';
    await broker.ctl(
      'eval',
      `rabbit:stop(), rabbit:start(), ${limit}, rabbit_networking:close_all_connections("limit").`,
    );
    const after = await bind('own', lasting);
    await after.listen();
    const [seq] = await fill('own', 1);
    await eventually('it publishes again', () => expect(seqsOf(after.messages)).toContain(seq));
    const large = await log.append('x'.repeat(5_000), { stream: 'own-1', w: 'all' });
    expect(await failure(relay)).toMatch(new RegExp(`entry ${large.seq} exceeds.* 4096 .*--from ${large.seq + 1}`));
  },
);
