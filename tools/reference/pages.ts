/** The files that are made from the code, wholly or in part, by their paths. */
import { codeTourPage } from './code-tour';
import { composeFile } from './compose';
import { configurationPage } from './configuration';
import { logsPage } from './logs';
import { metricsPage } from './metrics';

export const PAGES: Readonly<Record<string, () => string>> = {
  'compose.yaml': composeFile,
  'docs/code-tour.md': codeTourPage,
  'docs/reference/configuration.md': configurationPage,
  'docs/reference/logs.md': logsPage,
  'docs/reference/metrics.md': metricsPage,
};
