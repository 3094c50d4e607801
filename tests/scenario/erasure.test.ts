/** The rules of an erasure that need a scripted history. tests/simulation has the random ones. */
import type { Erase } from '#master/core/events';
import type { WireMessage } from '#protocol/wire/messages';
import type { SecondaryEffect } from '#secondary/core/events';
import { secondariesThat } from '#simulator/planting';
import { SimCluster, type SimOptions } from '../support/fakes/sim-cluster';

const [ONE, TWO] = ['secondary-1', 'secondary-2'];
const ERASED = ['', '', 'm3', 'm4', 'm5'];

/** Returns a cluster whose nodes all hold the entries m1 to m5. */
function ready(options: SimOptions = {}): SimCluster {
  const cluster = new SimCluster(options);
  cluster.start('master', ...cluster.members);
  cluster.runUntil('all are ready', () => cluster.masterMachine.view.whyNotReady(cluster.now) === null);
  for (const seq of [1, 2, 3, 4, 5]) append(cluster, `m${seq}`);
  cluster.run(2_000);
  return cluster;
}

function append(cluster: SimCluster, message: string, id = message): string | null {
  const request = cluster.append(message, 'majority', id);
  cluster.runUntil('the append is answered', () => cluster.answers.has(request));
  return cluster.answerOf(request);
}

/** Erases the first two entries, and returns the answer. */
function erase(cluster: SimCluster, upTo = 5): Erase | undefined {
  const answers: Erase[] = [];
  cluster.world.masterOf('master')?.erase({ control: 'erase', upTo, seqs: [[1, 2]] }, (each) => answers.push(each));
  cluster.runUntil('the erasure is answered', () => answers.length > 0);
  return answers[0];
}

function unfinished(cluster: SimCluster): string[] {
  return cluster.masterMachine.view.erasureProgress.unfinished.map(({ node }) => node);
}

function untilOnly(cluster: SimCluster, ...nodes: string[]): void {
  cluster.runUntil(`only [${nodes}] are unfinished`, () => `${unfinished(cluster)}` === `${nodes}`);
}

function tamper(cluster: SimCluster, node: string, seq: number): void {
  cluster.kill(node);
  cluster.tamper(node, cluster.masterMachine.view.outline.indexOf(seq) ?? 0);
  cluster.start(node);
}

test.each([0, 500])('all nodes of an idle log save the commit of an erase record at once (%i ms on)', (ms) => {
  const cluster = ready();
  cluster.run(ms);
  erase(cluster);
  cluster.run(200);
  const { lastIndex } = cluster.masterMachine.view.outline;
  expect([...cluster.world.disks.values()].map(({ hardState }) => hardState.commit)).toEqual(Array(3).fill(lastIndex));
});

test('an absent member finishes when it returns', () => {
  const cluster = ready();
  cluster.kill(TWO);
  expect(erase(cluster)).toEqual({ outcome: 'done', index: cluster.masterMachine.view.outline.lastIndex });
  untilOnly(cluster, TWO);
  expect([cluster.messages('master'), cluster.messages(ONE)]).toEqual([ERASED, ERASED]);
  cluster.start(TWO);
  untilOnly(cluster);
  expect(cluster.messages(TWO)).toEqual(ERASED);
});

test('a restarted master calls no node finished before it has heard it, even without its commit index', () => {
  const cluster = ready();
  const { hardState } = cluster.world.diskOf('master');
  cluster.world.diskOf(TWO).size = { entries: 1, reserve: 0 };
  erase(cluster);
  cluster.kill('master');
  cluster.world.diskOf('master').hardState = hardState;
  cluster.start('master');
  cluster.runUntil('it leads', () => {
    expect(unfinished(cluster)).toContain(TWO);
    return cluster.masterMachine.view.phaseName === 'leader';
  });
  untilOnly(cluster, TWO);
  expect(cluster.masterMachine.view.erasureProgress.unfinished).toEqual([
    { node: TWO, isReachable: true, obstacle: 'The disk is full.' },
  ]);
});

test('an erase record commits on full disks, and is applied once they have space', () => {
  const cluster = ready();
  for (const disk of cluster.world.disks.values()) disk.size = { entries: 5, reserve: 0 };
  cluster.run(1_000);
  expect([append(cluster, 'm6'), erase(cluster)?.outcome]).toEqual(['storage', 'done']);
  for (const disk of cluster.world.disks.values()) disk.size = null;
  untilOnly(cluster);
  expect(cluster.messages(ONE)).toEqual(ERASED);
});

test('a request is refused beyond the commit, without a majority, and with QUORUM_APPEND=false', () => {
  const cluster = ready();
  const { lastIndex } = cluster.masterMachine.view.outline;
  expect(erase(cluster, 6)).toEqual({ outcome: 'not-committed', commit: 5 });
  cluster.kill(ONE, TWO);
  cluster.run(5_000);
  expect(erase(cluster)).toMatchObject({ problem: 'no-quorum' });
  expect(cluster.masterMachine.view.outline.lastIndex).toBe(lastIndex);
  expect(erase(ready({ quorumAppend: false }))).toEqual({ outcome: 'without-quorum' });
});

test('a request whose majority is lost is answered, and its record may still commit', () => {
  const cluster = ready();
  cluster.kill(ONE, TWO);
  expect(erase(cluster)).toMatchObject({ problem: 'no-quorum', detail: expect.stringContaining('may still be') });
  expect(cluster.messages('master')).toContain('m1');
  cluster.start(ONE);
  cluster.runUntil('the master has erased', () => `${cluster.messages('master')}` === `${ERASED}`);
});

test('a member of a release without erasures prevents one, even while it is down', () => {
  const asFormerRelease = (effect: SecondaryEffect): SecondaryEffect =>
    effect.do === 'send' && 'erasure' in effect.message && effect.message.node === TWO
      ? { ...effect, message: { ...effect.message, erasure: undefined } }
      : effect;
  const cluster = ready({ cores: secondariesThat((step) => (now, event) => step(now, event).map(asFormerRelease)) });
  cluster.kill(TWO);
  cluster.run(5_000);
  expect(erase(cluster)).toEqual({ outcome: 'unable', nodes: [TWO] });
});

test('a member that differs prevents an erasure', () => {
  const cluster = ready();
  tamper(cluster, ONE, 4);
  cluster.runUntil('the master knows', () => cluster.masterMachine.view.member(cluster.now, ONE).differsAt === 4);
  expect(erase(cluster)).toEqual({ outcome: 'differs', nodes: [ONE] });
});

test('the search for a difference skips the private checksums', () => {
  const cluster = ready();
  for (let seq = 6; seq <= 20; seq += 1) append(cluster, `m${seq}`);
  erase(cluster);
  for (const seq of [21, 22, 23]) append(cluster, `m${seq}`);
  untilOnly(cluster);
  // A changed blank stands for any reason why two nodes have different checksums before the erase record.
  tamper(cluster, ONE, 1);
  tamper(cluster, ONE, 22);
  cluster.runUntil('it has found an entry', () => (cluster.secondary(ONE).differsAt ?? 0) > 0);
  expect(cluster.secondary(ONE).differsAt).toBe(22);
});

test('a member with blanks and no erase record ignores a late announcement', () => {
  const cluster = ready();
  const announcements: WireMessage[] = [];
  cluster.world.onStep = (node, event) => {
    const { message } = event as { readonly message?: WireMessage };
    if (node === ONE && message?.type === 'announce') announcements.push(message);
  };
  cluster.runUntil('the master announces', () => announcements.length > 0);
  const [late] = announcements;
  if (late?.type !== 'announce') throw new Error('no announcement was heard');
  cluster.kill(TWO);
  cluster.wipe(TWO);
  erase(cluster);
  untilOnly(cluster, TWO);
  cluster.world.faults.dropRate = 1;
  cluster.start(TWO);
  cluster.runUntil('it follows the master', () => cluster.secondary(TWO).leaderAt(cluster.now) !== null);
  const { epoch, reign, log, headIndex } = late;
  const start = { prevIndex: 0, prevEpoch: 0, prevReign: '', commit: cluster.masterMachine.view.commitIndex };
  const records = cluster.recordsOf('master').slice(0, headIndex);
  const tell = (message: WireMessage): void =>
    cluster.tellSecondary(TWO, { type: 'wire', message, replyTo: null, fail: false });
  tell({ type: 'entries', epoch, reign, log, ...start, records });
  cluster.runUntil('it has the blanks', () => cluster.secondary(TWO).durableIndex === headIndex);
  tell(late);
  expect([cluster.messages(TWO), cluster.secondary(TWO).differsAt]).toEqual([ERASED, null]);
});

test('a member differs if a force has lost an erasure that it applied, and names the first lost entry', () => {
  const cluster = ready();
  cluster.kill(TWO);
  for (const seq of [6, 7]) append(cluster, `m${seq}`);
  erase(cluster);
  untilOnly(cluster, TWO);
  cluster.kill('master', ONE);
  cluster.wipe('master');
  cluster.start('master', TWO);
  cluster.runUntil('the log is forced', () => cluster.force().state === 'ready');
  cluster.start(ONE);
  cluster.runUntil('it has found an entry', () => (cluster.secondary(ONE).differsAt ?? 0) > 0);
  expect([cluster.secondary(ONE).differsAt, cluster.messages(ONE)[0]]).toEqual([6, '']);
});

test('the id of an erased entry conflicts, also after a trim', () => {
  const cluster = ready();
  erase(cluster);
  untilOnly(cluster);
  const answers = () => [append(cluster, 'm1'), append(cluster, 'another', 'm1'), append(cluster, 'm3')];
  expect(answers()).toEqual(['id-conflict', 'id-conflict', 'acknowledged']);
  cluster.world.masterOf('master')?.trim(5, () => undefined);
  cluster.runUntil('the log is trimmed', () => cluster.masterMachine.view.first === 5);
  expect(answers()).toEqual(['id-conflict', 'id-conflict', 'trimmed']);
});
