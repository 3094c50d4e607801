/**
 * The broker may deliver any message late, or twice. That must cost no member its vote, and a real rollback
 * must still be detected.
 */
import { LogOutline } from '#protocol/log/outline';
import type { Trace } from '#protocol/trace';
import type { MessageOf, WireMessage } from '#protocol/wire/messages';
import type { SecondaryEvent } from '#secondary/core/events';
import { type Cores, REAL_CORES } from '#simulator/model/world';
import { SimCluster, type SimOptions } from '../support/fakes/sim-cluster';

const SECONDARIES = ['s1', 's2'];

/** A cluster of three voters that remembers what its nodes have sent and logged. */
class Recorded extends SimCluster {
  readonly sent: { readonly from: string; readonly message: WireMessage }[] = [];
  /** The events that were logged as warnings or errors. */
  warnings: string[] = [];

  constructor(options: SimOptions = {}) {
    super({ secondaries: SECONDARIES, ...options });
    this.world.onStep = (from, _, effects) => {
      for (const effect of effects as (Trace | { do: 'send'; message: WireMessage })[]) {
        if (effect.do === 'send') this.sent.push({ from, message: effect.message });
        if (effect.do === 'trace' && ['warn', 'error'].includes(effect.level)) this.warnings.push(effect.event);
      }
    };
    this.start('master', ...SECONDARIES);
    this.settle();
  }

  get stores(): string[] {
    return SECONDARIES.map((node) => this.world.diskOf(node).store);
  }

  last<Type extends WireMessage['type']>(type: Type, node: string): MessageOf<Type> {
    const found = this.sent.findLast(({ from, message }) => from === node && message.type === type);
    if (found === undefined) throw new Error(`${node} has sent no ${type}`);
    return found.message as MessageOf<Type>;
  }

  deliver(...messages: readonly (WireMessage & { node: string })[]): void {
    for (const message of messages) this.tellMaster('master', { type: 'wire', message, replyTo: message.node });
  }

  /** Appends an entry that all nodes must acknowledge. The master must accept it at once. */
  acknowledge(): void {
    const request = this.append(`at ${this.now}`, 'all');
    this.runUntil('the append is answered', () => this.answerOf(request) !== null, 1_000);
    expect(this.answerOf(request)).toBe('acknowledged');
  }

  /** Waits until the present stores are all voters, and then has them acknowledge an entry. */
  settle(): void {
    this.run(5_000);
    const voters = this.masterMachine.view.outline.newestConfiguration().members?.voters ?? [];
    expect(voters.map(({ store }) => store)).toEqual(expect.arrayContaining(this.stores));
    this.acknowledge();
  }

  restart(...nodes: string[]): void {
    this.kill(...nodes);
    this.start(...nodes);
  }
}

describe('the last join of each secondary is delivered once more', () => {
  test.each<[string, (cluster: Recorded) => void]>([
    ['in the same session', () => undefined],
    ['after a reconnection', (cluster) => SECONDARIES.forEach((node) => void cluster.broker.severNode(node))],
    ['after a restart', (cluster) => cluster.restart(...SECONDARIES)],
  ])('%s, and nothing happens', (_, between) => {
    const cluster = new Recorded();
    const { stores } = cluster;
    const joins = SECONDARIES.map((node) => cluster.last('join', node));
    between(cluster);
    cluster.settle();
    cluster.warnings = [];
    cluster.deliver(...joins);
    cluster.acknowledge();
    cluster.settle();
    expect(cluster.sent.filter(({ message }) => message.type === 'renew')).toEqual([]);
    expect([cluster.stores, cluster.warnings]).toEqual([stores, []]);
  });

  test('to a master that has never heard its session, which asks the secondaries and keeps them', () => {
    const cluster = new Recorded();
    const { stores } = cluster;
    const joins = SECONDARIES.map((node) => cluster.last('join', node));
    cluster.restart('master', ...SECONDARIES);
    cluster.settle();
    cluster.warnings = [];
    cluster.deliver(...joins);
    // Until the answers arrive, the master cannot rule out a rollback.
    expect(cluster.masterMachine.view.refusal(cluster.now)).not.toBeNull();
    cluster.run(20);
    cluster.acknowledge();
    // The master has learnt that those sessions have ended, and does not ask again.
    cluster.deliver(...joins);
    cluster.acknowledge();
    cluster.settle();
    expect([cluster.stores, cluster.warnings]).toEqual([stores, ['appends.refused']]);
  });
});

test('a repeated leave does not take a restarted member for gone', () => {
  const cluster = new Recorded();
  for (const node of SECONDARIES) cluster.tellSecondary(node, { type: 'shutdown' });
  cluster.restart(...SECONDARIES);
  cluster.settle();
  cluster.warnings = [];
  cluster.deliver(...SECONDARIES.map((node) => cluster.last('leave', node)));
  cluster.acknowledge();
  expect(cluster.warnings).toEqual([]);
});

test.each(['join', 'ack'] as const)('a repeated %s of a wiped store does not displace the new store', (type) => {
  const cluster = new Recorded();
  const repeated = cluster.last(type, 's1');
  cluster.kill('s1');
  cluster.wipe('s1');
  cluster.start('s1');
  cluster.settle();
  cluster.cut('s2');
  cluster.run(4_000);
  cluster.deliver(repeated);
  expect(cluster.masterMachine.view.refusal(cluster.now)).toBeNull();
});

test('a repeated `diverged` does not truncate the records that were fetched since', () => {
  const cluster = new Recorded();
  const message = {
    type: 'diverged',
    ...cluster.secondary('s1').sender,
    endEpoch: 0,
    endReign: '',
    endIndex: 0,
  } as const;
  cluster.restart('master');
  cluster.settle();
  // The node follows the master's epoch, but its log ends before that epoch, so it must compare the logs.
  cluster.kill('s1');
  const disk = cluster.world.diskOf('s1');
  const durableRecords = disk.durableRecords.filter(({ epoch }) => epoch === message.epoch);
  disk.restore({ ...disk.snapshot(), durableRecords, hardState: { ...disk.hardState, commit: 0 } });
  cluster.start('s1');
  const late = { ...message, ...cluster.secondary('s1').sender };
  const tell = (reign: string): number => {
    const lacks = { index: 1, epoch: message.epoch, reign };
    cluster.tellSecondary('s1', { type: 'wire', message: { ...late, lacks }, replyTo: 'replies', fail: false });
    return cluster.secondary('s1').outline.lastIndex;
  };
  expect(tell('of a truncated record')).toBe(durableRecords.length);
  expect(tell(message.reign)).toBe(0);
});

describe('a rollback is detected', () => {
  /** Stops s1 and copies its disk. Returns a function that stops s1 again and puts the copy back. */
  function copyOfDisk(cluster: Recorded): () => void {
    cluster.kill('s1');
    const copy = cluster.world.diskOf('s1').snapshot();
    cluster.start('s1');
    cluster.settle();
    return () => {
      cluster.kill('s1');
      cluster.world.diskOf('s1').restore(copy);
    };
  }

  function expectRenewal(cluster: Recorded, [first, second]: readonly string[]): void {
    cluster.settle();
    expect(cluster.stores[0]).not.toBe(first);
    expect(cluster.stores[1]).toBe(second);
    expect(cluster.warnings.filter((event) => event.endsWith('rolled-back'))).toEqual([
      'store.rolled-back',
      'member.rolled-back',
    ]);
  }

  test('if the node restarts again before it has heard the order to renew', () => {
    const cluster = new Recorded();
    const { stores } = cluster;
    copyOfDisk(cluster)();
    cluster.start('s1');
    while (!cluster.sent.some(({ message }) => message.type === 'renew')) cluster.run(1);
    cluster.restart('s1');
    expectRenewal(cluster, stores);
  });

  test.each([
    ['the secondary', 'secondary'],
    ['the master', 'master'],
  ])('if %s knows no sessions, as in 0.10.0', (_, role) => {
    const isOld = (event: object): event is { message: object } => 'message' in event;
    const withoutSession = <Thing extends object>(thing: Thing): Thing => {
      if (!isOld(thing)) return thing;
      const { session: _session, ...message } = thing.message as { session?: string };
      return { ...thing, message };
    };
    const forget = <Machine extends { step(now: number, event: never): object[] }>(machine: Machine): Machine => {
      const step = machine.step.bind(machine);
      machine.step = (now, event) => step(now, withoutSession(event)).map(withoutSession);
      return machine;
    };
    const cores: Cores =
      role === 'master'
        ? { ...REAL_CORES, master: (...args) => forget(REAL_CORES.master(...args)) }
        : { ...REAL_CORES, secondary: (...args) => forget(REAL_CORES.secondary(...args)) };
    const cluster = new Recorded({ cores });
    const { stores } = cluster;
    copyOfDisk(cluster)();
    cluster.start('s1');
    expectRenewal(cluster, stores);
  });

  test.each([
    ['stayed connected', false],
    ['reconnected too', true],
  ])('if a virtual machine resumes from a snapshot, and the original has %s', (_, hasReconnected) => {
    // A core is deterministic, so a replay of its events restores its memory.
    const history: [number, SecondaryEvent][] = [];
    let memory: typeof history | null = null;
    let boot: Parameters<Cores['secondary']> | null = null;
    const secondary: Cores['secondary'] = (settings, start) => {
      if (settings.node !== 's1' || (boot !== null && memory === null)) return REAL_CORES.secondary(settings, start);
      boot ??= [settings, start];
      const blank = { ...boot[1], outline: new LogOutline() };
      const machine = REAL_CORES.secondary(boot[0], blank);
      for (const [now, event] of memory ?? []) machine.step(now, event);
      // The resumed machine finds its connection broken.
      if (memory !== null) machine.step(cluster.now, { type: 'down' });
      memory = null;
      const step = machine.step.bind(machine);
      machine.step = (now, event) => {
        history.push([now, event]);
        return step(now, event);
      };
      return machine;
    };
    const cluster: Recorded = new Recorded({ cores: { ...REAL_CORES, secondary } });
    cluster.run(2_000);
    const { stores } = cluster;
    const snapshot = { memory: [...history], disk: cluster.world.diskOf('s1').snapshot() };
    if (hasReconnected) cluster.broker.severNode('s1');
    cluster.settle();
    cluster.kill('s1');
    cluster.world.diskOf('s1').restore(snapshot.disk);
    memory = snapshot.memory;
    cluster.start('s1');
    expect(cluster.secondary('s1').outline.lastIndex).toBe(snapshot.disk.durableRecords.length);
    expectRenewal(cluster, stores);
  });
});
