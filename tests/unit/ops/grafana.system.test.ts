/** The dashboard: each of its queries finds something on the page of a node. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { METRICS } from '#node/metrics/catalogue';
import { MetricsPage } from '#node/metrics/page';
import { MemoryLogStore } from '#storage/memory';
import { FakeLogReader } from '#tests/support/fakes/log-reader';
import { freshReadings } from '#tests/support/metrics';
import { parseMetrics } from '#tests/support/prometheus-text';
import { labelsIn, metricsIn } from '#tests/support/queries';

interface Panel {
  readonly type: string;
  readonly title: string;
  readonly targets?: readonly { readonly expr: string }[];
}

const DASHBOARD = JSON.parse(readFileSync(join(__dirname, '../../../ops/grafana/replicated-log.json'), 'utf8')) as {
  readonly panels: readonly Panel[];
  readonly templating: { readonly list: readonly { readonly query: string | { readonly query: string } }[] };
};
const QUERIES = DASHBOARD.panels.flatMap(({ title, targets = [] }) =>
  targets.map(({ expr }) => [title, expr] as const),
);
const SETTINGS = {
  logName: 'rlog',
  nodeId: 's1',
  diskFreeBytesMin: 0,
  store: { kind: 'memory', directory: '' },
} as const;

/** Labels by metric; every series has some more. */
function labelsOf(metric: string): readonly string[] {
  const { labels = [] } = (METRICS as Readonly<Record<string, { readonly labels?: readonly string[] }>>)[metric] ?? {};
  return [...labels, 'log', 'node', 'le'];
}

test.each(QUERIES)('%s: %s', async (_, query) => {
  const page = new MetricsPage(SETTINGS);
  page.show({
    settings: SETTINGS,
    store: new MemoryLogStore(),
    node: { reader: new FakeLogReader(), readings: async () => freshReadings() },
  });
  const exported = [...parseMetrics(await page.text()).keys()];
  const metrics = metricsIn(query);
  expect(metrics).not.toEqual([]);
  expect(exported).toEqual(expect.arrayContaining([...metrics]));
  expect(metrics.flatMap(labelsOf)).toEqual(expect.arrayContaining([...labelsIn(query)]));
});

test('the variables are read from a metric that every node has', () => {
  const queries = DASHBOARD.templating.list.map(({ query }) => (typeof query === 'string' ? query : query.query));
  expect(queries.flatMap(metricsIn)).toEqual(['rlog_epoch', 'rlog_epoch']);
});

test.each(DASHBOARD.panels.filter(({ type }) => type === 'stat'))('$title is red for a dead log', (panel) => {
  const red = expect.objectContaining({ color: 'red' });
  const [, fallback] = / or (?:on\(\) )?vector\((0|NaN)\)$/.exec(panel.targets?.[0]?.expr ?? '') ?? [];
  expect(fallback).toBeDefined();
  const options = expect.objectContaining(fallback === '0' ? { 0: red } : { match: 'null+nan', result: red });
  expect(panel).toMatchObject({
    targets: [{ instant: true, range: false }],
    fieldConfig: { defaults: { mappings: expect.arrayContaining([expect.objectContaining({ options })]) } },
  });
});
