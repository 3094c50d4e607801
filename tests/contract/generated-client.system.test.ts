/** A client that openapi-typescript generates from either role's document compiles without casts. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openApiDocument } from '#http/openapi/document';
import { masterOperations } from '#master/http/openapi/operations';
import { SECONDARY_OPERATIONS } from '#secondary/http/operations';

const MODULES = join(__dirname, '../../node_modules');
const ROLES = { master: masterOperations('rlog'), secondary: SECONDARY_OPERATIONS };

const programFor = (role) => `
import createClient from 'openapi-fetch';
import type { paths } from './${role}';

const log = createClient<paths>();
await log.POST('/messages', { body: { message: 'hello', w: 2 } });
const { data, error } = await log.POST('/messages', {
  params: { query: { w: 'majority' } },
  body: { message: '60', stream: 'account-7', type: 'paid', headers: { k: 'v' }, expectedVersion: 2 },
});
const numbers: (number | undefined)[] = [data?.seq, data?.version, data?.acks?.length];
if (error?.type === '/problems/wrong-expected-version') numbers.push(error.version, error.seq);

const read = await log.GET('/messages', { params: { query: { stream: 'account-7', from: 1, limit: 10 } } });
const messages: string[] | undefined = read.data?.map((entry) => entry.message);

// @ts-expect-error: a version is a number
await log.POST('/messages', { body: { message: '', stream: 's', expectedVersion: '2' } });
// @ts-expect-error: receipts have no such member
data?.offset;
`;

test('a generated client compiles against the append and the read', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'rlog-openapi-'));
  const run = (script, ...args) => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [join(MODULES, script), ...args], {
      cwd,
      encoding: 'utf8',
    });
    return status === 0 ? 'ok' : stdout + stderr;
  };
  try {
    symlinkSync(MODULES, join(cwd, 'node_modules'), 'junction');
    for (const [role, operations] of Object.entries(ROLES)) {
      writeFileSync(join(cwd, `${role}.json`), JSON.stringify(openApiDocument(role, operations)));
      writeFileSync(join(cwd, `use-${role}.ts`), programFor(role));
      expect(run('openapi-typescript/bin/cli.js', `${role}.json`, '-o', `${role}.ts`)).toBe('ok');
    }
    const compilerOptions = { strict: true, noEmit: true, skipLibCheck: true, module: 'preserve', types: [] };
    writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
    expect(run('typescript-7/bin/tsc')).toBe('ok');
  } finally {
    rmSync(cwd, { recursive: true });
  }
});
