/**
 * Runs the shipped units under a real systemd, on three containers that are set up with the commands and
 * settings of docs/operations/deploy.md. The tests share the log, and run in order.
 */
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PROJECT_PREFIX } from '#tools/test-runner/docker-tests';
import { docker } from '../support/compose/docker-command';
import { eventually } from '../support/eventually';

const ROOT = join(__dirname, '../..');
const FILES = join(ROOT, 'tests/support/systemd');
const PAGE = readFileSync(join(ROOT, 'docs/operations/deploy.md'), 'utf8');
const RUN = process.env.REPLICATED_LOG_TEST_RUN ?? 'by-hand';
const PROJECT = `${PROJECT_PREFIX}${RUN.slice(0, 8)}-${randomUUID().slice(0, 4)}`;
const TOKEN = 'secret-token';
const READ_TOKEN = 'secret-read-token';
const READ_TOKEN_FILE = '/etc/replicated-log/read-token';
const PASSWORD = 'secret-password';
const PATIENCE = { withinMs: 90_000 };

const compose = (...args: string[]) =>
  docker(['compose', '--progress', 'quiet', '--project-name', PROJECT, '--file', `${FILES}/compose.yaml`, ...args]);

/** Returns the page's code block that contains `text`, without its indentation. */
function blockWith(text: string): string {
  const block = PAGE.split(/^ *```\w*\n/m).find((part, at) => at % 2 === 1 && part.includes(text));
  if (block === undefined) throw new Error(`deploy.md has no code block with ${text}`);
  return block.replace(/^ +/gm, '');
}

class Server {
  readonly unit: string;
  readonly folder: string;
  readonly settingsFile: string;
  readonly port: number;

  constructor(
    readonly host: string,
    readonly nodeId: string,
  ) {
    const instance = nodeId === 'master' ? 'master' : 'secondary';
    this.unit = `replicated-log@${instance}`;
    this.folder = `/var/lib/replicated-log/${instance}`;
    this.settingsFile = `/etc/replicated-log/${instance}.env`;
    this.port = nodeId === 'master' ? 8000 : 8001;
  }

  /** Runs a script as root, with `args` as its parameters, and resolves with its output. */
  sh(script: string, ...args: string[]): Promise<string> {
    return docker(['exec', `${PROJECT}-${this.host}-1`, 'sh', '-ec', script, 'sh', ...args]);
  }

  write(file: string, text: string): Promise<string> {
    return this.sh('mkdir -p "$(dirname "$1")"; printf %s "$2" > "$1"', file, text);
  }

  systemctl(verb: string): Promise<string> {
    return this.sh(`systemctl ${verb} ${this.unit}`);
  }

  async state(): Promise<Record<string, string>> {
    return Object.fromEntries((await this.systemctl('show')).split('\n').map((line) => line.split('=')));
  }

  journal(): Promise<string> {
    return this.sh(`journalctl --sync; journalctl -u ${this.unit} -o cat`);
  }

  rlog(command: string): Promise<string> {
    return this.sh(`rlog ${command} --url http://localhost:${this.port} --token-file /etc/replicated-log/api-token`);
  }

  /** Resolves with the status and the body of a GET request to the node. */
  async get(path: string, token = TOKEN): Promise<{ status: number; body: unknown }> {
    const program = `fetch('http://localhost:${this.port}${path}', { headers: { authorization: 'Bearer ${token}' } })
      .then(async (answer) => console.log(JSON.stringify({ status: answer.status, body: await answer.json() })))`;
    return JSON.parse(await this.sh('node -e "$1"', program));
  }

  async untilReady(): Promise<void> {
    const look = async () => expect(await this.get('/readyz')).toMatchObject({ status: 200 });
    await eventually(`${this.nodeId} is ready`, look, PATIENCE);
  }

  async untilState(state: Record<string, string>): Promise<void> {
    const look = async () => expect(await this.state()).toMatchObject(state);
    await eventually(`${this.unit} has ${JSON.stringify(state)}`, look, PATIENCE);
  }

  /** Follows steps 2 to 5 of the page, and gives the node a READ_TOKEN for the backups. */
  async install(): Promise<void> {
    await eventually(`${this.host} has booted`, () => this.sh('systemctl start multi-user.target'), PATIENCE);
    for (const unit of readdirSync(join(ROOT, 'ops/systemd')).map((name) => `ops/systemd/${name}`))
      await this.write(`/opt/replicated-log/${unit}`, readFileSync(join(ROOT, unit), 'utf8'));
    await this.sh(blockWith('useradd'));
    const secrets = blockWith('> api-token').replace('TOKEN', TOKEN);
    await this.sh(secrets.replace(/PASSWORD@log-\d\.example/g, `${PASSWORD}@broker`));
    const settings = blockWith('PUBLIC_URL=')
      .replace('NODE_ID=master', `NODE_ID=${this.nodeId}`)
      .replace('log-1.example:8000', `${this.host}.example:${this.port}`);
    await this.write(READ_TOKEN_FILE, READ_TOKEN);
    await this.sh(`chgrp replicated-log ${READ_TOKEN_FILE}; chmod 640 ${READ_TOKEN_FILE}`);
    await this.write(this.settingsFile, `${settings}READ_TOKEN_FILE=${READ_TOKEN_FILE}\n`);
    await this.systemctl('enable --now');
  }
}

const first = new Server('log-1', 'master');
const second = new Server('log-2', 'secondary-1');
const servers = [first, second, new Server('log-3', 'secondary-2')];

beforeAll(async () => {
  await docker(['build', '--quiet', '--tag', 'replicated-log-systemd:test', FILES]);
  await compose('up', '--detach');
  const look = async () => expect(await compose('logs', 'broker')).toContain('Server startup complete');
  await eventually('the broker has started', look, PATIENCE);
  await compose('exec', '-T', 'broker', 'rabbitmqctl', 'add_user', 'rlog', PASSWORD);
  await compose('exec', '-T', 'broker', 'rabbitmqctl', 'set_permissions', 'rlog', '.*', '.*', '.*');
  for (const server of servers) await server.install();
  for (const server of servers) await server.untilReady();
  await second.rlog('append kept --w all');
});
afterAll(() => compose('down', '--volumes', '--timeout', '3'));

test('a node has no privileges, and cannot write outside its folder', async () => {
  const { MainPID: pid } = await first.state();
  const status = await first.sh(`cat /proc/${pid}/status`);
  expect(status).toMatch(/^CapBnd:\s+0+$/m);
  expect(status).toMatch(/^NoNewPrivs:\s+1$/m);
  expect(await first.sh(`stat -c %U /proc/${pid}; stat -c '%U %a' ${first.folder}`)).toBe(
    'replicated-log\nreplicated-log 700',
  );
  for (const folder of ['/etc', '/opt/replicated-log', '/var/lib/replicated-log'])
    await expect(first.sh(`nsenter --target ${pid} --mount touch ${folder}/file`)).rejects.toThrow('Read-only');
});

test('the secrets are neither in the environment nor in the journal', async () => {
  const environment = await first.sh(`cat /proc/${(await first.state()).MainPID}/environ`);
  const visible = environment + (await first.journal());
  expect(visible).toMatch(/NODE_ID=master.*broker\.connected/s);
  expect(visible).not.toContain(TOKEN);
  expect(visible).not.toContain(PASSWORD);
});

test('a reload makes the same process reread its token', async () => {
  const { MainPID } = await first.state();
  await first.systemctl('reload');
  await eventually('the file is read', async () => expect(await first.journal()).toContain('settings.file-read'));
  expect(await first.state()).toMatchObject({ MainPID, NRestarts: '0' });
});

test('a killed master is restarted with its data', async () => {
  const store = await first.sh(`cat ${first.folder}/store.json`);
  await first.sh(`kill -KILL ${(await first.state()).MainPID}`);
  await first.untilState({ NRestarts: '1', ActiveState: 'active' });
  await first.untilReady();
  expect(await first.sh(`cat ${first.folder}/store.json`)).toBe(store);
  expect(await first.sh(`rlog inspect ${first.folder} --entries`)).toContain('"kept"');
});

test('a master that is stopped transfers leadership, and exits with code 0', async () => {
  await eventually('the first server leads', () => first.rlog('members transfer master'), PATIENCE);
  await first.systemctl('stop');
  expect(await first.state()).toMatchObject({ ActiveState: 'inactive', Result: 'success', ExecMainStatus: '0' });
  expect(await first.journal()).toMatch(/process\.stopping.*leader\.handing-over.*process\.stopped/s);
  await second.rlog('append meanwhile');
});

test('a node with a wrong setting names it, and is not restarted', async () => {
  await first.sh(`echo HTTP_PORT=eighty >> ${first.settingsFile}`);
  await first.systemctl('restart');
  // A unit that waits for its restart is `activating`, so `failed` is final.
  await first.untilState({ ActiveState: 'failed', ExecMainStatus: '78', NRestarts: '0' });
  expect(await first.journal()).toMatch(/HTTP_PORT .*eighty/);
  await first.sh(`sed -i /eighty/d ${first.settingsFile}`);
});

test('secrets that only root can read reach the node as credentials', async () => {
  await first.sh(
    `cd /etc/replicated-log; chmod 600 api-token amqp-url; sed -i -E '/^(AMQP_URL|API_TOKEN)_FILE=/d' ${first.settingsFile}`,
  );
  await first.write('/etc/systemd/system/replicated-log@.service.d/override.conf', blockWith('LoadCredential='));
  await first.sh('systemctl daemon-reload');
  await first.systemctl('restart');
  await first.untilReady();
  expect(await first.get('/messages')).toMatchObject({ status: 200 });
  expect(await first.get('/messages', 'another-token')).toMatchObject({ status: 401 });
});

test('the log returns when all servers are rebooted', async () => {
  await compose('restart', '--timeout', '60', ...servers.map(({ host }) => host));
  for (const server of servers) await server.untilReady();
  await first.rlog('append later --w all');
  const { body } = await first.get('/messages');
  expect(body).toMatchObject([{ message: 'kept' }, { message: 'meanwhile' }, { message: 'later' }]);
});

describe('the backup timer', () => {
  const SET = '/var/backups/replicated-log';
  const TEXTFILES = '/var/lib/prometheus/node-exporter';
  const SERVICE = 'replicated-log-backup.service';
  /** The timer's next run may be a minute away. */
  const NEXT_RUN = { withinMs: PATIENCE.withinMs + 60_000 };

  const runNow = () => second.sh(`systemctl start ${SERVICE}`);
  const backups = async () => (await second.sh(`cd ${SET}; ls *.backup`)).split('\n');
  const journal = () => second.sh(`journalctl --sync; journalctl -u ${SERVICE} -o cat`);

  /** Reads the gauge and its file's mtime as node_exporter does: through the link, and as another user. */
  async function lastSuccess(): Promise<{ seconds: number; mtime: number }> {
    const script = `exec < ${TEXTFILES}/rlog-backup.prom; stat -c %Y -; sed -n 's/^rlog_backup_last_success_timestamp_seconds //p'`;
    const printed = await second.sh('setpriv --reuid nobody --regid nogroup --clear-groups sh -ec "$1"', script);
    const [mtime, seconds] = printed.split('\n').map(Number);
    return { seconds, mtime };
  }

  async function expectSuccessAfter(earlier: { seconds: number; mtime: number }): Promise<void> {
    const { seconds, mtime } = await lastSuccess();
    expect(seconds).toBeGreaterThan(earlier.seconds);
    expect(mtime).toBeGreaterThan(earlier.mtime);
  }

  test('exports 0 if it was installed without its settings and its folder', async () => {
    await second.sh(`cp /opt/replicated-log/ops/systemd/${SERVICE} /etc/systemd/system/; systemctl daemon-reload`);
    await expect(runNow()).rejects.toThrow('failed');
    expect(await journal()).toContain('--url needs a value');
    await second.sh(`mkdir -p ${TEXTFILES}; ${blockWith(TEXTFILES)}`);
    expect(await lastSuccess()).toEqual({ seconds: 0, mtime: 0 });
  });

  test('takes a full backup when it is installed, which only its user can read', async () => {
    await second.sh(blockWith('BACKUP_OPTIONS='));
    expect(await second.sh(`stat -c '%U %a' ${SET}/*.backup`)).toBe('replicated-log 600');
    await expectSuccessAfter({ seconds: 0, mtime: 0 });
  });

  test('advances the time on an idle log, and adds no file', async () => {
    const [earlier, files] = [await lastSuccess(), await backups()];
    await eventually('a run ends in a later second', () => runNow().then(() => expectSuccessAfter(earlier)), PATIENCE);
    expect(await backups()).toEqual(files);
  });

  test('leaves the time alone while runs fail, and adds an increment by itself once they can succeed', async () => {
    // The wrong token has its own file, because the server's node reads the right one.
    await second.write('/etc/replicated-log/wrong-token', 'wrong');
    await second.sh('sed -i s/read-token/wrong-token/ /etc/replicated-log/backup.env');
    // A run that has already begun still succeeds.
    await eventually('a run fails', () => expect(runNow()).rejects.toThrow('failed'), PATIENCE);
    const [earlier, files] = [await lastSuccess(), await backups()];
    await second.rlog('append saved --w all');
    // systemd's default limit is five starts in 10 s.
    for (let runs = 0; runs < 6; runs += 1) await expect(runNow()).rejects.toThrow('failed');
    expect([await lastSuccess(), await backups()]).toEqual([earlier, files]);

    await second.sh('sed -i s/wrong-token/read-token/ /etc/replicated-log/backup.env');
    await eventually('the timer has started a run that succeeds', () => expectSuccessAfter(earlier), NEXT_RUN);
    expect(await backups()).toHaveLength(files.length + 1);
    expect(await journal()).not.toContain(READ_TOKEN);
  });

  test('leaves a set that restores the log', async () => {
    await second.sh(`rlog verify ${SET}; rlog restore ${SET} --data /tmp/restored`);
    expect(await second.sh('rlog inspect /tmp/restored --entries')).toMatch(/"kept".*"later".*"saved"/s);
  });
});
