/** The client in programs that fake timers, mock `fetch`, or abandon iterators. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { Readable } from 'node:stream';
import { RlogClient } from '#client/index';

const RECEIPT = { seq: 1, epoch: 1, id: 'a', message: 'x', acks: ['master'] };
const ENTRY = JSON.stringify({ seq: 1, epoch: 1, id: 'a', message: '1', stream: 's', version: 1 });

let server: Server;
let url: string;
let log: RlogClient;

beforeEach(async () => {
  server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  url = `http://127.0.0.1:${server.address().port}`;
  log = new RlogClient({ urls: [url] });
});

afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
  server.close().closeAllConnections();
});

it('appends under fake timers, also past a node that is down', async () => {
  const down = createServer();
  await once(down.listen(0, '127.0.0.1'), 'listening');
  const urls = [`http://127.0.0.1:${down.address().port}`, url];
  await once(down.close(), 'close');
  server.on('request', (_, response) => response.writeHead(201).end(JSON.stringify(RECEIPT)));
  jest.useFakeTimers();
  expect(await new RlogClient({ urls }).append('x')).toMatchObject({ seq: 1 });
  expect(await new RlogClient({ urls }).health()).toMatchObject({ seq: 1 });
});

it('uses a fetch mock for as long as it is installed', async () => {
  server.on('request', (_, response) => response.end('"real"'));
  for (let round = 0; round < 2; round += 1) {
    const mock = jest.spyOn(globalThis, 'fetch').mockImplementation(async () => Response.json('mock'));
    const madeUnderMock = new RlogClient({ urls: [url] });
    expect(await log.health()).toBe('mock');
    mock.mockRestore();
    expect([await log.health(), await madeUnderMock.health()]).toEqual(['real', 'real']);
  }
});

it('tells a fetch that caches not to', async () => {
  const mock = jest.spyOn(globalThis, 'fetch').mockImplementation(async () => Response.json({}));
  await new RlogClient({ urls: [url] }).health();
  await new RlogClient({ urls: [url], fetch }).health();
  expect(mock.mock.calls.map(([, init]) => init.cache)).toEqual(['no-store', 'no-store']);
});

it("passes on the signal by which Next.js's build learns that a route is dynamic", async () => {
  const digest = 'DYNAMIC_SERVER_USAGE';
  const mock = jest
    .spyOn(globalThis, 'fetch')
    .mockRejectedValue(Object.assign(new Error('no-store fetch'), { digest }));
  await expect(log.read().next()).rejects.toMatchObject({ digest });
  await expect(log.append('x')).rejects.toMatchObject({ digest, stored: false });
  expect(mock).toHaveBeenCalledTimes(2);
});

// The short timeouts are part of the assertion: later, the client would close a silent connection anyway.
describe.each(
  Object.entries({
    tail: () => log.tail({ stream: 's' }),
    read: () => log.read({ stream: 's' }),
    'tail with a signal': () => log.tail({ signal: new AbortController().signal }),
    'JSON tail': () => log.json().tail({ stream: 's' }),
    'JSON read': () => log.json().read({ stream: 's' }),
    'read of a session': () => log.session().read({ stream: 's' }),
  }),
)('an abandoned %s', (_, open) => {
  it('closes a connection that waits for the headers', async () => {
    const items = open();
    const next = items.next();
    const [, response] = await once(server, 'request');
    await Promise.all([once(response, 'close'), items.return()]);
    expect(await next).toEqual({ done: true, value: undefined });
  }, 5_000);

  it.each([undefined, new Error('no longer needed')])(
    'closes a quiet connection at Readable.destroy(%p)',
    async (error) => {
      const readable = Readable.from(open()).on('error', () => undefined);
      const first = once(readable, 'data');
      const [request, response] = await once(server, 'request');
      response.writeHead(200, { 'Rlog-Commit': 2, 'Rlog-Head': 2, 'Rlog-Count': 2 });
      response.write(request.headers.accept === 'text/event-stream' ? `id: 1\ndata: ${ENTRY}\n\n` : `${ENTRY}\n`);
      await first;
      const closed = new Promise((resolve) => readable.on('close', resolve));
      await new Promise(setImmediate);
      readable.destroy(error);
      await Promise.all([once(response, 'close'), closed]);
      expect(readable.errored).toBe(error ?? null);
    },
    5_000,
  );
});
