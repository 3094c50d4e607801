import { Readable } from 'node:stream';
import pino from 'pino';
import { HttpServer } from '#http/server';
import { readMasterSettings } from '#master/config';
import { askNodesWith } from '#node/peers/ask-node';
import { type CertificateFiles, Certificates, testWithCertificates } from '#tests/support/certificates';

const { signal } = new AbortController();

function mutual({ cert, key }: CertificateFiles, authority: CertificateFiles) {
  const files = { HTTP_TLS_CERT_FILE: cert, HTTP_TLS_KEY_FILE: key, HTTP_TLS_CLIENT_CA_FILE: authority.cert };
  return readMasterSettings(files).http.certificate ?? null;
}

testWithCertificates('a node that takes only clients with a certificate is shown that of this one', async () => {
  const made = new Certificates();
  const authority = made.authority('nodes');
  const filesOf = (name: string) => mutual(made.issue(name, authority), authority);
  const server = new HttpServer(pino({ level: 'silent' }), undefined, filesOf('master'));
  const app = { callback: () => (_: unknown, response: { end(text: string): unknown }) => response.end('hello') };
  const { url } = await server.listen(app, { host: '127.0.0.1', port: 0 });

  const answer = await askNodesWith(filesOf('secondary-1'))(url, { signal });
  expect((await answer.toArray()).join('')).toBe('hello');
  await expect(askNodesWith(null)(url, { signal })).rejects.toMatchObject({ name: 'Unanswered', wasSent: false });

  await server.close({ withinMs: 0 });
  made.remove();
});

testWithCertificates('bodies are streamed over one kept connection with mutual TLS', async () => {
  const made = new Certificates();
  const authority = made.authority('nodes');
  const filesOf = (name: string) => mutual(made.issue(name, authority), authority);
  const server = new HttpServer(pino({ level: 'silent' }), undefined, filesOf('master'));
  const sockets = new Set();
  const echo = async (request, response) => {
    sockets.add(request.socket);
    response.end(Buffer.concat(await request.toArray()));
  };
  const { url } = await server.listen({ callback: () => echo }, { host: '127.0.0.1', port: 0 });

  const ask = askNodesWith(filesOf('secondary-1'), { reusesConnections: true });
  for (const text of ['first', 'second']) {
    const answer = await ask(url, { method: 'POST', body: Readable.from([text]), signal });
    expect((await answer.toArray()).join('')).toBe(text);
  }
  expect(sockets.size).toBe(1);

  await server.close({ withinMs: 0 });
  made.remove();
});
