/** Linearizable reads during slow commits and outages: they succeed in time, or name the cause. */
import { SimCluster } from '../support/fakes/sim-cluster';

let readCount = 0;

function started(options = {}) {
  const cluster = new SimCluster(options);
  cluster.start('master', ...cluster.members);
  cluster.runUntil(
    'all are voters',
    () => cluster.leader !== null && cluster.masterMachine.view.isConfigurationComplete,
  );
  const request = cluster.append('m', 'all');
  cluster.runUntil('it is acknowledged', () => cluster.answerOf(request) === 'acknowledged');
  return cluster;
}

/** Begins a read, whose `outcome` is set when it ends. */
function begin(cluster, timeoutMs = 3_000, node = 'secondary-1') {
  const read = {};
  cluster.world.secondaryOf(node).read(`read-${readCount++}`, timeoutMs, (outcome) => Object.assign(read, outcome));
  return read;
}

function ended(cluster, read) {
  cluster.runUntil('the read ends', () => read.outcome !== undefined);
  return read;
}

test('a reply confirms a patient read although the read that it names has given up', () => {
  const cluster = started();
  for (const node of cluster.members) cluster.slowStore(node, 1_100);
  let patient = null;
  for (let step = 0; step < 50; step += 1) {
    cluster.append('m', 1);
    cluster.run(10);
    if (step === 20) patient = begin(cluster);
    begin(cluster, 1_000);
    cluster.run(90);
  }
  expect(ended(cluster, patient).outcome).toBe('confirmed');
});

test('a read names the voters for which a new master waits', () => {
  const secondaries = ['secondary-1', 'secondary-2', 'secondary-3', 'secondary-4'];
  const cluster = started({ secondaries });
  cluster.kill('master');
  cluster.start('master');
  cluster.runUntil('it is elected', () => cluster.masterMachine.view.leadership !== null);
  cluster.kill(...secondaries.slice(1));
  cluster.run(8_000);
  expect(cluster.masterMachine.view.phaseName).toBe('recovering');
  expect(ended(cluster, begin(cluster)).obstacle).toContain('secondary-4');
});

test('a read at a node that is no member says so', () => {
  const cluster = started();
  cluster.start('secondary-9');
  cluster.run(2_000);
  expect(ended(cluster, begin(cluster, 3_000, 'secondary-9')).obstacle).toContain('rlog members add secondary-9');
});

test('a master whose election an alarm has interrupted names the alarm', () => {
  const cluster = started();
  cluster.kill('master');
  cluster.start('master');
  cluster.runUntil('it campaigns', () => cluster.masterMachine.view.refusal(cluster.now).detail.includes('vote'));
  cluster.world.setBlocked(true);
  cluster.run(500);
  expect(cluster.masterMachine.view.refusal(cluster.now)).toMatchObject({
    problem: 'recovering',
    detail: expect.stringContaining('alarm'),
  });
});
