/** The beginning of a log is given up: who is told what, and what stays known. */
import type { Trim } from '#master/core/events';
import type { SecondaryEffect } from '#secondary/core/events';
import { REAL_CORES } from '#simulator/model/world';
import { SimCluster, type SimOptions } from '../support/fakes/sim-cluster';

/** Three nodes with the entries `m1` … `m5`, all of them voters; the ids are `i1` … `i5`. */
function ready(options: SimOptions = {}): SimCluster {
  const cluster = new SimCluster(options);
  cluster.start('master', ...cluster.members);
  const { view } = cluster.masterMachine;
  const voters = () => view.outline.newestConfiguration().members?.voters.length;
  cluster.runUntil('all are voters', () => voters() === 3 && view.refusal(cluster.now) === null);
  for (const at of [1, 2, 3, 4, 5]) appended(cluster, `m${at}`, `i${at}`);
  return cluster;
}

function appended(cluster: SimCluster, message: string, id: string): unknown {
  const request = cluster.append(message, 'all', id);
  cluster.runUntil('the append is answered', () => cluster.answers.has(request));
  return cluster.answers.get(request);
}

function trim(cluster: SimCluster, before: number, published?: number): Trim {
  const trims: Trim[] = [];
  cluster.world.masterOf('master')?.trim(before, (told) => trims.push(told), published);
  cluster.runUntil('the trim is answered', () => trims.length > 0);
  return trims[0] as Trim;
}

const firstOf = (cluster: SimCluster, node: string) => cluster.shownBy(node)?.first;

test('a trim is answered when it is committed, and every node shows the log from there on', () => {
  const cluster = ready();
  const began = cluster.now;
  expect(trim(cluster, 4)).toEqual({ outcome: 'done', first: 4 });
  expect(cluster.now - began).toBeLessThan(100);
  expect(firstOf(cluster, 'master')).toBe(4);
  cluster.runUntil('the secondaries know', () => cluster.members.every((node) => firstOf(cluster, node) === 4));
  cluster.kill(...cluster.members, 'master');
  cluster.start(...cluster.members, 'master');
  for (const node of [...cluster.members, 'master']) expect(firstOf(cluster, node)).toBe(4);
});

test('a trim does not pass the committed stream', () => {
  const cluster = ready();
  expect(trim(cluster, 4, 2)).toEqual({ outcome: 'not-published', published: 2 });
  expect(firstOf(cluster, 'master')).toBe(1);
  expect(trim(cluster, 3, 2)).toEqual({ outcome: 'done', first: 3 });
  // A new master does not know the end of the stream yet.
  expect(trim(cluster, 3, 0)).toEqual({ outcome: 'done', first: 3 });
  expect(trim(cluster, 4, 0)).toEqual({ outcome: 'not-published', published: 2 });
});

test('the id of a trimmed entry stays known: the same text is a repeat, another one a conflict', () => {
  const cluster = ready();
  trim(cluster, 4);
  expect(appended(cluster, 'm2', 'i2')).toEqual({
    outcome: 'trimmed',
    first: 2,
    seq: 2,
    id: 'i2',
    compared: true,
  });
  expect(appended(cluster, 'other', 'i2')).toMatchObject({ outcome: 'id-conflict', seq: 2 });
  expect(appended(cluster, 'm4', 'i4')).toMatchObject({ outcome: 'acknowledged', repeated: true, seq: 4 });
  expect(cluster.masterMachine.view.head).toBe(5);
});

test('with a bound, older ids are forgotten by every master alike, and never more of them than it says', () => {
  const cluster = ready({ idRetention: 3 });
  expect(appended(cluster, 'm1', 'i1')).toMatchObject({ repeated: true, seq: 1 });
  trim(cluster, 5);
  expect(cluster.masterMachine.view.idsFrom).toBe(3);
  expect(appended(cluster, 'm3', 'i3')).toMatchObject({ outcome: 'trimmed', seq: 3 });
  expect(appended(cluster, 'm2', 'i2')).toMatchObject({ outcome: 'acknowledged', repeated: false, seq: 6 });
  expect(appended(cluster, 'm2', 'i2')).toMatchObject({ outcome: 'acknowledged', repeated: true, seq: 6 });
});

test('a retried unit of which some ids have expired is not told that those lines are new', () => {
  const cluster = ready({ idRetention: 3 });
  const bulk = (...numbers: number[]) => {
    const entries = numbers.map((at) => ({ message: `m${at}`, id: `i${at}` }));
    const request = cluster.appendAll(entries, 'all');
    cluster.runUntil('it is answered', () => cluster.answers.has(request));
    return cluster.answers.get(request);
  };
  bulk(6, 7, 8, 9, 10);
  expect(bulk(11, 10)).toEqual({ outcome: 'ids-known', lines: [2] });
  trim(cluster, 10);
  expect(bulk(6, 7, 8, 9, 10)).toEqual({ outcome: 'ids-known', lines: [3, 4, 5], idsFrom: 8 });
  expect(bulk(9, 10, 11)).toEqual({ outcome: 'ids-known', lines: [1, 2] });
  expect(cluster.masterMachine.view.head).toBe(10);
});

test('ids that were forgotten stay so under a master without a bound', () => {
  const cluster = ready({ idRetention: 3 });
  trim(cluster, 5);
  Object.assign(cluster.world.options, { idRetention: null });
  cluster.kill('master');
  cluster.start('master');
  cluster.runUntil('it leads again', () => cluster.masterMachine.view.refusal(cluster.now) === null);
  expect(trim(cluster, 6)).toEqual({ outcome: 'done', first: 6 });
  expect(cluster.masterMachine.view.idsFrom).toBe(3);
});

test('of a bulk append with trimmed and kept entries the kept ones are compared, too', () => {
  const cluster = ready();
  trim(cluster, 4);
  const bulk = (text: string) => {
    const request = cluster.appendAll(
      [
        { message: 'm3', id: 'i3' },
        { message: text, id: 'i4' },
      ],
      'all',
    );
    cluster.runUntil('it is answered', () => cluster.answers.has(request));
    return cluster.answers.get(request);
  };
  expect(bulk('m4')).toMatchObject({ outcome: 'acknowledged', repeated: true, first: 3, seq: 4 });
  expect(bulk('other')).toMatchObject({ outcome: 'id-conflict', lines: [2] });
});

test('a repeated bulk append waits for its entries that are kept, which may not be committed', () => {
  const cluster = ready();
  trim(cluster, 5);
  cluster.kill(...cluster.members);
  cluster.append('m6', 1, 'i6');
  cluster.run(100);
  const entries = ['4', '6'].map((at) => ({ message: `m${at}`, id: `i${at}` }));
  const request = cluster.appendAll(entries, 'majority');
  cluster.run(500);
  expect(cluster.answers.get(request)).toBeUndefined();
  cluster.start(...cluster.members);
  cluster.runUntil('it is answered', () => cluster.answers.has(request));
  expect(cluster.answers.get(request)).toMatchObject({ outcome: 'acknowledged', repeated: true, first: 4, seq: 6 });
});

test('a trim below the first entry changes nothing, and one beyond the committed ones is refused', () => {
  const cluster = ready();
  trim(cluster, 4);
  const { lastIndex } = cluster.masterMachine.view.outline;
  expect(trim(cluster, 2)).toEqual({ outcome: 'done', first: 4 });
  expect(trim(cluster, 7)).toEqual({ outcome: 'not-committed', commit: 5 });
  expect(cluster.masterMachine.view.outline.lastIndex).toBe(lastIndex);
  expect(trim(cluster, 6)).toEqual({ outcome: 'done', first: 6 });
  expect(appended(cluster, 'm6', 'i6')).toMatchObject({ outcome: 'acknowledged', seq: 6 });
});

test('a trim that is asked for again while it waits for a majority is one record', () => {
  const cluster = ready();
  cluster.kill(...cluster.members);
  const { outline } = cluster.masterMachine.view;
  const { lastIndex } = outline;
  const trims: Trim[] = [];
  for (const before of [4, 4, 3]) cluster.world.masterOf('master')?.trim(before, (told) => trims.push(told));
  cluster.run(500);
  expect([trims, outline.lastIndex]).toEqual([[], lastIndex + 1]);
  cluster.start(...cluster.members);
  cluster.runUntil('all are answered', () => trims.length === 3);
  expect(trims).toEqual(Array(3).fill({ outcome: 'done', first: 4 }));
});

test('a client that waits for a node that is away is told when its entry is trimmed', () => {
  const cluster = ready();
  cluster.kill('secondary-2');
  const request = cluster.append('m6', 'all', 'i6');
  cluster.run(500);
  expect(cluster.answerOf(request)).toBeNull();
  trim(cluster, 7);
  expect(cluster.answers.get(request)).toMatchObject({
    outcome: 'unresolved',
    problem: 'trimmed',
    stored: true,
    acks: ['master', 'secondary-1'],
  });
});

test('a log in memory is not trimmed: its nodes could not begin with a snapshot', () => {
  const cluster = ready({ inMemory: true });
  expect(trim(cluster, 4)).toEqual({ outcome: 'not-known', nodes: ['master', 'secondary-1', 'secondary-2'] });
});

test('nothing is trimmed before every member has said that it knows trims', () => {
  const isOld = { node: 'secondary-2' };
  const unsaid = (effect: SecondaryEffect): SecondaryEffect => {
    if (effect.do !== 'send' || (effect.message.type !== 'heartbeat' && effect.message.type !== 'join')) return effect;
    const { knowsTrims, ...message } = effect.message;
    return message.node === isOld.node ? { ...effect, message } : { ...effect, message: { ...message, knowsTrims } };
  };
  const cores = {
    ...REAL_CORES,
    secondary: (...given: Parameters<typeof REAL_CORES.secondary>) => {
      const machine = REAL_CORES.secondary(...given);
      return {
        view: machine.view,
        hasSpace: true,
        step: (...event: Parameters<typeof machine.step>) => machine.step(...event).map(unsaid),
      };
    },
  };
  const cluster = ready({ cores });
  expect(trim(cluster, 4)).toEqual({ outcome: 'not-known', nodes: ['secondary-2'] });
  isOld.node = '';
  cluster.run(1_000);
  expect(trim(cluster, 4)).toEqual({ outcome: 'done', first: 4 });
});

test('a master that was restarted keeps what a member still fetches, and so the snapshot that it sends', () => {
  const cluster = ready();
  const { world } = cluster;
  cluster.slowStore('secondary-2', 30_000);
  const request = cluster.append('m6', 'majority');
  cluster.runUntil('it is acknowledged', () => cluster.answers.has(request));
  expect(trim(cluster, 7)).toEqual({ outcome: 'done', first: 7 });
  cluster.run(3_000);
  expect(world.diskOf('master').base).toBe(0);
  cluster.kill('master');
  cluster.cut('master');
  cluster.start('master');
  cluster.run(2_000);
  cluster.reconnect('master');
  cluster.run(10_000);
  expect([cluster.masterMachine.view.phaseName, world.diskOf('master').base]).toEqual(['leader', 0]);
  cluster.runUntil('all nodes have it', () => world.diskOf('master').base > 0);
  expect(cluster.messages('secondary-2')).toEqual(cluster.messages('master'));
});

describe.each(['master', 'secondary-2'])('%s with a new disk', (node) => {
  test.each([
    ['from a snapshot', 3],
    ['from the first record', 1],
  ])('never shows a trimmed entry while it is refilled %s, restarts included', (_how, freedBefore) => {
    const cluster = ready();
    trim(cluster, freedBefore);
    cluster.run(6_000);
    // The next trim ends within a segment, so no store frees anything for it.
    for (const disk of cluster.world.disks.values()) disk.drop = () => undefined;
    trim(cluster, 5);
    cluster.run(100);
    cluster.kill(node);
    cluster.wipe(node);
    cluster.start(node);
    const seen = new Set<string>();
    const look = () => {
      const shown = cluster.shownBy(node);
      if (shown !== null) for (const message of cluster.messages(node).slice(shown.firstVisible - 1)) seen.add(message);
      return seen.has('m5');
    };
    cluster.runUntil('it is refilled', look);
    cluster.kill(node);
    cluster.start(node);
    look();
    expect([...seen]).toEqual(['m5']);
    expect(cluster.world.diskOf(node).base > 0).toBe(freedBefore > 1);
  });
});
