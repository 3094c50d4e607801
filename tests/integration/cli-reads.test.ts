/** What the reading commands of `rlog` show and say on real nodes, with and without a master. */

import { once } from 'node:events';
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { RlogClient } from '#client/client';
import { beyondCiSample, coveredBy } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { brokerUrl, onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { TcpProxy } from '#tests/support/real/tcp-proxy';
import { type Ran, runRlog, type World } from '#tests/support/run-rlog';

const STREAM = 'order-1';
const PLACED = '1\tplaced\torder-1\t1\t\n';
const INFO = 'order-1\t1\t1\t1\t-\n';
/** The reading commands, with their output for a log whose only entry is `PLACED`. */
const READS = Object.entries({
  list: PLACED,
  'list --stream order-1': PLACED,
  'list --prefix order-': PLACED,
  tail: PLACED,
  'tail --stream order-1': PLACED,
  'get 1': 'placed\n',
  'stream order-1': INFO,
  streams: INFO,
  consumers: '',
});
const WAITING = /^rlog: still waiting: no master .*--allow-stale/;
const FAILED = /^rlog: no master with a quorum answers: .*--allow-stale/;

const rlog = (command: string, nodes: readonly RealNode[], world: World = {}): Promise<Ran> =>
  runRlog([...command.split(' '), '--url', nodes.map(({ url }) => url).join()], world);

const place = ({ master }: RealCluster) =>
  new RlogClient({ urls: [master.url] }).append('placed', { stream: STREAM, w: 'all' });

const secondariesOf = (cluster: RealCluster): RealNode[] => cluster.secondaryIds.map((id) => cluster.node(id));

/** Expects that every default read says once that it waits, and then fails without any output. */
async function expectNoAnswers(nodes: readonly RealNode[]): Promise<void> {
  const commands = [...READS.map(([command]) => command), 'consumer mailer'];
  const results = await Promise.all(commands.map((command) => rlog(command, nodes)));
  for (const [at, { code, out, complaints }] of results.entries()) {
    const said = [expect.stringMatching(WAITING), expect.stringMatching(FAILED), ''];
    expect([commands[at], out, complaints.split('\n')]).toEqual([commands[at], '', said]);
    expect([1, 4]).toContain(code);
    expect(complaints).not.toMatch(/linearizable|there is no/);
  }
}

/** Starts `rlog tail -f`, and returns what it has printed so far and a function that ends it. */
function following(options: string, nodes: readonly RealNode[]) {
  const [lines, stop] = [[] as string[], new AbortController()];
  const write = async (text: string | Uint8Array) => void lines.push(String(text));
  const ran = rlog(`tail -f${options}`, nodes, { write, signal: stop.signal });
  const end = (): Promise<Ran> => {
    stop.abort();
    return ran;
  };
  return { lines, end };
}

async function readsBeforeAndAfterCrash(cluster: RealCluster): Promise<void> {
  await cluster.start();
  await place(cluster);
  const secondary = cluster.node('secondary-1');
  for (const [command, out] of READS) {
    const passedOn = await rlog(command, [secondary]);
    expect(passedOn).toMatchObject({ code: 0, out });
    expect(passedOn.complaints).toMatch(/^rlog: the master confirms this read, .* is a secondary; .*--allow-stale/);
    for (const nodes of [[cluster.master], [secondary, cluster.master]]) {
      const complaints = command === 'consumers' ? 'rlog: no consumer is listed\n' : '';
      expect(await rlog(command, nodes)).toMatchObject({ code: 0, out, complaints });
    }
  }
  await eventually('the secondary knows of the commit', async () =>
    expect(await secondary.entries('?committed=true')).toHaveLength(1),
  );
  await cluster.master.kill();
  await expectNoAnswers([secondary]);
  for (const [command, out] of READS)
    expect(await rlog(`${command} --allow-stale`, [secondary])).toMatchObject({ code: 0, out });
  expect(await rlog('get 1:1', [secondary])).toMatchObject({ code: 0, out: 'placed\n', complaints: '' });
  const absent = { out: '', complaints: expect.stringMatching(/there is no .* may be behind/) };
  expect(await rlog('list --stream other --allow-stale', [secondary])).toMatchObject({ code: 0, ...absent });
  expect(await rlog('get 2 --uncommitted', [secondary])).toMatchObject({ code: 1, ...absent });
  const tail = following('', [secondary]);
  await eventually('a tail needs no master', () => expect(tail.lines).toEqual([PLACED])).finally(tail.end);
}

it('a secondary passes reads on, and serves them itself only if asked', onCluster({}, readsBeforeAndAfterCrash));

coveredBy('integration/client-default-reads')(
  'a stream is not reported as absent after a fixed master has crashed right after its receipt',
  onCluster({}, async (cluster) => {
    await cluster.start();
    await place(cluster);
    await cluster.master.kill();
    await expectNoAnswers(cluster.nodes);
    for (const [command, out] of READS.filter(([command]) => !['streams', 'consumers'].includes(command)))
      expect(await rlog(`${command} --uncommitted`, secondariesOf(cluster))).toMatchObject({ code: 0, out });
    const { code, out, complaints } = await rlog('list --json', cluster.nodes);
    const said = complaints.trimEnd().split('\n');
    expect([code > 0, out, said.map((line) => JSON.parse(line))]).toMatchObject([
      true,
      '',
      [{ waiting: expect.stringContaining('--allow-stale') }, { error: expect.stringContaining('--allow-stale') }],
    ]);
  }),
);

it.each([['down', 'SIGKILL'], ...beyondCiSample(['frozen', 'SIGSTOP'])] as const)(
  'a read says that it waits while the master is %s, and ends when it is back',
  (state, signal) =>
    onCluster({}, async (cluster) => {
      const master = await cluster.start();
      await place(cluster);
      if (state === 'down') await master.kill();
      else master.process.signal(signal);
      const said: string[] = [];
      // The retry time outlasts the test, so the notice cannot come from its end.
      const read = rlog('list --retry 1h', cluster.nodes, { printToStderr: (line) => said.push(line) });
      await eventually('it says so', () => expect(said).not.toEqual([]));
      if (state === 'down') await cluster.startMaster({ HTTP_PORT: new URL(master.url).port });
      else master.process.signal('SIGCONT');
      expect(await read).toMatchObject({ code: 0, out: PLACED });
      expect(said).toEqual([expect.stringMatching(WAITING)]);
    })(),
);

it(
  'an entry that a failover discards is shown only with --uncommitted',
  onCluster({ env: { PROMOTABLE: 'true' } }, async (cluster) => {
    const link = await TcpProxy.open(brokerUrl());
    const tails: ReturnType<typeof following>[] = [];
    try {
      const starts = cluster.secondaryIds.map((id) => cluster.startSecondary(id));
      const [master] = await Promise.all([cluster.startMaster({ AMQP_URL: link.url }), ...starts]);
      await cluster.ready(master);
      await cluster.untilAllVote();
      await place(cluster);
      const tail = following('', [master]);
      tails.push(tail);
      await eventually('the tail runs', () => expect(tail.lines).toEqual([PLACED]));
      link.partition();
      expect((await master.post({ message: 'paid', stream: STREAM, w: 'majority', timeoutMs: 100 })).status).toBe(504);

      expect((await rlog('get 2 --uncommitted', [master])).out).toBe('paid\n');
      expect((await rlog('tail -n 1 --uncommitted', [master])).out).toContain('paid');
      expect((await rlog('tail -n 1 --allow-stale', [master])).out).toBe(PLACED);
      const commands = ['list', 'list --prefix order-', 'get 2', 'tail'];
      const meanwhile = commands.flatMap((each) => [each, `${each} --allow-stale`]).map((each) => rlog(each, [master]));
      for (const { out } of await Promise.all(meanwhile)) expect(out).not.toContain('paid');

      const others = new RlogClient({ urls: secondariesOf(cluster).map(({ url }) => url), retryMs: 60_000 });
      expect(await others.append('cancelled', { stream: STREAM, w: 'majority' })).toMatchObject({ seq: 2 });
      for (const command of commands)
        expect((await rlog(`${command} --retry 1m`, cluster.nodes)).out).toContain('cancelled');
      link.heal();
      await eventually('the tail goes on', () => expect(tail.lines.at(-1)).toContain('cancelled'));
      expect(tail.lines).toHaveLength(2);
    } finally {
      await Promise.all(tails.map(({ end }) => end()));
      await link.close();
    }
  }),
);

it(
  'with QUORUM_APPEND=false and absent voters, a default read fails, and --uncommitted shows the appends',
  onCluster({ env: { QUORUM_APPEND: 'false' } }, async (cluster) => {
    const master = await cluster.start();
    await Promise.all(secondariesOf(cluster).map((node) => node.kill()));
    expect(await rlog('append placed --stream order-1 --w 1', [master])).toMatchObject({ code: 0 });
    await expectNoAnswers([master]);
    expect(await rlog('list --uncommitted', [master])).toMatchObject({ code: 0, out: PLACED, complaints: '' });
    expect(await rlog('list --allow-stale', [master])).toMatchObject({ code: 0, out: '' });
  }),
);

it(
  'a load balancer is not taken for a secondary',
  onCluster({}, async (cluster) => {
    await cluster.start();
    await place(cluster);
    let turn = 0;
    const balancer = createServer((request, response) => {
      const { url } = cluster.node(turn++ % 2 === 0 ? 'secondary-1' : 'secondary-2');
      get(`${url}${request.url}`, { headers: request.headers }, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
      );
    });
    await once(balancer.listen(0, '127.0.0.1'), 'listening');
    try {
      const url = `http://127.0.0.1:${(balancer.address() as AddressInfo).port}`;
      expect(await runRlog(['list', '--url', url], {})).toMatchObject({ code: 0, out: PLACED, complaints: '' });
    } finally {
      balancer.close();
      balancer.closeAllConnections();
    }
  }),
);

it(
  'verify reads each node itself, also without a master',
  onCluster({}, async (cluster) => {
    await cluster.start();
    const behind = cluster.node('secondary-2');
    await behind.setFaults({ paused: true });
    await rlog('append placed --w majority', cluster.nodes);
    for (const command of ['verify', 'verify --committed'])
      expect((await rlog(command, cluster.nodes)).out).toContain('secondary-2\t0\t0\t1 behind\n');
    await cluster.master.kill();
    expect((await rlog('verify', cluster.nodes)).out).toMatch(/^secondary-1\t1\t1\tcomplete$/m);
  }),
);
