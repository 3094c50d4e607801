/** A bulk append is atomic, although writes and batches split it. */
import { BATCH_RECORDS_MAX } from '#protocol/limits';
import { SimCluster, type SimOptions } from '../support/fakes/sim-cluster';

const SEEDS = 40;
const [ONE, TWO] = ['secondary-1', 'secondary-2'];

const bulk = (count: number) =>
  Array.from({ length: count }, (_, at) => ({ message: `line ${at + 1}`, id: `id-of-line-${at + 1}` }));
const LARGE = bulk(BATCH_RECORDS_MAX + 100);

function ready(options: SimOptions = {}): SimCluster {
  const cluster = new SimCluster(options);
  cluster.start(...new Set(['master', ...cluster.members]));
  cluster.runUntil('the master leads', () => cluster.leader === 'master');
  cluster.runUntil('all are voters', () => cluster.masterMachine.view.isConfigurationComplete);
  cluster.run(200);
  return cluster;
}

function nextLeader(cluster: SimCluster): string {
  cluster.runUntil('a master accepts appends', () => cluster.leader !== null, 120_000);
  return cluster.leader ?? '';
}

function answered(cluster: SimCluster, request: number) {
  cluster.runUntil(`request ${request} is answered`, () => cluster.answers.has(request), 20_000);
  return cluster.answers.get(request);
}

const storedBy = (cluster: SimCluster, node: string) =>
  cluster.recordsOf(node).filter(({ control }) => control === null).length;

/** Appends LARGE with w=1. The disks of `nodes` become full after its first batch. */
function split(cluster: SimCluster, nodes: readonly string[]) {
  for (const node of nodes) cluster.slowStore(node, 10);
  const request = cluster.appendAll(LARGE, 1);
  cluster.runUntil('the first batch is stored', () => {
    const holders = nodes.filter((node) => storedBy(cluster, node) > 0);
    for (const node of holders) cluster.fullDisks.add(node);
    return holders.length === nodes.length;
  });
  cluster.run(200);
  expect(cluster.answerOf(request)).toBe('acknowledged');
  for (const node of nodes) expect(storedBy(cluster, node)).toBe(BATCH_RECORDS_MAX);
}

/** Kills the master and loses what the broker still holds for the others. */
function loseMaster(cluster: SimCluster) {
  cluster.kill('master');
  cluster.world.stopBroker(true);
  cluster.run(100);
  for (const node of cluster.members) cluster.fullDisks.delete(node);
  cluster.startBroker();
}

test.each([
  ['is truncated, and the retry appends every line', false],
  ['is completed by the members that have got its batch', true],
])('a write that a crash tears %s', (_, isDelivered) => {
  const entries = bulk(5);
  const torn = new Set<number>();
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const cluster = ready({ seed, faults: { tornRate: 1 } });
    cluster.slowStore('master', 500);
    cluster.faults.dropRate = isDelivered ? 0 : 1;
    cluster.appendAll(entries, 1);
    cluster.run(100);
    cluster.kill('master');
    const stored = storedBy(cluster, 'master');
    torn.add(stored);
    cluster.slowStore('master', 0);
    cluster.faults.dropRate = 0;
    cluster.start('master');
    expect(cluster.masterMachine.view.head).toBe(stored === 5 ? 5 : 0);
    nextLeader(cluster);
    const retry = answered(cluster, cluster.appendAll(entries, 'all'));
    expect(retry).toMatchObject({ outcome: 'acknowledged', first: 1, seq: 5, repeated: isDelivered || stored === 5 });
    expect(cluster.messages(ONE)).toEqual(entries.map(({ message }) => message));
  }
  for (const lines of [1, 2, 3, 4]) expect(torn).toContain(lines);
});

test('a partly replicated unit is neither committed nor visible, even after a restart', () => {
  const cluster = ready();
  split(cluster, [ONE, TWO]);
  cluster.kill(TWO);
  cluster.start(TWO);
  for (const node of [ONE, TWO]) expect(cluster.secondary(node)).toMatchObject({ applied: 0, commit: 0 });
  const { view } = cluster.masterMachine;
  expect([view.commit, view.ackedBy(ONE)]).toEqual([0, 0]);
  expect(view.replication(1)).toEqual({ acks: ['master'], committed: false });
  // Publishing is paced by what the followers have stored.
  expect(view.leadership?.replicatedIndex).toBe(view.outline.indexOf(BATCH_RECORDS_MAX));
});

test('a repeat of one line waits until its write concern holds for the whole unit', () => {
  const cluster = ready();
  split(cluster, [TWO]);
  const line = LARGE.slice(0, 1);
  const everywhere = cluster.appendAll(line, 'all');
  expect(answered(cluster, cluster.appendAll(line, 2))).toMatchObject({ seq: 1, acks: ['master', ONE] });
  cluster.run(200);
  expect(cluster.answerOf(everywhere)).toBeNull();
  cluster.fullDisks.delete(TWO);
  expect(answered(cluster, everywhere)).toMatchObject({ outcome: 'acknowledged', seq: 1 });
  expect(cluster.secondary(TWO).applied).toBe(LARGE.length);
});

describe.each([
  ['a standby', {}, ['standby']],
  ['a promoted secondary', { promotable: ['master', ONE, TWO] }, []],
])('failover to %s', (_, options, standbys) => {
  test.each([
    ['discards a unit that no survivor holds whole', [ONE, TWO], false],
    ['keeps a committed unit that one survivor holds in part', [ONE], true],
  ])('%s', (_, partial, isKept) => {
    const cluster = ready(options);
    cluster.start(...standbys);
    split(cluster, partial);
    loseMaster(cluster);
    const leader = nextLeader(cluster);
    expect(cluster.masterOf(leader).view.head).toBe(isKept ? LARGE.length : 0);
    const retry = answered(cluster, cluster.appendAll(LARGE, 2, leader));
    expect(retry).toMatchObject({ outcome: 'acknowledged', first: 1, seq: LARGE.length, repeated: isKept });
    cluster.runUntil('both commit', () => [ONE, TWO].every((node) => cluster.shownBy(node)?.commit === LARGE.length));
  });
});

// With some seeds, the survivor hears that the unit is committed before its own write fails.
test.each([1, 2, 3, 4, 8])('a force discards an incomplete unit, and its plan does not count it (%i)', (seed) => {
  const cluster = ready({ seed });
  split(cluster, [ONE]);
  cluster.kill(TWO);
  loseMaster(cluster);
  cluster.wipe('master');
  cluster.start('master');
  let plan = cluster.force();
  cluster.runUntil('the force begins', () => {
    plan = cluster.force();
    return plan.state === 'ready';
  });
  expect(plan).toMatchObject({ lastSeq: 0 });
  nextLeader(cluster);
  expect(answered(cluster, cluster.append('next', 2))).toMatchObject({ outcome: 'acknowledged', seq: 1 });
  expect(cluster.messages(ONE)).toEqual(['next']);
});

test('a unit above the in-flight limit is replicated although batches are lost and repeated', () => {
  const cluster = ready({ inFlightBytesMax: 65_536, dropRate: 0.3, duplicateRate: 0.3 });
  const entries = bulk(3 * BATCH_RECORDS_MAX);
  const request = cluster.appendAll(entries, 'all');
  const heads = new Set<number>();
  cluster.runUntil('every node holds it', () => {
    for (const node of [ONE, TWO]) heads.add(cluster.secondary(node).applied);
    return cluster.answerOf(request) === 'acknowledged';
  });
  expect([...heads]).toEqual([0, entries.length]);
});
