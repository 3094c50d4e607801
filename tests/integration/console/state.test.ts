/** What the console lives on, at real nodes: the state of all as one of them tells it, and its way to them. */
import type { MasterReport } from '#node/state/report';
import { WatchedState } from '#tests/support/http/state-events';
import { onCluster } from '#tests/support/real/cluster';

/** People are to see it within a second: some 200 ms on a quiet machine. A busy one may take longer. */
const SEEN_MS = 5_000;
const OPERATOR = { Authorization: 'Bearer operator' };

it(
  'whoever watches a secondary sees every node, who waits for what, a death and a return',
  onCluster({}, async (cluster) => {
    const master = await cluster.start(['secondary-1']);
    const closed = await cluster.startSecondary('secondary-2', { API_TOKEN: 'operator' });
    await cluster.ready(master);
    const { url } = cluster.node('secondary-1');
    const [stranger, operator] = [new WatchedState(url), new WatchedState(url, '', OPERATOR)];
    await operator.until('all nodes can be read', (nodes) =>
      expect(nodes).toMatchObject({
        master: { role: 'master', status: 'ok' },
        'secondary-1': { role: 'secondary', status: 'ok' },
        'secondary-2': { role: 'secondary', status: 'ok' },
      }),
    );
    await stranger.until('a node that asks for a token cannot be', (nodes) => expect(nodes['secondary-2']).toBeNull());
    expect(stranger.nodes.master).toMatchObject({ role: 'master' });
    await stranger.end();

    await cluster.node('secondary-1').ask({
      method: 'PUT',
      path: '/nodes/secondary-2/faults',
      headers: { ...OPERATOR, 'Content-Type': 'application/json' },
      body: JSON.stringify({ paused: true }),
    });
    const append = cluster.node('secondary-1').ask({
      method: 'POST',
      path: '/nodes/master/messages',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ message: 'm', w: 'all', id: 'blocked' }),
    });
    await operator.until('the append waits for secondary-2', ({ master: known }) => {
      const { waiting, waitingCount } = known as MasterReport;
      expect([waitingCount, waiting]).toEqual([
        1,
        [{ seq: 1, id: 'blocked', w: 3, acks: ['master', 'secondary-1'], sinceMs: expect.any(Number) }],
      ]);
    });

    await closed.kill();
    await operator.until('it is gone', (nodes) => expect(nodes['secondary-2']).toBeNull(), SEEN_MS);
    const { port } = new URL(closed.url);
    await cluster.startSecondary('secondary-2', { API_TOKEN: 'operator', HTTP_PORT: port });
    await operator.until('it is back', (nodes) => expect(nodes['secondary-2']).not.toBeNull(), SEEN_MS);
    // With its faults the killed process has lost its pause.
    expect((await append).json()).toMatchObject({ seq: 1, acks: ['master', 'secondary-1', 'secondary-2'] });

    await master.kill();
    await operator.until('the master is gone', (nodes) => expect(nodes.master).toBeNull(), SEEN_MS);
    await operator.until('the secondary reports the entry', (nodes) =>
      expect(nodes['secondary-2']).toMatchObject({ applied: 1 }),
    );
    await operator.end();
  }),
);
