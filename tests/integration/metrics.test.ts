/** What a running cluster exports, and what Prometheus and the dashboard make of it. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { RlogClient } from '#client/client';
import { METRICS } from '#node/metrics/catalogue';
import { eventually } from '../support/eventually';
import { parseMetrics } from '../support/prometheus-text';
import { onCluster, type RealNode } from '../support/real/cluster';
import { hasPrometheus, Prometheus } from '../support/real/prometheus';

const DASHBOARD = resolve(__dirname, '../../ops/grafana/replicated-log.json');
/** The management API shows the queues, and this cluster asks none. */
const WITHOUT_DATA = /rlog_member_queue_/;

async function pageOf(node: RealNode) {
  const { status, text } = await node.ask({ path: '/metrics' });
  expect(status).toBe(200);
  const page = parseMetrics(text);
  expect([...page.keys()]).toEqual(expect.arrayContaining(Object.keys(METRICS)));
  return (name: string, labels: Readonly<Record<string, string>> = {}) =>
    page
      .get(name)
      ?.samples.find((sample) => Object.entries(labels).every(([label, value]) => sample.labels[label] === value))
      ?.value;
}

it('a master without a broker exports what it knows', async () => {
  const play = onCluster({ brokerUrl: 'amqp://127.0.0.1:1', secondaries: [] }, async (cluster) => {
    const read = await pageOf(await cluster.startMaster());
    expect([read('rlog_broker_connected'), read('rlog_is_master'), read('rlog_head_seq')]).toEqual([0, 0, 0]);
  });
  await play();
});

it(
  'every node exports the same log, and each query of the dashboard finds it',
  onCluster({ env: { WATCHED_CONSUMERS: 'billing, mailer=users' } }, async (cluster) => {
    const master = await cluster.start();
    for (const message of ['one', 'two', 'three']) await master.post({ message, w: 3 });
    const read = await pageOf(master);
    expect(read('rlog_appends_total', { w: '3', outcome: 'acknowledged' })).toBe(3);
    expect(read('rlog_store_sync_duration_seconds')).toBeDefined();
    expect([read('rlog_is_master'), read('rlog_quorum_ok'), read('rlog_voters')]).toEqual([1, 1, 3]);
    for (const node of cluster.nodes) expect((await pageOf(node))('rlog_applied_seq')).toBe(3);

    await checkConsumerLag(cluster.nodes, master);

    if (hasPrometheus) await checkDashboard(cluster.log, cluster.nodes, master);
    else process.stderr.write('the queries of the dashboard are not run: there is no prometheus\n');
  }),
);

async function checkConsumerLag(nodes: readonly RealNode[], master: RealNode): Promise<void> {
  const client = new RlogClient({ urls: [master.url] });
  await client.append('placed', { stream: 'orders', w: 3 });
  const billing = client.consume('billing', { stream: 'orders' }, () => [{ stream: 'invoices', message: 'due' }]);
  await billing.caughtUp();
  await billing.stop();
  await client.append('joined', { stream: 'users', w: 3 });
  for (const node of nodes) {
    await eventually(`${node.id} exports the lags`, async () => {
      const read = await pageOf(node);
      expect(['billing', 'mailer'].map((consumer) => read('rlog_consumer_lag_entries', { consumer }))).toEqual([0, 1]);
    });
  }
}

async function checkDashboard(log: string, nodes: readonly RealNode[], master: RealNode): Promise<void> {
  const { panels } = JSON.parse(readFileSync(DASHBOARD, 'utf8')) as {
    readonly panels: readonly { readonly targets?: readonly { readonly expr: string }[] }[];
  };
  const written = panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));
  const queries = written
    // The fallback for a dead log would hide a query without data.
    .map((query) => query.replace(/ or vector\(\w+\)$/, ''))
    .filter((query) => !WITHOUT_DATA.test(query))
    .map((query) => query.replaceAll('$log', log).replaceAll('$node', '.*').replaceAll('$__rate_interval', '10s'));
  const prometheus = await Prometheus.start(nodes);
  try {
    await eventually('there is data for each query', async () => {
      await master.post({ message: 'more' });
      const found = await Promise.all(queries.map((query) => prometheus.seriesOf(query)));
      expect(queries.filter((_, at) => found[at] === 0)).toEqual([]);
    });
    for (const { name, health, state } of await prometheus.rules())
      expect({ name, health, state }).toEqual({ name, health: 'ok', state: expect.not.stringMatching('firing') });
  } finally {
    await prometheus.end();
  }
}
