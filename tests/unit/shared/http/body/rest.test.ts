import type { IncomingMessage } from 'node:http';
import { PassThrough } from 'node:stream';
import { restOfBody } from '#http/body/rest';

/** As much of a request as is needed, with a body of which 4 bytes are still to come. */
function request(headers: Record<string, string>, httpVersion = '1.1') {
  const stream = new PassThrough();
  const all = { 'content-length': '4', ...headers };
  return Object.assign(stream, { headers: all, httpVersion, complete: false }) as unknown as IncomingMessage &
    PassThrough;
}

it.each([
  { what: 'a connection that closes', waits: true, headers: { connection: 'Close' } },
  { what: 'HTTP/1.0', waits: true, headers: {}, version: '1.0' },
  { what: 'HTTP/1.0 that stays open', waits: false, headers: { connection: 'keep-alive' }, version: '1.0' },
  { what: 'a connection that stays open', waits: false, headers: {} },
  { what: 'no body', waits: false, headers: { connection: 'close', 'content-length': '0' } },
])('the response to $what waits for the rest of the body: $waits', async ({ waits, headers, version }) => {
  const asked = request(headers, version);
  const rest = restOfBody(asked);
  expect(rest !== null).toBe(waits);
  asked.end('rest');
  await rest;
  expect(asked.readableEnded).toBe(waits);
});

it('does not wait for ever', async () => {
  const asked = request({ connection: 'close' });
  await restOfBody(asked, 1);
  expect(asked.readableEnded).toBe(false);
});
