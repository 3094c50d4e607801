/** The step of an erasure that clears the broker's disk (docs/operations/erasure.md). */
import { join } from 'node:path';
import { RlogClient } from '#client/client';
import { filesWith } from '#tests/support/files-with';
import { onCluster } from '#tests/support/real/cluster';
import { restoreLog, rlog, startRestored } from '#tests/support/real/erasure';
import { PrivateNode } from '../amqp/private-node';
import { testWithPrivateNode } from '../amqp/with-private-node';

const SECRET = 'hunter2';

testWithPrivateNode('a secret outlives its deleted queues, but not a cleared broker', async () => {
  const broker = (await PrivateNode.launch()) as PrivateNode;
  const env = { QUEUE_TYPE: 'quorum', COMMITTED_STREAM: 'true', APPEND_QUEUE: 'true' };
  await onCluster({ brokerUrl: broker.url, secondaries: ['secondary-1'], env }, async (cluster) => {
    const log = new RlogClient({ urls: [(await cluster.start()).url], retryMs: 120_000 });
    const [backup, definitions] = [cluster.dataDirOf('backup'), join(broker.dataDir, 'exported.json')];
    await broker.ctl('add_user', 'operator', 'password');
    await log.append(SECRET, { stream: 'user', w: 'all' });
    await rlog(cluster.master, 'backup', backup);
    const id = await restoreLog(cluster, backup, '--erase-stream', 'user');
    expect(filesWith(broker.dataDir, SECRET)).not.toEqual([]);

    expect(await broker.ctl('list_queues')).toMatch(/messages\n\S+\.appends\t0\s*$/);
    await broker.ctl('export_definitions', definitions);
    await broker.server.halt();
    await broker.server.wipe();
    await broker.server.start();
    await broker.ctl('import_definitions', definitions);

    await startRestored(cluster, id);
    await log.append('next', { w: 'all' });
    expect(await cluster.agreed(2)).toMatchObject([{ message: '' }, { message: 'next' }]);
    expect(await broker.ctl('list_users')).toContain('operator');
    await broker.server.halt();
    expect(filesWith(broker.dataDir, SECRET)).toEqual([]);
  })().finally(() => broker.stop());
});
