/** The pages of docs/ that are made from the code, by their paths. */
import { configurationPage } from './configuration';
import { metricsPage } from './metrics';

export const PAGES: Readonly<Record<string, () => string>> = {
  'docs/reference/configuration.md': configurationPage,
  'docs/reference/metrics.md': metricsPage,
};
