/**
 * Who gets in, with the monitoring profile: first on loopback, and then on all addresses with the same
 * volumes.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { canRunPrometheus, monitoringImages } from '../support/compose/monitoring-images';
import { ComposeProject, onProject } from '../support/compose/project';
import { eventually } from '../support/eventually';

const NODES = ['master', 'secondary-1', 'secondary-2'];
const UP = [
  'up',
  '--detach',
  '--wait',
  '--wait-timeout',
  '180',
  ...NODES,
  'grafana',
  ...(canRunPrometheus ? ['prometheus'] : []),
];
const BROKER_SECRETS = ['RLOG_PASSWORD', 'RLOG_MONITOR_PASSWORD', 'RLOG_ADMIN_PASSWORD', 'RLOG_ERLANG_COOKIE'];
const PUBLISHED = settingsOfManual();

let project: ComposeProject;

beforeAll(async () => {
  project = await ComposeProject.prepare(['monitoring'], await monitoringImages());
});
afterAll(() => project.end());

const onCluster = (play) => onProject(() => project, play);

/** Returns the `.env` that the manual's commands for other machines write. */
function settingsOfManual() {
  const manual = readFileSync(join(__dirname, '../../docs/operations/containers.md'), 'utf8');
  const [commands] = manual.split(/```(?:sh)?\n/).filter((block) => block.includes('BIND_ADDRESS=0.0.0.0\n'));
  const cwd = mkdtempSync(join(tmpdir(), 'rlog-env-'));
  try {
    execFileSync('sh', ['-ec', commands.replace(/^docker .*/gm, '')], { cwd });
    return parseEnv(readFileSync(join(cwd, '.env'), 'utf8'));
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

/** Starts one container alone, and resolves with its exit code and its error output. */
function refusalOf(service, env, ...command) {
  return project.compose(['run', '--rm', '--no-deps', service, ...command], env).then(
    (output) => ({ code: 0, said: output }),
    ({ cause, message }) => ({ code: cause.code, said: message }),
  );
}

async function grafanaStatus(password) {
  const headers = { Authorization: `Basic ${btoa(`admin:${password}`)}` };
  const login = async () => (await project.node('grafana').ask({ path: '/api/user', headers })).status;
  return eventually('Grafana answers', login, { withinMs: 90_000 });
}

function testScraping(title) {
  const skipped = `${title} (skipped: needs prometheus on the PATH, or PROMETHEUS_IMAGE)`;
  (canRunPrometheus ? it : it.skip)(
    canRunPrometheus ? title : skipped,
    onCluster(async () => {
      const look = async () => {
        const { activeTargets } = (await project.node('prometheus').get('/api/v1/targets')).json().data;
        expect(activeTargets.map(({ health }) => health)).toEqual(['up', 'up', 'up']);
      };
      await eventually('Prometheus has scraped every node', look, { withinMs: 120_000 });
      const bindings = await project.inspect('prometheus', '{{json .HostConfig.PortBindings}}');
      expect(JSON.parse(bindings)['9090/tcp']).toMatchObject([{ HostIp: '127.0.0.1' }]);
    }),
  );
}

describe('with an explicit BIND_ADDRESS=127.0.0.1', () => {
  it(
    'needs no secret',
    onCluster(async () => {
      await project.compose(UP, { BIND_ADDRESS: '127.0.0.1' });
      expect((await project.node('master').post({ message: 'on loopback' })).status).toBe(201);
      expect((await project.management('/overview', { login: 'admin:admin' })).status).toBe(200);
      expect(await grafanaStatus('admin')).toBe(200);
    }),
  );

  testScraping('Prometheus reads the nodes without a token');

  it.each(['API_TOKEN', 'APPEND_TOKEN', 'READ_TOKEN'])('with %s, the broker demands its secrets', async (name) => {
    expect(await refusalOf('rabbitmq', { BIND_ADDRESS: '127.0.0.1', [name]: 'a-token' })).toEqual({
      code: 78,
      said: expect.stringMatching(`${name} is set, so .* for: ${BROKER_SECRETS.join(' ')}\\.`),
    });
  });

  it.each(['127.0.0.2', '[::1]'])('so does a node on %s', async (BIND_ADDRESS) => {
    const { said } = await refusalOf('master', { BIND_ADDRESS }, 'master', '--print-config');
    expect(JSON.parse(said)).toMatchObject({ ALLOW_ANONYMOUS: true });
  });
});

describe('with BIND_ADDRESS=0.0.0.0', () => {
  it.each([
    ['master', { API_TOKEN: '' }, /API_TOKEN.*ALLOW_ANONYMOUS/],
    ['secondary-1', { API_TOKEN: '$API_TOKEN' }, /API_TOKEN +looks like an unfilled variable/],
    ['grafana', { GRAFANA_PASSWORD: '' }, /Set GRAFANA_PASSWORD/],
    ['grafana', { GRAFANA_PASSWORD: 'admin' }, /Set GRAFANA_PASSWORD/],
    ...BROKER_SECRETS.map((name) => ['rabbitmq', { [name]: '' }, new RegExp(`for: ${name}\\.`)]),
    ['rabbitmq', { RLOG_ADMIN_PASSWORD: 'admin', ALLOW_ANONYMOUS: 'true' }, /for: RLOG_ADMIN_PASSWORD\./],
  ])('%s does not start with %j, and names the variable', async (service, lacking, named) => {
    expect(await refusalOf(service, { ...PUBLISHED, ...lacking })).toEqual({
      code: 78,
      said: expect.stringMatching(named),
    });
  });

  it('a node is open only with ALLOW_ANONYMOUS=true', async () => {
    const env = { ...PUBLISHED, API_TOKEN: '', ALLOW_ANONYMOUS: 'true' };
    expect(await refusalOf('master', env, 'master', '--print-config')).toMatchObject({ code: 0 });
  });

  it(
    "starts with the manual's secrets, and no default password opens the old volumes",
    onCluster(async () => {
      await project.compose(UP, PUBLISHED);
      for (const node of project.nodes(...NODES)) expect((await node.get('/messages')).status).toBe(401);
      const headers = { Authorization: `Bearer ${PUBLISHED.API_TOKEN}` };
      const appended = await project.node('master').post({ message: 'published', w: 3 }, { headers });
      expect(appended.json()).toMatchObject({ seq: 2 });
      const statusOf = async (login) => (await project.management('/overview', { login })).status;
      const logins = ['admin:admin', 'monitor:monitor', `admin:${PUBLISHED.RLOG_ADMIN_PASSWORD}`];
      expect(await Promise.all(logins.map(statusOf))).toEqual([401, 401, 200]);
      expect([await grafanaStatus('admin'), await grafanaStatus(PUBLISHED.GRAFANA_PASSWORD)]).toEqual([401, 200]);
    }),
  );

  testScraping('Prometheus reads the nodes with the token, and stays on loopback');
});
