/**
 * Any node may lead (PROMOTABLE=true): three promotable nodes go on without any one of them, the master
 * included, and a planned change of master costs no client its append.
 */

import { once } from 'node:events';
import { get } from 'node:http';
import type { Entry } from '#protocol/entry';
import { eventually } from '#tests/support/eventually';
import { amidCrowd, FEW_READERS } from '#tests/support/http/crowd';
import { onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { needing } from '#tests/support/requirements';

/** As `npm start -- --equal` sets them. */
const ALL_PROMOTABLE = {
  env: { PROMOTABLE: 'true', DEFAULT_W: 'majority', AMQP_HEARTBEAT_S: '2', ELECTION_TIMEOUT_MS: undefined },
};

/** Appends as a client does that knows any node: follows redirects, and repeats with its id. */
async function appendAnywhere(nodes: readonly RealNode[], message: string): Promise<Entry> {
  let at = 0;
  return eventually(`${message} is appended`, async () => {
    const node = nodes[at % nodes.length] as RealNode;
    at += 1;
    const first = await node.post({ message, id: `id-${message}` }, { withinMs: 2_000 });
    const { location } = first.headers;
    const answer = first.status === 307 && location !== undefined ? await follow(nodes, location, message) : first;
    if (answer.status > 201) throw new Error(`${answer.status} ${answer.text}`);
    return answer.json() as unknown as Entry;
  });
}

function follow(nodes: readonly RealNode[], location: string, message: string) {
  const master = nodes.find(({ url }) => location.startsWith(`${url}/in-log/`));
  if (master === undefined) throw new Error(`nobody listens at ${location}`);
  return master.post({ message, id: `id-${message}` }, { withinMs: 2_000 });
}

async function leaderAmong(nodes: readonly RealNode[]): Promise<RealNode> {
  return eventually('one node leads', async () => {
    const health = await Promise.all(nodes.map((node) => node.health<{ role: string; status: string }>()));
    const at = health.findIndex(({ role, status }) => role === 'master' && ['ok', 'degraded'].includes(status));
    if (at < 0) throw new Error(JSON.stringify(health));
    return nodes[at] as RealNode;
  });
}

function others(cluster: RealCluster, ...gone: readonly RealNode[]): readonly RealNode[] {
  return cluster.nodes.filter((node) => !gone.some(({ id }) => id === node.id));
}

async function untilItFollows(former: RealNode): Promise<void> {
  await eventually(`${former.id} follows`, async () => {
    expect(await former.health()).toMatchObject({ role: 'secondary', status: 'ok' });
  });
}

test(
  'a master that is killed is succeeded, and comes back as a secondary',
  onCluster(ALL_PROMOTABLE, async (cluster) => {
    const master = await cluster.start();
    await appendAnywhere(cluster.nodes, 'before');
    await master.kill();
    const rest = others(cluster, master);
    await appendAnywhere(rest, 'without the first master');
    const successor = await leaderAmong(rest);
    const former = await cluster.startMaster();
    await untilItFollows(former);
    await cluster.agreed(2);
    expect((await successor.health()).quorum).toEqual({ required: 2, alive: 3, ok: true });
    await successor.kill();
    const last = others(cluster, successor);
    await appendAnywhere(last, 'without the second master');
    const entries = await cluster.agreed(3, last);
    expect(entries.map(({ message }) => message)).toEqual([
      'before',
      'without the first master',
      'without the second master',
    ]);
  }),
);

needing('POSIX signals')(
  'a master that hangs is succeeded while it keeps the lock, and follows when it goes on',
  onCluster({ env: { ...ALL_PROMOTABLE.env, AMQP_HEARTBEAT_S: '60' } }, async (cluster) => {
    const master = await cluster.start();
    await appendAnywhere(cluster.nodes, 'before');
    master.process.signal('SIGSTOP');
    await appendAnywhere(others(cluster, master), 'while it hangs');
    master.process.signal('SIGCONT');
    await untilItFollows(master);
    const entries = await cluster.agreed(2);
    expect(entries.map(({ message }) => message)).toEqual(['before', 'while it hangs']);
  }),
);

test(
  'the leadership is handed over on demand, through and to the node that is named',
  onCluster({ env: { ...ALL_PROMOTABLE.env, ...FEW_READERS } }, async (cluster) => {
    const master = await cluster.start();
    await appendAnywhere(cluster.nodes, 'first');
    const headers = { 'Content-Type': 'application/json' };
    const transfer = { method: 'POST', path: '/nodes/master/members/transfer', headers, body: '{"to":"secondary-2"}' };
    const answer = await amidCrowd(master, { appends: false }, () => cluster.node('secondary-2').ask(transfer));
    expect([answer.status, answer.json()]).toEqual([
      200,
      { master: 'secondary-2', url: cluster.node('secondary-2').url },
    ]);
    await appendAnywhere(cluster.nodes, 'second');
    const again = await master.ask({ method: 'POST', path: '/messages', headers, body: '{"message":"m"}' });
    expect(again.status).toBe(307);
    expect(again.headers.location).toMatch(new RegExp(`^${cluster.node('secondary-2').url}/in-log/\\w+/messages$`));
    await cluster.agreed(2);
  }),
);

needing('POSIX signals')(
  'a master that is stopped names a successor, which needs no pre-vote',
  onCluster(ALL_PROMOTABLE, async (cluster) => {
    const master = await cluster.start();
    await appendAnywhere(cluster.nodes, 'before');
    expect(await master.stop()).toEqual({ code: 0, signal: null });
    const rest = others(cluster, master);
    await appendAnywhere(rest, 'after');
    const successor = await leaderAmong(rest);
    expect(master.process.lines).toContainEqual(
      expect.objectContaining({ event: 'leader.handing-over', to: successor.id }),
    );
    expect(successor.process.lines.map(({ event }) => event)).not.toContain('election.pre-vote');
  }),
);

needing('POSIX signals')(
  'a node that is stopped while it changes its role answers who waits',
  onCluster(ALL_PROMOTABLE, async (cluster) => {
    const master = await cluster.start();
    const transfer = master.ask({ method: 'POST', path: '/members/transfer' });
    await master.process.line('a change of role', ({ event }) => event === 'role.changing');
    // A shutdown resets a connection whose request it has not read. "100 Continue" shows that it has.
    const request = get(`${master.url}/health`, { headers: { Expect: '100-continue' }, agent: false });
    const health = once(request, 'response');
    await once(request, 'continue');
    expect(await master.stop()).toEqual({ code: 0, signal: null });
    expect([(await health)[0].resume().statusCode, (await transfer).status]).toEqual([200, 409]);
  }),
);

test(
  'no node takes over where none is promotable, and the reason is said',
  onCluster({}, async (cluster) => {
    const master = await cluster.start();
    const answer = await master.ask({ method: 'POST', path: '/members/transfer' });
    expect(answer.status).toBe(409);
    expect(answer.json()).toMatchObject({ type: '/problems/no-successor' });
  }),
);

test(
  'a new log survives the loss of its master as soon as every node is ready',
  onCluster(ALL_PROMOTABLE, async (cluster) => {
    const untilReady = (node: RealNode) =>
      eventually(`${node.id} is ready`, async () => expect((await node.get('/readyz')).status).toBe(200));
    const [master, first] = await Promise.all([cluster.startMaster(), cluster.startSecondary('secondary-1')]);
    await Promise.all([master, first].map(untilReady));
    // The delays keep the new configuration uncommitted for longer than a probe takes.
    await first.setFaults({ delayMs: 700 });
    const last = await cluster.startSecondary('secondary-2', { DELAY_MS: '700' });
    await untilReady(last);
    expect(await master.health()).toMatchObject({ voters: { names: ['master', 'secondary-1', 'secondary-2'] } });
    await master.kill();
    await Promise.all([first, last].map((node) => node.setFaults({ delayMs: 0 })));
    expect(await appendAnywhere([first, last], 'after the failover')).toMatchObject({ seq: 1 });
  }),
);

needing('POSIX signals')(
  'a graceful shutdown replicates what the master has acknowledged with w=1',
  // On a busy machine, the large append can silence the master for the default timeout.
  onCluster({ env: { ...ALL_PROMOTABLE.env, ELECTION_TIMEOUT_MS: '4000' } }, async (cluster) => {
    const master = await cluster.start();
    const followers = others(cluster, master);
    const headers = { 'Content-Type': 'application/x-ndjson' };
    const answer = await master.ask({ method: 'POST', path: '/messages?w=1', headers, body: '"x"\n'.repeat(50_000) });
    expect(answer.status).toBe(201);
    await master.stop();
    expect(await appendAnywhere(followers, 'after the failover')).toMatchObject({ seq: 50_001 });
  }),
);
