/**
 * Gives the master a known capacity (`node --require`, see preload.ts): each request blocks it, even if its
 * client has left. Records a character for each request but probes, so the file's size is their number.
 */
import { subscribe } from 'node:diagnostics_channel';
import { appendFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';

const { RECORD_TO, NODE_ID, REQUEST_MS, PROBE_MS } = process.env;
const path = `${RECORD_TO}/${NODE_ID}.record`;
const never = new Int32Array(new SharedArrayBuffer(4));

if (NODE_ID === 'master') {
  writeFileSync(path, '');
  subscribe('http.server.request.start', (message) => {
    const { url = '' } = (message as { readonly request: IncomingMessage }).request;
    const isProbe = /^\/(livez|readyz)/.test(url);
    if (!isProbe) appendFileSync(path, '.');
    Atomics.wait(never, 0, 0, Number(isProbe ? PROBE_MS : REQUEST_MS));
  });
}
