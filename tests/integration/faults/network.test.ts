/**
 * What the network between a node and the broker may do, through a TCP proxy of the tests: cut a
 * connection, swallow it without a FIN, delay it, throttle it. Once at a secondary's link and once
 * at the master's; clients append meanwhile. Each test ends with all logs equal, nothing missing,
 * nothing twice, and everything acknowledged where it was said to be.
 *
 * The nodes of a file share one cluster, so that each fault also meets the log that the faults
 * before it have left.
 */

import { expectConverged } from '#tests/support/checks/converged';
import { eventually } from '#tests/support/eventually';
import { Clients } from '#tests/support/http/clients';
import { brokerUrl, onShared, RealCluster, type RealNode } from '#tests/support/real/cluster';
import { TcpProxy } from '#tests/support/real/tcp-proxy';

const SECONDARY = 'secondary-1';
const SETTINGS = { AMQP_HEARTBEAT_S: '2' };
const SESSION = 'broker session established';

const cluster = new RealCluster({ env: SETTINGS });
const clients = new Clients(() => cluster.master);
let masterLink: TcpProxy;
let secondaryLink: TcpProxy;

beforeAll(async () => {
  [masterLink, secondaryLink] = await Promise.all([TcpProxy.open(brokerUrl()), TcpProxy.open(brokerUrl())]);
  await Promise.all([
    cluster.startMaster({ AMQP_URL: masterLink.url }),
    cluster.startSecondary(SECONDARY, { AMQP_URL: secondaryLink.url }),
    cluster.startSecondary('secondary-2'),
  ]);
  await cluster.ready(cluster.master);
  await cluster.untilAllVote();
});

afterAll(async () => {
  await cluster.end();
  await Promise.all([masterLink.close(), secondaryLink.close()]);
});

function sessionsOf(node: RealNode): number {
  return node.process.linesOf(SESSION).length;
}

async function newSession(node: RealNode, before: number): Promise<void> {
  await eventually(`${node.id} has a new session`, () => expect(sessionsOf(node)).toBeGreaterThan(before));
}

/** Appends are on their way, and the cluster is well. */
async function atWork(): Promise<void> {
  await cluster.ready(cluster.master);
  clients.keepAppending();
  await clients.append('all');
}

async function expectRecovered(): Promise<void> {
  await clients.stop();
  await expectConverged(cluster, clients);
}

async function lagOf(id: string): Promise<number> {
  const { secondaries } = await cluster.master.health();
  return secondaries.find((each) => each.id === id)?.lag ?? 0;
}

describe("a secondary's link", () => {
  const secondary = () => cluster.node(SECONDARY);

  it.each([['RST'], ['FIN']] as const)(
    'is cut (%s): it connects again and is brought what it missed',
    onShared(
      () => cluster,
      async (how: 'RST' | 'FIN') => {
        await atWork();
        const before = sessionsOf(secondary());
        secondaryLink.cut(how);
        await clients.append('majority');
        await newSession(secondary(), before);
        await expectRecovered();
      },
    ),
  );

  it(
    'is half-open: both ends notice by heartbeats and meet again',
    onShared(
      () => cluster,
      async () => {
        await atWork();
        const before = sessionsOf(secondary());
        secondaryLink.partition();
        await clients.append('majority');
        await cluster.untilStatus(SECONDARY, 'Unhealthy');
        await eventually('it has noticed', async () =>
          expect(await secondary().health()).toMatchObject({ status: 'disconnected' }),
        );
        secondaryLink.heal();
        await newSession(secondary(), before);
        await expectRecovered();
      },
    ),
  );

  it(
    'is late by two seconds: it follows, later',
    onShared(
      () => cluster,
      async () => {
        await atWork();
        secondaryLink.slow({ delayMs: 2_000 });
        await clients.append('majority');
        const { elapsedMs } = await clients.append('all');
        expect(elapsedMs).toBeGreaterThanOrEqual(4_000);
        secondaryLink.heal();
        await expectRecovered();
      },
    ),
  );

  it(
    'carries 1 KiB a second: it falls behind and catches up',
    onShared(
      () => cluster,
      async () => {
        await atWork();
        secondaryLink.slow({ bytesPerSecond: 1024 });
        await clients.append('majority');
        await clients.burst(100, 1);
        await eventually('it is behind', async () => expect(await lagOf(SECONDARY)).toBeGreaterThan(50));
        secondaryLink.heal();
        await expectRecovered();
      },
    ),
  );
});

describe("the master's link", () => {
  it.each([['RST'], ['FIN']] as const)(
    'is cut (%s): it goes on in its epoch, and those who waited are answered',
    onShared(
      () => cluster,
      async (how: 'RST' | 'FIN') => {
        await atWork();
        const { epoch } = await cluster.master.health();
        const before = sessionsOf(cluster.master);
        masterLink.cut(how);
        await clients.append('majority');
        await newSession(cluster.master, before);
        await expectRecovered();
        expect(await cluster.master.health()).toMatchObject({ epoch });
      },
    ),
  );

  it(
    'is half-open for the connections there were: heartbeats find out, the lock is freed and taken again',
    onShared(
      () => cluster,
      async () => {
        await atWork();
        const { epoch } = await cluster.master.health();
        const before = sessionsOf(cluster.master);
        masterLink.freeze();
        await clients.append('majority');
        await newSession(cluster.master, before);
        await expectRecovered();
        expect(await cluster.master.health()).toMatchObject({ epoch });
      },
    ),
  );

  it(
    'is half-open for new connections, too: read-only until the network is back',
    onShared(
      () => cluster,
      async () => {
        await atWork();
        const before = sessionsOf(cluster.master);
        masterLink.partition();
        await eventually('it is read-only', async () =>
          expect(await cluster.master.health()).toMatchObject({ readOnly: true }),
        );
        const refused = await cluster.master.post({ message: 'refused', id: `refused-${before}`, w: 1 });
        expect(refused.status).toBe(503);
        expect(refused.json()).toMatchObject({ type: '/problems/no-quorum', stored: false });
        expect(await cluster.master.entries()).not.toEqual([]);
        await eventually('it has noticed', async () =>
          expect(await cluster.master.health()).toMatchObject({ broker: { connected: false } }),
        );
        masterLink.heal();
        await clients.append('majority');
        await expectRecovered();
      },
    ),
  );

  it(
    'is late by two seconds: appends are acknowledged, later',
    onShared(
      () => cluster,
      async () => {
        await atWork();
        masterLink.slow({ delayMs: 2_000 });
        const { elapsedMs } = await clients.append('all');
        expect(elapsedMs).toBeGreaterThanOrEqual(4_000);
        masterLink.heal();
        await expectRecovered();
      },
    ),
  );

  it(
    'carries 1 KiB a second: appends wait, and none is lost or done twice',
    onShared(
      () => cluster,
      async () => {
        await atWork();
        masterLink.slow({ bytesPerSecond: 1024 });
        await clients.append('majority');
        await clients.burst(50, 1);
        await eventually('both are behind', async () => {
          expect(await lagOf(SECONDARY)).toBeGreaterThan(20);
          expect(await lagOf('secondary-2')).toBeGreaterThan(20);
        });
        masterLink.heal();
        await expectRecovered();
      },
    ),
  );
});
