import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { TwoNodes } from '#tests/support/http/two-nodes';

let nodes: TwoNodes;

beforeEach(async () => {
  nodes = await TwoNodes.start({
    tokens: [
      { right: 'append', token: 'writer', file: null },
      { right: 'operate', token: 'operator', file: null },
    ],
  });
});
afterEach(() => nodes.stop());

const WRITER = { Authorization: 'Bearer writer' };
const OPERATOR = { Authorization: 'Bearer operator' };

test('an append keeps the tokens that the log must hold', async () => {
  const headers = { ...WRITER, 'Rlog-Holds': '7-1.0.aa.bb' };
  await nodes.secondaryService.send('POST', '/nodes/master/messages?w=1', { message: 'm' }, headers);
  expect(nodes.master.requests).toMatchObject([{ holds: [{ seq: 7, reign: 'aa', log: 'bb' }] }]);
});

test('an append goes through a secondary to the master, with its token, and the response back', async () => {
  const answer = await nodes.secondaryService.send('POST', '/nodes/master/messages?w=1', { message: 'm' }, WRITER);
  expect([answer.status, answer.headers.location]).toEqual([201, '/nodes/master/messages/1']);
  expect(answer.json()).toMatchObject({ seq: 1, message: 'm', acks: ['master'] });
  expect(nodes.master.requests).toHaveLength(1);
});

test('what the other node refuses is refused', async () => {
  const wrong = await nodes.secondaryService.send('POST', '/nodes/master/messages', { mesage: 'm' }, WRITER);
  expect([wrong.status, wrong.headers['content-type']]).toEqual([400, 'application/problem+json']);
  const form = { ...WRITER, 'Content-Type': 'text/plain' };
  const asked = { method: 'POST', path: '/nodes/master/messages', headers: form, body: '{"message":"m"}' };
  expect((await nodes.secondaryService.ask(asked)).status).toBe(415);
  expect(nodes.master.requests).toEqual([]);
});

test('faults of a secondary are set through the master, by who may operate the log', async () => {
  const put = (headers: Record<string, string>) =>
    nodes.masterService.send('PUT', '/nodes/secondary-1/faults', { delayMs: 7 }, headers);
  expect((await put(WRITER)).status).toBe(403);
  expect((await put(OPERATOR)).json()).toMatchObject({ delayMs: 7 });
  expect(nodes.secondary.settings.delayMs).toBe(7);
});

test('entries come with their position, and the link to the rest leads the same way', async () => {
  nodes.secondary.reader.moveHead(3);
  const path = '/nodes/secondary-1/messages?limit=2';
  const answer = await nodes.masterService.ask({ path, headers: WRITER });
  expect(JSON.parse(answer.text)).toHaveLength(2);
  expect(answer.headers).toMatchObject({
    'rlog-head': '3',
    link: '</nodes/secondary-1/messages?limit=2&holds=2-1.3.1a.1a&from=3>; rel="next"',
  });
});

test('a redirection to the master leads there through this node', async () => {
  const answer = await nodes.masterService.send('POST', '/nodes/secondary-1/messages', { message: 'm' }, WRITER);
  // The master is this node itself, which then serves the request.
  expect([answer.status, answer.headers.location]).toEqual([307, '/messages']);
});

test('what is for this node itself is sent to its own path', async () => {
  const answer = await nodes.masterService.ask({ path: '/nodes/master/messages?from=2', headers: WRITER });
  expect([answer.status, answer.headers.location]).toEqual([307, '/messages?from=2']);
});

test.each([
  ['/nodes/master/metrics', 404],
  ['/nodes/master/nodes/secondary-1/health', 404],
  ['/nodes/master/messages/..', 400],
  ['/nodes/master/messages/%2e%2e/history', 400],
  ['/nodes/elsewhere/health', 404],
  ['/nodes/127.0.0.1:22/health', 404],
])('%s leads nowhere', async (path, status) => {
  expect((await nodes.secondaryService.ask({ path, headers: WRITER })).status).toBe(status);
});

test('an append to a node that is gone is in no log', async () => {
  await nodes.masterService.stop();
  const answer = await nodes.secondaryService.send('POST', '/nodes/master/messages', { message: 'm' }, WRITER);
  expect(answer.json()).toMatchObject({ status: 502, type: '/problems/node-unreachable', stored: false });
});

test('a node that stops lets nobody wait for another one', async () => {
  const taken = new Promise<void>((resolve) => {
    nodes.master.onAppend = () => {
      resolve();
      return new Promise(() => undefined);
    };
  });
  const waiting = nodes.secondaryService.send('POST', '/nodes/master/messages', { message: 'm' }, WRITER);
  await taken;
  await nodes.secondaryService.server.close();
  expect((await waiting).json()).toMatchObject({ type: '/problems/shutting-down', stored: 'unknown' });
});

test('of an append whose response does not come it is not known whether it is stored', async () => {
  const server = await new Promise<Server>((resolve) => {
    const made = createServer((request) => request.socket.destroy());
    made.listen(0, '127.0.0.1', () => resolve(made));
  });
  nodes.secondary.master = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const answer = await nodes.secondaryService.send('POST', '/nodes/master/messages', { message: 'm' }, WRITER);
  expect(answer.json()).toMatchObject({ status: 502, stored: 'unknown' });
  server.close();
});

test('a transfer is answered although it ends the role of the node that passes it on', async () => {
  const closing = Promise.withResolvers();
  nodes.master.onTransfer = async (node) => {
    closing.resolve(nodes.secondaryService.server.close());
    return { outcome: 'done', node, httpUrl: nodes.secondaryService.url };
  };
  const path = '/nodes/master/members/transfer';
  const answer = await nodes.secondaryService.send('POST', path, { to: 'secondary-1' }, OPERATOR);
  expect([answer.status, answer.json().master]).toEqual([200, 'secondary-1']);
  await closing.promise;
});
