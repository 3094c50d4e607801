/**
 * Clients that outlive the outage of an erasure, which changes the epochs in their receipts.
 *
 * In CI, tests/unit/shared/storage/backup/lineage.system.test.ts checks receipts and tokens over chains of
 * restores.
 */
import { RlogClient } from '#client/client';
import { all } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { onCluster } from '#tests/support/real/cluster';
import { eraseStream, replaceLog, rlog } from '#tests/support/real/erasure';

it(
  'sessions and writers continue after a trim, two erasures and a failover, unless their entry was lost',
  onCluster({ env: { PROMOTABLE: 'true' } }, async (cluster) => {
    const master = await cluster.start();
    const log = new RlogClient({ urls: cluster.nodes.map(({ url }) => url), retryMs: 120_000 });
    const clients = async (name: string) => {
      const [session, writer] = [log.session(), log.writer()];
      await writer.append(name, { w: 'all' });
      return { session, writer, receipt: await session.append(name, { stream: 'user', w: 'all' }) };
    };
    const [trimmed, kept] = [await clients('trimmed'), await clients('kept')];
    await eventually('the log is trimmed', () => rlog(master, 'trim', '3', '--yes'));
    await eraseStream(cluster, 'user');
    const between = await clients('between');
    const backup = cluster.dataDirOf('last');
    await rlog(master, 'backup', backup);
    const lost = await clients('lost');
    await replaceLog(cluster, backup, '--erase-stream', 'user');
    await clients('in their place');
    await cluster.master.kill();

    for (const { session, writer } of [trimmed, kept, between]) {
      expect(await writer.append('next', { w: 'majority' })).toMatchObject({ repeated: false });
      expect(await all(session.read({ from: 3, limit: 1 }))).toMatchObject([{ message: 'kept' }]);
    }
    expect(await log.waitFor(kept.receipt, { w: 'majority' })).toMatchObject({ seq: 4 });
    await expect(lost.writer.append('next')).rejects.toMatchObject({ kind: 'predecessor-lost' });
    await expect(all(lost.session.read({ from: 3 }))).rejects.toMatchObject({ kind: 'other-history' });
  }),
);
