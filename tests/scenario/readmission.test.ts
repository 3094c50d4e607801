/** Restarted in-memory secondaries get their votes back, unless another master may have been elected. */
import { SimCluster, type SimOptions } from '../support/fakes/sim-cluster';

const BOTH = ['secondary-1', 'secondary-2'];

function ready(options: SimOptions = {}): SimCluster {
  const cluster = new SimCluster({ inMemory: true, ...options });
  cluster.start('master', ...cluster.members);
  cluster.runUntil('all are voters', () => cluster.masterMachine.view.isConfigurationComplete && isOpen(cluster));
  acknowledge(cluster, 'kept');
  return cluster;
}

const isOpen = (cluster: SimCluster) => cluster.masterMachine.view.refusal(cluster.now) === null;

function acknowledge(cluster: SimCluster, message: string, w: 'all' | 'majority' = 'all'): void {
  const request = cluster.append(message, w);
  cluster.runUntil(`${message} is acknowledged`, () => cluster.answerOf(request) === 'acknowledged', 5_000);
}

function stop(cluster: SimCluster, nodes: readonly string[]): void {
  cluster.kill(...nodes);
  for (const node of nodes) cluster.wipe(node);
  cluster.run(4_000);
}

function expectReadOnly(cluster: SimCluster, why: RegExp): void {
  cluster.run(30_000);
  const { view } = cluster.masterMachine;
  expect(view.refusal(cluster.now)).toMatchObject({ problem: 'no-quorum', detail: expect.stringMatching(why) });
  expect(view.commitQuorum.ok).toBe(false);
}

test.each([[BOTH], [['secondary-2']]])('after both have stopped, appends resume with %j, again and again', (back) => {
  const cluster = ready();
  const { identity } = cluster.masterMachine.view;
  for (const message of ['second', 'third']) {
    stop(cluster, BOTH);
    expect(isOpen(cluster)).toBe(false);
    cluster.start(...back);
    cluster.runUntil('appends resume', () => isOpen(cluster), 3_000);
    acknowledge(cluster, message, back.length === 2 ? 'all' : 'majority');
  }
  for (const node of back) expect(cluster.messages(node)).toEqual(['kept', 'second', 'third']);
  expect(cluster.masterMachine.view.identity).toBe(identity);
});

test('a long catch-up does not make the master release its lock, and a waiting append is answered', () => {
  const cluster = ready();
  cluster.kill(...BOTH);
  const request = cluster.append('waits', 'all');
  stop(cluster, BOTH);
  cluster.start(...BOTH);
  for (const node of BOTH) cluster.delay(node, 15_000);
  cluster.runUntil('it is answered', () => cluster.answerOf(request) === 'acknowledged', 120_000);
  expect(cluster.messages('secondary-1')).toEqual(['kept', 'waits']);
});

test.each([1, 2, 3, 4, 5, 6])('secondaries rejoin after a broker restart and one append (seed %i)', (seed) => {
  const cluster = ready({ seed });
  cluster.world.stopBroker(seed % 2 === 0);
  cluster.run(3_000);
  cluster.world.startBroker();
  cluster.runUntil('appends resume', () => isOpen(cluster));
  acknowledge(cluster, 'reconnected');
  stop(cluster, BOTH);
  cluster.start(...BOTH);
  cluster.runUntil('appends resume', () => isOpen(cluster), 3_000);
  acknowledge(cluster, 'rejoined');
  for (const node of BOTH) expect(cluster.messages(node)).toEqual(['kept', 'reconnected', 'rejoined']);
});

test('neither new stores nor delayed answers to an earlier round confirm a new lock', () => {
  const cluster = ready();
  const answers = [];
  cluster.world.onStep = (_node, event) => {
    if (event.message?.type === 'ack' && event.message.round !== undefined) answers.push(event);
  };
  cluster.broker.severNode('master');
  cluster.runUntil('both have confirmed the second lock', () => answers.length >= 2);
  cluster.world.onStep = null;
  stop(cluster, BOTH);
  cluster.broker.severNode('master');
  cluster.runUntil('the third lock is taken', () => cluster.world.masterOf('master').locksTaken === 3);
  for (const answer of answers) cluster.tellMaster('master', answer);
  cluster.start(...BOTH);
  expectReadOnly(cluster, /lost its lock.*rlog force/);
});

test('stores on disk are not readmitted, because a lost disk may come back', () => {
  const cluster = ready({ inMemory: false });
  stop(cluster, BOTH);
  cluster.start(...BOTH);
  expectReadOnly(cluster, /no vote: secondary-1, secondary-2\. If .* rlog force/);
});

test.each([
  { heard: 'a promotable node', fields: { canLead: true }, why: /promotable node/ },
  { heard: 'a higher epoch of a blank node', fields: { epoch: 9 }, why: /higher epoch/ },
  { heard: 'a new store on disk', fields: { node: 'secondary-2', storeKind: 'disk' }, why: /LOG_STORE=memory/ },
] as const)('after $heard, nobody is readmitted', ({ fields, why }) => {
  const cluster = ready();
  stop(cluster, BOTH);
  const end = { lastIndex: 0, lastEpoch: 0, lastReign: '', lastLog: null, lastSeq: 0 };
  const blank = { epoch: 0, reign: '', log: null, node: 'other', store: 'new', storeKind: 'memory', httpUrl: '' };
  const message = { type: 'join', ...blank, ...end, ...fields } as const;
  cluster.tellMaster('master', { type: 'wire', message, replyTo: null });
  cluster.start('secondary-1');
  expectReadOnly(cluster, why);
});

test('only a confirmation that was requested after the last new store counts', () => {
  const cluster = ready();
  const rounds = new Set<number>();
  cluster.world.onStep = (_node, _event, effects) => {
    for (const effect of effects) if (effect.do === 'confirmLock') rounds.add(effect.round);
  };
  cluster.world.masterOf('master').confirmLock = () => false;
  stop(cluster, BOTH);
  cluster.start('secondary-1');
  expectReadOnly(cluster, /have caught up/);
  stop(cluster, ['secondary-1']);
  cluster.start('secondary-1');
  expectReadOnly(cluster, /have caught up/);
  const [earlier, later] = rounds;
  for (const round of [undefined, earlier]) cluster.tellMaster('master', { type: 'lockConfirmed', round });
  expectReadOnly(cluster, /have caught up/);
  cluster.tellMaster('master', { type: 'lockConfirmed', round: later });
  acknowledge(cluster, 'next', 'majority');
});
