/** The pages of docs/ that are made from the code, by their paths. */
import { configurationPage } from './configuration';
import { logsPage } from './logs';
import { metricsPage } from './metrics';

export const PAGES: Readonly<Record<string, () => string>> = {
  'docs/reference/configuration.md': configurationPage,
  'docs/reference/logs.md': logsPage,
  'docs/reference/metrics.md': metricsPage,
};
