/**
 * Lets a proxy publish a node below a path, such as `https://example.com/log`. The path of PUBLIC_URL is the
 * node's base path. Handlers work with paths from the node's root: the app removes the base path from
 * requests, and adds it to the headers `Location` and `Link`. A problem's `type` stays `/problems/NAME`.
 *
 * Requests are served both with and without the base path. A proxy may therefore strip it or keep it, and
 * links also work for a client that bypasses the proxy.
 */
import type Router from '@koa/router';
import type { Context } from 'koa';
import { respondWithText, textResponseOf } from './text-response';

/**
 * Returns the path of a node's URL without a trailing slash. Returns '' for the root, and if `url` is null.
 */
export function basePathIn(url: string | null): string {
  return url === null ? '' : new URL(url).pathname.replace(/\/+$/, '');
}

/** Returns the base path, which a handler must put before the links in a response body. */
export function basePathOf(ctx: Context): string {
  return (ctx.state.basePath as string | undefined) ?? '';
}

/** Removes the base path from `path`. A path that is not below the base path is returned unchanged. */
export function withoutBasePath(path: string, basePath: string): string {
  return path.startsWith(`${basePath}/`) ? path.slice(basePath.length) : path;
}

/**
 * Records the base path for `basePathOf`, and removes it from the request's URL. A URL that already matches a
 * route is kept: with the base path `/log`, the route `/log/trim` must not become `/trim`.
 */
export function enterBasePath(ctx: Context, basePath: string, router: Router): void {
  ctx.state.basePath = basePath;
  const url = withoutBasePath(ctx.url, basePath);
  if (url === ctx.url) return;
  const matchesRoute = router.match(ctx.path, ctx.method).path.length > 0;
  if (!matchesRoute) ctx.url = url;
}

/** Adds the base path to the links in the response's headers. Absolute URLs are kept. */
export function prefixLinkHeaders(ctx: Context, basePath: string): void {
  const names = ['Location', 'Link'];
  const prefixed = (value: string): string => value.replace(/^<?(?=\/)/, (start) => start + basePath);
  for (const name of names) {
    const value = ctx.res.getHeader(name);
    if (typeof value === 'string') ctx.set(name, prefixed(value));
  }
  const response = textResponseOf(ctx);
  if (response === undefined) return;
  // The list is flat, so the name of a header is the element before its value.
  const headers = response.headers.map((value, at, all) =>
    names.includes(all[at - 1] ?? '') ? prefixed(value) : value,
  );
  respondWithText(ctx, { ...response, headers });
}
