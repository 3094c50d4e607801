/** Tests what the user's acts do to a cluster, and what the lab says about them. */
import type { Act } from '#console/lab/cluster/acts';
import { clusterView } from '#console/lab/cluster/cluster-view';
import { entriesFrom } from '#console/lab/cluster/entries';
import { FIRST_SETUP } from '#console/lab/cluster/setup';
import { readAddress, writeAddress } from '#console/lab/play/address';
import { Session } from '#console/lab/play/session';
import { labStatus } from '#console/lab/play/status';
import { append } from '#console/lab/scenes/parts';

function runFor(session: Session, ms: number): void {
  session.seek(session.nowMs + ms);
  while (session.isSeeking) session.pass(0, () => true);
}

/** Returns a paused session whose cluster has settled, and has then suffered these acts. */
function settled(acts: readonly Act[], address = ''): Session {
  const session = new Session(() => undefined);
  session.open(readAddress(address));
  runFor(session, 5_000);
  for (const act of acts) session.perform(act);
  return session;
}

/** Returns the messages in each node's lane. */
function lanes({ stage: { nodes, world } }: Session): string[] {
  const messagesOf = (node: string) => entriesFrom(world.diskOf(node).durableRecords, 1, 9).map((each) => each.message);
  return nodes.map((node) => messagesOf(node).join(' '));
}

const lastSteps = ({ stage }: Session): string => stage.journal.lines.map(({ text }) => text).join('\n');
const stateOf = ({ stage }: Session, id: string) => clusterView(stage).nodes.find((node) => node.id === id)?.state;

describe('a node that is still shutting down', () => {
  const stop: Act = { do: 'stop', node: 'secondary-1' };

  test('is shown as stopped, so that the page offers to start it', () => {
    expect(stateOf(settled([stop]), 'secondary-1')).toBe('stopped');
  });

  test.each<Act>([{ do: 'heal' }, { do: 'start', node: 'secondary-1' }])('runs again after %j', (act) => {
    const session = settled([stop, act]);
    runFor(session, 5_000);
    expect(stateOf(session, 'secondary-1')).toBe('Healthy');
  });

  test('stops in a link of an earlier release, which has recorded the healing during the shutdown', () => {
    const session = new Session(() => undefined);
    const acts = [stop, { do: 'heal' } as const].map((act) => ({ atMs: 5_000, act }));
    session.open({ what: 'play', setup: FIRST_SETUP, acts, atMs: 0 });
    runFor(session, 10_000);
    expect(stateOf(session, 'secondary-1')).toBe('stopped');
  });
});

describe('a master that has begun to sync an entry', () => {
  function syncing(): Session {
    const session = settled([append('Msg1', 'all')]);
    while (!lastSteps(session).includes('begins to sync its disk and publishes entry 1'))
      expect(session.step()).toBe(true);
    return session;
  }

  test('keeps the entry in a kill, and the lab says why', () => {
    const session = syncing();
    session.perform({ do: 'kill', node: 'master' });
    expect(lanes(session)[0]).toBe('Msg1');
    expect(lastSteps(session)).toContain('The unsynced write of entry 1 survives in the page cache');
  });

  test('lacks the entry after a power loss, and gets it back from the secondaries', () => {
    const session = syncing();
    session.perform({ do: 'lose power', node: 'master' });
    expect(lastSteps(session)).toContain('The unsynced write of entry 1 is lost');
    expect(lastSteps(session)).toContain('reaches the broker just in time');
    runFor(session, 100);
    expect(lanes(session)).toEqual(['', 'Msg1', 'Msg1']);
    session.perform({ do: 'heal' });
    runFor(session, 5_000);
    expect([lanes(session), session.stage.failure]).toEqual([['Msg1', 'Msg1', 'Msg1'], null]);
  });
});

const loseDisks = (nodes: readonly string[]): Act[] => nodes.map((node) => ({ do: 'lose disk', node }));

describe('a force', () => {
  function afterLoss(leaders: string, lost: readonly string[]): Session {
    const session = settled([append('Msg1', 'all')], `?leaders=${leaders}`);
    runFor(session, 1_000);
    for (const act of [...loseDisks(lost), { do: 'heal' } as const]) session.perform(act);
    return session;
  }

  test.each([
    ['master', ['secondary-1', 'secondary-2'], 'Msg1 Msg2'],
    ['master', ['master', 'secondary-1'], 'Msg1 Msg2'],
    ['master', ['master', 'secondary-1', 'secondary-2'], 'Msg2'],
    ['any', ['node-1', 'node-2'], 'Msg1 Msg2'],
  ])('with leaders=%s and the disks of %j lost, is offered and leads to the log %s', (leaders, lost, log) => {
    const session = afterLoss(leaders, lost);
    expect(labStatus(session, 0).force).toEqual({ isAsking: false, refusal: null });
    session.perform({ do: 'force' });
    runFor(session, 15_000);
    session.perform(append('Msg2', 'all'));
    runFor(session, 1_000);
    expect(lanes(session)).toEqual([log, log, log]);
    expect(labStatus(session, 0)).toMatchObject({ force: null, failure: null });

    const replay = new Session(() => undefined);
    replay.open(readAddress(writeAddress(session.link)));
    runFor(replay, session.nowMs);
    expect(replay.stage.world.trace.hash).toBe(session.stage.world.trace.hash);
  });

  test('is not offered after the loss of a minority', () => {
    expect(labStatus(afterLoss('master', ['master']), 0).force).toBeNull();
  });

  test('says so if no master answers', () => {
    const session = settled([...loseDisks(['master', 'secondary-1']), { do: 'force' }]);
    runFor(session, 31_000);
    expect(labStatus(session, 0).force?.refusal).toBe('The log was not forced. No master has answered.');
  });
});

test('an entry that outlives the master’s disk in the queues is never called lost', () => {
  const cut = ['secondary-1', 'secondary-2'].map((node): Act => ({ do: 'cut', node }));
  const session = settled([...cut, append('Msg1', 1)]);
  runFor(session, 50);
  session.perform({ do: 'lose disk', node: 'master' });
  expect(labStatus(session, 0).clients).toMatchObject([{ message: 'Msg1', state: 'acknowledged' }]);
  session.perform({ do: 'heal' });
  runFor(session, 5_000);
  expect(lanes(session)).toEqual(['Msg1', 'Msg1', 'Msg1']);
  expect(labStatus(session, 0).whyPartlyChecked).toBe('Node "master" has lost its disk');
});
