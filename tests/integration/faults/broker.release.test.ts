/**
 * A broker that goes away and comes back, as a process: restarted, killed, down for long, there
 * later than the nodes, without its data. It is one of this file's own, and the nodes share one
 * cluster where they can, so that each fault also meets what those before it have left. Each test
 * ends with all logs equal, nothing missing, nothing twice, and everything acknowledged where it
 * was said to be; where the master's data is lost too, everything that a majority held
 * (guarantees.ts).
 *
 * The broker is down for 20 s and late by 10 s, where an operator would say a minute: every backoff
 * has reached its longest by then.
 *
 * In CI, tests/acceptance/compose.test.ts kills, restarts and wipes the broker.
 */
import { rmSync } from 'node:fs';
import type { OwnBroker } from '#launcher/broker/own-broker';
import { eventually } from '#tests/support/eventually';
import { Clients } from '#tests/support/http/clients';
import { onCluster, onShared, RealCluster } from '#tests/support/real/cluster';
import { launchOwnBroker } from '#tests/support/real/own-broker';
import { expectGuarantees } from './guarantees';

const LATE_MS = 10_000;
const DOWN_MS = 20_000;
const SESSION = 'broker session established';

let broker: OwnBroker;
let cluster: RealCluster;
let clients: Clients;

beforeAll(async () => {
  broker = await launchOwnBroker('rlog-faults');
  cluster = new RealCluster({ brokerUrl: broker.amqpUrl });
  clients = new Clients(() => cluster.master);
});

afterAll(async () => {
  await cluster?.end();
  await broker?.stop();
});

function withCluster(play: () => Promise<void>) {
  return onShared(() => cluster, play);
}

/** Appends are on their way, and the cluster is well. */
async function atWork(): Promise<void> {
  await started();
  clients.keepAppending();
  await clients.append('all');
}

/** The first test that runs finds no nodes. */
async function started(): Promise<void> {
  if (cluster.nodes.length === 0) await cluster.start();
  await cluster.ready(cluster.master);
}

/** @param toldBeforeLoss acknowledgements that had come when the master lost its store */
async function expectRecovered(toldBeforeLoss = 0): Promise<void> {
  await clients.append('all');
  await clients.stop();
  await expectGuarantees(cluster, clients, toldBeforeLoss);
  await cluster.ready(cluster.master);
}

async function untilPassed(ms: number, since: number): Promise<void> {
  await eventually(`${ms} ms have passed`, () => expect(performance.now() - since).toBeGreaterThan(ms));
}

/** How many sessions with a broker each node has had. */
function sessions(): number[] {
  return cluster.nodes.map(({ process }) => process.linesOf(SESSION).length);
}

async function untilNewSessions(before: readonly number[]): Promise<void> {
  await eventually('every node has a new session', () => {
    for (const [at, count] of sessions().entries()) expect(count).toBeGreaterThan(before[at] ?? 0);
  });
}

it(
  'a broker that starts later than the nodes is found by all of them',
  withCluster(async () => {
    await broker.halt();
    const starts = cluster.secondaryIds.map((id) => cluster.startSecondary(id));
    const [master] = await Promise.all([cluster.startMaster(), ...starts]);
    const startedAt = performance.now();
    const refused = await master.post({ message: 'refused', id: 'refused', w: 1 });
    expect(refused.status).toBe(503);
    expect(refused.json()).toMatchObject({ type: '/problems/recovering', stored: 'unknown', appended: false });
    await untilPassed(LATE_MS, startedAt);
    for (const { process } of cluster.nodes) expect(process.isRunning).toBe(true);
    expect(await master.health()).toMatchObject({
      status: 'recovering',
      waitingFor: expect.stringContaining('the broker'),
    });
    await broker.start();
    await clients.append('majority');
    await expectRecovered();
  }),
);

it(
  'after a broker restart an idle log keeps its epoch, and in-memory secondaries rejoin without a force',
  withCluster(() =>
    onCluster({ brokerUrl: broker.amqpUrl, env: { LOG_STORE: 'memory' } }, async (inMemory) => {
      await Promise.all([started(), inMemory.start()]);
      const { epoch } = await cluster.master.health();
      const before = sessions();
      await broker.halt();
      await broker.start();
      await clients.append('majority');
      await untilNewSessions(before);
      await expectRecovered();
      expect(await cluster.master.health()).toMatchObject({ epoch, status: 'ok' });

      const writers = new Clients(() => inMemory.master);
      await writers.append('all');
      await Promise.all(inMemory.secondaryIds.map((id) => inMemory.node(id).kill()));
      await Promise.all(inMemory.secondaryIds.map((id) => inMemory.startSecondary(id)));
      await writers.append('all');
      expect(await inMemory.agreed()).toHaveLength(2);
    })(),
  ),
);

it(
  'a broker killed under load leaves the log read-only, and waiting appends succeed in the same epoch when it returns',
  withCluster(async () => {
    await atWork();
    const { epoch } = await cluster.master.health();
    const inFlight = clients.burst(100, 'all');
    await broker.kill();
    const downAt = performance.now();
    await eventually('it is read-only', async () => {
      const { status, readOnly, broker: link } = await cluster.master.health();
      expect({ status, readOnly, link }).toMatchObject({
        status: 'read-only',
        readOnly: true,
        link: { connected: false },
      });
    });
    const refused = await cluster.master.post({ message: 'refused', id: 'refused', w: 1 });
    expect(refused.status).toBe(503);
    expect(refused.json()).toMatchObject({ type: '/problems/no-quorum', stored: 'unknown', appended: false });
    expect(refused.headers['retry-after']).toBeDefined();
    for (const node of cluster.nodes) expect((await node.entries()).length).toBeGreaterThan(0);
    await untilPassed(DOWN_MS, downAt);
    for (const { process } of cluster.nodes) expect(process.isRunning).toBe(true);
    await broker.start();
    await clients.append('majority');
    await inFlight;
    await expectRecovered();
    expect(await cluster.master.health()).toMatchObject({ epoch });
  }),
);

it(
  'a broker that has lost all its data is given what it needs, and the logs are as they were',
  withCluster(async () => {
    await atWork();
    await cluster.node('secondary-1').kill();
    await clients.burst(50, 2);
    await broker.kill();
    await broker.wipe();
    await broker.start();
    await clients.append('majority');
    await cluster.startSecondary('secondary-1');
    await expectRecovered();
    const queue = cluster.topology.entriesQueue('secondary-1');
    const { consumerCount } = await cluster.onBroker((channel) => channel.checkQueue(queue));
    expect(consumerCount).toBe(1);
  }),
);

it(
  'with the data of the broker and of the master gone at once the log is that of the secondaries, with all that a majority held',
  withCluster(async () => {
    await atWork();
    await cluster.master.kill();
    await broker.kill();
    await broker.wipe();
    rmSync(cluster.dataDirOf('master'), { recursive: true });
    await Promise.all([broker.start(), cluster.startMaster()]);
    const toldBeforeLoss = clients.acknowledged.length;
    await clients.append('majority');
    await expectRecovered(toldBeforeLoss);
  }),
);
