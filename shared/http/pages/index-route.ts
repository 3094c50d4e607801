/**
 * Serves `GET /`. A program gets the links to this node's endpoints as JSON. A browser gets the console, or a
 * page of the same links if the console is not built. The links are derived from the router, so a new route
 * appears without a change here.
 */
import type Router from '@koa/router';
import { basePathOf } from '../base-path';
import type { Operations } from '../openapi/operation';
import { sendApiDocsAsset } from './api-docs';
import { ConsoleFiles } from './console-files';
import { html, prefersHtml, sendJson, sendPage } from './html';

/**
 * Adds `GET /`, and the route of the files that the console and `/docs` load.
 * @param operations returns the descriptions of the node's routes. It is called only when the links are
 * requested.
 */
export function addIndexRoute(
  router: Router,
  role: 'master' | 'secondary',
  operations: () => Operations,
  files = new ConsoleFiles(),
): void {
  files.addAssets(router, sendApiDocsAsset);
  router.get('/', async (ctx) => {
    const isBrowser = prefersHtml(ctx);
    if (isBrowser && (await files.sendPage(ctx))) return;
    const links = linksOf(router, operations()).map((link) => ({ ...link, path: basePathOf(ctx) + link.path }));
    if (isBrowser) sendPage(ctx, `replicated-log: ${role}`, listOf(links));
    else sendJson(ctx, { role, links: Object.fromEntries(links.map(({ name, path }) => [name, path])) });
  });
}

interface Link {
  /** The path without its leading slash and its extension, such as `openapi` for `/openapi.json`. */
  readonly name: string;
  readonly path: string;
  readonly summary: string;
}

/** The page itself gets no link, and neither does a wait, whose answer can be an error on a healthy log. */
const UNLINKED = ['/', '/log/erase'];

/** Returns a link for each other GET route that needs no path or query parameter. */
function linksOf({ stack }: Router, operations: Operations): readonly Link[] {
  return stack.flatMap(({ methods, paramNames, path: template }) => {
    const path = String(template);
    if (!methods.includes('GET') || paramNames.length > 0 || UNLINKED.includes(path)) return [];
    const { summary = '', query } = operations[`GET ${path}`] ?? {};
    const needsParameter = query?.safeParse({}).success === false;
    return needsParameter ? [] : [{ name: path.slice(1).replace(/\.[a-z]+$/, ''), path, summary }];
  });
}

function listOf(links: readonly Link[]) {
  return html`<ul>
${links.map(({ name, path, summary }) => html`<li><a href="${path}">${name}</a>: ${summary}</li>`)}
</ul>`;
}
