import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readMasterSettings } from '#master/config';
import { ConfigError, type Environment } from '#process/settings';
import { Certificates, testWithCertificates } from '#tests/support/certificates';

const certificates = new Certificates();
const authority = certificates.authority('authority');
const { cert, key } = certificates.issue('node', authority);
const text = join(certificates.folder, 'text');
writeFileSync(text, 'no certificate');
const utf16 = join(certificates.folder, 'utf16');
writeFileSync(utf16, '\ufeff-----BEGIN PRIVATE KEY-----', 'utf16le');
const missing = join(certificates.folder, 'missing');
afterAll(() => certificates.remove());

function faultsOf(environment: Environment): readonly string[] {
  try {
    readMasterSettings(environment);
    return [];
  } catch (error) {
    if (error instanceof ConfigError) return error.faults.map(({ variable, message }) => `${variable} ${message}`);
    throw error;
  }
}

testWithCertificates('good files are taken', () => {
  const settings = readMasterSettings({
    HTTP_TLS_CERT_FILE: cert,
    HTTP_TLS_KEY_FILE: key,
    HTTP_TLS_CLIENT_CA_FILE: authority.cert,
    AMQP_CA_FILE: authority.cert,
  });
  expect(settings).toMatchObject({
    http: { certificate: { cert, key, clientCa: authority.cert } },
    broker: { caFile: authority.cert },
  });
});

testWithCertificates('mutual TLS is a credential beyond loopback, and TLS alone is none', () => {
  const tls = { HTTP_HOST: '0.0.0.0', HTTP_TLS_CERT_FILE: cert, HTTP_TLS_KEY_FILE: key };
  expect(faultsOf({ ...tls, HTTP_TLS_CLIENT_CA_FILE: authority.cert })).toEqual([]);
  expect(faultsOf(tls)).toEqual([expect.stringMatching(/^HTTP_HOST .*needs a credential/)]);
});

testWithCertificates.each<[string, Environment, RegExp]>([
  ['a certificate without a key', { HTTP_TLS_CERT_FILE: cert }, /^HTTP_TLS_CERT_FILE .*HTTP_TLS_KEY_FILE/],
  ['a key without a certificate', { HTTP_TLS_KEY_FILE: key }, /^HTTP_TLS_CERT_FILE .*HTTP_TLS_KEY_FILE/],
  ['authorities of clients alone', { HTTP_TLS_CLIENT_CA_FILE: cert }, /^HTTP_TLS_CERT_FILE must be set/],
  ['a file that is not there', { HTTP_TLS_CERT_FILE: missing, HTTP_TLS_KEY_FILE: key }, /missing/],
  ['a key for another certificate', { HTTP_TLS_CERT_FILE: cert, HTTP_TLS_KEY_FILE: authority.key }, /cannot be used/],
  ['a key in UTF-16', { HTTP_TLS_CERT_FILE: cert, HTTP_TLS_KEY_FILE: utf16 }, /utf16 has a NUL, so it is not in PEM/],
  ['a text for a broker authority', { AMQP_CA_FILE: text }, /^AMQP_CA_FILE .*has no certificate/],
])('%s stops the process', (_, environment, fault) => {
  expect(faultsOf(environment)).toEqual([expect.stringMatching(fault)]);
});
