import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { RlogClient } from '#client/client';
import { Certificates, testWithCertificates } from '#tests/support/certificates';

testWithCertificates(
  'a node whose certificate is not trusted is answered with what to do, and got nothing',
  async () => {
    const certificates = new Certificates();
    const { cert, key } = certificates.issue('node', certificates.authority('ours'));
    const server = createServer({ cert: readFileSync(cert), key: readFileSync(key) }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    try {
      await expect(new RlogClient({ urls: [url], retryMs: 0 }).append('a')).rejects.toMatchObject({
        stored: false,
        message: expect.stringMatching(
          /^the certificate of https:\S+ is not trusted \([A-Z_]+\): .*NODE_EXTRA_CA_CERTS$/,
        ),
      });
    } finally {
      server.close();
      certificates.remove();
    }
  },
);

test('an answer of something else than a node names the address', async () => {
  const server = createHttpServer((_, response) => response.writeHead(405).end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  try {
    const message = `${url}/messages?atomic=false is not answered by a node (405)`;
    await expect(new RlogClient({ urls: [url], retryMs: 0 }).append('a')).rejects.toMatchObject({ message });
  } finally {
    server.close();
  }
});
