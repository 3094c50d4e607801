/** Ready means safe: what holds once every node has been seen ready. */
import { SimCluster } from '../support/fakes/sim-cluster';

const NAMES = ['a', 'b', 'c', 'd', 'e'];

function isReady({ world, now }: SimCluster, node: string): boolean {
  return world.secondaryOf(node)?.machine.ready ?? world.masterOf(node)?.machine.view.whyNotReady(now) === null;
}

/** Probes as a start script does: a node that was ready once is not asked again. */
function startUntilReady(cluster: SimCluster, nodes: readonly string[], meanwhile?: () => void): void {
  cluster.start(...nodes);
  let waiting = nodes;
  const probe = () => {
    meanwhile?.();
    waiting = waiting.filter((node) => !isReady(cluster, node));
    return waiting.length === 0;
  };
  cluster.runUntil(`${nodes} are ready`, probe, 10_000);
}

function votersAt(cluster: SimCluster, master: string): string[] {
  return [...cluster.masterOf(master).view.committedVoters].sort();
}

describe.each([3, 4, 5])('%i promotable nodes', (count) => {
  const nodes = NAMES.slice(0, count);

  test.each(nodes)('survive the loss of %s as soon as each was ready', (lost) => {
    for (const seed of [1, 2, 3]) {
      const cluster = new SimCluster({ promotable: nodes, seed, faults: { storeMs: 40 } });
      startUntilReady(cluster, nodes);
      expect(votersAt(cluster, 'a')).toEqual(nodes);
      cluster.kill(lost);
      cluster.runUntil('a master is elected', () => cluster.leader !== null, 10_000);
      const request = cluster.append('m', 'majority', null, cluster.leader as string);
      cluster.runUntil('it commits', () => cluster.answerOf(request) === 'acknowledged', 5_000);
    }
  });

  test.each(nodes.slice(1))('are ready without %s, and stay so while it joins', (late) => {
    const cluster = new SimCluster({ promotable: nodes, faults: { storeMs: 40 } });
    const others = nodes.filter((node) => node !== late);
    startUntilReady(cluster, others);
    expect(cluster.masterOf('a').view.isConfigurationComplete).toBe(false);
    startUntilReady(cluster, [late], () => expect(others.filter((node) => !isReady(cluster, node))).toEqual([]));
    expect(votersAt(cluster, 'a')).toEqual(nodes);
    expect(cluster.masterOf('a').view.isConfigurationComplete).toBe(true);
  });
});

test.each(['master', 'secondary-1'])('%s with a new disk is ready only once that disk has the vote', (node) => {
  const cluster = new SimCluster({ faults: { storeMs: 40 } });
  startUntilReady(cluster, ['master', ...cluster.members]);
  cluster.kill(node);
  cluster.wipe(node);
  startUntilReady(cluster, [node]);
  const { outline, commitIndex } = cluster.masterMachine.view;
  expect(outline.committedVoters(commitIndex)).toContainEqual({ node, store: cluster.world.diskOf(node).store });
});

test('members that always trail a busy master are promoted', () => {
  const cluster = new SimCluster();
  for (const node of cluster.members) cluster.slowStore(node, 30);
  startUntilReady(cluster, ['master', ...cluster.members], () => void cluster.append('m', 1));
  expect(votersAt(cluster, 'master')).toHaveLength(3);
});

test('an uncommitted configuration gives no votes', () => {
  const cluster = new SimCluster();
  for (const node of cluster.members) cluster.slowStore(node, 200);
  cluster.start('master', ...cluster.members);
  const { view } = cluster.masterMachine;
  cluster.runUntil('the configuration is appended', () => view.voters.length === 3);
  expect([view.committedVoters, view.isConfigurationComplete]).toEqual([['master'], false]);
  expect(cluster.members.map((node) => view.member(cluster.now, node).voter)).toEqual([false, false]);
  expect(cluster.members.map((node) => cluster.secondary(node).status)).toContain('catching-up');
});

test.each([false, true])(
  'SECONDARIES count before the log names them, as after a restore (disk full: %s)',
  (isFull) => {
    const cluster = new SimCluster({ secondaries: [] });
    startUntilReady(cluster, ['master']);
    cluster.append('old', 1, 'old');
    cluster.run(100);
    cluster.kill('master');
    cluster.answers.clear();
    Object.assign(cluster.world.options, { secondaries: ['b', 'c'] });
    cluster.slowStore('master', 10);
    cluster.start('master');
    const { view } = cluster.masterMachine;
    cluster.runUntil('it is elected', () => view.leadership !== null);
    for (let ms = 0; ms < 100; ms += 1) {
      if (isFull && view.phaseName === 'leader') cluster.fullDisks.add('master');
      for (const w of [1, 2, 'majority', 'all'] as const) cluster.append('new', w);
      cluster.append('old', 'all', 'old');
      expect(isReady(cluster, 'master')).toBe(false);
      cluster.run(1);
    }
    const answers = [...cluster.answers.keys()].map((request) => cluster.answerOf(request));
    expect(new Set(answers)).toEqual(new Set(['recovering', 'no-quorum']));
  },
);
