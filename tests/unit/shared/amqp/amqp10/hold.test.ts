/** Holds messages of an AMQP 1.0 server that rhea provides. odd-input.test.ts does so with RabbitMQ 4. */
import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';
import { create_container, type EventContext } from 'rhea';
import { Hold } from '#amqp/amqp10/hold';

/** The second message is malformed. */
const MESSAGES = ['005375a00161', '005375ff', '005375a00163'];
const PASSWORD = 'p@ss';

let server: Server;
let seen: { hostname?: string; address?: string; accepted: number[] };

beforeEach(async () => {
  seen = { accepted: [] };
  const container = create_container();
  container.sasl_server_mechanisms.enable_plain((_: string, password: string) => password === PASSWORD);
  container.on('sender_open', ({ sender, connection }: EventContext) => {
    Object.assign(seen, { hostname: connection.hostname, address: sender?.source.address });
    if (seen.address === '/queues/missing') sender?.close({ description: 'no queue\nand a stack trace' });
  });
  container.on('sender_draining', ({ sender }: EventContext) => {
    const { credit } = sender as unknown as { readonly credit: number };
    for (const hex of MESSAGES.slice(0, credit)) sender?.send(Buffer.from(hex, 'hex'), undefined, 0);
    sender?.set_drained(true);
  });
  container.on('accepted', ({ delivery }: EventContext) => seen.accepted.push(Number(delivery?.id)));
  for (const event of ['disconnected', 'error']) container.on(event, () => undefined);
  server = container.listen({ host: '127.0.0.1', port: 0 });
  await once(server, 'listening');
});
// The server closes only when its connections have ended, so this shows that no hold has left a socket open.
afterEach(() => once(server.close(), 'close'));

function take({ queue = 'log.appends', count = 10, password = PASSWORD, signal = new AbortController().signal }) {
  const url = `amqp://rlog:${encodeURIComponent(password)}@127.0.0.1:${(server.address() as AddressInfo).port}/a%2Fb`;
  return Hold.take({ url, ca: null, name: 'test' }, { queue, count, signal });
}

test.each([2, 10])('holds up to %i messages undecoded, and removes only the accepted one', async (count) => {
  const hold = await take({ count });
  expect(hold.messages.map(({ bytes }) => bytes.toString('hex'))).toEqual(MESSAGES.slice(0, count));
  hold.messages[1]?.accept();
  await hold.close();
  expect(seen).toEqual({ hostname: 'vhost:a/b', address: '/queues/log.appends', accepted: [1] });
});

test.each([
  [{ password: 'wrong' }, /^AMQP 1\.0 connection to amqp:\/\/127.*: Failed to authenticate/],
  [{ queue: 'missing' }, /: no queue$/],
  [{ signal: AbortSignal.abort() }, /: closed on this side$/],
])('with %j it fails, and names the cause', async (request, reason) => {
  await expect(take(request)).rejects.toMatchObject({ name: 'AmqpError', message: expect.stringMatching(reason) });
});

test('the signal ends a hold', async () => {
  const stopping = new AbortController();
  const hold = await take({ signal: stopping.signal });
  stopping.abort();
  expect((await hold.ended).message).toMatch(/closed on this side$/);
  expect(seen.accepted).toEqual([]);
});
