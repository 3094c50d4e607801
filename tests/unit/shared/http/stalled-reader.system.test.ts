/**
 * Tells slow readers from stalled ones on real sockets, with and without TLS. They are Unix sockets, whose
 * buffers are as small as those of a slow link. TCP on loopback would buffer a whole entry.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import { join } from 'node:path';
import { takeAtPace } from '#bench/load/paced-reader';
import { createMasterApp } from '#master/http/app';
import { CLIENT_LIMITS } from '#process/node-settings';
import { RecordSource } from '#tests/contract/log-records';
import { Certificates, testWithCertificates } from '#tests/support/certificates';
import { eventually } from '#tests/support/eventually';
import { FakeMaster } from '#tests/support/fakes/master';
import { LogLines } from '#tests/support/http/http-service';

const STALLED_MS = 1_000;
const ENTRY_BYTES = 8_000_000;
/** At this rate, the entry takes four times `STALLED_MS`. */
const BYTES_PER_SECOND = 2_000_000;
const READS = [
  ['/messages/1', 'application/json'],
  ['/messages', 'application/x-ndjson'],
  ['/messages?limit=2', 'text/event-stream'],
];

let stop = null;
afterEach(() => stop());

async function serve(library) {
  const certificates = new Certificates();
  const files = certificates.issue('node', null);
  const [cert, key] = [readFileSync(files.cert), readFileSync(files.key)];
  const master = new FakeMaster();
  master.reader.messageOf = (seq) => (seq === 1 ? 'x'.repeat(ENTRY_BYTES) : 'last');
  master.reader.moveHead(2);
  const source = new RecordSource();
  await master.backups.append(source.epochRecord(), ...source.entries(100, () => ({ message: 'x'.repeat(30_000) })));
  const { logger, lines } = new LogLines();
  const stopping = new AbortController();
  const limits = { ...CLIENT_LIMITS, stalledMs: STALLED_MS };
  const settings = { defaultWriteConcern: 1, messageBytesMax: 64, logName: 'rlog', http: { bodyBytesMax: 64, limits } };
  const app = createMasterApp({ master, logger, stopping: stopping.signal, settings });
  const socketPath = join(certificates.folder, 'socket');
  const server = library.createServer({ cert, key }, app.callback()).listen(socketPath);
  await once(server, 'listening');
  stop = () => {
    stopping.abort();
    server.close().closeAllConnections();
    certificates.remove();
  };
  return {
    open: async ([path, Accept = '*/*']) => {
      const [response] = await once(library.get({ socketPath, path, ca: cert, headers: { Accept } }), 'response');
      return response;
    },
    cutOffPaths: () => lines.filter(({ event }) => event === 'http.reader-cut-off').map(({ path }) => path),
  };
}

/** Resolves with the number of bytes, or with null if the response is cut off. */
async function bytesOf(response, bytesPerSecond) {
  let bytes = 0;
  takeAtPace(response, bytesPerSecond, ({ length }) => (bytes += length));
  await new Promise((resolve) => response.once('close', resolve));
  return response.complete ? bytes : null;
}

describe.each([
  ['HTTP', http],
  ['HTTPS', https],
])('over %s', (_, library) => {
  testWithCertificates('a slow reader passes an entry that takes longer than a stall', async () => {
    const { open, cutOffPaths } = await serve(library);
    const sizes = await Promise.all(READS.map(async (read) => bytesOf(await open(read), BYTES_PER_SECOND)));
    expect(cutOffPaths()).toEqual([]);
    for (const bytes of sizes) expect(bytes).toBeGreaterThan(ENTRY_BYTES);
  });

  testWithCertificates('stalled readers are cut off, and a backup may pause for longer', async () => {
    const { open, cutOffPaths } = await serve(library);
    const backup = await open(['/backup']);
    for (const read of READS) (await open(read)).on('error', () => undefined);
    await eventually('the reads are cut off', () => expect(cutOffPaths()).toHaveLength(READS.length));
    expect(cutOffPaths()).not.toContain('/backup');
    expect(await bytesOf(backup, Number.POSITIVE_INFINITY)).toBeGreaterThan(3_000_000);
  });
});
