/** The text of docs/reference/metrics.md, from the catalogue of the metrics. */
import { METRICS } from '#node/metrics/catalogue';
import { tableOf } from './table';

export function metricsPage(): string {
  const rows = Object.entries(METRICS).map(([name, metric]) => {
    const labels = 'labels' in metric ? metric.labels.map((label) => `\`${label}\``) : [];
    return [`\`${name}\``, metric.type, labels.join(', '), metric.help];
  });
  return `# Metrics

\`GET /metrics\` of every node has these metrics in Prometheus' text format, and those of Node.js that
prom-client collects (\`process_…\`, \`nodejs_…\`). Each series also has the labels \`log\` (\`LOG_NAME\`)
and \`node\`. With a token set the request needs one, like other reads. Both roles have all metrics;
what a role does not know has no series.

[ops/prometheus/rules.yml](../../ops/prometheus/rules.yml) has alerts,
[ops/grafana/replicated-log.json](../../ops/grafana/replicated-log.json) a dashboard, and
[operations.md](../operations/monitoring.md#watch) says how to use them.

\`npm run reference\` generated this page.

${tableOf(['metric', 'type', 'labels', 'meaning'], rows)}`;
}
