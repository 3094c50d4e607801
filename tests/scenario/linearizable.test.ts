/** Linearizable reads: what a master confirms before it answers, and when it cannot. */
import type { ReadIndex } from '#master/core/events';
import { ReadRounds } from '#master/core/leadership/read-rounds';
import { SimCluster } from '../support/fakes/sim-cluster';

/** Three nodes with one entry, all of them voters. */
function ready(): SimCluster {
  const cluster = new SimCluster();
  cluster.start('master', ...cluster.members);
  const voters = () => cluster.masterMachine.view.outline.newestConfiguration().members?.voters.length;
  cluster.runUntil('all are voters', () => voters() === cluster.members.length + 1);
  cluster.runUntil('it takes appends', () => takesAppends(cluster, 'master'));
  append(cluster, 'master');
  return cluster;
}

const takesAppends = (cluster: SimCluster, master: string) =>
  cluster.masterOf(master).view.refusal(cluster.now) === null;

function append(cluster: SimCluster, master: string): void {
  const request = cluster.append('m', 'majority', null, master);
  cluster.runUntil('it is acknowledged', () => cluster.answerOf(request) === 'acknowledged');
}

/** The answer to a read, and how long it took in milliseconds. */
function read(cluster: SimCluster, master: string): { readonly answer: ReadIndex; readonly ms: number } {
  const answers: ReadIndex[] = [];
  const began = cluster.now;
  cluster.world.masterOf(master)?.read((answer) => answers.push(answer));
  cluster.runUntil('the read is answered', () => answers.length > 0);
  return { answer: answers[0] as ReadIndex, ms: cluster.now - began };
}

test('a master confirms a read in one round, long before the next heartbeat', () => {
  const { answer, ms } = read(ready(), 'master');
  expect(answer).toEqual({ outcome: 'confirmed', head: 1 });
  expect(ms).toBeLessThan(50);
});

test('one follower of two is enough, and none is not', () => {
  const cluster = ready();
  cluster.kill('secondary-1');
  expect(read(cluster, 'master').answer).toMatchObject({ outcome: 'confirmed' });
  cluster.kill('secondary-2');
  expect(read(cluster, 'master').answer).toMatchObject({ outcome: 'refused', problem: 'recovering' });
});

test('a refusal names the silent voters, both before and after they are suspected', () => {
  const cluster = ready();
  cluster.kill('secondary-1', 'secondary-2');
  const named = { detail: expect.stringMatching(/No answer from: secondary-1.*, secondary-2/) };
  expect([read(cluster, 'master').answer, read(cluster, 'master').answer]).toMatchObject([named, named]);
});

test('a refusal names the alarm of the broker, which also keeps entries from being committed', () => {
  const cluster = ready();
  const obstacle = () => cluster.masterMachine.view.commitObstacle(cluster.now);
  expect(obstacle()).toBeNull();
  cluster.kill('secondary-1', 'secondary-2');
  cluster.tellMaster('master', { type: 'blocked', blocked: true });
  const named = { detail: expect.stringContaining('alarm') };
  expect([read(cluster, 'master').answer, obstacle()]).toMatchObject([named, named]);
});

describe('reads that follow each other closely', () => {
  afterEach(() => jest.restoreAllMocks());

  /** Makes the reads, and returns the node of each answer to their rounds. */
  function answerersOf(cluster: SimCluster, count: number): string[] {
    const answers = jest.spyOn(ReadRounds.prototype, 'recordAnswer').mockClear();
    const outcomes = [];
    const next = () => cluster.world.masterOf('master').read(({ outcome }) => outcomes.push(outcome) < count && next());
    next();
    cluster.runUntil('the reads are answered', () => outcomes.length === count);
    expect(new Set(outcomes)).toEqual(new Set(['confirmed']));
    return answers.mock.calls.map(([{ node }]) => node);
  }

  test('ask only as many voters as a majority needs', () => {
    const answerers = answerersOf(ready(), 100);
    expect(answerers.length).toBeGreaterThanOrEqual(100);
    expect(answerers.length).toBeLessThan(130);
  });

  test('go on at once if the voter that they ask fails', () => {
    const cluster = ready();
    const answerers = answerersOf(cluster, 20);
    cluster.kill(answerers.at(-1));
    const { answer, ms } = read(cluster, 'master');
    expect(answer.outcome).toBe('confirmed');
    expect(ms).toBeLessThan(100);
  });
});

test('a master that was replaced while it was cut off confirms nothing', () => {
  const cluster = ready();
  cluster.start('standby');
  cluster.cut('master');
  cluster.runUntil('the standby takes over', () => takesAppends(cluster, 'standby'), 120_000);
  append(cluster, 'standby');
  expect(cluster.masterMachine.view.head).toBe(1);
  expect(read(cluster, 'master').answer.outcome).toBe('refused');
  expect(read(cluster, 'standby').answer).toEqual({ outcome: 'confirmed', head: 2 });
});
