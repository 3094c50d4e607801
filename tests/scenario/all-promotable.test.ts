/**
 * Logs that any of their nodes may lead (PROMOTABLE), on a simulated cluster: the story of a change
 * of master, and the histories that could leave such a log with two masters, a wrong one, or none.
 */
import type { MembersControl } from '#protocol/record';
import type { SimOptions } from '../support/fakes/sim-cluster';
import { SimCluster } from '../support/fakes/sim-cluster';

const NODES = ['a', 'b', 'c'];

/** All nodes are up, and each has a vote. */
function running(options: SimOptions = {}): SimCluster {
  const cluster = new SimCluster({ promotable: NODES, ...options });
  cluster.start(...cluster.members);
  cluster.runUntil('all are voters', () => configurationOf(cluster)?.voters.length === cluster.members.length);
  return cluster;
}

/** The newest configuration of whoever leads. */
function configurationOf(cluster: SimCluster): MembersControl | null {
  const { leader } = cluster;
  return leader === null ? null : cluster.masterOf(leader).view.outline.newestConfiguration().members;
}

function leaderOf(cluster: SimCluster): string {
  const { leader } = cluster;
  if (leader === null) throw new Error(`nobody leads\n${cluster}`);
  return leader;
}

/** Appends at whoever leads, and waits for the answer. */
function append(cluster: SimCluster, message: string): void {
  const request = cluster.append(message, 'majority', null, leaderOf(cluster));
  cluster.runUntil(`${message} is answered`, () => cluster.answerOf(request) === 'acknowledged', 5_000);
}

function runUntilAnotherLeads(cluster: SimCluster, former: string, ms = 3_000): string {
  cluster.runUntil(`another than ${former} leads`, () => ![null, former].includes(cluster.leader), ms);
  return leaderOf(cluster);
}

test('the master dies, another node goes on, the first one is back and leads again when it is asked to', () => {
  const cluster = running();
  expect(cluster.leader).toBe('a');
  append(cluster, 'first');
  const configuration = configurationOf(cluster);

  cluster.append('only at a', 1, null, 'a');
  cluster.cut('a');
  cluster.run(100);
  cluster.kill('a');
  const second = runUntilAnotherLeads(cluster, 'a');
  append(cluster, 'second');
  // A change of master does not change the configuration: n, the voters and the names stay.
  expect(configurationOf(cluster)).toEqual(configuration);

  cluster.reconnect('a');
  cluster.start('a');
  cluster.runUntil('a follows', () => cluster.world.secondaryOf('a')?.machine.status === 'ok', 5_000);
  expect(cluster.leader).toBe(second);
  expect(cluster.messages('a')).toEqual(cluster.messages(second));
  expect(cluster.messages('a').filter((message) => message !== 'only at a')).toEqual(['first', 'second']);

  const request = cluster.world.nextRequest();
  cluster.tellMaster(second, { type: 'transfer', request, to: 'a' });
  cluster.runUntil('a leads', () => cluster.leader === 'a', 1_500);
  expect(cluster.world.transfers.get(request)).toEqual({ outcome: 'ready', to: 'a' });
  append(cluster, 'third');
  cluster.runUntil(
    'all hold it',
    () => NODES.every((node) => cluster.isUp(node) && cluster.messages(node).includes('third')),
    2_000,
  );
  expect(new Set(NODES.map((node) => cluster.log(node).join('\n'))).size).toBe(1);
});

test('a node that an operator has removed does not lead, whatever its own disk says', () => {
  const cluster = running({ promotable: ['a', 'b', 'c', 'd'] });
  for (const node of ['d', 'a']) {
    cluster.kill(node);
    const leader = node === 'a' ? runUntilAnotherLeads(cluster, 'a', 10_000) : leaderOf(cluster);
    const request = cluster.world.nextRequest();
    cluster.tellMaster(leader, { type: 'remove', request, node });
    cluster.runUntil(`${node} is removed`, () => cluster.memberChanges.get(request) === 'done');
  }
  cluster.kill('b', 'c');
  cluster.start('a', 'd');
  cluster.run(1_000);
  cluster.start('b', 'c');
  for (let ms = 0; ms < 30_000; ms += 100) {
    cluster.run(100);
    expect(['b', 'c', null]).toContain(cluster.leader);
  }
  expect(['b', 'c']).toContain(cluster.leader);
});

test('a node with the disk of another log does not keep the others from electing a master', () => {
  const other = running({ seed: 2 });
  append(other, 'of another log');
  const cluster = running();
  append(cluster, 'first');
  cluster.kill('a');
  cluster.world.diskOf('a').replaceBy(other.world.diskOf('a'));
  cluster.kill('b', 'c');
  cluster.start('a');
  cluster.run(1_000);
  cluster.start('b', 'c');
  cluster.runUntil('b or c leads', () => ['b', 'c'].includes(cluster.leader ?? ''), 60_000);
  append(cluster, 'second');
  expect(cluster.messages('b')).toEqual(['first', 'second']);
  expect(cluster.messages('a')).toEqual(['of another log']);
});

test('a node whose log differs from the others does not lead', () => {
  const cluster = running();
  append(cluster, 'first');
  cluster.run(2_000);
  cluster.kill('b');
  cluster.tamper('b', cluster.recordsOf('b').length);
  cluster.start('b');
  cluster.runUntil('b knows it', () => cluster.world.secondaryOf('b')?.machine.status === 'differs', 20_000);
  // With its next heartbeat, the master knows it too.
  cluster.run(1_000);
  const request = cluster.world.nextRequest();
  cluster.tellMaster('a', { type: 'transfer', request, to: 'b' });
  expect(cluster.world.transfers.get(request)).toMatchObject({ outcome: 'impossible' });
  cluster.kill('a');
  cluster.run(10_000);
  expect(cluster.world.secondaryOf('b')?.machine.status).toBe('differs');
  cluster.start('a');
  cluster.runUntil('another leads', () => cluster.leader !== null, 20_000);
  expect(cluster.leader).not.toBe('b');
});

test('a log that one node led is led by any once its master runs with PROMOTABLE', () => {
  const former = new SimCluster({ secondaries: ['b', 'c'] });
  former.start('master', 'b', 'c');
  const isComplete = () => former.masterMachine.view.outline.newestConfiguration().members?.voters.length === 3;
  former.runUntil('all are voters', isComplete);
  former.run(1_000);

  const cluster = new SimCluster({ promotable: ['master', 'b', 'c'] });
  for (const node of cluster.members) cluster.world.diskOf(node).replaceBy(former.world.diskOf(node));
  cluster.broker.knowsLog = true;
  cluster.start('b', 'c');
  cluster.run(20_000);
  expect(cluster.leader).toBeNull();
  cluster.start('master');
  cluster.runUntil('the configuration names all nodes', () => configurationOf(cluster)?.nodes !== undefined, 5_000);
  expect(configurationOf(cluster)?.nodes).toEqual(['b', 'c', 'master']);
  append(cluster, 'first');
  cluster.kill('master');
  runUntilAnotherLeads(cluster, 'master');
  append(cluster, 'second');
});

test('a standby does not lead a log of promotable nodes: it would be one node more', () => {
  const former = running();
  former.run(1_000);
  const cluster = new SimCluster({ secondaries: NODES });
  for (const node of NODES) cluster.world.diskOf(node).replaceBy(former.world.diskOf(node));
  cluster.broker.knowsLog = true;
  cluster.start('b', 'c', 'standby');
  cluster.run(20_000);
  expect(cluster.leader).toBeNull();
  expect(cluster.log('b')).toEqual(former.log('b'));
});

test('a new master can hand over at once: those who voted for it have said whether they could lead', () => {
  const cluster = running();
  cluster.run(1_000);
  let leader = 'a';
  for (let change = 1; change <= 3; change += 1) {
    const request = cluster.world.nextRequest();
    cluster.tellMaster(leader, { type: 'transfer', request, to: null });
    // The former master may still be on its way back, and be first at the lock.
    leader = runUntilAnotherLeads(cluster, leader);
    expect(cluster.world.transfers.get(request)).toMatchObject({ outcome: 'ready' });
  }
});

test('a master that is cut off hands nothing over', () => {
  const cluster = running();
  append(cluster, 'first');
  cluster.run(1_000);
  cluster.cut('a');
  cluster.runUntil('it has lost the lock', () => cluster.broker.holder !== 'a', 5_000);
  const request = cluster.world.nextRequest();
  cluster.tellMaster('a', { type: 'transfer', request, to: 'b' });
  cluster.run(5_500);
  expect(cluster.world.transfers.get(request)?.outcome).not.toBe('ready');
});

test('two nodes that are called at once elect one master, and the other follows it', () => {
  const cluster = running({ promotable: ['a', 'b', 'c', 'd', 'e'] });
  append(cluster, 'first');
  cluster.kill('a');
  for (const node of ['b', 'c']) {
    const process = cluster.world.secondaryOf(node);
    if (process === null) throw new Error(`${node} leads already`);
    cluster.world.changeRole(process, 'master', 1);
  }
  const leader = runUntilAnotherLeads(cluster, 'a');
  append(cluster, 'second');
  const others = ['b', 'c', 'd', 'e'].filter((node) => node !== leader);
  cluster.runUntil(
    'the others follow',
    () => others.every((node) => cluster.world.secondaryOf(node)?.machine.status === 'ok'),
    10_000,
  );
  cluster.run(20_000);
  expect(cluster.leader).toBe(leader);
});

test('a crashed master becomes Unhealthy at its successor', () => {
  const cluster = running();
  append(cluster, 'first');
  cluster.kill('a');
  const { view } = cluster.masterOf(runUntilAnotherLeads(cluster, 'a'));
  cluster.runUntil('it is Unhealthy', () => view.member(cluster.now, 'a').status === 'Unhealthy', 3_100);
});
