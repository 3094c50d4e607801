/** What somebody reads first who opens the console. */
import { headline } from '#console/page/state/headline';
import { clusterView, masterView, nodeView } from '#tests/support/console-view';

const away = nodeView('secondary-2', { state: 'stopped' });

test.each([
  ['nothing is wrong', {}, 'Accepts appends', 'All 3 nodes are up.'],
  [
    'a node is away',
    { nodes: [masterView({ state: 'degraded' }), nodeView('secondary-1'), away] },
    'Accepts appends, degraded',
    'secondary-2 is stopped. Appends that need every node wait.',
  ],
  [
    'a node follows, with another log',
    { nodes: [masterView(), nodeView('secondary-1', { state: 'foreign' })] },
    'Accepts appends, degraded',
    'secondary-1 holds another log.',
  ],
  [
    'a node is away, and an earlier node has another trouble',
    { nodes: [masterView(), nodeView('secondary-1', { state: 'foreign' }), away] },
    'Accepts appends, degraded',
    'secondary-1 holds another log and secondary-2 is stopped. Appends that need every node wait.',
  ],
  [
    'a majority is missing',
    { closed: { reason: 'no-quorum', detail: 'Long.', missing: ['secondary-1', 'secondary-2'] } },
    'No appends accepted',
    'Too few nodes are up without secondary-1 and secondary-2. Stale reads work.',
  ],
  [
    'enough nodes are up, but with new stores',
    {
      quorum: { required: 2, alive: 2, ok: false },
      closed: { reason: 'no-quorum', detail: 'Needs a force.', missing: ['secondary-2'] },
    },
    'No appends accepted',
    'Needs a force.',
  ],
  [
    'a majority is missing, and the master has another trouble',
    {
      nodes: [masterView({ state: 'read-only', trouble: '3 of 4 nodes are voters.' }), nodeView('secondary-1')],
      closed: { reason: 'no-quorum', detail: 'Long.', missing: ['secondary-2', 'secondary-3'] },
    },
    'No appends accepted',
    'Too few nodes are up without secondary-2 and secondary-3. Stale reads work.',
  ],
  [
    'all nodes are up, but the master calls the log degraded',
    { nodes: [masterView({ state: 'degraded', trouble: '1 of 2 nodes are voters.' }), nodeView('secondary-1')] },
    'Accepts appends, degraded',
    '1 of 2 nodes are voters.',
  ],
  [
    'the master cannot be read',
    { master: 'node-1', closed: undefined },
    'State unknown',
    'node-1 was heard as the master lately, but this page cannot read its state.',
  ],
  [
    'the log is closed for another reason while a node is missing',
    { closed: { reason: 'recovering', detail: 'Not ready yet.', missing: ['secondary-2'] } },
    'No appends accepted',
    'Not ready yet.',
  ],
  [
    'no node leads',
    { closed: { reason: 'no-master', detail: 'No node leads the log.', missing: [] } },
    'No appends accepted',
    'No node leads the log.',
  ],
] as const)('%s', (_, change, text, reason) => {
  expect(headline(clusterView(change))).toMatchObject({ text, reason });
});

test('after a failover, the node named master is not taken for the role', () => {
  const nodes = [masterView({ state: 'stopped' }), masterView({ id: 'secondary-1' }), nodeView('secondary-2')];
  const view = clusterView({ master: 'secondary-1', nodes });
  expect(headline(view).reason).toBe('Node "master" is stopped. Appends that need every node wait.');
  const closed = { reason: 'no-quorum', detail: 'Long.', missing: ['master', 'secondary-2'] };
  expect(headline({ ...view, closed }).reason).toBe(
    'Too few nodes are up without node "master" and secondary-2. Stale reads work.',
  );
});
