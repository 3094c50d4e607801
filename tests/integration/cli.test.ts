/** `rlog` from `up` to the end of a cluster: the commands that need real processes and a real broker. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { makePlace, NpmStart, type Place, removePlace } from '../support/real/npm-start';
import { awaitGone } from '../support/real/processes';

const PROGRAM = join(__dirname, '../../dist/packages/cli/main.js');
const LEFTOVER_MS = 30_000;

let place: Place;
let up: NpmStart;

beforeAll(async () => {
  place = await makePlace();
  const env = { AMQP_URL: process.env.RLOG_TEST_AMQP_URL, MANAGEMENT_URL: process.env.RLOG_TEST_MANAGEMENT_URL };
  up = new NpmStart(place, [], { program: [PROGRAM, 'up'], env });
  await up.isUp();
});

afterAll(async () => {
  const { started } = up;
  up.signal('SIGTERM');
  await up.ended();
  for (const pid of await awaitGone(started, LEFTOVER_MS)) process.kill(pid, 'SIGKILL');
  await removePlace(place, [up]);
});

interface Ran {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** The commands find the cluster by its data folder. */
function environment(): NodeJS.ProcessEnv {
  const { RLOG_TEST_AMQP_URL: AMQP_URL } = process.env;
  return { ...process.env, AMQP_URL, HOME: place.dataDir, RLOG_DATA: place.dataDir };
}

async function rlog(...args: string[]): Promise<Ran> {
  const running = promisify(execFile)(process.execPath, [PROGRAM, ...args], { env: environment(), timeout: 60_000 });
  return running.then(
    (said) => ({ code: 0, ...said }),
    ({ code, stdout, stderr }: Ran) => ({ code, stdout, stderr }),
  );
}

it('stops and starts a node, which then has what it missed', async () => {
  expect(await rlog('append', 'one', '--w', 'all')).toMatchObject({ code: 0, stderr: '' });
  expect((await rlog('stop', 'secondary-1')).stdout).toBe('secondary-1\tstopped\n');
  expect((await rlog('status')).stdout).toMatch(/^secondary-1\t-\tunreachable\t.*ECONNREFUSED$/m);
  expect((await rlog('append', 'two', '--w', '2')).code).toBe(0);
  expect((await rlog('start')).stdout).toMatch(/^secondary-1\trunning\tpid \d+\n$/);
  expect(await rlog('await', '2', '--w', 'all', '--timeout', '30000')).toMatchObject({ code: 0, stderr: '' });
});

it('an append that waits for a stopped node names it, and on Ctrl-C its own id', async () => {
  expect((await rlog('stop', 'secondary-1')).code).toBe(0);
  const append = spawn(process.execPath, [PROGRAM, 'append', 'waits', '--w', 'all'], { env: environment() });
  const ended = once(append, 'close');
  let said = '';
  for await (const text of append.stderr.setEncoding('utf8')) {
    said += text;
    if (text.includes('is not known to be on secondary-1')) append.kill('SIGINT');
  }
  expect(await ended).toEqual([3, null]);
  const [, id = ''] = /To retry safely: --id (\S+)/.exec(said) ?? [];
  expect((await rlog('start')).code).toBe(0);
  const { stdout } = await rlog('append', 'waits', '--w', 'all', '--id', id);
  expect(stdout).toMatch(/^3\t/);
});

it('a paused node answers nothing and acks nothing, and goes on when it is resumed', async () => {
  expect((await rlog('pause', 'secondary-2')).stdout).toMatch(/^secondary-2\tpaused\t/);
  const blocked = await rlog('append', 'three', '--w', 'all', '--timeout', '300');
  expect(blocked).toMatchObject({
    code: 3,
    stderr: expect.stringContaining('Replication continues; a retry with the id'),
  });
  expect((await rlog('resume')).stdout).toMatch(/^secondary-2\trunning\t/);
  expect((await rlog('await', '4', '--w', 'all', '--timeout', '30000')).code).toBe(0);
});

it('doctor finds the cluster and its broker well, bench measures it, verify finds it equal', async () => {
  const { code, stdout } = await rlog('doctor');
  expect(stdout).toMatch(/^broker\tok\tRabbitMQ \S+ accepts the login\.$/m);
  expect(stdout).toMatch(
    /^broker\tok\tIt has the queues of 2 members, and this user has the permissions of a node\.$/m,
  );
  expect([code, stdout]).toEqual([0, expect.not.stringContaining('fault')]);
  const bench = await rlog('bench', '--yes', '--json', '--seconds', '0.5', '--w', 'all');
  expect(JSON.parse(bench.stdout)).toMatchObject({ failures: 0, latencyMs: { p99: expect.any(Number) } });
  const { appends } = JSON.parse(bench.stdout);
  expect((await rlog('verify')).stdout).toContain(`master\t${appends + 4}\t${appends + 4}\tcomplete\n`);
});

it('inspect reads a folder, and the control file is there as long as the cluster', async () => {
  expect((await rlog('inspect', join(place.dataDir, 'master'))).stdout).toContain('entries');
  const file = join(place.dataDir, 'control.json');
  expect(existsSync(file)).toBe(true);
  up.signal('SIGINT');
  expect(await up.ended()).toBe(0);
  expect(existsSync(file)).toBe(false);
  expect(await rlog('stop', 'master')).toMatchObject({ code: 4, stderr: expect.stringContaining('no cluster runs') });
});
