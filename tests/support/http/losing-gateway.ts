import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';

/** A gateway to `target` that never answers the first request for each path, as if a node were frozen. */
export async function behindLosingGateway<T>(target: string, use: (url: string) => Promise<T>): Promise<T> {
  const seen = new Set(['/livez']);
  const server = createServer((incoming, response) => {
    const { method, headers, url = '' } = incoming;
    const { pathname } = new URL(url, target);
    if (!seen.has(pathname)) return void seen.add(pathname);
    const outgoing = request(target + url, { method, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    incoming.pipe(outgoing).on('error', () => response.destroy());
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  try {
    return await use(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  } finally {
    server.close().closeAllConnections();
  }
}
