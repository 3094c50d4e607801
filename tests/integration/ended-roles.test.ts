/** A promotable node keeps nothing of the roles that it has left. The node under test runs in this process. */

import pino from 'pino';
import { MASTER } from '#master/role';
import { readPromotableSettings } from '#promotable/config';
import { PromotableNode } from '#promotable/node';
import { SECONDARY } from '#secondary/role';
import { replace } from '#simulator/planting';
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { untilCollected } from '#tests/support/garbage';
import { HttpNode } from '#tests/support/http/http-node';
import { brokerUrl, onCluster } from '#tests/support/real/cluster';

// The node would change the flags of this process's garbage collector.
jest.mock('#process/heap', () => ({ steadyHeapGrowth: () => undefined }));

/** A spy of jest would keep its arguments alive. */
function watchRoles() {
  const roles = [];
  const watch = (role) => {
    const { createApp } = role;
    const value = (node, context, ending) => {
      const app = createApp(node, context, ending);
      const parts = Object.entries({ app, context, ending, reader: node.reader, logger: context.logger });
      roles.push(parts.map(([part, object]) => [`${part} of ${role.role} ${roles.length}`, new WeakRef(object)]));
      return app;
    };
    return replace(role, 'createApp', { value });
  };
  return { roles, restorers: [MASTER, SECONDARY].map(watch) };
}

async function startHere(cluster, env) {
  const settings = readPromotableSettings('master', {
    ...{ LOG_NAME: cluster.log, AMQP_URL: brokerUrl(), DATA_DIR: cluster.dataDirOf('master'), HTTP_PORT: '0' },
    ...{ SECONDARIES: cluster.secondaryIds.join(), ELECTION_TIMEOUT_MS: '3000', ...env },
  });
  const lines = [];
  const exits = [];
  const logger = pino({}, { write: (line) => lines.push(JSON.parse(line)) });
  const handle = { fail: (error) => exits.push(error), restart: (error) => exits.push(error) };
  const node = new PromotableNode({ settings, first: 'master', handle, logger });
  await node.start();
  const { url } = lines.find(({ event }) => event === 'http.listening');
  return { http: new HttpNode('master', url), exits, stop: () => node.stop() };
}

function transfer(from, to) {
  const headers = { 'Content-Type': 'application/json' };
  return eventually(`${to.id} leads`, async () => {
    await from.ask({ method: 'POST', path: '/members/transfer', headers, body: JSON.stringify({ to: to.id }) });
    expect(await to.health()).toMatchObject({ role: 'master', status: 'ok' });
  });
}

test.each([
  ...beyondCiSample(['has a connection of its own', '2']),
  ['uses the session of the control connection, and passes it on', '1'],
])('ended roles are collected if each role %s', (_, AMQP_CONNECTIONS) => {
  const env = { PROMOTABLE: 'true', AMQP_CONNECTIONS };
  return onCluster({ env }, async (cluster) => {
    const { roles, restorers } = watchRoles();
    const { http, exits, stop } = await startHere(cluster, env);
    try {
      const [other] = await Promise.all(cluster.secondaryIds.map((id) => cluster.startSecondary(id)));
      await cluster.ready(http);
      await cluster.untilAllVote(http);
      for (const message of ['a', 'b']) {
        expect((await http.post({ message, w: 'all' })).status).toBe(201);
        for (const path of ['/messages', '/streams', '/consumers', '/metrics', '/state'])
          expect((await http.get(path)).status).toBe(200);
        await transfer(http, other);
        await transfer(other, http);
      }
      expect([roles.length >= 5, exits]).toEqual([true, []]);
      await untilCollected(new Map(roles.slice(0, -1).flat()));
    } finally {
      for (const restore of restorers) restore();
      await stop();
    }
  })();
});
