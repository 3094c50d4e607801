import { clusterView } from '#console/live/cluster-view';
import { withEvent } from '#console/live/known-state';
import type { NodeState } from '#console/model/view';
import { headline } from '#console/page/state/headline';
import { isShownActive, membersOf, positionsOf } from '#console/page/state/node-states';
import { knownState, masterReport, memberReport, RECEIVED_MS, secondaryReport } from './reports';

const LIVE = { receivedMs: RECEIVED_MS };
const alone = (id, said = {}) => ({ report: secondaryReport(id, { leader: null, ...said }), ...LIVE });
const nodeIn = (known: ReturnType<typeof knownState>, id: string) =>
  clusterView(known, RECEIVED_MS).nodes.find((node) => node.id === id);

test('a cluster in which all is well', () => {
  const view = clusterView(knownState(), RECEIVED_MS + 400);
  expect(view).toMatchObject({ master: 'master', log: 'aaaa', epoch: 2, head: 4, commit: 4, closed: null });
  expect(view.nodes.map(({ id, role, state, isVoter, applied }) => [id, role, state, isVoter, applied])).toEqual([
    ['master', 'master', 'ok', true, 4],
    ['secondary-1', 'secondary', 'Healthy', true, 4],
    ['secondary-2', 'secondary', 'Healthy', true, 4],
  ]);
  // 100 ms by the clock of the master, and 400 since its report came.
  expect(view.nodes.map(({ lastSeenMs }) => lastSeenMs)).toEqual([null, 500, 500]);
});

test('times of the master are told by the clock of the browser', () => {
  const waiting = [{ seq: 5, id: 'a', w: 3, acks: ['master'], sinceMs: 700 }];
  const exposure = { masterOnly: 1, belowMajority: 1, oldestMs: 800 };
  const report = masterReport({ waiting, waitingCount: 1, exposure });
  const view = clusterView(knownState({ master: { report, ...LIVE } }), RECEIVED_MS);
  expect(view.waiting[0]?.sinceMs).toBe(RECEIVED_MS - 300);
  expect(view.exposure?.oldestMs).toBe(200);
});

test('an append and its copy are one row', () => {
  const counts = { waitingCount: 120, waitingEntries: 60 };
  const wait = (seq, sinceMs) => ({ seq, id: `id ${seq}`, w: 3, acks: ['master'], sinceMs });
  const report = masterReport({ waiting: [wait(5, 100), wait(6, 200), wait(5, 900)], ...counts });
  const view = clusterView(knownState({ master: { report, ...LIVE } }), RECEIVED_MS);
  expect(view).toMatchObject({ waiting: [wait(5, RECEIVED_MS - 900), wait(6, RECEIVED_MS - 800)], waitingCount: 60 });
});

test('nothing is remembered of a master that has died', () => {
  const unheard = { leader: null, fixedMasters: ['master'] };
  const nodes = { master: null, 'secondary-1': unheard, 'secondary-2': unheard };
  const view = clusterView(withEvent(knownState(), { from: 'secondary-1', nodes }, RECEIVED_MS), RECEIVED_MS);
  expect(view).toMatchObject({ master: null, quorum: null, exposure: null, closed: { reason: 'no-master' } });
  expect(view.nodes[0]).toMatchObject({ id: 'master', role: 'master', state: 'unreachable', isVoter: undefined });
  expect(positionsOf(view.nodes[0])).toEqual({ applied: null, commit: null, epoch: null });
});

test('without a master, a node that could not be asked is unknown, and so is every vote', () => {
  const { nodes } = clusterView({ ...knownState(), nodes: { 'secondary-1': alone('secondary-1') } }, RECEIVED_MS);
  expect(nodes.map(({ state, isVoter }) => [state, isVoter])).toEqual([
    ['unreported', undefined],
    ['Healthy', undefined],
    ['unreported', undefined],
  ]);
});

test('a master that is heard but cannot be read may or may not accept appends, unless it is stopped', () => {
  const known = knownState({ master: null });
  expect(clusterView(known, RECEIVED_MS)).toMatchObject({ master: 'master', closed: undefined, quorum: null });
  const stopped = { ...known, launched: [{ id: 'master', state: 'stopped' }] };
  expect(clusterView(stopped, RECEIVED_MS)).toMatchObject({ master: null, closed: { reason: 'no-master' } });
});

test.each(['disconnected', 'foreign'])('a node that is %s cannot tell whether there is a master', (status) => {
  const nodes = { 'secondary-1': alone('secondary-1', { status }) };
  expect(clusterView({ ...knownState(), nodes }, RECEIVED_MS)).toMatchObject({ master: null, closed: undefined });
});

test('a deposed master that has not noticed does not stand in for a successor that cannot be read', () => {
  const follower = alone('secondary-1', { epoch: 3, leader: { node: 'secondary-2', httpUrl: '' } });
  const view = clusterView(knownState({ 'secondary-1': follower, 'secondary-2': null }), RECEIVED_MS);
  expect(view).toMatchObject({ master: 'secondary-2', closed: undefined });
});

test('a member that the master hears, but the page cannot read, does not degrade the log', () => {
  expect(headline(clusterView(knownState({ 'secondary-2': null }), RECEIVED_MS))).toMatchObject({
    text: 'Accepts appends',
    reason: 'The master counts 3 nodes as up. This page cannot read secondary-2.',
  });
});

test('a node that a new master has never heard keeps its vote, and has no known position', () => {
  const unheard = memberReport('secondary-2', { status: 'Unknown', acked: 0, heardMs: null, isVoter: false });
  const known = knownState({ master: { report: masterReport({ members: [unheard] }), ...LIVE }, 'secondary-2': null });
  const node = nodeIn(known, 'secondary-2');
  expect(node).toMatchObject({ state: 'Unknown', isVoter: true, lastSeenMs: null });
  expect(positionsOf(node).applied).toBeNull();
});

test('an Unhealthy member is shown as silent only if the master has never heard it', () => {
  expect([null, 5_000].map((lastSeenMs) => isShownActive({ state: 'Unhealthy', lastSeenMs }))).toEqual([false, true]);
});

test('of two that lead, the one of the later epoch does', () => {
  const leader = { node: 'secondary-2', httpUrl: '' };
  const later = masterReport({ epoch: 3, leader });
  const view = clusterView(knownState({ 'secondary-2': { report: later, ...LIVE } }), RECEIVED_MS);
  expect([view.master, view.epoch]).toEqual(['secondary-2', 3]);
});

test('one that was cut off does not lead while another is elected in a later epoch', () => {
  const elected = masterReport({ epoch: 3, leader: null, status: 'recovering', applied: 9 });
  const view = clusterView(knownState({ 'secondary-2': { report: elected, ...LIVE } }), RECEIVED_MS);
  expect([view.epoch, view.head, view.exposure]).toEqual([3, 9, null]);
});

test.each<[what: string, known: ReturnType<typeof knownState>, state: NodeState]>([
  ['that cannot be read, before its master misses it', knownState({ 'secondary-2': null }), 'unreported'],
  [
    'that cannot be read and is not heard',
    knownState({
      'secondary-2': null,
      master: { report: masterReport({ members: [memberReport('secondary-2', { status: 'Unhealthy' })] }), ...LIVE },
    }),
    'Unhealthy',
  ],
  [
    'that its launcher has stopped',
    { ...knownState({ 'secondary-2': null }), launched: [{ id: 'secondary-2', state: 'stopped' }] },
    'stopped',
  ],
  [
    'whose log differs',
    knownState({ 'secondary-2': { report: secondaryReport('secondary-2', { status: 'differs' }), ...LIVE } }),
    'differs',
  ],
  [
    'without a session at the broker',
    knownState({ 'secondary-2': { report: secondaryReport('secondary-2', { status: 'disconnected' }), ...LIVE } }),
    'recovering',
  ],
])('the state of a node %s', (_, known, state) => {
  expect(nodeIn(known, 'secondary-2')?.state).toBe(state);
});

test('a launcher stops any node but the one that serves the page', () => {
  const launched = ['master', 'secondary-1'].map((id) => ({ id, state: 'running' as const }));
  const { nodes } = clusterView({ ...knownState(), launched }, RECEIVED_MS);
  expect(nodes.map(({ canStop }) => canStop)).toEqual([true, false, false]);
});

test('a node with another log is shown with it, and a removed one only while it runs', () => {
  const master = masterReport({ foreign: [{ id: 'stray', log: 'bbbb' }], nodes: ['master', 'secondary-1'] });
  const removed = secondaryReport('secondary-2', { status: 'removed' });
  const known = knownState({ master: { report: master, ...LIVE }, 'secondary-2': { report: removed, ...LIVE } });
  expect(nodeIn(known, 'stray')).toMatchObject({ foreignLog: 'bbbb', state: 'foreign' });
  expect(nodeIn(known, 'secondary-2')?.state).toBe('removed');
  expect(nodeIn({ ...known, nodes: { ...known.nodes, 'secondary-2': null } }, 'secondary-2')).toBeUndefined();
});

test('changes are added to the report, and a whole one replaces it', () => {
  const first = withEvent(null, { from: 'a', nodes: { a: secondaryReport('a') } }, 1);
  const second = withEvent(first, { from: 'a', nodes: { a: { atMs: 2_000, applied: 9 }, b: { applied: 1 } } }, 2);
  expect(second.nodes).toEqual({
    a: { report: secondaryReport('a', { atMs: 2_000, applied: 9 }), receivedMs: 2 },
  });
  const third = withEvent(second, { from: 'a', nodes: { a: masterReport() } }, 3);
  expect(third.nodes.a?.report).toEqual(masterReport());
});

test('a node that has missed its removal is removed, and does not count', () => {
  const report = masterReport({ nodes: ['master', 'secondary-1'], members: [memberReport('secondary-1')] });
  const view = clusterView(knownState({ master: { report, ...LIVE } }), RECEIVED_MS);
  expect(membersOf(view)).toEqual(['master', 'secondary-1']);
  expect(headline(view).reason).toBe('All 2 nodes are up. secondary-2 was removed.');
});

test('a whole event replaces all that was known', () => {
  const event = { from: 'a', whole: true, nodes: { a: secondaryReport('a') } };
  const before = { ...knownState(), launched: [{ id: 'master', state: 'running' }] };
  expect(withEvent(before, event, 1)).toEqual(withEvent(null, event, 1));
});

test.each([
  ['nobody has heard', { acked: null, heardMs: null }, { applied: null, commit: null, epoch: null }],
  ['only the master hears', { acked: 3 }, { applied: 3, commit: null, epoch: null }],
])('the positions of a node that %s', (_, heard, expected) => {
  const report = masterReport({ members: [memberReport('secondary-2', heard)] });
  const view = clusterView(knownState({ master: { report, ...LIVE }, 'secondary-2': null }), RECEIVED_MS);
  const positions = Object.fromEntries(view.nodes.map((node) => [node.id, positionsOf(node)]));
  expect(positions).toMatchObject({ master: { applied: 4, commit: 4, epoch: 2 }, 'secondary-2': expected });
});

test('the age of an uncommitted entry is unknown until the master has read it', () => {
  const report = masterReport({ exposure: { masterOnly: 1, belowMajority: 1, oldestMs: null } });
  expect(clusterView(knownState({ master: { report, ...LIVE } }), RECEIVED_MS).exposure?.oldestMs).toBeNull();
});

test("the default write concern is the leading master's, and unknown without one", () => {
  const defaultOf = (nodes) => clusterView(knownState(nodes), RECEIVED_MS).defaultW;
  const leader = { node: 'secondary-1', httpUrl: 'http://secondary-1' };
  const next = { report: masterReport({ epoch: 3, leader, defaultW: 'majority' }), ...LIVE };
  expect(defaultOf({ 'secondary-1': next })).toBe('majority');
  expect(defaultOf({ master: null })).toBeNull();
});

test('a master that was lost and replaced no longer has the role', () => {
  const leader = { node: 'secondary-1', httpUrl: 'http://secondary-1' };
  const known = knownState({ master: null, 'secondary-1': { report: masterReport({ epoch: 3, leader }), ...LIVE } });
  expect(nodeIn(known, 'master')?.role).toBe('secondary');
});
