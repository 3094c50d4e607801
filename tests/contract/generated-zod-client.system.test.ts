/** A client that Hey API generates from either role's document loads, and its zod schemas accept a real master. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { openApiDocument } from '#http/openapi/document';
import type { Operations } from '#http/openapi/operation';
import { masterOperations } from '#master/http/openapi/operations';
import { SECONDARY_OPERATIONS } from '#secondary/http/operations';
import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const MODULES = join(__dirname, '../../node_modules');

/** With `validator`, the client parses each request and each successful response with zod. */
const CONFIG = `export default {
  input: './openapi.json',
  output: 'client',
  plugins: ['@hey-api/client-fetch', 'zod', { name: '@hey-api/sdk', validator: true }],
};`;

const PROGRAM = `
import { getMessages, postMessages } from './client';
import { client } from './client/client.gen';
import * as schemas from './client/zod.gen';

declare const process: { argv: string[] };
client.setConfig({ baseUrl: process.argv[2] });

async function main() {
  const body = { message: 'm', stream: 's', expectedVersion: 0, type: null };
  const appended = await postMessages({ body, query: { w: 'majority' }, throwOnError: true });
  const conflict = await postMessages({ body, query: { w: 1 } });
  const read = await getMessages({ query: { stream: 's', limit: 10 }, throwOnError: true });
  return {
    seq: appended.data.seq,
    messages: read.data.map(({ message }) => message),
    conflict: schemas.zProblemWrongExpectedVersion.parse({ ...conflict.error, title: 'Reworded', added: 1 }),
    filledIn: [schemas.zPostMessagesHeaders.parse({}), schemas.zPostMessagesQuery.parse({})],
  };
}
void main().then((seen) => console.log(JSON.stringify(seen)));

// @ts-expect-error: a limit is a number
void (() => getMessages({ query: { limit: '10' } }));
`;

let cwd: string;
let master: Awaited<ReturnType<typeof startLoneMaster>>;

beforeEach(async () => {
  cwd = mkdtempSync(join(tmpdir(), 'rlog-zod-'));
  symlinkSync(MODULES, join(cwd, 'node_modules'), 'junction');
  master = await startLoneMaster();
});
afterEach(async () => {
  await master.stop();
  rmSync(cwd, { recursive: true });
});

/** Resolves with the output of a script of a package, and rejects with it if the script fails. */
async function run(script: string, ...args: string[]): Promise<string> {
  const running = promisify(execFile)(process.execPath, [join(MODULES, script), ...args], { cwd });
  const { stdout } = await running.catch((error) => Promise.reject(new Error(error.stdout + error.stderr)));
  return stdout;
}

test.each<[string, Operations]>([
  ['master', masterOperations('rlog')],
  ['secondary', SECONDARY_OPERATIONS],
])('a zod client generated from the document of a %s appends, reads and parses a 409', async (role, operations) => {
  const compilerOptions = { strict: true, noEmit: true, skipLibCheck: true, module: 'preserve', types: [] };
  writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  writeFileSync(join(cwd, 'openapi.json'), JSON.stringify(openApiDocument(role, operations)));
  writeFileSync(join(cwd, 'openapi-ts.config.mjs'), CONFIG);
  writeFileSync(join(cwd, 'program.ts'), PROGRAM);
  await run('@hey-api/openapi-ts/bin/run.js');
  await run('typescript-7/bin/tsc');
  expect(JSON.parse(await run('tsx/dist/cli.mjs', 'program.ts', master.url))).toEqual({
    seq: 1,
    messages: ['m'],
    conflict: expect.objectContaining({ status: 409, version: 1, stored: false }),
    filledIn: [{}, {}],
  });
});
