/** Full disks and purges: who is refused, who is named, and what a trim frees. */
import type { Trim, TrimOptions } from '#master/core/events';
import { SimCluster, type SimOptions } from '../support/fakes/sim-cluster';

const SECONDARIES = ['secondary-1', 'secondary-2'];

/** Three voters of a log of format 3 with ten entries. */
function ready(options: SimOptions = {}): SimCluster {
  const cluster = new SimCluster(options);
  cluster.start(...(options.promotable ?? ['master', ...SECONDARIES]));
  cluster.runUntil('all are voters', () => {
    const { leader } = cluster;
    return leader !== null && cluster.masterOf(leader).view.committedVoters.length === 3;
  });
  for (let at = 1; at <= 10; at += 1) expect(append(cluster, 'all')).toMatchObject({ outcome: 'acknowledged' });
  cluster.run(1_500);
  return cluster;
}

function append(cluster: SimCluster, w: number | 'all', count = 1) {
  const entries = Array.from({ length: count }, () => ({ message: 'm', id: null }));
  const request = cluster.appendAll(entries, w, cluster.leader ?? 'master');
  cluster.runUntil('the append is answered', () => cluster.answers.has(request));
  return cluster.answers.get(request);
}

function trim(cluster: SimCluster, before: number, options: TrimOptions = {}, at = cluster.leader ?? 'master'): Trim {
  const trims: Trim[] = [];
  cluster.world.masterOf(at)?.trim(before, (told) => trims.push(told), undefined, options);
  cluster.runUntil('the trim is answered', () => trims.length > 0);
  return trims[0] as Trim;
}

/** These disks are full with the ten entries. */
function fill(cluster: SimCluster, nodes: readonly string[], reserve = 0): void {
  for (const node of nodes) cluster.world.diskOf(node).size = { entries: 10, reserve };
}

function resumes(cluster: SimCluster): void {
  cluster.runUntil('all have space', () => cluster.masterMachine.view.fullNodes.length === 0, 5_000);
  expect(append(cluster, 'all')).toMatchObject({ outcome: 'acknowledged' });
}

const entriesOn = (cluster: SimCluster, node: string) => cluster.world.diskOf(node).entries;

describe('full disks', () => {
  test.each([[SECONDARIES], [['master']], [['master', ...SECONDARIES]]])(
    'of %j stop appends and are named, and a trim brings the appends back',
    (nodes) => {
      const cluster = ready();
      fill(cluster, nodes);
      cluster.run(100);
      expect(cluster.masterMachine.view.fullNodes).toEqual(nodes);
      const detail = expect.stringContaining(nodes.join(', ').replace('master', 'node "master"'));
      expect(append(cluster, 1)).toMatchObject({ outcome: 'refused', problem: 'storage', detail });
      expect(trim(cluster, 6)).toEqual({ outcome: 'done', first: 6 });
      resumes(cluster);
    },
  );

  test('of a majority take the accepted entries into their reserve', () => {
    const cluster = ready();
    fill(cluster, SECONDARIES, 5);
    expect(append(cluster, 'all', 3)).toMatchObject({ outcome: 'acknowledged', seq: 13 });
    expect(append(cluster, 1)).toMatchObject({ outcome: 'refused', problem: 'storage' });
  });

  test('without a reserve drop the trimmed entries before they get the record', () => {
    const cluster = ready();
    fill(cluster, SECONDARIES);
    append(cluster, 1, 3);
    cluster.run(1_000);
    expect(cluster.masterMachine.view.commit).toBe(10);
    expect(trim(cluster, 11)).toEqual({ outcome: 'done', first: 11 });
    resumes(cluster);
  });

  test('are trimmed by a restarted master whose leadership they keep from opening', () => {
    const cluster = ready();
    fill(cluster, SECONDARIES);
    append(cluster, 1, 3);
    cluster.kill('master');
    cluster.start('master');
    cluster.runUntil('it is elected', () => cluster.masterMachine.view.canTrim);
    expect(cluster.masterMachine.view.phaseName).toBe('recovering');
    expect(trim(cluster, 11)).toEqual({ outcome: 'done', first: 11 });
    resumes(cluster);
  });

  test('tell a standby that takes over how much of the log is committed', () => {
    const cluster = ready();
    fill(cluster, ['secondary-2']);
    append(cluster, 2, 3);
    cluster.kill('master');
    cluster.start('standby');
    cluster.runUntil('it can trim', () => cluster.masterOf('standby').view.commit === 10);
    expect(trim(cluster, 11, {}, 'standby')).toEqual({ outcome: 'done', first: 11 });
  });

  test('that a trim leaves full are named, and the trim is not called done', () => {
    const cluster = ready();
    for (const node of SECONDARIES) cluster.world.diskOf(node).size = { entries: 5, reserve: 0 };
    append(cluster, 1, 3);
    const detail = expect.stringContaining('too little on secondary-1, secondary-2. Trim more');
    expect(trim(cluster, 2)).toMatchObject({ outcome: 'refused', problem: 'storage', detail });
    expect(trim(cluster, 11)).toEqual({ outcome: 'done', first: 11 });
  });

  test('that a trim leaves full take the same trim once they are enlarged', () => {
    const cluster = ready();
    for (const node of SECONDARIES) cluster.world.diskOf(node).size = { entries: 5, reserve: 0 };
    append(cluster, 1, 3);
    expect(trim(cluster, 2)).toMatchObject({ detail: expect.stringContaining('or enlarge the disk') });
    for (const node of SECONDARIES) cluster.world.diskOf(node).size = { entries: 50, reserve: 0 };
    expect(trim(cluster, 2)).toEqual({ outcome: 'done', first: 2 });
  });

  test('of a minority keep their reserve, hold back no drop, and catch up after a trim', () => {
    const cluster = ready();
    fill(cluster, ['secondary-2'], 100);
    for (let at = 0; at < 30; at += 1) expect(append(cluster, 2)).toMatchObject({ outcome: 'acknowledged' });
    expect(entriesOn(cluster, 'secondary-2')).toBe(10);
    expect(trim(cluster, 38)).toEqual({ outcome: 'done', first: 38 });
    cluster.runUntil(
      'it holds what is kept',
      () => cluster.world.diskOf('secondary-2').durableRecords.at(-1)?.seq === 40,
    );
    resumes(cluster);
    expect(entriesOn(cluster, 'master')).toBe(4);
  });
});

test.each([1, 2, 3])('a full node that cannot catch up lets the one that is ahead lead (seed %i)', (seed) => {
  const cluster = ready({ seed, promotable: ['a', 'b', 'c'] });
  const former = cluster.leader as string;
  const [behind, ahead] = cluster.members.filter((node) => node !== former) as [string, string];
  fill(cluster, [behind]);
  append(cluster, 2, 5);
  fill(cluster, [ahead]);
  cluster.run(2_000);
  cluster.kill(former);
  cluster.runUntil('it takes trims', () => cluster.world.masterOf(ahead)?.machine.view.canTrim === true, 15_000);
  expect(cluster.masterOf(ahead).view.epoch.epoch).toBeLessThan(10);
});

test.each([1, 2, 3])('a full node that is behind does not keep two returning ones from leading (seed %i)', (seed) => {
  const cluster = ready({ seed, promotable: ['a', 'b', 'c'] });
  fill(cluster, ['b']);
  append(cluster, 2, 5);
  cluster.run(2_000);
  cluster.kill('a', 'c');
  cluster.run(8_000);
  cluster.start('a', 'c');
  cluster.runUntil('a node leads', () => cluster.leader !== null, 10_000);
  expect(cluster.masterOf(cluster.leader as string).view.epoch.epoch).toBeLessThan(10);
});

describe('a purge', () => {
  test('is confirmed when no disk has the entries, also after a plain trim of them', () => {
    const cluster = ready();
    for (const node of ['master', ...SECONDARIES]) cluster.world.diskOf(node).size = { entries: 100, reserve: 0 };
    trim(cluster, 8);
    cluster.run(10_000);
    expect(SECONDARIES.map((node) => entriesOn(cluster, node))).toEqual([10, 10]);
    expect(trim(cluster, 5, { purge: true })).toEqual({ outcome: 'done', first: 8 });
    expect(['master', ...SECONDARIES].map((node) => entriesOn(cluster, node))).toEqual([6, 6, 6]);
  });

  test('names a member that is down, which purges when it returns to a restarted master', () => {
    const cluster = ready();
    cluster.world.diskOf('secondary-2').size = { entries: 100, reserve: 0 };
    cluster.kill('secondary-2');
    expect(trim(cluster, 8, { purge: true })).toEqual({ outcome: 'not-purged', first: 8, nodes: ['secondary-2'] });
    expect(trim(cluster, 9)).toEqual({ outcome: 'done', first: 9 });
    cluster.kill('master');
    cluster.start('master', 'secondary-2');
    cluster.runUntil('it has purged', () => entriesOn(cluster, 'secondary-2') === 3);
    expect(trim(cluster, 8, { purge: true })).toEqual({ outcome: 'done', first: 9 });
  });

  test('works after a failover, while the former master has never been heard', () => {
    const cluster = ready({ promotable: ['a', 'b', 'c'] });
    const former = cluster.leader as string;
    cluster.kill(former);
    cluster.runUntil('another node leads', () => cluster.leader !== null);
    append(cluster, 2);
    expect(trim(cluster, 8, { purge: true })).toEqual({ outcome: 'not-purged', first: 8, nodes: [former] });
    cluster.start(former);
    cluster.runUntil('it has purged', () => entriesOn(cluster, former) === 4);
  });
});

test('retention moves the trim point of every node without a record, and it survives a failover', () => {
  const cluster = ready({ promotable: ['a', 'b', 'c'] });
  const former = cluster.leader as string;
  const records = cluster.recordsOf(former).length;
  trim(cluster, 11, { isUnrecorded: true, purge: true });
  cluster.runUntil('all have purged', () => cluster.members.every((node) => entriesOn(cluster, node) === 0));
  expect(cluster.recordsOf(former)).toHaveLength(records);
  cluster.kill(former);
  cluster.runUntil('another node leads', () => cluster.leader !== null);
  expect(append(cluster, 2)).toMatchObject({ outcome: 'acknowledged', seq: 11 });
  expect(cluster.shownBy(cluster.leader as string)?.firstVisible).toBe(11);
});
