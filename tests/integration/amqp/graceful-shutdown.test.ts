/** A graceful shutdown closes each AMQP connection with connection.close, as the broker's own log shows. */

import { AmqpConnection } from '#amqp/connection';
import { AmqpSession } from '#amqp/session';
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster } from '#tests/support/real/cluster';
import { TcpProxy } from '#tests/support/real/tcp-proxy';
import { PrivateNode } from './private-node';
import { testWithPrivateNode } from './with-private-node';

const ABRUPT = 'client unexpectedly closed TCP connection';

let broker: PrivateNode;
afterAll(() => broker?.stop());

/**
 * Resolves with what the broker has logged about the nodes' connections during `play`, once they have all
 * ended. Only the nodes name theirs: the log may still lag behind the launcher's readiness check.
 */
async function brokerLogOf(env: Record<string, string>, play: (cluster: RealCluster) => Promise<unknown>) {
  broker ??= await PrivateNode.launch();
  const start = broker.log.length;
  await onCluster({ env, brokerUrl: broker.url }, async (cluster) => {
    const master = await cluster.start();
    expect((await master.post({ message: 'a', w: 3 })).status).toBe(201);
    await play(cluster);
  })();
  return eventually('the broker has logged the end of every connection', () => {
    const log = broker.log.slice(start);
    const named = log.match(/<[\d.]+>(?= \(.*\) has a client-provided name)/g) ?? [];
    expect(named.length).toBeGreaterThanOrEqual(3);
    expect(named.filter((id) => !log.includes(`closing AMQP connection ${id}`))).toEqual([]);
    return log
      .split('\n')
      .filter((line) => named.some((id) => line.includes(id)))
      .join('\n');
  });
}

async function stopAll(cluster: RealCluster) {
  for (const node of cluster.nodes.toReversed()) expect(await node.stop()).toEqual({ code: 0, signal: null });
}

testWithPrivateNode.each([
  ...beyondCiSample(['fixed roles', {}]),
  ['an append queue and a committed stream', { APPEND_QUEUE: 'true', COMMITTED_STREAM: 'true' }],
  ['promotable nodes', { PROMOTABLE: 'true' }],
])('a graceful shutdown with %s leaves no warning at the broker', async (_, env) => {
  expect(await brokerLogOf(env, stopAll)).not.toContain(ABRUPT);
});

testWithPrivateNode('a standby that waits for the lock shuts down without a warning at the broker', async () => {
  const log = await brokerLogOf({}, async (cluster) => {
    const standby = await cluster.startMaster({ NODE_ID: 'standby' });
    await eventually('it is a standby', async () => expect((await standby.health()).status).toBe('standby'));
    await stopAll(cluster);
  });
  expect(log).not.toContain(ABRUPT);
});

testWithPrivateNode('a crash does leave that warning', async () => {
  expect(await brokerLogOf({}, (cluster) => cluster.master.kill())).toContain(ABRUPT);
});

testWithPrivateNode('a half-open connection does not delay the close of the one that holds the lock', async () => {
  broker ??= await PrivateNode.launch();
  const proxy = await TcpProxy.open(broker.url);
  const options = { ca: null, heartbeatS: 60, name: 'test', timeoutMs: 30_000, signal: new AbortController().signal };
  const publish = await AmqpConnection.open({ ...options, url: proxy.url });
  const consume = await AmqpConnection.open({ ...options, url: broker.url });
  const session = new AmqpSession(publish, consume);
  try {
    await Promise.all([session.openEssential('publish', 'entries'), session.openEssential('consume', 'lock')]);
    proxy.freeze();
    const closed = session.close(20_000);
    await consume.ended;
    expect(publish.isOpen).toBe(true);
    proxy.heal();
    await closed;
  } finally {
    await proxy.close();
  }
});
