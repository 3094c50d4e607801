/** The units and manifests: their tools accept them, their commands run, and what they set is a setting. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RlogClient } from '#client/client';
import { MASTER_FIELDS } from '#master/config';
import { SECONDARY_FIELDS } from '#secondary/config';
import { startLoneMaster, trimmableStore } from '#tests/support/http/lone-master';
import { needing } from '#tests/support/requirements';
import { runRlog } from '#tests/support/run-rlog';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const OPS = join(__dirname, '../../../ops');
const LOGIN = ['BROKER_USER', 'BROKER_PASSWORD'];
const run = (command: string, ...given: string[]) => spawnSync(command, given, { cwd: OPS, encoding: 'utf8' });

/** `test`, or a skipped one with the reason in the output where the machine lacks the command. */
function withCommand(command: string, version: string, what: string): typeof test {
  if (run(command, version).status === 0) return test;
  process.stderr.write(`${what}: there is no ${command}\n`);
  return test.skip as typeof test;
}

withCommand(
  'systemd-analyze',
  '--version',
  'the systemd units are not verified',
)('systemd accepts the units', () => {
  const units = readdirSync(join(OPS, 'systemd')).map((name) => `./systemd/${name.replace('@', '@master')}`);
  const { status, stdout, stderr } = run('systemd-analyze', 'verify', ...units);
  // Other units of the machine are read too, and may have faults of their own.
  const said = (stdout + stderr).split('\n').filter((line) => line.includes('replicated-log'));
  expect({ status, said }).toEqual({ status: 0, said: [] });
});

// The unit is written for Linux, and uses options of GNU's `touch`.
needing("Linux's /proc", describe)('the commands of the backup unit', () => {
  const UNIT = readFileSync(join(OPS, 'systemd/replicated-log-backup.service'), 'utf8').replaceAll('\\\n', ' ');
  const GAUGE = 'rlog_backup_last_success_timestamp_seconds';
  const stops = [];
  let folder: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'rlog-unit-'));
  });
  afterEach(async () => {
    for (const stop of stops.splice(0)) await stop();
    rmSync(folder, { recursive: true });
  });

  const setting = (name: string) => new RegExp(`^${name}=(.*)`, 'm').exec(UNIT)[1];

  /** Splits a command line into words, and expands its variables by systemd's rules. */
  function wordsOf(name: string, variables: Record<string, string> = {}): string[] {
    return setting(name)
      .match(/'[^']*'|\S+/g)
      .flatMap((word) => {
        if (/^\$\w+$/.test(word)) return variables[word.slice(1)]?.split(' ') ?? [];
        const unquoted = word.replace(/^'|'$/g, '').replaceAll('%%', '%');
        return unquoted.replace(/\$\$|\$\{(\w+)\}/g, (_, variable) => (variable ? (variables[variable] ?? '') : '$'));
      });
  }

  /** Runs one of the shell commands under the unit's umask, and describes the gauge's file afterwards. */
  function gaugeAfter(name: 'ExecStartPre' | 'ExecStartPost') {
    const [shell, flags, script] = wordsOf(name);
    const env = { ...Object.fromEntries([setting('Environment').split('=')]), PATH: process.env.PATH };
    const { status, stderr } = spawnSync(shell.replace(/^-/, ''), [flags, `umask ${setting('UMask')}; ${script}`], {
      env: { ...env, STATE_DIRECTORY: folder },
      encoding: 'utf8',
    });
    expect({ status, stderr, files: readdirSync(folder) }).toEqual({
      status: 0,
      stderr: '',
      files: ['rlog-backup.prom'],
    });
    const file = join(folder, 'rlog-backup.prom');
    const { mode, mtimeMs, ino } = statSync(file);
    const [, seconds] = new RegExp(`^# TYPE ${GAUGE} gauge\n${GAUGE} (\\d+)\n$`).exec(readFileSync(file, 'utf8')) ?? [];
    return { seconds: Number(seconds), mode: mode & 0o777, mtimeMs, ino };
  }

  /** Runs the unit's `rlog` command in this process, with the backup set in the test's folder. */
  function backUp(variables: Record<string, string>) {
    const words = wordsOf('ExecStart', variables);
    expect(words.splice(0, 3)).toEqual(['/usr/bin/env', 'node', 'dist/packages/cli/main.js']);
    const writable = setting('ReadWritePaths').replace(/^-/, '');
    const args = words.map((word) => word.replace(writable, join(folder, 'set')));
    return runRlog(args, { environment: variables });
  }

  async function startLog(env = {}): Promise<string> {
    const { url, stop } = await startLoneMaster({ SECONDARIES: '', ...env }, { store: await trimmableStore() });
    stops.push(stop);
    await new RlogClient({ urls: [url], ...(env.API_TOKEN && { token: env.API_TOKEN }) }).append('a');
    return url;
  }

  const backups = () => readdirSync(join(folder, 'set')).filter((name) => name.endsWith('.backup'));

  test('back up a log without tokens, given only its URL', async () => {
    expect(await backUp({ RLOG_URL: await startLog() })).toMatchObject({ code: 0 });
    expect(backups()).toHaveLength(1);
  });

  test('pass on a token file and further options', async () => {
    const RLOG_URL = await startLog({ API_TOKEN: 'api-token', READ_TOKEN: 'read-token' });
    writeFileSync(join(folder, 'token'), 'read-token\n');
    expect((await backUp({ RLOG_URL })).complaints).toContain('--token-file');
    const BACKUP_OPTIONS = `--token-file ${folder}/token --keep 30d`;
    expect(await backUp({ RLOG_URL, BACKUP_OPTIONS })).toMatchObject({ code: 0 });
    expect(backups()).toHaveLength(1);
  });

  test('fail without settings, instead of backing up the log at the default URL', async () => {
    expect(await backUp({})).toMatchObject({ code: 2, complaints: expect.stringContaining('--url needs a value') });
  });

  test('export 0 until the first success', () => {
    expect(gaugeAfter('ExecStartPre')).toMatchObject({ seconds: 0, mtimeMs: 0, mode: 0o644 });
  });

  test('replace the file after a success, and leave it alone when the next run begins', () => {
    const { ino } = gaugeAfter('ExecStartPre');
    const earliest = Math.floor(Date.now() / 1000);
    const success = gaugeAfter('ExecStartPost');
    expect(success.seconds).toBeGreaterThanOrEqual(earliest);
    expect(success.seconds).toBeLessThanOrEqual(Date.now() / 1000);
    expect(success.mode).toBe(0o644);
    expect(success.ino).not.toBe(ino);
    expect(gaugeAfter('ExecStartPre')).toEqual(success);
  });
});

withCommand(
  'kubectl',
  'help',
  'the manifests are not built',
)('the manifests set only settings, and tolerate drains and other namespaces', () => {
  const { status, stdout, stderr } = run('kubectl', 'kustomize', 'kubernetes');
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  const [, data = ''] = /^data:\n((?: {2}.*\n)+)/m.exec(stdout) ?? [];
  const found = [...stdout.matchAll(/^ +- name: ([A-Z_]+)$/gm), ...data.matchAll(/^ {2}([A-Z_]+): /gm)];
  const variables = found.map(([, variable]) => variable);
  expect(variables).toEqual(expect.arrayContaining(['NODE_ID', 'AMQP_URL', 'SECONDARIES']));
  const known = [...Object.keys({ ...MASTER_FIELDS, ...SECONDARY_FIELDS }), 'POD_NAMESPACE', ...LOGIN];
  for (const variable of variables) expect(known).toContain(variable);
  // Kubernetes expands only variables that are defined earlier.
  expect(stdout).toMatch(/name: POD_NAMESPACE\n.*\$\(NODE_ID\)\.nodes\.\$\(POD_NAMESPACE\)\.svc:8000/s);
  expect(data).toContain('DEFAULT_W: majority');
  expect(stdout).toContain('net_ticktime = 8');
  const budgets = [...stdout.matchAll(/maxUnavailable: 1\s+selector:\s+matchLabels:\s+(.+)/g)].map(([, pods]) => pods);
  expect(budgets.sort()).toEqual(['app.kubernetes.io/name: rabbitmq', 'app: replicated-log']);
});

withCommand(
  'kubectl',
  'help',
  'the placement is not checked',
)('each node pod uses the broker on its own host first', () => {
  const manifests = run('kubectl', 'kustomize', 'kubernetes').stdout.split('\n---\n');
  /** Without line breaks and indentation. */
  const manifest = (kind: string, name: string) =>
    manifests
      .find((each) => each.includes(`\nkind: ${kind}\n`) && each.includes(`\n  name: ${name}`))
      ?.replace(/\s+/g, ' ');
  const broker = 'app.kubernetes.io/name: rabbitmq';
  const login = '$(BROKER_USER):$(BROKER_PASSWORD)';
  const nodes = manifest('StatefulSet', 'node');
  expect(nodes).toContain(
    `podAffinity: requiredDuringSchedulingIgnoredDuringExecution: - labelSelector: matchLabels: ${broker} topologyKey: kubernetes.io/hostname`,
  );
  expect(nodes).toContain(`AMQP_URL value: amqp://${login}@rabbitmq-local:5672,amqp://${login}@rabbitmq:5672 `);
  for (const variable of LOGIN) expect(nodes).toMatch(new RegExp(`name: ${variable} .*name: AMQP_URL`));
  expect(manifest('Service', 'rabbitmq-local')).toContain(
    `internalTrafficPolicy: Local ports: - name: amqp port: 5672 selector: ${broker}`,
  );
  expect(manifest('NetworkPolicy', 'replicated-log')).toContain(
    `- port: 5672 - port: 15672 to: - podSelector: matchLabels: ${broker}`,
  );
  expect(manifest('ConfigMap', 'replicated-log')).toContain('AMQP_HEARTBEAT_S: "2"');
});
