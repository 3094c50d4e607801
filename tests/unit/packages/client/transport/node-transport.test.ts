import dns from 'node:dns';
import { once } from 'node:events';
import http, { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Agent } from 'undici';
import { RlogClient } from '#client/index';
import { transportOf } from '#client/transport/choice';
import { Reply } from '#client/transport/reply';
import type { TransportRequest } from '#client/transport/transport';
import { withoutFailoverPolicy } from '#tests/support/without-failover';

withoutFailoverPolicy();

const DISPATCHER = Symbol.for('undici.globalDispatcher.1');
const REASON = new Error('no longer needed');

let server: Server;
let url: string;
let handle: RequestListener;
let connections: number;
let hangUp: AbortController;

beforeEach(async () => {
  for (const slot of [DISPATCHER, Symbol.for('undici.globalDispatcher.2')]) Reflect.set(globalThis, slot, undefined);
  connections = 0;
  hangUp = new AbortController();
  handle = (_, response) => response.end('1');
  server = createServer((request, response) => handle(request, response)).on('connection', () => {
    connections += 1;
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});

afterEach(() => {
  jest.restoreAllMocks();
  server.close().closeAllConnections();
});

async function send(request: Partial<TransportRequest> = {}, path = '/') {
  const response = await transportOf()(url + path, { signal: hangUp.signal, ...request });
  // A response of `fetch` has no such method.
  expect(response.takeArrived).toBeDefined();
  return new Reply(url, response);
}

function nextResponse() {
  return new Promise<ServerResponse>((resolve) => {
    handle = (_, response) => resolve(response);
  });
}

it('sends its headers through a wrapper that adds one, as instrumentation does', async () => {
  const { request } = http;
  jest.spyOn(http, 'request').mockImplementation((given, onResponse) => {
    const options = given as http.RequestOptions;
    return request({ ...options, headers: { ...options.headers, traceparent: 'p' } }, onResponse);
  });
  handle = ({ headers }, response) => response.end(JSON.stringify(headers));
  const reply = await send({ method: 'POST', headers: { 'Content-Type': 'text/plain' }, body: 'x' });
  expect(await reply.json()).toMatchObject({ 'content-type': 'text/plain', 'content-length': '1', traceparent: 'p' });
});

it('gets the whole body although instrumentation drains the response', async () => {
  const { request } = http;
  jest
    .spyOn(http, 'request')
    .mockImplementation((...given: Parameters<typeof request>) =>
      request(...given).on('response', (response) => response.on('data', () => undefined).resume()),
    );
  const text = 'x'.repeat(500_000);
  handle = (_, response) => response.end(JSON.stringify(text));
  const reply = await send();
  await nextTurn();
  expect((await reply.json()) === text).toBe(true);
});

it("ignores the program's global agent for a connection of its own, as it does for the others", async () => {
  class ProxyAgent extends http.Agent {
    readonly proxy: URL;
    constructor(proxy: string) {
      super();
      this.proxy = new URL(proxy);
    }
  }
  const { globalAgent } = http;
  http.globalAgent = new ProxyAgent('http://proxy.invalid');
  try {
    for (const isAlone of [false, true, true]) expect(await (await send({ isAlone })).json()).toBe(1);
    expect(connections).toBe(3);
  } finally {
    http.globalAgent = globalAgent;
  }
});

it('sends the path, the headers and a UTF-8 body', async () => {
  handle = (request, response) => {
    void request.toArray().then((chunks) => {
      response.end(JSON.stringify({ ...request.headers, path: request.url, body: String(Buffer.concat(chunks)) }));
    });
  };
  const reply = await send({ method: 'POST', headers: { Authorization: 'Bearer t\n' }, body: 'é😀' }, '/a?b=c');
  expect(await reply.json()).toMatchObject({
    path: '/a?b=c',
    host: new URL(url).host,
    authorization: 'Bearer t',
    'user-agent': 'node',
    body: 'é😀',
  });
});

it.each([
  [200, '1', 'json'],
  [200, '', 'discard'],
  [307, 'moved', 'discard'],
  [204, '', 'json'],
] as const)('reuses the connection after status %d with body "%s" and %s()', async (status, body, use) => {
  handle = (_, response) => response.writeHead(status).end(body);
  for (let round = 0; round < 3; round += 1) {
    await (await send())[use]();
    await nextTurn();
  }
  expect(connections).toBe(1);
});

it('reads a body that exceeds the buffers from a connection that then closes', async () => {
  const text = '€'.repeat(500_000);
  handle = (_, response) => response.setHeader('Connection', 'close').end(JSON.stringify(text));
  expect((await (await send()).json()) === text).toBe(true);
});

it.each(['Content-Length: 4\r\n\r\n1234', 'Transfer-Encoding: chunked\r\n\r\n2\r\n12\r\n2\r\n34\r\n0\r\n\r\n'])(
  'rejects %j when it is cut at any byte',
  async (rest) => {
    const whole = `HTTP/1.1 200 OK\r\n${rest}`;
    const readUpTo = async (end: number) => {
      handle = ({ socket }) => socket.end(whole.slice(0, end));
      return (await send()).json();
    };
    for (let end = 0; end < whole.length; end += 1) await expect(readUpTo(end)).rejects.toThrow();
    expect(await readUpTo(whole.length)).toBe(1234);
  },
);

it('rejects when the server switches protocols', async () => {
  handle = ({ socket }) => socket.write('HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: other\r\n\r\n');
  await expect(send()).rejects.toThrow('without a response');
});

describe('an abort', () => {
  it('rejects a request that is connecting, and a later one', async () => {
    const connecting = send();
    hangUp.abort(REASON);
    await expect(connecting).rejects.toBe(REASON);
    await expect(send()).rejects.toBe(REASON);
  });

  it('closes a connection that waits for the headers', async () => {
    const reply = send();
    const closed = once(await nextResponse(), 'close');
    hangUp.abort(REASON);
    await expect(reply).rejects.toBe(REASON);
    await closed;
  });

  it('closes a connection that waits for the body', async () => {
    const reply = send();
    const response = await nextResponse();
    response.write('1');
    const body = (await reply).json();
    const closed = once(response, 'close');
    hangUp.abort(REASON);
    await expect(body).rejects.toThrow(REASON.message);
    await closed;
  });

  it('spares the next request on the connection', async () => {
    await (await send()).json();
    await nextTurn();
    const reply = send({ signal: new AbortController().signal });
    const response = await nextResponse();
    hangUp.abort(REASON);
    response.end('2');
    expect([await (await reply).json(), connections]).toEqual([2, 1]);
  });
});

describe('the choice of fetch', () => {
  /** Node keeps its dispatcher on the global object outside jest's sandbox. */
  const outer = process.getBuiltinModule('vm').runInThisContext('globalThis');
  /** The first slot holds only a wrapper. */
  const nodesSlot = Symbol.for('undici.globalDispatcher.2');

  async function newAgent(options?: object) {
    await fetch('data:,');
    return new outer[nodesSlot].constructor(options);
  }

  async function usesFetch(dispatcher: object) {
    Reflect.set(globalThis, DISPATCHER, dispatcher);
    const response = await transportOf()(url, { signal: hangUp.signal });
    await response.body?.cancel();
    return response instanceof Response;
  }

  it('follows a replaced global fetch', async () => {
    const answer = new Response();
    jest.spyOn(globalThis, 'fetch').mockResolvedValue(answer);
    expect(await transportOf()(url, { signal: hangUp.signal })).toBe(answer);
  });

  it('ignores the default dispatcher', async () => {
    expect(await usesFetch(await newAgent())).toBe(false);
  });

  it('sends through an Agent of the undici package, with its options', async () => {
    const lookup = jest.fn((_name, _options, done) => done(null, [{ address: '127.0.0.1', family: 4 }]));
    Reflect.set(globalThis, DISPATCHER, new Agent({ connect: { lookup } }));
    url = url.replace('127.0.0.1', 'localhost');
    expect(await (await send()).json()).toBe(1);
    expect(lookup).toHaveBeenCalledTimes(1);
    const reply = send();
    const closed = once(await nextResponse(), 'close');
    hangUp.abort(REASON);
    await expect(reply).rejects.toBe(REASON);
    await closed;
  });

  it('follows a dispatcher of another class', async () => {
    expect(await usesFetch({ dispatch: jest.fn() })).toBe(true);
  });

  it("follows an Agent of Node's own class from the first request that needs its options", async () => {
    const lookup = jest.spyOn(dns, 'lookup').mockImplementation((_name, _options, done) => {
      done(Object.assign(new Error('unknown'), { code: 'ENOTFOUND', syscall: 'getaddrinfo' }));
    });
    const agent = await newAgent({
      connect: { lookup: (_name, _options, done) => done(null, [{ address: '127.0.0.1', family: 4 }]) },
    });
    const before = outer[nodesSlot];
    outer[nodesSlot] = agent;
    url = url.replace('127.0.0.1', 'node.invalid');
    try {
      expect([await usesFetch(agent), await usesFetch(agent)]).toEqual([true, true]);
      expect(lookup).toHaveBeenCalledTimes(1);
    } finally {
      outer[nodesSlot] = before;
    }
  });

  it('follows an interceptor', async () => {
    const agent = await newAgent();
    expect(await usesFetch(agent.compose(() => (_options: unknown, _handler: unknown) => true))).toBe(true);
  });
});

it.each([
  [429, 1],
  [502, 2],
])('a read and its retry after a %d use %d connection(s)', async (status, expected) => {
  const sockets = [];
  handle = ({ url: path, socket }, response) => {
    const isFirst = path.startsWith('/messages') && sockets.push(socket) === 1;
    response
      .writeHead(isFirst ? status : 200, { 'Content-Type': 'application/json', 'Rlog-Commit': 1 })
      .end('{"seq":1}');
  };
  expect(await new RlogClient({ urls: [url] }).get(1)).toMatchObject({ seq: 1 });
  expect([sockets.length, new Set(sockets).size]).toEqual([2, expected]);
});

test('a request that goes alone takes a new connection, and leaves the open one to the next request', async () => {
  const counts = [];
  for (const request of [{}, { isAlone: true, isFresh: true }, {}]) {
    await (await send(request)).json();
    await nextTurn();
    counts.push(connections);
  }
  expect(counts).toEqual([1, 2, 2]);
});
