/** `rlog demo` as a process, on the broker of the test run. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beyondCi, beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { brokerUrl } from '#tests/support/real/cluster';
import { ROOT } from '#tools/build';

/** Its working and temporary folder. */
let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-demo-test-'));
});
afterEach(() => {
  const left = readdirSync(folder);
  rmSync(folder, { recursive: true });
  expect(left).toEqual([]);
});

function demo(args: readonly string[], env = {}) {
  const child = spawn(process.execPath, [join(ROOT, 'dist/packages/cli/main.js'), 'demo', ...args], {
    cwd: folder,
    env: { ...process.env, TMPDIR: folder, AMQP_URL: brokerUrl(), ...env },
  });
  const said = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('utf8').on('data', (text) => {
      said[name] += text;
    });
  const ended = once(child, 'close').then(([code]) => ({ code, ...said }));
  const shows = (text: string | RegExp) =>
    eventually(`${text}`, () => expect(said.stdout).toMatch(text), { withinMs: 60_000 });
  return { child, said, ended, shows };
}

it('plays the whole exercise as plain text, whatever the settings of the shell are', async () => {
  const { code, stdout, stderr } = await demo([], { API_TOKEN: 'a-token-of-this-shell', LOG_LEVEL: 'silent' }).ended;
  expect({ code, stderr, stdout }).toEqual({
    code: 0,
    stderr: '',
    stdout: expect.stringContaining('8 of 8 steps passed'),
  });
  expect(stdout).toMatch(/secondary-1 +\[Msg1, Msg2, Msg3, Msg4\]\n +secondary-2 +\[Msg1, Msg2\]\n/);
  for (const step of [
    'appended',
    'published',
    'received',
    'stored',
    'acknowledged',
    'answered',
    'redelivered',
    'duplicate',
    'gap',
  ])
    expect(stdout).toContain(`replication.${step} seq=`);
  expect(stdout).not.toContain('\u001b');
  expect(stdout.split('\n').filter((line) => line.length > 100)).toEqual([]);
});

it.each([
  { step: 'blocking', env: { DEFAULT_W: '1' }, why: 'acknowledged by master, not by master, secondary-1, secondary-2' },
  ...beyondCiSample({
    step: 'quorum',
    env: { QUORUM_APPEND: 'false' },
    why: 'without a quorum, the append was answered with 201',
  }),
])('fails at $step against a cluster with $env', async ({ step, env, why }) => {
  const { code, stdout, stderr } = await demo([step], env).ended;
  expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringMatching(/Step 1 of 1: .* failed/) });
  expect(stdout.replaceAll(/\s+/g, ' ')).toContain(why);
  expect(stdout).not.toContain('passed');
});

it('with --step runs one step for each Enter, and Ctrl-C removes even a frozen node', async () => {
  const { child, said, ended, shows } = demo(['echo', 'heartbeats', '--step']);
  await shows('Press Enter');
  expect(said.stdout).not.toContain('POST');
  child.stdin.write('\n');
  await shows(/passed.*Press Enter/s);
  expect(said.stdout).not.toContain('GET /health');
  child.stdin.write('\n');
  await shows('is frozen');
  child.kill('SIGINT');
  expect(await ended).toMatchObject({ code: 130, stderr: '' });
});

it('names the steps when one is misspelt', async () => {
  expect(await demo(['qourum']).ended).toMatchObject({
    code: 2,
    stdout: '',
    stderr: expect.stringContaining('quorum'),
  });
});

beyondCi()('the demo bypasses the proxy of NODE_USE_ENV_PROXY', async () => {
  const connected = jest.fn((socket) => socket.end('HTTP/1.1 502 Bad Gateway\r\n\r\n'));
  const proxy = createServer(connected).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  try {
    const http_proxy = `http://127.0.0.1:${proxy.address().port}`;
    const env = { NODE_USE_ENV_PROXY: '1', http_proxy, no_proxy: undefined, NO_PROXY: 'intranet.example' };
    const { ended } = demo(['echo', 'retry'], env);
    expect(await ended).toMatchObject({ code: 0 });
    expect(connected).not.toHaveBeenCalled();
  } finally {
    proxy.close();
  }
});
