/**
 * Serves `GET /state`. As JSON, the response is this node's report. As server-sent events, it carries the
 * changes of this node and of the other nodes (feed.ts). The console uses the route, and so can anyone with
 * read access.
 */
import type Router from '@koa/router';
import type { Context } from 'koa';
import { z } from 'zod';
import { setCommonHeaders } from '#http/app';
import { overloaded } from '#http/concurrency-limit';
import { onClose } from '#http/on-close';
import { invalidRequest, sendProblem } from '#http/problem';
import { booleanParameter, parseQuery, readsQuery } from '#http/query';
import { EVENT_STREAM } from '#http/reading/tail';
import { type Audience, type FeedParts, StateFeed } from './feed';

/**
 * The limit on event streams. It counts the consoles that are open at this node, and the other nodes that
 * read this node's state for their own consoles.
 */
const STREAMS_MAX = 100;

export const STATE_QUERY = z.strictObject({
  others: booleanParameter.optional().describe('As events: `false` for this node alone.'),
});

/** Adds the route. `stopping` aborts when this node stops, or changes its role. */
export function addStateRoute(router: Router, parts: FeedParts & { readonly stopping: AbortSignal }): void {
  const feeds = new StateFeeds(parts);
  parts.stopping.addEventListener('abort', () => feeds.end(), { once: true });
  router.get(
    '/state',
    readsQuery((ctx) => {
      const query = parseQuery(STATE_QUERY, ctx.query);
      if ('faults' in query) return sendProblem(ctx, invalidRequest(query.faults));
      ctx.set('Vary', 'Accept');
      if (ctx.accepts('application/json', EVENT_STREAM) === EVENT_STREAM)
        return sendEvents(ctx, feeds, query.data.others ?? true);
      ctx.set('Cache-Control', 'no-cache');
      ctx.body = { from: parts.directory.self, nodes: { [parts.directory.self]: parts.report() } };
      return undefined;
    }),
  );
}

function sendEvents(ctx: Context, feeds: StateFeeds, others: boolean): void {
  if (feeds.size >= STREAMS_MAX)
    return sendProblem(ctx, overloaded(`this node already has ${STREAMS_MAX} subscribers`));
  ctx.set({ 'Content-Type': EVENT_STREAM, 'Cache-Control': 'no-cache', 'X-Accel-Buffering': 'no' });
  setCommonHeaders(ctx);
  ctx.status = 200;
  ctx.respond = false;
  ctx.res.flushHeaders();
  if (ctx.method === 'HEAD') ctx.res.end();
  else feeds.follow(ctx.res, { authorization: ctx.headers.authorization, others });
}

/**
 * The feeds of a node. Clients share a feed if they have the same `Audience`: the same token and `others`.
 * The token matters because a feed reads the other nodes with its clients' token.
 */
class StateFeeds {
  private readonly feeds = new Map<string, StateFeed>();

  constructor(private readonly parts: FeedParts) {}

  /** The number of streams in all feeds. */
  get size(): number {
    return [...this.feeds.values()].reduce((sum, feed) => sum + feed.size, 0);
  }

  follow(response: Context['res'], audience: Audience): void {
    const key = JSON.stringify([audience.others, audience.authorization]);
    const feed = this.feeds.get(key) ?? new StateFeed(this.parts, audience);
    this.feeds.set(key, feed);
    feed.follow(response);
    onClose(response, () => {
      if (feed.size === 0) this.feeds.delete(key);
    });
  }

  end(): void {
    for (const feed of this.feeds.values()) feed.end();
  }
}
