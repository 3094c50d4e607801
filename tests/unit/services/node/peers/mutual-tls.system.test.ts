/** With mutual TLS and FORWARD_TO_MASTER, a node either reaches the master or refuses to start. */
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { join } from 'node:path';
import pino from 'pino';
import { HttpServer } from '#http/server';
import { type AskNode, askNodesWith } from '#node/peers/ask-node';
import type { ServerCertificateFiles } from '#process/certificate-files';
import type { Environment } from '#process/settings';
import { readSecondarySettings } from '#secondary/config';
import { type CertificateFiles, Certificates, testWithCertificates } from '#tests/support/certificates';

const SERVER_ONLY = 'extendedKeyUsage=serverAuth';
const CLIENT_ONLY = 'extendedKeyUsage=clientAuth';
const CA = 'basicConstraints=critical,CA:TRUE';

const made = new Certificates();
afterAll(() => made.remove());
const issue = (authority: CertificateFiles | null, extensions = '') => made.issue(randomUUID(), authority, extensions);
const [servers, clients] = [made.authority('servers'), made.authority('clients')];

/** The first one's key, and the certificates of all in one file. */
function bundle(first: CertificateFiles, ...others: readonly CertificateFiles[]): CertificateFiles {
  const cert = join(made.folder, randomUUID());
  writeFileSync(cert, Buffer.concat([first, ...others].map((each) => readFileSync(each.cert))));
  return { cert, key: first.key };
}

function chained(root: CertificateFiles, extensions = ''): CertificateFiles {
  const intermediate = issue(root, `${CA}\n${extensions}`);
  return bundle(issue(intermediate), intermediate);
}

function node(own: CertificateFiles, clientCa: CertificateFiles, peer?: CertificateFiles, peerCa?: CertificateFiles) {
  return {
    HTTP_TLS_CERT_FILE: own.cert,
    HTTP_TLS_KEY_FILE: own.key,
    HTTP_TLS_CLIENT_CA_FILE: clientCa.cert,
    HTTP_TLS_PEER_CERT_FILE: peer?.cert,
    HTTP_TLS_PEER_KEY_FILE: peer?.key,
    HTTP_TLS_PEER_CA_FILE: peerCa?.cert,
  };
}

function filesOf(environment: Environment): ServerCertificateFiles | null {
  return readSecondarySettings({ NODE_ID: 's1', FORWARD_TO_MASTER: 'true', ...environment }).http.certificate ?? null;
}

/** Resolves with the response of a master with this environment. */
async function answerOf(master: Environment, ask: AskNode): Promise<string> {
  const server = new HttpServer(pino({ level: 'silent' }), undefined, filesOf(master));
  const app = { callback: () => (_: unknown, response: ServerResponse) => response.end('hello') };
  const { url } = await server.listen(app, { host: '127.0.0.1', port: 0 });
  try {
    return (await (await ask(url, { signal: AbortSignal.timeout(5000) })).toArray()).join('');
  } finally {
    await server.close({ withinMs: 0 });
  }
}

const [one, other] = [issue(null), issue(null)];
const intermediate = issue(servers, CA);

testWithCertificates.each<[string, () => Environment]>([
  ['one CA', () => node(issue(servers), servers)],
  ['an intermediate in the chain', () => node(chained(servers), servers)],
  ['an intermediate among the CAs', () => node(issue(intermediate), bundle(servers, intermediate))],
  ['an old and a new CA', () => node(issue(servers), bundle(clients, servers))],
  ['a shared self-signed certificate', () => node(one, bundle(clients, one))],
  ['serverAuth only, and a peer certificate', () => node(issue(servers, SERVER_ONLY), servers, issue(servers))],
  ['separate CAs', () => node(issue(servers, SERVER_ONLY), clients, issue(clients, CLIENT_ONLY), servers)],
  ['separate CAs with intermediates', () => node(chained(servers), clients, chained(clients), servers)],
])('nodes reach each other with %s', async (_, arrange) => {
  expect(await answerOf(arrange(), askNodesWith(filesOf(arrange())))).toBe('hello');
});

testWithCertificates('self-signed nodes may list only each other', async () => {
  expect(await answerOf(node(one, other), askNodesWith(filesOf(node(other, one))))).toBe('hello');
});

const AS_CLIENT = /FORWARD_TO_MASTER.*clientAuth.*set HTTP_TLS_PEER_CERT_FILE/s;
const AS_SERVER = /FORWARD_TO_MASTER.*serverAuth.*set HTTP_TLS_PEER_CA_FILE/s;

testWithCertificates.each<[string, RegExp, () => Environment]>([
  ['serverAuth only', AS_CLIENT, () => node(issue(servers, SERVER_ONLY), servers)],
  ['an intermediate for serverAuth only', AS_CLIENT, () => node(chained(servers, SERVER_ONLY), servers)],
  ['separate CAs and no peer certificate', AS_CLIENT, () => node(issue(servers), clients)],
  ['a missing intermediate', AS_CLIENT, () => node(issue(intermediate), servers)],
  ['a missing root', AS_CLIENT, () => node(issue(intermediate), intermediate)],
  ['a self-signed certificate that is not listed', AS_CLIENT, () => node(one, clients)],
  ['a peer certificate of another CA', AS_CLIENT, () => node(issue(servers), clients, issue(servers), servers)],
  ['separate CAs and no peer CA', AS_SERVER, () => node(issue(servers), clients, issue(clients))],
])('%s cannot forward, so the node starts only without FORWARD_TO_MASTER', async (_, fault, arrange) => {
  expect(() => filesOf(arrange())).toThrow(fault);
  const plain = { ...arrange(), FORWARD_TO_MASTER: 'false' };
  await expect(answerOf(plain, askNodesWith(filesOf(plain)))).rejects.toMatchObject({ name: 'Unanswered' });
});

testWithCertificates('a node that forwards by plain HTTP needs no client certificate', () => {
  const environment = { ...node(issue(servers, SERVER_ONLY), clients), PEER_URLS: 'master=http://127.0.0.1:1' };
  expect(filesOf(environment)).toMatchObject({ clientCa: clients.cert });
});

testWithCertificates.each<[string, Environment, RegExp]>([
  ['without its key', { HTTP_TLS_PEER_KEY_FILE: undefined }, /together with HTTP_TLS_PEER_KEY_FILE/],
  ['with another key', { HTTP_TLS_PEER_KEY_FILE: one.key }, /HTTP_TLS_PEER_CERT_FILE.*cannot be used/],
  ['without mutual TLS', { HTTP_TLS_CLIENT_CA_FILE: undefined }, /need HTTP_TLS_CLIENT_CA_FILE/],
])('a peer certificate %s stops the process', (_, change, fault) => {
  expect(() => filesOf({ ...node(issue(servers), servers, issue(servers)), ...change })).toThrow(fault);
});

testWithCertificates('a rotated peer certificate is used once its key matches', async () => {
  const [old, renewed] = [issue(servers), issue(clients)];
  const files = filesOf(node(issue(servers), servers, old));
  made.replace(old.cert, readFileSync(renewed.cert));
  // A node that changes its role makes its clients anew.
  const ask = askNodesWith(files);
  expect(await answerOf(node(issue(servers), servers), ask)).toBe('hello');
  made.replace(old.key, readFileSync(renewed.key));
  expect(await answerOf(node(issue(servers), clients, issue(clients), servers), ask)).toBe('hello');
});
