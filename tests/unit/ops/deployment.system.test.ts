/** The units and manifests: their tools accept them, and what they set is a setting. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { MASTER_FIELDS } from '#master/config';
import { SECONDARY_FIELDS } from '#secondary/config';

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
  'the systemd unit is not verified',
)('systemd accepts the unit', () => {
  const { status, stdout, stderr } = run('systemd-analyze', 'verify', './systemd/replicated-log@master.service');
  // Other units of the machine are read too, and may have faults of their own.
  const said = (stdout + stderr).split('\n').filter((line) => line.includes('replicated-log'));
  expect({ status, said }).toEqual({ status: 0, said: [] });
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
