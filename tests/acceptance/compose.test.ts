/**
 * What a person who grades this would do with `docker compose` and a terminal: bring the cluster
 * up, post and read, stop and start containers, and look at the queues. One cluster for the whole
 * file; every test leaves it whole, and the log only grows. The last one adds tokens.
 */

import { chmodSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PrefixWatch } from '../support/checks/prefix-watch';
import { docker } from '../support/compose/docker-command';
import { ComposeProject, onProject } from '../support/compose/project';
import { TEST_IMAGES } from '../support/compose/test-images';
import { eventually } from '../support/eventually';
import { AppendLoad } from '../support/http/append-load';
import type { HttpNode } from '../support/http/http-node';
import type { SecondaryHealth } from '../support/real/cluster';

const NODES = ['master', 'secondary-1', 'secondary-2'] as const;
const NO_FAULTS = { delayMs: 0, failRate: 0, dropRate: 0, duplicateRate: 0, reorderRate: 0 };

interface Health {
  readonly status: string;
  readonly log: string | null;
  readonly warning?: string;
  readonly secondaries: readonly { readonly httpUrl: string }[];
}

let project: ComposeProject;
let master: HttpNode;
let first: HttpNode;
let second: HttpNode;

beforeAll(async () => {
  project = await ComposeProject.prepare();
  [master, first, second] = [project.node('master'), project.node('secondary-1'), project.node('secondary-2')];
  try {
    await project.up();
  } catch (error) {
    process.stderr.write(await project.describe());
    throw error;
  }
});

afterAll(() => project.end());

const onCluster = (play: () => Promise<void>) => onProject(() => project, play);

/** The texts at the end of a node's log. */
async function lastOf(node: HttpNode, count: number): Promise<string[]> {
  return (await node.messages()).slice(-count);
}

async function untilEndsWith(node: HttpNode, texts: readonly string[]): Promise<void> {
  const look = async () => expect(await lastOf(node, texts.length)).toEqual(texts);
  await eventually(`${node.id} ends with ${texts.join(', ')}`, look);
}

/** Whole again: all three are heard, and what was acknowledged is in every log, once. */
async function expectWhole(load?: AppendLoad): Promise<void> {
  await project.untilHealthy('rabbitmq', ...NODES);
  for (const id of ['secondary-1', 'secondary-2'] as const) await project.untilStatus(id, 'Healthy');
  expect((await master.post({ message: 'whole again', w: 3 })).status).toBe(201);
  const entries = await project.agreed(...NODES);
  expect(entries.map(({ seq }) => seq)).toEqual(entries.map((_, at) => at + 1));
  const times = new Map<string, number>();
  for (const { id } of entries) times.set(id, (times.get(id) ?? 0) + 1);
  for (const id of load?.acknowledged.keys() ?? []) expect([id, times.get(id)]).toEqual([id, 1]);
}

/** Breaks something while clients append; nothing that they were told is lost. */
async function underLoad(name: string, breakIt: (load: AppendLoad) => Promise<void>): Promise<void> {
  const load = new AppendLoad(name, [master]);
  await load.more(20);
  await breakIt(load);
  await load.more(20);
  await load.stop();
  await expectWhole(load);
}

/** Matches the broker objects of the default log, and those of the log in the profile `equal`. */
const LOGS = '^rlog(-equal)?\\.';

describe('docker compose up', () => {
  it(
    'is a working cluster when it says so: an append is in all three logs, and each node says where it can be reached',
    onCluster(async () => {
      const answer = await master.post({ message: 'Hello' });
      expect(answer.status).toBe(201);
      expect(answer.json()).toMatchObject({ seq: 1, acks: ['master', 'secondary-1', 'secondary-2'], w: 3 });
      for (const node of [master, first, second]) expect(await node.messages()).toEqual(['Hello']);
      const { secondaries, status, warning } = await master.health<Health>();
      expect([status, warning]).toEqual(['ok', undefined]);
      const ports = [first, second].map(({ url }) => `http://localhost:${new URL(url).port}`);
      expect(secondaries.map(({ httpUrl }) => httpUrl)).toEqual(ports);
    }),
  );

  it('serves no page of another site, although the nodes have no token', async () => {
    for (const node of [master, first, second]) {
      const statusFor = async (Host) => (await node.ask({ path: '/messages', headers: { Host } })).status;
      expect(await Promise.all(['page.example', 'localhost', 'host.docker.internal'].map(statusFor))).toEqual([
        421, 200, 200,
      ]);
      const transfer = { method: 'POST', path: '/members/transfer', headers: { Origin: 'http://page.example' } };
      expect((await node.ask(transfer)).status).toBe(403);
    }
  });

  it('logs no warning except of a stall, and little of the broker', async () => {
    // The tests beside this one can stall the broker for seconds, which the master rightly reports.
    const stall = /"member\.suspected".*"from":"Healthy"|"management\.down".*due to timeout/;
    expect((await project.warnings()).filter((line) => !stall.test(line))).toEqual([]);
    expect((await project.logs('rabbitmq')).length).toBeLessThan(40);
  });

  it('the log of the broker names the management UI, and has no colour codes', async () => {
    const log = (await project.logs('rabbitmq')).join('\n');
    expect(log).toContain(`management UI: http://localhost:${new URL(project.node('rabbitmq').url).port}`);
    expect(log).not.toContain('\u001b');
  });

  it.each([
    ['master', []],
    ['secondary-2', []],
    ['secondary-1', ['--url', 'http://127.0.0.1:8001']],
  ])('rlog doctor in the container of %s with %j reaches every node, and finds no fault', async (node, options) => {
    const findings = await project.run(node, 'rlog', 'doctor', ...options);
    expect(findings).toMatch(/3 answer.*accepts the login/s);
    expect(findings).not.toContain('fault');
  });

  it('settings of .env and the shell reach the nodes, but identities and secrets of the broker do not', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'rlog-env-'));
    try {
      const lines = ['RETENTION_AGE=30D', 'DELAY_MS=7', 'NODE_ID=leak', 'DATA_DIR=leak', 'RLOG_ADMIN_PASSWORD=leak'];
      writeFileSync(join(folder, '.env'), lines.join('\r\n'));
      const args = ['--env-file', join(folder, '.env'), '--profile', '*', 'config', '--format', 'json'];
      const { services } = JSON.parse(await project.compose(args, { GAP_TIMEOUT_MS: '5s' }));
      const nodes = Object.values(services).flatMap(({ environment }) => (environment.NODE_ID ? environment : []));
      expect(nodes).toMatchObject(Array(9).fill({ RETENTION_AGE: '30D', DELAY_MS: '7', GAP_TIMEOUT_MS: '5s' }));
      expect(JSON.stringify(nodes)).not.toContain('leak');
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it('the docker run lines at the top of the Dockerfile replicate', async () => {
    const dockerfile = readFileSync(join(__dirname, '../../Dockerfile'), 'utf8');
    const [...runs] = dockerfile.matchAll(/^# {3}docker run (.*?)(?: {2}|$)/gm);
    const values = { AMQP_URL: 'amqp://rlog:rlog@rabbitmq/rlog', API_TOKEN: 'secret' };
    // The broker's user may also use this name. The label lets the runner find what a killed run has left.
    const common = [
      '--network',
      project.network,
      '-e',
      'LOG_NAME=rlog-equal',
      '--label',
      `com.docker.compose.project=${project.name}`,
    ];
    const containers = [];
    try {
      for (const [, line] of runs) {
        const filled = line
          .replace(/(\w+)=…/g, (_, name) => `${name}=${values[name]}`)
          .replace(/-v [\w-]+:/, '-v ')
          .replace('replicated-log:local', TEST_IMAGES.RLOG_IMAGE);
        containers.push(await docker(['run', '--detach', ...common, ...filled.split(' ')]));
      }
      const append = [
        'exec',
        '-e',
        'RLOG_TOKEN=secret',
        containers[0],
        'rlog',
        'append',
        'm',
        '--w',
        'all',
        '--retry',
        '60s',
        '--json',
      ];
      expect(JSON.parse(await docker(append)).acks).toEqual(['master', 'secondary-1']);
    } finally {
      await docker(['rm', '--force', '--volumes', ...containers]);
    }
  });

  it('forbids new privileges in every container, unless NO_NEW_PRIVILEGES=false', async () => {
    const optionsWith = async (env) => {
      const { services } = JSON.parse(await project.compose(['--profile', '*', 'config', '--format', 'json'], env));
      return [...new Set(Object.values(services).map(({ security_opt }) => String(security_opt)))];
    };
    expect(await optionsWith({})).toEqual(['no-new-privileges:true']);
    expect(await optionsWith({ NO_NEW_PRIVILEGES: 'false' })).toEqual(['no-new-privileges:false']);
    const status = ['run', '--rm', '--no-deps', 'master', 'grep', 'NoNewPrivs', '/proc/self/status'];
    expect(await project.compose(status, { NO_NEW_PRIVILEGES: 'false' })).toBe('NoNewPrivs:\t0');
  });

  it('still logs the errors of the broker', async () => {
    const connect = `require('amqplib').connect(process.env.AMQP_URL.split(',')[0])`;
    const check = `.then((c) => c.createChannel()).then((c) => c.on('error', () => process.exit()).checkExchange('rlog.absent'))`;
    await project.run('master', 'node', '-e', connect + check);
    const look = async () => expect((await project.warnings()).join()).toContain("no exchange 'rlog.absent'");
    await eventually('the broker logs the channel error', look);
  });

  it('has rlog in the image', async () => {
    expect(await project.run('master', 'rlog', 'members')).toContain('secondary-2');
  });

  it(
    'shows every node through each: the console of one is that of all',
    onCluster(async () => {
      for (const node of [master, first, second]) {
        for (const { id } of [master, first, second].filter((each) => each !== node)) {
          const { status, text } = await node.get(`/nodes/${id}/health`);
          expect([status, text]).toEqual([200, expect.stringContaining(`"node":"${id}"`)]);
        }
      }
    }),
  );

  it(
    'runs nodes without root, on a file system that they cannot write but for the log, within limits',
    onCluster(async () => {
      for (const node of NODES) {
        expect(await project.run(node, 'id', '-u')).toBe('1000');
        expect(await project.run(node, 'sh', '-c', 'touch /app/x 2>/dev/null || echo refused')).toBe('refused');
        expect(await project.run(node, 'ls', '/data')).toContain('lock');
        expect(await project.run(node, 'stat', '-c', '%a', '/data')).toBe('700');
        const limits = await project.inspect(node, '{{.HostConfig.Memory}} {{.HostConfig.RestartPolicy.Name}}');
        expect(limits).toBe(`${1024 * 2 ** 20} unless-stopped`);
      }
      const modules = await project.run('master', 'ls', 'node_modules');
      for (const development of ['typescript', 'jest', 'oxlint'])
        expect(modules).not.toMatch(new RegExp(`^${development}$`, 'm'));
      // A map has the sources in it.
      expect(await project.run('master', 'find', 'dist', '-name', '*.ts', '-o', '-name', '*.map')).toBe('');
    }),
  );

  it(
    'gives no user of the broker more than it needs',
    onCluster(async () => {
      const as = async (login: string, path: string) => (await project.management(path, { login })).status;
      expect(await as('guest:guest', '/overview')).toBe(401);
      // The nodes' user has no business in the management API; the one that looks has none in
      // anything else.
      expect(await as('rlog:rlog', '/overview')).toBe(401);
      expect(await as('monitor:monitor', '/queues/rlog')).toBe(200);
      expect(await as('monitor:monitor', '/definitions')).toBe(401);
      expect(await as('admin:admin', '/definitions')).toBe(200);
      const { body } = await project.management('/permissions', { login: 'admin:admin' });
      expect(body).toEqual(
        expect.arrayContaining([
          expect.objectContaining({ user: 'rlog', vhost: 'rlog', configure: LOGS, read: LOGS }),
          expect.objectContaining({ user: 'monitor', configure: '^$', write: '^$', read: '^$' }),
        ]),
      );
    }),
  );
});

describe('the self-check of iteration 3, with docker stop and start', () => {
  it(
    'secondary-2 comes late: its queue has filled, only the client that waited for it waits, and it gets everything in order',
    onCluster(async () => {
      await project.on('secondary-2', 'stop');
      const before = await project.depth('secondary-2');
      const all = ['Msg1', 'Msg2', 'Msg3', 'Msg4'];
      expect((await master.post({ message: 'Msg1', w: 1 })).status).toBe(201);
      expect((await master.post({ message: 'Msg2', w: 2 })).status).toBe(201);
      let isAnswered = false;
      const waiting = master.post({ message: 'Msg3', w: 3 }).then((answer) => {
        isAnswered = true;
        return answer;
      });
      await untilEndsWith(master, all.slice(0, 3));
      expect((await master.post({ message: 'Msg4', w: 1 })).status).toBe(201);
      await untilEndsWith(master, all);
      await untilEndsWith(first, all);
      await project.untilStatus('secondary-2', 'Unhealthy');
      await project.untilDepth('secondary-2', (depth) => depth >= before + 4, 'a backlog of four');
      expect(isAnswered).toBe(false);

      await project.on('secondary-2', 'start');
      const answer = await waiting;
      expect(answer.status).toBe(201);
      expect(answer.json()).toMatchObject({ message: 'Msg3', w: 3 });
      await untilEndsWith(second, all);
      await project.untilDepth('secondary-2', (depth) => depth === 0, 'nothing');
      await expectWhole();
    }),
  );

  it(
    'a backlog of hundreds grows and drains in the management UI, and readers never see a gap',
    onCluster(async () => {
      await project.on('secondary-2', 'stop');
      const load = new AppendLoad('backlog', [master], 2);
      await load.more(300);
      await load.stop();
      await project.untilDepth('secondary-2', (depth) => depth > 50, 'a backlog');
      await project.on('secondary-2', 'start');
      await eventually('secondary-2 answers', () => second.messages());
      const readers = new PrefixWatch([second, master]);
      await project.agreed(...NODES);
      await readers.stop();
      await project.untilDepth('secondary-2', (depth) => depth === 0, 'nothing');
      await expectWhole(load);
    }),
  );
});

describe('faults of a secondary', () => {
  it(
    'a delay holds up the clients that wait for it, and nobody else',
    onCluster(async () => {
      await second.setFaults({ delayMs: 5000 });
      const order: number[] = [];
      const append = async (w: number) => {
        const answer = await master.post({ message: `delay w=${w}`, w });
        order.push(w);
        return answer.json().acks;
      };
      const delayed = append(3);
      const [one, two, three] = [await append(1), await append(2), await delayed];
      expect(order).toEqual([1, 2, 3]);
      expect([one, two]).toEqual([['master'], ['master', 'secondary-1']]);
      expect(three).toEqual(['master', 'secondary-1', 'secondary-2']);
      await second.setFaults(NO_FAULTS);
      await expectWhole();
    }),
  );

  it(
    'lost, doubled, disordered and failing batches leave neither a duplicate nor a gap',
    onCluster(async () => {
      await first.setFaults({ failRate: 0.3 });
      await second.setFaults({ dropRate: 0.2, duplicateRate: 0.2, reorderRate: 0.4 });
      const readers = new PrefixWatch([master, first, second]);
      const load = new AppendLoad('faults', [master], 'all');
      await load.more(100);
      await load.stop();
      await readers.stop();
      const [ofFirst, ofSecond] = await Promise.all([
        first.health<SecondaryHealth>(),
        second.health<SecondaryHealth>(),
      ]);
      expect(ofFirst.counters.duplicates).toBeGreaterThan(0);
      expect(ofSecond.counters.fetches).toBeGreaterThan(0);
      for (const node of [first, second]) await node.setFaults(NO_FAULTS);
      await expectWhole(load);
    }),
  );
});

describe('docker pause, stop, kill', () => {
  it(
    'a paused secondary is Unhealthy and missed by nobody; unpaused it is there again',
    onCluster(async () => {
      await underLoad('pause', async () => {
        await project.on('secondary-1', 'pause');
        await project.untilStatus('secondary-1', 'Unhealthy');
        await project.on('secondary-1', 'unpause');
        await project.untilStatus('secondary-1', 'Healthy');
      });
    }),
  );

  it(
    'a paused master goes on where it was, and a paused broker too',
    onCluster(async () => {
      await underLoad('pause-others', async (load) => {
        for (const [service, peer, symptom] of [
          ['master', first, { lag: null }],
          ['rabbitmq', master, { status: 'read-only' }],
        ] as const) {
          await eventually(`${peer.id} is well`, async () => expect(await peer.health()).not.toMatchObject(symptom));
          await project.on(service, 'pause');
          await eventually(`${peer.id} notices`, async () => expect(await peer.health()).toMatchObject(symptom));
          await project.on(service, 'unpause');
          await load.more(20);
        }
      });
    }),
  );

  it.each(['master', 'rabbitmq'] as const)(
    '%s is killed under load and started again: nothing that was acknowledged is lost',
    async (service) => {
      await onCluster(async () => {
        await underLoad(`kill-${service}`, async () => {
          await project.on(service, 'kill');
          await project.on(service, 'start');
          await project.untilHealthy(service);
        });
      })();
    },
  );

  it(
    'a process that crashes is started again by its restart policy',
    onCluster(async () => {
      for (const node of NODES) {
        const restarts = Number(await project.inspect(node, '{{.RestartCount}}'));
        // Of tini, which is PID 1, the only child is the service.
        await project.run(node, 'sh', '-c', 'kill -9 $(cat /proc/1/task/1/children)');
        const look = async () => expect(Number(await project.inspect(node, '{{.RestartCount}}'))).toBe(restarts + 1);
        await eventually(`${node} was started again`, look);
      }
      await expectWhole();
    }),
  );

  it(
    'every node stops within 10 s of SIGTERM, with exit code 0',
    onCluster(async () => {
      for (const node of NODES) {
        await project.on(node, 'stop');
        expect(await docker(['logs', project.containerOf(node)])).not.toContain('process.stop-timeout');
        expect(await project.inspect(node, '{{.State.ExitCode}}')).toBe('0');
        await project.on(node, 'start');
        await project.untilHealthy(node);
      }
      await expectWhole();
    }),
  );
});

describe('the broker', () => {
  it(
    'keeps a stopped secondary’s backlog when it is stopped under load and made anew with its volume',
    onCluster(async () => {
      await project.on('secondary-2', 'stop');
      const load = new AppendLoad('restart-broker', [master]);
      await load.more(20);
      await project.untilDepth('secondary-2', (depth) => depth >= 50, 'a backlog');
      const backlog = await project.depth('secondary-2');
      await project.on('rabbitmq', 'stop');
      // Each client ends with its pending append, so a new backlog could not reach the old one.
      await Promise.all([load.stop(), project.up('--force-recreate', '--no-deps', 'rabbitmq')]);
      await project.untilDepth('secondary-2', (depth) => depth >= backlog, 'the backlog again');
      await project.on('secondary-2', 'start');
      await expectWhole(load);
    }),
  );

  it(
    'loses its volume, and with it every queue: the nodes make them anew and fetch what was in them',
    onCluster(async () => {
      await project.on('secondary-2', 'stop');
      expect((await master.post({ message: 'in a queue that will be gone', w: 2 })).status).toBe(201);
      await project.compose(['rm', '--stop', '--force', 'rabbitmq']);
      await docker(['volume', 'rm', project.volumeOf('rabbitmq')]);
      await project.up('--no-deps', 'rabbitmq');
      await project.on('secondary-2', 'start');
      await untilEndsWith(second, ['in a queue that will be gone']);
      await expectWhole();
    }),
  );
});

describe('the network', () => {
  it(
    'a master that is cut off is not ready, and returns with all that it has acknowledged',
    onCluster(() =>
      underLoad('cut-master', async () => {
        await docker(['network', 'disconnect', project.network, project.containerOf('master')]);
        // Its published port is gone with the network: it is asked from inside.
        const inside = `fetch('http://127.0.0.1:'+process.env.HTTP_PORT+'/readyz').then((r)=>console.log(r.status))`;
        const look = async () => expect(await project.run('master', 'node', '-e', inside)).toBe('503');
        await eventually('the master knows that it cannot append', look);
        await docker(['network', 'connect', '--alias', 'master', project.network, project.containerOf('master')]);
      }),
    ),
  );
});

describe('docker compose down and up', () => {
  it(
    'keeps the log',
    onCluster(async () => {
      const before = await project.agreed(...NODES);
      await project.compose(['down']);
      expect(await project.compose(['ps', '--all', '--quiet'])).toBe('');
      await project.up();
      const after = await project.agreed(...NODES);
      expect(after).toEqual(before);
      await expectWhole();
    }),
  );

  it(
    'with the log id set is ok, gives a lost volume of the master its log back, and bootstraps no other one',
    onCluster(async () => {
      const before = await project.agreed(...NODES);
      const { log } = await master.health<Health>();
      await project.compose(['down']);
      await docker(['volume', 'rm', project.volumeOf('master'), project.volumeOf('rabbitmq')]);
      await project.compose(['up', '--detach', '--wait', '--wait-timeout', '180'], { LOG_ID: log ?? 'none' });
      expect(await project.agreed(...NODES)).toEqual(before);
      const look = async () => expect(await master.health<Health>()).toMatchObject({ log, status: 'ok' });
      await eventually('all have a vote again', look);
    }),
  );
});

describe("grants in the manual's override file", () => {
  it(
    'are revoked on every node when an editor replaces the file',
    onCluster(async () => {
      const folder = mkdtempSync(join(tmpdir(), 'rlog-secrets-'));
      chmodSync(folder, 0o755);
      const grant = (token) => {
        writeFileSync(join(folder, 'new'), JSON.stringify({ audit: { tokens: [token], read: [''] } }), { mode: 0o644 });
        renameSync(join(folder, 'new'), join(folder, 'grants.json'));
      };
      const statusesOf = (token) => {
        const asked = { path: '/health', headers: { Authorization: `Bearer ${token}` } };
        return Promise.all([master, first, second].map(async (node) => (await node.ask(asked)).status));
      };
      const manual = readFileSync(join(__dirname, '../../docs/operations/containers.md'), 'utf8');
      const [override] = manual.split(/```(?:yaml)?\n/).filter((block) => /^services:.*GRANTS_FILE/s.test(block));
      const file = join(folder, 'override.yaml');
      writeFileSync(file, override.replace('./secrets', folder));
      try {
        grant('old');
        const up = ['up', '--detach', '--wait', '--wait-timeout', '180'];
        const secrets = {
          API_TOKEN: 'api',
          RLOG_PASSWORD: 'first',
          RLOG_MONITOR_PASSWORD: 'second',
          RLOG_ADMIN_PASSWORD: 'third',
          RLOG_ERLANG_COOKIE: 'fourth',
        };
        await project.compose(['--file', 'compose.yaml', '--file', file, ...up], secrets);
        expect(await statusesOf('old')).toEqual([200, 200, 200]);
        grant('new');
        await eventually('it is revoked', async () => expect(await statusesOf('old')).toEqual([401, 401, 401]));
        expect(await statusesOf('new')).toEqual([200, 200, 200]);
        expect(await project.run('master', 'rlog', 'doctor')).toContain('All nodes enforce the grants');
      } finally {
        rmSync(folder, { recursive: true });
      }
    }),
  );
});
