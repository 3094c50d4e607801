/** Every command explains an address that leads to something other than a node. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runRlog } from '#tests/support/run-rlog';

const folder = mkdtempSync(join(tmpdir(), 'rlog-not-a-node-'));
const server = createServer(({ url = '' }, response) => {
  const [, status, path] = /^\/(\d+)(.*)/.exec(url) ?? [];
  const location = status === '200' ? {} : { Location: `https://${host()}/login?secret=1&next=${path}` };
  response.writeHead(Number(status), { 'Content-Type': 'text/html', ...location });
  response.end('<html>\n<title>Sign in</title>\n<form></form></html>');
});
const host = (): string => `127.0.0.1:${(server.address() as AddressInfo).port}`;

beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
afterAll(() => {
  server.close();
  rmSync(folder, { recursive: true });
});

describe.each([
  ...['append a', 'append', 'import -', 'list', 'get 1', 'tail', 'tail -f', 'stream s', 'await 1', 'history 1'],
  ...['status', 'doctor', 'verify', 'members', 'faults', 'export', 'backup FILE', 'bench'],
  ...['trim 2 --yes', 'force rlog --yes'],
])('rlog %s', (command) => {
  test.each([
    ['http://HOST/200', /returns the web page "Sign in"/, [1, 4]],
    ['http://HOST/301', /redirects to https:\S+\/login \(301\)/, [1, 4]],
    ['http://HOST/307', /redirects to https:\S+\/login \(307\)/, [1, 4]],
    ['http://user:secret@HOST', /without a user name or password/, [2]],
    ['user:secret/#@HOST', /without a user name or password/, [2]],
  ])(
    'at %s',
    async (url, cause, codes) => {
      const args = command.split(' ').map((word) => (word === 'FILE' ? join(folder, 'backup') : word));
      const { code, out, complaints } = await runRlog([...args, '--url', url.replace('HOST', host()), '--retry', '0'], {
        input: ['{"id":"a","message":"a"}'],
      });
      expect(out + complaints).toMatch(cause);
      expect(out + complaints).not.toMatch(/secret|<html|--allow-stale/);
      expect(codes).toContain(code);
    },
    4000,
  );
});
