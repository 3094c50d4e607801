/** Serves the page that Prometheus scrapes. Like other reads, it needs a token if one is set. */
import type Router from '@koa/router';
import { respondWithText } from '#http/text-response';
import type { MetricsPage } from './page';

/** The media type of Prometheus' text format. */
const TEXT_FORMAT = 'text/plain; version=0.0.4; charset=utf-8';

/**
 * Adds `GET /metrics`, which answers in every state of the role. Between two roles, the request waits or gets
 * 503 like any other (services/node/host/host.ts).
 */
export function addMetricsRoute(router: Router, page: Pick<MetricsPage, 'text'>): void {
  router.get('/metrics', async (ctx) => {
    respondWithText(ctx, { status: 200, headers: ['Content-Type', TEXT_FORMAT], text: await page.text() });
  });
}
