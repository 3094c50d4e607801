/** A forwarding node in front of a master that each test scripts. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { gzipSync } from 'node:zlib';
import pino from 'pino';
import { createMasterApp } from '#master/http/app';
import { masterOperations } from '#master/http/openapi/operations';
import { CLIENT_LIMITS } from '#process/node-settings';
import { createSecondaryApp } from '#secondary/http/app';
import { SECONDARY_OPERATIONS } from '#secondary/http/operations';
import { FakeMaster } from '#tests/support/fakes/master';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { ask } from '#tests/support/http/ask';
import { HttpService, readToEnd } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';

const logger = pino({ level: 'silent' });
const JSON_TYPE = { 'Content-Type': 'application/json' };
const APPEND = { method: 'POST', path: '/messages', headers: JSON_TYPE, body: '{"message":"m"}' };
const cleanUps = [];
afterEach(() => Promise.all(cleanUps.splice(0).map((cleanUp) => cleanUp())));

async function scripted(handle) {
  const server = createServer(handle).listen(0, '127.0.0.1');
  await once(server, 'listening');
  cleanUps.push(() => server.close().closeAllConnections());
  return Object.assign(server, { url: `http://127.0.0.1:${server.address().port}` });
}

async function forwarding(master, { role = 'secondary', peerUrls = {}, ...adapter } = {}) {
  const node = Object.assign(
    ...(role === 'secondary' ? [new FakeSecondary(), { master }] : [new FakeMaster(), { leader: master }]),
  );
  const http = { bodyBytesMax: 1024, forwardsToMaster: true, ...adapter };
  const settings = { http, peerUrls, defaultWriteConcern: 1, messageBytesMax: 512, logName: 'rlog' };
  const createApp = role === 'secondary' ? createSecondaryApp : createMasterApp;
  const service = await HttpService.start(({ stopping }) =>
    createApp({ secondary: node, master: node, logger, stopping, settings }),
  );
  cleanUps.push(() => service.stop());
  return Object.assign(service, { node });
}

async function realAdapter() {
  const master = new FakeMaster();
  master.reader.log = new FakeSecondary().log;
  const service = await serveMaster(master, { defaultWriteConcern: 1, messageBytesMax: 512, bodyBytesMax: 1024 });
  cleanUps.push(() => service.stop());
  return Object.assign(service, { master });
}

function begin(node, headers = {}) {
  return request(`${node.url}/messages`, { method: 'POST', headers: { ...JSON_TYPE, ...headers } }).on(
    'error',
    () => undefined,
  );
}

test.each(['secondary', 'standby'])('a %s forwards every operation that can redirect', async (role) => {
  const master = await scripted(({ method, url }, response) => response.end(`${method} ${url}`));
  const { url } = await forwarding(master.url, { role });
  const redirected = [...Object.entries(SECONDARY_OPERATIONS), ...Object.entries(masterOperations('rlog'))]
    .filter(
      ([route, { problems }]) => !route.includes('/nodes/') && problems?.some(({ name }) => name === 'not-master'),
    )
    .map(([route]) => `${route.replace(/:\w+/, '1')}?linearizable=True`);
  expect(redirected).toContain('GET /backup?linearizable=True');
  for (const route of new Set(redirected)) {
    const [method, path] = route.split(' ');
    expect((await ask(url, { method, path })).text).toBe(route);
  }
  for (const path of ['/messages', '/messages?linearizable=false', '/health', '/livez'])
    expect((await ask(url, { path })).headers['rlog-master']).toBeUndefined();
});

test('headers pass both ways, except those of the connection and of CORS', async () => {
  const master = await scripted(({ headers }, response) => {
    const own = { Location: '/m/messages/1', 'Rlog-Position': '1:1', 'Access-Control-Allow-Origin': '*' };
    response.writeHead(201, own).end(JSON.stringify(headers));
  });
  const adapter = { corsOrigins: ['https://app.example'], publicUrl: 'http://localhost/s' };
  const { url } = await forwarding('http://lb.invalid/m', { ...adapter, peerUrls: { master: master.url } });
  const passed = {
    authorization: 'Bearer t',
    'idempotency-key': Buffer.from('хліб').toString('latin1'),
    'rlog-order': 'producer=p, request=1',
    'rlog-import': 'true',
    traceparent: 'parent',
    'x-request-id': 'r1',
  };
  const headers = { ...passed, cookie: 'c', origin: 'https://app.example' };
  const answer = await ask(url, { ...APPEND, path: '/s/messages', headers, body: Buffer.from('{}') });
  expect(answer.json()).toMatchObject(passed);
  expect(answer.json()).not.toHaveProperty('cookie');
  expect(answer.headers).toMatchObject({
    location: '/s/messages/1',
    'rlog-position': '1:1',
    'rlog-master': 'http://lb.invalid/m',
    'access-control-allow-origin': 'https://app.example',
  });
});

test('the master decodes and judges the request', async () => {
  const master = await realAdapter();
  const node = await forwarding(master.url);
  const send = (headers, body = APPEND.body) => node.ask({ ...APPEND, headers: { ...JSON_TYPE, ...headers }, body });
  expect((await send({ 'Content-Encoding': 'gzip' }, gzipSync(APPEND.body))).status).toBe(201);
  expect((await send({ 'Transfer-Encoding': 'chunked', Expect: '100-continue' })).status).toBe(201);
  expect((await send({ 'Idempotency-Key': ['a', 'b'] })).status).toBe(400);
  const large = begin(node, { 'Content-Length': 2 ** 30 });
  large.flushHeaders();
  expect((await once(large, 'response'))[0].statusCode).toBe(413);
  expect(master.master.requests).toHaveLength(2);
});

test('the master of another log refuses the request, as the OpenAPI description says', async () => {
  const master = await realAdapter();
  master.master.reader.log = 'bbbbbbbbbbbbbbbb';
  const answer = await (await forwarding(master.url)).ask(APPEND);
  expect(answer.json()).toMatchObject({ type: '/problems/wrong-log', log: 'bbbbbbbbbbbbbbbb', stored: false });
  expect(master.master.requests).toEqual([]);
});

test('a request without a token does not reach the master', async () => {
  const master = await realAdapter();
  const node = await forwarding(master.url, { tokens: [{ right: 'append', token: 't', file: null }] });
  expect((await node.ask(APPEND)).json()).toMatchObject({ status: 401, stored: false });
  expect(master.master.requests).toEqual([]);
});

test('two nodes that take each other for the master pass a request once', async () => {
  const one = await forwarding(null);
  one.node.master = (await forwarding(one.url)).url;
  expect((await one.ask(APPEND)).json()).toMatchObject({ type: '/problems/no-master', stored: false });
  const retry = await one.ask({ ...APPEND, body: '{"message":"m","id":"a"}' });
  expect(retry.json()).toMatchObject({ status: 503, stored: 'unknown', appended: false });
});

test('a master that advertises loopback gets nothing from a remote client', async () => {
  const master = await realAdapter();
  const node = await forwarding(master.url);
  expect((await node.ask({ ...APPEND, headers: { ...JSON_TYPE, Host: 'log.example' } })).status).toBe(503);
  expect(master.master.requests).toEqual([]);
});

test('a node on loopback forwards whatever name a proxy passes on', async () => {
  const master = await realAdapter();
  const node = await forwarding(master.url, { host: '127.0.0.1', allowedHosts: ['log.example'] });
  expect((await node.ask({ ...APPEND, headers: { ...JSON_TYPE, Host: 'log.example' } })).status).toBe(201);
  const read = await node.ask({ path: '/messages?linearizable=true', headers: { Host: 'log.example' } });
  expect(read.headers['rlog-master']).toBe(master.url);
});

test('an append to a master that is down is not stored, unless an earlier attempt was', async () => {
  const master = await realAdapter();
  const node = await forwarding(master.url);
  await master.stop();
  expect((await node.ask(APPEND)).json()).toMatchObject({ status: 502, stored: false });
  const retry = await node.ask({ ...APPEND, path: '/messages?id=a' });
  expect(retry.json()).toMatchObject({ status: 502, stored: 'unknown', appended: false });
});

test.each([
  ['before its response', ''],
  ['within a short response', 'HTTP/1.1 201 Created\r\nContent-Length: 99\r\n\r\n{"seq":'],
])('a master that is lost %s may have stored the append', async (_, said) => {
  const master = await scripted((incoming) => incoming.resume().on('end', () => incoming.socket.end(said)));
  const problem = (await (await forwarding(master.url)).ask(APPEND)).json();
  expect(problem).toMatchObject({ status: 502, stored: 'unknown' });
  expect(problem).not.toHaveProperty('appended');
});

test('both bodies are streamed, and a response that is cut off does not end', async () => {
  const master = await scripted();
  const outgoing = begin(await forwarding(master.url));
  outgoing.write('first');
  const [incoming, response] = await once(master, 'request');
  expect(String(await once(incoming, 'data'))).toBe('first');
  outgoing.end();
  await once(incoming, 'end');
  response.write('{"status":201}\n');
  const [answer] = await once(outgoing, 'response');
  await once(answer, 'data');
  response.destroy();
  await expect(once(answer, 'end')).rejects.toThrow('aborted');
});

test('a client that leaves ends its request at the master, and frees its slot', async () => {
  const master = await scripted();
  const node = await forwarding(master.url, { limits: { ...CLIENT_LIMITS, readersMax: 1 } });
  const outgoing = begin(node).end(APPEND.body);
  const [, response] = await once(master, 'request');
  expect((await node.ask(APPEND)).json()).toMatchObject({ type: '/problems/overloaded', stored: false });
  outgoing.destroy();
  await once(response, 'close');
  master.on('request', (_, next) => next.end());
  expect((await ask(node.url, APPEND)).status).toBe(200);
});

test('a node that shuts down still passes on the response that it waits for', async () => {
  const master = await scripted();
  const node = await forwarding(master.url);
  const answer = ask(node.url, APPEND);
  const [, response] = await once(master, 'request');
  const closed = node.server.close();
  response.end('receipt');
  expect((await answer).text).toBe('receipt');
  await closed;
});

test('a client that leaves also ends the requests that it has pipelined', async () => {
  const responses = [];
  const master = await scripted(({ url }, response) =>
    url === '/members/held' ? responses.push(response) : response.end(),
  );
  const node = await forwarding(master.url, { limits: { ...CLIENT_LIMITS, readersMax: 2 } });
  const socket = await node.connect();
  const held = 'GET /members/held HTTP/1.1\r\nHost: localhost\r\n\r\n';
  socket.write(held + held);
  while (responses.length < 2) await once(master, 'request');
  socket.destroy();
  await Promise.all(responses.map((response) => once(response, 'close')));
  begin(node).write('takes the other place');
  expect((await ask(node.url, { path: '/members' })).status).toBe(200);
});

test.each([
  ['HEAD', 200],
  ['GET', 304],
  ['DELETE', 204],
])('%s with %i, which has no body, keeps the connection to the master', async (method, status) => {
  const sockets = new Set();
  const master = await scripted(({ url, socket }, response) => {
    if (url !== '/livez') sockets.add(socket);
    response.writeHead(status, method === 'HEAD' ? { 'Content-Length': 7 } : {}).end();
  });
  const { url } = await forwarding(master.url);
  for (const path of ['/members/a', '/members/b']) {
    const answer = await ask(url, { method, path });
    expect([answer.status, answer.headers['content-length']]).toEqual([status, method === 'HEAD' ? '7' : undefined]);
  }
  expect(sockets.size).toBe(1);
});

test('a backslash in a name leads to no other path', async () => {
  const master = await scripted(({ url }, response) => response.end(url));
  const socket = await (await forwarding(`${master.url}/m`)).connect();
  socket.write('GET /members/a\\..\\..\\..\\other HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n');
  expect(await readToEnd(socket)).toContain('/m/members/a%5C..%5C..%5C..%5Cother');
});
