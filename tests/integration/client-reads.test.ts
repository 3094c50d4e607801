/** The client's reads against real nodes that cut a reader off, are removed, or lose an entry. */
import { RlogClient } from '#client/client';
import { eventually } from '../support/eventually';
import { brokerUrl, onCluster, type RealNode } from '../support/real/cluster';
import { TcpProxy } from '../support/real/tcp-proxy';

const clientOf = (...nodes: RealNode[]) => new RlogClient({ urls: nodes.map(({ url }) => url) });

const untilStale = (node: RealNode, reason: string) =>
  eventually(`${node.id} is stale`, async () => {
    const { headers } = await fetch(`${node.url}/messages?limit=1`, { method: 'HEAD' });
    expect(headers.get('Rlog-Stale')).toBe(reason);
  });

it(
  'a slow reader gets every entry, readers leave a removed node, and the last secondary serves stale reads',
  onCluster({ env: { STALLED_AFTER_MS: '1000' } }, async (cluster) => {
    const master = await cluster.start();
    const [first, second] = [cluster.node('secondary-1'), cluster.node('secondary-2')];
    const client = clientOf(first, master);
    // More than the socket buffers take.
    const count = 320;
    await Promise.all(Array.from({ length: count }, () => client.append('x'.repeat(50_000), { w: 'all' })));
    const seqs: number[] = [];
    for await (const { seq } of clientOf(first).read({ committed: false })) {
      if (seq === 1)
        await first.process.line('that it cut the reader off', ({ event }) => event === 'http.reader-cut-off');
      seqs.push(seq);
    }
    expect(seqs).toEqual(Array.from({ length: count }, (_, at) => at + 1));

    const tail = client.tail({ from: count });
    await tail.next();
    await client.call('DELETE', '/members/secondary-1');
    await untilStale(first, 'removed');
    const session = clientOf(first).session();
    const { seq } = await session.append('later', { w: 'all' });
    expect(await session.get(seq)).toMatchObject({ message: 'later' });
    expect((await tail.next()).value).toMatchObject({ entry: { message: 'later' } });
    await tail.return();

    await eventually('the last secondary knows of the commit', async () => {
      expect(await clientOf(second).get(seq, { linearizable: false })).not.toBeNull();
    });
    await master.kill();
    await untilStale(second, 'no-master');
    const impatient = new RlogClient({ urls: [first.url, master.url, second.url], retryMs: 500 });
    await expect(impatient.get(seq)).rejects.toThrow('linearizable: false');
    expect(await clientOf(first, master, second).get(seq, { linearizable: false })).toMatchObject({ message: 'later' });
  }),
);

it(
  'an entry that is lost with its master is never confused with the next one of its seq',
  onCluster({}, async (cluster) => {
    const link = await TcpProxy.open(brokerUrl());
    try {
      const secondaries = cluster.secondaryIds.map((id) => cluster.startSecondary(id));
      const [former] = await Promise.all([cluster.startMaster({ AMQP_URL: link.url }), ...secondaries]);
      await cluster.ready(former);
      await cluster.untilAllVote();
      const next = await cluster.startMaster({ NODE_ID: 'standby', STANDBY: 'true' });
      const client = clientOf(former, next);
      await client.append('shared', { w: 'all' });
      link.partition();
      const { seq } = await client.append('mine', { w: 1 });
      const waited = client.waitFor(seq).catch((error: unknown) => error);
      link.cut('RST');

      const theirs = await clientOf(next).append('theirs', { w: 'majority' });
      expect(theirs.seq).toBe(seq);
      await expect(clientOf(former).get(theirs, { timeoutMs: 100 })).rejects.toMatchObject({ name: 'TimeoutError' });
      expect(await clientOf(former, next).get(theirs)).toMatchObject({ message: 'theirs' });
      expect(await waited).toMatchObject({ kind: 'other-history' });
    } finally {
      await link.close();
    }
  }),
);
