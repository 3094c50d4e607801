import { clusterView } from '#console/lab/cluster/cluster-view';
import { readAddress, writeAddress } from '#console/lab/play/address';
import { Session } from '#console/lab/play/session';
import { append } from '#console/lab/scenes/parts';

function goTo(session: Session, atMs: number): void {
  session.seek(atMs);
  while (session.isSeeking) session.pass(0, () => true);
}

function opened(address: string): Session {
  const session = new Session(() => undefined);
  session.open(readAddress(address));
  return session;
}

function appending(): Session {
  const session = opened('');
  goTo(session, 3_200);
  session.perform(append('a', 'all'));
  return session;
}

function runTo(session: Session, type: string, isToBroker: boolean) {
  for (let id = session.runToMessage(0); id !== null && id < 1_000; id = session.runToMessage(id)) {
    const message = session.stage.traffic.inFlight.find((each) => each.id === id);
    if (message?.type === type && message.isToBroker === isToBroker) return message;
  }
  throw new Error(`no ${type} was sent`);
}

const sentences = ({ stage }: Session) => stage.journal.lines.map(({ text }) => text);

describe.each(['drop', 'delay', 'duplicate'] as const)('%s', (how) => {
  const legs = ['entries', 'ack', 'claim', 'vote'].flatMap((type) => [true, false].map((up) => [type, up] as const));

  test.each(legs)('%s, to the broker: %s; the log recovers and a link replays it', (type, isToBroker) => {
    const start = () => (type === 'claim' || type === 'vote' ? opened('?scene=takeover&step=3') : appending());
    const [session, untouched] = [start(), start()];
    runTo(untouched, type, isToBroker);
    untouched.perform({ do: 'tamper', hop: 1_000_000, how });
    session.perform({ do: 'tamper', hop: runTo(session, type, isToBroker).id, how });
    const replay = opened(writeAddress(session.link));
    for (const each of [session, untouched, replay]) goTo(each, 15_000);

    expect(session.stage.failure).toBeNull();
    expect(clusterView(session.stage)).toMatchObject({ head: 1, commit: 1, waitingCount: 0, closed: null });
    expect(session.stage.world.trace.hash).not.toBe(untouched.stage.world.trace.hash);
    expect(replay.stage.world.trace.hash).toBe(session.stage.world.trace.hash);
  });
});

test.each([
  ['drop', 0],
  ['delay', 0],
  ['duplicate', 2],
] as const)('after a %s, a batch arrives %i times within 20 ms', (how, times) => {
  const session = appending();
  const { id, node } = runTo(session, 'entries', false);
  session.perform({ do: 'tamper', hop: id, how });
  goTo(session, session.nowMs + 20);
  expect(sentences(session).filter((text) => text.startsWith(`${node} receives a batch with entry 1`))).toHaveLength(
    times,
  );
  expect(session.stage.world.broker.depth(node)).toBe(how === 'delay' ? 1 : 0);
});

test('stepping back over a drop and playing on repeats it', () => {
  const session = appending();
  session.perform({ do: 'tamper', hop: runTo(session, 'entries', false).id, how: 'drop' });
  const drops = () => sentences(session).filter((text) => text.startsWith('You drop')).length;
  session.stepBack();
  expect(drops()).toBe(0);
  goTo(session, 3_220);
  expect(drops()).toBe(1);
});

test('slow motion shows each of the seven hops of an append for at least ten frames', () => {
  const session = appending();
  const frames = new Map<number, number>();
  session.play();
  while (session.nowMs < 3_300) {
    session.pass(33, () => true);
    for (const { id, isRoutine } of session.stage.traffic.inFlight)
      if (!isRoutine) frames.set(id, (frames.get(id) ?? 0) + 1);
  }
  expect(frames.size).toBe(7);
  expect(Math.min(...frames.values())).toBeGreaterThanOrEqual(10);
  expect(sentences(session)).toContain('secondary-1 finishes syncing its disk and sends an ack up to entry 1.');
});
