/**
 * compose.yaml's profiles: more secondaries, a standby master, a log of promotable nodes, and three brokers
 * of which each is killed in turn.
 */

import { chmodSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Certificates, testWithCertificates } from '../support/certificates';
import { ComposeProject, onProject, type Queue } from '../support/compose/project';
import { eventually } from '../support/eventually';
import { AppendLoad } from '../support/http/append-load';
import type { HttpNode } from '../support/http/http-node';
import type { MasterHealth } from '../support/real/cluster';

const BROKERS = ['rabbitmq', 'rabbitmq-2', 'rabbitmq-3'] as const;
const NODES = ['master', 'secondary-1', 'secondary-2'] as const;

async function expectInLog(load: AppendLoad, entries: readonly { id: string }[]): Promise<void> {
  const ids = entries.map(({ id }) => id);
  expect(new Set(ids).size).toBe(ids.length);
  expect(ids).toEqual(expect.arrayContaining([...load.acknowledged.keys()]));
}

describe('the cluster profile', () => {
  let project: ComposeProject;
  let master: HttpNode;

  beforeAll(async () => {
    project = await ComposeProject.prepare(['cluster'], { QUEUE_TYPE: 'quorum' });
    master = project.node('master');
    await project.up();
  });
  afterAll(() => project.end());

  it(
    'grows every queue to three replicas',
    onProject(
      () => project,
      async () => {
        expect((await master.post({ message: 'Hello' })).status).toBe(201);
        await untilThreeReplicas(project);
      },
    ),
  );

  it.each(BROKERS)(
    '%s is killed under load: the nodes go on with another broker, and nothing is lost',
    async (broker) => {
      await onProject(
        () => project,
        async () => {
          const load = new AppendLoad(`without-${broker}`, [master]);
          await load.more(20);
          await project.on(broker, 'kill');
          // Two brokers of three are enough to go on, while the third is down.
          await load.more(50);
          await project.on(broker, 'start');
          await project.untilRejoined(broker);
          await load.more(20);
          await load.stop();
          await expectInLog(load, await project.agreed(...NODES));
          await untilThreeReplicas(project);
        },
      )();
    },
  );
});

describe('the cluster profile, added to a running broker', () => {
  let project: ComposeProject;
  const upWithCluster = () => project.compose(['--profile', 'cluster', 'up', '--detach', '--wait']);

  beforeAll(async () => {
    const env = { QUEUE_TYPE: 'quorum', COMMITTED_STREAM: 'true', AMQP_HEARTBEAT_S: '30' };
    project = await ComposeProject.prepare([], env);
    await project.up();
  });
  afterAll(() => project.end());

  it(
    'gives the committed stream a replica on each new broker',
    onProject(
      () => project,
      async () => {
        expect((await project.node('master').post({ message: 'one' })).status).toBe(201);
        await untilStreamIsOn(project, ['rabbitmq']);
        await upWithCluster();
        await untilStreamIsOn(project, BROKERS);
      },
    ),
  );

  it(
    'starts a second time, as one cluster',
    onProject(
      () => project,
      async () => {
        await project.compose(['--profile', 'cluster', 'down']);
        await upWithCluster();
        expect((await project.node('master').post({ message: 'two' })).status).toBe(201);
        await project.node('secondary-2').untilShows(['one', 'two']);
        await untilStreamIsOn(project, BROKERS);
      },
    ),
  );

  it(
    'puts each restarted node on its own broker, with the heartbeat that it asks for',
    onProject(
      () => project,
      async () => {
        await project.compose(['restart', '--no-deps', ...NODES]);
        await eventually('the broker lists the connections', async () => {
          const connections = (await project.management('/connections')).body as readonly Connection[];
          const found = connections.map(({ client_properties: { connection_name: name }, node, timeout }) =>
            [name.split(' ')[0], node, timeout].join(' '),
          );
          expect(new Set(found)).toEqual(new Set(NODES.map((node, at) => `${node} rabbit@${BROKERS[at]} 30`)));
        });
      },
    ),
  );
});

interface Connection {
  readonly node: string;
  /** The heartbeat, in seconds. */
  readonly timeout: number;
  readonly client_properties: { readonly connection_name: string };
}

async function untilStreamIsOn(project: ComposeProject, brokers: readonly string[]): Promise<void> {
  const look = async () => {
    const { body } = await project.management('/queues/rlog/rlog.committed');
    expect(new Set((body as { online?: string[] }).online)).toEqual(new Set(brokers.map((host) => `rabbit@${host}`)));
  };
  await eventually(`the stream runs on ${brokers.join(', ')}`, look, { withinMs: 120_000 });
}

describe('the cluster profile with classic queues', () => {
  let project: ComposeProject;

  beforeAll(async () => {
    project = await ComposeProject.prepare(['cluster']);
    await project.up();
  });
  afterAll(() => project.end());

  it(
    'the broker of the queues is killed under load: they are made anew elsewhere, and nothing is lost',
    onProject(
      () => project,
      async () => {
        const master = project.node('master');
        expect((await master.post({ message: 'Hello' })).status).toBe(201);
        const { body } = await project.management('/queues/rlog/rlog.entries.secondary-1');
        const home = String((body as { node: string }).node).replace('rabbit@', '');
        const broker = BROKERS.find((each) => each === home);
        if (broker === undefined) throw new Error(`a queue on ${home}`);
        const load = new AppendLoad('without-home', [master]);
        await load.more(20);
        await project.on(broker, 'kill');
        await load.more(50);
        await project.on(broker, 'start');
        await project.untilRejoined(broker);
        await load.more(20);
        await load.stop();
        await expectInLog(load, await project.agreed(...NODES));
      },
    ),
  );
});

/** And all of them running: a queue with one replica down must not lose another. */
async function untilThreeReplicas(project: ComposeProject): Promise<void> {
  await eventually(
    'both queues have three running replicas',
    async () => {
      const { body } = await project.management('/queues/rlog');
      const queues = (body as (Queue & { online?: string[] })[]).filter(({ name }) => name.startsWith('rlog.entries.'));
      expect(queues).toHaveLength(2);
      for (const { members, online } of queues) expect([members, online].map((each) => each?.length)).toEqual([3, 3]);
    },
    { withinMs: 90_000 },
  );
}

describe('settings from the environment', () => {
  let project: ComposeProject;

  beforeAll(async () => {
    project = await ComposeProject.prepare([], { LOG_STORE: 'memory', FAIL_RATE: '0.5', BROKER_LOG_LEVEL: 'info' });
    await project.up();
  });
  afterAll(() => project.end());

  it('LOG_STORE and FAIL_RATE reach the nodes', async () => {
    const texts = ['one', 'two', 'three', 'four'];
    for (const message of texts) expect((await project.node('master').post({ message })).status).toBe(201);
    for (const node of NODES) {
      expect(await project.node(node).messages()).toEqual(texts);
      expect(await project.run(node, 'ls', '/data')).toBe('');
    }
    expect((await project.node('secondary-1').get('/faults')).json()).toMatchObject({ failRate: 0.5 });
  });

  it('BROKER_LOG_LEVEL=info shows all that the broker logs', async () => {
    const lines = (await project.logs('rabbitmq')).join('\n');
    expect(lines).toContain('accepting AMQP connection');
    expect(lines).toContain("no exchange 'rlog.entries'");
  });

  it.each([
    ['', 'ndots:0'],
    ['amqp://broker', 'no-dots:0'],
  ])('AMQP_URL=%s gives the resolver option %s', async (url, option) => {
    const { services } = JSON.parse(await project.compose(['config', '--format', 'json'], { AMQP_URL: url }));
    expect(services['secondary-1'].dns_opt).toEqual([option]);
  });
});

testWithCertificates('with separate CAs for servers and clients, nodes are healthy and forward', async () => {
  const made = new Certificates();
  const [servers, clients] = [made.authority('servers'), made.authority('clients')];
  const own = made.issue('own', servers, 'extendedKeyUsage=serverAuth\nsubjectAltName=DNS:master,DNS:localhost');
  const peer = made.issue('peer', clients, 'extendedKeyUsage=clientAuth');
  const environment = {
    FORWARD_TO_MASTER: 'true',
    PEER_URLS: 'master=https://master:8000',
    HTTP_TLS_CERT_FILE: own.cert,
    HTTP_TLS_KEY_FILE: own.key,
    HTTP_TLS_CLIENT_CA_FILE: clients.cert,
    HTTP_TLS_PEER_CERT_FILE: peer.cert,
    HTTP_TLS_PEER_KEY_FILE: peer.key,
    HTTP_TLS_PEER_CA_FILE: servers.cert,
  };
  const override = join(made.folder, 'compose.json');
  const service = { environment, volumes: [`${made.folder}:${made.folder}:ro`] };
  writeFileSync(override, JSON.stringify({ services: Object.fromEntries(NODES.map((node) => [node, service])) }));
  for (const file of ['.', ...readdirSync(made.folder)]) chmodSync(join(made.folder, file), 0o755);
  const project = await ComposeProject.prepare([], { COMPOSE_FILE: `compose.yaml:${override}` });
  const append = `
    const [cert, key, ca] = process.argv.slice(1).map((file) => fs.readFileSync(file));
    const options = { method: 'POST', headers: { 'content-type': 'application/json' }, cert, key, ca };
    https.request('https://localhost:8001/messages', options, (answer) => console.log(answer.resume().statusCode))
      .end('{"message":"forwarded"}');`;
  try {
    await project.up();
    expect(await project.run('secondary-1', 'node', '-e', append, peer.cert, peer.key, servers.cert)).toBe('201');
  } finally {
    await project.end();
    made.remove();
  }
});

describe('the profiles equal, more and standby', () => {
  let project: ComposeProject;

  beforeAll(async () => {
    project = await ComposeProject.prepare();
    await project.up();
  });
  afterAll(() => project.end());

  it(
    'the promotable nodes hold a log of their own, which goes on without the node that led it',
    onProject(
      () => project,
      async () => {
        const equals = ['node-1', 'node-2', 'node-3'] as const;
        await project.compose(['--profile', 'equal', 'up', '--detach', '--wait', ...equals]);
        const load = new AppendLoad('equal', project.nodes(...equals));
        await load.more(20);
        await project.on('node-1', 'kill');
        await load.more(20);
        await project.on('node-1', 'start');
        await project.untilHealthy('node-1');
        await load.stop();
        await expectInLog(load, await project.agreed(...equals));
        expect(await project.node('master').entries()).toEqual([]);
        await project.compose(['--profile', 'equal', 'rm', '--force', '--stop', ...equals]);
      },
    ),
  );

  it(
    'two more secondaries join a running log and get all of it; each counts towards n',
    onProject(
      () => project,
      async () => {
        const master = project.node('master');
        for (const message of ['one', 'two', 'three']) expect((await master.post({ message })).status).toBe(201);
        await project.compose(['--profile', 'more', 'up', '--detach', '--wait']);
        await project.node('secondary-3').untilShows(['one', 'two', 'three']);
        await project.node('secondary-4').untilShows(['one', 'two', 'three']);
        const answer = await master.post({ message: 'four', w: 5 });
        expect(answer.status).toBe(201);
        expect(answer.json().acks).toHaveLength(5);
        await project.agreed(...NODES, 'secondary-3', 'secondary-4');
        // SECONDARIES does not name them, so a master without its disk would not wait for them.
        const { status, warning, log } = await master.health<MasterHealth & { warning?: string }>();
        expect([status, warning]).toEqual(['degraded', expect.stringContaining(`set LOG_ID=${log}`)]);
      },
    ),
  );

  it(
    'a standby takes over from a killed master under load; the old one comes back as its standby, and nothing is lost',
    onProject(
      () => project,
      async () => {
        await project.compose(['--profile', 'standby', 'up', '--detach', '--wait']);
        const [master, standby] = [project.node('master'), project.node('master-standby')];
        expect((await standby.health<MasterHealth>()).status).toBe('standby');
        const load = new AppendLoad('takeover', [master, standby], 3);
        await load.more(20);
        await project.on('master', 'kill');
        await load.more(20);
        await eventually('the standby is a voter', async () => expect((await standby.get('/readyz')).status).toBe(200));
        await project.on('master', 'start');
        const look = async () => expect((await master.health<MasterHealth>()).status).toBe('standby');
        await eventually('the old master is the standby', look);
        await load.stop();
        const entries = await project.agreed('master-standby', 'secondary-1', 'secondary-2', 'secondary-3');
        await expectInLog(load, entries);
      },
    ),
  );
});
