/** The alerts: what they name exists, and they fire when they should. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { METRICS } from '#node/metrics/catalogue';
import { metricsIn } from '#tests/support/queries';

const ROOT = join(__dirname, '../../..');
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');

interface Alert {
  readonly name: string;
  readonly query: string;
  readonly runbook: string;
}

const ALERTS: readonly Alert[] = read('ops/prometheus/rules.yml')
  .split('- alert: ')
  .slice(1)
  .map((text) => ({
    name: text.split('\n')[0] ?? '',
    query: /expr: (.+)/.exec(text)?.[1] ?? '',
    runbook: /runbook: (.+)/.exec(text)?.[1] ?? '',
  }));

test.each(ALERTS)('$name asks for metrics that nodes export, and names its runbook', ({ name, query, runbook }) => {
  // Prometheus itself records `up`.
  expect(query).toMatch(/\brlog_|^up\{/);
  for (const metric of metricsIn(query)) expect(Object.keys(METRICS)).toContain(metric);
  // The link check resolves the anchor.
  expect(runbook).toMatch(/^docs\/.+\.md#./);
  const [page = ''] = runbook.split('#');
  expect(read(page)).toContain(`\`${name}\``);
});

test('every node of compose.yaml is a target', () => {
  const ports = [...read('compose.yaml').matchAll(/NODE_ID: (.+)\n(?:.*\n){0,4}? +HTTP_PORT: (\d+)/g)];
  const targets = [...read('ops/prometheus/prometheus.yml').matchAll(/names: \[(.+?)\].* port: (\d+)/g)];
  const pairs = (found: RegExpExecArray[]) => found.map(([, name, port]) => `${name}:${port}`).sort();
  expect(pairs(ports)).toHaveLength(9);
  expect(pairs(targets)).toEqual(pairs(ports));
});

test('each alert is tested where it fires and where it does not', () => {
  const tests = read('ops/prometheus/rules.test.yml');
  for (const { name } of ALERTS) {
    expect(tests).toMatch(new RegExp(`alertname: ${name}, exp_alerts: \\[\\]`));
    expect(tests).toMatch(new RegExp(`alertname: ${name}\\n +exp_alerts:\\n`));
  }
});

const promtool = (...given: string[]) =>
  spawnSync('promtool', given, { cwd: join(ROOT, 'ops/prometheus'), encoding: 'utf8' });
const isInstalled = promtool('--version').status === 0;
// As REQUIRE_BROWSER=1 does for Chromium.
const isRequired = process.env.REQUIRE_PROMTOOL === '1';
if (!isInstalled) process.stderr.write('the alerts are not run: there is no promtool (Debian: prometheus)\n');
const withPromtool = isInstalled || isRequired ? test : test.skip;

withPromtool.each([
  [['check', 'config', '--syntax-only', 'prometheus.yml']],
  [['check', 'rules', 'rules.yml']],
  [['test', 'rules', 'rules.test.yml']],
])('promtool %j', (given) => {
  const { status, stdout, stderr } = promtool(...given);
  expect({ status, said: status === 0 ? '' : stdout + stderr }).toEqual({ status: 0, said: '' });
});

const COLOURS = {
  Healthy: 'green',
  Unknown: 'orange',
  Suspected: 'orange',
  Unhealthy: 'red',
  Foreign: 'red',
  Differs: 'red',
};

withPromtool.each(['stat', 'state-timeline'])(
  'the dashboard’s %s shows each member in the colour of its status',
  (type) => {
    const { panels } = JSON.parse(read('ops/grafana/replicated-log.json'));
    const panel = panels.find((each) => each.type === type && each.title.startsWith('Members'));
    const shown = Object.entries<{ text: string; color: string }>(panel.fieldConfig.defaults.mappings[0].options);
    const statuses = Object.keys(COLOURS);
    expect(Object.fromEntries(shown.map(([, { text, color }]) => [text, color]))).toMatchObject(COLOURS);

    // Each member is named after its status.
    const members = statuses.flatMap((member) =>
      statuses.map((status) => ({
        series: `rlog_member_status{log="rlog",member="${member}",status="${status}"}`,
        values: status === member ? '1' : '0',
      })),
    );
    const master = { series: 'rlog_is_master{log="rlog"}', values: '1' };
    const expr = panel.targets[0].expr.replaceAll('$log', 'rlog');
    const gives = (series: readonly object[], samples: readonly object[]) => ({
      input_series: series,
      promql_expr_test: [{ expr, eval_time: '0m', exp_samples: samples }],
    });
    const samples = shown
      .filter(([, { text }]) => text in COLOURS)
      .map(([value, { text }]) => ({ labels: `{member="${text}"}`, value: Number(value) }));
    // A master without members is no fault, so its tile must not say "no data".
    const alone = type === 'stat' ? [{ labels: '{}', value: 0 }] : [];
    const folder = mkdtempSync(join(tmpdir(), 'rlog-dashboard-'));
    const file = join(folder, 'test.json');
    writeFileSync(file, JSON.stringify({ tests: [gives([master, ...members], samples), gives([master], alone)] }));
    const { status, stdout, stderr } = promtool('test', 'rules', file);
    rmSync(folder, { recursive: true });
    expect({ status, said: status === 0 ? '' : stdout + stderr }).toEqual({ status: 0, said: '' });
  },
);
