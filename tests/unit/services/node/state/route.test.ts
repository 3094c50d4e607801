import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { eventually } from '#tests/support/eventually';
import { WatchedState } from '#tests/support/http/state-events';
import { TwoNodes } from '#tests/support/http/two-nodes';

let nodes: TwoNodes;
let watched: WatchedState[] = [];

async function start(options?: Parameters<typeof TwoNodes.start>[0]): Promise<void> {
  nodes = await TwoNodes.start(options);
}

function watch(...asked: ConstructorParameters<typeof WatchedState>): WatchedState {
  const state = new WatchedState(...asked);
  watched.push(state);
  return state;
}

afterEach(async () => {
  await Promise.all(watched.map((state) => state.end()));
  watched = [];
  await nodes.stop();
});

test('as JSON a node says how it is, and nothing of the others', async () => {
  await start();
  const answer = await nodes.secondaryService.ask({ path: '/state' });
  expect(answer.json()).toEqual({ from: 'secondary-1', nodes: { 'secondary-1': nodes.secondary.report() } });
});

test('whoever watches a secondary sees the master change, and only what has changed', async () => {
  await start();
  const state = watch(nodes.secondaryService.url);
  await state.until('both are known', (known) => expect(Object.keys(known).sort()).toEqual(['master', 'secondary-1']));
  const seen = state.events.length;
  nodes.master.reader.moveHead(3);
  await state.until('the head has moved', (known) => expect(known.master).toMatchObject({ applied: 3 }));
  const changes = state.events.slice(seen).map((event) => event.nodes.master ?? {});
  expect(changes.every((change) => !('role' in change) && !('members' in change))).toBe(true);
});

test('a stream has ten events a second at most, however fast the log grows', async () => {
  await start();
  const state = watch(nodes.masterService.url, '?others=false');
  await eventually('the first event', () => expect(state.events).toHaveLength(1));
  const startedAt = performance.now();
  await eventually('some more', () => {
    nodes.master.reader.moveHead(nodes.master.reader.head + 1);
    expect(state.events.length).toBeGreaterThan(5);
  });
  // The first interval may have begun before.
  expect(performance.now() - startedAt).toBeGreaterThan(350);
  expect(Object.keys(state.nodes)).toEqual(['master']);
});

test('a node that dies is seen at once, by its connection', async () => {
  await start();
  const state = watch(nodes.secondaryService.url);
  await state.until('the master is there', (known) => expect(known.master).toMatchObject({ role: 'master' }));
  await nodes.masterService.stop();
  await state.until('it is gone', (known) => expect(known.master).toBeNull());
});

test('a node that leaves the log is gone for whoever watches', async () => {
  await start();
  const report = nodes.master.report();
  const member = { id: 'secondary-1', httpUrl: nodes.secondaryService.url };
  const reporting = jest.spyOn(nodes.master, 'report');
  reporting.mockReturnValue({ ...report, nodes: ['master', 'secondary-1'], members: [member] });
  const state = watch(nodes.masterService.url);
  await state.until('it is there', (known) => expect(known['secondary-1']).toMatchObject({ role: 'secondary' }));
  const leader = { node: 'master', httpUrl: report.httpUrl };
  reporting.mockReturnValue({ ...report, leader, nodes: ['master'], members: [] });
  await state.until('it is gone', (known) => expect(Object.keys(known)).toEqual(['master']));
});

test('a node that hangs is seen by its silence', async () => {
  await start();
  const silent = createServer((_, response) => response.writeHead(200).write('data: {"nodes": {"master": {}}}\n\n'));
  await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
  nodes.secondary.master = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const state = watch(nodes.secondaryService.url);
  await state.until('it is given up', (known) => expect(known.master).toBeNull());
  silent.closeAllConnections();
  silent.close();
});

test('the other node is asked with the token of whoever watches', async () => {
  await start({ tokens: [{ right: 'read', token: 'reader', file: null }] });
  const { url } = nodes.secondaryService;
  const stranger = watch(url);
  const reader = watch(url, '', { Authorization: 'Bearer reader' });
  await reader.until('the master can be read', (known) => expect(known.master).toMatchObject({ role: 'master' }));
  expect(stranger.events).toEqual([]);
});

test.each(['?others=maybe', '?other=false'])('%s is refused', async (query) => {
  await start();
  expect((await nodes.masterService.ask({ path: `/state${query}` })).status).toBe(400);
});

test('a hundred may watch, and the next one is told so', async () => {
  await start();
  const { url } = nodes.masterService;
  const crowd = Array.from({ length: 100 }, () => watch(url, '?others=false'));
  await eventually('all are told', () => expect(crowd.every(({ events }) => events.length > 0)).toBe(true));
  const headers = { Accept: 'text/event-stream' };
  const statusNow = async () => (await nodes.masterService.ask({ method: 'HEAD', path: '/state', headers })).status;
  expect(await statusNow()).toBe(503);
  await crowd[0]?.end();
  await eventually('a slot is free again', async () => expect(await statusNow()).toBe(200));
});

test('when the node stops, its streams end', async () => {
  await start();
  const state = watch(nodes.masterService.url);
  await eventually('the first event', () => expect(state.events.length).toBeGreaterThan(0));
  await nodes.masterService.stop();
  await state.ended;
});
