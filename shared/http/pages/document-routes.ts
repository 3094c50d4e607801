/**
 * Serves the description of this node's routes as an OpenAPI document (`GET /openapi.json`), and as a Swagger
 * UI page that can send requests to them (`GET /docs`). The document has only the routes that the node
 * serves.
 */
import type Router from '@koa/router';
import type { OpenApiDocument } from '../openapi/document';
import type { Operations } from '../openapi/operation';
import { serverUrl } from '../openapi/server-url';
import { sendApiDocs } from './api-docs';
import { sendJson } from './html';

/**
 * Adds both routes. `operations` returns the descriptions of all routes of the role, including those that are
 * turned off.
 *
 * `operations` is called, and the document's code is loaded, only when the document is first requested.
 * Building the schemas at startup would take a fifth of the HTTP adapter's loading time.
 */
export function addDocumentRoutes(
  router: Router,
  role: string,
  operations: () => Operations,
  publicUrl: string | null = null,
): void {
  let cached: OpenApiDocument | null = null;
  const document = () => {
    const { openApiDocument } = require('../openapi/document') as typeof import('../openapi/document');
    cached ??= openApiDocument(role, served(router, operations()));
    return cached;
  };
  router.get('/openapi.json', (ctx) => sendJson(ctx, { ...document(), servers: [{ url: serverUrl(ctx, publicUrl) }] }));
  router.get('/docs', sendApiDocs);
}

/**
 * Returns the routes of a router in the form `GET /messages/:seq`. HEAD is omitted, because GET implies it.
 */
export function routesOf({ stack }: Router): readonly string[] {
  return stack.flatMap(({ methods, path }) =>
    methods.filter((method) => method !== 'HEAD').map((method) => `${method} ${String(path)}`),
  );
}

function served(router: Router, operations: Operations): Operations {
  const routes = new Set(routesOf(router));
  return Object.fromEntries(Object.entries(operations).filter(([route]) => routes.has(route)));
}
