/** Certificates for tests, made by openssl when a test needs them. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const hasOpenssl = spawnSync('openssl', ['version']).status === 0;
if (!hasOpenssl) process.stderr.write('the tests of TLS are skipped: there is no openssl(1)\n');

/** A test that needs certificates. */
export const testWithCertificates = hasOpenssl ? test : test.skip;

/** Paths of PEM files. */
export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

/** A folder with certificates, and the authorities that signed them. */
export class Certificates {
  readonly folder = mkdtempSync(join(tmpdir(), 'rlog-certificates-'));

  /** An authority; its certificate is `<name>.pem`. */
  authority(name: string, days = 2): CertificateFiles {
    const files = this.filesOf(name);
    openssl(
      'req',
      '-x509',
      ...KEY,
      '-keyout',
      files.key,
      '-out',
      files.cert,
      '-subj',
      `/CN=${name}`,
      '-days',
      `${days}`,
    );
    return files;
  }

  /** A certificate of the authority, for this machine; null: self-signed. `extensions` are lines of openssl.cnf. */
  issue(name: string, authority: CertificateFiles | null, extensions = ''): CertificateFiles {
    const files = this.filesOf(name);
    const request = join(this.folder, `${name}.csr`);
    const names = join(this.folder, `${name}.names`);
    writeFileSync(names, `subjectAltName=DNS:localhost,IP:127.0.0.1\n${extensions}\n`);
    openssl('req', ...KEY, '-keyout', files.key, '-out', request, '-subj', `/CN=${name}`);
    const signer =
      authority === null
        ? ['-signkey', files.key]
        : ['-CA', authority.cert, '-CAkey', authority.key, '-CAcreateserial'];
    openssl('x509', '-req', '-in', request, '-out', files.cert, '-days', '2', '-extfile', names, ...signer);
    return files;
  }

  /** Signs an issued certificate again, to expire in `days`. A negative number makes it expired. */
  reissue(name: string, authority: CertificateFiles, days: number): void {
    const path = (file: string) => join(this.folder, file);
    // Only `openssl ca` takes dates in all releases, and it needs a database.
    const settings = [`database=${path('index')}`, `serial=${path('serial')}`, 'default_md=sha256', 'policy=any'];
    writeFileSync(path('ca.cnf'), ['[own]', ...settings, '[any]', 'commonName=supplied', ''].join('\n'));
    writeFileSync(path('index'), '');
    writeFileSync(path('serial'), '01');
    const end = new Date(Date.now() + days * 86_400_000).toISOString().replace(/^..|[-T:]|\.\d+/g, '');
    openssl(
      ...['ca', '-batch', '-notext', '-config', path('ca.cnf'), '-name', 'own', '-outdir', this.folder],
      ...['-cert', authority.cert, '-keyfile', authority.key, '-extfile', path(`${name}.names`)],
      ...['-in', path(`${name}.csr`), '-out', this.filesOf(name).cert, '-startdate', '200101000000Z', '-enddate', end],
    );
  }

  /** Puts a file in the place of another one, at once. */
  replace(file: string, content: string | Buffer): void {
    writeFileSync(`${file}.new`, content);
    renameSync(`${file}.new`, file);
  }

  remove(): void {
    rmSync(this.folder, { recursive: true });
  }

  private filesOf(name: string): CertificateFiles {
    return { cert: join(this.folder, `${name}.pem`), key: join(this.folder, `${name}.key`) };
  }
}

const KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];

function openssl(...args: readonly string[]): void {
  if (hasOpenssl) execFileSync('openssl', args, { stdio: 'pipe' });
}
