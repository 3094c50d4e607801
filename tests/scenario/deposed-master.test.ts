/** A master that was paused and replaced gives no final answer from its stale log. */
import type { NewEntry } from '#protocol/entry';
import type { MasterProcess } from '#simulator/model/master-process';
import { SimCluster, type SimOptions } from '../support/fakes/sim-cluster';

type Request = (master: MasterProcess, told: (answer: object) => void) => void;

const entry = (id: string, fields: Partial<NewEntry> = {}): NewEntry => ({ id, message: id, stream: 's', ...fields });

function append(entries: readonly NewEntry[], terms: object = {}): Request {
  return (master, told) => master.append({ entries, writeConcern: 'majority', ...terms }, told);
}

function ask(cluster: SimCluster, node: string, request: Request, then = (): void => undefined): object | undefined {
  const answers: object[] = [];
  const master = cluster.world.masterOf(node) as MasterProcess;
  master.enter(() => request(master, (answer) => answers.push(answer)));
  then();
  cluster.runUntil('it is answered', () => answers.length > 0);
  return answers[0];
}

/** Three voters and one committed entry. */
function running(options: SimOptions = {}): SimCluster {
  const cluster = new SimCluster(options);
  cluster.start(...new Set(['master', ...cluster.members]));
  cluster.runUntil('all are voters', () => cluster.world.masterOf('master')?.machine.view.voters.length === 3);
  ask(cluster, 'master', append([entry('first')]));
  return cluster;
}

const REJECTED: [outcome: string, request: Request][] = [
  ['wrong-expected-version', append([entry('third', { expectedVersion: 2 })])],
  ['wrong-expected-seq', append([entry('third')], { expectedSeq: 2 })],
  ['position-ahead', append([entry('third', { position: 2 })])],
  ['ids-known', append([entry('first'), entry('second')])],
  ['unsatisfiable', append([entry('third')], { writeConcern: 4 })],
  ['not-committed', (master, told) => master.trim(3, told)],
];

describe.each<[string, SimOptions, string[]]>([
  ['promotable nodes', { promotable: ['master', 'b', 'c'] }, ['b', 'c']],
  ['a standby', {}, ['standby']],
])('with %s', (_, options, successors) => {
  test.each(REJECTED)('a replaced master that resumes does not answer %s', (_outcome, request) => {
    const cluster = running(options);
    if (options.promotable === undefined) cluster.start('standby');
    const paused = cluster.world.masterOf('master') as MasterProcess;
    const leads = (node: string) => cluster.world.masterOf(node)?.machine.view.refusal(cluster.now) === null;
    paused.freeze();
    // The request waits behind heartbeats, which look fresh when the master resumes.
    cluster.run(600);
    const answer = ask(cluster, 'master', request, () => {
      cluster.cut('master');
      cluster.runUntil('another master leads', () => successors.some(leads), 120_000);
      ask(cluster, successors.find(leads) ?? '', append([entry('second')]));
      paused.thaw();
    });
    expect(answer).toMatchObject({ outcome: 'refused' });
  });
});

test.each(REJECTED)('a master with a majority answers %s after one round trip', (outcome, request) => {
  const cluster = running();
  cluster.kill('secondary-2');
  const began = cluster.now;
  expect(ask(cluster, 'master', request)).toMatchObject({ outcome });
  expect(cluster.now - began).toBeLessThan(50);
});

test.each([
  ['an id', 'again', 'unknown'],
  ['no id', null, undefined],
])('an unconfirmed conflict of an append with %s is refused', (_, id, stored) => {
  const cluster = running();
  cluster.kill(...cluster.members);
  const answer = ask(cluster, 'master', append([{ id, message: 'text' }], { expectedSeq: 0 }));
  expect({ stored: undefined, ...answer }).toMatchObject({ problem: 'recovering', stored });
});

test('an id conflict needs a majority only while the other entry is uncommitted', () => {
  const cluster = running();
  cluster.kill(...cluster.members);
  ask(cluster, 'master', append([entry('second')], { writeConcern: 1 }));
  const conflict = (id: string) => ask(cluster, 'master', append([entry(id, { message: 'other' })]));
  expect(conflict('second')).toMatchObject({ problem: 'recovering', stored: 'unknown' });
  expect(conflict('second')).toMatchObject({ problem: 'no-quorum', stored: 'unknown' });
  expect(conflict('first')).toMatchObject({ outcome: 'id-conflict' });
});

test.each([
  ['remove', 'secondary-3'],
  ['admit', 'secondary-1'],
] as const)('a request to %s %s changes nothing, and still needs a majority', (type, node) => {
  const cluster = running();
  cluster.kill(...cluster.members);
  cluster.tellMaster('master', { type, node, request: 1_000 });
  cluster.runUntil('it is answered', () => cluster.memberChanges.has(1_000));
  expect(cluster.memberChanges.get(1_000)).toBe('refused');
});

test('with QUORUM_APPEND=false a conflict needs no majority', () => {
  const cluster = running({ quorumAppend: false });
  cluster.kill(...cluster.members);
  const answer = ask(cluster, 'master', append([entry('second')], { expectedSeq: 0 }));
  expect(answer).toMatchObject({ outcome: 'wrong-expected-seq' });
});

describe("a producer's conflict during a broker outage", () => {
  function conflicting() {
    const cluster = new SimCluster();
    cluster.start('master', ...cluster.members);
    cluster.run(3_000);
    cluster.stopBroker();
    const entries = [{ id: 'a', message: 'a', stream: 's', expectedVersion: 1 }];
    const order = { producer: 'p', request: 1, after: 0, isFailStop: false, follows: null };
    const request = cluster.world
      .masterOf('master')
      .append({ entries, writeConcern: 'majority', order }, (answer, number) => cluster.answers.set(number, answer));
    cluster.run(5_000);
    expect(cluster.answerOf(request)).toBeNull();
    return { cluster, request };
  }

  test('stays a conflict, because a retry could succeed after later appends', () => {
    const { cluster, request } = conflicting();
    cluster.startBroker();
    cluster.run(3_000);
    expect(cluster.answerOf(request)).toBe('wrong-expected-version');
  });

  test("is refused at the client's timeout", () => {
    const { cluster, request } = conflicting();
    cluster.giveUp(request, 'timeout');
    expect(cluster.answerOf(request)).toBe('recovering');
  });
});
