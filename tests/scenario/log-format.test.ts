/** Every log gets its format record: a new one at its bootstrap, and one of format 2 from its next master. */
import { ControlWriter } from '#master/core/leadership/control-writer';
import { writeOldLog } from '#simulator/model/old-log';
import { SimCluster, type SimOptions } from '../support/fakes/sim-cluster';

const ALL = ['master', 'secondary-1', 'secondary-2'];
const OLD = ['one', 'two', 'uncommitted'];
const SHAPES: [string, string[], SimOptions][] = [
  ['three nodes', ALL, {}],
  ['an absent secondary', ALL.slice(0, 2), {}],
  ['a sole master', ['master'], { secondaries: [] }],
  ['promotable nodes', ['a', 'b', 'c'], { promotable: ['a', 'b', 'c'] }],
  ['QUORUM_APPEND=false', ['master'], { quorumAppend: false }],
];

afterEach(() => jest.restoreAllMocks());

function withOldLog(options: SimOptions = {}): SimCluster {
  const cluster = new SimCluster(options);
  writeOldLog(cluster.world, { texts: OLD, committed: 2 });
  return cluster;
}

function settle(cluster: SimCluster): void {
  cluster.runUntil('a master leads', () => cluster.leader !== null);
  cluster.run(3_000);
}

const kinds = (cluster: SimCluster, node = 'master') =>
  cluster.recordsOf(node).map(({ control }) => control?.control ?? 'entry');

/**
 * A unit in a stream is accepted, and follows the old entries and exactly one format record on every node.
 */
function expectMigrated(cluster: SimCluster, nodes = ALL): void {
  settle(cluster);
  const unit = ['a', 'b'].map((message) => ({ message, id: null, stream: 's' }));
  const request = cluster.appendAll(unit, nodes.length, cluster.leader ?? '');
  cluster.runUntil('the unit is answered', () => cluster.answerOf(request) !== null);
  expect(cluster.answers.get(request)).toMatchObject({ outcome: 'acknowledged', seq: 5 });
  for (const node of nodes) {
    expect(cluster.messages(node)).toEqual([...OLD, 'a', 'b']);
    const order = kinds(cluster, node).filter((kind) => kind === 'entry' || kind === 'format');
    expect(order).toEqual(['entry', 'entry', 'entry', 'format', 'entry', 'entry']);
  }
}

function expectRefusal(cluster: SimCluster): void {
  const request = cluster.append('early', 1);
  cluster.runUntil('the append is answered', () => cluster.answerOf(request) !== null);
  expect(cluster.answers.get(request)).toMatchObject({ outcome: 'refused' });
}

describe('a bootstrap', () => {
  test.each([...SHAPES, ['memory stores', ALL, { inMemory: true }]])(
    'writes the format record with %s',
    (_, nodes, options) => {
      const cluster = new SimCluster(options);
      cluster.start(...nodes);
      settle(cluster);
      for (const node of nodes) expect(kinds(cluster, node).slice(0, 3)).toEqual(['epoch', 'format', 'members']);
    },
  );

  test('is repeated wherever its write was torn', () => {
    const survived = new Set<number>();
    for (let seed = 1; seed <= 24; seed += 1) {
      const cluster = new SimCluster({ seed, faults: { tornRate: 1 } });
      cluster.slowStore('master', 50);
      cluster.start(...ALL);
      cluster.runUntil('the first write begins', () => cluster.masterMachine.view.outline.lastIndex > 0);
      cluster.kill('master');
      survived.add(kinds(cluster).length);
      cluster.start('master');
      settle(cluster);
      const withoutEpochs = kinds(cluster).filter((kind) => kind !== 'epoch');
      expect(withoutEpochs.slice(0, 2)).toEqual(['format', 'members']);
    }
    expect([...survived]).toEqual(expect.arrayContaining([1, 2]));
  });
});

describe('a log of format 2', () => {
  test.each(SHAPES)('is migrated by its first master, with %s', (_, nodes, options) => {
    const cluster = withOldLog(options);
    cluster.start(...nodes);
    expectMigrated(cluster, nodes);
  });

  test('still recognizes the id of an old entry', () => {
    const cluster = withOldLog();
    cluster.start(...ALL);
    settle(cluster);
    const request = cluster.append('two', 3, 'old-2');
    cluster.runUntil('the retry is answered', () => cluster.answerOf(request) !== null);
    expect(cluster.answers.get(request)).toMatchObject({ outcome: 'acknowledged', seq: 2, repeated: true });
  });

  test('is migrated after the write of the opening has failed', () => {
    const cluster = withOldLog();
    cluster.world.onStep = (node, _, effects) => {
      if (node === 'master' && effects.some((effect) => effect.do === 'store')) cluster.fullDisks.add('master');
    };
    cluster.start(...ALL);
    cluster.runUntil('the write of the opening has met a full disk', () => cluster.world.diskOf('master').full);
    cluster.run(2_000);
    cluster.world.onStep = () => undefined;
    expect(kinds(cluster)).not.toContain('format');
    expectRefusal(cluster);
    cluster.fullDisks.delete('master');
    expectMigrated(cluster);
  });

  test('accepts nothing while only the epoch record is committed, and repeats the format record', () => {
    const dropped = jest.spyOn(ControlWriter.prototype, 'writeFormat').mockImplementation(() => undefined);
    const cluster = withOldLog();
    cluster.start(...ALL);
    cluster.runUntil('the epoch record is committed', () => cluster.masterMachine.view.commit === OLD.length);
    expectRefusal(cluster);

    for (const node of cluster.members) cluster.slowStore(node, 500);
    dropped.mockRestore();
    cluster.runUntil('the master has stored the format record', () => kinds(cluster).includes('format'));
    expectRefusal(cluster);
    expectMigrated(cluster);
    expect(kinds(cluster).filter((kind) => kind === 'epoch')).toHaveLength(2);
  });

  test('is migrated wherever a crash has torn the opening', () => {
    const survived = new Set<string | undefined>();
    for (let seed = 1; seed <= 24; seed += 1) {
      const cluster = withOldLog({ seed, faults: { tornRate: 1 } });
      cluster.slowStore('master', 50);
      cluster.start(...ALL);
      cluster.runUntil('the opening is being written', () => cluster.masterMachine.view.outline.format === 3);
      cluster.kill('master');
      survived.add(kinds(cluster).at(-1));
      cluster.start('master');
      expectMigrated(cluster);
    }
    expect(survived).toEqual(new Set(['entry', 'epoch', 'format']));
  });

  test('is migrated by a standby that lacks the uncommitted format record of the former master', () => {
    const cluster = withOldLog();
    cluster.start(...ALL);
    cluster.runUntil('the opening is being written', () => cluster.masterMachine.view.outline.format === 3);
    cluster.cut('master');
    cluster.runUntil('only the master has the record', () => kinds(cluster).includes('format'));
    cluster.kill('master');
    expect(kinds(cluster, 'secondary-1')).not.toContain('format');
    cluster.start('standby');
    expectMigrated(cluster, ['standby', ...cluster.members]);
  });

  test.each(['before the opening', 'during the opening'])('is migrated by a force %s', (when) => {
    const cluster = withOldLog();
    cluster.start('master');
    if (when === 'during the opening') {
      cluster.start(...cluster.members);
      cluster.runUntil('the opening is being written', () => cluster.masterMachine.view.outline.format === 3);
      cluster.kill(...cluster.members);
    }
    cluster.runUntil('the force is accepted', () => cluster.force().state === 'ready');
    cluster.runUntil('it is stored', () => cluster.recordsOf('master').some(({ control }) => control?.forced));
    cluster.start(...cluster.members);
    expectMigrated(cluster);
  });
});
