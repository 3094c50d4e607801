/** Every node knows that a trim ended with positions: after restarts, snapshots and a restore. */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { RlogClient } from '#client/client';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealNode } from '#tests/support/real/cluster';
import { runRlog } from '#tests/support/run-rlog';

const position = (expectedVersion: number) => ({ stream: 'mailer', expectedVersion, position: 0, message: '{}' });

const untilTrimmed = (node: RealNode, range: object) =>
  eventually(
    `${node.id} knows the trim`,
    async () => expect((await node.get('/messages?from=1')).json()).toMatchObject({ status: 410, ...range }),
    { withinMs: 30_000 },
  );

test(
  'retention, which writes no trim record',
  onCluster({ secondaries: ['secondary-1'], env: { RETENTION_AGE: '1s' } }, async (cluster) => {
    const range = { first: 4, lastInput: 1 };
    const master = await cluster.start();
    await new RlogClient({ urls: [master.url] }).appendMany(['input', position(0), position(1)], { w: 'all' });
    await Promise.all(cluster.nodes.map((node) => untilTrimmed(node, range)));
    const file = join(cluster.dataDirOf('master'), '..', 'log.backup');
    const rlog = (...args: string[]) => runRlog(args, { environment: { RLOG_URL: master.url } });
    expect(await rlog('backup', file)).toMatchObject({ code: 0 });

    await Promise.all(cluster.nodes.map((node) => node.kill()));
    const alone = await cluster.startSecondary('secondary-1');
    await untilTrimmed(alone, range);

    await alone.kill();
    for (const { id } of cluster.nodes) rmSync(cluster.dataDirOf(id), { recursive: true });
    await cluster.loseBrokerData();
    const { out } = await rlog('restore', file, '--data', cluster.dataDirOf('master'), '--json');
    const named = { LOG_ID: JSON.parse(out).log };
    const restored = [cluster.startMaster(named), cluster.startSecondary('secondary-1', named)];
    await Promise.all(restored.map(async (node) => untilTrimmed(await node, range)));
  }),
);

test(
  "an operator's trim, which a node also receives in a snapshot",
  onCluster({}, async (cluster) => {
    const master = await cluster.start();
    const log = new RlogClient({ urls: [master.url] });
    await log.appendMany(['input', position(0), position(1)], { w: 'all' });
    await log.call('POST', '/log/trim', { before: 3 });
    await log.appendMany([position(2)], { w: 'all' });
    await untilTrimmed(master, { first: 3, lastInput: 1 });
    await log.call('POST', '/log/trim', { before: 5 });
    await untilTrimmed(master, { first: 5, lastInput: 1 });
    await untilTrimmed(cluster.node('secondary-1'), { first: 5, lastInput: 1 });
    await untilTrimmed(cluster.node('secondary-2'), { first: 5, lastInput: 1 });

    await log.appendMany([position(3)], { w: 'all' });
    // The purge puts both records into the master's base.
    await log.call('POST', '/log/trim', { before: 6, purge: true });
    for (const id of cluster.secondaryIds) {
      await cluster.node(id).kill();
      rmSync(cluster.dataDirOf(id), { recursive: true });
      await untilTrimmed(await cluster.startSecondary(id), { first: 6, lastInput: 1 });
      await cluster.untilAllVote();
    }
    await log.append('last', { w: 'all' });
  }),
);
