import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer as createHttpServer, type RequestListener, type Server } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { awaitHealth, awaitReady, readHealth } from '#launcher/readiness';
import { Certificates, testWithCertificates } from '#tests/support/certificates';

const HEALTH = { role: 'master', head: 4 };
/** Asks once. */
const ONCE = 0;

let isReady: boolean;
let server: Server;

/** As a node answers. */
const answer: RequestListener = ({ url, headers }, response) => {
  const isHealth = url === '/health';
  const status = isHealth ? (headers.authorization === 'Bearer secret' ? 200 : 401) : isReady ? 200 : 503;
  response.writeHead(status).end(JSON.stringify(isHealth ? HEALTH : { detail: 'It has no quorum.' }));
};

async function listen(on: Server): Promise<string> {
  server = on.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

beforeEach(() => {
  isReady = true;
});
afterEach(() => server.close());

const ready = (node: Parameters<typeof awaitReady>[0]) => awaitReady(node, ONCE, new AbortController().signal);

test('a node is ready, or says why not; one that is not there does not answer', async () => {
  const node = { url: `http://${await listen(createHttpServer(answer))}`, certificate: null };
  expect(await ready(node)).toBeNull();
  isReady = false;
  expect(await ready(node)).toBe('It has no quorum');
  expect(await readHealth(node, 'secret')).toEqual(HEALTH);
  expect(await readHealth(node, null)).toBeNull();
  server.close();
  await once(server, 'close');
  expect(await ready(node)).toBe('does not answer (ECONNREFUSED)');
});

describe('the health from which the log id is saved', () => {
  const health = async (listener: RequestListener, token: string | null) => {
    const node = { url: `http://${await listen(createHttpServer(listener))}`, certificate: null };
    return awaitHealth(node, token, new AbortController().signal);
  };

  it('is requested again if the request gets no answer', async () => {
    let requests = 0;
    const losingFirst: RequestListener = (request, response) => {
      if (request.url === '/health' && ++requests === 1) request.socket.destroy();
      else answer(request, response);
    };
    expect(await health(losingFirst, 'secret')).toEqual(HEALTH);
  });

  it('is an error if the node refuses the request', async () => {
    await expect(health(answer, null)).rejects.toThrow('/health answers with status 401');
  });
});

testWithCertificates('a node that speaks HTTPS and wants to see certificates is shown its own', async () => {
  const certificates = new Certificates();
  const authority = certificates.authority('ours');
  const certificate = certificates.issue('node', authority);
  const pem = { cert: readFileSync(certificate.cert), key: readFileSync(certificate.key) };
  const ca = readFileSync(authority.cert);
  const url = `https://${await listen(createHttpsServer({ ...pem, ca, requestCert: true }, answer))}`;
  expect(await ready({ url, certificate })).toBeNull();
  expect(await readHealth({ url, certificate }, 'secret')).toEqual(HEALTH);
  certificates.remove();
});
