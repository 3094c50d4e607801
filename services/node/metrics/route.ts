/** Serves the page that Prometheus scrapes. Like other reads it needs a token where one is set. */
import type Router from '@koa/router';
import { respondWithText } from '#http/text-response';
import type { MetricsPage } from './page';

/** The media type of Prometheus' text format. */
const TEXT_FORMAT = 'text/plain; version=0.0.4; charset=utf-8';

/** Adds `GET /metrics`, which answers whatever state the node is in. */
export function addMetricsRoute(router: Router, page: Pick<MetricsPage, 'text'>): void {
  router.get('/metrics', async (ctx) => {
    respondWithText(ctx, { status: 200, headers: ['Content-Type', TEXT_FORMAT], text: await page.text() });
  });
}
