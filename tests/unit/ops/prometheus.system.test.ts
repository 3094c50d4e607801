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
    query: /expr: (.+(?:\n {10}.+)*)/.exec(text)?.[1] ?? '',
    runbook: /runbook: (.+)/.exec(text)?.[1] ?? '',
  }));

/** The backup unit writes these metrics for node_exporter, so the nodes' catalogue lacks them. */
const BACKUP_METRICS = metricsIn(read('ops/systemd/replicated-log-backup.service'));

test.each(ALERTS)('$name asks for metrics that are exported, and names its runbook', ({ name, query, runbook }) => {
  // Prometheus itself records `up`.
  expect(query).toMatch(/\brlog_|^up\{/);
  for (const metric of metricsIn(query)) expect([...Object.keys(METRICS), ...BACKUP_METRICS]).toContain(metric);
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

const PASSED = { status: 0, said: '' };

/** Runs this content of a test file. */
function tested(content) {
  const folder = mkdtempSync(join(tmpdir(), 'rlog-promtool-'));
  const file = join(folder, 'test.json');
  writeFileSync(file, JSON.stringify(content));
  const { status, stdout, stderr } = promtool('test', 'rules', file);
  rmSync(folder, { recursive: true });
  return { status, said: status === 0 ? '' : stdout + stderr };
}

withPromtool.each([
  [['check', 'config', '--syntax-only', 'prometheus.yml']],
  [['check', 'rules', 'rules.yml']],
  [['test', 'rules', 'rules.test.yml']],
])('promtool %j', (given) => {
  const { status, stdout, stderr } = promtool(...given);
  expect({ status, said: status === 0 ? '' : stdout + stderr }).toEqual({ status: 0, said: '' });
});

/** A busy, healthy log with an eventful past. `at` counts the scrapes since the node's start. */
const HEALTHY = {
  master: {
    rlog_is_master: 1,
    rlog_master_changes_total: 20,
    rlog_retention_clock_faults: 0,
    rlog_quorum_ok: (at) => Number(at > 0),
    rlog_exposed_seconds: 0.01,
    rlog_waiting_seconds: 0.01,
    rlog_waiting_clients: 9,
    'rlog_appends_total outcome="acknowledged"': (at) => 100 * (at + 1),
    'rlog_member_status member="b",status="Healthy"': (at) => Number(at > 0),
    'rlog_member_status member="b",status="Unknown"': (at) => Number(at === 0),
    'rlog_member_lag_entries member="b"': 3,
    'rlog_erasure_unfinished member="b"': (at) => Number(at === 0),
    'rlog_member_queue_overflowed member="b"': 0,
    rlog_amqp_appends_rejected_total: (_, hasRestarted) => (hasRestarted ? 0 : 1),
  },
  b: { rlog_is_master: 0, rlog_hears_master: (at) => Number(at > 0), rlog_master_changes_total: 20 },
  // It catches up from an empty folder.
  c: { rlog_is_master: 0, rlog_master_changes_total: (at) => Math.min(20, Math.floor(at / 16)) },
};
const ON_EVERY_NODE = {
  rlog_store_free_bytes: 2 ** 40,
  rlog_store_free_min_bytes: 2 ** 28,
  rlog_store_full: 0,
  rlog_store_losses: 0,
  rlog_broker_blocked: 0,
  rlog_broker_connected: (at) => Number(at > 0),
  rlog_grants_fingerprint: 7,
  rlog_grants_reload_failed: 0,
  'rlog_consumer_lag_seconds consumer="mailer"': 1,
};
/** Of 15 s each. The gap begins after 30 minutes, when the rejection at the start no longer counts. */
const SCRAPES = { beforeGap: 120, all: 240 };

function seriesWithGap(silent, length, isRestart, nodes = Object.keys(HEALTHY)) {
  const { beforeGap, all } = SCRAPES;
  const samples = (node, sample) =>
    Array.from({ length: all }, (_, at) => {
      const inGap = silent.includes(node) ? at - beforeGap : -1;
      if (inGap >= 0 && inGap < length) return sample(null, inGap === 0);
      return isRestart && inGap >= length ? sample(inGap - length, true) : sample(at, false);
    }).join(' ');
  return nodes.flatMap((node) => [
    { series: `up{job="replicated-log",instance="${node}"}`, values: samples(node, (at) => Number(at !== null)) },
    ...Object.entries({ ...HEALTHY[node], ...ON_EVERY_NODE }).map(([key, value]) => {
      const [name, labels = ''] = key.split(' ');
      const sample = (at, is) =>
        at === null ? (is ? 'stale' : '_') : typeof value === 'number' ? value : value(at, is);
      return { series: `${name}{log="orders",node="${node}",${labels}}`, values: samples(node, sample) };
    }),
  ]);
}

test('the healthy log has every metric of a node that an alert uses', () => {
  const names = [...Object.values(HEALTHY), ON_EVERY_NODE].flatMap(Object.keys).map((key) => key.split(' ')[0]);
  // The log has no backup timer, which must not make an alert fire.
  const used = ALERTS.flatMap(({ query }) => metricsIn(query)).filter((name) => !BACKUP_METRICS.includes(name));
  expect(names).toEqual(expect.arrayContaining(used));
});

withPromtool.each([
  ['one failed scrape of the master', seriesWithGap(['master'], 1, false)],
  ['four minutes without a scrape of the master', seriesWithGap(['master'], 16, false)],
  ['four minutes without a scrape of a secondary', seriesWithGap(['b'], 16, false)],
  ['90 s in which only a new node is scraped', seriesWithGap(['master', 'b'], 6, false)],
  ['90 s without any scrape', seriesWithGap(['master', 'b', 'c'], 6, false)],
  ['90 s without a scrape of a sole node', seriesWithGap(['master'], 6, false, ['master'])],
  ['a restart of the master', seriesWithGap(['master'], 1, true)],
  ['a restart of a secondary', seriesWithGap(['b'], 2, true)],
  ['a restart of all nodes', seriesWithGap(['master', 'b', 'c'], 1, true)],
])('no alert fires during or after %s', (_, series) => {
  const firing = { expr: 'max_over_time(ALERTS{alertstate="firing"}[35m])', eval_time: '59m', exp_samples: [] };
  const tests = [{ interval: '15s', input_series: series, promql_expr_test: [firing] }];
  expect(tested({ rule_files: [join(ROOT, 'ops/prometheus/rules.yml')], evaluation_interval: '15s', tests })).toEqual(
    PASSED,
  );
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
    expect(tested({ tests: [gives([master, ...members], samples), gives([master], alone)] })).toEqual(PASSED);
  },
);
