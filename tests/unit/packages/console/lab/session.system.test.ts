import type { ActOf } from '#console/lab/cluster/acts';
import { FIRST_ADDRESS, readAddress, writeAddress } from '#console/lab/play/address';
import { Session } from '#console/lab/play/session';
import type { AppendOutcome } from '#console/model/source';
import { simulate } from '#simulator/simulation';

const always = () => true;

function sessionWith(outcomes = new Map<string, AppendOutcome>()): Session {
  const session = new Session((id, outcome) => outcomes.set(id, outcome));
  session.open(FIRST_ADDRESS);
  return session;
}

function goTo(session: Session, atMs: number): void {
  session.seek(atMs);
  while (session.isSeeking) session.pass(0, always);
}

function append(message: string): ActOf<'append'> {
  return { do: 'append', message, id: message, w: 'all', timeoutMs: null, expectedSeq: null };
}

function hashOf({ stage }: Session): number {
  return stage.world.trace.hash;
}

test('time passes at the speed that was asked for, and not while it is paused', () => {
  const session = sessionWith();
  session.speed = 0.1;
  session.pass(100, always);
  expect(session.nowMs).toBe(0);
  session.play();
  for (let frame = 0; frame < 10; frame += 1) session.pass(33, always);
  expect(session.nowMs).toBe(33);
});

test('a cluster ends after an hour of its time, as far as a link can lead', () => {
  const session = new Session(() => undefined);
  session.open(readAddress('?nodes=1'));
  goTo(session, 4_000_000);
  expect(session.nowMs).toBe(3_600_000);
  expect(readAddress(writeAddress(session.link))).toMatchObject({ atMs: 3_600_000 });
});

test('back in time and forth again, everything happens as before', () => {
  const session = sessionWith();
  goTo(session, 3_000);
  session.perform({ do: 'kill', node: 'secondary-1' });
  session.perform(append('a'));
  goTo(session, 5_000);
  session.perform({ do: 'start', node: 'secondary-1' });
  goTo(session, 8_000);
  const hash = hashOf(session);

  goTo(session, 1_000);
  expect(session.stage.world.disks.get('master')?.durableRecords.at(-1)?.seq).toBe(0);
  goTo(session, 8_000);
  expect(hashOf(session)).toBe(hash);

  const other = new Session(() => undefined);
  other.open(readAddress(writeAddress(session.link)));
  while (other.isSeeking) other.pass(0, always);
  expect([other.nowMs, hashOf(other)]).toEqual([8_000, hash]);
});

test('an act in the past makes another future', () => {
  const outcomes = new Map<string, AppendOutcome>();
  const session = sessionWith(outcomes);
  goTo(session, 3_000);
  session.perform({ do: 'kill', node: 'secondary-1' });
  goTo(session, 3_100);
  session.perform(append('waits'));
  goTo(session, 4_000);
  expect(outcomes.size).toBe(0);

  goTo(session, 3_050);
  expect(session.furthestMs).toBe(4_000);
  session.perform({ do: 'start', node: 'secondary-1' });
  expect(session.furthestMs).toBe(3_050);
  goTo(session, 6_000);
  expect(session.stage.world.disks.get('master')?.durableRecords.at(-1)?.seq).toBe(0);
});

test('a step is one event that does something, and a step back undoes it', () => {
  const session = sessionWith();
  goTo(session, 2_000);
  const hashes = Array.from({ length: 20 }, () => {
    session.step();
    return hashOf(session);
  });
  expect(new Set(hashes).size).toBe(20);
  for (const before of hashes.slice(0, -1).reverse()) {
    session.stepBack();
    expect(hashOf(session)).toBe(before);
  }
});

test('a scene pauses at the end of each step, until the user acts and leaves it', () => {
  const session = new Session(() => undefined);
  session.open({ what: 'scene', id: 'blocking', step: 1 });
  expect(session.scene).toMatchObject({ at: 1, isMet: false });
  session.play();
  while (session.isPlaying) session.pass(33, always);
  expect(session.scene).toMatchObject({ at: 1, isMet: true });
  session.play();
  session.pass(200, always);
  expect(session.scene).toMatchObject({ at: 2, isMet: false });

  session.perform(append('mine'));
  expect(session.scene).toBeNull();
  goTo(session, session.nowMs + 500);

  const other = new Session(() => undefined);
  other.open(readAddress(writeAddress(session.link)));
  while (other.isSeeking) other.pass(0, always);
  expect(hashOf(other)).toBe(hashOf(session));
});

test('Next finishes a running step in the state that playing reaches, and then begins the next one', () => {
  const [played, finished] = [sessionWith(), sessionWith()];
  for (const session of [played, finished]) {
    session.open({ what: 'scene', id: 'blocking', step: 2 });
    session.play();
    session.pass(33, always);
  }
  while (played.isPlaying) played.pass(33, always);
  finished.next();
  expect(finished).toMatchObject({ isPlaying: false, nowMs: played.nowMs, scene: { at: 2, isMet: true } });
  expect(hashOf(finished)).toBe(hashOf(played));

  finished.next();
  expect(finished).toMatchObject({ isPlaying: true, scene: { at: 3, isMet: false } });
  finished.next();
  finished.next();
  expect(finished).toMatchObject({ isPlaying: false, scene: { at: 3, isOver: true } });
});

test('the lab is untouched until a link or an act chooses what it shows', () => {
  const session = sessionWith();
  session.open(readAddress(''));
  goTo(session, 2_000);
  expect(session.isUntouched).toBe(true);
  session.perform(append('a'));
  expect(session.isUntouched).toBe(false);
  session.open(readAddress('?nodes=3'));
  expect(session.isUntouched).toBe(false);
});

test('a run of npm run sim is the same run in the lab, however often it is looked at', () => {
  const wish = { seed: 7 };
  const session = new Session(() => undefined);
  session.open({ what: 'run', wish, atMs: 0 });
  session.speed = 50;
  session.play();
  while (session.isPlaying) {
    session.pass(7, always);
    expect(session.stage.nodes.length).toBeGreaterThan(0);
  }
  const { hash } = simulate(wish);
  expect(hashOf(session).toString(16).padStart(8, '0')).toBe(hash);
  expect(session.perform({ do: 'heal' })).toBe(false);
});

test('a step back passes an event that made several machines step', () => {
  const session = sessionWith();
  goTo(session, 1_500);
  session.perform({ do: 'heal' });
  const { busySteps } = session.stage.world.trace;
  session.stepBack();
  expect(session.stage.world.trace.busySteps).toBeLessThan(busySteps);
});

test('a frozen master takes none of the load, and takes it again when it is thawed', () => {
  const session = sessionWith();
  const lastSeq = () => session.stage.world.masterOf('master').machine.view.lastSeq;
  goTo(session, 3_000);
  session.perform({ do: 'load', perSecond: 100, w: 1 });
  goTo(session, 3_500);
  session.perform({ do: 'freeze', node: 'master' });
  const [frozenSeq, frozenSteps] = [lastSeq(), jest.spyOn(session.stage.world.masterOf('master').machine, 'step')];
  goTo(session, 4_000);
  expect([frozenSteps.mock.calls.length, lastSeq()]).toEqual([0, frozenSeq]);
  session.perform({ do: 'thaw', node: 'master' });
  goTo(session, 4_500);
  expect(lastSeq()).toBeGreaterThan(frozenSeq);
});
