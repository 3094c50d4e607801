/** When a log gets its format record, and how the master treats older nodes before and after. */
import type { Upgrade } from '#master/core/events';
import type { LogFormat } from '#protocol/record';
import { type Cores, REAL_CORES } from '#simulator/model/world';
import { SimCluster, type SimOptions } from '../support/fakes/sim-cluster';

const ALL = ['master', 'secondary-1', 'secondary-2'];

/** Nodes whose messages lack `knowsStreams`. */
const older = new Set<string>();
const upgrades = new Map<number, Upgrade>();
let logFormat: LogFormat;

const cores: Cores = {
  ...REAL_CORES,
  master: (settings, start) => {
    const machine = REAL_CORES.master({ ...settings, logFormat }, start);
    const step = machine.step.bind(machine);
    machine.step = (now, event) => {
      const isOlder = event.type === 'wire' && 'node' in event.message && older.has(event.message.node);
      const heard = isOlder ? { ...event, message: { ...event.message, knowsStreams: undefined } } : event;
      const effects = step(now, heard);
      for (const effect of effects)
        if (effect.do === 'reply' && effect.to === 'upgrade') upgrades.set(effect.request, effect.reply);
      return effects;
    };
    return machine;
  },
};

beforeEach(() => {
  older.clear();
  upgrades.clear();
});

function started(format: LogFormat, nodes = ALL, options: SimOptions = {}): SimCluster {
  logFormat = format;
  const cluster = new SimCluster({ ...options, cores });
  cluster.start(...nodes);
  settle(cluster);
  return cluster;
}

function settle(cluster: SimCluster): void {
  cluster.runUntil('a master leads', () => cluster.leader !== null);
  cluster.run(3_000);
}

function ask(cluster: SimCluster): number {
  const request = cluster.world.nextRequest();
  cluster.tellMaster('master', { type: 'upgrade', request });
  return request;
}

function answerTo(cluster: SimCluster, request: number): Upgrade | undefined {
  cluster.runUntil('the upgrade is answered', () => upgrades.has(request));
  return upgrades.get(request);
}

const upgrade = (cluster: SimCluster) => answerTo(cluster, ask(cluster));
const kinds = (cluster: SimCluster, node = 'master') => cluster.recordsOf(node).map(({ control }) => control?.control);

describe('bootstrap', () => {
  test.each<[string, string[], SimOptions]>([
    ['three nodes', ALL, {}],
    ['an absent secondary', ALL.slice(0, 2), {}],
    ['a sole master', ['master'], { secondaries: [] }],
    ['memory stores', ALL, { inMemory: true }],
    ['promotable nodes', ['a', 'b', 'c'], { promotable: ['a', 'b', 'c'] }],
  ])('writes the format record with %s', (_, nodes, options) => {
    const cluster = started(3, nodes, options);
    for (const node of nodes) expect(kinds(cluster, node).slice(0, 3)).toEqual(['epoch', 'format', 'members']);
  });

  test('keeps format 2 for an older node that was heard', () => {
    older.add('secondary-2');
    const cluster = started(3);
    expect(kinds(cluster)).not.toContain('format');
    expect(cluster.masterMachine.view.quorum.alive).toBe(3);
  });

  test('is repeated in format 3 wherever its write was torn', () => {
    logFormat = 3;
    const survived = new Set<number>();
    for (let seed = 1; seed <= 24; seed += 1) {
      const cluster = new SimCluster({ seed, cores, faults: { tornRate: 1 } });
      cluster.slowStore('master', 50);
      cluster.start(...ALL);
      cluster.runUntil('the first write begins', () => cluster.masterMachine.view.outline.lastIndex > 0);
      cluster.kill('master');
      survived.add(kinds(cluster).length);
      cluster.start('master');
      settle(cluster);
      expect(
        kinds(cluster)
          .filter((kind) => kind !== 'epoch')
          .slice(0, 2),
      ).toEqual(['format', 'members']);
    }
    expect([...survived]).toEqual(expect.arrayContaining([1, 2]));
  });
});

describe('a log of format 2', () => {
  test('is upgraded neither by an election nor by a force', () => {
    const cluster = started(2);
    logFormat = 3;
    cluster.kill('master');
    cluster.start('master');
    settle(cluster);
    cluster.kill('secondary-1', 'secondary-2');
    cluster.runUntil('the force is accepted', () => cluster.force().state === 'ready');
    cluster.runUntil('it is stored', () => cluster.recordsOf('master').some(({ control }) => control?.forced));
    expect(cluster.masterMachine.view.outline.format).toBe(2);
  });

  test('gets one record for concurrent and repeated upgrades, answered once it is committed', () => {
    const cluster = started(2);
    for (const node of cluster.members) cluster.slowStore(node, 500);
    const requests = [ask(cluster), ask(cluster)];
    cluster.run(400);
    expect(upgrades.size).toBe(0);
    for (const request of requests) expect(answerTo(cluster, request)).toEqual({ outcome: 'done' });
    expect(upgrade(cluster)).toEqual({ outcome: 'done' });
    expect(kinds(cluster).filter((kind) => kind === 'format')).toHaveLength(1);
  });

  test('is not upgraded with an older or an unheard member', () => {
    older.add('secondary-1');
    const cluster = started(2, ALL.slice(0, 2));
    expect(upgrade(cluster)).toEqual({ outcome: 'not-known', nodes: cluster.members });
    expect(cluster.masterMachine.view.outline.format).toBe(2);
  });

  test('is not upgraded without a quorum', () => {
    const cluster = started(2);
    cluster.kill(...cluster.members);
    cluster.run(5_000);
    expect(upgrade(cluster)).toMatchObject({ problem: 'no-quorum' });
    expect(cluster.masterMachine.view.outline.format).toBe(2);
  });

  test('can be upgraded after a failed write', () => {
    const cluster = started(2);
    cluster.fullDisks.add('master');
    expect(upgrade(cluster)).toMatchObject({ problem: 'storage' });
    cluster.fullDisks.delete('master');
    expect(upgrade(cluster)).toEqual({ outcome: 'done' });
  });

  test('answers a waiting upgrade when its master shuts down', () => {
    const cluster = started(2);
    const request = ask(cluster);
    cluster.tellMaster('master', { type: 'shutdown' });
    expect(answerTo(cluster, request)).toMatchObject({ problem: 'shutting-down' });
  });
});

describe('a log of format 3', () => {
  test('does not count older members as alive until they are upgraded', () => {
    const cluster = started(3);
    const { view } = cluster.masterMachine;
    for (const node of cluster.members) older.add(node);
    cluster.run(1_000);
    expect(view.olderNodes(cluster.now)).toEqual(cluster.members);
    expect(view.refusal(cluster.now)).toMatchObject({ problem: 'no-quorum', quorum: { alive: 1 } });
    older.clear();
    cluster.run(1_000);
    expect([view.olderNodes(cluster.now), view.quorum.alive]).toEqual([[], 3]);
  });

  test('does not admit an older node by open membership', () => {
    const cluster = started(3, ALL, { openMembership: true });
    const { view } = cluster.masterMachine;
    older.add('secondary-3');
    cluster.start('secondary-3');
    cluster.run(3_000);
    expect([view.members, view.olderNodes(cluster.now)]).toEqual([cluster.members, ['secondary-3']]);
  });
});
