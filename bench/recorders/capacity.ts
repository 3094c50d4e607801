/**
 * Gives the master a known capacity (`node --require`, see preload.ts): each request blocks it, even if its
 * client has left.
 */
import { subscribe } from 'node:diagnostics_channel';
import type { IncomingMessage } from 'node:http';

const { NODE_ID, REQUEST_MS, PROBE_MS } = process.env;
const never = new Int32Array(new SharedArrayBuffer(4));

if (NODE_ID === 'master') {
  subscribe('http.server.request.start', (message) => {
    const { url = '' } = (message as { readonly request: IncomingMessage }).request;
    const isProbe = /^\/(livez|readyz)/.test(url);
    Atomics.wait(never, 0, 0, Number(isProbe ? PROBE_MS : REQUEST_MS));
  });
}
