/**
 * Appends through the queue of a real broker, by a plain publisher with confirms, while the master
 * and the broker are killed: what the broker has confirmed is in the log once.
 */
import { type ConfirmChannel, type ConsumeMessage, connect } from 'amqplib';
import type { OwnBroker } from '#launcher/broker/own-broker';
import { eventually } from '#tests/support/eventually';
import { onShared, RealCluster } from '#tests/support/real/cluster';
import { launchOwnBroker } from '#tests/support/real/own-broker';
import { outputOf, startExample } from './page-example';

let broker: OwnBroker;
let cluster: RealCluster;

beforeAll(async () => {
  broker = await launchOwnBroker('rlog-appends');
  cluster = new RealCluster({ brokerUrl: broker.amqpUrl, env: { APPEND_QUEUE: 'true' } });
  await cluster.start();
});
afterAll(async () => {
  await cluster?.end();
  await broker?.stop();
});

/** One connection of a client, until the broker ends it. */
async function withChannel<T>(act: (channel: ConfirmChannel) => Promise<T>): Promise<T> {
  const connection = await connect(broker.amqpUrl, { timeout: 30_000 });
  const lost = new Promise<never>((_, reject) => {
    connection.on('error', reject);
    connection.on('close', () => reject(new Error('the connection ended')));
  });
  try {
    return await Promise.race([connection.createConfirmChannel().then(act), lost]);
  } finally {
    connection.removeAllListeners('close');
    await connection.close().catch(() => undefined);
  }
}

/** Publishes until the broker has confirmed every id, the same ids again where it has not. */
function publish(ids: readonly string[]): Promise<void> {
  const queue = cluster.topology.appendsQueue;
  return eventually('the broker has confirmed the appends', () =>
    withChannel(async (channel) => {
      for (const id of ids) channel.sendToQueue(queue, Buffer.from(`text ${id}`), { messageId: id, persistent: true });
      await channel.waitForConfirms();
    }),
  );
}

const idsFrom = (first: number, count: number) => Array.from({ length: count }, (_, at) => `id-${first + at}`);

it(
  'every append that the broker has confirmed is in the log once and in order, over a killed master and a killed broker',
  onShared(
    () => cluster,
    async () => {
      await publish(idsFrom(0, 300));
      await cluster.master.kill();
      await publish(idsFrom(300, 300));
      const [master] = await Promise.all([cluster.startMaster(), publish(idsFrom(600, 300))]);
      await cluster.ready(master);
      await publish(idsFrom(900, 300));
      await broker.kill();
      await Promise.all([broker.start(), publish(idsFrom(1_200, 300))]);
      const entries = await cluster.agreed(1_500);
      expect(entries.map(({ id }) => id)).toEqual(idsFrom(0, 1_500));
      expect(entries.every(({ id, message }) => message === `text ${id}`)).toBe(true);
      const { appendsQueue } = cluster.topology;
      await eventually('the queue is empty', async () => {
        const { messageCount } = await withChannel((channel) => channel.checkQueue(appendsQueue));
        expect(messageCount).toBe(0);
      });
    },
  ),
);

it(
  'the example of docs/amqp.md gets its receipt, and what can never be appended is kept with its reason',
  onShared(
    () => cluster,
    async () => {
      await cluster.ready(cluster.master);
      const { log, topology } = cluster;
      const said = await outputOf(startExample('Appending', { log, url: broker.amqpUrl }));
      expect(said).toMatch(/^201 \{"seq":1501,.*"message":"hello","w":2,"acks":\[.*\]\}\n$/);
      const rejected = await withChannel(async (channel) => {
        channel.sendToQueue(topology.appendsQueue, Buffer.from('no id'));
        return new Promise<ConsumeMessage | null>((resolve) => {
          void channel.consume(topology.rejectedAppendsQueue, resolve, { noAck: true });
        });
      });
      expect(rejected?.content.toString()).toBe('no id');
      expect(rejected?.properties.headers).toMatchObject({ status: 400, problem: 'invalid-request' });
    },
  ),
);
