/**
 * What somebody with the broker's tools may do to the log's objects there: purge a queue, delete
 * it, delete an exchange. The nodes share one cluster, so that each fault also meets what those
 * before it have left. Each test ends with all logs equal, nothing missing, nothing twice, and
 * everything acknowledged where it was said to be.
 */
import type { Channel } from 'amqplib';
import { expectConverged } from '#tests/support/checks/converged';
import { eventually } from '#tests/support/eventually';
import { Clients } from '#tests/support/http/clients';
import { onShared, RealCluster } from '#tests/support/real/cluster';

const VICTIM = 'secondary-1';

const cluster = new RealCluster();
const clients = new Clients(() => cluster.master);
const { entriesQueue, entriesExchange, controlExchange } = cluster.topology;

beforeAll(async () => {
  await cluster.start();
});
afterAll(() => cluster.end());

/** Appends are on their way, and the cluster is well. */
async function atWork(): Promise<void> {
  await cluster.ready(cluster.master);
  clients.keepAppending();
  await clients.append('all');
}

/** Plays a fault on a cluster under load, and checks that its logs converge. */
function fault(play: () => Promise<void>) {
  return onShared(
    () => cluster,
    async () => {
      await atWork();
      await play();
      await clients.append('majority');
      await clients.append('all');
      await clients.stop();
      await expectConverged(cluster, clients);
      await cluster.ready(cluster.master);
    },
  );
}

function onBroker(act: (channel: Channel) => Promise<unknown>): Promise<void> {
  return cluster.onBroker(async (channel) => void (await act(channel)));
}

/**
 * Makes a backlog in the queue of the secondary while it takes nothing, does something to it, and
 * lets it take again.
 */
async function withBacklog(count: number, act: () => Promise<void>): Promise<void> {
  await cluster.node(VICTIM).setFaults({ paused: true });
  await eventually('it consumes no more', async () => expect(await consumersOf(VICTIM)).toBe(0));
  await clients.burst(count, 2);
  await act();
  await cluster.node(VICTIM).setFaults({ paused: false });
}

function consumersOf(id: string): Promise<number> {
  return cluster.onBroker(async (channel) => (await channel.checkQueue(entriesQueue(id))).consumerCount);
}

async function fetchesOf(id: string): Promise<number> {
  const { counters } = await cluster.node(id).health<{ counters: { fetches: number } }>();
  return counters.fetches;
}

async function untilDeclared(id: string): Promise<void> {
  await eventually(`the queue of ${id} is there and consumed`, async () => {
    expect(await cluster.hasQueue(entriesQueue(id))).toBe(true);
    expect(await consumersOf(id)).toBe(1);
  });
}

it(
  'a queue that is purged is a hole, and the hole is fetched',
  fault(async () => {
    const before = await fetchesOf(VICTIM);
    await withBacklog(100, async () => {
      const { messageCount } = await cluster.onBroker((channel) => channel.purgeQueue(entriesQueue(VICTIM)));
      expect(messageCount).toBeGreaterThan(0);
    });
    await clients.append('all');
    expect(await fetchesOf(VICTIM)).toBeGreaterThan(before);
  }),
);

it(
  'a queue that is deleted under its consumer is declared again, and what was in it is fetched',
  fault(async () => {
    await onBroker((channel) => channel.deleteQueue(entriesQueue(VICTIM)));
    await clients.append('all');
    await untilDeclared(VICTIM);
  }),
);

it(
  'a queue that is deleted with a backlog in it is declared again, and what was in it is fetched',
  fault(async () => {
    await withBacklog(100, async () => {
      await onBroker((channel) => channel.deleteQueue(entriesQueue(VICTIM)));
    });
    await clients.append('all');
    await untilDeclared(VICTIM);
  }),
);

it(
  'all queues deleted at once are declared again',
  fault(async () => {
    await onBroker(async (channel) => {
      for (const id of cluster.secondaryIds) await channel.deleteQueue(entriesQueue(id));
    });
    await clients.append('all');
    for (const id of cluster.secondaryIds) await untilDeclared(id);
  }),
);

it(
  'the entries exchange deleted is declared and bound again, and what the broker threw away is published again',
  fault(async () => {
    const { epoch } = await cluster.master.health();
    await onBroker((channel) => channel.deleteExchange(entriesExchange));
    await clients.append('all');
    expect(await cluster.master.health()).toMatchObject({ epoch });
  }),
);

it(
  'the control exchange deleted is declared again, and who listened there hears the next vote request',
  fault(async () => {
    const sessions = () => cluster.master.process.linesOf('broker session established').length;
    const before = sessions();
    await onBroker((channel) => channel.deleteExchange(controlExchange));
    await eventually('the master has declared it again', () => expect(sessions()).toBeGreaterThan(before));
    await clients.append('all');
    await cluster.master.kill();
    await cluster.startMaster();
  }),
);
