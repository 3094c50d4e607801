/** What `rlog` says with a restricted token is true, or names the refusal. It is given only a secondary's URL. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RlogClient } from '#client/index';
import { eventually } from '#tests/support/eventually';
import { TEAMS, writeGrants } from '#tests/support/grants';
import { RealCluster } from '#tests/support/real/cluster';
import { runRlog } from '#tests/support/run-rlog';

const GRANTS_FILE = writeGrants(TEAMS);
const folder = mkdtempSync(join(tmpdir(), 'rlog-restricted-'));
const DENIED = /may not|needs API_TOKEN/;
let cluster: RealCluster;
let api: RlogClient;

async function rlog(command, { token = 'shipping-token', nodes = ['secondary-1'], ...world } = {}) {
  const environment = { RLOG_URL: nodes.map((id) => cluster.node(id).url).join(), RLOG_TOKEN: token };
  const { code, out, complaints } = await runRlog(command.split(' '), { environment, ...world });
  return { code, said: out + complaints };
}

const allHealthy = () =>
  eventually('all are voters', async () =>
    expect(await api.members()).toMatchObject(Array(2).fill({ voter: true, status: 'Healthy' })),
  );

beforeAll(async () => {
  cluster = new RealCluster({ env: { API_TOKEN: 'api-token', GRANTS_FILE } });
  await Promise.all([cluster.startMaster(), ...cluster.secondaryIds.map((id) => cluster.startSecondary(id))]);
  api = new RlogClient({ urls: [cluster.master.url], token: 'api-token' });
  await allHealthy();
  for (const stream of ['orders.card-1', 'shipping.1']) await api.append(stream, { stream, w: 'all' });
  const position = { stream: 'shipping.reader', expectedVersion: 0, position: 1, w: 'all' };
  await api.append('{"prefix":"shipping."}', position);
});
afterAll(async () => {
  await cluster.end();
  rmSync(folder, { recursive: true });
});

const COMMANDS = [
  ['append m --stream shipping.2', 0, /4/],
  ['append m --stream orders.card-1', 1, DENIED],
  ['list --stream shipping.1', 0, /^2\tshipping\.1.*the master confirms/s],
  ['list --prefix shipping.1', 0, /^2\tshipping\.1/],
  ['list --stream shipping.1 --uncommitted', 0, /^2\tshipping\.1[^\n]*\n$/],
  ['list --allow-stale', 1, DENIED],
  ['list', 1, DENIED],
  ['get 2', 0, /shipping\.1/],
  ['get 2 --uncommitted', 0, /^shipping\.1\n$/],
  ['get 1', 1, DENIED],
  ['get 1000', 1, /there is no entry 1000/],
  ['tail --stream shipping.1', 0, /^2\tshipping\.1/],
  ['tail --prefix shipping.1 -n 0', 0, /^rlog: the master confirms/],
  ['tail', 1, DENIED],
  ['streams --prefix shipping.1', 0, /shipping\.1/],
  ['streams', 1, DENIED],
  ['stream shipping.1', 0, /shipping\.1/],
  ['stream orders.card-1', 1, DENIED],
  ['await 2', 0, /2/],
  ['await 1', 1, DENIED],
  ['history 1', 1, DENIED],
  ['consumers', 1, DENIED],
  ['consumer shipping.reader', 0, /--prefix shipping\./],
  ['consumer rewind shipping.reader --yes', 0, /shipping\.reader/],
  ['consumer orders.reader', 1, DENIED],
  ['export --stream shipping.1', 0, /"seq":2/],
  ['export', 1, DENIED],
  ['import', 3, DENIED, ['{"id":"a","stream":"orders.card-1","message":""}']],
  ['status', 0, /^master\s+master\s+ok/m],
  ['doctor', 0, /A master leads.*All nodes enforce the grants/s],
  ['verify', 4, DENIED],
  ['faults', 1, DENIED],
  ['members', 1, DENIED],
  [`backup ${join(folder, 'backup')}`, 1, DENIED],
  ['bench --yes', 1, DENIED],
  ['trim 2 --yes', 1, DENIED],
  ['erase --prefix orders. --no-notice --yes', 1, DENIED],
  ['force --dry-run', 1, DENIED],
];
/** They use no token of the log. sharing.test.ts runs the relay. */
const OTHERS = 'up demo lab relay inspect stop start pause resume context completion restore begin'.split(' ');

test('every command has a row', async () => {
  const listed = [...(await rlog('--help')).said.matchAll(/^ {2}([a-z]+) {2,}[A-Z]/gm)].map(([, name]) => name);
  const covered = [...COMMANDS.map(([command]) => command.split(' ')[0]), ...OTHERS];
  expect(listed).toContain('doctor');
  expect(listed.filter((name) => !covered.includes(name))).toEqual([]);
});

test.each(COMMANDS.map(([command, code, said, input = []]) => [command, code, said, input]))(
  'rlog %s exits with %i',
  async (command, code, said, input) => {
    expect(await rlog(command, { input })).toEqual({ code, said: expect.stringMatching(said) });
  },
);

test.each(['status', 'doctor'])('rlog %s reports a wrong token as refused, not as an outage', async (command) => {
  const { code, said } = await rlog(command, { token: 'wrong' });
  expect([code, said]).toEqual([1, expect.stringContaining('token was refused')]);
  expect(said).not.toContain('unreachable');
});

test('rlog doctor fails while a node has no grants, and passes once it has the same file', async () => {
  await cluster.node('secondary-2').stop();
  await cluster.startSecondary('secondary-2', { GRANTS_FILE: '' });
  await allHealthy();
  const said = expect.stringMatching(/different grants: .*secondary-2 has none. Give every node the same GRANTS_FILE/);
  expect(await rlog('doctor', { token: 'api-token' })).toEqual({ code: 1, said });
  await cluster.node('secondary-2').stop();
  // A default login is only a warning. A secondary never calls this URL.
  await cluster.startSecondary('secondary-2', { MANAGEMENT_URL: 'http://monitor:monitor@127.0.0.1:1' });
  await allHealthy();
  const cured = { code: 0, said: expect.stringMatching(/All nodes enforce the grants.*default login.*secondary-2/s) };
  expect(await rlog('doctor', { token: 'api-token' })).toEqual(cured);
});

test('a wait does not blame the master, and a stale export takes the best node or fails', async () => {
  await cluster.node('secondary-2').stop();
  const waited = await rlog('append m --stream shipping.1 --w all --timeout 4s');
  expect(waited.said).toMatch(/still waiting: this token may not/);
  const best = new RlogClient({ urls: [cluster.node('secondary-1').url], token: 'api-token' });
  await eventually('it is committed there', async () =>
    expect((await best.streamInfo('shipping.1', { linearizable: false })).version).toBe(2),
  );
  await cluster.master.stop();
  await cluster.node('secondary-1').stop();
  for (const id of cluster.secondaryIds) await cluster.startSecondary(id, { AMQP_URL: 'amqp://127.0.0.1:1' });
  const [file, nodes] = [join(folder, 'export'), ['secondary-2', 'secondary-1']];
  const command = `export ${file} --stream shipping.1 --allow-stale --overwrite`;
  expect(await rlog(command, { nodes })).toMatchObject({ code: 0 });
  expect(readFileSync(file, 'utf8').trim().split('\n')).toHaveLength(2);
  await cluster.node('secondary-1').stop();
  await cluster.startSecondary('secondary-1', { GRANTS_FILE: '' });
  expect(await rlog(command, { nodes })).toEqual({ code: 1, said: expect.stringContaining('token was refused') });
});

test('a node that refuses the token is noticed behind a load balancer', async () => {
  let turn = 0;
  const balancer = createServer((request, response) => {
    const { url } = cluster.node(request.url === '/health' && turn++ > 0 ? 'secondary-1' : 'secondary-2');
    get(`${url}${request.url}`, { headers: request.headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode, answer.headers)),
    );
  });
  await once(balancer.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${balancer.address().port}`;
  try {
    const exported = await rlog(`export --stream shipping.1 --allow-stale --url ${url}`);
    expect(exported).toEqual({ code: 1, said: expect.stringContaining('token was refused') });
    turn = 0;
    const said = expect.stringContaining(`This token is refused by ${url}, but accepted by other nodes`);
    expect(await rlog(`doctor --url ${url}`)).toEqual({ code: 1, said });
  } finally {
    balancer.close();
    balancer.closeAllConnections();
  }
});
