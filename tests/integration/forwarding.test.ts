/** With FORWARD_TO_MASTER=true, a client that follows no redirect can use any node, also across failovers. */

import { execFile, spawn, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { RlogClient } from '#client/index';
import { beyondCi } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster } from '#tests/support/real/cluster';

const FORWARDING = { FORWARD_TO_MASTER: 'true' };
const ALL_PROMOTABLE = { ...FORWARDING, PROMOTABLE: 'true', DEFAULT_W: 'majority', AMQP_HEARTBEAT_S: '2' };
const PYTHON = '/usr/bin/python3';
const EXAMPLE = join(__dirname, '../../examples/shout_requests.py');

const hasRequests = spawnSync(PYTHON, ['-c', 'import requests']).status === 0;
if (!hasRequests && process.env.REQUIRE_PYTHON_REQUESTS === '1')
  throw new Error(`REQUIRE_PYTHON_REQUESTS=1, but ${PYTHON} lacks requests`);
if (!hasRequests) process.stderr.write(`The Python example is skipped: ${PYTHON} lacks requests\n`);
const testWithRequests = hasRequests ? test : test.skip;

const appendAt = (node, id) =>
  eventually(`${node.id} forwards ${id}`, async () => {
    const answer = await node.post({ message: id, id });
    if (answer.status > 201) throw new Error(answer.text);
    return answer;
  });

test(
  'forwarding survives a transfer to the forwarder, and a master that stays frozen',
  onCluster({ env: ALL_PROMOTABLE }, async (cluster) => {
    const first = await cluster.start();
    const [second, third] = cluster.secondaryIds.map((id) => cluster.node(id));
    await appendAt(second, 'a');
    const headers = { 'Content-Type': 'application/json' };
    const transfer = { method: 'POST', path: '/members/transfer', headers, body: `{"to":"${second.id}"}` };
    expect((await second.ask(transfer)).json()).toMatchObject({ master: second.id });
    await appendAt(first, 'b');

    await third.setFaults({ paused: true });
    const waiting = first.post({ message: 'c', w: 'all' });
    await first.untilShows(['a', 'b', 'c']);
    second.process.signal('SIGSTOP');
    await third.setFaults({ paused: false });
    expect((await waiting).json()).toMatchObject({ stored: 'unknown' });
    for (const node of [first, third]) await appendAt(node, node.id);
    await cluster.agreed(5, [first, third]);
  }),
);

test(
  'a secondary forwards concurrent appends in order, and a long wait, and so does a standby',
  onCluster({ env: FORWARDING }, async (cluster) => {
    const master = await cluster.start();
    const [forwarder, slow] = cluster.secondaryIds.map((id) => cluster.node(id));
    await appendAt(forwarder, 'first');
    // Longer than a master may be silent.
    await slow.setFaults({ paused: true });
    const waiting = forwarder.post({ message: 'slow', w: 'all', timeoutMs: 6_500 });
    await forwarder.untilShows(['first', 'slow']);

    // Large enough for several concurrent requests.
    const texts = Array.from({ length: 60 }, (_, at) => `${at}`);
    const forwarded = new RlogClient({ urls: [forwarder.url] });
    await Promise.all(texts.map((text) => forwarded.append(text.padEnd(50_000), { w: 2 })));
    expect((await master.messages()).map((text) => text.trim())).toEqual(['first', 'slow', ...texts]);

    const asked = [];
    const spy = (url, options) => {
      if (options.method === 'POST') asked.push(new URL(url).origin);
      return fetch(url, options);
    };
    const client = new RlogClient({ urls: [forwarder.url, master.url], fetch: spy });
    for (const text of ['forwarded', 'direct']) await client.append(text, { w: 1 });
    expect([...new Set(asked)]).toEqual([forwarder.url, master.url]);

    const standby = await cluster.startMaster({ NODE_ID: 'standby' });
    await eventually('the standby forwards', async () =>
      expect((await standby.post({ message: 'm', w: 1 })).status).toBe(201),
    );
    expect((await waiting).json()).toMatchObject({ type: '/problems/write-concern-timeout', stored: true });
  }),
);

beyondCi(testWithRequests)(
  'the Python example appends, tails and consumes with a token while the master is killed',
  onCluster({ env: { ...ALL_PROMOTABLE, API_TOKEN: 'a-token-of-this-test' } }, async (cluster) => {
    const nodes = await Promise.all([
      cluster.startMaster(),
      ...cluster.secondaryIds.map((id) => cluster.startSecondary(id)),
    ]);
    const [master, secondary] = nodes;
    await eventually('all members are voters', async () => {
      const members = await secondary.ask({
        path: '/members',
        headers: { Authorization: 'Bearer a-token-of-this-test' },
      });
      expect(members.json()).toMatchObject([{ voter: true }, { voter: true }]);
    });
    const envOf = (order) => ({
      env: { RLOG_URL: order.map(({ url }) => url).join(), RLOG_TOKEN: 'a-token-of-this-test', PYTHONUTF8: '1' },
    });
    const append = (...texts) => promisify(execFile)(PYTHON, [EXAMPLE, 'append', ...texts], envOf(nodes.toReversed()));
    const children = [['consume'], ['tail', 'shouts']].map((words) => spawn(PYTHON, [EXAMPLE, ...words], envOf(nodes)));
    let said = '';
    for (const { stdout, stderr } of children)
      for (const output of [stdout, stderr])
        output.setEncoding('utf8').on('data', (text) => {
          said += text;
        });
    try {
      await append('Київ хліб', 'a\u2028b');
      await eventually('the tail shows both', () => expect(said).toBe('КИЇВ ХЛІБ\nA\u2028B\n'));
      await master.kill();
      await append('größe', '🙂');
      const all = 'КИЇВ ХЛІБ\nA\u2028B\nGRÖSSE\n🙂\n';
      await eventually('the tail shows each word once', () => expect(said).toBe(all));
    } finally {
      for (const child of children) child.kill('SIGKILL');
    }
  }),
);

testWithRequests(
  'the Python example leaves a stale node, decides on current entries, and handles a repeated command once',
  onCluster({ env: FORWARDING }, async (cluster) => {
    const master = await cluster.start();
    const stale = cluster.node('secondary-1');
    const options = { env: { RLOG_URL: `${stale.url},${master.url}` } };
    const run = (command) => promisify(execFile)(PYTHON, [EXAMPLE, ...command.split(' ')], options);
    const tail = run('tail ann');
    let shown = '';
    tail.child.stdout.on('data', (text) => {
      shown += text;
    });
    try {
      await run('deposit a ann 10');
      await eventually('the tail is at the secondary', () => expect(shown).toBe('10\n'));
      await stale.setFaults({ paused: true });
      for (const command of ['deposit b ann 90', 'withdraw c ann 60', 'withdraw c ann 60'])
        expect((await run(command)).stdout).toBe('done\n');
      await expect(run('withdraw d ann 60')).rejects.toMatchObject({ code: 1, stdout: 'refused\n' });
      await expect(run('withdraw c ann 5')).rejects.toThrow('id-conflict');
      await eventually('the tail has moved', () => expect(shown).toBe('10\n90\n-60\n'));
      expect([await stale.messages(), await master.messages()]).toEqual([['10'], ['10', '90', '-60']]);
    } finally {
      tail.child.kill('SIGKILL');
      await tail.catch(() => undefined);
    }
  }),
);
