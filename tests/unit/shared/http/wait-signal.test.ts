import type { ServerResponse } from 'node:http';
import { HttpWaitingClient } from '#http/wait-signal';

function clientWith(headers: Record<string, string>): HttpWaitingClient {
  return new HttpWaitingClient({ closed: false, on: () => undefined, req: { headers } } as unknown as ServerResponse);
}

test('a client that waits is known by the trace of its request', () => {
  const headers = { traceparent: '00-a-b-01', tracestate: 'vendor=1' };
  expect(clientWith(headers).traceHeaders).toMatchObject(headers);
});

test('a span describes the request without its query', () => {
  const req = { method: 'POST', url: '/messages?w=2', socket: { encrypted: true } };
  const client = new HttpWaitingClient({ on: () => undefined, req } as unknown as ServerResponse);
  expect(client.spanAttributes()).toEqual({
    'http.request.method': 'POST',
    'url.path': '/messages',
    'url.scheme': 'https',
  });
});
