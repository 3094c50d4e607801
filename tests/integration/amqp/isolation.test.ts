/** A failure of one connection or queue at the broker stays with the part of the log that uses it. */

import { connect } from 'amqplib';
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { brokerUrl, onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { TcpProxy } from '#tests/support/real/tcp-proxy';
import { findBroker, Operator } from './amqp-support';

const eventsOf = ({ process }: RealNode, event: string) => process.lines.filter((line) => line.event === event);
const warningOf = async ({ master }: RealCluster) => (await master.health<{ warning?: string }>()).warning;

async function append({ master }: RealCluster, message: string, w: number): Promise<void> {
  expect((await master.post({ message, w })).status).toBe(201);
}

it.each([
  ['append queue', 'APPEND_QUEUE', 'appendsQueue'],
  ...beyondCiSample(['committed stream', 'COMMITTED_STREAM', 'committedStream']),
] as const)(
  'the %s fails alone when the broker closes its connection, and /health names the cause',
  (_, setting, name) =>
    onCluster({ env: { [setting]: 'true' } }, async (cluster) => {
      const master = await cluster.start();
      const queue = cluster.topology[name];
      const operator = await Operator.at(await findBroker());
      try {
        await operator.closeConnections([`master ${queue}`]);
        await eventually('the cause is named', async () =>
          expect(await warningOf(cluster)).toMatch(
            new RegExp(`the connection for ${queue} fails: .*CONNECTION.FORCED`),
          ),
        );
        await append(cluster, 'meanwhile', 3);
        await eventually('it has recovered', async () => expect(await warningOf(cluster)).toBeUndefined());
        expect(eventsOf(master, 'broker.session-ended').map(({ link }) => link)).toEqual([queue]);
      } finally {
        await master.stop();
        await operator.do(async (channel) => {
          for (const each of [queue, cluster.topology.rejectedAppendsQueue]) await channel.deleteQueue(each);
        });
        await operator.close();
      }
    })(),
);

it(
  'the append queue is not consumed while the connection of a former master still holds it',
  onCluster({ env: { APPEND_QUEUE: 'true' } }, async (cluster) => {
    const { appendsQueue, rejectedAppendsQueue } = cluster.topology;
    const former = await connect(brokerUrl());
    const channel = await former.createChannel();
    await channel.assertQueue(`${appendsQueue}.lock`, { exclusive: true });
    await cluster.start();
    await eventually('the lock is named', async () =>
      expect(await warningOf(cluster)).toContain(`${appendsQueue}.lock`),
    );
    expect(await cluster.hasQueue(appendsQueue)).toBe(false);
    await former.close();
    await eventually('the queue is served', async () =>
      expect(await cluster.hasQueue(rejectedAppendsQueue)).toBe(true),
    );
    await cluster.master.stop();
    await cluster.onBroker((each) =>
      Promise.all([appendsQueue, rejectedAppendsQueue].map((queue) => each.deleteQueue(queue))),
    );
  }),
);

it(
  'a queue that refuses every batch costs the other members no resend',
  onCluster({}, async (cluster) => {
    const master = await cluster.start();
    const full = `${cluster.log}.full`;
    await cluster.onBroker(async (channel) => {
      await channel.assertQueue(full, { maxLength: 0, arguments: { 'x-overflow': 'reject-publish' }, expires: 60_000 });
      await channel.bindQueue(full, cluster.topology.entriesExchange, '');
    });
    for (let at = 0; at < 20; at += 1) await append(cluster, `m${at}`, 3);
    expect(await master.health()).toMatchObject({ status: 'ok', counters: { resends: 0 } });
    await cluster.agreed(20);
  }),
);

it(
  'a promotable node uses another broker while its home is down, and returns without an election',
  onCluster({ env: { PROMOTABLE: 'true', AMQP_HEARTBEAT_S: '2' } }, async (cluster) => {
    const home = await TcpProxy.open(brokerUrl());
    try {
      const [master, node] = await Promise.all([
        cluster.startMaster(),
        cluster.startSecondary('secondary-1', { AMQP_URL: `${home.url},${brokerUrl()}` }),
        cluster.startSecondary('secondary-2'),
      ]);
      await cluster.ready(master);
      await eventually('it is at home', () => expect(home.connections).toBe(2));
      const { epoch } = await master.health();
      home.cut('RST');
      await node.process.line('its return', ({ event }) => event === 'broker.returning-home');
      await eventually('it is at home again', () => expect(home.connections).toBe(2));
      await append(cluster, 'after', 3);
      expect(await master.health()).toMatchObject({ epoch });
    } finally {
      await home.close();
    }
  }),
);
