import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { WatchedState } from '#tests/support/http/state-events';
import { TwoNodes } from '#tests/support/http/two-nodes';

let launcher: Server;
let nodes: TwoNodes;
let asked: string[];

beforeEach(async () => {
  asked = [];
  launcher = createServer((request, response) => {
    asked.push(`${request.method} ${request.url} ${request.headers.authorization}`);
    const [, , id, verb] = request.url?.split('/') ?? [];
    if (id === 'nobody') response.writeHead(404).end(JSON.stringify({ detail: 'there is no node nobody' }));
    else if (id === 'down') response.writeHead(409).end(JSON.stringify({ detail: 'down is stopped' }));
    else if (verb === undefined) response.end(JSON.stringify([{ id: 'secondary-1', state: 'running', pid: 1 }]));
    else response.end(JSON.stringify({ id, state: verb === 'stop' ? 'stopped' : 'running', pid: null }));
  });
  await new Promise<void>((resolve) => launcher.listen(0, '127.0.0.1', resolve));
  const { port } = launcher.address() as AddressInfo;
  nodes = await TwoNodes.start({ controlUrl: `http://control:secret@127.0.0.1:${port}` });
});
afterEach(async () => {
  await nodes.stop();
  await new Promise((resolve) => launcher.close(resolve));
});

test('the launcher stops and starts a node', async () => {
  const stopped = await nodes.masterService.send('POST', '/nodes/secondary-1/stop', {});
  expect([stopped.status, stopped.json()]).toEqual([200, { id: 'secondary-1', state: 'stopped' }]);
  expect((await nodes.masterService.send('POST', '/nodes/secondary-1/start', {})).json().state).toBe('running');
  expect(asked).toEqual(['POST /nodes/secondary-1/stop Bearer secret', 'POST /nodes/secondary-1/start Bearer secret']);
});

test('the launcher pauses and resumes a node, but not the one that is asked', async () => {
  for (const action of ['pause', 'resume'])
    expect((await nodes.masterService.send('POST', `/nodes/secondary-1/${action}`, {})).status).toBe(200);
  expect((await nodes.masterService.send('POST', '/nodes/master/pause', {})).text).toContain('cannot pause itself');
  expect(asked).toEqual([
    'POST /nodes/secondary-1/pause Bearer secret',
    'POST /nodes/secondary-1/resume Bearer secret',
  ]);
});

test('it is not asked for what could not be answered, nor by a page of another origin', async () => {
  expect((await nodes.masterService.send('POST', '/nodes/master/stop', {})).status).toBe(400);
  const path = '/nodes/secondary-1/stop';
  expect((await nodes.masterService.ask({ method: 'POST', path })).status).toBe(400);
  const headers = { 'Content-Type': 'text/plain' };
  expect((await nodes.masterService.ask({ method: 'POST', path, headers, body: '{}' })).status).toBe(415);
  expect(asked).toEqual([]);
});

test('its refusal is passed on', async () => {
  const answer = await nodes.masterService.send('POST', '/nodes/nobody/stop', {});
  expect(answer.json()).toMatchObject({ status: 404, detail: expect.stringContaining('there is no node nobody') });
});

test('pausing a stopped node is a fault of the request, not of the launcher', async () => {
  const answer = await nodes.masterService.send('POST', '/nodes/down/pause', {});
  expect(answer.json()).toMatchObject({ status: 400, detail: expect.stringContaining('down is stopped') });
});

test('whoever watches learns which nodes it runs', async () => {
  const state = new WatchedState(nodes.masterService.url);
  const launched = () => state.events.flatMap((event) => event.launched ?? []);
  await state.until('they are named', () => expect(launched()).toEqual([{ id: 'secondary-1', state: 'running' }]));
  await state.end();
});

test('without a launcher nothing is stopped', async () => {
  const others = await TwoNodes.start();
  const answer = await others.masterService.send('POST', '/nodes/secondary-1/stop', {});
  expect(answer.json()).toMatchObject({ status: 404, detail: expect.stringContaining('CONTROL_URL') });
  await others.stop();
});
