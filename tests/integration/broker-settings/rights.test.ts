/**
 * What the broker's operator grants: a user, a password, a vhost, rights, connections. Each node
 * tells the broker's own reason in its log, in /health and in a 503, and goes on by itself when it
 * is granted what was missing.
 */

import { randomUUID } from 'node:crypto';
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster } from '#tests/support/real/cluster';
import { ManagementApi } from '#tests/support/real/management-api';
import type { LogLine } from '#tests/support/real/process';
import { findBroker, type TestBroker } from '../amqp/amqp-support';

const ALL = '.*';
const EVERY_RIGHT = [ALL, ALL, ALL];
const PASSWORD = 'pässwörd/☃';

let broker: TestBroker;
let api: ManagementApi;
/** Each test has its own. None is ASCII, so every login also tests their encoding. */
let user: string;
let vhost: string;

beforeAll(async () => {
  broker = await findBroker();
  api = new ManagementApi(broker.management);
});
beforeEach(async () => {
  const id = randomUUID().slice(0, 8);
  [user, vhost] = [`zoë-${id}`, `vhöst ${id}`];
  await api.setUser(user, PASSWORD);
});
afterEach(async () => {
  await api.deleteUser(user);
  await api.deleteVhost(vhost);
});
afterAll(() => broker?.stop());

async function grant(rights: readonly string[]): Promise<void> {
  await api.addVhost(vhost, {});
  await api.setPermissions(vhost, user, rights);
}

/** All three nodes, as this user; they need not become ready. */
async function startAll(cluster: RealCluster): Promise<void> {
  await Promise.all([cluster.startMaster(), ...cluster.secondaryIds.map((id) => cluster.startSecondary(id))]);
}

/** Health, readiness, the 503 and the log of the master name the trouble. */
async function expectNamed(cluster: RealCluster, said: RegExp): Promise<void> {
  await eventually('the trouble is in /health', async () => {
    const { broker: link } = await cluster.master.health<{ broker: { trouble?: string } }>();
    expect(link.trouble).toMatch(said);
  });
  await eventually('the trouble is in the answer to an append', async () => {
    const refused = await cluster.master.post({ message: 'refused', w: 1 });
    expect(refused.status).toBe(503);
    expect(refused.json()).toMatchObject({ stored: false, detail: expect.stringMatching(said) });
  });
  const isSaid = (line: LogLine) => said.test(String(line.reason));
  await cluster.master.process.line('the reason in the log', isSaid);
}

async function expectAtWork(cluster: RealCluster): Promise<void> {
  await cluster.ready(cluster.master);
  expect((await cluster.master.post({ message: 'taken', w: 'all' })).status).toBe(201);
  await eventually('no trouble is shown any more', async () => {
    for (const node of cluster.nodes) {
      const { broker: link } = await node.health<{ broker: { trouble?: string } }>();
      expect(link.trouble).toBeUndefined();
    }
  });
}

function play(story: (cluster: RealCluster) => Promise<void>, env = {}) {
  return () => {
    const url = new URL(broker.url);
    [url.username, url.password, url.pathname] = [user, PASSWORD, vhost].map(encodeURIComponent);
    return onCluster({ brokerUrl: url.href, env }, story)();
  };
}

it(
  'a wrong password, a missing vhost, no permission and a connection limit are each named until they are fixed',
  play(async (cluster) => {
    await api.setUser(user, 'another');
    await startAll(cluster);
    await expectNamed(cluster, /Login was refused.*AMQP_URL/);
    await api.setUser(user, PASSWORD);
    await expectNamed(cluster, /vhost .* not found.*add_vhost/);
    await api.addVhost(vhost, {});
    await expectNamed(cluster, /access to vhost 'vh.+' refused for user 'zo.*set_permissions/);
    await api.limitConnections('user', user, 0);
    await grant(EVERY_RIGHT);
    await expectNamed(cluster, /connection limit \(0\) is reached.*set_user_limits/);
    await api.limitConnections('user', user, -1);
    await expectAtWork(cluster);
  }),
);

it.each([
  ['declare', ['^$', ALL, ALL]],
  ...beyondCiSample(['write', [ALL, '^$', ALL]], ['read', [ALL, ALL, '^$']]),
] as const)('a user without the right to %s is named, and the node goes on when it is granted', (_, rights) =>
  play(async (cluster) => {
    await grant(rights);
    await startAll(cluster);
    await expectNamed(cluster, /access to .* refused/);
    await grant(EVERY_RIGHT);
    await expectAtWork(cluster);
  })(),
);

it(
  'a right that is taken away is named from the next session on, until it is given back',
  play(async (cluster) => {
    await grant(EVERY_RIGHT);
    await startAll(cluster);
    await expectAtWork(cluster);
    const connections = await api.connections(6, vhost);
    await grant([ALL, '^$', ALL]);
    // A channel remembers the rights that it has used.
    await api.closeConnections(connections);
    await eventually('every node names it', async () => {
      for (const node of cluster.nodes) {
        const { broker: link } = await node.health<{ broker: { trouble?: string } }>();
        expect(link.trouble).toMatch(/access to exchange .* refused/);
      }
    });
    await grant(EVERY_RIGHT);
    await expectAtWork(cluster);
  }),
);

it(
  'where the broker has no room for a second connection a node works with one',
  play(async (cluster) => {
    await grant(EVERY_RIGHT);
    await api.limitConnections('user', user, 5);
    // The broker counts a connection some time after it has opened, so it admits too many that come at once.
    await cluster.start(['secondary-1']);
    await api.connections(4, vhost);
    const { process: last } = await cluster.startSecondary('secondary-2');
    const sentence = 'the broker allows one connection: sharing it for publishing and consuming';
    await last.line('that it shares its connection', ({ msg }) => msg === sentence);
    await expectAtWork(cluster);
  }),
);

it(
  'a log of three nodes works with three connections where it is told so',
  play(
    async (cluster) => {
      await grant(EVERY_RIGHT);
      await api.limitConnections('vhost', vhost, 3);
      await startAll(cluster);
      await expectAtWork(cluster);
    },
    { AMQP_CONNECTIONS: '1' },
  ),
);
