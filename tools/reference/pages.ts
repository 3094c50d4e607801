/** The pages of docs/ that are made from the code, by their paths. */
import { configurationPage } from './configuration';
import { metricsPage } from './metrics';

export const PAGES: Readonly<Record<string, () => string>> = {
  'docs/configuration.md': configurationPage,
  'docs/metrics.md': metricsPage,
};
