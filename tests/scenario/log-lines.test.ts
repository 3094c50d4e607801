/** A condition is logged when it changes, however often its message is repeated. */
import { SimCluster } from '../support/fakes/sim-cluster';

test('a start logs each join, vote and epoch once, and a restart logs the join again', () => {
  const cluster = new SimCluster();
  const events: string[] = [];
  cluster.world.onStep = (node, _event, effects) => {
    for (const effect of effects) if (effect.do === 'trace') events.push(`${node} ${effect.event}`);
  };
  const count = (line: string) => events.filter((each) => each === line).length;
  cluster.start('master', ...cluster.members);
  cluster.run(5_000);
  const lines = ['master member.joined', 'secondary-1 vote.granted', 'secondary-1 leader.followed'];
  expect(lines.map(count)).toEqual([2, 1, 1]);
  cluster.kill('secondary-1');
  cluster.run(5_000);
  cluster.start('secondary-1');
  cluster.run(5_000);
  expect(lines.map(count)).toEqual([3, 1, 1]);
});
