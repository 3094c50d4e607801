import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { BODY_BYTES_MAX, type Fate, Link } from '#tests/chaos/link';
import { ask } from '#tests/support/http/ask';

const BODY = 'one\ntwo\n';
let served: (string | undefined)[];
let nextFate: () => Fate;
let link: Link;

const node = createServer((request, response) => {
  served.push(request.url);
  response.sendDate = false;
  response.write(BODY);
  response.end();
});

beforeAll(() => once(node.listen(0, '127.0.0.1'), 'listening'));
afterAll(() => once(node.close(), 'close'));
beforeEach(async () => {
  served = [];
  nextFate = () => ({});
  const target = () => `http://127.0.0.1:${(node.address() as AddressInfo).port}`;
  link = await Link.open({ target, nextFate: () => nextFate() });
});
afterEach(() => link.close());

function rawResponse(fate: Fate) {
  nextFate = () => fate;
  const socket = connect(Number(new URL(link.url).port), '127.0.0.1');
  socket.write('GET / HTTP/1.1\r\nHost: node\r\n\r\n');
  return text(socket);
}

it('cuts a response at any byte, after the node has served the request', async () => {
  const whole = await rawResponse({});
  expect(whole).toContain(BODY);
  for (let cutAt = 0; cutAt < whole.length; cutAt += 1)
    expect(await rawResponse({ cutAt })).toBe(whole.slice(0, cutAt));
  expect(served).toHaveLength(whole.length + 1);
  expect(link.counts).toMatchObject({ lost: 1, cut: whole.length - 1 });
});

it('an unframed response that is cut looks complete', async () => {
  const cutAt = (await rawResponse({ isUnframed: true })).indexOf(BODY) + 1;
  nextFate = () => ({ isUnframed: true, cutAt });
  expect(await ask(link.url, { path: '/' })).toMatchObject({ status: 200, text: 'one\n' });
});

it.each([{ delayMs: 1e6 }, { bytesPerSecond: 0.001 }])('%j holds a request back until the link heals', async (fate) => {
  const arrived = new Promise<void>((resolve) => {
    nextFate = () => {
      resolve();
      return fate;
    };
  });
  const first = ask(link.url, { method: 'POST', path: '/first', body: 'x' });
  await arrived;
  nextFate = () => ({});
  await ask(link.url, { path: '/second' });
  link.heal();
  expect((await first).text).toBe(BODY);
  expect(served).toEqual(['/second', '/first']);
});

it('refuses an oversized request without forwarding it', async () => {
  const { status } = await ask(link.url, { method: 'POST', path: '/', body: Buffer.alloc(BODY_BYTES_MAX + 1) });
  expect([status, served]).toEqual([413, []]);
});
