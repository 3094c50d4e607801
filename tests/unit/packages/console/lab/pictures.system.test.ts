/** What the diagram and the lanes are given at the end of a scene's step. */
import { clusterView } from '#console/lab/cluster/cluster-view';
import { readAddress } from '#console/lab/play/address';
import { Session } from '#console/lab/play/session';
import { labStatus } from '#console/lab/play/status';
import { stateOf } from '#console/page/lanes/cells';
import { appearanceOf, leadershipOf } from '#console/page/state/node-states';

function opened(link: string): Session {
  const session = new Session(() => undefined);
  session.open(readAddress(`?scene=${link}`));
  return session;
}

/** @returns the real milliseconds that it takes on a screen */
function playStep(session: Session, onFrame = () => undefined): number {
  let realMs = 0;
  for (session.play(); session.isPlaying; realMs += 33) {
    session.pass(33, () => true);
    onFrame();
  }
  return realMs;
}

function after(link: string) {
  const session = opened(link);
  playStep(session);
  const view = clusterView(session.stage);
  const node = (id: string) => view.nodes.find((each) => each.id === id);
  const cells = (id: string) => [1, 2, 3].map((seq) => stateOf(node(id), view.head, seq));
  return { node, cells, ...labStatus(session, 0) };
}

test.each([
  ['figure-8&step=7&without=commit', { message: 'Old', state: 'acknowledged', node: 'node-1' }],
  ['figure-8&step=10&without=commit', { message: 'Old', state: 'lost', node: 'node-1' }],
  ['split-brain&step=6', { message: 'Late', state: 'unknown', node: 'node-1' }],
])('an answered client keeps the node that it asked: %s', (link, client) => {
  expect(after(link).clients.at(-1)).toMatchObject(client);
});

test.each([
  ['gap&step=5&without=order', ['committed', 'committed', 'other']],
  ['gap&step=5', ['committed', 'committed', 'committed']],
  ['retry&step=4&without=deduplication', ['committed', 'other', 'other']],
])('the lane of secondary-1 in %s is %j', (link, cells) => {
  expect(after(link).cells('secondary-1')).toEqual(cells);
});

test('the winner of a failover is a secondary, then a candidate, and only then the master', () => {
  const session = opened('takeover&step=3');
  const roles = new Set();
  playStep(session, () => {
    const node = clusterView(session.stage).nodes[1];
    const hasVotes = session.stage.world.masterOf('node-2')?.machine.view.leadership != null;
    roles.add(`${leadershipOf(node)} ${hasVotes}`);
  });
  expect([...roles]).toEqual(['null false', 'candidate false', 'master true']);
});

test.each([
  ['split-brain&step=4', 'node-1', { word: 'Frozen', tone: 'bad' }],
  ['heartbeats&step=2', 'secondary-1', { word: 'Suspected', tone: 'warning' }],
  ['figure-8&step=5', 'node-5', { word: 'Takes no entries', tone: 'warning' }],
  ['gap&step=3', 'secondary-1', { word: 'Loses entries', tone: 'warning' }],
])('in %s, %s appears as %j', (link, id, appearance) => {
  expect(appearanceOf(after(link).node(id))).toEqual(appearance);
});

test('with the quorum rule, w=1 right after the crash is acknowledged and lost, as the caption warns', () => {
  const session = opened('quorum&step=3');
  session.seek(session.nowMs + 2_000);
  session.pass(0, () => true);
  expect(session.scene.step.caption).toContain('only bounds this window');
  session.perform({ do: 'append', message: 'Early', id: 'Early', w: 1, timeoutMs: null, expectedSeq: null });
  session.stage.runUntil(session.nowMs + 50);
  session.perform({ do: 'lose disk', node: 'master' });
  session.perform({ do: 'heal' });
  session.stage.runUntil(session.nowMs + 5_000);
  expect(labStatus(session, 0).clients).toMatchObject([{ message: 'Early', state: 'lost' }]);
});

test('without the quorum rule, both secondaries are said to discard the queued entry', () => {
  const session = opened('quorum&step=5&without=quorum');
  const lines = new Set<string>();
  while (!session.scene.isMet) {
    session.stage.runUntil(session.nowMs + 1);
    for (const { text } of session.stage.journal.lines) lines.add(text);
  }
  const discards = [...lines].filter((text) => /entry 2.*discards it, because its epoch is over/.test(text));
  expect(discards.map((text) => text.split(' ')[0]).sort()).toEqual(['secondary-1', 'secondary-2']);
});

test.each(['figure-8', 'figure-8&without=commit'])('%s plays in under half a minute', (link) => {
  const session = opened(link);
  const steps = session.scene.scene.steps.map(() => playStep(session));
  expect(session.scene.isOver).toBe(true);
  expect(steps.reduce((sum, ms) => sum + ms)).toBeLessThan(30_000);
});

test.each([
  [{ do: 'stop broker', losesData: false }, 'down', [true, true, true]],
  [{ do: 'block publishers', isBlocked: true }, 'blocked', [false, false, false]],
  [{ do: 'cut', node: 'master' }, undefined, [true, false, false]],
] as const)('after %j, the broker is marked as %s', (act, fault, disconnected) => {
  const session = opened('blocking&step=2');
  session.perform(act);
  const { brokerFault, nodes } = clusterView(session.stage);
  expect([brokerFault, nodes.map(({ isDisconnected }) => isDisconnected)]).toEqual([fault, disconnected]);
});
