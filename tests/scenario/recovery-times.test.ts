/** The promised recovery times, in simulated time, so that a busy machine cannot change the result. */
import { SimCluster } from '../support/fakes/sim-cluster';

function started() {
  const cluster = new SimCluster();
  cluster.start('master', ...cluster.members);
  const voters = () => cluster.masterMachine.view.outline.newestConfiguration().members?.voters;
  cluster.runUntil('all are voters', () => voters()?.length === 3);
  const request = cluster.append('kept', 'all');
  cluster.runUntil('it is acknowledged', () => cluster.answerOf(request) === 'acknowledged');
  return cluster;
}

function msUntilWritable(cluster: SimCluster, node: string) {
  const isWritable = () => cluster.masterOf(node).view.refusal(cluster.now) === null;
  expect(isWritable()).toBe(false);
  const since = cluster.now;
  cluster.runUntil(`${node} accepts appends`, isWritable);
  return cluster.now - since;
}

test('a restarted master accepts appends within 2 s', () => {
  const cluster = started();
  cluster.kill('master');
  cluster.start('master');
  expect(msUntilWritable(cluster, 'master')).toBeLessThan(2_000);
});

test.each([
  { after: 'a power failure', down: ['secondary-1', 'secondary-2'], isWiped: false },
  { after: 'losing its disk', down: ['secondary-1'], isWiped: true },
])('after $after, a master accepts appends within 2 s of the last voter it needs', ({ down, isWiped }) => {
  const cluster = started();
  cluster.kill('master', ...down);
  if (isWiped) cluster.wipe('master');
  cluster.start('master');
  cluster.run(3_000);
  cluster.start('secondary-1');
  expect(msUntilWritable(cluster, 'master')).toBeLessThan(2_000);
});

test('a standby takes over within 10 s', () => {
  const cluster = started();
  cluster.start('standby');
  cluster.run(3_000);
  cluster.kill('master');
  expect(msUntilWritable(cluster, 'standby')).toBeLessThan(10_000);
});
