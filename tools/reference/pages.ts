/** The files that are made from the code, wholly or in part, by their paths. */

import { resolve } from 'node:path';
import { MASTER_FIELDS } from '#master/config';
import { METRICS } from '#node/metrics/catalogue';
import { SECONDARY_FIELDS } from '#secondary/config';
import { withBetween } from '../page';
import { codeTourPage } from './code-tour';
import { configurationPage } from './configuration';
import { logsPage } from './logs';
import { tableOf } from './table';

/** The text of docs/reference/metrics.md, from the catalogue of the metrics. */
function metricsPage(): string {
  const rows = Object.entries(METRICS).map(([name, metric]) => {
    const labels = 'labels' in metric ? `{${metric.labels.join(',')}}` : '';
    return [`\`${name}${labels}\``, metric.type, metric.help];
  });
  return `# Metrics

\`GET /metrics\` exports these metrics in Prometheus text format, along with the standard
\`process_…\` and \`nodejs_…\` ones. Every series also has the labels \`log\` (\`LOG_NAME\`) and \`node\`. A
metric that does not apply to the node's role has no series. See
[monitoring](../operations/monitoring.md) for scraping, alerts and the dashboard.

\`npm run reference\` generates this page.

${tableOf(['Metric and labels', 'Type', 'Meaning'], rows)}`;
}

/** Identities, paths, ports and addresses. compose.yaml or the image sets those that a node needs. */
const NOT_PASSED = /^(NODE_ID|LOG_NAME|STANDBY)$|_(FILE|DIR|HOST|PORT|URLS?)$/;

/**
 * The text of compose.yaml, with the list of the settings that it passes from `.env` or the shell to every
 * node.
 */
function composeFile(): string {
  const names = Object.keys({ ...MASTER_FIELDS, ...SECONDARY_FIELDS }).filter((name) => !NOT_PASSED.test(name));
  const lines = names.sort().map((name) => `\n  ${name}: \${${name}:-}`);
  return withBetween(resolve(__dirname, '../../compose.yaml'), ['x-settings: &settings', '\n\n'], lines.join(''));
}

export const PAGES: Readonly<Record<string, () => string>> = {
  'compose.yaml': composeFile,
  'docs/code-tour.md': codeTourPage,
  'docs/reference/configuration.md': configurationPage,
  'docs/reference/logs.md': logsPage,
  'docs/reference/metrics.md': metricsPage,
};
