/** The tour of tour.mjs in other runtimes, and in programs that trace, fake, patch or minify. */

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { buildSync } from 'esbuild';
import { startLog, type TestLog } from 'replicated-log/testing';
import { beyondCi, beyondCiSample } from '#tests/support/ci-sample';
import { behindLosingGateway } from '#tests/support/http/losing-gateway';
import { brokerUrl } from '#tests/support/real/cluster';

const TOUR = join(__dirname, 'tour.mjs');
const MESSAGES = ['1', '2', '3', '6', '12'];
const SEEN = {
  conflict: ['ConflictError', true],
  read: MESSAGES,
  isLongWhole: true,
  tail: [null, null, 'Київ', null, null],
  subscribed: MESSAGES,
};

const RUNTIMES = process.env.RLOG_TEST_RUNTIMES;
if (!RUNTIMES) process.stderr.write('Tests of other runtimes are skipped: see RLOG_TEST_RUNTIMES in CONTRIBUTING.md\n');
const testInstalled = RUNTIMES ? test : test.skip;
const installed = (path: string) => join(RUNTIMES ?? '', 'node_modules', path);

let log: TestLog;
let folder: string;
let tours = 0;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-runtimes-'));
  log = await startLog({ secondaries: 1, amqpUrl: brokerUrl() });
});

afterAll(async () => {
  await log?.dispose();
  rmSync(folder, { recursive: true, force: true });
});

/** Resolves with the JSON lines that the program printed. The secondary comes first, so it is redirected. */
async function run(program: string, args: string[], variables = {}) {
  const quiet = { DENO_NO_UPDATE_CHECK: '1', DENO_DIR: folder, DO_NOT_TRACK: '1' };
  const options = { env: { ...process.env, ...quiet, ...variables }, timeout: 60_000 };
  const urls = [...log.urls].reverse();
  const { stdout } = await promisify(execFile)(program, [...args, `tour-${++tours}`, ...urls], options);
  return stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}

const runHedged = (program: string, flags: string[] = []) =>
  behindLosingGateway(log.urls[0], (url) => run(program, [...flags, join(__dirname, 'hedge.mjs'), url]));

const runIn = (SURROUNDINGS: string) =>
  run(process.execPath, ['--require', join(__dirname, 'surroundings.cjs'), TOUR], { SURROUNDINGS });

test('silent requests are hedged', async () => {
  expect(await runHedged(process.execPath)).toEqual([{ version: 1 }]);
});

test.each([
  ['touched-fetch fake-timers', 'node:http'],
  ['dispatcher', 'undici'],
])('with %s, the tour uses %s', async (surroundings, transport) => {
  expect(await runIn(surroundings)).toEqual([SEEN, { transports: [transport] }]);
});

beyondCi(testInstalled).each([
  ['traced', 'node:http'],
  ['traced patched-fetch', 'undici'],
])('%s, the requests of %s have OpenTelemetry spans', async (surroundings, transport) => {
  const traced = expect.arrayContaining(['GET', 'POST']);
  expect(await runIn(surroundings)).toEqual([SEEN, { transports: [transport], traced }]);
});

testInstalled.each([
  ['Bun', '@oven/bun-linux-x64/bin/bun', ['--no-install']],
  ...beyondCiSample([
    'Deno',
    '@deno/linux-x64-glibc/deno',
    ['run', '--no-lock', '--allow-net', '--allow-read', '--allow-env'],
  ]),
])('the tour and hedged requests run on %s', async (_, program, flags) => {
  expect(await run(installed(program), [...flags, TOUR])).toEqual([SEEN]);
  expect(await runHedged(installed(program), flags)).toEqual([{ version: 1 }]);
});

beyondCi()('the tour runs bundled and minified', async () => {
  const outfile = join(folder, 'minified.mjs');
  const options = { bundle: true, minify: true, platform: 'node', format: 'esm', tsconfigRaw: {} } as const;
  buildSync({ entryPoints: [TOUR], outfile, ...options });
  expect(await run(process.execPath, [outfile])).toEqual([SEEN]);
});
