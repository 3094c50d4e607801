/**
 * Three hosts, each with a promotable node and a broker. One has a fault that nobody is told of, and
 * keeps it: the others must go on, and no history of lockless elections may harm them.
 */
import { endFields } from '#protocol/wire/messages';
import { breakHost, HOST_FAULTS, type HostFault } from '#simulator/nemesis/host-faults';
import { waitsForTheLock } from '../simulation/planted/availability';
import { SimCluster, type SimOptions } from '../support/fakes/sim-cluster';

const NODES = ['a', 'b', 'c'];

/** a leads, and every node has a vote. */
function running(options: SimOptions = {}): SimCluster {
  const cluster = new SimCluster({ promotable: NODES, hosts: 3, ...options });
  cluster.start(...NODES);
  cluster.runUntil('all are voters', () => cluster.leader === 'a' && viewOf(cluster, 'a').isConfigurationComplete);
  cluster.run(1_000);
  return cluster;
}

const viewOf = (cluster: SimCluster, node: string) => cluster.masterOf(node).view;

/** The master of the newest epoch that takes appends, with the lock or without. */
function masterOf(cluster: SimCluster): string | undefined {
  const masters = NODES.flatMap((node) => cluster.world.masterOf(node) ?? []);
  const open = masters.filter(({ isFrozen, machine }) => !isFrozen && machine.view.refusal(cluster.now) === null);
  return open.sort((x, y) => y.machine.view.epoch.epoch - x.machine.view.epoch.epoch)[0]?.node;
}

const epochsOf = (cluster: SimCluster) => NODES.map((node) => cluster.world.diskOf(node).hardState.epoch);

function fail(cluster: SimCluster, node: string, fault: HostFault): () => void {
  return breakHost(cluster.world, cluster.broker.hosts.hostOf(node), fault, (each) => cluster.kill(each));
}

/** Appends every 50 ms. Returns the longest time without an ack, and the acknowledged texts. */
function appendFor(cluster: SimCluster, ms: number, beside: (master: string) => void = () => undefined) {
  const acknowledged: string[] = [];
  let [lastAt, gapMs] = [cluster.now, 0];
  for (const end = cluster.now + ms; cluster.now < end; cluster.run(50)) {
    gapMs = Math.max(gapMs, cluster.now - lastAt);
    const master = masterOf(cluster);
    if (master === undefined) continue;
    const message = `at ${cluster.now}`;
    cluster.world.masterOf(master)?.append({ entries: [{ message, id: null }], writeConcern: 'majority' }, (answer) => {
      if (answer.outcome !== 'acknowledged') return;
      lastAt = cluster.now;
      acknowledged.push(message);
    });
    beside(master);
  }
  return { gapMs, acknowledged };
}

function expectEverywhere(cluster: SimCluster, acknowledged: readonly string[]): void {
  cluster.run(1_000);
  expect(new Set(NODES.map((node) => cluster.log(node).join('\n'))).size).toBe(1);
  expect(cluster.messages('a')).toEqual(expect.arrayContaining([...acknowledged]));
}

describe.each(HOST_FAULTS)('%s', (fault) => {
  test('of the master’s host costs one election at most, and its return none', () => {
    const cluster = running();
    const heal = fail(cluster, 'a', fault);
    const during = appendFor(cluster, 20_000);
    // A master that can still send takes a timeout to notice that it hears nobody.
    expect(during.gapMs).toBeLessThan(fault === 'one-way link' ? 2_500 : 1_700);
    heal();
    const after = appendFor(cluster, 4_000);
    expect(after.gapMs).toBeLessThan(300);
    expectEverywhere(cluster, [...during.acknowledged, ...after.acknowledged]);
    expect(epochsOf(cluster)).toEqual(fault === 'partial partition' ? [1, 1, 1] : [2, 2, 2]);
  });

  test('of a secondary’s host costs no election, beside 260 linearizable reads a second', () => {
    const cluster = running();
    const heal = fail(cluster, 'c', fault);
    const during = appendFor(cluster, 12_000, (node) => {
      const master = cluster.world.masterOf(node);
      for (let read = 0; read < 13; read += 1) master?.later(4 * read, () => master.read(() => undefined));
    });
    heal();
    const after = appendFor(cluster, 4_000);
    expect(Math.max(during.gapMs, after.gapMs)).toBeLessThan(500);
    expectEverywhere(cluster, [...during.acknowledged, ...after.acknowledged]);
    expect(epochsOf(cluster)).toEqual([1, 1, 1]);
  });
});

test('an election that waits for the lock never ends while the master’s host has no power', () => {
  const uproot = waitsForTheLock();
  try {
    const cluster = running();
    fail(cluster, 'a', 'power loss');
    expect(appendFor(cluster, 90_000).acknowledged).toEqual([]);
  } finally {
    uproot();
  }
});

test('a master that holds the lock under a fallback name keeps its whole election timeout', () => {
  const cluster = running();
  const heal = fail(cluster, 'a', 'power loss');
  appendFor(cluster, 20_000);
  heal();
  appendFor(cluster, 4_000);
  expect(cluster.broker.exclusive.lock).toBe('replies.2');
  const master = cluster.world.masterOf('b');
  master.freeze();
  cluster.run(700);
  master.thaw();
  cluster.run(2_000);
  expect(epochsOf(cluster)).toEqual([2, 2, 2]);
});

test('the new master takes the lock while the host is away, and entries travel through the queues again', () => {
  const cluster = running();
  fail(cluster, 'a', 'power loss');
  appendFor(cluster, 20_000);
  expect(cluster.leader).toBe('b');
  const { fetches } = cluster.secondary('c').counters;
  expect(appendFor(cluster, 2_000).acknowledged.length).toBeGreaterThan(35);
  expect(cluster.secondary('c').counters.fetches).toBe(fetches);
});

test('a master without its queues does not run out of room for unpublished entries', () => {
  const cluster = running({ inFlightBytesMax: 2_000 });
  fail(cluster, 'a', 'power loss');
  appendFor(cluster, 2_000);
  expect(appendFor(cluster, 6_000).acknowledged.length).toBeGreaterThan(115);
  expect(viewOf(cluster, 'b').leaderStatus.isLeading && cluster.broker.holder).toBeNull();
});

test('a bootstrap node that returns and finds the lock free does not depose the master', () => {
  const cluster = running({ faults: { reconnectMs: 5_000 } });
  const heal = fail(cluster, 'a', 'freeze');
  appendFor(cluster, 2_000);
  cluster.kill('a');
  heal();
  // The master is about to try the lock again, but not yet.
  cluster.broker.exclusive.declare = new Proxy(cluster.broker.exclusive.declare, {
    apply: (declare, self, args) =>
      args[0].node === 'b' && cluster.broker.holder === null ? false : declare.apply(self, args as never),
  });
  cluster.start('a');
  cluster.runUntil('a has the lock', () => cluster.broker.holder === 'a', 1_000);
  expect(appendFor(cluster, 5_000).gapMs).toBeLessThan(300);
  expect([masterOf(cluster), epochsOf(cluster)]).toEqual(['b', [2, 2, 2]]);
});

test('a master that may have been replaced gives no certain answer about an id', () => {
  const cluster = running();
  fail(cluster, 'a', 'partition');
  cluster.run(1_050);
  expect(viewOf(cluster, 'a').quorum.ok).toBe(true);
  const request = cluster.append('retry', 1, 'id', 'a');
  expect(cluster.answers.get(request)).toMatchObject({ problem: 'recovering', stored: 'unknown' });
});

test('two survivors that win a pre-vote at once do not wait for each other', () => {
  const cluster = running();
  fail(cluster, 'a', 'power loss');
  cluster.run(600);
  // c asks just after it has granted b.
  for (const node of ['b', 'c']) {
    cluster.tellSecondary(node, { type: 'preVote', random: cluster.random.next() });
    cluster.run(6);
  }
  cluster.runUntil('both are candidates', () => ['b', 'c'].every((node) => cluster.world.masterOf(node) !== null), 400);
  expect(appendFor(cluster, 3_000).gapMs).toBeLessThan(900);
});

test.each<[string, (cluster: SimCluster, isSilent: boolean) => void]>([
  ['a broker alarm', (cluster, isSilent) => cluster.world.setBlocked(isSilent)],
  [
    'a pause of all processes',
    (cluster, isSilent) => {
      for (const node of ['c', 'b']) cluster.world.processes.get(node)?.[isSilent ? 'freeze' : 'thaw']();
      // The master is the last to wake.
      if (!isSilent) cluster.run(300);
      cluster.world.processes.get('a')?.[isSilent ? 'freeze' : 'thaw']();
    },
  ],
])('%s causes no election', (_, silence) => {
  const cluster = running();
  silence(cluster, true);
  cluster.run(10_000);
  silence(cluster, false);
  expect(appendFor(cluster, 5_000).gapMs).toBeLessThan(700);
  expect(epochsOf(cluster)).toEqual([1, 1, 1]);
});

test('a stale master neither suppresses an election nor gets the acks', () => {
  const cluster = running();
  const { epoch, identity: log } = viewOf(cluster, 'a');
  const stale = { type: 'announce', ...epoch, log, node: 'x', headIndex: 0, head: 0, commit: 0, httpUrl: '' } as const;
  const repeatStale = () => {
    for (const node of NODES.filter((each) => cluster.world.secondaryOf(each) !== null))
      cluster.tellSecondary(node, { type: 'wire', message: { ...stale, removed: [] }, replyTo: 'x', fail: false });
  };
  cluster.tellMaster('a', { type: 'transfer', request: cluster.world.nextRequest(), to: 'b' });
  cluster.runUntil('b leads', () => cluster.leader === 'b' && cluster.world.secondaryOf('a')?.machine.epoch === 2);
  expect(appendFor(cluster, 2_000, repeatStale).gapMs).toBeLessThan(150);
  fail(cluster, 'b', 'freeze');
  for (let ms = 0; ms < 1_700; ms += 50, cluster.run(50)) repeatStale();
  expect(masterOf(cluster)).toBe('a');
});

test.each([
  ['an overtaken join does not cost a member its vote', true, false],
  ['a join in the reply queue with less than was acknowledged does', false, true],
])('%s', (_, mayBeOvertaken, isRenewed) => {
  const cluster = running();
  const { store } = cluster.world.diskOf('b');
  const { epoch, identity: log, outline } = viewOf(cluster, 'a');
  const end = endFields(outline.last, outline.lastSeq);
  appendFor(cluster, 200);
  const message = { type: 'join', ...epoch, log, ...end, node: 'b', store, storeKind: 'disk', httpUrl: '' } as const;
  cluster.tellMaster('a', { type: 'wire', message, replyTo: 'b', mayBeOvertaken });
  cluster.run(1_000);
  expect(cluster.world.diskOf('b').store !== store).toBe(isRenewed);
});

test('votes that take longer than the election timeout still elect a master', () => {
  const cluster = running();
  for (const node of ['b', 'c']) cluster.world.diskOf(node).hardStateMs = 1_500;
  fail(cluster, 'a', 'freeze');
  cluster.runUntil('another node leads', () => masterOf(cluster) !== undefined, 30_000);
});

test('disks that all take longer than the election timeout slow appends down, and cost no election', () => {
  const cluster = running();
  for (const node of NODES) cluster.slowStore(node, 1_400);
  expect(appendFor(cluster, 20_000).gapMs).toBeLessThan(10_000);
  expect(epochsOf(cluster)).toEqual([1, 1, 1]);
});

test('a stopped disk is replaced also among slow ones', () => {
  const cluster = running();
  cluster.faults.syncMs = 500;
  appendFor(cluster, 3_000);
  fail(cluster, 'a', 'stalled disk');
  appendFor(cluster, 10_000);
  expect([masterOf(cluster), ...epochsOf(cluster)]).toEqual(['b', 1, 2, 2]);
});

function fiveRunning(): SimCluster {
  const nodes = [...NODES, 'd', 'e'];
  const cluster = new SimCluster({ promotable: nodes });
  cluster.start(...nodes);
  cluster.runUntil('all are voters', () => cluster.leader === 'a' && viewOf(cluster, 'a').isConfigurationComplete);
  cluster.run(1_000);
  return cluster;
}

test('a candidate that is cut off follows again, and deposes nobody at its return', () => {
  const cluster = fiveRunning();
  cluster.faults.syncMs = 100;
  cluster.kill('a');
  cluster.runUntil('b requests votes', () => cluster.world.masterOf('b')?.machine.view.epoch.epoch === 2, 2_000);
  cluster.run(20);
  cluster.world.bar('b');
  cluster.run(5_000);
  expect([cluster.world.masterOf('b'), cluster.leader]).toEqual([null, 'c']);
  const { epoch } = viewOf(cluster, 'c');
  cluster.world.allow('b');
  cluster.run(5_000);
  expect(viewOf(cluster, 'c').epoch).toEqual(epoch);
});

test('a candidate whose disk has stopped lets another node lead', () => {
  const cluster = fiveRunning();
  cluster.world.diskOf('b').setStalled(true);
  cluster.kill('a');
  cluster.runUntil('b stands', () => cluster.world.masterOf('b') !== null, 1_500);
  cluster.runUntil('c leads', () => cluster.world.masterOf('c')?.machine.view.leaderStatus.isLeading === true, 2_500);
});

test('the node that is ahead leads, although another is first in turn', () => {
  const cluster = running();
  cluster.tellSecondary('b', { type: 'pause', paused: true });
  appendFor(cluster, 300);
  cluster.broker.purge('b');
  fail(cluster, 'a', 'power loss');
  cluster.tellSecondary('b', { type: 'pause', paused: false });
  expect(appendFor(cluster, 3_000).gapMs).toBeLessThan(1_700);
  expect([masterOf(cluster), ...epochsOf(cluster)]).toEqual(['c', 1, 2, 2]);
});

test('each node counts the changes of master, across its role changes and restarts', () => {
  const cluster = running();
  for (const [from, to] of ['ab', 'bc']) {
    cluster.tellMaster(from, { type: 'transfer', request: cluster.world.nextRequest(), to });
    cluster.runUntil(`${to} leads`, () => cluster.leader === to);
    cluster.run(2_000);
  }
  cluster.kill('b');
  cluster.start('b');
  const views = [cluster.secondary('a'), cluster.secondary('b'), viewOf(cluster, 'c')];
  expect(views.map(({ masterChanges }) => masterChanges)).toEqual([2, 2, 2]);
});

test('a master whose disk is full transfers leadership', () => {
  const cluster = running();
  cluster.fullDisks.add('a');
  expect(appendFor(cluster, 2_000).gapMs).toBeLessThan(600);
  expect(masterOf(cluster)).not.toBe('a');
});

test('a queue that refuses batches does not delay the other members', () => {
  const cluster = running();
  cluster.faults.nackRate = 1;
  expect(appendFor(cluster, 5_000).gapMs).toBeLessThan(400);
  expect(viewOf(cluster, 'a').counters.resends).toBe(0);
});
