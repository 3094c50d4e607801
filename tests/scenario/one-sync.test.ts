/** A master publishes a group of entries while it syncs them, so its members can be ahead of its disk. */
import { SimCluster, type SimOptions } from '../support/fakes/sim-cluster';

const SYNC_MS = 200;

function acknowledge(cluster: SimCluster, message: string, w: number | 'all' = 'all', to = 'master'): void {
  const request = cluster.append(message, w, null, to);
  cluster.runUntil(`${message} is acknowledged`, () => cluster.answerOf(request) === 'acknowledged');
}

function untilLeading(cluster: SimCluster, node = 'master'): void {
  cluster.runUntil(`${node} leads`, () => cluster.world.masterOf(node)?.machine.view.refusal(cluster.now) === null);
}

/** A cluster that has committed the entry `a`, and every configuration. */
function settled(options: SimOptions = {}): SimCluster {
  const cluster = new SimCluster(options);
  const master = options.promotable?.[0] ?? 'master';
  cluster.start(master, ...cluster.members);
  untilLeading(cluster, master);
  acknowledge(cluster, 'a', 'all', master);
  cluster.run(2_000);
  return cluster;
}

/** Appends an entry whose sync at the master does not end, and lets the members store what they get. */
function appendUnsynced(cluster: SimCluster, w = 2, master = 'master'): number {
  cluster.world.diskOf(master).setStalled(true);
  const request = cluster.append('b', w, 'id-b', master);
  cluster.run(100);
  return request;
}

function losePower(cluster: SimCluster): void {
  cluster.kill('master');
  cluster.world.diskOf('master').setStalled(false);
}

function events(cluster: SimCluster): string[] {
  const seen: string[] = [];
  cluster.world.onStep = (_, __, effects) => seen.push(...effects.flatMap((effect) => effect.event ?? []));
  return seen;
}

test('an append with w=2 waits for one sync', () => {
  const cluster = settled({ faults: { syncMs: SYNC_MS } });
  const from = cluster.now;
  acknowledge(cluster, 'b', 2);
  expect(cluster.now - from).toBeGreaterThan(SYNC_MS);
  expect(cluster.now - from).toBeLessThan(1.2 * SYNC_MS);
});

test("the members' acks neither answer nor commit before the master's own sync", () => {
  const cluster = settled();
  const { view } = cluster.masterMachine;
  const request = appendUnsynced(cluster);
  expect(cluster.members.map((node) => cluster.messages(node))).toEqual([
    ['a', 'b'],
    ['a', 'b'],
  ]);
  cluster.run(5_000);
  expect(cluster.answerOf(request)).toBeNull();
  expect([view.head, view.commit, view.logHead]).toEqual([1, 1, 2]);
  expect(view.member(cluster.now, 'secondary-1')).toMatchObject({ acked: 1, differsAt: null, status: 'Healthy' });
  expect(view.inFlightBytes).toBe(cluster.recordsOf('secondary-1').at(-1)?.bytes.length);

  cluster.world.diskOf('master').setStalled(false);
  cluster.run(5);
  expect(cluster.answers.get(request)).toMatchObject({ seq: 2, acks: ['master', ...cluster.members] });
  expect(view.inFlightBytes).toBe(0);
});

test('a member that has missed the group is ready, learns that the log reaches that far, and gets it later', () => {
  const cluster = settled();
  cluster.kill('secondary-2');
  appendUnsynced(cluster);
  cluster.broker.purge('secondary-2');
  cluster.start('secondary-2');
  cluster.run(2_000);
  expect(cluster.secondary('secondary-2')).toMatchObject({ applied: 1, head: 2, ready: true });
  cluster.world.diskOf('master').setStalled(false);
  cluster.runUntil('it has the entry', () => cluster.secondary('secondary-2').applied === 2, 2_000);
  expect(cluster.messages('secondary-2')).toEqual(['a', 'b']);
});

test('a member that restarts while it is ahead of the master keeps its records', () => {
  const cluster = settled();
  const request = appendUnsynced(cluster, 3);
  const seen = events(cluster);
  cluster.kill('secondary-1');
  cluster.start('secondary-1');
  cluster.runUntil('it is ready', () => cluster.secondary('secondary-1').ready);
  cluster.world.diskOf('master').setStalled(false);
  cluster.runUntil('b is acknowledged', () => cluster.answerOf(request) === 'acknowledged');
  expect(seen.filter((event) => /truncated|differs|rolled-back/.test(event))).toEqual([]);
});

test('a full disk refuses the append, publishes nothing and costs no election', () => {
  const cluster = settled();
  const { epoch } = cluster.masterMachine.view.epoch;
  cluster.fullDisks.add('master');
  const request = cluster.append('refused', 2);
  cluster.run(100);
  cluster.fullDisks.delete('master');
  untilLeading(cluster);
  acknowledge(cluster, 'b');
  expect([cluster.answerOf(request), cluster.masterMachine.view.epoch.epoch]).toEqual(['storage', epoch]);
  expect(cluster.messages('secondary-1')).toEqual(['a', 'b']);
});

describe('the members get nothing before the sync', () => {
  test('of a sole voter', () => {
    const cluster = new SimCluster();
    cluster.start('master', 'secondary-1');
    untilLeading(cluster);
    acknowledge(cluster, 'a', 2);
    appendUnsynced(cluster);
    expect(cluster.masterMachine.view.voters).toEqual(['master']);
    expect(cluster.messages('secondary-1')).toEqual(['a']);
  });

  test('with QUORUM_APPEND=false', () => {
    const cluster = settled({ quorumAppend: false });
    appendUnsynced(cluster);
    expect(cluster.messages('secondary-1')).toEqual(['a']);
  });

  test('of a control record', () => {
    const cluster = settled();
    const log = cluster.log('secondary-1');
    cluster.world.diskOf('master').setStalled(true);
    cluster.world.masterOf('master')?.trim(2, () => undefined);
    cluster.run(100);
    expect(cluster.world.diskOf('master').unsynced).toHaveLength(1);
    expect(cluster.log('secondary-1')).toEqual(log);
  });
});

describe('after a power loss during the sync', () => {
  test('the master catches up with its members, and a retry finds the entry', () => {
    const cluster = settled();
    appendUnsynced(cluster);
    const { store } = cluster.world.diskOf('master');
    losePower(cluster);
    const seen = events(cluster);
    cluster.start('master');
    untilLeading(cluster);
    const retry = cluster.append('b', 'all', 'id-b');
    cluster.runUntil('the retry is answered', () => cluster.answerOf(retry) !== null);
    expect(cluster.answers.get(retry)).toMatchObject({ outcome: 'acknowledged', seq: 2, repeated: true });
    expect(cluster.world.diskOf('master').store).toBe(store);
    expect(seen.filter((event) => /truncated|differs|rolled-back/.test(event))).toEqual([]);
  });

  test('the only member with the entry truncates it, if it was away for the election', () => {
    const cluster = settled();
    cluster.kill('secondary-2');
    appendUnsynced(cluster);
    losePower(cluster);
    cluster.kill('secondary-1');
    cluster.broker.purge('secondary-2');
    const seen = events(cluster);
    cluster.start('master', 'secondary-2');
    untilLeading(cluster);
    acknowledge(cluster, 'c', 2);
    expect(cluster.recordsOf('secondary-1').at(-1)?.id).toBe('id-b');
    cluster.start('secondary-1');
    acknowledge(cluster, 'd');
    expect(cluster.messages('secondary-1')).toEqual(['a', 'c', 'd']);
    expect(seen.filter((event) => /truncated|differs|rolled-back/.test(event))).toEqual(['log.truncated']);
  });

  test('a master whose voters were shrinking to one needs no force', () => {
    const cluster = settled({ openMembership: true });
    const { view } = cluster.masterMachine;
    cluster.tellMaster('master', { type: 'remove', request: cluster.world.nextRequest(), node: 'secondary-2' });
    cluster.runUntil('the change has begun', () => view.voters.length < 3);
    cluster.runUntil('it is committed', () => view.commitIndex === view.outline.lastIndex);
    appendUnsynced(cluster);
    cluster.tellMaster('master', { type: 'remove', request: cluster.world.nextRequest(), node: 'secondary-1' });
    cluster.run(1_000);
    losePower(cluster);
    const seen = events(cluster);
    cluster.start('master');
    untilLeading(cluster);
    expect(seen).not.toContain('store.rolled-back');
  });
});

test('a kill of the process alone loses no published entry', () => {
  const cluster = settled();
  appendUnsynced(cluster);
  cluster.world.kill('master');
  expect(cluster.log('master')).toEqual(cluster.log('secondary-1'));
});

test("a master whose sync hangs is replaced, although the members' acks have arrived", () => {
  const cluster = settled({ promotable: ['a', 'b', 'c'] });
  appendUnsynced(cluster, 2, 'a');
  expect(cluster.masterOf('a').view.ackedBy('b')).toBe(2);
  const successor = () => ['b', 'c'].find((node) => cluster.world.masterOf(node)?.machine.view.phaseName === 'leader');
  cluster.runUntil('another node leads', () => successor() !== undefined, 3_000);
  expect(cluster.messages(successor())).toEqual(['a', 'b']);
});

test('a master whose sync has met a full disk says what it needs, and leads once space is freed', () => {
  const cluster = settled();
  const request = appendUnsynced(cluster);
  const disk = cluster.world.diskOf('master');
  disk.full = true;
  disk.failSync();
  disk.setStalled(false);
  expect(cluster.answers.get(request)).toMatchObject({ outcome: 'unresolved', stored: 'unknown' });
  expect(cluster.isUp('master')).toBe(false);

  // The ballast leaves room for a vote, but not for entries.
  disk.full = false;
  disk.size = { entries: 1, reserve: 0 };
  cluster.start('master');
  cluster.run(3_000);
  const details = new Set<string | undefined>();
  for (let ms = 0; ms < 30_000; ms += 50) {
    cluster.run(50);
    details.add(cluster.masterMachine.view.refusal(cluster.now)?.detail);
  }
  expect([...details]).toEqual([expect.stringMatching(/^Waiting for free disk space, to store the records/)]);

  disk.size = null;
  untilLeading(cluster);
  acknowledge(cluster, 'c');
  expect(cluster.messages('master')).toEqual(['a', 'b', 'c']);
});
