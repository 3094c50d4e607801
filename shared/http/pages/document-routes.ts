/**
 * Serves the description of this node's routes: as an OpenAPI document (`GET /openapi.json`), and as
 * a page that sends requests to them (`GET /docs`). Only what the node serves is in it.
 */
import type Router from '@koa/router';
import type { OpenApiDocument } from '../openapi/document';
import type { Operations } from '../openapi/operation';
import { serverUrl } from '../openapi/server-url';
import { sendApiDocs } from './api-docs';
import { sendJson } from './html';

/**
 * Adds both routes. `operations` describes the routes of the role, also those that are off. It is called when
 * the document is first asked for, and loads its schemas only then: making them takes a fifth of the time in
 * which the HTTP adapter is loaded.
 */
export function addDocumentRoutes(
  router: Router,
  role: string,
  operations: () => Operations,
  publicUrl: string | null = null,
): void {
  let made: OpenApiDocument | null = null;
  const document = () => {
    const { openApiDocument } = require('../openapi/document') as typeof import('../openapi/document');
    made ??= openApiDocument(role, served(router, operations()));
    return made;
  };
  router.get('/openapi.json', (ctx) => sendJson(ctx, { ...document(), servers: [{ url: serverUrl(ctx, publicUrl) }] }));
  router.get('/docs', sendApiDocs);
}

/** The routes of a router, as descriptions name them. HEAD goes with GET. */
export function routesOf({ stack }: Router): readonly string[] {
  return stack.flatMap(({ methods, path }) =>
    methods.filter((method) => method !== 'HEAD').map((method) => `${method} ${String(path)}`),
  );
}

function served(router: Router, operations: Operations): Operations {
  const routes = new Set(routesOf(router));
  return Object.fromEntries(Object.entries(operations).filter(([route]) => routes.has(route)));
}
