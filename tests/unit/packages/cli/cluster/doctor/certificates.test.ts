import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:tls';
import { examineCertificates } from '#cli/cluster/doctor/certificates';
import { Certificates, testWithCertificates } from '#tests/support/certificates';

testWithCertificates('a certificate is a warning before it expires, and a fault afterwards', async () => {
  const certificates = new Certificates();
  const { cert, key } = certificates.issue('node', certificates.authority('ca'));
  const server = createServer({ cert: readFileSync(cert), key: readFileSync(key) }).listen(0, '127.0.0.1');
  try {
    await once(server, 'listening');
    const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const urls = [`https://${host}`, `amqps://user:secret@${host}`, `http://${host}`];
    for (const [result, days] of Object.entries({ ok: -13, warning: 1, fault: 3 })) {
      const findings = await examineCertificates(urls, Date.now() + days * 86_400_000);
      expect(findings).toMatchObject([{ result }, { result }]);
      expect(JSON.stringify(findings)).not.toContain('secret');
    }
  } finally {
    server.close();
    certificates.remove();
  }
});
