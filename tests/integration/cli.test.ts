/** `rlog` from `up` to the end of a cluster: the commands that need real processes and a real broker. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';
import { promisify } from 'node:util';
import { Certificates, testWithCertificates } from '../support/certificates';
import { makePlace, NpmStart, type Place, removePlace } from '../support/real/npm-start';
import { awaitGone } from '../support/real/processes';

const ROOT = join(__dirname, '../..');
const PROGRAM = join(ROOT, 'dist/packages/cli/main.js');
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

const rlog = (...args: string[]) => run(process.execPath, [PROGRAM, ...args]);

/** Runs a line of the shell, in which `rlog` is the program. */
const shell = (line: string, variables = {}) =>
  run('bash', ['-c', `rlog() { "$0" "$PROGRAM" "$@"; }; ${line}`, process.execPath], { PROGRAM, ...variables });

async function run(file: string, args: string[], variables = {}): Promise<Ran> {
  const env = { ...environment(), ...variables };
  const running = promisify(execFile)(file, args, { cwd: ROOT, env, timeout: 60_000 });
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

describe('the advice in an error', () => {
  const refusal = (advice: string) => ({ stdout: '', stderr: expect.stringContaining(advice) });
  const lastMessage = async () =>
    JSON.parse((await rlog('list', '--reverse', '--limit', '1', '--json')).stdout).message;

  it('stores an argument that is not UTF-8 once iconv has converted it', async () => {
    const latin1 = String.raw`printf 'caf\351'`;
    expect(await shell(`rlog append "$(${latin1})"`)).toMatchObject(refusal('convert it with iconv'));
    expect(await shell(`rlog append --w all "$(${latin1} | iconv -f latin1 -t utf-8)"`)).toMatchObject({ code: 0 });
    expect(await lastMessage()).toBe('café');
  });

  it('passes options through npm after a "--"', async () => {
    expect(await shell('npm run -s rlog list --limit 1')).toMatchObject(refusal('1 is not an option'));
    const { stdout } = await shell('npm run -s rlog list -- --limit 1');
    expect(stdout).toBe('1\tone\n');
  });

  describe('for an atomic append that is too large for the heap', () => {
    const heapOf = (MiB: number) => ({ NODE_OPTIONS: `--max-old-space-size=${MiB} --max-semi-space-size=1` });
    const SMALL = heapOf(48);
    const COUNT = 100;

    /** Writes an export of one atomic append of 5 MB. */
    function exported(name: string, changes = {}): string {
      const entry = (_: unknown, at: number) => ({
        id: `${name}-${at}`,
        message: 'm'.repeat(50_000),
        part: [at + 1, COUNT],
      });
      const lines = Array.from({ length: COUNT }, entry).map((each) => JSON.stringify({ ...each, ...changes }));
      writeFileSync(join(place.dataDir, name), lines.join('\n'));
      return `rlog import --w all ${join(place.dataDir, name)}`;
    }

    it.each([
      ['in an export, remove "part" from its lines', 'split', { part: undefined }, SMALL],
      ['raise --max-old-space-size in NODE_OPTIONS', 'raised', {}, heapOf(128)],
    ])('completes an import: %s', async (advice, name, changes, heap) => {
      expect(await shell(exported(name), SMALL)).toMatchObject(refusal(advice));
      const { stdout } = await shell(`${exported(name, changes)} --json`, heap);
      expect(JSON.parse(stdout)).toMatchObject({ entries: COUNT, repeated: 0 });
    });

    it('completes rlog append --bulk once the input is split', async () => {
      const bulkOf = (count: number) =>
        shell(`yes ${'m'.repeat(50_000)} | head -n ${count} | rlog append --bulk`, SMALL);
      expect(await bulkOf(COUNT)).toMatchObject(refusal('split it'));
      expect(await bulkOf(COUNT / 2)).toMatchObject({ code: 0 });
    });
  });

  testWithCertificates('satisfies the client and doctor with a replaced and a renewed certificate', async () => {
    const certificates = new Certificates();
    const authority = certificates.authority('ours', 90);
    const proxy = createServer((socket) => pipeline(socket, connect(place.port, '127.0.0.1'), socket, () => undefined));
    const present = ({ cert, key }) => proxy.setSecureContext({ cert: readFileSync(cert), key: readFileSync(key) });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const options = `--url https://127.0.0.1:${proxy.address().port} --retry 0`;
    const overTls = (command: string) => shell(`rlog ${command} ${options}`, { NODE_EXTRA_CA_CERTS: authority.cert });
    const served = { code: 0, stdout: expect.stringContaining('one') };
    try {
      present(certificates.issue('client', authority, 'extendedKeyUsage=clientAuth'));
      expect(await overTls('get 1')).toMatchObject(refusal('replace it'));
      const files = certificates.issue('node', authority);
      present(files);
      expect(await overTls('get 1')).toMatchObject(served);

      certificates.reissue('node', authority, -1);
      present(files);
      expect(await overTls('get 1')).toMatchObject(refusal('renew it'));
      expect((await overTls('doctor')).stdout).toMatch(/^certificate\tfault\t.* renew it\.$/m);
      certificates.reissue('node', authority, 60);
      present(files);
      expect(await overTls('get 1')).toMatchObject(served);
      expect((await overTls('doctor')).stdout).toMatch(/^certificate\tok\t/m);
    } finally {
      proxy.close();
      certificates.remove();
    }
  });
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
