/** Several teams on one cluster of promotable nodes with GRANTS_FILE. */
import { connect } from 'amqplib';
import { RlogClient } from '#client/index';
import { all, copyTo, messagesOf } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { TEAMS, writeGrants } from '#tests/support/grants';
import { brokerUrl, onShared, RealCluster } from '#tests/support/real/cluster';
import { ManagementApi } from '#tests/support/real/management-api';
import { RealProcess } from '#tests/support/real/process';
import { runRlog } from '#tests/support/run-rlog';

const GRANTS_FILE = writeGrants(TEAMS);
const ENV = {
  PROMOTABLE: 'true',
  DEFAULT_W: 'majority',
  FORWARD_TO_MASTER: 'true',
  APPEND_QUEUE: 'true',
  LOG_LEVEL: 'info',
};
const ends = [];
let cluster: RealCluster;
let api: RlogClient;

const clientOf = (token, nodes = cluster.nodes) => new RlogClient({ urls: nodes.map(({ url }) => url), token });
const stored = (options) => all(api.read({ ...options, linearizable: true }));
const shared = (play) => onShared(() => cluster, play);
const linesOf = ({ process }, name) => process.lines.filter(({ event }) => event === name);

const leader = () =>
  eventually('a master has two healthy voters', async () => {
    expect(await api.members()).toMatchObject(Array(2).fill({ voter: true, status: 'Healthy' }));
    const healths = await Promise.all(cluster.nodes.map((node) => clientOf('api-token', [node]).health()));
    return cluster.node(healths.find(({ role }) => role === 'master').node);
  });

/** Resolves when every node has reloaded the file, which it shows by accepting a new token. */
async function regrant(grants) {
  const token = crypto.randomUUID();
  writeGrants({ ...grants, marker: { tokens: [token], read: [] } }, GRANTS_FILE);
  for (const node of cluster.nodes)
    await eventually('it is reloaded', async () => expect((await get(node, '/health', token)).status).toBe(200));
}

const get = (node, path, token) => node.ask({ path, headers: { Authorization: `Bearer ${token}` } });

async function connected(url = brokerUrl()) {
  const connection = await connect(url);
  ends.push(() => connection.close());
  return connection;
}

beforeAll(async () => {
  cluster = new RealCluster({ env: { ...ENV, API_TOKEN: 'api-token', GRANTS_FILE } });
  await Promise.all([cluster.startMaster(), ...cluster.secondaryIds.map((id) => cluster.startSecondary(id))]);
  api = clientOf('api-token');
  await leader();
  await api.append('4111', { stream: 'orders.card-1' });
});
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});
afterAll(async () => {
  await cluster.end();
  const { appendsQueue, rejectedAppendsQueue } = cluster.topology;
  for (const queue of [appendsQueue, rejectedAppendsQueue])
    await cluster.onBroker((channel) => channel.deleteQueue(queue));
});

test(
  'an AMQP user appends within its grant through an exchange of its own, and rejections are reported',
  shared(async () => {
    const user = `${cluster.log}-billing`;
    const management = new ManagementApi(process.env.RLOG_TEST_MANAGEMENT_URL);
    await management.setUser(user, 'password');
    ends.push(() => management.deleteUser(user));
    await management.setPermissions('/', user, ['^$', `^${user}$`, '^$']);
    await regrant({ ...TEAMS, [user]: { append: ['billing.'] }, legacy: { append: ['legacy.'], amqpDefault: true } });
    const { appendsQueue, rejectedAppendsQueue } = cluster.topology;
    const admin = await (await connected()).createChannel();
    await admin.assertExchange(user, 'fanout', { autoDelete: true });
    await admin.bindQueue(appendsQueue, user, '');
    const rejected = [];
    await admin.consume(rejectedAppendsQueue, ({ properties }) => rejected.push(properties), { noAck: true });
    const url = Object.assign(new URL(brokerUrl()), { username: user, password: 'password' });
    const channel = await (await connected(url.href)).createConfirmChannel();
    const publish = (messageId, stream, userId, body = Buffer.from('m')) =>
      channel.publish(user, '', body, { messageId, userId, headers: { 'rlog-stream': stream } });

    publish('foreign', 'orders.order-1', user);
    publish('unnamed', 'billing.1');
    publish('binary', 'billing.1', user, Buffer.from([0x08, 0x96]));
    const erased = { 'rlog-stream': 'billing.1', 'rlog-headers': { 'rlog-erased': 'true' } };
    channel.publish(user, '', Buffer.from(''), { messageId: 'erased', userId: user, headers: erased });
    publish('own', 'billing.1', user);
    publish('default', 'legacy.1');
    const master = await leader();
    await eventually('all are stored or rejected', async () => {
      const writers = (await stored({ from: 2 })).map(({ id, headers }) => `${id} ${headers['rlog-writer']}`);
      expect(writers).toEqual([`own ${user}`, 'default legacy']);
      expect(rejected.map(({ messageId, headers }) => `${messageId} ${headers.status}`).sort()).toEqual([
        'binary 400',
        'erased 403',
        'foreign 403',
        'unnamed 403',
      ]);
      expect((await get(master, '/metrics', 'audit-token')).text).toMatch(/^rlog_amqp_appends_rejected_total\S* 4$/m);
      expect(linesOf(master, 'appends.rejected')[0]).toMatchObject({ level: 40, total: 1 });
    });
    expect(rejected.find(({ messageId }) => messageId === 'binary').headers.user_id).toBe(user);
    channel.on('error', () => undefined);
    publish('forged', 'orders.order-1', 'orders');
    await expect(channel.waitForConfirms()).rejects.toThrow('channel closed');
  }),
);

test(
  'a relay runs within a grant, and passes the writer on',
  shared(async () => {
    const exchange = `${cluster.log}.out`;
    const channel = await (await connected()).createChannel();
    await channel.assertExchange(exchange, 'topic', { autoDelete: true });
    const { queue } = await channel.assertQueue('', { exclusive: true });
    await channel.bindQueue(queue, exchange, '#');
    const relayed = [];
    await channel.consume(queue, ({ properties }) => relayed.push(properties.headers['rlog-headers']), { noAck: true });
    await clientOf('orders-token').append('m', { stream: 'orders.order-1' });
    const args = ['relay', 'shipping.relay', '--exchange', exchange, '--prefix', 'orders.order-'];
    const env = { AMQP_URL: brokerUrl(), RLOG_URL: cluster.nodes[1].url, RLOG_TOKEN: 'shipping-token' };
    const relay = RealProcess.start({ name: 'relay', script: 'packages/cli/main.js', args, env });
    ends.push(() => relay.end('SIGKILL'));
    await eventually('it is relayed', () => expect(relayed).toEqual([{ 'rlog-writer': 'orders' }]));
  }),
);

test(
  'a token is rotated under load with no failed call, and stays revoked over a bad reload and a role change',
  shared(async () => {
    let token = 'orders-token';
    let isDone = false;
    let count = 0;
    const log = clientOf(() => token);
    const consumer = log.consume('orders.copier', { stream: 'orders.load' }, copyTo('orders.copy'));
    const writing = Array.from({ length: 4 }, async () => {
      while (!isDone) await log.get(await log.append(`${count++}`, { stream: 'orders.load' }));
    });
    const results = Promise.allSettled([...writing, consumer.done]);
    try {
      await regrant({ ...TEAMS, orders: { ...TEAMS.orders, tokens: [token, 'new-token'] } });
      token = 'new-token';
      await regrant({ ...TEAMS, orders: { ...TEAMS.orders, tokens: [token] } });
      writeGrants('{', GRANTS_FILE);
      await api.transfer();
    } finally {
      isDone = true;
      await Promise.allSettled(writing);
      await consumer.caughtUp().finally(() => consumer.stop());
    }
    expect(await results).toEqual(Array(5).fill({ status: 'fulfilled' }));
    for (const stream of ['orders.load', 'orders.copy'])
      expect(await stored({ stream, headers: { 'rlog-writer': 'orders' } })).toHaveLength(count);
    for (const node of cluster.nodes) {
      await eventually('it warns', async () =>
        expect((await get(node, '/health', token)).json().warning).toContain('GRANTS_FILE'),
      );
      expect((await get(node, '/health', 'orders-token')).status).toBe(401);
    }
    const { out } = await runRlog(['doctor', '--url', (await leader()).url, '--token', token], {});
    expect(out).toMatch(/state\twarning\t.*GRANTS_FILE/);
    expect(out).toContain('disk\twarning\tFree space is not checked');
    expect(out).toContain('Correct the file.');
    await regrant({ ...TEAMS, orders: { ...TEAMS.orders, tokens: [token] } });
    const cured = await runRlog(['doctor', '--url', (await leader()).url, '--token', token], {});
    expect(cured.out).toContain('grants\tok\t');
  }),
);

test(
  'concurrent consumers keep stream order and exactly-once output over a failover, parking and a stop',
  shared(async () => {
    const master = await leader();
    const inputs = Array.from({ length: 300 }, (_, at) => ({ stream: `orders.order-c${at % 7}`, message: `${at}` }));
    await Promise.all(inputs.map(({ message, stream }) => api.append(message, { stream })));
    const park = ([{ message }]) => [{ stream: 'shipping.out', message: `parked ${message}` }];
    const options = {
      prefix: 'orders.order-c',
      concurrency: 4,
      batchSize: 40,
      standby: true,
      stopTimeoutMs: 60_000,
      retry: { attempts: 2, minMs: 1, park },
    };
    const handled = new Map();
    const skipped = [];
    let hasStopped = false;
    const consumers = [0, 1].map((instance) =>
      clientOf('shipping-token').consume('shipping.worker', options, async (entries) => {
        const [{ stream, version, message }] = entries;
        if (version > (handled.get(stream) ?? 0) + 1) skipped.push(message);
        await (message === '100' ? master.kill() : new Promise(setImmediate));
        handled.set(stream, Math.max(version, handled.get(stream) ?? 0));
        if (message === '200' && !hasStopped) {
          hasStopped = true;
          void consumers[instance].stop();
        }
        if (message === '150') throw new Error('bad');
        return copyTo('shipping.out')(entries);
      }),
    );
    ends.push(() => Promise.all(consumers.map((consumer) => consumer.stop())));
    await Promise.any(consumers.map((consumer) => consumer.caughtUp()));
    expect(skipped).toEqual([]);
    expect(messagesOf(await stored({ stream: 'shipping.out' }))).toEqual(messagesOf(inputs).with(150, 'parked 150'));
  }),
);
