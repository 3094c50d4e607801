/** The queue of appends in a vhost whose default queue type is quorum, with its delivery limit. */
import { randomUUID } from 'node:crypto';
import { type ChannelModel, type ConfirmChannel, connect } from 'amqplib';
import { eventually } from '#tests/support/eventually';
import { RealCluster } from '#tests/support/real/cluster';
import { ManagementApi } from '#tests/support/real/management-api';
import { findBroker } from './amqp-support';

const OVERLOADED = { MAX_IN_FLIGHT_BYTES: '65536', MAX_MESSAGE_BYTES: '32768' };

let api: ManagementApi;
let vhost: string;
let cluster: RealCluster;
let connection: ChannelModel;
let channel: ConfirmChannel;

beforeEach(async () => {
  const broker = await findBroker();
  api = new ManagementApi(broker.management);
  vhost = `quorum-${randomUUID()}`;
  await api.addVhost(vhost, { default_queue_type: 'quorum' });
  const brokerUrl = new URL(`/${vhost}`, broker.url).href;
  const env = { APPEND_QUEUE: 'true', QUEUE_TYPE: 'classic', ...OVERLOADED };
  cluster = new RealCluster({ brokerUrl, secondaries: ['secondary-1'], env });
  connection = await connect(brokerUrl);
  channel = await connection.createConfirmChannel();
  // The type is named for RabbitMQ 3.10, which has no default queue type.
  await channel.assertQueue(cluster.topology.appendsQueue, { arguments: { 'x-queue-type': 'quorum' } });
});
afterEach(async () => {
  await connection.close();
  await cluster.end();
  await api.deleteVhost(vhost);
});

async function publish(count: number): Promise<string[]> {
  const ids = Array.from({ length: count }, (_, at) => `id-${at}`);
  for (const [at, messageId] of ids.entries()) {
    const body = Buffer.alloc(at % 500 === 1 ? 20_000 : 1_000, 'x');
    channel.sendToQueue(cluster.topology.appendsQueue, body, { messageId, persistent: true });
  }
  await channel.waitForConfirms();
  return ids;
}

it('confirmed appends reach the log in order under overload and over two crashes of the master', async () => {
  const ids = await publish(3_000);
  await cluster.start();
  for (const head of [300, 900]) {
    await eventually(`the log has ${head} entries`, async () =>
      expect((await cluster.master.health()).head).toBeGreaterThan(head),
    );
    await cluster.master.kill();
    await cluster.startMaster();
  }
  expect((await cluster.agreed(ids.length)).map(({ id }) => id)).toEqual(ids);
  expect((await channel.checkQueue(cluster.topology.rejectedAppendsQueue)).messageCount).toBe(0);
});

it('an append on its last delivery is copied to the rejected queue, and is appended too', async () => {
  const { appendsQueue, rejectedAppendsQueue } = cluster.topology;
  await publish(1);
  for (let lost = 0; lost < 20; lost += 1) {
    const consumer = await connection.createChannel();
    await new Promise((resolve) => void consumer.consume(appendsQueue, resolve));
    await consumer.close();
  }
  await cluster.start();
  expect(await cluster.agreed(1)).toMatchObject([{ id: 'id-0' }]);
  const copy = await new Promise((resolve) => void channel.consume(rejectedAppendsQueue, resolve));
  expect(copy).toMatchObject({ properties: { messageId: 'id-0', headers: { status: 503 } } });
});

it('confirmed appends keep their order when another node takes over', async () => {
  const env = { PROMOTABLE: 'true', SECONDARIES: 'master,secondary-1,secondary-2' };
  const nodes = await Promise.all([
    cluster.startMaster(env),
    ...['secondary-1', 'secondary-2'].map((id) => cluster.startSecondary(id, env)),
  ]);
  for (const node of nodes) await cluster.ready(node, []);
  const published = publish(1_500);
  const master = await eventually('a master has appended the first messages', async () => {
    const all = await Promise.all(nodes.map((node) => node.health()));
    const found = nodes.find((_, at) => all[at].role === 'master' && all[at].head > 100);
    expect(found).toBeDefined();
    return found;
  });
  await master.kill();
  const ids = await published;
  const survivors = nodes.filter((node) => node !== master);
  expect((await cluster.agreed(ids.length, survivors)).map(({ id }) => id)).toEqual(ids);
});
