/** In-memory logs with fixed roles: histories in which appends must resume, and what is said when they cannot. */
import { SimCluster } from '../support/fakes/sim-cluster';

const TWO = ['a', 'b'];
const FOUR = ['a', 'b', 'c', 'd'];

const refusalOf = (cluster: SimCluster) => cluster.masterMachine.view.refusal(cluster.now)?.detail ?? null;

function started(secondaries: readonly string[], up = secondaries): SimCluster {
  const cluster = new SimCluster({ inMemory: true, secondaries });
  cluster.start('master', ...up);
  cluster.run(8_000);
  return cluster;
}

function stop(cluster: SimCluster, ...nodes: string[]): void {
  cluster.kill(...nodes);
  for (const node of nodes) cluster.wipe(node);
}

function start(cluster: SimCluster, ...nodes: string[]): void {
  cluster.start(...nodes);
  cluster.run(15_000);
}

test('a master that reconnected before its election readmits', () => {
  const cluster = started(TWO, []);
  cluster.broker.severNode('master');
  cluster.run(3_000);
  start(cluster, ...TWO);
  expect(refusalOf(cluster)).toBeNull();
  stop(cluster, ...TWO);
  start(cluster, ...TWO);
  expect(refusalOf(cluster)).toBeNull();
});

test('a master keeps its lock while voters are down and members without a vote are up', () => {
  const cluster = started(TWO);
  cluster.tellMaster('master', { type: 'remove', node: 'a', request: cluster.world.nextRequest() });
  cluster.run(1_000);
  stop(cluster, 'b');
  cluster.tellMaster('master', { type: 'admit', node: 'a', request: cluster.world.nextRequest() });
  cluster.run(15_000);
  start(cluster, 'b');
  expect(refusalOf(cluster)).toBeNull();
});

test('a voter that this master has never heard may be on disk, so the refusal asks for a force', () => {
  const cluster = started(FOUR);
  stop(cluster, 'master', 'd');
  start(cluster, 'master');
  stop(cluster, 'a', 'b');
  start(cluster, 'a', 'b', 'd');
  expect(refusalOf(cluster)).toMatch(/not every voter is known to have LOG_STORE=memory.*rlog force/);
});

test('a master that cannot readmit does not promise that a restart ends the refusal', () => {
  const cluster = started(TWO);
  stop(cluster, ...TWO);
  cluster.broker.severNode('master');
  cluster.run(10_000);
  expect(refusalOf(cluster)).toMatch(/force/);
});

test('what-if asks for no force where restarted secondaries are readmitted', () => {
  const cluster = started(TWO);
  expect(cluster.masterMachine.view.whatIf(cluster.now, TWO)).toMatchObject({
    writable: false,
    why: expect.stringMatching(/^(?!.*forces).*readmitted/),
  });
});

test('a master that has restarted with a secondary reports no quorum, and asks for a force', () => {
  const cluster = started(TWO);
  stop(cluster, 'master', 'a');
  start(cluster, 'master', 'a');
  const { ok } = cluster.masterMachine.view.commitQuorum;
  expect(ok).toBe(false);
  // Also while it releases its lock for a standby to try.
  for (let look = 0; look < 40; look += 1) {
    expect(refusalOf(cluster)).toMatch(
      /^Waiting for votes from the former stores of node "master", a, or .*rlog force\)\.$/,
    );
    expect(cluster.masterMachine.view.link.connected).toBe(true);
    cluster.run(500);
  }
});

test.each([1, 2, 3])('a standby on disk is not elected with the vote of a replaced store (seed %i)', (seed) => {
  const cluster = new SimCluster({ inMemory: true, secondaries: FOUR, seed });
  const cut = (...nodes) => nodes.map((node) => cluster.cut(node));
  const reconnect = (...nodes) => nodes.map((node) => cluster.reconnect(node));
  start(cluster, 'master', ...FOUR);
  cluster.world.options.inMemory = false;
  start(cluster, 'standby');
  cluster.world.options.inMemory = true;

  cut('master', 'b', 'c', 'd');
  let hasVote = false;
  cluster.world.onStep = (node, { message }) => {
    hasVote ||= node === 'standby' && message?.type === 'vote' && message.granted;
  };
  cluster.runUntil('a has voted for the standby', () => hasVote);
  cut('standby');
  stop(cluster, 'a');
  reconnect('master', 'b', 'c', 'd');
  cluster.run(6_000);

  cut('c', 'd');
  const request = cluster.append('acknowledged', 'majority');
  cluster.run(100);
  cut('b');
  cluster.start('a');
  cluster.runUntil('the new store of a counts', () => cluster.answerOf(request) === 'acknowledged');

  for (const node of ['c', 'd']) cluster.delay(node, 1_000);
  cut('master', 'a');
  reconnect('standby', 'c', 'd');
  cluster.run(10_000);
  reconnect('b');
  cluster.runUntil('the standby leads', () => cluster.masterOf('standby').view.refusal(cluster.now) === null);
  expect(cluster.messages('standby')).toEqual(['acknowledged']);
});
