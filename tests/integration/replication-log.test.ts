/** LOG_REPLICATION on real nodes. The demo's test covers gaps, redeliveries and duplicates. */
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealNode } from '#tests/support/real/cluster';

const linesOf = ({ process }: RealNode) => process.lines.filter(({ event }) => `${event}`.startsWith('replication.'));

it(
  'an append is logged step by step on every node, by its seq and without its text',
  onCluster({ env: { LOG_REPLICATION: 'true' } }, async (cluster) => {
    const master = await cluster.start();
    await cluster.untilAllVote();
    await master.post({ message: 'secret text', id: 'secret id', stream: 'secret', w: 3 });
    await Promise.all(cluster.nodes.map((node) => node.stop()));
    const line = (step: string, facts = {}) => ({ level: 30, event: `replication.${step}`, seq: 1, ...facts });
    const acknowledged = line('acknowledged', { peer: expect.stringMatching(/^secondary-[12]$/) });
    const answered = line('answered', { w: 3 });
    expect(linesOf(master)).toMatchObject([line('appended'), line('published'), acknowledged, acknowledged, answered]);
    for (const node of cluster.nodes) {
      const steps = linesOf(node).map(({ event }) => event);
      if (node !== master)
        expect(steps).toEqual(expect.arrayContaining(['replication.received', 'replication.stored']));
      expect(JSON.stringify(node.process.lines)).not.toContain('secret');
    }
  }),
);

it(
  'under load the summaries count every append that has no line',
  onCluster({ secondaries: [], env: { LOG_REPLICATION: 'true' } }, async (cluster) => {
    const master = await cluster.start();
    await Promise.all(Array.from({ length: 200 }, () => master.post({ message: 'load', w: 1 })));
    await eventually('all answers are logged', () => {
      const counts = linesOf(master).map(
        ({ event, counts }) => counts?.answered ?? Number(event === 'replication.answered'),
      );
      expect(counts.reduce((sum, count) => sum + count, 0)).toBe(200);
    });
    expect(linesOf(master).map(({ event }) => event)).toContain('replication.summary');
  }),
);

it(
  'it is off by default',
  onCluster({ secondaries: ['secondary-1'] }, async (cluster) => {
    const master = await cluster.start();
    expect((await master.post({ message: 'quiet', w: 2 })).status).toBe(201);
    await Promise.all(cluster.nodes.map((node) => node.stop()));
    expect(cluster.nodes.flatMap(linesOf)).toEqual([]);
  }),
);
