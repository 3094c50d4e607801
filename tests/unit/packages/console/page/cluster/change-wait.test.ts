import { changeWait } from '#console/page/cluster/change-wait';
import { clusterView, masterView, nodeView } from '#tests/support/console-view';

test.each([
  ['s1', ['Healthy', 'stopped'], 's2'],
  ['s2', ['Healthy', 'stopped'], null],
  ['s1', ['Healthy', 'unreported'], null],
  ['s1', ['Healthy', 'Healthy', 'Unhealthy', 'stopped'], '1 of s3 and s4'],
  ['s1', ['Healthy', 'Healthy', 'Healthy', 'stopped'], null],
])('the removal of %s among %j waits for %s', (node, states, awaited) => {
  const nodes = [masterView(), ...states.map((state, at) => nodeView(`s${at + 1}`, { state }))];
  const wait = changeWait({ kind: 'remove', node }, clusterView({ nodes }));
  expect(wait && /waits for (.*), because/.exec(wait)[1]).toBe(awaited);
});
