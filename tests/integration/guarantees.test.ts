/** What a client can learn and demand of the log's state, on real processes. */
import { eventually } from '../support/eventually';
import { onCluster, type RealNode } from '../support/real/cluster';

const ALL_DONE = { masterOnly: 0, belowMajority: 0, oldestMs: 0 };

async function jsonOf(node: RealNode, path: string): Promise<Record<string, unknown>> {
  return (await node.get(path)).json();
}

it(
  'a client can expect a head, ask for the history of an entry, and read what no failover takes back',
  onCluster({}, async (cluster) => {
    const master = await cluster.start();
    const rivals = Array.from({ length: 8 }, (_, at) => master.post({ message: `seat ${at}`, w: 3, expectedSeq: 0 }));
    const statuses = (await Promise.all(rivals)).map(({ status }) => status).sort();
    expect(statuses).toEqual([201, ...Array(7).fill(409)]);

    await eventually('the history is complete', async () => {
      const { acks, ...history } = await jsonOf(master, '/messages/1/history');
      const times = { storedMs: expect.any(Number), publishedMs: expect.any(Number), confirmedMs: expect.any(Number) };
      expect(history).toMatchObject({ ...times, committedMs: expect.any(Number), requestId: expect.any(String) });
      expect((acks as { node: string }[]).map(({ node }) => node).sort()).toEqual(cluster.secondaryIds);
    });
    expect(await jsonOf(master, '/health')).toMatchObject({ exposure: ALL_DONE, young: [], foreign: [] });
    expect((await master.entries('?linearizable=true')).length).toBe(1);
    expect(await cluster.node('secondary-1').entries('?linearizable=true')).toHaveLength(1);
    const elsewhere = await cluster.node('secondary-1').get('/consumers?linearizable=true');
    expect([elsewhere.status, elsewhere.headers.location]).toEqual([
      307,
      `${master.url}/in-log/${(await master.health()).log}/consumers?linearizable=true`,
    ]);

    for (const id of cluster.secondaryIds) await cluster.node(id).setFaults({ paused: true });
    expect((await master.post({ message: 'on the master alone', w: 1 })).status).toBe(201);
    expect(await jsonOf(master, '/health')).toMatchObject({ exposure: { masterOnly: 1, belowMajority: 1 } });
    expect((await master.get('/messages?linearizable=true&timeoutMs=200')).status).toBe(504);
    const atRisk = { from: 2, to: 2, count: 1 };
    // Two voters would remain, but this cluster has no standby for them to elect.
    expect(await jsonOf(master, '/members/what-if?lose=master')).toMatchObject({ canElect: false, atRisk });
    const both = `/members/what-if?lose=${cluster.secondaryIds.join(',')}`;
    expect(await jsonOf(master, both)).toMatchObject({ canElect: false, writable: false, atRisk: null });
  }),
);
