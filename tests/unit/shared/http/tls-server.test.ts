import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get, type RequestOptions } from 'node:https';
import { connect } from 'node:net';
import { type PeerCertificate, TLSSocket } from 'node:tls';
import Router from '@koa/router';
import { createHttpApp } from '#http/app';
import { HttpServer } from '#http/server';
import { Certificates, testWithCertificates } from '#tests/support/certificates';
import { eventually } from '#tests/support/eventually';
import { LogLines } from '#tests/support/http/http-service';

const certificates = new Certificates();
const ours = certificates.authority('ours');
const others = certificates.authority('others');
const node = certificates.issue('node', ours);
const client = certificates.issue('client', others);
afterAll(() => certificates.remove());

let log: LogLines;
let server: HttpServer;
let url: string;

async function serve(clientCa: string | null = null): Promise<void> {
  log = new LogLines();
  const { logger } = log;
  server = new HttpServer(logger, undefined, { ...node, clientCa });
  const router = new Router();
  router.get('/thing', (ctx) => {
    ctx.body = 'thing';
  });
  const app = createHttpApp({ logger, router, stopping: server.stopping });
  ({ url } = await server.listen(app, { host: '127.0.0.1', port: 0 }));
}
afterEach(() => server.close({ withinMs: 0 }));

/** The name in the server's certificate, once it has answered. */
function ask(options: RequestOptions = {}): Promise<string> {
  const ca = readFileSync(ours.cert);
  return new Promise((resolve, reject) => {
    const request = get(`${url}/thing`, { ca, agent: false, ...options }, (response) => {
      const { subject } = (response.socket as TLSSocket).getPeerCertificate() as PeerCertificate;
      response.resume().on('end', () => resolve(String(subject.CN)));
    });
    request.on('error', reject);
  });
}

const logged = (event: string) =>
  eventually(event, () => expect(log.lines).toContainEqual(expect.objectContaining({ event })));

testWithCertificates('a node with a certificate speaks HTTPS, and says so in its URL', async () => {
  await serve();
  expect(url).toMatch(/^https:\/\/127\.0\.0\.1:/);
  expect(await ask()).toBe('node');
  await expect(ask({ ca: readFileSync(others.cert) })).rejects.toThrow(/unable to verify|self-signed/);
});

testWithCertificates('a client without a certificate of a named authority does not get in', async () => {
  await serve(others.cert);
  const shown = (files: typeof client) => ({ cert: readFileSync(files.cert), key: readFileSync(files.key) });
  expect(await ask(shown(client))).toBe('node');
  await expect(ask()).rejects.toThrow();
  await expect(ask(shown(node))).rejects.toThrow();
});

testWithCertificates(
  'new files count from the next connection on; files that cannot be used change nothing',
  async () => {
    await serve();
    const before = { cert: readFileSync(node.cert), key: readFileSync(node.key) };
    certificates.replace(node.cert, 'no certificate');
    await logged('settings.file-unusable');
    expect(await ask()).toBe('node');
    const next = certificates.issue('next', ours);
    certificates.replace(node.key, readFileSync(next.key));
    certificates.replace(node.cert, readFileSync(next.cert));
    await eventually('the new certificate', async () => expect(await ask()).toBe('next'));
    certificates.replace(node.key, before.key);
    certificates.replace(node.cert, before.cert);
  },
);

testWithCertificates(
  'a stop waits neither for a handshake nor for an idle client, and lets a response end',
  async () => {
    await serve();
    const { port } = new URL(url);
    const silent = connect(Number(port), '127.0.0.1');
    await once(silent, 'connect');
    const idle = new TLSSocket(connect(Number(port), '127.0.0.1'), { rejectUnauthorized: false } as object);
    const ends = [silent, idle].map((socket) => once(socket.on('error', () => undefined).resume(), 'close'));
    await ask();
    await server.close({ withinMs: 60_000 });
    await Promise.all(ends);
    expect(log.lines.map(({ event }) => event)).not.toContain('http.connections-cut');
  },
);
