/** Histories that were looked for on purpose, by reading: each one broke a guarantee once. */
import { type Cores, REAL_CORES } from '#simulator/model/world';
import { SimCluster, type SimOptions } from '../support/fakes/sim-cluster';

const ABC = ['a', 'b', 'c'];

function voters(cluster: SimCluster, master = 'master'): readonly string[] {
  return cluster.isUp(master) ? cluster.masterOf(master).view.voters : [];
}

function leads(cluster: SimCluster, node = 'master'): boolean {
  return cluster.isUp(node) && cluster.masterOf(node).view.refusal(cluster.now) === null;
}

function acknowledge(cluster: SimCluster, text: string, w: number | 'all' | 'majority' = 'all', to = 'master'): void {
  const request = cluster.append(text, w, null, to);
  cluster.runUntil(`${text} is acknowledged`, () => cluster.answerOf(request) === 'acknowledged');
}

function settled(options: SimOptions = {}): SimCluster {
  const cluster = new SimCluster(options);
  cluster.start('master', ...cluster.members);
  cluster.runUntil('all are voters', () => voters(cluster).length === cluster.members.length + 1);
  for (const text of ABC) acknowledge(cluster, text);
  return cluster;
}

test.each([1, 2, 3, 4, 5])(
  'a blank master that has heard of a log bootstraps none when it has given the lock up and come back (seed %i)',
  (seed) => {
    const cluster = new SimCluster({ seed, secondaries: ['s1', 's2'], openMembership: true });
    cluster.start('master', 's1', 's2', 's3', 's4');
    cluster.runUntil('all are voters', () => voters(cluster).length === 5);
    for (const text of ABC) acknowledge(cluster, text);
    cluster.kill('master', 's1', 's2', 's3', 's4');
    cluster.wipe('master');
    cluster.wipe('s1');
    cluster.world.stopBroker(true);
    cluster.run(50);
    cluster.startBroker();
    cluster.start('s3', 's4', 'master');
    cluster.run(3_000);
    cluster.start('s1');
    cluster.run(30_000);
    expect(leads(cluster)).toBe(false);
    cluster.start('s2');
    cluster.runUntil('three of five voters are heard, and vote', () => leads(cluster), 60_000);
    expect(cluster.messages('master')).toEqual(ABC);
  },
);

test('a force that came to nothing before another master led is void', () => {
  const cluster = settled();
  cluster.kill('secondary-1', 'secondary-2');
  cluster.runUntil('no quorum', () => !leads(cluster), 20_000);
  expect(cluster.force().state).toBe('ready');
  cluster.cut('master');
  cluster.start('secondary-1', 'secondary-2', 'standby');
  cluster.runUntil('the standby leads', () => leads(cluster, 'standby'), 60_000);
  acknowledge(cluster, 'd', 3, 'standby');
  cluster.reconnect('master');
  cluster.run(5_000);
  expect(cluster.masterMachine.view.phaseName).toBe('standby');
  cluster.kill('standby', 'secondary-1', 'secondary-2');
  cluster.run(10_000);
  expect(cluster.masterMachine.view.forcedEpoch).toBeNull();
  cluster.start('secondary-1', 'secondary-2');
  cluster.run(20_000);
  for (const node of ['master', 'secondary-1', 'secondary-2']) expect(cluster.messages(node)).toEqual([...ABC, 'd']);
});

test('a force that was ordered before its master was stopped for long is void', () => {
  const cluster = settled({ secondaries: ['s1', 's2'] });
  cluster.kill('s1', 's2');
  cluster.runUntil('no quorum', () => !leads(cluster), 20_000);
  expect(cluster.force().state).toBe('ready');
  cluster.run(100);
  const process = cluster.world.processes.get('master');
  process?.freeze();
  Object.assign(cluster.faults, { nodeNoticesMs: 15_000, brokerNoticesMs: 10 });
  cluster.broker.severNode('master');
  cluster.start('s1', 's2', 'standby');
  cluster.runUntil('the standby leads', () => leads(cluster, 'standby'), 60_000);
  acknowledge(cluster, 'd', 3, 'standby');
  // Its timers run before it reads that the connection has ended.
  cluster.tellMaster('master', { type: 'tick', reign: 'r', random: 0 });
  process?.thaw();
  cluster.run(20_000);
  cluster.kill('standby');
  cluster.runUntil('it goes on with their log', () => leads(cluster), 60_000);
  for (const node of ['master', 's1', 's2']) expect(cluster.messages(node)).toEqual([...ABC, 'd']);
});

test('a leader that was cut off listens again before it may be forced', () => {
  const cluster = settled();
  cluster.cut('master');
  cluster.runUntil('no quorum', () => !leads(cluster), 20_000);
  expect(cluster.force().state).toBe('listening');
  cluster.reconnect('master');
  cluster.runUntil('it is connected', () => cluster.masterMachine.view.link.connected, 20_000);
  expect(cluster.force().state).not.toBe('ready');
});

describe('while the broker blocks publishers, and so silences the nodes that are up', () => {
  test('no branch begins from an old log', () => {
    const cluster = settled({ secondaries: ['s1', 's2'] });
    const former = cluster.world.diskOf('master').snapshot();
    acknowledge(cluster, 'd');
    cluster.kill('master', 's2');
    cluster.world.diskOf('master').restore(former);
    cluster.start('master');
    cluster.runUntil('it has the lock', () => cluster.masterMachine.view.link.connected);
    cluster.world.setBlocked(true);
    cluster.run(20_000);
    expect(cluster.force().state).toBe('listening');
    cluster.world.setBlocked(false);
    cluster.runUntil('s1 is heard, and votes', () => leads(cluster), 20_000);
    for (const node of ['master', 's1']) expect(cluster.messages(node)).toEqual([...ABC, 'd']);
  });

  test('no new log is bootstrapped beside the one that they hold', () => {
    const cluster = settled({ secondaries: ['s1', 's2'] });
    cluster.kill('master', 's2');
    cluster.wipe('master');
    cluster.start('master');
    cluster.runUntil('it has the lock', () => cluster.masterMachine.view.link.connected);
    cluster.world.setBlocked(true);
    cluster.run(20_000);
    expect(cluster.force('new').state).toBe('listening');
    cluster.world.setBlocked(false);
    cluster.runUntil('s1 is heard', () => cluster.force('new').state === 'refused', 20_000);
  });
});

describe('a master that is the only voter, with a disk that was set back, hears the others before it leads', () => {
  test.each<[what: string, seed: number, disturb: (cluster: SimCluster) => void]>([
    ['when a heartbeat comes before the first answer', 472, () => undefined],
    [
      'when the broker blocks publishers',
      1,
      (cluster) => {
        cluster.world.setBlocked(true);
        cluster.run(20_000);
        cluster.world.setBlocked(false);
      },
    ],
    [
      'when it was cut off, and does not notice for long',
      1,
      (cluster) => {
        Object.assign(cluster.faults, { nodeNoticesMs: 15_000, brokerNoticesMs: 15_000 });
        cluster.broker.severNode('master');
      },
    ],
    [
      'when it was stopped, and its timers run before it reads what has come',
      1,
      (cluster) => {
        const process = cluster.world.processes.get('master');
        process?.freeze();
        cluster.run(5_000);
        cluster.tellMaster('master', { type: 'tick', reign: 'r', random: 0 });
        process?.thaw();
      },
    ],
  ])('%s', (_what, seed, disturb) => {
    const cluster = new SimCluster({ seed, secondaries: ['s1', 's2'] });
    cluster.start('master', 's1');
    cluster.runUntil('it leads', () => leads(cluster));
    acknowledge(cluster, 'a', 2);
    const former = cluster.world.diskOf('master').snapshot();
    acknowledge(cluster, 'b', 2);
    expect(voters(cluster)).toEqual(['master']);
    cluster.kill('master');
    cluster.world.diskOf('master').restore(former);
    cluster.run(seed);
    cluster.start('master');
    cluster.runUntil('it has the lock', () => cluster.masterMachine.view.link.connected);
    disturb(cluster);
    cluster.run(30_000);
    const isForced = () => cluster.isUp('master') && cluster.force().state === 'ready';
    cluster.runUntil('the log of s1 is forced', isForced, 20_000);
    cluster.runUntil('it leads again', () => leads(cluster), 20_000);
    for (const node of ['master', 's1']) expect(cluster.messages(node)).toEqual(['a', 'b']);
  });
});

test('a master that is to bootstrap a log, and was cut off without noticing, bootstraps none beside that of the others', () => {
  const toBegin: Cores['master'] = (settings, start) => REAL_CORES.master({ ...settings, bootstrap: 'new' }, start);
  const cluster = settled({ secondaries: ['s1', 's2'], cores: { ...REAL_CORES, master: toBegin } });
  cluster.kill('master');
  cluster.wipe('master');
  cluster.start('master');
  cluster.runUntil('it has the lock', () => cluster.masterMachine.view.link.connected);
  Object.assign(cluster.faults, { nodeNoticesMs: 15_000, brokerNoticesMs: 15_000 });
  cluster.broker.severNode('master');
  cluster.runUntil('it goes on with their log', () => leads(cluster), 60_000);
  expect(cluster.messages('master')).toEqual(ABC);
});

test('a stray master of another log does not keep nodes of which any may lead from the lock', () => {
  const other = settled({ seed: 77, secondaries: ['b', 'c'] });
  const cluster = new SimCluster({ promotable: ['a', 'b', 'c'] });
  cluster.start('a', 'b', 'c');
  cluster.runUntil('all are voters', () => voters(cluster, 'a').length === 3);
  acknowledge(cluster, 'a', 3, 'a');
  cluster.world.diskOf('master').restore(other.world.diskOf('master').snapshot());
  cluster.world.startAs('master', 'master');
  cluster.run(5_000);
  cluster.kill('a');
  cluster.runUntil('another leads', () => ['b', 'c'].includes(cluster.leader ?? ''), 30_000);
});

test('a wiped master finds the log at nodes that its settings do not name', () => {
  const cluster = new SimCluster({ secondaries: ['s1'], openMembership: true });
  cluster.start('master', 's1', 's2', 's3', 's4');
  cluster.runUntil('all are voters', () => voters(cluster).length === 5);
  for (const text of ABC) acknowledge(cluster, text);
  cluster.kill('master', 's1');
  cluster.wipe('master');
  cluster.start('master');
  cluster.runUntil('a majority of the voters elects it', () => leads(cluster), 60_000);
  expect(cluster.messages('master')).toEqual(ABC);
});

test('a node that joins while the first write of a log fails is a member like the others', () => {
  const cluster = new SimCluster({ secondaries: ['s1'], openMembership: true });
  cluster.start('master', 's1');
  cluster.runUntil('the bootstrap begins', () => cluster.masterMachine.view.leadership !== null);
  cluster.world.diskOf('master').full = true;
  cluster.start('s2');
  cluster.run(2_000);
  cluster.world.diskOf('master').full = false;
  cluster.runUntil('it has a vote', () => voters(cluster).includes('s2'), 20_000);
  acknowledge(cluster, 'a', 3);
});

test('a master that was away while all members changed is elected by those of the newest configuration', () => {
  const cluster = settled({ secondaries: ['s1', 's2'] });
  cluster.start('standby');
  cluster.run(1_000);
  cluster.kill('master');
  cluster.runUntil('the standby leads', () => leads(cluster, 'standby'), 60_000);
  cluster.start('s3', 's4');
  for (const [type, node] of [
    ['admit', 's3'],
    ['admit', 's4'],
    ['remove', 's1'],
    ['remove', 's2'],
  ] as const) {
    const request = cluster.world.nextRequest();
    cluster.tellMaster('standby', { type, request, node });
    cluster.runUntil(`${type} ${node}`, () => cluster.memberChanges.get(request) === 'done', 20_000);
  }
  cluster.runUntil('they have votes', () => voters(cluster, 'standby').join() === 'standby,s3,s4', 20_000);
  acknowledge(cluster, 'd', 'all', 'standby');
  cluster.kill('standby', 's1', 's2');
  cluster.start('master');
  cluster.runUntil('a majority of the voters elects it', () => leads(cluster), 60_000);
  expect(cluster.messages('master')).toEqual([...ABC, 'd']);
});

describe('a master that was cut off while the log went on without it, and that comes back alone', () => {
  function change(cluster: SimCluster, type: 'admit' | 'remove', node: string): void {
    const request = cluster.world.nextRequest();
    cluster.tellMaster('standby', { type, request, node });
    cluster.runUntil(`${type} ${node}`, () => cluster.memberChanges.get(request) === 'done', 20_000);
  }

  function comeBack(cluster: SimCluster, ...lost: string[]): void {
    acknowledge(cluster, 'd', 3, 'standby');
    cluster.run(20_000);
    cluster.kill('standby', ...lost);
    cluster.reconnect('master');
  }

  /** The standby was forced, because one of the others had lost its disk. */
  function inBranch(): SimCluster {
    const cluster = settled({ secondaries: ['s1', 's2'] });
    cluster.cut('master');
    cluster.kill('s2');
    cluster.wipe('s2');
    cluster.start('standby');
    cluster.runUntil('it is forced', () => cluster.force('best', 'standby').state === 'ready', 60_000);
    cluster.start('s2');
    cluster.runUntil('they have votes', () => voters(cluster, 'standby').join() === 'standby,s1,s2', 60_000);
    return cluster;
  }

  /** An operator has replaced every member. */
  function withOtherMembers(): SimCluster {
    const cluster = settled({ secondaries: ['s1', 's2'] });
    cluster.cut('master');
    cluster.start('standby', 's3', 's4');
    cluster.runUntil('the standby leads', () => leads(cluster, 'standby'), 60_000);
    for (const node of ['s3', 's4']) change(cluster, 'admit', node);
    for (const node of ['s1', 's2']) change(cluster, 'remove', node);
    cluster.runUntil('they have votes', () => voters(cluster, 'standby').join() === 'standby,s3,s4', 20_000);
    return cluster;
  }

  test('is elected by the voters of the branch that was forced meanwhile', () => {
    const cluster = inBranch();
    comeBack(cluster);
    cluster.runUntil('it leads', () => leads(cluster), 60_000);
    expect(cluster.messages('master')).toEqual([...ABC, 'd']);
  });

  test('is elected by members that it never had', () => {
    const cluster = withOtherMembers();
    comeBack(cluster, 's1', 's2');
    cluster.runUntil('it leads', () => leads(cluster), 60_000);
    expect(cluster.messages('master')).toEqual([...ABC, 'd']);
  });

  test('is elected by the voters of that branch, also when it was the only voter before', () => {
    const cluster = new SimCluster({ secondaries: ['s1', 's2'] });
    cluster.start('master', 's1');
    cluster.runUntil('it leads', () => leads(cluster));
    acknowledge(cluster, 'a', 2);
    expect(voters(cluster)).toEqual(['master']);
    cluster.cut('master');
    cluster.start('standby', 's2');
    cluster.runUntil('it is forced', () => cluster.force('best', 'standby').state === 'ready', 60_000);
    cluster.runUntil('they have votes', () => voters(cluster, 'standby').join() === 'standby,s1,s2', 60_000);
    comeBack(cluster);
    cluster.runUntil('it leads', () => leads(cluster), 60_000);
    expect(cluster.messages('master')).toEqual(['a', 'd']);
  });

  test('forces the log of that branch when it was the only voter before, and that of the branch is lost', () => {
    const cluster = new SimCluster({ secondaries: ['s1', 's2'] });
    cluster.start('master', 's1');
    cluster.runUntil('it leads', () => leads(cluster));
    acknowledge(cluster, 'a', 2);
    cluster.cut('master');
    cluster.start('standby');
    cluster.runUntil('it is forced', () => cluster.force('best', 'standby').state === 'ready', 60_000);
    cluster.runUntil(
      's1 has the branch',
      () => cluster.messages('standby').length === 1 && cluster.recordsOf('s1').some(({ epoch }) => epoch > 1),
      60_000,
    );
    expect(voters(cluster, 'standby')).toEqual(['standby']);
    cluster.kill('standby', 'master');
    cluster.reconnect('master');
    cluster.start('master');
    cluster.runUntil('it is forced', () => cluster.isUp('master') && cluster.force().state === 'ready', 60_000);
    cluster.runUntil('it leads', () => leads(cluster), 60_000);
    expect(cluster.messages('master')).toEqual(['a']);
  });

  test('forces no log of its own while a node of that branch is up', () => {
    const cluster = inBranch();
    comeBack(cluster, 's2');
    cluster.run(20_000);
    cluster.runUntil('it is forced', () => cluster.force().state === 'ready', 60_000);
    cluster.run(1_000);
    expect(cluster.messages('master')).toEqual([...ABC, 'd']);
  });
});

test('a master that needs no quorum can be forced, so that a majority can acknowledge again', () => {
  const cluster = settled({ secondaries: ['s1', 's2'], quorumAppend: false });
  cluster.kill('s1', 's2');
  for (const node of ['s1', 's2']) cluster.wipe(node);
  cluster.start('s1', 's2');
  cluster.run(20_000);
  expect(cluster.force().state).toBe('ready');
  cluster.runUntil('a branch begins', () => cluster.masterMachine.view.forcedEpoch !== null, 20_000);
  cluster.runUntil('all have votes again', () => voters(cluster).length === 3, 60_000);
  acknowledge(cluster, 'd');
  expect(cluster.messages('s1')).toEqual([...ABC, 'd']);
});

test('a force that is asked of a master without the lock is sent to the one that has it', () => {
  const cluster = settled({ secondaries: ['s1', 's2'] });
  cluster.kill('s1', 's2');
  cluster.runUntil('no quorum', () => !leads(cluster), 20_000);
  cluster.kill('master');
  cluster.start('standby');
  cluster.run(5_000);
  cluster.start('master');
  cluster.run(1_000);
  expect(cluster.force()).toMatchObject({ state: 'refused', problem: 'standby' });
});

test('a change of the members that comes after the shutdown is answered', () => {
  const cluster = settled();
  cluster.kill('secondary-1', 'secondary-2');
  cluster.tellMaster('master', { type: 'shutdown' });
  cluster.tellMaster('master', { type: 'remove', request: 4711, node: 'secondary-1' });
  expect(cluster.memberChanges.get(4711)).toBe('refused');
});

test('a log is young while it has members that the settings do not name', () => {
  const cluster = settled({ secondaries: ['s1', 's2'] });
  expect(cluster.masterMachine.view.young).toEqual([]);
  cluster.start('s3');
  const request = cluster.world.nextRequest();
  cluster.tellMaster('master', { type: 'admit', request, node: 's3' });
  cluster.runUntil('s3 has a vote', () => voters(cluster).includes('s3'));
  expect(cluster.masterMachine.view.young).toEqual(['s3']);
});

test('a broker that has lost its data is told of a log that its master had to fetch', () => {
  const cluster = settled({ secondaries: ['s1', 's2'] });
  cluster.kill('master');
  cluster.wipe('master');
  cluster.world.stopBroker(true);
  cluster.run(50);
  cluster.startBroker();
  cluster.start('master');
  cluster.runUntil('it leads', () => leads(cluster));
  acknowledge(cluster, 'd');
  expect(cluster.broker.knowsLog).toBe(true);
});

describe('a master with committed entries that a log which is ahead lacks waits for an operator', () => {
  /** Two of three disks are set back, and a standby has led them since. */
  function contradicted(): SimCluster {
    const cluster = settled({ secondaries: ['s1', 's2'] });
    const former = ['s1', 's2'].map((node) => cluster.world.diskOf(node).snapshot());
    acknowledge(cluster, 'd');
    cluster.run(2_000);
    cluster.kill('master', 's1', 's2');
    for (const [at, node] of ['s1', 's2'].entries()) {
      const disk = former[at];
      if (disk !== undefined) cluster.world.diskOf(node).restore(disk);
    }
    cluster.start('standby', 's1', 's2');
    cluster.runUntil('the standby leads', () => leads(cluster, 'standby'), 60_000);
    cluster.run(2_000);
    cluster.kill('standby');
    cluster.start('master');
    const waits = () => cluster.masterMachine.view.waitingFor(cluster.now);
    cluster.runUntil('it is contradicted', () => waits().startsWith('an operator'), 60_000);
    return cluster;
  }

  test('until another master leads', () => {
    const cluster = contradicted();
    cluster.start('standby');
    cluster.runUntil('the standby leads', () => leads(cluster, 'standby'), 60_000);
    const waits = () => cluster.masterMachine.view.waitingFor(cluster.now);
    cluster.runUntil('the master waits for the lock alone', () => waits() === 'the lock of this log', 60_000);
  });

  test('and leads once the others have got empty disks and it is forced', () => {
    const cluster = contradicted();
    expect(cluster.force()).toMatchObject({ state: 'refused', problem: 'ambiguous' });
    expect(cluster.force().detail).toContain('empty the folders of the other one');
    cluster.kill('s1', 's2');
    cluster.wipe('s1');
    cluster.wipe('s2');
    cluster.start('s1', 's2');
    cluster.runUntil('it is forced', () => cluster.force().state === 'ready', 60_000);
    cluster.runUntil('it leads', () => leads(cluster), 60_000);
    acknowledge(cluster, 'e');
    for (const node of ['master', 's1', 's2']) expect(cluster.messages(node)).toEqual([...ABC, 'd', 'e']);
  });
});

describe('a branch of which nobody is left to hold a record does not bury the log that it began from', () => {
  test.each([
    { what: 'both', heard: ['s1', 's2'], longer: 's1' },
    { what: 'the node with the most entries', heard: ['s1'], longer: 's1' },
    { what: 'the other node', heard: ['s2'], longer: 's1' },
  ])('when $what knew of it', ({ heard, longer }) => {
    const cluster = settled({ secondaries: ['s1', 's2'] });
    cluster.kill(...['s1', 's2'].filter((node) => node !== longer));
    acknowledge(cluster, 'd', 2);
    cluster.kill(longer);
    cluster.runUntil('no quorum', () => !leads(cluster), 20_000);
    expect(cluster.force().state).toBe('ready');
    cluster.runUntil('a branch begins', () => cluster.masterMachine.view.forcedEpoch !== null, 20_000);
    cluster.run(2_000);
    for (const node of heard) cluster.slowStore(node, 200);
    cluster.start(...heard);
    const isBranch = (node: string) => cluster.world.diskOf(node).hardState.identity?.includes('/') === true;
    cluster.runUntil('they know of the branch', () => heard.every(isBranch), 20_000);
    cluster.kill('master', ...heard);
    for (const node of heard) expect(cluster.recordsOf(node).some(({ epoch }) => epoch > 1)).toBe(false);
    cluster.wipe('master');
    cluster.start('master', 's1', 's2');
    const isForced = () => cluster.force().state === 'ready';
    cluster.runUntil('the log that it began from is forced', isForced, 60_000);
    cluster.runUntil('it leads', () => leads(cluster), 20_000);
    acknowledge(cluster, 'e');
    for (const node of ['master', 's1', 's2']) expect(cluster.messages(node)).toEqual([...ABC, 'd', 'e']);
  });
});

test.each([
  { restarted: 'master', forMs: 0 },
  { restarted: 's1', forMs: 15_000 },
])('a node that heard of a branch, and has no record of it, stops no majority when $restarted restarts', (each) => {
  const cluster = settled({ secondaries: ['s1', 's2'] });
  cluster.kill('master', 's1', 's2');
  cluster.start('standby', 's2');
  cluster.runUntil('the standby has the log', () => cluster.force('best', 'standby').state === 'ready', 60_000);
  cluster.kill('s2');
  cluster.runUntil('a branch begins', () => cluster.masterOf('standby').view.forcedEpoch !== null, 20_000);
  cluster.run(2_000);
  cluster.slowStore('s2', 200);
  cluster.start('s2');
  const isBranch = () => cluster.world.diskOf('s2').hardState.identity?.includes('/') === true;
  cluster.runUntil('s2 knows of the branch', isBranch, 20_000);
  cluster.kill('standby', 's2');
  expect(cluster.recordsOf('s2').some(({ epoch }) => epoch > 1)).toBe(false);
  cluster.start('master', 's1');
  cluster.runUntil('the others go on', () => leads(cluster), 60_000);
  cluster.start('s2');
  cluster.run(5_000);
  acknowledge(cluster, 'd', 2);
  cluster.kill(each.restarted);
  cluster.run(each.forMs);
  cluster.start(each.restarted);
  cluster.runUntil('they go on again', () => leads(cluster), 60_000);
  acknowledge(cluster, 'e', 2);
});

test.each([
  { emptied: 's1', left: [...ABC, 'd'] },
  { emptied: 'master', left: [...ABC, 'e'] },
])('a master that was away while its branch was given up goes on once the folder of $emptied is emptied', (each) => {
  const cluster = settled({ secondaries: ['s1', 's2'] });
  cluster.kill('s1', 's2');
  cluster.runUntil('no quorum', () => !leads(cluster), 20_000);
  expect(cluster.force().state).toBe('ready');
  cluster.runUntil('a branch begins', () => cluster.masterMachine.view.forcedEpoch !== null, 20_000);
  cluster.start('s2');
  cluster.runUntil('s2 is up', () => leads(cluster), 20_000);
  acknowledge(cluster, 'd', 2);
  cluster.start('standby');
  cluster.run(3_000);
  cluster.kill('master', 's2');
  cluster.start('s1');
  cluster.runUntil('the branch is given up', () => cluster.force('best', 'standby').state === 'ready', 60_000);
  cluster.runUntil('the standby leads', () => leads(cluster, 'standby'), 60_000);
  acknowledge(cluster, 'e', 2, 'standby');
  cluster.kill('standby');
  cluster.start('master');
  const waits = () => cluster.masterMachine.view.waitingFor(cluster.now);
  cluster.runUntil(
    'an operator has to decide',
    () => {
      cluster.force();
      return waits().includes('an operator');
    },
    60_000,
  );
  expect(waits()).toContain('missing from the log of s1');
  cluster.kill('master');
  if (each.emptied === 's1') cluster.kill('s1');
  cluster.wipe(each.emptied);
  for (const node of ['master', 's1']) if (!cluster.isUp(node)) cluster.start(node);
  cluster.runUntil('it is forced', () => cluster.force().state === 'ready', 60_000);
  cluster.runUntil('it leads', () => leads(cluster), 60_000);
  expect(cluster.messages('master')).toEqual(each.left);
});
