/** The faults of an application's own process, while its appends wait for `w=all` at a healthy master. */
import { execFileSync, fork, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { eventually } from '#tests/support/eventually';
import { onShared, RealCluster } from '#tests/support/real/cluster';
import { TcpProxy } from '#tests/support/real/tcp-proxy';

const CLIENT = join(__dirname, '../../../dist/packages/client');
const RETRY_MS = 3_000;
const CLIENTS = 30;

const hasPrlimit = spawnSync('prlimit', ['--version']).status === 0;
if (!hasPrlimit) process.stderr.write('the test of a client without descriptors is skipped: there is no prlimit(1)\n');

let cluster: RealCluster;
let link: TcpProxy;

beforeAll(async () => {
  cluster = new RealCluster();
  await cluster.start();
  link = await TcpProxy.open(cluster.master.url);
  link.slow({ delayMs: 20 });
});
afterAll(() => Promise.all([link.close(), cluster.end()]));

/**
 * Starts an application whose appends wait for a frozen secondary, and passes it to `during` when they are
 * stored. `during` also gets a function that thaws the secondary. Resolves with the distinct outcomes of the
 * appends.
 */
async function outcomesOf(preamble: string, during: (app, thaw: () => void) => Promise<unknown>) {
  const folder = cluster.dataDirOf('application');
  const program = join(folder, 'main.cjs');
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    program,
    `${preamble}
    const { RlogClient } = require(${JSON.stringify(CLIENT)});
    const append = async (_, at) => {
      // The clients start at different times, so that some probe is in flight at every moment.
      await new Promise((resolve) => setTimeout(resolve, 11 * at));
      const log = new RlogClient({ urls: [${JSON.stringify(link.url)}], retryMs: ${RETRY_MS} });
      return log.append('m', { w: 'all' }).then(() => 'acknowledged', (error) => error.message);
    };
    Promise.all(Array.from({ length: ${CLIENTS} }, append)).then((outcomes) => process.send([...new Set(outcomes)]));`,
  );
  const { process: secondary } = cluster.node('secondary-2');
  const stored = async () => (await (await fetch(`${cluster.master.url}/messages`)).json()).length;
  const before = await stored();
  secondary.signal('SIGSTOP');
  const app = fork(program, { execArgv: [] });
  const outcomes = once(app, 'message').then(([message]) => message);
  try {
    await eventually('the appends are stored', async () => expect(await stored()).toBe(before + CLIENTS));
    await during(app, () => secondary.signal('SIGCONT'));
    return await outcomes;
  } finally {
    secondary.signal('SIGCONT');
    app.kill('SIGKILL');
  }
}

const onCluster = (play: () => Promise<void>) => onShared(() => cluster, play);

test(
  'they succeed although the process is stopped for longer than retryMs',
  onCluster(async () => {
    const outcomes = await outcomesOf('', async (app, thaw) => {
      // Only probes are answered while the secondary is frozen.
      const delivered = link.deliveredBytes;
      await eventually('probes are answered', () => expect(link.deliveredBytes).toBeGreaterThan(delivered));
      app.kill('SIGSTOP');
      thaw();
      await pause(RETRY_MS + 2_000);
      app.kill('SIGCONT');
    });
    expect(outcomes).toEqual(['acknowledged']);
  }),
);

test(
  "they outlast retryMs although the global agent is a proxy's",
  onCluster(async () => {
    // As with the package http-proxy-agent, the constructor throws without its argument.
    const agent = `const http = require('node:http');
      class ProxyAgent extends http.Agent { constructor(proxy) { super(); this.proxy = new URL(proxy); } }
      http.globalAgent = new ProxyAgent('http://proxy.invalid');`;
    const outcomes = await outcomesOf(agent, (_, thaw) => pause(RETRY_MS + 2_000).then(thaw));
    expect(outcomes).toEqual(['acknowledged']);
  }),
);

(hasPrlimit ? test : test.skip)(
  'they fail, and say why, if the process has no descriptor for a probe',
  onCluster(async () => {
    const outcomes = await outcomesOf('', async ({ pid }) => {
      execFileSync('prlimit', ['--pid', String(pid), '--nofile=3']);
    });
    const expected = /could not send a probe there: EMFILE$/;
    expect(outcomes).toContainEqual(expect.stringMatching(expected));
    expect(outcomes.filter((outcome) => !expected.test(outcome))).toEqual([]);
  }),
);
