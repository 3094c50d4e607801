/**
 * The client's suite on one cluster, then the accounts example, which kills the master.
 *
 * In CI, tests/unit/packages/client/suite.system.test.ts runs the suite on a master without a broker.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { RlogClient } from '#client/index';
import { clientSuite } from '../support/client/suite';
import { all, type Target } from '../support/client/target';
import { eventually } from '../support/eventually';
import { RealCluster } from '../support/real/cluster';

let cluster: RealCluster;
let urls: string[];
let log: RlogClient;
const target = {} as Target;
const cleanups: (() => unknown)[] = [];

beforeAll(async () => {
  cluster = new RealCluster({ env: { PROMOTABLE: 'true', DEFAULT_W: 'majority', AMQP_HEARTBEAT_S: '2' } });
  await cluster.start();
  await cluster.untilAllVote();
  urls = cluster.nodes.map(({ url }) => url);
  log = new RlogClient({ urls });
  Object.assign(target, { urls, log, masterUrl: async () => (await leader()).url });
});
afterEach(() => Promise.allSettled(cleanups.splice(0).map((cleanup) => cleanup())));
afterAll(() => cluster.end());

function leader() {
  return eventually('a node leads', async () => {
    for (const node of cluster.nodes) if ((await node.health<{ role: string }>()).role === 'master') return node;
    throw new Error('no node is the master');
  });
}

describe('the client suite', () => clientSuite(target));

it('the accounts example conserves money and projects each transfer once, while its parts and the master are killed', async () => {
  const accounts = ['shop', 'supplier', 'ann', 'ann-savings', 'bob', 'bob-savings'].map((name) => `bank:${name}`);
  const json = log.json<{ amount: number; seq: number }>();
  const { seq: from } = await log.append('the bank opens');
  let said = '';
  const start = (part: string, rounds: number) => {
    const args = [join(__dirname, '../../examples/accounts.mjs'), 'bank', part, `${rounds}`];
    const child = spawn(process.execPath, args, { env: { ...process.env, RLOG_URL: urls.join(',') } });
    for (const output of [child.stdout, child.stderr])
      output.on('data', (text) => {
        said += text;
      });
    cleanups.push(() => child.kill('SIGKILL'));
    return { child, closed: once(child, 'close') };
  };
  const startAll = (rounds: number) => ['ann', 'bob', 'statement'].map((part) => start(part, rounds));
  const versionOf = async (name: string) => (await log.streamInfo(`bank:${name}`, { linearizable: true })).version;
  const totals = new Set<number>();
  const audit = () =>
    json.update({
      streams: accounts,
      initial: () => 0,
      evolve: (sum, { value }) => sum + value.amount,
      decide: (balances) => void totals.add(balances.reduce((sum, each) => sum + Math.abs(each), 0)),
    });
  const progress = async () => {
    const goal = (await versionOf('statement')) + 20;
    await eventually(
      'more transfers are projected',
      async () => {
        const version = await versionOf('statement');
        if (version > 0) await audit();
        expect(version).toBeGreaterThan(goal);
      },
      { withinMs: 40_000 },
    );
  };

  for (const killsMaster of [false, true]) {
    const parts = startAll(1_000_000);
    await progress();
    if (killsMaster) await (await leader()).kill();
    await progress();
    for (const { child } of parts) child.kill('SIGKILL');
    for (const { closed } of parts) expect(await closed).toEqual([null, 'SIGKILL']);
  }
  const rounds = Math.max(await versionOf('ann'), await versionOf('bob')) + 2;
  for (const { closed } of startAll(rounds).slice(0, 2)) expect(await closed).toEqual([0, null]);

  await audit();
  expect([...totals]).toEqual([600]);
  expect([await versionOf('ann'), await versionOf('bob')]).toEqual([rounds + 1, rounds + 1]);
  expect(new Set(said.match(/(?<=^(ann|bob).*: ).*/gm))).toEqual(new Set(['60 paid, 0 conflicts']));
  const credits = (await all(log.read({ from, linearizable: true }))).filter(({ type }) => type === 'credited');
  await eventually('each transfer has one statement line', async () => {
    const lines = await all(json.read({ stream: 'bank:statement' }));
    expect(lines.map(({ value }) => value.seq)).toEqual(credits.map(({ seq }) => seq));
  });
});
