/** Calls of the client to a node that takes connections and never answers, as a frozen process does. */
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { RlogClient } from '#client/client';
import { FakeMaster } from '#tests/support/fakes/master';
import type { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';

const LIMITS = { defaultWriteConcern: 'all', messageBytesMax: 2 ** 20, bodyBytesMax: 2 ** 22 } as const;

let master: FakeMaster;
let frozen: Server;
let sockets: Socket[];
let heard: string;
let service: HttpService;
let client: RlogClient;

beforeEach(async () => {
  master = new FakeMaster();
  master.reader.messageOf = (seq) => master.requests[seq - 1]?.message ?? '';
  service = await serveMaster(master, LIMITS);
  sockets = [];
  heard = '';
  frozen = createServer((socket) => {
    sockets.push(socket);
    socket
      .on('error', () => undefined)
      .on('data', (data) => {
        heard += data.toString();
      });
  }).listen(0, '127.0.0.1');
  await once(frozen, 'listening');
  client = new RlogClient({ urls: [`http://127.0.0.1:${(frozen.address() as AddressInfo).port}`, service.url] });
});
afterEach(async () => {
  for (const socket of sockets) socket.destroy();
  frozen.close();
  await service.stop();
});

it('an append that a frozen node got is sent to the next one, with its id', async () => {
  expect(await client.append('a')).toMatchObject({ message: 'a' });
  expect(master.requests).toHaveLength(1);
  expect(heard).toContain(`"id":"${master.requests[0]?.id}"`);
});

it('a read goes on at the next node', async () => {
  expect(await client.health()).toMatchObject({ role: 'master' });
  expect(heard).toContain('GET /health');
});

it('what must not be sent twice is not sent to a frozen node, but to the next one', async () => {
  master.onTransfer = async () => ({ outcome: 'done', node: 'b', httpUrl: 'http://b' });
  expect(await client.transfer('b')).toMatchObject({ master: 'b' });
  expect(heard).not.toContain('POST');
});

it('a master that froze is asked once: the next call looks for the one that leads by now', async () => {
  const leaders = [`http://127.0.0.1:${(frozen.address() as AddressInfo).port}`, service.url];
  const secondary = createHttpServer((request, response) => {
    if (request.method === 'GET') return response.end();
    return response.writeHead(307, { Location: `${leaders.shift()}${request.url}` }).end();
  }).listen(0, '127.0.0.1');
  await once(secondary, 'listening');
  try {
    master.onTransfer = async () => ({ outcome: 'done', node: 'b', httpUrl: 'http://b' });
    const log = new RlogClient({ urls: [`http://127.0.0.1:${(secondary.address() as AddressInfo).port}`] });
    await expect(log.transfer('b')).rejects.toMatchObject({ stored: 'unknown' });
    expect(await log.transfer('b')).toMatchObject({ master: 'b' });
  } finally {
    secondary.closeAllConnections();
    secondary.close();
  }
});
