/** A restored log of promotable nodes takes its former members, whichever node leads it first. */
import { controlRecord } from '#protocol/record';
import { SimCluster } from '../support/fakes/sim-cluster';

const NODES = ['a', 'b', 'c'];
const LOG = '0123456789abcdef';

/** Returns a cluster without SECONDARIES, in which `node` has the folder that `rlog restore` writes. */
function restoredAt(node: string, seed: number): SimCluster {
  const cluster = new SimCluster({ promotable: NODES, seed });
  Object.assign(cluster.world.options, { secondaries: [] });
  cluster.logId = LOG;
  const disk = cluster.world.diskOf(node);
  const self = { node, store: disk.store };
  const formerMembers = NODES.filter((each) => each !== node);
  const durableRecords = [
    controlRecord({ index: 1, epoch: 1, seq: 0 }, { control: 'epoch', reign: LOG, ...self }),
    controlRecord(
      { index: 2, epoch: 1, seq: 0 },
      { control: 'members', voters: [self], members: [], nodes: [node], formerMembers },
    ),
  ];
  const hardState = { epoch: 1, reign: LOG, votedFor: `${node}/${disk.store}`, log: LOG, identity: LOG, commit: 2 };
  disk.restore({ base: 0, store: disk.store, durableRecords, hardState });
  return cluster;
}

describe.each(NODES)('restored at %s', (node) => {
  test.each([1, 2, 3])('all three nodes hold the first acknowledged entry, and get votes (seed %i)', (seed) => {
    const cluster = restoredAt(node, seed);
    cluster.start(...NODES);
    const requests: number[] = [];
    cluster.runUntil('an append is acknowledged', () => {
      if (requests.some((request) => cluster.answerOf(request) === 'acknowledged')) return true;
      if (cluster.leader !== null) requests.push(cluster.append('m', 'all', 'id', cluster.leader));
      return false;
    });
    expect(NODES.map((each) => cluster.messages(each))).toEqual([['m'], ['m'], ['m']]);
    cluster.runUntil('all vote', () => cluster.masterOf(cluster.leader as string).view.committedVoters.length === 3);
  });

  test('that node acknowledges nothing alone', () => {
    const cluster = restoredAt(node, 1);
    cluster.start(node);
    cluster.runUntil('it leads', () => cluster.world.masterOf(node)?.machine.view.phaseName === 'leader');
    const request = cluster.append('m', 'all', null, node);
    cluster.run(1_000);
    expect(cluster.answerOf(request)).toBe('no-quorum');
  });
});

test('the operator can remove former members that never start', () => {
  const cluster = restoredAt('a', 1);
  cluster.start('a');
  cluster.runUntil('it has its members', () => cluster.world.masterOf('a')?.machine.view.members.length === 2);
  for (const [request, node] of ['b', 'c'].entries()) cluster.tellMaster('a', { type: 'remove', request, node });
  cluster.runUntil('it takes appends', () => cluster.leader === 'a');
  expect(cluster.masterOf('a').view.members).toEqual([]);
});
