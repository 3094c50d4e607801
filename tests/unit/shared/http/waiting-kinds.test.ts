/** Callers that wait during an outage must leave room for every other kind of caller. */
import pino from 'pino';
import { createMasterApp } from '#master/http/app';
import { CLIENT_LIMITS } from '#process/node-settings';
import { createSecondaryApp } from '#secondary/http/app';
import { eventually } from '#tests/support/eventually';
import { FakeMaster } from '#tests/support/fakes/master';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { ask } from '#tests/support/http/ask';
import { HttpService } from '#tests/support/http/http-service';

const logger = pino({ level: 'silent' });
const never = () => new Promise(() => undefined);
const post = (path, body) => ({
  method: 'POST',
  path,
  headers: { 'Content-Type': 'application/json' },
  body: JSON.stringify(body),
});
const QUORUM = { quorum: { required: 2, alive: 3 }, missing: [], retryAfterS: 1 };

let master: FakeMaster;
let services = [];
let sockets = [];

async function serve(createApp, node, readersMax, more = {}) {
  const http = { bodyBytesMax: 1024, limits: { ...CLIENT_LIMITS, readersMax }, ...more };
  const settings = { http, defaultWriteConcern: 1, messageBytesMax: 64, logName: 'rlog' };
  const service = await HttpService.start(({ stopping }) => createApp({ ...node, logger, stopping, settings }));
  services.push(service);
  return service;
}

beforeEach(() => {
  services = [];
  sockets = [];
  master = new FakeMaster();
  master.reader.log = new FakeSecondary().log;
  master.reader.moveHead(2);
  master.reader.commit = 2;
  master.memberList = [{ id: 'secondary-1' }, { id: 'secondary-2' }];
  master.onTransfer = async () => ({ outcome: 'done', node: 'secondary-1', httpUrl: 'http://localhost:1' });
  master.plans.best = { state: 'ready', from: 'master', lastSeq: 2, detail: 'Nothing is lost.' };
  // Only the first entry is on all three nodes.
  master.onAwaitHeld = ({ seq, writeConcern, timeoutMs }) => {
    if (writeConcern !== 'all' || seq === 1) return { outcome: 'acknowledged', seq, w: 2, acks: [] };
    if (timeoutMs > 0) return never();
    return { outcome: 'unresolved', problem: 'write-concern-timeout', seq, first: seq, id: 'a', w: 3, acks: [] };
  };
});
afterEach(async () => {
  for (const socket of sockets) socket.destroy();
  await Promise.all(services.map((service) => service.stop()));
});

/** Sends a request that waits twice to a node with one slot, and resolves once one copy was refused. */
async function crowd(service, { method = 'GET', path }) {
  let text = '';
  for (let count = 0; count < 2; count += 1) {
    const socket = await service.connect();
    sockets.push(socket);
    socket.on('data', (data) => {
      text += data;
    });
    socket.write(`${method} ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
  }
  await eventually('the kind is at its limit', () => expect(text).toContain('/problems/overloaded'));
}

const OTHERS = {
  'a plain read': { path: '/messages' },
  'a read of an entry that is here': { path: '/messages?minSeq=2' },
  'a read with a receipt': { path: '/messages?holds=2::id-2' },
  'a linearizable read': { path: '/messages?linearizable=true' },
  'the list of consumers': { path: '/consumers?name=a' },
  'a wait for a majority': { path: '/messages/2/replication?w=majority' },
  'a wait that is over': { path: '/messages/1/replication?w=all' },
  'an append': post('/messages', { message: 'm' }),
  'a trim': post('/log/trim', { before: 1 }),
  'an admission': post('/members', { id: 'secondary-3' }),
  'a removal': { method: 'DELETE', path: '/members/secondary-2' },
  'a transfer': post('/members/transfer', { to: 'secondary-1' }),
  'a force': post('/members/force', { log: 'rlog' }),
};

/** Returns the callers that the node does not serve, with their problems. */
async function refusedOf(url, prefix, except = []) {
  const refused = {};
  for (const [name, request] of Object.entries(OTHERS).filter(([each]) => !except.includes(each))) {
    const { status, text } = await ask(url, { ...request, path: prefix + request.path });
    if (status >= 300) refused[name] = text;
  }
  return refused;
}

const uncommitted = () => {
  master.reader.moveHead(3);
  master.reader.commit = 2;
};

test.each([
  ['a confirmation', { path: '/messages?linearizable=true' }, () => (master.onRead = never), ['a linearizable read']],
  ['a commit', { path: '/messages?linearizable=true' }, uncommitted, ['a linearizable read']],
  ['a commit, to list consumers', { path: '/consumers?linearizable=true' }, uncommitted, ['a linearizable read']],
  ['an entry', { path: '/messages?minSeq=9' }, () => undefined, []],
  ['all nodes', { path: '/messages/2/replication?w=all' }, () => undefined, []],
  ['a removal', { method: 'DELETE', path: '/members/a' }, () => (master.removeMember = never), ['a removal']],
])('requests that wait for %s leave room for the others', async (_, request, causeOutage, alike) => {
  const service = await serve(createMasterApp, { master }, 1);
  causeOutage();
  await crowd(service, request);
  expect(await refusedOf(service.url, '', alike)).toEqual({});
});

test('reads that wait for an entry leave room for a read that waits for its commit', async () => {
  const service = await serve(createMasterApp, { master }, 1);
  uncommitted();
  await crowd(service, { path: '/messages?minSeq=9' });
  const read = service.ask({ path: '/messages?linearizable=true' });
  await eventually('both wait', () => expect(master.reader.waiting).toBe(2));
  master.reader.commit = 3;
  master.reader.moveHead(3);
  expect((await read).status).toBe(200);
});

test('a slot is free again when its client has left', async () => {
  const service = await serve(createMasterApp, { master }, 1);
  await crowd(service, { path: '/messages?minSeq=9' });
  for (const socket of sockets) socket.destroy();
  await eventually('the next read may wait', async () =>
    expect((await service.ask({ path: '/messages?minSeq=9&timeoutMs=1' })).status).toBe(504),
  );
});

test('a linearizable read names what keeps its entries from being committed', async () => {
  const service = await serve(createMasterApp, { master }, 1);
  uncommitted();
  master.obstacle = { outcome: 'refused', problem: 'storage', detail: 'The disks are full.', ...QUORUM };
  const answer = await service.ask({ path: '/messages?linearizable=true' });
  expect(answer.json()).toMatchObject({ status: 503, type: '/problems/storage', detail: 'The disks are full.' });
});

test.each([
  ['forwards', '', []],
  ['proxies', '/nodes/master', ['a trim', 'a force']],
])('a node that %s waiting requests leaves room for the others', async (_, prefix, notPassedOn) => {
  const { url } = await serve(createMasterApp, { master }, 1_000);
  const secondary = Object.assign(new FakeSecondary(), { master: url });
  const service = await serve(createSecondaryApp, { secondary }, 1, { forwardsToMaster: true });
  await crowd(service, { path: `${prefix}/messages/2/replication?w=all` });
  const local = prefix === '' ? Object.keys(OTHERS).filter((name) => /read(?! waits)/.test(name)) : [];
  const except = ['a wait for a majority', 'a wait that is over', ...notPassedOn, ...local];
  expect(await refusedOf(service.url, prefix, except)).toEqual({});
  expect((await ask(service.url, { path: `${prefix}/messages?linearizable=true` })).status).toBe(200);
});
