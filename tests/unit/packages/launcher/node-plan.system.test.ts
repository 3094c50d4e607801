import { checkNodes, environmentOf, type NodePlan, planNodes } from '#launcher/node-plan';
import { readLauncherSettings } from '#launcher/options';
import { readMasterSettings } from '#master/config';
import { ConfigError } from '#process/settings';

const broker = {
  amqpUrl: 'amqp://guest:guest@127.0.0.1:5690',
  management: 'http://guest:p%40ss@127.0.0.1:15690',
};

const CONTROL_URL = 'http://control:token@127.0.0.1:20000';

function plan(
  args: readonly string[] = [],
  environment: Readonly<Record<string, string>> = {},
  logId: string | null = null,
) {
  const settings = readLauncherSettings(['--data=/checkout/data', ...args], environment);
  if (settings === null) throw new Error('help is no plan');
  const nodes = planNodes(settings);
  return {
    nodes,
    environment: (node: NodePlan | undefined) =>
      node && environmentOf(node, settings, { broker, logId, controlUrl: CONTROL_URL }),
  };
}

describe('the nodes', () => {
  it('are a master and secondaries on the ports after it, each with its own folder', () => {
    expect(
      plan(['--secondaries', '3', '--port', '9000']).nodes.map(({ name, port, dataDir }) => [name, port, dataDir]),
    ).toEqual([
      ['master', 9000, '/checkout/data/master'],
      ['secondary-1', 9001, '/checkout/data/secondary-1'],
      ['secondary-2', 9002, '/checkout/data/secondary-2'],
      ['secondary-3', 9003, '/checkout/data/secondary-3'],
    ]);
  });

  it.each([
    ['127.0.0.1', 'http://127.0.0.1:8000'],
    ['0.0.0.0', 'http://127.0.0.1:8000'],
    ['::', 'http://127.0.0.1:8000'],
    ['::1', 'http://[::1]:8000'],
    ['box.example', 'http://box.example:8000'],
  ])('that listen on %s are called at %s', (HTTP_HOST, url) => {
    expect(plan([], { HTTP_HOST }).nodes[0]?.url).toBe(url);
  });
});

it('nodes with a certificate are called by https', () => {
  const [master] = plan([], { HTTP_TLS_CERT_FILE: 'node.pem', HTTP_TLS_KEY_FILE: 'node.key' }).nodes;
  expect(master).toMatchObject({
    url: 'https://127.0.0.1:8000',
    certificate: { cert: 'node.pem', key: 'node.key' },
  });
});

describe('the environment of a node', () => {
  it('names the members to the master, and the broker to all', () => {
    const { nodes, environment } = plan();
    expect(environment(nodes[0])).toMatchObject({
      NODE_ID: 'master',
      HTTP_PORT: '8000',
      SECONDARIES: 'secondary-1,secondary-2',
      LOG_STORE: 'disk',
      DATA_DIR: '/checkout/data/master',
      AMQP_URL: broker.amqpUrl,
      MANAGEMENT_URL: broker.management,
      CONTROL_URL,
    });
  });

  it('tells a master without secondaries so, because a restored log would otherwise wait for its former members', () => {
    const { nodes, environment } = plan(['--secondaries=0']);
    expect(readMasterSettings(environment(nodes[0]))).toMatchObject({ secondaries: [], listsOnlyItself: true });
  });

  it('lets faults be injected into secondaries', () => {
    const { nodes, environment } = plan([], { DELAY_MS: '10' });
    const [master, first] = nodes.map(environment);
    expect(master).not.toHaveProperty('FAULT_INJECTION');
    expect(first).toMatchObject({ FAULT_INJECTION: 'true', DELAY_MS: '10' });
  });

  it('lets every node lead where all are promotable, and keeps what the user has set', () => {
    const { nodes, environment } = plan(['--equal'], { DEFAULT_W: '3' });
    for (const node of nodes.map(environment))
      expect(node).toMatchObject({
        PROMOTABLE: 'true',
        DEFAULT_W: '3',
        AMQP_HEARTBEAT_S: '2',
        FAULT_INJECTION: 'true',
      });
  });

  it('keeps what the user has set for all, except what would make the nodes one', () => {
    const { nodes, environment } = plan([], { DEFAULT_W: 'majority', PUBLIC_URL: 'http://x', NODE_ID: 'x' });
    expect(environment(nodes[1])).toMatchObject({
      DEFAULT_W: 'majority',
      PUBLIC_URL: undefined,
      NODE_ID: 'secondary-1',
    });
  });

  it.each([
    [null, {}, undefined],
    ['60c249b35917a53d', {}, '60c249b35917a53d'],
    [null, { LOG_ID: 'new' }, 'new'],
  ])('with the id %s and the environment %j tells every node LOG_ID=%s', (logId, variables, expected) => {
    const { nodes, environment } = plan([], variables, logId);
    for (const node of nodes) expect(environment(node)?.LOG_ID).toBe(expected);
  });

  it('keeps nothing with --memory', () => {
    const { nodes, environment } = plan(['--memory'], { DATA_DIR: '/x' });
    expect(environment(nodes[0])).toMatchObject({ LOG_STORE: 'memory', DATA_DIR: undefined });
  });

  it.each([
    ['silent', 'info'],
    ['warn', 'info'],
    ['info', 'info'],
    ['debug', 'debug'],
    ['trace', 'trace'],
  ])('with --log-level %s logs from %s on, for the file', (level, logged) => {
    const { nodes, environment } = plan(['--log-level', level]);
    expect(environment(nodes[0])).toMatchObject({ LOG_LEVEL: logged });
  });
});

describe('the settings of all nodes are read before anything is started', () => {
  function faultsOf(environment: Readonly<Record<string, string>>, ...args: readonly string[]) {
    return faultsBeside(null, environment, ...args);
  }

  function faultsBeside(
    logId: string | null,
    environment: Readonly<Record<string, string>>,
    ...args: readonly string[]
  ): readonly string[] {
    const settings = readLauncherSettings(args, environment);
    try {
      if (settings !== null) checkNodes(settings, logId);
      return [];
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      return error.faults.map(({ variable }) => variable).sort();
    }
  }

  it('finds nothing wrong with the defaults, whatever the roles are', () => {
    expect(faultsOf({})).toEqual([]);
    expect(faultsOf({}, '--equal')).toEqual([]);
    expect(faultsOf({}, '--memory', '--secondaries=0')).toEqual([]);
  });

  it('names each fault once, of the master, of the secondaries and of both', () => {
    const wrong = { DEFAULT_W: 'lots', FAIL_RATE: '7', HEARTBEAT_INTERVAL_MS: 'often' };
    expect(faultsOf(wrong)).toEqual(['DEFAULT_W', 'FAIL_RATE', 'HEARTBEAT_INTERVAL_MS']);
    expect(faultsOf(wrong, '--equal')).toEqual(['DEFAULT_W', 'FAIL_RATE', 'HEARTBEAT_INTERVAL_MS']);
  });

  it('takes the log of the data folder into account, which the nodes are told', () => {
    const open = { OPEN_MEMBERSHIP: 'true' };
    expect(faultsOf(open, '--secondaries=0')).toEqual(['OPEN_MEMBERSHIP']);
    expect(faultsBeside('60c249b35917a53d', open, '--secondaries=0')).toEqual([]);
  });

  it('reads the addresses of a broker that is given, and of no other', () => {
    const MANAGEMENT_URL = 'localhost:15672';
    expect(faultsOf({ AMQP_URL: 'amqp://a, b:5672', MANAGEMENT_URL })).toEqual(['AMQP_URL', 'MANAGEMENT_URL']);
    expect(faultsOf({ MANAGEMENT_URL })).toEqual([]);
  });
});

it('--delay overrides DELAY_MS for the named secondaries only', () => {
  const args = ['--secondaries=4', '--delay', 'secondary-1=0,secondary-2=5000', '--delay=secondary-4=7'];
  const { nodes, environment } = plan(args, { DELAY_MS: '10' });
  expect(nodes.slice(1).map((node) => environment(node)?.DELAY_MS)).toEqual(['0', '5000', '10', '7']);
});
